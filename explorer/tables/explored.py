"""Doc."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

import numpy as np

from everyway.explorer.memory import MemoryBudget
from everyway.explorer.searching import BoundedSearch, add_schedule_to_error
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.verdict import Path, Verdict, Visit
from everyway.invariants.property import Property
from everyway.language.errors import EverywayError, ModelError
from everyway.language.system import System

from .arrays import equal, slices
from .expansion import Expander
from .kernel import Mask, Numbers, Rows
from .layout import LayoutChange, RowOverflowError
from .livelocks import on_cycles
from .order import BreadthFirst, DepthFirst
from .properties import FOUND
from .protocol import ProtocolTables
from .states import Store
from .steps import Steps
from .symmetry import NotSymmetricError, Symmetry
from .transitions import TransitionTables
from .worker import EdgeBuffer, Edges, Worker

T = TypeVar("T")
MAX_READ_BLOCK = 1 << 13
"""Number of stored states that are expanded again at once."""


class ExploredStates(BoundedSearch):
    """Doc."""

    system: System
    worker: Worker
    tables: ProtocolTables
    model: TransitionTables
    symmetry: Symmetry | None
    store: Store
    order: BreadthFirst | DepthFirst
    starts: list[Any]
    """The distinct initial states."""
    is_shortest: bool
    """Whether the search is breadth-first."""
    lassos: dict[Property, Verdict]
    """The temporal properties that were found violated before the search ended."""

    def _retry_with_wider_rows(self, work: Callable[[], T], numbers: Iterable[int] = ()) -> T:
        """Return what some work gives, done again in a wider layout whenever a value has no room in a row.

        If the model fails in one of the states of these numbers, the error tells the schedule that leads there.
        """
        while True:
            try:
                return work()
            except RowOverflowError:
                pass
            except ModelError as error:
                for number in numbers:
                    if add_schedule_to_error(error, self.system, (Visit(None, self.world(number)),)):
                        add_schedule_to_error(error, self.system, self.path_to(number))
                        break
                raise
            self.change_layout(self.model.wider())

    def change_layout(self, rewritten: LayoutChange) -> None:
        """Write all rows in another layout."""
        self.store.rewrite(rewritten)
        self.model.change_layout(rewritten)

    def _steps(self, numbers: Numbers) -> tuple[Rows, Steps, Rows]:
        """Return the rows of some states, all steps out of them, and the rows by which what they lead to is known."""

        def found() -> tuple[Rows, Steps, Rows]:
            steps = self.worker.expander.steps(rows := self.store.read("rows", numbers))
            return rows, steps, self.worker.canonical(steps.rows)

        return self._retry_with_wider_rows(found, numbers)

    def _livelock_candidates(self) -> Numbers:
        """Return states on ways that come to no end, if it is not known whether they are in rounds."""
        if not self.tables.late:
            return np.zeros(0, np.int64)
        numbers = on_cycles(self.store)
        return numbers.compress(~self.worker.expander.livelocks.knows(self.store.read("rows", numbers)))

    @property
    def finds_shortest(self) -> bool:
        """Whether the way to each state is a shortest one: not if a late timeout may be due that was not looked at."""
        return self.is_shortest and (self.is_complete or not len(self._livelock_candidates()))

    def missed_timeouts(self, among: Mask) -> Numbers:
        """Return a state of each round among some that lead nowhere else, if late timeouts were missed in any.

        That happens where a search stops before it has looked for rounds.
        """
        numbers = (
            on_cycles(self.store)
            if self.stopped_by == StopReason.LARGE_ROUND
            else self._livelock_candidates()
        )
        numbers = numbers[among[numbers]]
        rounds = Expander(
            self.tables
        ).livelocks  # not those of the search, whose steps must stay as they were
        is_due = len(numbers) and self._retry_with_wider_rows(
            lambda: rounds.learn(self.store.read("rows", numbers))
        )
        return numbers if is_due else numbers[:0]

    def world(self, number: int) -> Any:
        """Return the world of a state."""
        return self.tables.world(self.store.read("rows", np.array([number]))[0])

    def _rows_of(self, worlds: Sequence[Any]) -> Rows:
        numbers = [self.tables.numbers_of(world) for world in worlds]
        self.model.sync()
        return self.worker.canonical(self.model.layout.packed(numbers))

    def numbers_of(self, worlds: Sequence[Any]) -> list[int]:
        """Return the numbers of some worlds' states; ``NONE`` for those that were not found."""
        found: list[int] = self.store.find(
            self._retry_with_wider_rows(partial(self._rows_of, worlds))
        ).tolist()
        return found

    def path_to(self, number: int, prop: Property | None = None) -> Path:
        """Return the way by which a state was first reached; with a property one step more, which breaks it."""
        worlds = []
        while number >= len(self.starts):
            worlds.append(self.world(number))
            number = self.store.read("parents", np.array([number])).item()
        path = [Visit(None, self.starts[number])]
        while worlds:
            path.append(self._step_to(path[-1].state, worlds.pop()))
        if prop is not None:
            path.append(self._breaking(prop, path[-1].state))
        return tuple(path)

    def _step_to(self, before: Any, after: Any) -> Visit:
        """Return the first step to a state, or to one that differs from it only in names."""
        if self.symmetry is not None:
            steps = list(self.system.steps(before))
            for at in np.flatnonzero(self._are_alike(after, [reached for _, reached in steps])):
                return Visit(*steps[at])
            raise NotSymmetricError("what can happen in a state depends on what nodes are called")
        for action, reached in self.system.steps(before):
            if reached == after:
                return Visit(action, reached)
        raise EverywayError(
            f"internal error: the tables have a step from {before} to {after}, but there is none."
        )

    def _are_alike(self, world: Any, others: Sequence[Any]) -> Mask:
        """Return which worlds differ from one only in names. The store keeps its layout, as memory may be used up."""
        layout, self.model.memory = self.model.layout, MemoryBudget()
        try:
            while True:
                with suppress(RowOverflowError):
                    rows = self._rows_of([world, *others])
                    return equal(rows[1:], rows[:1])
                self.model.change_layout(self.model.wider())
        finally:
            self.model.memory = self.memory
            if self.model.layout is not layout:
                self.model.change_layout(LayoutChange(self.model.layout, layout))

    def _breaking(self, prop: Property, before: Any) -> Visit:
        for action, after in self.system.steps(before):
            if prop.is_premise_met(before, action, after) and prop.judge(before, action, after) is not None:
                return Visit(action, after)
        if self.symmetry is not None:
            raise NotSymmetricError(f"'{prop.name}' depends on what nodes are called")
        raise EverywayError(
            f"internal error: no step from {before} breaks '{prop.name}', but the tables say so."
        )

    def expanded_numbers(self) -> Numbers:
        """Return the numbers of the states whose steps were all taken over, in ascending order."""
        is_expanded, boundary = self.order.is_expanded(), self.worker.property_tables.boundary
        return np.flatnonzero(is_expanded if boundary is None else is_expanded & self.marked(boundary))

    def marked(self, prop: Property) -> Mask:
        """Return which states a goal or an atom is true in."""
        found = np.empty(self.store.count, np.bool_)
        for some in slices(self.store.count, 4 * MAX_READ_BLOCK):
            self.time_limit.check()
            found[some] = self._marked(prop, some)
        return found

    def _marked(self, prop: Property, some: slice) -> Mask:
        return self.worker.property_tables.of_states(prop, self.store.read("rows", some)) & FOUND > 0

    def edges_of(self, blocks: Iterable[Numbers], *, are_all: bool = False) -> Iterator[Edges]:
        """Yield the steps out of each block of states; only those that change anything, unless ``are_all``."""
        gathering = EdgeBuffer(self.model)
        for block in blocks:
            self.time_limit.check()
            steps = self._retry_with_wider_rows(partial(self._canonical_steps, block, are_all), block)
            if not self.store.flush_size:
                yield Edges(block, block.take(steps.at), self.store.find(steps.rows), steps.moves)
            elif gathering.add(block, steps) >= self.store.flush_size:
                yield from gathering.looked_up(self.store.find)
        yield from gathering.looked_up(self.store.find)

    def _canonical_steps(self, numbers: Numbers, are_all: bool) -> Steps:
        return self.worker.canonical_steps(self.store.read("rows", numbers), are_all=are_all)

    def steps(self, numbers: Numbers, *, are_all: bool = False) -> Iterator[tuple[Numbers, Numbers, Numbers]]:
        """Yield the steps out of some states, a block at a time: the states before and after each, and its move."""
        blocks = (numbers[some] for some in slices(len(numbers), MAX_READ_BLOCK))
        return (edges[1:] for edges in self.edges_of(blocks, are_all=are_all))

    def edges(self, numbers: Numbers) -> Iterator[tuple[Numbers, Numbers, Mask, Mask]]:
        """Yield the same, with whether each step is a fault, or a repair; see ``danger.py``."""
        for before, after, taken in self.steps(numbers):
            moves = self.model.moves.read(taken)
            yield before, after, moves["is_fault"].copy(), moves["is_repair"].copy()

    def breaking(self, prop: Property) -> Numbers:
        """Return the states out of which a step breaks a property."""
        found, numbers = np.zeros(self.store.count, np.bool_), self.expanded_numbers()
        for some in slices(len(numbers), MAX_READ_BLOCK):
            rows, steps, _ = self._steps(numbers[some])
            found[
                numbers[some][steps.at[self.worker.property_tables.of_steps(prop, rows, steps) & FOUND > 0]]
            ] = True
        return np.flatnonzero(found)
