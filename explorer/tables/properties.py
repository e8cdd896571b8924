"""What properties say of states and steps, asked once for all that look alike to them.

A predicate is run with its reads recorded (``recording.py``). Its answer holds for every state that shows the same to
all that the property has ever read, so the states of a block are compared by that, all at once.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache, partial
from typing import Any

import numpy as np

from everyway.explorer.reads import Parts, Read
from everyway.explorer.renaming import IDENTITY
from everyway.invariants.property import Property, PropertyKind
from everyway.invariants.state_constraint import boundary_atom
from everyway.language.errors import ModelError
from everyway.language.naming import enumerated

from . import kernel
from .arrays import GrowingArray, RowSet, distinct
from .encoding import attribute
from .kernel import KeyField, Numbers, Rows
from .layout import LayoutChange, RowLayout
from .orbits import find_orbit, view_of
from .protocol import ProtocolTables
from .steps import Steps
from .symmetry import WORDING, WORDING_FIELDS, NotSymmetricError, Symmetry
from .transitions import TransitionTables

PREMISE, FOUND, RAISED = 1, 2, 4
"""What a property says: its premise is true; it is broken, or for a goal reached; it raises an exception."""
STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.POSSIBLE)
"""The kinds of properties that are decided by looking at single states."""
EVALUATIONS_PER_PASS = 256
"""Maximum number of questions asked before the remaining states are compared again: they may look alike by then."""
MAX_VIEWS, MAX_VIEWS_IN_ALL = 4_000, 8_000
"""Budgets for whole orbits under a large symmetry group, for each property and for all together. A view is a distinct
combination of the values that a property reads, and costs one evaluation."""
MOVE = 2
"""What is seen of the action between two states, not of the one before (0) or after it (1)."""


Cases = Sequence[Rows]
"""What a property is asked about, as columns: states; or of steps the states before, those after, and the moves."""
About = tuple[Sequence[Any], Any, bool]
"""One of them as worlds and an action, and whether nodes have swapped names there. Such a state may not be reachable,
so if the property raises, that is only an answer."""


def only(cases: Cases, places: Numbers) -> Cases:
    """Return some of them."""
    return [column.take(places, 0) for column in cases]


class _Shown:
    """What a property sees of the values of one part: a field of a node, what faults are left.

    Args:
        values: the part's values, also those to come.
        read: returns what is seen of one.
        classes: the numbers of what is seen; given if another part has shown the same.
    """

    def __init__(
        self,
        values: Sequence[Any],
        read: Callable[[Any], Hashable],
        classes: dict[Hashable, int] | None = None,
    ) -> None:
        self._values, self.read = values, read
        self.classes = {} if classes is None else classes
        self._codes = np.zeros(0, np.int64)

    @property
    def codes(self) -> Numbers:
        """What is seen of each value, as a number; -1 if it was not looked at."""
        if len(self._codes) < len(self._values):
            more = np.full(len(self._values) * 3 // 2 - len(self._codes) + 1, -1)
            self._codes = np.concatenate([self._codes, more])
        return self._codes

    def look(self, numbers: list[int]) -> None:
        """See what is seen of some values."""
        seen, classes = [self.read(self._values[number]) for number in numbers], self.classes
        self.codes[numbers] = [classes.setdefault((type(one), one), len(classes)) for one in seen]


Sights = list[tuple[int, int, _Shown]]
"""For each read which of the rows it is of, or 2 for the action; which part; and what is seen of that."""


class _Question:
    """One property, and its answers by what it read.

    Args:
        prop: the property.
        recorder: asks it.
    """

    def __init__(self, prop: Property, recorder: Any) -> None:
        self.prop, self.recorder = prop, recorder
        self.reads: dict[Read, None] = {}
        self.shown: Sights = []
        self.elsewhere: dict[tuple[int, bool], Sights] = {}
        """The same after nodes have swapped names, by these names; see ``PropertyTables._shown_under``."""
        self.channels = 0
        self.symmetric: set[Hashable] = set()
        """Under a large symmetry group: the values of the reads on whose whole orbit the answer is the same."""
        self.views = 0
        """How many views were evaluated for that."""
        self.is_sampled = False
        """Whether the budget is used up, so that only some permutations are tried."""
        self.forget()

    def forget(self) -> None:
        """Forget all answers."""
        self._answers = GrowingArray(np.int8)
        self._answers.add([-1])  # for what is not known
        self._known, self._layout = RowSet(1), RowLayout.of([])
        self._widen()

    def _widen(self) -> None:
        """Choose where what is seen goes in a key, so that there is room for all that was."""
        wider = RowLayout.of([len(seen.classes) + 1 for _, _, seen in self.shown], self._layout.words)
        self._known.rewrite(LayoutChange(self._layout, wider))
        self._layout, self._places = wider, [wider.place(at) for at in range(len(self.shown))]

    def keys(self, model: TransitionTables, *seen: tuple[Sights, Cases]) -> Rows:
        """Return one row for each state or step, equal for those that look alike.

        Args:
            model: has the parts.
            seen: states or steps, each with what is seen of them.
        """
        while True:
            places = zip(self.shown, self._places, strict=True)
            if any(len(one.classes) > mask + 1 for (_, _, one), (_, _, mask) in places):
                self._widen()
            found = [keys for shown, cases in seen if (keys := self._keys(model, shown, cases)) is not None]
            if len(found) == len(seen):
                return found[0] if len(found) == 1 else np.concatenate(found)

    def _keys(self, model: TransitionTables, shown: Sights, cases: Cases) -> Rows | None:
        """Return the same for one of them; None if some values were only looked at now."""
        sights = []
        for (side, part, seen), (column, left, _) in zip(shown, self._places, strict=True):
            word, shift, mask = (0, 0, -1) if side == MOVE else model.layout.place(part)
            sights.append(
                KeyField(cases[side], cases[side].shape[1], word, shift, mask, column, left, seen.codes)
            )
        keys, lacking = kernel.keys(sights, len(cases[0]), self._known.words)
        if not lacking:
            return keys
        for sight, (_, _, seen) in ((sights[at], shown[at]) for at in lacking):
            values = sight.rows[:, sight.word] >> sight.shift & sight.mask
            seen.look(list(set(values[sight.codes.take(values) < 0].tolist())))
        return None

    def known(self, rows: Rows) -> Numbers:
        """Return the answers for some rows of keys; -1 where there is none."""
        return self._answers.items.take(self._known.find(rows) + 1)

    def learn(self, rows: Rows, answers: Numbers) -> None:
        """Keep some answers."""
        self._answers.add(np.take(answers, self._known.add(rows)[1]))


class PropertyTables:
    """Asks properties about states and steps.

    Args:
        tables: the tables of the protocol.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self._tables = tables
        self._questions: dict[Property, _Question] = {}
        self._shown: dict[Hashable, _Shown] = {}
        """What is seen of parts is the same for all properties that read the same."""
        self._views_left = MAX_VIEWS_IN_ALL
        self.evaluate_together: Callable[[Property, Cases], None] | None = None
        """Where several processes search together: has them share out some questions, and all ``learn`` the answers."""
        self.boundary = boundary = boundary_atom(tables.system)
        """True in the states that are expanded; None if all are."""
        if boundary is not None:
            tables.is_within = lambda rows: self.of_states(boundary, rows) & FOUND > 0

    def of_states(self, prop: Property, rows: Rows) -> Numbers:
        """Return what a property says of some states, as bits."""
        return self._answers(prop, [np.ascontiguousarray(rows)])

    def of_steps(self, prop: Property, rows: Rows, steps: Steps) -> Numbers:
        """Return what a property says of some steps, given the rows before them."""
        return self._answers(prop, [rows.take(steps.at, 0), steps.rows, steps.moves[:, None]])

    def _question(self, prop: Property) -> _Question:
        if prop not in self._questions:
            self._questions[prop] = _Question(prop, self._tables.recorder())
        question = self._questions[prop]
        if question.channels != len(self._tables.channels):
            question.channels = len(self._tables.channels)
            if any(read.part == "messages" for read in question.reads):
                self._cover(question)
        return question

    def _keys(self, question: _Question, cases: Cases) -> Rows:
        return question.keys(self._tables.model, (question.shown, cases))

    def _answers(self, prop: Property, cases: Cases, *, alone: bool = False) -> Numbers:
        question = self._question(prop)
        found = question.known(keys := self._keys(question, cases))
        lacking = (found < 0).nonzero()[0]
        keys = keys.take(lacking, 0)
        while len(lacking):
            unlike = distinct(keys)[1]
            if self.evaluate_together is None or alone:
                unlike = unlike[:EVALUATIONS_PER_PASS]
                self._ask(question, only(cases, lacking[unlike]), keys[unlike])
            else:
                self.evaluate_together(prop, only(cases, lacking[unlike]))
            found[lacking] = said = question.known(keys := self._keys(question, only(cases, lacking)))
            lacking, keys = lacking[said < 0], keys[said < 0]
        return found

    def share(self, prop: Property, cases: Cases, part: int, among: int) -> tuple[list[Read], Cases, Numbers]:
        """Answer one of so many parts of some questions; return what others need to ``learn`` that."""
        question = self._question(prop)
        mine = only(cases, np.array_split(distinct(self._keys(question, cases))[1], among)[part])
        answers = self._answers(prop, mine, alone=True)
        return list(question.reads), mine, answers

    def learn(self, prop: Property, reads: Sequence[Read], cases: Cases, answers: Numbers) -> None:
        """Keep what a property has said elsewhere, given all that it read there."""
        question = self._question(prop)
        self._note(question, reads)
        question.learn(self._keys(question, cases), answers)

    def _note(self, question: _Question, reads: Sequence[Read]) -> bool:
        """Note what a property has read; return whether it is more than before, so that all answers are forgotten."""
        symmetry, new = self._tables.symmetry, [read for read in reads if read not in question.reads]
        if symmetry is not None and any(
            read.part == "action" and read.field in WORDING_FIELDS for read in new
        ):
            raise NotSymmetricError(f"'{question.prop.name}' looks at {WORDING}")
        for read in new:
            # What it reads of one node it reads of others under other names.
            question.reads |= dict.fromkeys([read] if symmetry is None else symmetry.alike(read))
        if new:
            question.symmetric = set()
            self._cover(question)
        return bool(new)

    def _ask(self, question: _Question, cases: Cases, keys: Rows) -> None:
        """Ask a property about some states or steps that look different, given their keys, and keep what it says."""
        worlds = zip(*map(self._tables.worlds_of, cases[:MOVE]), strict=True)
        moves = cases[MOVE][:, 0].tolist() if len(cases) > MOVE else [0] * len(keys)
        about = [
            (some, self._tables.model.actions[move], False) for some, move in zip(worlds, moves, strict=True)
        ]
        if self._tables.symmetry is not None:
            self._ask_under_all_names(question, cases, about, self._tables.symmetry)
        elif (answers := self._asked(question, about)) is not None:
            question.learn(keys, answers)

    def _ask_under_all_names(
        self, question: _Question, cases: Cases, about: Sequence[About], symmetry: Symmetry
    ) -> None:
        """Ask a property about states that stand for others, and about those that come of swapping names in them.

        It must say the same of all. As ever, it is asked only once about all that look alike to it.
        """
        if (
            symmetry.is_large
            and not question.is_sampled
            and not self._check_orbits(question, about, symmetry)
        ):
            return
        turns = [(IDENTITY, False, np.arange(len(about)))]
        is_proven = symmetry.is_large and not question.is_sampled
        for names, asked in () if is_proven else symmetry.turns(len(about)):
            # An action's messages are once in the order in which they were sent, and once in that of the new names.
            turns += [(names, in_order, asked) for in_order in (False, True)[: len(cases)]]
        seen = [
            (self._shown_under(question, names, in_order), only(cases, asked))
            for names, in_order, asked in turns
        ]
        keys = question.keys(self._tables.model, *seen)
        turn = np.repeat(np.arange(len(turns)), [len(asked) for _, _, asked in turns])
        place = np.concatenate([asked for _, _, asked in turns])
        lacking = np.flatnonzero(question.known(keys) < 0)
        lacking = lacking[distinct(keys[lacking])[1]]

        def renamed(number: int, at: int) -> About:
            (names, in_order, _), (worlds, action, _) = turns[number], about[at]
            if names is IDENTITY:
                return about[at]
            action = None if action is None else symmetry.action_renamed(action, names, in_order=in_order)
            return [symmetry.parts_renamed(world, names) for world in worlds], action, True

        answers = self._asked(question, list(map(renamed, turn[lacking].tolist(), place[lacking].tolist())))
        if answers is None:
            return
        question.learn(keys[lacking], answers)
        said = question.known(keys)
        if len(wrong := np.flatnonzero(said != said[place])):
            who = enumerated(list(turns[turn[wrong[0]]][0]))
            raise NotSymmetricError(f"'{question.prop.name}' tells {who} apart")

    def _check_orbits(self, question: _Question, about: Sequence[About], symmetry: Symmetry) -> bool:
        """Evaluate a property on the whole orbits of some states or steps, as far as its budget allows.

        Returns False if it has read something new, so that it must be asked again. Raises ``NotSymmetricError`` if its
        answer depends on names.
        """
        reads, name = list(question.reads), question.prop.name
        reads_messages = any(read.part == "messages" for read in reads)

        def rename(one: About, names: Mapping[str, str]) -> list[About]:
            worlds, action = [symmetry.parts_renamed(world, names) for world in one[0]], one[1]
            if reads_messages:  # they are renamed on demand, through every step of the way here
                worlds = [world._replace(mailboxes=cache(world.mailboxes)) for world in worlds]
            if action is None:
                return [(worlds, None, True)]
            forms = (symmetry.action_renamed(action, names, in_order=in_order) for in_order in (False, True))
            return [(worlds, form, True) for form in forms]

        def key_of(one: About) -> Hashable:
            return view_of(reads, *one[:2])

        for one in about:
            if key_of(one) in question.symmetric:
                continue
            # The first evaluation finds most reads, so that few orbits are enumerated in vain.
            if self._asked(question, [one]) is None:
                return False
            budget = min(MAX_VIEWS - question.views, self._views_left)
            with self._tables.time_limit:
                orbit = find_orbit(one, symmetry.generators, rename, key_of, budget)
            if orbit is None:
                question.is_sampled = True
                symmetry.assume_for_properties()
                break
            answers = self._asked(question, list(orbit.members.values()))
            if answers is None:
                return False
            said = dict(zip(orbit.members, answers.tolist(), strict=True))
            for before, names, after in orbit.edges:
                if said[before] != said[after]:
                    raise NotSymmetricError(f"'{name}' tells {enumerated(list(names))} apart")
            question.symmetric.update(said)
            question.views += len(said)
            self._views_left -= len(said)
        return True

    def _asked(self, question: _Question, about: Sequence[About]) -> Numbers | None:
        """Return what a property says of some states or steps; None if it reads what it never read before."""
        answers, recorder, said = list[int](), question.recorder, _saying(question.prop)
        known = len(recorder.reads)
        with self._tables.time_limit:
            for worlds, action, is_renamed in about:
                try:
                    answers.append(recorder.ask(said, worlds, action))
                except ModelError:
                    if not is_renamed:  # it raises the same from the line of the user's own code
                        plain = [world.world() if isinstance(world, Parts) else world for world in worlds]
                        said(*plain, *([] if action is None else [action]))
                        raise
                    answers.append(RAISED)
                if len(recorder.reads) > known and not recorder.reads.keys() <= question.reads.keys():
                    break
        return None if self._note(question, list(recorder.reads)) else np.array(answers, np.int8)

    def _shown_under(self, question: _Question, names: Mapping[str, str], in_order: bool) -> Sights:
        """Return what a question's reads are of, after nodes have swapped names, in terms of the parts before."""
        symmetry, model = self._tables.symmetry, self._tables.model
        if symmetry is None or names is IDENTITY:
            return question.shown
        if (id(names), in_order) not in question.elsewhere:
            found = question.elsewhere[id(names), in_order] = []
            for side, part, shown in question.shown:
                under: Callable[[Any], Any] = partial(symmetry.action_renamed, names=names, in_order=in_order)
                before, values = 0, model.actions
                if side != MOVE:
                    before, under = symmetry.part_renamed(part, names)
                    values = model.parts[before].values
                if (key := (shown, id(names), in_order and side == MOVE)) not in self._shown:
                    self._shown[key] = _Shown(values, _through(under, shown.read), shown.classes)
                found.append((side, before, self._shown[key]))
        return question.elsewhere[id(names), in_order]

    def _cover(self, question: _Question) -> None:
        """Find the parts that a question's reads are of."""
        model = self._tables.model
        question.shown, question.elsewhere = [], {}
        for read in question.reads:
            side = MOVE if read.part == "action" else read.world
            for part, seen in [(0, attribute(read.field))] if side == MOVE else self._tables.shown(read):
                if (key := (read._replace(world=0), part)) not in self._shown:
                    self._shown[key] = _Shown(
                        model.actions if side == MOVE else model.parts[part].values, seen
                    )
                question.shown.append((side, part, self._shown[key]))
        question.forget()


def _saying(prop: Property) -> Callable[..., int]:
    """Return what tells what a property says of a state; or of a step, given the states around it and the action."""
    if prop.kind in (PropertyKind.POSSIBLE, PropertyKind.RECOVERABLE, PropertyKind.ATOM):
        return lambda world: FOUND if prop.judge(world) is None else 0

    def said(*arguments: Any) -> int:
        if not prop.is_premise_met(*arguments):
            return 0
        return PREMISE if prop.judge(*arguments) is None else PREMISE | FOUND

    if prop.kind is PropertyKind.EVERY_STEP:
        return lambda before, after, action: said(before, action, after)
    return said


def _through(under: Callable[[Any], Any], read: Callable[[Any], Hashable]) -> Callable[[Any], Hashable]:
    """Return what reads a value after it was renamed."""
    return lambda value: read(under(value))
