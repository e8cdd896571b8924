"""The engines for time bounds: the search over zones, with and without covering."""

from __future__ import annotations

from typing import TYPE_CHECKING

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.engine import Allowance, SearchEngine
from everyway.invariants.machinery.property import Property

if TYPE_CHECKING:
    from everyway.explorer.engines.timed.search import TimedSearch


class ZoneEngine(SearchEngine["TimedSearch"]):
    """Searches zones breadth-first. With ``reduce``, it skips a zone that an earlier one simulates."""

    name = "the zone search"

    def search(self, check: Check, allowance: Allowance) -> TimedSearch:
        """Search a check that has time bounds."""
        from everyway.explorer.engines.timed.search import TimedSearch

        return _run(TimedSearch, check, allowance, simulates=check.reduce)


class CoveringEngine(SearchEngine["TimedSearch"]):
    """Also skips a zone if an earlier one has the same nodes and more messages. Its runs are not the shortest."""

    name = "the covering search"

    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        """Return why covering is not known to be exact."""
        from everyway.explorer.engines.timed.covering import (
            NOT_PRESERVED,
            PRESERVED_KINDS,
            obstacle_to_covering,
        )

        assert check.timing is not None
        if obstacle := obstacle_to_covering(check.system, check.timing):
            return obstacle
        if check.limits.max_depth is not None:
            return "covering does not keep track of depth"
        return "" if prop is None or prop.kind in PRESERVED_KINDS else NOT_PRESERVED

    def search(self, check: Check, allowance: Allowance) -> TimedSearch:
        """Search a check that has time bounds."""
        from everyway.explorer.engines.timed.covering import CoveringSearch

        return _run(CoveringSearch, check, allowance, simulates=True)


def _run(kind: type[TimedSearch], check: Check, allowance: Allowance, *, simulates: bool) -> TimedSearch:
    assert check.timing is not None
    search = kind(
        check.system,
        check.timing,
        check.properties,
        limits=check.limits,
        on_progress=allowance.on_progress,
        stop_when_decided=check.stop_when_decided,
        simulates=simulates,
        max_transitions=allowance.max_work / prices.ZONE_TRANSITION,
    )
    search.end_when_all_violated(allowance, lambda search: prices.ZONE_TRANSITION * search.operations)
    return search.run(allowance.spent_seconds, allowance.max_states_with_violation)


ZONES = ZoneEngine()
COVERING = CoveringEngine()
