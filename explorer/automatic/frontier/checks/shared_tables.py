"""The table engine as the automatic search runs it: on the tables of earlier checks, with a beam and a work limit."""

import math
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, partial
from types import MappingProxyType
from typing import Any

import numpy as np
from attrs import evolve, frozen

from everyway.explorer.automatic.code_states import CodeStates
from everyway.explorer.automatic.link_work import LinkWork
from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.explorer.engines.dead_messages.search import DeadMessageSearch
from everyway.explorer.engines.tables.arrays import slices
from everyway.explorer.engines.tables.links.values import relevant_to_growth
from everyway.explorer.engines.tables.order import Beam
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry.symmetry import MAX_FULL_PROPERTY_GROUP, interchangeable
from everyway.explorer.engines.tables.worker import Worker
from everyway.explorer.growth.parts import Growth, extra_work_per_call, steadily_growing
from everyway.explorer.growth.probe import GrowthProbe, KnownParts
from everyway.explorer.verdict import Path, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import FAULT_KINDS, Budget, Faults, System
from everyway.language.handler import Occasion
from everyway.language.shared import Shared
from everyway.language.transition_system import TransitionSystem, initial_nodes

from .work import NO_CODE_LIMIT, WORK_AFTER_BUG, CodeLimit, Effort, work_of, work_of_code

WORK_FACTOR_AFTER_VIOLATION = 2
"""A check with a work limit stops at this multiple of the work up to its first violation, so that this is reported."""
MAX_CONFIRMED_TRAP_STATES = 100
"""Each of the many checks confirms this much of a trap. The replay of one that is shown confirms more."""
FIRST_PROBE_WORK, PROBE_FACTOR = 0.1, 4
"""A search looks for growth after this much work, and again whenever its work has grown by this factor."""
HINTED_PATIENCE = 2


class SharedTableSearch(TableSearch):
    """A search that starts with the given fault budget instead of the system's, and may have a work limit."""

    order: Beam
    max_trap_states = MAX_CONFIRMED_TRAP_STATES
    discarded = Statistics()
    final_effort = Effort()
    """The counts after the verdicts. They exclude the audit, whose size depends on earlier checks."""
    max_work, known_moves, counts_evaluations = math.inf, 0, False
    code_limit = NO_CODE_LIMIT
    probe_work = math.inf
    """The work after which the search next looks for growth."""
    known_parts = KnownParts()
    endless: Growth | None = None
    """What grows, if a probe has found that and so ended the search."""
    probing_work = 0.0
    """The work of that probe."""
    fruitless_work = 0.0
    """The work of the probes that have found nothing."""
    largest_sizes: Mapping[str, float] = MappingProxyType({})
    """How far the parts have grown in such a probe."""
    extra_work, _counted_calls = 0.0, 0

    def __init__(self, budgets: Faults, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._budgets = budgets

    def _reset(self) -> None:
        super()._reset()
        read_rows = partial(self.store.read, "rows")
        self._link_work = LinkWork(
            self.model, self.tables.channels, read_rows, is_symmetric=self.symmetry is not None
        )
        nodes = initial_nodes(self.system)
        code_parts = [
            self.tables.nodes[position]
            for position, name in enumerate(self.tables.names)
            if name in nodes and nodes[name]._runs()
        ]
        self._code_states = CodeStates(self.model, code_parts, read_rows)

    @property
    def _priced_levels(self) -> int:
        """Under a limit on work, each level is expanded alone."""
        return super()._priced_levels if self.max_work == math.inf else self.order.depth

    @property
    def effort(self) -> Effort:
        """The counts of the search so far."""
        waiting_work = self._work_per_wait * self.statistics.transitions
        waiting_work += prices.LOOKAHEAD_EXPANSION * self.worker.expander.lookahead_expansions
        link_work = self._link_work.up_to(self.store.count)
        return Effort(
            self.store.count + self.discarded.states,
            self.tally.transitions + self.discarded.transitions,
            self._priced_levels + self.discarded.depth + 1,
            self.tally.count_distinct_moves(),
            sum(prop.kind is PropertyKind.TEMPORAL for prop in self.properties),
            is_reduced=isinstance(self, DeadMessageSearch) and bool(self._dead.networks),
            is_symmetric=self.symmetry is not None,
            evaluations=self.worker.property_tables.evaluations if self.counts_evaluations else 0,
            extra_work=self.extra_work + waiting_work + link_work + self.statistics.repeated_work,
            code_states=self._code_states.up_to(self.store.count),
        )

    @cached_property
    def _work_per_wait(self) -> float:
        system = self.system
        is_bounded = isinstance(system, System) and system.bound and system.has_late_timeouts
        return prices.CHECK_WAIT_TRANSITION if is_bounded and system.has_handlers(Occasion.TIMEOUT) else 0.0

    def _must_stop(self, frontier: int = 0) -> bool:
        is_running = not self.stopped_by and self.order.passed < self.store.count
        if is_running and self.max_work < math.inf:
            effort = self._effort_with_large_states()
            work = work_of(effort, self.known_moves)
            if self._has_counterexample():
                self.max_work = min(self.max_work, WORK_FACTOR_AFTER_VIOLATION * max(work, WORK_AFTER_BUG))
            if work >= self.probe_work:
                self.probe_work = PROBE_FACTOR * work
                self._probe_growth()
            if effort.code_states and self._exceeds_code_limit(work, effort.code_states):
                self.max_work, self.stopped_by = min(self.max_work, work), StopReason.MAX_STATES
            if work > self.max_work or self.endless is not None:
                self.stopped_by = StopReason.MAX_STATES
        return super()._must_stop(frontier)

    def _exceeds_code_limit(self, work: float, code_states: int) -> bool:
        """Return whether the search must stop for ``code_limit``. A violation lowers that, as it does ``max_work``."""
        limit = self.code_limit
        work += work_of_code(code_states - limit.known_states)
        if self._has_counterexample():
            self.code_limit = evolve(limit, max_work=min(limit.max_work, work + WORK_AFTER_BUG))
        return work > limit.max_work

    def _effort_with_large_states(self) -> Effort:
        """Add the work that the latest calls of the model take for the size of the newest state; return the effort."""
        effort = self.effort
        calls, self._counted_calls = self._counted_calls, effort.moves + effort.evaluations
        if self.order.depth <= prices.FREE_CALL_ELEMENTS // 2 or self._counted_calls <= calls:
            return effort
        per_call = extra_work_per_call(self.world(self.store.count - 1))
        self.extra_work += per_call * (self._counted_calls - calls)
        return self.effort if per_call else effort

    def _probe_growth(self) -> None:
        """Probe for growth if some part has grown on the way to the newest state. Few finite models get that far."""
        probe = GrowthProbe(self.system, list(self.starts), patience=HINTED_PATIENCE, known=self.known_parts)
        with self.time_limit:
            if probe.follow([self.world(number) for number in self._ancestors()]):
                self.endless = probe.find()
            if self.pile_up_watch is not None:
                self.pile_up_watch.inspect_run(probe.endless_run)
        if self.endless is not None:
            self.probing_work = probe.work
        else:
            self.fruitless_work += probe.work
        if self.endless is None and probe.largest:
            self.largest_sizes = probe.largest
            self.known_parts = evolve(self.known_parts, largest=tuple(probe.largest.items()))

    def _ancestors(self) -> list[int]:
        """Return the states on the path to the newest one."""
        ancestors = [self.store.count - 1]
        while ancestors[-1] >= len(self.starts):
            ancestors.append(self.store.read("parents", np.array(ancestors[-1:])).item())
        return ancestors[::-1]

    def _find_bottleneck(self) -> None:
        """No report names it, and the tables also hold the values of earlier checks."""

    def _expand_narrow_levels(self) -> bool:
        # How many levels that expands depends on the cached tables, and where the work limit strikes must not.
        return self.max_work == math.inf and super()._expand_narrow_levels()

    def _initial(self) -> Iterator[Any]:
        return initial_states(self.system, self._budgets)

    @property
    def lacks_dead_messages(self) -> bool:
        """Whether a complete search that removes dead messages has found none."""
        return False

    def steady_growth(self) -> Growth | None:
        """Return a part of the state whose size has increased throughout the search.

        It reads the stored states, because the tables also hold the values of earlier checks.
        """
        # States are numbered level by level. The ancestors of the last one mark the levels, to within one.
        ancestors = self._ancestors()
        values = (
            (name, value, bisect_left(ancestors, state))
            for state, part, number in sorted(self._first_occurrences())
            for name, value in self.tables.pieces(part, number)
        )
        return steadily_growing(values, len(ancestors) - 1)

    def _first_occurrences(self) -> Iterator[tuple[int, int, int]]:
        """Yield for each relevant value of each part the numbers of its first state, of the part, and of the value."""
        for position, part in enumerate(self.model.parts):
            is_new = np.ones(len(part.values), np.bool_)
            for block in slices(self.store.count):
                column = self.model.layout.column(self.store.read("rows", block), position)
                offsets = np.flatnonzero(is_new[column])
                numbers, first = np.unique(column[offsets], return_index=True)
                is_new[numbers] = False
                offsets = np.sort(offsets[first])
                offsets = offsets[relevant_to_growth(part.values, column[offsets])]
                for offset, number in zip(offsets.tolist(), column[offsets].tolist(), strict=True):
                    yield block.start + offset, position, number

    def is_shortest_run(self, prop: Property, path: Path) -> bool:
        """Return whether no shorter run can be among the states that the beam has left out."""
        if prop.kind is PropertyKind.POSSIBLE:
            return False  # no witness is shown, so none is worth shortening
        if prop.kind is PropertyKind.RECOVERABLE:
            return self.is_complete
        return self.order.first_cut is None or len(path) <= self.order.first_cut + 2

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdicts of the table engine, and record the effort. Every loop is left to be shrunk."""
        if self._verdicts is None:
            with self.time_limit.replaying():
                self._verdicts = tuple(
                    verdict if verdict.loop is None else evolve(verdict, is_shortest=False)
                    for verdict in super().verdicts()
                )
            self.final_effort = evolve(self.effort, observer_values=self._count_observer_values())
        return self._verdicts

    def _count_observer_values(self) -> int:
        """Return how many distinct values the observers have in the stored states, beyond the free ones of each."""
        count = 0
        for part in self.tables.observers:
            has_occurred = np.zeros(len(self.model.parts[part].values), np.bool_)
            if len(has_occurred) > prices.FREE_OBSERVER_VALUES:
                for block in slices(self.store.count):
                    has_occurred[self.model.layout.column(self.store.read("rows", block), part)] = True
                count += max(0, int(has_occurred.sum()) - prices.FREE_OBSERVER_VALUES)
        return count


class _DeadMessageSearch(SharedTableSearch, DeadMessageSearch):
    """The same without dead messages."""

    def _search(self) -> None:
        self._first_limits = self.max_work, self.code_limit
        super()._search()

    def _start_over(self) -> None:
        super()._start_over()
        self.max_work, self.code_limit = self._first_limits  # a violation has lowered them, but is lost

    @property
    def lacks_dead_messages(self) -> bool:
        return self.is_complete and self.statistics.is_reduced and not self._dead.removed_at


@frozen
class SharedTableEngine(SearchEngine[SharedTableSearch]):
    """Searches a check on the tables of a system that allows more faults."""

    name = "the table engine"

    system: Any
    """The system of the tables."""
    faults: Faults
    """The budgets of the check."""
    known: Worker | None
    """The worker of an earlier search, which has the tables."""
    width: int
    known_moves: int
    counts_evaluations: bool
    known_parts: KnownParts | None = None
    code_limit: CodeLimit = NO_CODE_LIMIT

    def search(self, check: Check, allowance: Allowance) -> SharedTableSearch:
        """Search until every property is decided. Raises ``NotSymmetricError``."""
        is_reduced = check.reduce and isinstance(self.system, System)
        has_liveness = any(prop.kind is PropertyKind.TEMPORAL for prop in check.properties)
        symmetry = check.symmetry and _has_small_group(self.system) and (is_reduced or not has_liveness)
        kind = partial(_DeadMessageSearch, faults=self.faults) if is_reduced else SharedTableSearch
        system, known = self.system, self.known
        if isinstance(check.system, System) and (cap := check.system.undeliverable_cap) is not None:
            system, known = system.replace(undeliverable_cap=cap), None
        if isinstance(check.system, System) and check.system.fires_overdue_timers:
            system, known = system.replace(fires_overdue_timers=True), None
        if isinstance(check.system, System) and (rule := check.system.numbered_cycles) is not None:
            system, known = system.with_numbered_cycles(rule), None
        search = kind(
            self.faults,
            system,
            check.properties,
            width=self.width,
            limits=check.limits,
            on_progress=allowance.on_progress,
            stop_when_decided=True,
            symmetry=symmetry,
            known=None if symmetry else known,  # symmetry is verified while the tables are filled
        )
        search.max_work, search.known_moves = allowance.max_work, self.known_moves
        search.code_limit = self.code_limit
        search.pile_up_watch = allowance.pile_up_watch
        search.counts_evaluations = self.counts_evaluations
        if self.known_parts is not None:
            search.probe_work, search.known_parts = FIRST_PROBE_WORK, self.known_parts
        return search.run(allowance.spent_seconds)


def _has_small_group(system: System | Shared) -> bool:
    """Return whether there are interchangeable nodes, and so few that every permutation is tested."""
    permutations = math.prod(math.factorial(len(group)) for group in interchangeable(system))
    return 1 < permutations <= MAX_FULL_PROPERTY_GROUP


def budget_of(faults: Faults) -> tuple[int, ...]:
    """Return the fault budgets in the form of ``World.left``."""
    budgets: Sequence[Budget | None] = [getattr(faults, kind) for kind in FAULT_KINDS]
    return tuple(0 if budget is None else budget.count for budget in budgets)


def initial_states(system: TransitionSystem, faults: Faults) -> Iterator[Any]:
    """Yield the initial states of a system, with other fault budgets if it is a protocol."""
    if not isinstance(system, System):
        yield from system.initial()
        return
    for world in system.initial():
        yield evolve(world, left=budget_of(faults))
