"""The reduced search as an engine, also for a system with durations."""

from functools import partial

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.property import Property
from everyway.language.system import System
lazy from everyway.explorer.engines.reduction.conditions import obstacle_for_property, obstacle_for_system
lazy from everyway.explorer.engines.reduction.search import ReducedSearch
lazy from everyway.explorer.engines.timed import clockless
lazy from everyway.explorer.engines.timed.clockless import ClocklessSearch

from .reference import refutes_quickly

MIN_OPERATIONS, OPERATIONS_PER_ALLOWED_STATE = 2_000_000, 5
"""The search gives up after this many operations, plus this many for each state of the limit on states."""
MAX_REPEATS = 50
"""A search that may give up does so once this many duplicates of one message in a row have each changed a node."""


class ReducedEngine(SearchEngine["ReducedSearch"]):
    """Decides promises about nodes with exact reductions. Its runs are not the shortest."""

    name = "the reduced search"

    def __init__(self, max_repeats: int | None = None) -> None:
        self._max_repeats = max_repeats

    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        """Return why the reductions are not known to be exact."""
        if obstacle := obstacle_for_system(check.system, check.limits):
            return obstacle
        if check.strict and check.system.has_late_timeouts:
            return "a strict check must know what never happens with late timeouts"
        if check.strict and check.bound:
            return "a strict check must know what never happens within the bound"
        return "" if prop is None else obstacle_for_property(prop)

    def _search_class(self) -> type[ReducedSearch]:
        return ReducedSearch

    def search(self, check: Check, allowance: Allowance) -> ReducedSearch:
        """Search with the reductions. An error of the model only ends the search, as it may be unreachable."""
        operations = allowance.max_work / prices.REDUCED_OPERATION
        if (max_states := check.limits.max_states) is not None:
            operations = min(operations, MIN_OPERATIONS + OPERATIONS_PER_ALLOWED_STATE * max_states)
        earlier_rules = set(check.system.applied_rules)
        search = self._search_class()(
            check.system,
            check.properties,
            limits=check.limits,
            on_progress=allowance.on_progress,
            stop_when_decided=check.stop_when_decided,
            symmetry=check.symmetry,
            max_work=operations,
            max_repeats=self._max_repeats,
        )
        search.end_when_all_violated(
            allowance,
            lambda search: prices.REDUCED_OPERATION * search.operations,
            partial(refutes_quickly, check.system),
        )
        search.run(allowance.spent_seconds)
        if not search.is_complete and all(
            verdict.outcome is Outcome.UNKNOWN for verdict in search.verdicts()
        ):
            # No verdict rests on its steps, and with late timeouts the system may not even have them.
            check.system.applied_rules.intersection_update(earlier_rules)
        return search


class ClocklessEngine(ReducedEngine):
    """Proves the invariants that hold under any durations. It finds no violation."""

    name = "the reduced search without clocks"

    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        """Return why a pass without clocks may not apply."""
        assert isinstance(check.system, System)
        if prop is not None and prop.kind not in clockless.PROVED_KINDS:
            return clockless.NEEDS_CLOCKS
        return clockless.obstacle_to_dropping_clocks(check.system)

    def _search_class(self) -> type[ReducedSearch]:
        return ClocklessSearch


CLOCKLESS = ClocklessEngine(MAX_REPEATS)
REDUCED = ReducedEngine()
REDUCED_WITH_REPEAT_LIMIT = ReducedEngine(MAX_REPEATS)
"""Gives up early on duplicates that keep changing a node. A single check goes on, because a counter may have a cap."""
