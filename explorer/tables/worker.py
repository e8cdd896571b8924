"""The work on one block of states: what their steps lead to, and what the properties say.

It needs nothing of a search but the rows, and changes nothing there. So a block can be dropped when time is up, and
any process can work on any block.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
from attrs import define, evolve, field

from everyway.explorer.statistics import Statistics
from everyway.explorer.time_limit import TimeLimit
from everyway.invariants.property import Property, PropertyKind
from everyway.language.shared import Shared
from everyway.language.system import System

from .expansion import Expander
from .kernel import Mask, Numbers, Rows
from .properties import FOUND, PREMISE, STATE_KINDS, PropertyTables
from .protocol import ProtocolTables
from .shared import SharedTables
from .states import Successors
from .steps import Steps
from .symmetry import symmetry_of
from .transitions import TransitionTables

MAX_PENDING_COUNTS = 32
"""Number of counts that a tally keeps apart before it adds them up."""
PRUNED = -1
"""The key in ``Tally.premises`` under which states outside the boundary are counted."""
SKIPS = True
"""Whether steps that sleep or change nothing are only counted. Gray & Lamport's two-phase commit is 1.5
times as fast by it, and others gain little (``benchmarks/suite.py --against no-skips``)."""


@define(eq=False)
class Tally:
    """What was counted and found in some states. Properties are given by their positions."""

    transitions: int = 0
    written: int = 0
    """For how many of these a row was written, as they were not skipped."""
    ends: int = 0
    spent: Counter[str] = field(factory=Counter)
    premises: Counter[int] = field(factory=Counter)
    found: dict[int, tuple[int, bool]] = field(factory=dict)
    """For each property that is decided the state; and whether it is a step out of that state."""
    _made: list[tuple[Numbers, Numbers]] = field(factory=list, init=False)
    """Moves, and how often each was made. A block makes few of all there are, which may be millions."""

    @property
    def moves(self) -> Numbers:
        """How often each move was made."""
        found = np.zeros(1 + max((moves.max(initial=0) for moves, _ in self._made), default=0), np.int64)
        for moves, times in self._made:
            found[moves] += times
        return found

    def add(self, later: Tally) -> None:
        """Add what was counted and found after it."""
        self._extend(later._made)
        self.written += later.written
        self.ends += later.ends
        self.spent.update(later.spent)
        self.premises.update(later.premises)
        self.found = later.found | self.found

    def count(self, moves: Numbers) -> None:
        """Add how often each move was made."""
        self._extend([_sparse(moves)])

    def _extend(self, made: Sequence[tuple[Numbers, Numbers]]) -> None:
        self.transitions += sum(int(times.sum()) for _, times in made)
        self._made += made
        if len(self._made) > MAX_PENDING_COUNTS:
            self._made = [_sparse(self.moves)]

    def summarize(self, model: TransitionTables, statistics: Statistics) -> None:
        """Tell how often each action was taken and each budget used up, and how many values each part took."""
        for move, times in zip(*(column.tolist() for column in _sparse(self.moves)), strict=True):
            statistics.count(model.actions[move], times)
        in_order = sorted(statistics.action_counts.items(), key=lambda item: str(item[0]))
        statistics.action_counts, statistics.spent = Counter(dict(in_order)), self.spent.copy()
        statistics.values = {part.name: len(part.values) for part in model.parts}

    def note(self, position: int, said: Numbers, numbers: Numbers, *, is_step: bool = False) -> None:
        """Note the first of some states in which a property is broken, or a goal reached."""
        if len(found := (said & FOUND).nonzero()[0]):
            self.found[position] = int(numbers[found[0]]), is_step


class Edges(NamedTuple):
    """The steps out of a block of states, as columns."""

    block: Numbers
    before: Numbers
    after: Numbers
    """The number of the state after each; ``NONE`` if that was not found."""
    moves: Numbers


class EdgeBuffer:
    """Steps that wait until what they lead to is looked up, for stores in which that is best done in batches.

    Args:
        model: rewrites what was gathered if the layout changes.
    """

    def __init__(self, model: TransitionTables) -> None:
        self._model = model
        self._clear()

    def _clear(self) -> None:
        self._reached, self._waiting, self._steps = self._model.row_set(), list[tuple[Numbers, ...]](), 0

    def add(self, block: Numbers, steps: Steps) -> int:
        """Add the steps out of some states; return how many rows would take the memory of all that waits."""
        columns = steps.at, self._reached.add(steps.rows)[0], steps.moves
        self._waiting.append((block, *(column.astype(np.int32) for column in columns)))
        self._steps += len(block) + len(steps)
        return self._reached.count + self._steps // 3  # a step takes a third of the memory of a row

    def looked_up(self, find: Callable[[Rows], Numbers]) -> Iterator[Edges]:
        """Take out all that waits, block by block, given what finds the numbers of states."""
        numbers, waiting = find(self._reached.rows), self._waiting
        self._clear()
        return (Edges(block, block.take(at), numbers.take(to), moves) for block, at, to, moves in waiting)


class Worker:
    """Expands and judges blocks of states.

    Args:
        system: the protocol under its faults.
        properties: what to decide.
        time_limit: interrupts the model when time is up.
        symmetry: count states that differ only in the names of interchangeable nodes as one.
        known: a worker of the same system whose answers it takes over.
    """

    def __init__(
        self,
        system: System | Shared,
        properties: Sequence[Property],
        time_limit: TimeLimit,
        *,
        symmetry: bool = False,
        known: Worker | None = None,
    ) -> None:
        kind: Any = SharedTables if isinstance(system, Shared) else ProtocolTables
        self.tables: ProtocolTables = known.tables if known else kind(system, time_limit)
        self.property_tables: PropertyTables = known.property_tables if known else PropertyTables(self.tables)
        self.properties, self.model, self.tables.time_limit = properties, self.tables.model, time_limit
        self.expander = Expander(self.tables)
        self.symmetry = symmetry_of(self.tables) if symmetry else None
        if self.symmetry is not None:
            self.tables.symmetry = self.symmetry
        self._skips = SKIPS and not self.tables.observers and not self._asked(PropertyKind.EVERY_STEP)

    def _asked(self, *kinds: PropertyKind) -> list[tuple[int, Property]]:
        return [(position, prop) for position, prop in enumerate(self.properties) if prop.kind in kinds]

    def canonical(self, rows: Rows) -> Rows:
        """Return the rows by which some states are known: with symmetry, those that stand for all alike."""
        return rows if self.symmetry is None else self.symmetry.canonical(rows)

    def canonical_steps(self, rows: Rows, *, are_all: bool) -> Steps:
        """Return the steps out of some states, to canonical rows; see ``TableSearch.edges_of``."""
        steps = self.expander.steps(rows)
        steps = steps if are_all else steps.only(steps.changed)
        return evolve(steps, rows=self.canonical(steps.rows))

    def expand(
        self, numbers: Numbers, rows: Rows, found_by: Numbers | None, decided: Container[int]
    ) -> tuple[Tally, Successors]:
        """Return what there is to count of the steps out of some states, and what they lead to.

        Args:
            numbers: those of the states.
            rows: their rows.
            found_by: the sources that first led to them; None if no step may sleep.
            decided: the properties that need not be found again.

        Raises ``OutgrownError`` if rows must be written anew first.
        """
        if found_by is None or self.symmetry is not None or self.tables.cells:
            found_by = np.zeros(len(rows), np.uint16)
        steps = self.expander.steps(rows, found_by if self._skips else None)
        successors = self.successors(numbers, rows, steps)
        tally = self.count(numbers, rows, steps, decided)
        is_end = np.ones(len(rows), np.bool_) if steps.skipped is None else ~steps.skipped.busy
        is_end[steps.at.compress(steps.changed & ~self.model.moves.items["is_fault"][steps.moves])] = False
        if self.tables.is_within is not None:
            is_end &= self.tables.is_within(rows)
        tally.ends = int(np.count_nonzero(is_end))
        for position, prop in self._asked(PropertyKind.NO_DEADLOCK):
            if tally.ends and position not in decided:
                tally.note(position, self.property_tables.of_states(prop, rows[is_end]), numbers[is_end])
        return tally, successors

    def successors(self, numbers: Numbers, rows: Rows, steps: Steps) -> Successors:
        """Return what some steps lead to."""
        skipped, steps = steps.skipped, steps.only(steps.changed)
        is_onward = np.zeros(len(steps), np.bool_)
        if self.tables.late:
            own = np.flatnonzero((steps.sources >= 0) & self.expander.changes(rows, steps))
            is_onward[own] = _is_last(steps.at.take(own))
            if skipped is not None:  # where all such steps sleep, one must be looked up after all
                is_asleep = skipped.busy.copy()
                is_asleep[steps.at.take(own)] = False
                woken = self.expander.own_steps(rows[is_asleep])
                woken = woken.only(_is_last(woken.at))
                woken.at = np.flatnonzero(is_asleep).take(woken.at)
                steps, is_onward = (
                    Steps.joined([steps, woken]),
                    np.append(is_onward, np.ones(len(woken), np.bool_)),
                )
        found_by = self.expander.found_by(steps)
        return Successors(self.canonical(steps.rows), numbers.take(steps.at), found_by, is_onward)

    def count(self, numbers: Numbers, rows: Rows, steps: Steps, decided: Container[int]) -> Tally:
        """Count some steps, and ask the properties of steps about them."""
        tally = Tally(written=len(steps))
        tally.count(np.bincount(steps.moves))
        if steps.skipped is not None:
            tally.count(steps.skipped.moves)
        for position, prop in self._asked(PropertyKind.EVERY_STEP):
            if position in decided and prop.when is None:
                tally.premises[position] = len(steps)
                continue
            said = self.property_tables.of_steps(prop, rows, steps)
            tally.premises[position] = int(np.count_nonzero(said & PREMISE))
            tally.note(position, said, numbers.take(steps.at), is_step=True)
        return tally

    def judge(self, numbers: Numbers, rows: Rows, decided: Container[int]) -> Tally:
        """Ask the properties of states about some."""
        tally = Tally(spent=self.tables.spent(rows))
        if self.tables.is_within is not None:
            tally.premises[PRUNED] = int(np.count_nonzero(~self.tables.is_within(rows)))
        for position, prop in self._asked(*STATE_KINDS):
            if position in decided and prop.when is None:
                tally.premises[position] = 0 if prop.kind is PropertyKind.POSSIBLE else len(rows)
                continue
            said = self.property_tables.of_states(prop, rows)
            tally.premises[position] = int(np.count_nonzero(said & PREMISE))
            tally.note(position, said, numbers)
        return tally


def _sparse(times: Numbers) -> tuple[Numbers, Numbers]:
    moves = np.flatnonzero(times != 0)
    return moves, times.take(moves)


def _is_last(at: Numbers) -> Mask:
    """Return which steps are the last ones out of their states."""
    found = np.ones(len(at), np.bool_)
    found[:-1] = at[1:] != at[:-1]
    return found
