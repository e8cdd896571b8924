"""Runs with concrete clock values, and their acceleration: equal rounds before a long timer take constant time.

A *round* is a cycle of locations after which each clock has its old value, except those that the cycle never resets.
The same steps at the same intervals are possible again until one of these clocks meets one of its bounds.
"""

from typing import NamedTuple

from .location import Edge, Location, LocationGraph

MAX_RUN_STEPS = 20_000
"""Python takes about a millisecond to confirm and to explain each step of a run."""
MIN_SKIPPED_STEPS = 100


class Trail(NamedTuple):
    """A run, as its last state and the run before that."""

    faults: int
    steps: int
    ticks: int
    """The time since the start."""
    location: Location
    ages: tuple[int, ...]
    """The value of each clock in ticks, beginning with clock 0."""
    last_edges: tuple[Edge, ...] = ()
    """The steps since ``earlier``: one, or those of some rounds."""
    earlier: Trail | None = None

    def prefixes(self) -> list[Trail]:
        """Return the run up to each of its states, from the initial one on, but not to those in skipped rounds."""
        trails = [self]
        while (earlier := trails[-1].earlier) is not None:
            trails.append(earlier)
        return trails[::-1]

    def edges_since(self, steps: int = 0) -> list[Edge]:
        """Return the edges after the prefix with so many steps."""
        parts, trail = [], self
        while trail.steps > steps and trail.earlier is not None:
            parts.append(trail.last_edges)
            trail = trail.earlier
        return [edge for part in reversed(parts) for edge in part]


class RoundSkipper:
    """Finds the rounds of one growing run by Brent's cycle detection, and skips their repetitions."""

    def __init__(self, graph: LocationGraph, start: Trail) -> None:
        self._graph, self._anchor = graph, start
        self._window = 1

    def skipped(self, trail: Trail) -> Trail:
        """Return the run with the further rounds that fit before a bound; itself if it does not end a round."""
        if trail.location == self._anchor.location and (longer := self._repeated(trail)) is not None:
            self._anchor, self._window = longer, 1
            return longer
        if trail.steps - self._anchor.steps >= self._window:
            self._anchor, self._window = trail, 2 * self._window
        return trail

    def _repeated(self, trail: Trail) -> Trail | None:
        first = self._anchor
        period = trail.ticks - first.ticks
        older = [clock for clock, age in enumerate(trail.ages) if age != first.ages[clock]]
        if not older or trail.faults != first.faults:
            return None
        if any(trail.ages[clock] != first.ages[clock] + period for clock in older):
            return None
        rounds = min(self._ticks_to_bound(trail, clock) for clock in older) // period - 1
        steps = rounds * (trail.steps - first.steps)
        if steps < MIN_SKIPPED_STEPS or trail.steps + steps > MAX_RUN_STEPS:
            return None
        edges = trail.edges_since(first.steps)
        if not all(_keeps(edges, clock) for clock in older):
            return None
        ticks = rounds * period
        ages = tuple(age + ticks if clock in older else age for clock, age in enumerate(trail.ages))
        return Trail(
            trail.faults,
            trail.steps + steps,
            trail.ticks + ticks,
            trail.location,
            ages,
            rounds * tuple(edges),
            trail,
        )

    def _ticks_to_bound(self, trail: Trail, clock: int) -> int:
        """Return the time until a clock meets its next bound. It is not positive if the last round has met one."""
        bounds = (int(constants[clock]) for constants in self._graph.constants(trail.location))
        ahead = [bound for bound in bounds if bound >= self._anchor.ages[clock]]
        return min(ahead, default=0) - trail.ages[clock]


def _keeps(edges: list[Edge], clock: int) -> bool:
    """Return whether the value of a clock after some steps comes from the same clock before them."""
    source = clock
    for edge in reversed(edges):
        source = edge.sources[source - 1]
        if not source:
            return False
    return source == clock
