"""A region on the table engine. It has tables of its own, without symmetry, so it serves a search of any engine."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import numpy as np

from everyway.explorer.control import prices
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.engines.tables.arrays import NONE, RowSet, slices
from everyway.explorer.engines.tables.expansion import Expander
from everyway.explorer.engines.tables.kernel import Mask, Numbers, Rows
from everyway.explorer.engines.tables.layout import RowOverflowError
from everyway.explorer.engines.tables.livelocks import number_bottom_components
from everyway.explorer.engines.tables.properties import FOUND, PropertyTables
from everyway.explorer.engines.tables.waiting_timers import timer_steps
from everyway.explorer.engines.tables.worker import Worker
from everyway.explorer.growth.parts import extra_work_per_call
from everyway.explorer.liveness.wait_graph import TimerSteps
from everyway.invariants.machinery.property import Property
from everyway.language.semantics.bound import Bound
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import with_bound

from .region import OutOfWorkError, Region

BLOCK_SIZE = 1 << 10
"""Number of states that are expanded at once. The limit on work applies between blocks."""
BYTES_PER_STATE = 600
"""About the size of a decoded state, which shares its parts with others."""


class TableRegion(Region):
    """A region of a protocol, or of a model with shared variables."""

    def __init__(self, system: System | Shared, max_work: float, time_limit: TimeLimit) -> None:
        super().__init__(system, max_work)
        worker = Worker(system, (), time_limit)
        self._tables, self._model = worker.tables, worker.model
        self._atoms = worker.property_tables
        self._rows = self._model.row_set()
        self._counted_calls = 0
        self._work_per_call = prices.REGION_CALL
        self.actions = self._model.actions
        self._use_boundary()

    def __len__(self) -> int:
        return self._rows.count

    def set_bound(self, bound: Bound) -> None:  # noqa: D102
        self.system = self._tables.system = with_bound(self.system, bound)
        self._use_boundary()

    def _use_boundary(self) -> None:
        self._boundary = PropertyTables(self._tables)
        self._test_boundary = self._tables.is_within
        self._tables.is_within = self._is_within
        self._expander = Expander(self._tables)  # the livelocks depend on the boundary
        self._passed = self._model.row_set()
        """The states that ``finds_more_timeouts`` has dealt with."""
        self._counted_calls = self._calls
        self._counted_expansions = 0

    @property
    def _calls(self) -> int:
        return len(self._model.journal) + self._atoms.evaluations + self._boundary.evaluations

    def _is_within(self, rows: Rows) -> Mask:
        """Every expansion asks this first, also that of a look-ahead. So this is where the work is counted."""
        calls = self._calls - self._counted_calls
        self._counted_calls += calls
        expansions = self._expander.lookahead_expansions - self._counted_expansions
        self._counted_expansions += expansions
        self.spend(prices.LOOKAHEAD_EXPANSION * expansions)
        self.spend(prices.REGION_BLOCK + prices.REGION_ROW * len(rows) + self._work_per_call * calls)
        return np.ones(len(rows), np.bool_) if self._test_boundary is None else self._test_boundary(rows)

    def _retry_with_wider_rows[T](self, work: Callable[[], T]) -> T:
        while True:
            try:
                if not self._tables.is_arranged:
                    self._tables.arrange(0)
                self._model.sync()
                return work()
            except RowOverflowError:
                self._model.change_layout(self._model.wider())
            except MemoryError:
                self._stop_for_memory()

    def _by_block[T](self, expand: Callable[[Numbers], T], numbers: Numbers) -> list[T]:
        results = []
        for some in slices(len(numbers), BLOCK_SIZE):
            self._work_per_call = prices.REGION_CALL + extra_work_per_call(*self.states(numbers[some][-1:]))
            results.append(self._retry_with_wider_rows(partial(expand, numbers[some])))
        return results

    def add(self, states: Sequence[Any]) -> Numbers:  # noqa: D102
        def encode() -> Numbers:
            values = [self._tables.numbers_of(state) for state in states]
            self._model.sync()
            return self._rows.add(self._model.layout.packed(values))[0]

        self.spend_ahead(prices.REGION_CALL * len(states))
        return self._retry_with_wider_rows(encode)

    def states(self, numbers: Numbers) -> list[Any]:  # noqa: D102
        if not len(numbers):
            return []
        self.spend_ahead(prices.REGION_CALL * len(numbers))
        self.claim(BYTES_PER_STATE * len(numbers))
        return [self._tables.decode(parts) for parts in self._tables.worlds_of(self._rows.rows[numbers])]

    def is_within(self, numbers: Numbers) -> Mask:  # noqa: D102
        return self._retry_with_wider_rows(lambda: self._is_within(self._rows.rows[numbers]))

    def holds(self, atom: Property, numbers: Numbers) -> Mask:  # noqa: D102
        return self._retry_with_wider_rows(
            lambda: self._atoms.of_states(atom, self._rows.rows[numbers]) & FOUND > 0
        )

    def steps(self, numbers: Numbers) -> Numbers:  # noqa: D102
        def expand(block: Numbers) -> Numbers:
            steps = self._expander.steps(self._rows.rows[block])
            has_effect = steps.changed | np.isin(steps.moves, self._model.withheld_moves)
            steps = steps.only(has_effect & ~self._model.moves.items["is_fault"][steps.moves])
            self.spend(prices.REGION_ROW * len(steps))
            self._rows.make_room(len(steps), self._memory)
            return np.column_stack([block[steps.at], self._rows.add(steps.rows)[0], steps.moves])

        blocks = self._by_block(expand, numbers)
        self.claim(sum(block.nbytes for block in blocks))
        return np.concatenate(blocks)

    def timer_steps(self, numbers: Numbers) -> list[TimerSteps]:
        """Return the steps that delay late timeouts in some states, and the timers there."""
        return self._by_block(partial(timer_steps, self._expander, self._rows), numbers)

    def finds_more_timeouts(self, numbers: Numbers) -> bool:  # noqa: D102
        if not self._tables.late:
            return False
        livelocks, retries = self._expander.livelocks, self._expander.retries
        known = len(livelocks), len(retries)

        def learn() -> None:
            passed, on_cycles = self._follow_one_step_each(self._rows.rows[numbers])
            livelocks.learn(on_cycles)
            if len(livelocks) == known[0]:  # a retry cycle is found only once its livelocks are known
                retries.learn(on_cycles)
                self._passed.add(passed)

        self._retry_with_wider_rows(learn)
        if livelocks.is_too_large or retries.undecided is not None:
            raise OutOfWorkError
        return (len(livelocks), len(retries)) != known

    def _follow_one_step_each(self, starts: Rows) -> tuple[Rows, Rows]:
        """Follow one step out of each state; return the states that were passed, and those on cycles.

        No step leaves a livelock or a retry cycle. So if a start is in one, its path ends in a cycle within it.
        """
        passed = RowSet(starts.shape[1])
        passed.add(self._expander.protocol_states(starts))
        sources, targets = [], []
        done = 0
        while done < passed.count:
            block = np.arange(done, min(done + BLOCK_SIZE, passed.count))
            done += len(block)
            block = block[self._passed.find(passed.rows[block]) == NONE]
            if not self._tables.is_arranged:
                self._tables.arrange(0)
            steps, _ = self._expander.retries.expand(passed.rows[block])
            # The last step is a delivery if there is one, so messages do not pile up along the path.
            last = np.full(len(block), NONE)
            last[steps.at] = np.arange(len(steps))
            self._rows.make_room(len(steps), self._memory)
            sources.append(block[last != NONE])
            targets.append(passed.add(steps.rows[last[last != NONE]])[0])
        cycles = number_bottom_components(passed.count, np.concatenate(sources), np.concatenate(targets))
        return passed.rows, passed.rows[cycles != NONE]
