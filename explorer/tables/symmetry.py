"""Symmetry: interchangeable nodes, and one row for all that differ only in their names.

Ip & Dill, "Better verification through symmetry", Formal Methods in System Design 9 (1996), is the idea. What is done
here for ties is the individualisation and refinement of graph canonisers (McKay & Piperno, "Practical graph
isomorphism, II", Journal of Symbolic Computation 60 (2014), section 2), on the few rows where sorting leaves some.
"""

from __future__ import annotations

import itertools
import math
import random
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np
from attrs import evolve

from everyway.explorer.reads import Parts, Read
from everyway.explorer.renaming import (
    IDENTITY,
    CachingSerializer,
    RenamingCache,
    digest,
    rename_nodes,
    serialize,
)
from everyway.language.action import Action
from everyway.language.behaviour import Answer, NeedsCell
from everyway.language.handler_outcome import HandlerOutcome
from everyway.language.message import Envelope
from everyway.language.naming import enumerated, spaced
from everyway.language.network import Mailbox
from everyway.language.observer import Event, Observer
from everyway.language.shared import Act, Shared, State, groups_of
from everyway.language.system import System
from everyway.language.world import World

from . import loops
from .arrays import NONE, GrowingArray, distinct
from .kernel import Numbers, Rows
from .orbits import Orbit, find_orbit, generators_of
from .parts import ProtocolParts

Arguments = tuple[Any, ...]
"""The arguments of a handler, an action or an observer."""

MAX_FULL_HANDLER_GROUP = 120
"""Up to 120 permutations (5!), handlers and observers are always evaluated under all of them."""
MAX_RENAMED_CALLS = 3_000
"""With more permutations: the budget of renamed questions for whole orbits; handlers and observers each have one."""
MAX_FULL_PROPERTY_GROUP = 24
"""Up to 24 permutations (4!), properties are always evaluated under all of them; with more see ``MAX_VIEWS``."""
PROPERTY_SAMPLES = 3
"""Permutations per evaluation of a property whose budget is used up; swaps and random ones in turn."""
HANDLER_SAMPLES = 2
"""Permutations per question to a handler or an observer once the budget is used up."""
OWN_SHIFT, OWN_MASK, OTHERS_MASK = 40, (1 << 22) - 1, (1 << 31) - 1
"""A signature is a sum: in its upper bits a node's own state, by which nodes are sorted first, below what others
show."""
WORDING_FIELDS = ("label", "note", "outcome")
"""What an action says beside what happens. Names may decide it, so nothing may look at it where nodes swap names."""
WORDING = "what steps are called or their order, which names may decide"
MAX_CACHED_RENAMINGS = 500_000
"""Renamed values that are remembered."""


class NotSymmetricError(Exception):
    """Nodes that were said to be interchangeable are not, or a property tells them apart."""


class _MoreToReadError(Exception):
    """Under other names a node reads a variable that it was not given."""

    def __init__(self, place: int) -> None:
        super().__init__(place)
        self.place = place


class Symmetry:
    """The symmetry of one system: checks that nodes are interchangeable, and finds canonical rows.

    Args:
        tables: the model's tables.
        groups: the nodes that may swap names, by their positions.
    """

    def __init__(self, tables: ProtocolParts, groups: Sequence[Sequence[int]]) -> None:
        self._tables, self._model = tables, tables.model
        self.groups = [list(group) for group in groups]
        self._columns = [i for group in self.groups for i in group]
        """The nodes that may swap names, group by group."""
        self._group_of = [number for number, group in enumerate(self.groups) for _ in group]
        names = tables.names
        self.description = "; ".join(enumerated([names[i] for i in group]) for group in self.groups)
        self._shown: list[GrowingArray] = []
        """For each part and each of its values what that adds to the signatures of these nodes."""
        self._swaps = np.zeros((len(self._columns), 0, 2), np.int64)
        """What becomes of each part when a node and the next one swap names; see ``loops.sort``."""
        self._cover = self._model.journaled(lambda _: self._look_at_parts())
        others = {names[i]: f"other {self._group_of[k]}" for k, i in enumerate(self._columns)}
        self._hidden = [CachingSerializer(others | {names[i]: "self"}) for i in self._columns]
        """For each node what writes values with the names of the others hidden."""
        self._exact: dict[tuple[int, ...], tuple[int, ...]] = {}
        self._order = math.prod(math.factorial(len(group)) for group in self.groups)
        self.is_large = self._order > MAX_FULL_PROPERTY_GROUP
        """Whether there are too many permutations to evaluate properties under each."""
        self.generators = generators_of([[names[i] for i in group] for group in self.groups])
        self._has_question_budget = self._order > MAX_FULL_HANDLER_GROUP
        self._questions_left = [MAX_RENAMED_CALLS] * 2
        """The budgets of handlers and of observers."""
        self._closed: set[tuple[Hashable, Arguments]] = set()
        """The questions that the budgets were spent on. Unlike ``_asked`` it is never cleared: which variables are
        looked at depends on the budget, and must be the same when a journal is replayed."""
        self._sampled: set[str] = set()
        self._orders = list(self._tried_orders())
        self._turn = 0
        self._aliases = self._new_aliases()
        self._asked: set[tuple[Hashable, ...]] = set()
        """The questions to nodes and observers that were asked under other names."""
        self._pairs = {
            column: {names[one]: names[other], names[other]: names[one]}
            for column, (one, other) in enumerate(itertools.pairwise(self._columns))
        }
        self._neighbours_swapped = [self._swap(column) for column in self._swaps_of_neighbours()]

    @property
    def sample(self) -> str:
        """What was tested on a sample of the permutations only, as text; empty if symmetry was proven."""
        if not self._sampled:
            return ""
        what = enumerated(sorted(self._sampled))
        return (
            f"symmetry was assumed: it was tested for {what} on a sample of the {self._order:,} permutations"
        )

    def assume_for_properties(self) -> None:
        """Note that properties were possibly not evaluated on whole orbits, if the group is large."""
        if self.is_large:
            self._sampled.add("the promises")

    # Names.

    def _new_aliases(self) -> RenamingCache:
        # In a protocol, equal values that differ have been refused already.
        return RenamingCache(is_exact=isinstance(self._tables.system, Shared))

    def _swap(self, column: int) -> dict[str, str]:
        """Return the names after two neighbours have swapped theirs."""
        return self._pairs[column]

    def _swaps_of_neighbours(self) -> Iterator[int]:
        for column in range(len(self._columns) - 1):
            if self._group_of[column] == self._group_of[column + 1]:
                yield column

    def _tried_orders(self) -> Iterator[dict[str, str]]:
        """Yield the orders of names that are tried: all, or all swaps and as many at random."""
        names = self._tables.names
        if not self.is_large:
            for orders in itertools.product(*(itertools.permutations(group) for group in self.groups)):
                pairs = zip(self._columns, itertools.chain(*orders), strict=True)
                found = {names[i]: names[j] for i, j in pairs if i != j}
                if found:
                    yield found
            return
        swaps = [pair for group in self.groups for pair in itertools.combinations(group, 2)]
        for i, j in swaps:
            yield {names[i]: names[j], names[j]: names[i]}
        dice = random.Random(0)
        for _ in range(len(swaps)):
            shuffled = [names[i] for group in self.groups for i in dice.sample(group, len(group))]
            yield dict(zip((names[i] for i in self._columns), shuffled, strict=True))

    def turns(self, count: int) -> Iterator[tuple[Mapping[str, str], Any]]:
        """Yield the orders of names under which a property is asked so many questions, and which of them.

        These are all, or for each question a few, whose turn it is.
        """
        orders, questions = len(self._orders), np.arange(count)
        if not self.is_large:
            yield from ((names, questions) for names in self._orders)
            return
        for number, names in enumerate(self._orders):
            asked = np.flatnonzero(
                (number - self._turn - PROPERTY_SAMPLES * questions) % orders < PROPERTY_SAMPLES
            )
            if len(asked):
                yield names, asked
        self._turn = (self._turn + PROPERTY_SAMPLES * count) % orders

    def _orders_for(self, question: tuple[Any, ...]) -> Iterator[dict[str, str]]:
        """Yield some orders to ask a question under.

        Which ones depends on the question alone: after a resume, questions come in another order.
        """
        first = digest(serialize(question, {}))
        for k in range(HANDLER_SAMPLES):
            yield self._orders[(first + k) % len(self._orders)]

    # Checks.

    def check_starts(self) -> None:
        """See that swapping names makes a start of a start.

        Raises ``NotSymmetricError`` if not.
        """
        starts = set(self._tables.system.initial())
        for world in starts:
            for column in self._swaps_of_neighbours():
                if self.world_renamed(world, self._swap(column)) not in starts:
                    raise NotSymmetricError(f"the start is another when {self._pair(column)} swap names")

    def _pair(self, column: int) -> str:
        return enumerated([self._tables.names[i] for i in self._columns[column : column + 2]])

    def check_answer(
        self, i: int, kind: Hashable, arguments: tuple[Any, ...], ask: Callable[..., Answer]
    ) -> NeedsCell | None:
        """See that a node gives the renamed answer to the renamed question.

        Args:
            i: the node.
            kind: tells questions apart that have the same arguments.
            arguments: the question: the node's state, what it is asked about, and the variables that it read.
            ask: is called with them.

        Returns a variable that it reads under other names, if that must be known first.
        Raises ``NotSymmetricError`` if it does not.
        """
        try:
            self._check_orbit(
                kind,
                arguments,
                lambda questions: [ask(*question) for question in questions],
                self._summary,
                lambda some: f"{self._tables.names[i]} acts differently when {some} swap names",
            )
        except _MoreToReadError as error:
            return NeedsCell(error.place)
        return None

    def check_act(
        self, name: str, question: tuple[Any, ...], ask: Callable[..., Sequence[Hashable] | NeedsCell]
    ) -> NeedsCell | None:
        """See that an action on shared variables writes the same under other names.

        Args:
            name: its name.
            question: its arguments, and the variables that it read.
            ask: is called with them, and returns what it writes for each way to ``pick``.

        Returns a variable that it reads under other names, if that must be known first.
        Raises ``NotSymmetricError`` if it writes something else.
        """
        try:
            self._check_orbit(
                name,
                question,
                lambda questions: [ask(*one) for one in questions],
                lambda ways, names: frozenset(
                    Counter(id(self._aliases.of(way, names)) for way in ways).items()
                ),
                lambda some: f"{spaced(name)} does something else when {some} swap names",
            )
        except _MoreToReadError as error:
            return NeedsCell(error.place)
        return None

    def check_observation(
        self,
        name: str,
        memory: Observer,
        event: Event,
        observed: Callable[[Sequence[tuple[Observer, Event]]], Sequence[Observer]],
    ) -> bool:
        """See that an observer makes of a renamed step what it made of the step, renamed.

        Returns whether it was asked, which it is only once about steps that differ in names.
        Raises ``NotSymmetricError`` if it does not.
        """

        def in_order(questions: Sequence[tuple[Any, ...]]) -> Sequence[Observer]:
            return observed([(memory, self._event_in_order(event)) for memory, event in questions])

        sorted_event = self._event_in_order(event)
        if sorted_event is not event and observed([(memory, event)]) != observed([(memory, sorted_event)]):
            raise NotSymmetricError(f"the observer {name} looks at {WORDING}")
        return self._check_orbit(
            ("observer", name),
            (memory, event),
            in_order,
            lambda memory, names: id(self._aliases.of(memory, names, name)),
            lambda some: f"the observer {name} tells {some} apart",
            owner=name,
        )

    def _check_orbit(
        self,
        kind: Hashable,
        question: tuple[Any, ...],
        ask: Callable[[Sequence[tuple[Any, ...]]], Sequence[Any]],
        summary: Callable[[Any, Mapping[str, str]], Hashable],
        complaint: Callable[[str], str],
        owner: str = "",
    ) -> bool:
        """See that a question has the same answer under all names, each time renamed like the question.

        The question is asked under all names. Where the group is large and the budget for that is used up, it is
        asked under some, and symmetry is assumed.

        Returns whether it was asked, and not with the same question under other names before.
        """
        if len(self._aliases) > MAX_CACHED_RENAMINGS:
            self._aliases, self._asked = self._new_aliases(), set()
        aliases = self._aliases
        first = tuple([aliases.of(value, IDENTITY, owner) for value in question])
        if (kind, *map(id, first)) in self._asked or (self._closed and (kind, first) in self._closed):
            return False
        (questions, swaps), is_whole = self._orbit_of(first, owner)
        answers = dict(zip(questions, ask(list(questions.values())), strict=True))
        for key, answer in answers.items():
            if isinstance(answer, NeedsCell):
                orders: dict[Hashable, Mapping[str, str]] = {_identities(first): IDENTITY}
                for before, names, there in swaps:
                    if there not in orders:
                        orders[there] = self._then(orders[before], names)
                back = {new: old for old, new in orders[key].items()}
                raise _MoreToReadError(self._cell_under(answer.place, back))
        summaries = {key: summary(answer, IDENTITY) for key, answer in answers.items()}
        for key, names, there in swaps:
            if summaries[there] != summary(answers[key], names):
                raise NotSymmetricError(complaint(enumerated(list(names))))
        # If all names were tried, none of them needs to be tried again.
        tried = list(questions.values()) if is_whole else [first]
        self._asked.update((kind, *map(id, one)) for one in tried)
        if is_whole and self._has_question_budget:
            self._closed.update((kind, one) for one in tried)
        return True

    def _orbit_of(self, first: Arguments, owner: str) -> tuple[Orbit[Arguments], bool]:
        """Return a question under other names, and whether these are all names."""

        def rename(question: Arguments, names: Mapping[str, str]) -> list[Arguments]:
            return [tuple([self._aliases.of(value, names, owner) for value in question])]

        if not self._has_question_budget:
            whole = find_orbit(first, self._neighbours_swapped, rename, _identities, math.inf)
        elif budget := self._questions_left[bool(owner)]:
            whole = find_orbit(first, self.generators, rename, _identities, budget)
            self._questions_left[bool(owner)] -= budget if whole is None else len(whole.members) - 1
        else:
            whole = None
        if whole is not None:
            return whole, True
        self._sampled.add("the model")
        some = Orbit({_identities(first): first}, [])
        for names in self._orders_for(first):
            [other] = rename(first, names)
            some.members.setdefault(_identities(other), other)
            some.edges.append((_identities(first), names, _identities(other)))
        return some, False

    def _then(self, before: Mapping[str, str], names: Mapping[str, str]) -> dict[str, str]:
        """Return the names after nodes have swapped theirs twice."""
        everyone = (self._tables.names[i] for i in self._columns)
        return {name: names.get(now, now) for name in everyone for now in [before.get(name, name)]}

    def _cell_under(self, place: int, names: Mapping[str, str]) -> int:
        """Return where a cell of a variable lies after nodes have swapped names, as its key may name them.

        Raises ``NotSymmetricError`` if there is no such cell.
        """
        layout = self._tables.layout
        variable, key = layout.cells[place]
        cells, after = layout.places[variable], rename_nodes(key, names)
        if isinstance(cells, int):
            return cells
        if after not in cells:
            raise NotSymmetricError(f"the variable {variable} has a value for {key}, but none for {after}")
        return cells[after]

    def _summary(self, outcomes: Sequence[HandlerOutcome], names: Mapping[str, str]) -> Hashable:
        """Return what matters of an answer under other names: not the order in which steps are offered, as names may
        decide it."""
        if not outcomes:  # as most are
            return ()

        def under(value: Any) -> int:
            return id(self._aliases.of(value, names))

        steps = Counter(
            (
                outcome.action.handler,
                outcome.action.chance,
                under(outcome.state),
                self._put(outcome.action, under),
                frozenset(names.get(name, name) for name in outcome.awaited),
                frozenset((self._put(cut, under), cut.wrote) for cut in outcome.interrupted),
                frozenset(map(under, outcome.action.writes)),
                frozenset(under(self._tables.layout.cells[place]) for place in outcome.touched),
            )
            for outcome in outcomes
        )
        return frozenset(steps.items())

    def _put(self, action: Action, under: Callable[[Any], int]) -> Hashable:
        """Return what a step puts into the mailboxes: in a queue the order of sending matters."""
        system = self._tables.system
        queues: dict[str, tuple[int, ...]] = {}
        others = []
        for envelope in action.sent:
            if system.network_between(*envelope.ends).is_ordered:
                queues[envelope.to] = (*queues.get(envelope.to, ()), under(envelope))
            else:
                others.append(under(envelope))
        return frozenset(queues.values()), tuple(sorted(others))

    def _event_in_order(self, event: Event) -> Event:
        action = self._in_order(event.action)
        return event if action is event.action else evolve(event, action=action)

    def _in_order(self, action: Action) -> Action:
        """Return a renamed action with its messages in the order of sending: to a set of nodes, that of their names."""
        if isinstance(action, Act) or not (action.sent or action.unsent or action.sides or action.writes):
            return action
        position, place_of = (
            self._tables.system.roster.position,
            self._tables.layout.place_of,
        )
        sides = [tuple(sorted(side, key=position.__getitem__)) for side in action.sides]
        sides.sort(key=lambda side: [position[name] for name in side])
        writes = tuple(sorted(action.writes, key=place_of))
        in_order = self._sorted(action.sent), self._sorted(action.unsent), tuple(sides), writes
        if in_order == (action.sent, action.unsent, action.sides, action.writes):
            return action
        return evolve(action, sent=in_order[0], unsent=in_order[1], sides=in_order[2], writes=writes)

    def _sorted(self, envelopes: Sequence[Envelope]) -> tuple[Envelope, ...]:
        position = self._tables.system.roster.position
        groups = itertools.groupby(envelopes, key=lambda envelope: envelope.message)
        return tuple(
            envelope
            for _, group in groups
            for envelope in sorted(group, key=lambda envelope: position[envelope.to])
        )

    def action_renamed(self, action: Action, names: Mapping[str, str], *, in_order: bool = False) -> Action:
        """Return an action after nodes have swapped names, on request with its messages in the new names' order."""
        taken: Action = self._aliases.of(action, names)
        return self._in_order(taken) if in_order else taken

    def part_renamed(self, part: int, names: Mapping[str, str]) -> tuple[int, Callable[[Any], Any]]:
        """Return which part had a part's value before nodes swapped names, and what that does to values."""
        tables, position = self._tables, {name: i for i, name in enumerate(self._tables.names)}
        back = {position[new]: position[old] for old, new in names.items()}

        def under(value: Any, owner: str = "") -> Any:
            return self._aliases.of(value, names, owner)

        if part < len(tables.nodes):
            return back.get(part, part), under
        if part == tables.partition:
            return part, partial(self._side, names=names)
        if part in tables.observers:
            name = tables.system.roster.observers[tables.observers.index(part)]
            return part, partial(under, owner=name)
        if part in tables.cells:
            place = tables.cells.index(part)
            before = self._cell_under(place, {new: old for old, new in names.items()})
            return tables.cells[before], partial(under, owner=self._variable(place))
        for (sender, to), channel in tables.channels.items():
            if channel == part:
                return tables.channel(back.get(sender, sender), back.get(to, to)), under
        return part, lambda value: value

    def alike(self, read: Read) -> list[Read]:
        """Return a read and what it becomes when nodes swap names."""
        if read.part in ("node", "up", "messages"):
            for group in self.groups:
                if read.position in group:
                    return [read._replace(position=i) for i in group]
        places = [read.position]
        if read.part == "variable":
            for place in places:
                others = {
                    self._cell_under(place, self._swap(column)) for column in self._swaps_of_neighbours()
                }
                places += sorted(others.difference(places))
        return [read._replace(position=place) for place in places]

    def _variable(self, place: int) -> str:
        """Return the variable of a cell, to keep its values apart from equal ones of others, such as 0 and False."""
        return f"variable {self._tables.layout.cells[place][0]}"

    def world_renamed(self, world: Any, names: Mapping[str, str]) -> Any:
        """Return a world in which nodes have swapped names, or a state of shared variables."""
        if isinstance(world, World):
            return self.parts_renamed(Parts.of(world), names).world()
        return State(self._tables.layout, self._cells_renamed(world._cells, names))

    def _cells_renamed(self, cells: Sequence[Any], names: Mapping[str, str]) -> tuple[Any, ...]:
        back = {new: old for old, new in names.items()}
        return tuple(
            [
                self._aliases.of(cells[self._cell_under(place, back)], names, self._variable(place))
                for place in range(len(cells))
            ]
        )

    def parts_renamed(self, parts: Any, names: Mapping[str, str]) -> Any:
        """Return the parts of a world in which nodes have swapped names, or a state of shared variables."""
        if not isinstance(parts, Parts):
            return self.world_renamed(parts, names)
        position, of = parts.roster.position, self._aliases.of
        back = {position[new]: position[old] for old, new in names.items()}
        order = [back.get(i, i) for i in range(len(parts.states))]

        def mailboxes() -> tuple[Mailbox, ...]:
            before = parts.mailboxes()
            return tuple([of(before[i], names) for i in order])

        return parts._replace(
            states=tuple([of(parts.states[i], names) for i in order]),
            up=tuple([parts.up[i] for i in order]),
            mailboxes=mailboxes,
            cut_off=self._side(parts.cut_off, names),
            memory=tuple(
                [of(m, names, name) for name, m in zip(parts.roster.observers, parts.memory, strict=True)]
            ),
            cells=self._cells_renamed(parts.cells, names),
        )

    def _side(self, cut_off: frozenset[str] | None, names: Mapping[str, str]) -> frozenset[str] | None:
        """Return a side of the partition, renamed; it is always named by the side without the first node."""
        if cut_off is None:
            return None
        side = frozenset(names.get(name, name) for name in cut_off)
        everyone = self._tables.names
        return frozenset(everyone) - side if everyone[0] in side else side

    # Canonical rows.

    def canonical(self, rows: Rows) -> Rows:
        """Return the rows that stand for some, and for all that differ from them only in names.

        Each node gets a signature: its own state, and the sum of what every part shows of it when the names of the
        others are hidden. The nodes of a group are sorted by it, by swapping neighbours.

        Raises ``OutgrownError`` if rows must be written anew first.
        """
        model = self._model
        self._settle()
        which, first = distinct(rows)
        rows = rows.take(first, 0)
        rows, is_tied = loops.sort(model, rows, self._signatures(rows), self._swaps)
        if is_tied.any():
            tied = model.layout.unpacked(rows[is_tied])
            rows[is_tied] = model.layout.packed([self._resolved(tuple(values)) for values in tied])
        return rows.take(which, 0)

    def fingerprints(self, rows: Rows) -> Rows:
        """Return a word for each row that is the same under all names, and seldom else. New parts change it."""
        self._settle()
        return np.asarray(self._signatures(rows).sum(1, keepdims=True))

    def _settle(self) -> None:
        if self._swaps.shape[1] < len(self._model.parts):
            self._cover(0)
        self._model.sync()

    def _signatures(self, rows: Rows) -> Numbers:
        """Return the signatures of the nodes that may swap names."""
        nodes = len(self._columns)
        found = np.zeros((len(rows), nodes), np.int64)
        for part, held in enumerate(self._model.parts):
            if part == len(self._shown):
                self._shown.append(GrowingArray(np.int64, nodes))
            shown, values = self._shown[part], self._model.layout.column(rows, part)
            if shown.count < len(held.values):
                shown.add(np.full((len(held.values) - shown.count, nodes), NONE))
            views = shown.read(values)
            if new := list(set(values[views[:, 0] == NONE].tolist())):
                for column in range(nodes):
                    shown.items[new, column] = self._views(
                        part, column, [held.values[value] for value in new]
                    )
                views = shown.read(values)
            found += views
        return found

    def _look_at_parts(self) -> None:
        """Have a look for each part, what its value is after each swap."""
        tables, model = self._tables, self._model
        before = 0
        while before != len(tables.channels):
            # A channel between two nodes has one for each pair that they may swap with.
            before = len(tables.channels)
            for sender, to in list(tables.channels):
                for column in self._swaps_of_neighbours():
                    tables.channel(self._swapped(column, sender), self._swapped(column, to))
        first, count = self._swaps.shape[1], len(model.parts)
        ends = {part: ends for ends, part in tables.channels.items()}
        self._swaps = np.hstack([self._swaps, np.zeros((len(self._columns), count - first, 2), np.int64)])
        for part in range(first, count):
            for column in self._swaps_of_neighbours():
                to = self._part_after(column, part, ends.get(part))
                self._swaps[column, part] = (
                    model.add_lookup(part, partial(self._renumbered, part, to, column)),
                    to,
                )

    def _swapped(self, column: int, i: int) -> int:
        one, other = self._columns[column : column + 2]
        return other if i == one else one if i == other else i

    def _part_after(self, column: int, part: int, ends: tuple[int, int] | None) -> int:
        """Return which part shows after a swap what one showed before."""
        if ends is not None:
            return self._tables.channel(self._swapped(column, ends[0]), self._swapped(column, ends[1]))
        if part in self._tables.cells:
            return self._tables.cells[self._cell_under(self._tables.cells.index(part), self._swap(column))]
        return self._swapped(column, part) if part < len(self._tables.nodes) else part

    def _renumbered(self, part: int, to: int, column: int, value: int) -> int:
        """Return the number of a part's value after two neighbours have swapped names."""
        held = self._model.parts[part].values[value]
        names = self._swap(column)
        after = (
            self._side(held, names) if part == self._tables.partition else self._aliases.under(names, held)
        )
        return self._model.number(to, after)

    def _views(self, part: int, column: int, values: Sequence[Any]) -> list[int]:
        """Return what some values of a part show of a node when the names of the others are hidden, as numbers."""
        ends = next((ends for ends, channel in self._tables.channels.items() if channel == part), None)
        hidden = self._hidden[column]
        role = self._role(part, ends, hidden.names)
        is_own = part < len(self._tables.nodes) and part == self._columns[column]
        mask, shift = (OWN_MASK, OWN_SHIFT) if is_own else (OTHERS_MASK, 0)
        return [(digest(role, self._written(part, value, hidden)) & mask) << shift for value in values]

    def _written(self, part: int, held: Any, write: CachingSerializer) -> bytes:
        if part == self._tables.partition and held is not None:
            # Neither side comes first once names are hidden.
            return b"".join(sorted(map(write, (held, frozenset(self._tables.names) - held))))
        return write(held)

    def _role(self, part: int, ends: tuple[int, int] | None, hidden: Mapping[str, str]) -> bytes:
        """Return what a part is to a node: its own, another's, a channel from it or to it."""
        names = self._tables.names
        if ends is not None:
            sender, to = (names[i] for i in ends)
            return serialize(("channel", hidden.get(sender, f"={sender}"), hidden.get(to, f"={to}")), {})
        if part < len(self._tables.nodes):
            return serialize(("node", hidden.get(names[part], f"={names[part]}")), {})
        if part in self._tables.cells:
            variable, key = self._tables.layout.cells[self._tables.cells.index(part)]
            return serialize(("variable", variable), {}) + serialize(key, hidden)
        return serialize(("part", part), {})

    # Ties.

    def _resolved(self, values: tuple[int, ...]) -> tuple[int, ...]:
        """Return the canonical values for those of a row in which sorting left ties that matter."""
        if values not in self._exact:
            self._exact[values] = min(self._leaves(values), key=self._as_bytes)
        return self._exact[values]

    def _as_bytes(self, values: tuple[int, ...]) -> bytes:
        """Return a row as bytes, to choose between rows in the same way whenever and wherever it is done."""
        return b"".join(
            serialize(part.values[value], {}) for part, value in zip(self._model.parts, values, strict=True)
        )

    def _leaves(self, values: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
        """Yield the rows that come of telling tied nodes apart in each way that refinement does not rule out."""
        colours = self._refined(values, dict(enumerate(self._group_of)))
        waiting = [colours]
        while waiting:
            colours = waiting.pop()
            cells: dict[int, list[int]] = {}
            for column, colour in colours.items():
                cells.setdefault(colour, []).append(column)
            tied = [cell for cell in cells.values() if len(cell) > 1]
            if not tied:
                yield self._by_colour(values, colours)
                continue
            cell = min(tied, key=lambda columns: (len(columns), colours[columns[0]]))
            for column in cell:
                apart = {k: 2 * colour + 1 for k, colour in colours.items()}
                apart[column] -= 1
                waiting.append(self._refined(values, apart))

    def _by_colour(self, values: tuple[int, ...], colours: Mapping[int, int]) -> tuple[int, ...]:
        """Return the values in which the nodes of each group stand in the order of their colours."""
        layout, keys = self._model.layout, np.array([[colours[column] for column in range(len(colours))]])
        rows, _ = loops.sort(self._model, layout.packed([values]), keys, self._swaps)
        return tuple(layout.unpacked(rows)[0])

    def _refined(self, values: tuple[int, ...], colours: dict[int, int]) -> dict[int, int]:
        """Return finer colours: nodes of the same colour look alike, also to what shows others of the same colours."""
        with self._tables.time_limit:
            return self._refined_further(values, colours)

    def _refined_further(self, values: tuple[int, ...], colours: dict[int, int]) -> dict[int, int]:
        names, ends = self._tables.names, {part: ends for ends, part in self._tables.channels.items()}
        while True:
            base = {names[i]: f"colour {colours[k]}" for k, i in enumerate(self._columns)}
            seen = {}
            for column in colours:
                hidden = {**base, names[self._columns[column]]: "self"}
                views = sorted(
                    self._role(k, ends.get(k), hidden)
                    + self._written(k, part.values[value], CachingSerializer(hidden))
                    for k, (part, value) in enumerate(zip(self._model.parts, values, strict=True))
                    if value
                    or k not in ends  # a channel that is found later must not change the order of colours
                )
                seen[column] = (colours[column], digest(*views))
            ranks = {key: rank for rank, key in enumerate(sorted(set(seen.values())))}
            finer = {column: ranks[seen[column]] for column in colours}
            if len(set(finer.values())) == len(set(colours.values())):
                return finer
            colours = finer


def _identities(question: Arguments) -> Hashable:
    """Return the key of a question whose arguments come from ``RenamingCache``."""
    return tuple(map(id, question))


def symmetry_of(tables: ProtocolParts) -> Symmetry | None:
    """Return the symmetry that a protocol declares, as far as faults and networks treat its nodes alike, if any.

    Raises ``NotSymmetricError`` if the nodes cannot be interchangeable.
    """
    system = tables.system
    groups: list[list[int]] = []
    for declared in interchangeable(system):
        alike: dict[Any, list[int]] = {}
        for name in declared:
            treated = _treated(system, name) if isinstance(system, System) else ()
            alike.setdefault(treated, []).append(tables.names.index(name))
        groups += [sorted(group) for group in alike.values() if len(group) > 1]
    if len({i for group in groups for i in group}) != sum(map(len, groups)):
        raise NotSymmetricError("a node is in two groups")
    if not groups:
        return None
    made = Symmetry(tables, groups)
    made.check_starts()
    return made


def interchangeable(system: System | Shared) -> Sequence[Sequence[str]]:
    """Return the names that a protocol calls interchangeable, in groups: of nodes, or else of processes."""
    return system.interchangeable if isinstance(system, System) else groups_of(system)


def _treated(system: System, name: str) -> tuple[Any, ...]:
    """Return how the faults and the networks treat a node: which of them name it."""
    named = (
        *(name in budget.only for _, budget in system.faults),
        *(name in ends for ends in system.protocol.links),
    )
    return (*named, name if any(named) else "", system.roles[name])
