"""Symmetry reduction: checks that the nodes which a model declares interchangeable really are.

See Ip & Dill, "Better verification through symmetry", Formal Methods in System Design 9 (1996). Plain Python has no
scalarset type to guarantee symmetry, so every call of a handler, action or observer is repeated with permuted names,
and must give the permuted result.
"""

import itertools
import math
import random
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np
from attrs import evolve

from everyway.explorer.engines.tables.parts import ProtocolParts
from everyway.explorer.renaming import IDENTITY, digest, serialize
from everyway.language.action import Action
from everyway.language.observer import Event, Observer
from everyway.language.semantics.behaviour import Answer, NeedsCell
from everyway.language.semantics.handler_outcome import HandlerOutcome
from everyway.language.shared import Shared, groups_of
from everyway.language.system import System
from everyway.language.transition_system import fault_budgets
from everyway.support.naming import enumerated, spaced

from .canonical import Canonicalizer
from .images import Images
from .orbits import Orbit, find_orbit, find_orbit_by_swaps, generators_of
from .permutations import NotSymmetricError as NotSymmetricError
from .permutations import Permutations

Arguments = tuple[Any, ...]
"""The arguments of a handler, an action or an observer."""
Renaming = Callable[[Arguments, Mapping[str, str]], Arguments]
"""Renames and interns arguments."""

MAX_LISTED_GROUP = 120
"""Up to 120 permutations (5!) are all listed, and handlers and observers are always called on whole orbits."""
MAX_RENAMED_CALLS = 3_000
"""With more permutations: the budget of calls for whole orbits. Handlers and observers each have one."""
MAX_FULL_PROPERTY_GROUP = 24
"""Up to 24 permutations (4!), properties are always evaluated under all of them; with more see ``MAX_VIEWS``."""
PROPERTY_SAMPLES = 3
"""Permutations per evaluation of a property whose budget is used up; swaps and random ones in turn."""
HANDLER_SAMPLES = 2
"""Permutations per call of a handler or an observer once the budget is used up."""
MAX_RANDOM_PERMUTATIONS = 500
"""They are drawn before the limits of the search apply, and one for each swap would take cubic time."""
WORDING_FIELDS = ("label", "note", "outcome")
"""The fields of an action that only describe it. They may depend on names, so reading them disables symmetry."""
WORDING = "the labels or the order of steps, which may depend on names"
MAX_CACHED_RENAMINGS = 500_000
"""Size at which the cache of renamed values is cleared."""
SOUND_FAULTS = frozenset(
    {
        "losses",
        "duplicates",
        "crashes",
        "restarts",
        "partitions",
        "heals",
        "suspicions",
        "premature",
        "cuts",
        "wipes",
    }
)
"""The faults that are known to treat interchangeable nodes alike. Handlers are tested for that, but faults are not."""


class _MoreToReadError(Exception):
    """Under a permutation, the call reads a variable that has not been looked up yet."""

    def __init__(self, place: int) -> None:
        super().__init__(place)
        self.place = place


class Symmetry(Permutations):
    """The symmetry of one system, with the checks that it holds. The arguments are those of ``Permutations``."""

    def __init__(self, tables: ProtocolParts, groups: Sequence[Sequence[int]]) -> None:
        super().__init__(tables, groups)
        self.canonicalizer = Canonicalizer(self)
        self._order = math.prod(math.factorial(len(group)) for group in self.groups)
        self.is_large = self._order > MAX_FULL_PROPERTY_GROUP
        """Whether there are too many permutations to evaluate properties under each."""
        self.generators = generators_of([[tables.names[i] for i in group] for group in self.groups])
        self.has_call_budget = self._order > MAX_LISTED_GROUP
        """Whether the group is so large that some calls may be tested on a sample of their orbit only."""
        self._calls_left = [MAX_RENAMED_CALLS] * 2
        """The remaining budgets of handlers and of observers."""
        self._closed: set[tuple[Hashable, Arguments]] = set()
        """The calls that the budgets were spent on. Unlike ``_checked`` it is never cleared: which variables are read
        depends on the budget, and must be the same when a journal is replayed."""
        self._sampled: set[str] = set()
        self._orders = list(self._tried_orders())
        self._turn = 0
        self._checked: set[tuple[Hashable, ...]] = set()
        """The calls of handlers and observers that have been checked."""
        self._neighbours_swapped = [self.swap(column) for column in self.swappable_columns()]

    @cached_property
    def images(self) -> Images | None:
        """The images of states under all permutations; None if there are too many to list."""
        return Images(self) if self._order <= MAX_LISTED_GROUP else None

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

    def _tried_orders(self) -> Iterator[dict[str, str]]:
        """Yield the permutations from which samples are taken: all swaps, and up to as many random ones."""
        names = self.tables.names
        swaps = [pair for group in self.groups for pair in itertools.combinations(group, 2)]
        for i, j in swaps:
            yield {names[i]: names[j], names[j]: names[i]}
        rng = random.Random(0)
        for _ in range(min(len(swaps), MAX_RANDOM_PERMUTATIONS)):
            shuffled = [names[i] for group in self.groups for i in rng.sample(group, len(group))]
            yield dict(zip((names[i] for i in self.columns), shuffled, strict=True))

    def turns(self, count: int) -> Iterator[tuple[Mapping[str, str], Any]]:
        """Yield a sample of permutations for ``count`` evaluations of a property, each with the evaluations that use
        it. Each evaluation uses a few, in rotation."""
        orders, calls = len(self._orders), np.arange(count)
        for number, names in enumerate(self._orders):
            asked = np.flatnonzero(
                (number - self._turn - PROPERTY_SAMPLES * calls) % orders < PROPERTY_SAMPLES
            )
            if len(asked):
                yield names, asked
        self._turn = (self._turn + PROPERTY_SAMPLES * count) % orders

    def _orders_for(self, arguments: tuple[Any, ...]) -> Iterator[dict[str, str]]:
        """Yield the sample of permutations for a call.

        It depends only on the arguments, because calls come in another order after a resume.
        """
        first = digest(serialize(arguments, {}))
        for k in range(HANDLER_SAMPLES):
            yield self._orders[(first + k) % len(self._orders)]

    def check_starts(self) -> None:
        """Raise ``NotSymmetricError`` unless the set of initial states is closed under permutations."""
        starts = set(self.tables.system.initial())
        for world in starts:
            for column in self.swappable_columns():
                if self.world_renamed(world, self.swap(column)) not in starts:
                    self.refute(f"the initial states change when {self._pair(column)} swap names")

    def _pair(self, column: int) -> str:
        return enumerated([self.tables.names[i] for i in self.columns[column : column + 2]])

    def check_answer(
        self, i: int, kind: Hashable, arguments: tuple[Any, ...], call: Callable[..., Answer]
    ) -> NeedsCell | None:
        """Check that a node's handlers commute with all permutations for one call.

        Args:
            i: the node.
            kind: distinguishes calls with equal arguments.
            arguments: the node's state, the event, and the variables that it read.
            call: calls the handlers with such arguments.

        Returns a variable that must be looked up first because a permuted call reads it; otherwise None. Raises
        ``NotSymmetricError`` if the check fails.
        """
        node = self.tables.names[i]

        def describe(some: str) -> str:
            return f"{node} acts differently when {some} swap names"

        def without_crashes(outcomes: Sequence[HandlerOutcome], names: Mapping[str, str]) -> Hashable:
            return self._summary([evolve(outcome, interrupted=()) for outcome in outcomes], names)

        try:
            self._check_orbit(kind, arguments, call, self._summary, describe)
        except _MoreToReadError as error:
            return NeedsCell(error.place)
        except NotSymmetricError:
            self._check_orbit(
                kind, arguments, call, without_crashes, describe
            )  # raises if there is another cause
            self.refute(f"{node} can crash between two sends, so their order matters; send to a set of nodes")
        return None

    def check_act(
        self,
        name: str,
        arguments: tuple[Any, ...],
        call: Callable[..., Sequence[Hashable] | NeedsCell],
        rename_need: Callable[[Any, Mapping[str, str]], Any] | None = None,
    ) -> NeedsCell | None:
        """Check that an action on shared variables commutes with all permutations for one call.

        Args:
            name: the action's name.
            arguments: its arguments, and the variables that it read.
            call: takes these, and returns the writes for each outcome of ``pick``.
            rename_need: renames what a call needs, if that is not the number of a cell.

        Returns a variable that must be looked up first because a permuted call reads it; otherwise None. Raises
        ``NotSymmetricError`` if the check fails.
        """
        try:
            self._check_orbit(
                name,
                arguments,
                call,
                lambda ways, names: frozenset(
                    Counter(id(self.aliases.of(way, names)) for way in ways).items()
                ),
                partial(_asymmetric_act, name),
                rename_need=rename_need,
            )
        except _MoreToReadError as error:
            return NeedsCell(error.place)
        return None

    def compare_acts(
        self,
        name: str,
        orbit: Orbit[Any],
        results: Mapping[Hashable, Any],
        summary: Callable[[Any, Mapping[str, str]], Hashable],
    ) -> NeedsCell | None:
        """Like ``check_act``, given a whole orbit and the result of each member; ``summary`` renames a result."""
        try:
            self._compare(orbit, results, summary, partial(_asymmetric_act, name))
        except _MoreToReadError as error:
            return NeedsCell(error.place)
        return None

    def check_observation(
        self,
        name: str,
        memory: Observer,
        event: Event,
        rename_event: Callable[[Event, Mapping[str, str]], Event],
        observe: Callable[[Observer, Event], Observer],
    ) -> bool:
        """Check that an observer commutes with all permutations for one step.

        Args:
            name: the observer's name.
            memory: its value before the step.
            event: the step.
            rename_event: renames a step; its result may stand for all steps that look the same to the observer.
            observe: calls the observer.

        Returns False if the orbit had been checked before. Raises ``NotSymmetricError`` if the check fails.
        """

        def rename(arguments: Arguments, names: Mapping[str, str]) -> Arguments:
            of = self.aliases.of
            return of(arguments[0], names, name), of(rename_event(arguments[1], names))

        sorted_event = self.event_in_order(event)
        if sorted_event is not event and observe(memory, event) != observe(memory, sorted_event):
            self.refute(f"the observer {name} reads {WORDING}")
        return self._check_orbit(
            ("observer", name),
            (memory, sorted_event),
            observe,
            lambda memory, names: id(self.aliases.of(memory, names, name)),
            lambda some: f"the observer {name} tells {some} apart",
            rename_observation=rename,
        )

    def _check_orbit(
        self,
        kind: Hashable,
        arguments: tuple[Any, ...],
        call: Callable[..., Any],
        summary: Callable[[Any, Mapping[str, str]], Hashable],
        describe: Callable[[str], str],
        rename_observation: Renaming | None = None,
        rename_need: Callable[[Any, Mapping[str, str]], Any] | None = None,
    ) -> bool:
        """Check that permuting the arguments of a call permutes its result.

        The whole orbit is tested, unless the group is large and the budget is used up. Then a sample is tested, and
        symmetry is assumed.

        Returns False if the orbit had been checked before.
        """
        if len(self.aliases) > MAX_CACHED_RENAMINGS:
            self.aliases, self._checked = self._new_aliases(), set()
        rename = rename_observation or self._renamed_arguments
        first = rename(arguments, IDENTITY)
        if (kind, *map(id, first)) in self._checked or (self._closed and (kind, first) in self._closed):
            return False
        orbit, is_whole = self._orbit_of(first, rename, is_observer=bool(rename_observation))
        results = {key: call(*one) for key, one in orbit.members.items()}
        self._compare(orbit, results, summary, describe, rename_need)
        # After a whole orbit, none of its members needs another check.
        tried = list(orbit.members.values()) if is_whole else [first]
        self._checked.update([(kind, *map(id, one)) for one in tried])
        if is_whole and self.has_call_budget:
            self._closed.update((kind, one) for one in tried)
        return True

    def _compare(
        self,
        orbit: Orbit[Any],
        results: Mapping[Hashable, Any],
        summary: Callable[[Any, Mapping[str, str]], Hashable],
        describe: Callable[[str], str],
        rename_need: Callable[[Any, Mapping[str, str]], Any] | None = None,
    ) -> None:
        """Check that along each edge of an orbit, the permuted result of one call is the result of the other."""
        for key, answer in results.items():
            if isinstance(answer, NeedsCell):
                orders: dict[Hashable, Mapping[str, str]] = {next(iter(orbit.members)): IDENTITY}
                for before, names, there in orbit.edges:
                    if there not in orders:
                        orders[there] = self.compose(orders[before], names)
                back = {new: old for old, new in orders[key].items()}
                raise _MoreToReadError((rename_need or self.renamed_cell)(answer.place, back))
        summaries = {key: summary(answer, IDENTITY) for key, answer in results.items()}
        for key, names, there in orbit.edges:
            if summaries[there] != summary(results[key], names):
                self.refute(describe(enumerated(list(names))))

    def _renamed_arguments(self, arguments: Arguments, names: Mapping[str, str]) -> Arguments:
        return tuple(map(self.aliases.of, arguments, itertools.repeat(names)))

    def _orbit_of(
        self, first: Arguments, renamed: Renaming, *, is_observer: bool
    ) -> tuple[Orbit[Arguments], bool]:
        """Return the orbit of a call's arguments, or a sample of it; and whether it is the whole orbit."""

        def rename(arguments: Arguments, names: Mapping[str, str]) -> list[Arguments]:
            return [renamed(arguments, names)]

        whole: Orbit[Arguments] | None
        if not self.has_call_budget:
            whole = find_orbit_by_swaps(first, self._neighbours_swapped, renamed, _identities)
        elif budget := self._calls_left[is_observer]:
            whole = find_orbit(first, self.generators, rename, _identities, budget)
            self._calls_left[is_observer] -= budget if whole is None else len(whole.members) - 1
        else:
            whole = None
        if whole is not None:
            return whole, True
        self._sampled.add("the model")
        some = Orbit({_identities(first): first}, [])
        for names in self._orders_for(first):
            other = renamed(first, names)
            some.members.setdefault(_identities(other), other)
            some.edges.append((_identities(first), names, _identities(other)))
        return some, False

    def _summary(self, outcomes: Sequence[HandlerOutcome], names: Mapping[str, str]) -> Hashable:
        """Return a comparable form of permuted outcomes. It ignores their order, which may depend on names."""
        if len(outcomes) < 2:  # the common case
            return self._step(outcomes[0], names) if outcomes else ()
        return frozenset(Counter([self._step(outcome, names) for outcome in outcomes]).items())

    def _step(self, outcome: HandlerOutcome, names: Mapping[str, str]) -> Hashable:
        """Return a comparable form of one permuted outcome."""
        action, of = outcome.action, self.aliases.of
        step = action.handler, action.chance, id(of(outcome.state, names)), self._put(action, names)
        if not (outcome.awaited or outcome.interrupted or action.writes or outcome.touched):
            return step
        return (
            step,
            frozenset(names.get(name, name) for name in outcome.awaited),
            frozenset((self._put(cut, names), cut.wrote) for cut in outcome.interrupted),
            frozenset(id(of(entry, names)) for entry in action.writes),
            frozenset(id(of(self.tables.layout.cells[place], names)) for place in outcome.touched),
        )

    def _put(self, action: Action, names: Mapping[str, str]) -> Hashable:
        """Return a comparable form of a step's messages. Their order counts only on ordered networks."""
        if not action.sent:
            return ()
        system, of = self.tables.system, self.aliases.of
        queues: dict[str, tuple[int, ...]] = {}
        others = []
        for envelope in action.sent:
            if system.network_between(*envelope.ends).is_ordered:
                queues[envelope.to] = (*queues.get(envelope.to, ()), id(of(envelope, names)))
            else:
                others.append(id(of(envelope, names)))
        return frozenset(queues.values()), tuple(sorted(others))


def _asymmetric_act(name: str, swapped: str) -> str:
    return f"{spaced(name)} does something else when {swapped} swap names"


def _identities(arguments: Arguments) -> Hashable:
    """Return the key of arguments that have been interned."""
    return tuple(map(id, arguments))


def symmetry_of(tables: ProtocolParts) -> Symmetry | None:
    """Return the symmetry of ``symmetric_groups``; None if there is none.

    Raises ``NotSymmetricError`` if the declaration cannot hold.
    """
    groups = [sorted(map(tables.names.index, group)) for group in symmetric_groups(tables.system)]
    if not groups:
        return None
    made = Symmetry(tables, groups)
    made.check_starts()
    return made


def symmetric_groups(system: System | Shared) -> list[list[str]]:
    """Return the declared groups, divided into those of nodes that faults and networks treat alike.

    Raises ``NotSymmetricError`` if the declaration cannot hold.
    """
    groups: list[list[str]] = []
    for declared in interchangeable(system):
        alike: dict[Any, list[str]] = {}
        for name in declared:
            treated = _treated(system, name) if isinstance(system, System) else ()
            alike.setdefault(treated, []).append(name)
        groups += [group for group in alike.values() if len(group) > 1]
    if len({name for group in groups for name in group}) != sum(map(len, groups)):
        raise NotSymmetricError("a node is in two groups")
    if groups and (unknown := fault_budgets(system).other_than(SOUND_FAULTS)):
        raise NotSymmetricError(f"it is not known to be sound under {enumerated(unknown)}")
    return groups


def interchangeable(system: System | Shared) -> Sequence[Sequence[str]]:
    """Return the groups of names that a model declares interchangeable: nodes, or processes."""
    return system.interchangeable if isinstance(system, System) else groups_of(system)


def _treated(system: System, name: str) -> tuple[Any, ...]:
    """Return a key for how fault budgets and networks treat a node."""
    named = (
        *(name in budget.only for _, budget in system.faults),
        *(name in ends for ends in system.protocol.links),
    )
    return (*named, name if any(named) else "", system.roles[name], name in system.optional_restarts)
