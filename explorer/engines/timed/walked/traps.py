"""Judges ``recoverable`` where a walk has ended, by a small search from that location alone.

The search starts with all values of the clocks, and merges zones into hulls. So it has every continuation of every run
that gets there. If it is complete and has not met the goal or the boundary, the location is a trap.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from functools import cache

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.timed.location import Edge, Location
from everyway.explorer.engines.timed.plain_table import PlainTable
from everyway.explorer.engines.timed.schedule import NO_SCHEDULE, timed_run
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.engines.timed.stores import Merging
from everyway.explorer.engines.timed.trails import Trail
from everyway.explorer.engines.timed.traps import may_recover_by
from everyway.explorer.engines.timed.zone import Zone
from everyway.explorer.engines.timed.zone_search import Strategy
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.support.errors import EverywayError

from .shrinking import TimedShrinker

ESCAPE_WORK = 0.15
"""The limit of each search."""
SHRINKING_WORK = 0.5
"""The limit of all searches that test the shorter runs into one trap."""


class _EscapeSearch(TimedSearch):
    """Looks for the goal of a promise from one location, by the steps that the promise may rely on."""

    def __init__(self, table: PlainTable, prop: Property, start: Location) -> None:
        clocks = table.graph.clocks
        super().__init__(
            clocks.system,
            clocks.bounds.timing,
            [Property(prop.name, PropertyKind.POSSIBLE, lambda world: prop.judge(world) is None)],
            table=table,
            strategy=Strategy(Merging.WIDENED_HULL),
            stop_when_decided=True,
            max_work=ESCAPE_WORK,
        )
        self._promise, self._start = prop, start

    def _starts(self) -> Iterator[tuple[Location, Zone]]:
        yield self._start, self.zones.any_values(self._start)

    def followed(self, location: Location, zone: Zone) -> Sequence[tuple[Edge, Zone]]:
        """Return the edges that may lead to a recovery, each with the zone after it."""
        steps = super().followed(location, zone)
        return [step for step in steps if may_recover_by(self._promise, self.clocks, location, step[0])]


class TrapJudge:
    """Judges those of some properties that are ``recoverable``."""

    def __init__(self, table: PlainTable, properties: Sequence[Property]) -> None:
        self._table = table
        self.promises = [prop for prop in properties if prop.kind is PropertyKind.RECOVERABLE]
        self.work = 0.0
        self.is_trap = cache(self._search_escape)
        """Returns whether a location is known to be a trap for a promise."""

    def verdict(self, prop: Property, trail: Trail) -> Verdict:
        """Return the violation by a run into a trap, which ends soon after it has entered that."""
        trails = trail.prefixes()
        first = bisect_left(
            trails, True, hi=len(trails) - 1, key=lambda one: self.is_trap(prop, one.location)
        )
        graph, start = self._table.graph, trails[0].location

        def if_trapped(edges: list[Edge]) -> list[Edge] | None:
            is_affordable = bool(edges) and self.work < max_work
            return edges if is_affordable and self.is_trap(prop, edges[-1].target) else None

        max_work = self.work + SHRINKING_WORK
        edges = TimedShrinker(graph, start, if_trapped).shrink(trails[first].edges_since())
        if (run := timed_run(graph, start, edges)) is None:
            raise EverywayError(NO_SCHEDULE)
        path, times = run
        return Verdict(
            prop, Outcome.VIOLATED, path, prop.judge(path[-1].state), is_shortest=False, times=times
        )

    def _search_escape(self, prop: Property, location: Location) -> bool:
        if not prop.is_premise_met(location.world) or prop.judge(location.world) is None:
            return False
        search = _EscapeSearch(self._table, prop, location).run()
        self.work += search.own_work
        if search.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        return search.is_complete and not (search.found or search.statistics.pruned)
