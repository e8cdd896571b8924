"""The work on one block of states: computing successors and evaluating properties.

A worker needs only the rows, and does not modify the search. So a block can be discarded when time is up, and any MPI
rank can process any block.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple, cast

import numpy as np
from attrs import define, evolve, field

from everyway.explorer.control.statistics import Statistics
from everyway.explorer.control.time_limit import TimeLimit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.shared import Shared
from everyway.language.system import System

from .expansion import Expander
from .kernel import Mask, Numbers, Rows
from .properties import FOUND, PREMISE, STATE_KINDS, PropertyTables
from .protocol import ProtocolTables
from .states import Successors
from .steps import NOWHERE, Steps
from .symmetry.symmetry import Symmetry, symmetry_of
from .transitions import TransitionTables

MAX_PENDING_COUNTS = 32
"""Number of separate move counts that a tally holds before it sums them."""
PRUNED = -1
"""The key in ``Tally.premises`` under which states outside the boundary are counted."""
SKIPS = True
"""Whether sleeping steps and self-loops are only counted. This makes Gray & Lamport's two-phase commit 1.5 times as
fast; other models gain little."""


@define(eq=False)
class Tally:
    """The counts and findings for some states. Properties are identified by position."""

    transitions: int = 0
    written: int = 0
    """The number of transitions whose target row was built, rather than skipped."""
    ends: int = 0
    spent: Counter[str] = field(factory=Counter)
    premises: Counter[int] = field(factory=Counter)
    found: dict[int, tuple[int, bool]] = field(factory=dict)
    """For each decided property: the deciding state, and whether the decision is about a step out of it."""
    _made: list[tuple[Numbers, Numbers]] = field(factory=list, init=False)
    """Sparse counts, each sorted by move: a block takes only a few of possibly millions."""

    @property
    def moves(self) -> Numbers:
        """The number of times each move was taken."""
        found = np.zeros(1 + max((moves[-1] for moves, _ in self._made if len(moves)), default=0), np.int64)
        for moves, times in self._made:
            found[moves] += times
        return found

    def count_distinct_moves(self) -> int:
        """Return the number of moves that were taken. This sums the pending counts, so the next call is cheap."""
        self._sum_counts()
        [(moves, _)] = self._made
        return len(moves)

    def add(self, later: Tally) -> None:
        """Merge in a later tally; earlier findings take precedence."""
        self._extend(later._made, later.transitions)
        self.written += later.written
        self.ends += later.ends
        if later.spent:
            self.spent.update(later.spent)
        if later.premises:
            self.premises.update(later.premises)
        self.found = later.found | self.found

    def count(self, moves: Numbers) -> None:
        """Add counts of moves, indexed by move."""
        self._extend([_sparse(moves)], int(moves.sum()))

    def _extend(self, made: Sequence[tuple[Numbers, Numbers]], transitions: int) -> None:
        self.transitions += transitions
        self._made += made
        if len(self._made) > MAX_PENDING_COUNTS:
            self._sum_counts()

    def _sum_counts(self) -> None:
        if len(self._made) != 1:
            self._made = [_sparse(self.moves)]

    def summarize(self, tables: ProtocolTables, statistics: Statistics) -> None:
        """Copy the counts of actions, used-up budgets and values per part into ``statistics``."""
        # Many moves share one action object, and counting an action is slow.
        actions, counts = {}, Counter[int]()
        for move, times in zip(*(column.tolist() for column in _sparse(self.moves)), strict=True):
            action = tables.model.actions[move]
            actions[id(action)] = action
            counts[id(action)] += times
        for key, times in counts.items():
            statistics.count(actions[key], times)
        in_order = sorted(statistics.action_counts.items(), key=lambda item: str(item[0]))
        statistics.action_counts, statistics.spent = Counter(dict(in_order)), self.spent.copy()
        statistics.values = tables.value_counts()

    def note(self, position: int, results: Numbers, numbers: Numbers, *, is_step: bool = False) -> None:
        """Record the first of some states that violates a property or reaches a goal."""
        if len(found := (results & FOUND).nonzero()[0]):
            self.found[position] = int(numbers[found[0]]), is_step


class Edges(NamedTuple):
    """The steps out of a block of states, as columns."""

    block: Numbers
    before: Numbers
    after: Numbers
    """The target of each step; ``NONE`` if it is not a visited state."""
    moves: Numbers


class EdgeBuffer:
    """Buffers steps until their targets are looked up, for stores that prefer large batches.

    Args:
        model: converts the buffered rows if the layout changes.
    """

    def __init__(self, model: TransitionTables) -> None:
        self._model = model
        self._clear()

    def _clear(self) -> None:
        self._reached, self._waiting, self._steps = self._model.row_set(), list[tuple[Numbers, ...]](), 0

    def add(self, block: Numbers, steps: Steps) -> int:
        """Buffer the steps out of a block; return the buffer's memory use, measured in rows."""
        columns = steps.at, self._reached.add(steps.rows)[0], steps.moves
        self._waiting.append((block, *(column.astype(np.int32) for column in columns)))
        self._steps += len(block) + len(steps)
        return self._reached.count + self._steps // 3  # a step takes a third of the memory of a row

    def looked_up(self, find: Callable[[Rows], Numbers]) -> Iterator[Edges]:
        """Empty the buffer and return its edges block by block; ``find`` maps rows to state numbers."""
        numbers, waiting = find(self._reached.rows), self._waiting
        self._clear()
        return (Edges(block, block.take(at), numbers.take(to), moves) for block, at, to, moves in waiting)


class Worker:
    """Expands blocks of states and evaluates properties on them.

    Args:
        system: the protocol under its faults.
        properties: the properties to decide.
        time_limit: interrupts the model when time is up.
        symmetry: whether to merge states that differ only in the names of interchangeable nodes.
        known: an earlier worker for the same system, whose tables are reused. Symmetry is tested while tables are
            filled, so it applies only if they were created with it.
        is_replayed: whether the tables must be rebuilt from their journal, as for a checkpoint or another MPI rank.
    """

    def __init__(
        self,
        system: System | Shared,
        properties: Sequence[Property],
        time_limit: TimeLimit,
        *,
        symmetry: bool = False,
        known: Worker | None = None,
        is_replayed: bool = False,
    ) -> None:
        kind: Any = partial(ProtocolTables, needs_all_entries=is_replayed)
        if isinstance(system, Shared):
            from .shared import SharedTables  # a protocol should not wait for this import

            kind = SharedTables
        self.tables: ProtocolTables = known.tables if known else kind(system, time_limit)
        self.property_tables: PropertyTables = known.property_tables if known else PropertyTables(self.tables)
        self.properties, self.model, self.tables.time_limit = properties, self.tables.model, time_limit
        self.expander = Expander(self.tables)
        if symmetry and not known:
            self.tables.symmetry = symmetry_of(self.tables)
        self.uses_symmetry = symmetry
        # After symmetry: journaled functions are numbered in order, and checkpoints store these numbers.
        if isinstance(system, Shared) and not known:
            cast("SharedTables", self.tables).allow_splitting(properties)
        self._skips = SKIPS and not self.tables.observers and not self._of_kinds(PropertyKind.EVERY_STEP)

    @property
    def symmetry(self) -> Symmetry | None:
        """The symmetry of the tables, if this worker merges states under it."""
        return self.tables.symmetry if self.uses_symmetry else None

    def _of_kinds(self, *kinds: PropertyKind) -> list[tuple[int, Property]]:
        return [(position, prop) for position, prop in enumerate(self.properties) if prop.kind in kinds]

    def canonical(self, rows: Rows) -> Rows:
        """Return the rows under which states are stored: with symmetry, their canonical representatives."""
        return rows if self.symmetry is None else self.symmetry.canonicalizer.canonical(rows)

    def canonical_steps(self, rows: Rows, *, are_all: bool) -> Steps:
        """Return the steps out of some states, with canonical targets; see ``ExploredStates.edges_of``."""
        steps = self.expander.steps(rows)
        steps = steps if are_all else steps.only(steps.changed)
        return evolve(steps, rows=self.canonical(steps.rows))

    def expand(
        self, numbers: Numbers, rows: Rows, found_by: Numbers | None, decided: Container[int]
    ) -> tuple[Tally, Successors]:
        """Expand some states; return the counts and the successors.

        Args:
            numbers: the state numbers.
            rows: their rows.
            found_by: their lines in the sleep table; None if no step may sleep.
            decided: the positions of the properties that are decided already.

        Raises ``RowOverflowError`` if the rows need a wider layout first.
        """
        if found_by is None or self.symmetry is not None or self.tables.cells:
            found_by = np.zeros(len(rows), np.uint16)
        steps = self.expander.steps(rows, found_by if self._skips else None)
        successors = self.successors(numbers, rows, steps)
        tally = self.count(numbers, rows, steps, decided)
        is_end = self.expander.are_ends(rows, steps)
        if self.tables.is_within is not None and is_end.any():
            is_end &= self.tables.is_within(rows)
        tally.ends = int(np.count_nonzero(is_end))
        for position, prop in self._of_kinds(PropertyKind.NO_DEADLOCK):
            if tally.ends and position not in decided:
                tally.note(position, self.property_tables.of_states(prop, rows[is_end]), numbers[is_end])
        return tally, successors

    def successors(self, numbers: Numbers, rows: Rows, steps: Steps) -> Successors:
        """Return the targets of some steps, ready for the store."""
        skipped, steps = steps.skipped, steps.only(steps.changed)
        is_onward = np.zeros(len(steps), np.bool_)
        if self.tables.late:
            own = np.flatnonzero((steps.sources != NOWHERE) & self.expander.changes(rows, steps))
            is_onward[own] = _is_last(steps.at.take(own))
            if skipped is not None:  # a state whose own steps all sleep still needs an ``onward``
                is_asleep = skipped.busy.copy()
                is_asleep[steps.at.take(own)] = False
                if len(asleep := is_asleep.nonzero()[0]):
                    woken = self.expander.own_steps(rows.take(asleep, 0))
                    woken = woken.only(_is_last(woken.at))
                    woken.at = asleep.take(woken.at)
                    steps = Steps.joined([steps, woken])
                    is_onward = np.append(is_onward, np.ones(len(woken), np.bool_))
        found_by = self.expander.found_by(steps)
        return Successors(self.canonical(steps.rows), numbers.take(steps.at), found_by, is_onward)

    def count(self, numbers: Numbers, rows: Rows, steps: Steps, decided: Container[int]) -> Tally:
        """Count some steps, and evaluate the step properties on them."""
        tally = Tally(written=len(steps))
        tally.count(np.bincount(steps.moves))
        if steps.skipped is not None:
            tally.count(steps.skipped.moves)
        for position, prop in self._of_kinds(PropertyKind.EVERY_STEP):
            if position in decided and prop.when is None:
                tally.premises[position] = len(steps)
                continue
            results = self.property_tables.of_steps(prop, rows, steps)
            tally.premises[position] = int(np.count_nonzero(results & PREMISE))
            tally.note(position, results, numbers.take(steps.at), is_step=True)
        return tally

    def judge(self, numbers: Numbers, rows: Rows, decided: Container[int]) -> Tally:
        """Evaluate the state properties on some states."""
        tally = Tally(spent=self.tables.spent(rows))
        if self.tables.is_within is not None:
            tally.premises[PRUNED] = int(np.count_nonzero(~self.tables.is_within(rows)))
        for position, prop in self._of_kinds(*STATE_KINDS):
            if position in decided and prop.when is None:
                tally.premises[position] = 0 if prop.kind is PropertyKind.POSSIBLE else len(rows)
                continue
            results = self.property_tables.of_states(prop, rows)
            tally.premises[position] = int(np.count_nonzero(results & PREMISE))
            tally.note(position, results, numbers)
        return tally


def _sparse(times: Numbers) -> tuple[Numbers, Numbers]:
    moves = (times != 0).nonzero()[0]
    return moves, times.take(moves)


def _is_last(at: Numbers) -> Mask:
    """Return which steps are the last ones out of their states."""
    found = np.ones(len(at), np.bool_)
    found[:-1] = at[1:] != at[:-1]
    return found
