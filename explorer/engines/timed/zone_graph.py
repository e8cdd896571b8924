"""The zone graph: the transition system whose states are locations with zones. Time has passed in each zone."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, cast

from attrs import field, frozen

from everyway.language.time.timing import Rule
from everyway.support.errors import EverywayError, ModelError

from .location import NO_SUCH_RUN, Edge, GuardedStep, Limit, Location, LocationGraph
from .zone import Bound, Emptiness, Zone


@frozen(eq=False)
class Assumptions:
    """The assumptions of a search, as linear expressions in the parameters of the timing.

    For all parameter values where every expression in ``negative`` is below 0 and none in ``not_positive`` above 0, the
    reachable states are among those that this search visited.
    """

    expression: Callable[[Rule, str], Any]
    """Returns the coefficients of a rule's minimum ("low") or maximum ("high"). All parameters are 0 or more."""
    parameters: int
    matters: Callable[[Any], bool] = field(default=lambda world: True)
    """Returns whether to explore a world; steps into others are skipped."""
    has_unknown_delay: bool = True
    """Whether a delay of zero stands for other values too."""
    negative: set[tuple[int, ...]] = field(factory=set)
    not_positive: set[tuple[int, ...]] = field(factory=set)


class ZoneGraph:
    """The zones of some locations, and the steps between them in both directions.

    With ``assumptions``, each zone traces its bounds, and each step that is not due records why.
    """

    def __init__(self, locations: LocationGraph, assumptions: Assumptions | None = None) -> None:
        self.locations = locations
        self._assumptions = assumptions
        self._bounds: dict[tuple[Rule, str], Bound] = {}

    def starts(self) -> Iterator[tuple[Location, Zone]]:
        """Yield the initial states."""
        parameters = None if self._assumptions is None else self._assumptions.parameters
        for location in self.locations.starts():
            zone = Zone.zero(self.locations.clock_count(location), parameters)
            phases = self.locations.phases(location)
            for phase in phases:
                zone = zone.unbounded(phase.clock)
            in_any_phase = cast(Zone, self.limited(zone, phases))
            yield location, cast(Zone, self._staying(location, in_any_phase))

    def any_values(self, location: Location) -> Zone:
        """Return all values of the clocks that the invariant of a location allows."""
        count = self.locations.clock_count(location)
        zone = Zone.zero(count, None)
        for clock in range(1, count + 1):
            zone = zone.unbounded(clock)
        return cast(Zone, self._staying(location, zone))

    def successors(self, location: Location, zone: Zone) -> list[tuple[Edge, Zone]]:
        """Return the edges that a zone enables, each with the zone after it."""
        found = []
        for step in self.locations.steps(location):
            for edge in self._edges_of(step, zone) if self._may_be_due(step.guard, zone) else ():
                if (after := self.after(edge, zone)) is not None:
                    found.append((edge, after))
        return found

    def after(self, edge: Edge, zone: Zone) -> Zone | None:
        """Return the values that a zone reaches by an edge and by waiting; None if it does not enable the edge."""
        if self._assumptions is not None and not self._assumptions.matters(edge.target.world):
            return None
        allowed = self.limited(zone, edge.limits)
        return None if allowed is None else self._staying(edge.target, allowed.passed_on(edge.sources))

    def along(self, start: Location, edges: Sequence[Edge]) -> list[tuple[Location, Zone]]:
        """Return the states of a path from an initial location. Raises ``EverywayError`` if it is no run."""
        states = [next(state for state in self.starts() if state[0] == start)]
        for edge in edges:
            if (zone := self.after(edge, states[-1][1])) is None:
                raise EverywayError(NO_SUCH_RUN)
            states.append((edge.target, zone))
        return states

    def before(self, source: Location, within: Zone, edge: Edge, target: Zone) -> Zone | None:
        """Return the values ``within`` a zone that can wait for an edge, and take it into ``target``; None if none."""
        enabled = self.limited(within, edge.limits)
        leaving = None if enabled is None else enabled.intersection(target, edge.sources)
        if leaving is None or self.locations.invariant(source).is_urgent:
            return leaving
        return within.intersection(leaving.earlier())

    def limited(self, zone: Zone, limits: Sequence[Limit]) -> Zone | None:
        """Return the values of a zone that are within some limits; None if there are none."""
        for limit in limits:
            bound = self._bound(limit)
            ends = (0, limit.clock) if limit.kind == "at least" else (limit.clock, 0)
            found = zone.bounded(*ends, -bound if limit.kind == "at least" else bound)
            if isinstance(found, Emptiness):
                if self._assumptions is not None:
                    self._assumptions.negative.add(tuple(found.cycle.tolist()))
                return None
            zone = found
        return zone

    def _staying(self, location: Location, zone: Zone) -> Zone | None:
        """Return a zone after time has passed within a location's invariant; None if it violates the invariant."""
        invariant = self.locations.invariant(location)
        entered = self.limited(zone, invariant.limits)
        if entered is None or invariant.is_urgent:
            return entered
        return self.limited(entered.later(), invariant.limits)

    def _edges_of(self, step: GuardedStep, zone: Zone) -> Sequence[Edge]:
        """Return the edges of a step. An error of the model after a step that is not due is no error."""
        try:
            return step.edges
        except ModelError:
            if self.limited(zone, step.guard) is not None:
                raise
            return ()

    def _may_be_due(self, guard: Sequence[Limit], zone: Zone) -> bool:
        """Return false only if a clock stays below a minimum, so that ``limited`` would reject each edge of a step."""
        if self._assumptions is not None:
            return True  # ``limited`` must record why the step is not due
        return all(zone.bounds[limit.clock, 0] >= self._bound(limit).ticks for limit in guard)

    def _bound(self, limit: Limit) -> Bound:
        key = (limit.rule, limit.side)
        if key not in self._bounds:
            low, high = self.locations.clocks.bounds.ticks(limit.rule)
            ticks = low if limit.side == "low" else high
            expression = None if self._assumptions is None else self._assumptions.expression(*key)
            self._bounds[key] = Bound(ticks or 0, expression)
        return self._bounds[key]
