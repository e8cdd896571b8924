"""The schedule of a run: the earliest time of each step.

Each clock measures the time since an earlier step, so every bound on a clock bounds the difference between the times of
two steps. The earliest solution is given by longest paths (Bellman & Ford).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from everyway.language.time.timing import Bounds
from everyway.support.errors import EverywayError

from .location import Edge, Invariant, Limit


@frozen
class Leg:
    """One step of a run, and the invariant of the location it leads to."""

    edge: Edge
    stay: Invariant


@frozen
class Difference:
    """A bound on the time between two steps; without a limit the bound is 0."""

    earlier: int
    later: int
    kind: str
    """Either "at least" or "at most"."""
    limit: Limit | None = None


def differences(start: Invariant, legs: Sequence[Leg]) -> Iterator[Difference]:
    """Yield all bounds on the times of a run's steps; step 0 is the start, where all clocks are zero."""
    stay = start
    begun: list[int] = []
    for number, leg in enumerate(legs, 1):
        edge = leg.edge
        if number == 1:
            begun = [0] * max([0, *edge.sources, *(limit.clock for limit in (*edge.limits, *stay.limits))])
        yield Difference(number - 1, number, "at least")
        if stay.is_urgent:
            yield Difference(number - 1, number, "at most")
        for limit in (*stay.limits, *edge.limits):
            yield Difference(begun[limit.clock - 1], number, limit.kind, limit)
        begun = [number if source == 0 else begun[source - 1] for source in edge.sources]
        stay = leg.stay
        for limit in stay.limits:
            yield Difference(begun[limit.clock - 1], number, limit.kind, limit)


def earliest(bounds: Bounds, start: Invariant, legs: Sequence[Leg]) -> tuple[int, ...]:
    """Return the earliest time of each step of a run, in ticks, beginning with 0 for the start.

    Raises ``EverywayError`` if there is no solution, which is an internal error, as the search found the run.
    """
    times = [0] * (len(legs) + 1)
    found = list(differences(start, legs))
    for _ in range(len(times) + 1):
        is_settled = True
        for one in found:
            ticks = 0
            if one.limit is not None:
                low, high = bounds.ticks(one.limit.rule)
                ticks = (low if one.limit.side == "low" else high) or 0
            if one.kind == "at least":
                second, least = one.later, times[one.earlier] + ticks
            else:
                second, least = one.earlier, times[one.later] - ticks
            if times[second] < least:
                times[second] = least
                is_settled = False
        if is_settled:
            return tuple(times)
    raise EverywayError(
        "internal error: the time bounds of a counterexample have no solution. Please report this."
    )
