"""Shrinks the run of a random walk: deletes rounds and single steps, as far as the time bounds allow.

A *round* is the part of a run between two steps with the same trigger. The steps after a deletion are replayed on
zones, so the result is a run under the time bounds. Each is replaced by the most similar step that is enabled, such as
the same request with a lower number, and is left out if there is none. No fault is added.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import accumulate, groupby

from everyway.explorer.engines.timed.location import Edge, Location, LocationGraph
from everyway.explorer.engines.timed.zone import Zone
from everyway.explorer.engines.timed.zone_graph import ZoneGraph
from everyway.language.action import Action
from everyway.language.boundary import boundary_of
from everyway.language.message import Envelope
from everyway.language.semantics.runs import route_of, similarity, trigger_of
from everyway.support.errors import ModelError

MAX_REPLAYED_STEPS = 6_000
"""The limit on the steps that are replayed to shrink one run."""
NEW_LOCATION_STEPS = 8
"""Computing the steps of a location counts as this many replayed steps."""
MAX_STEPS_FOR_SINGLE_DELETIONS = 60
"""From a longer run, only whole rounds are deleted."""

FindViolation = Callable[[list[Edge]], list[Edge] | None]
"""Returns the prefix of a run that violates the promise, or None."""


class TimedShrinker:
    """Shrinks one run that begins in the initial location ``start``."""

    def __init__(self, graph: LocationGraph, start: Location, find_violation: FindViolation) -> None:
        self._graph, self._start = graph, start
        self._zones = ZoneGraph(graph)
        self._find_violation = find_violation
        self._is_within = boundary_of(graph.clocks.system) or (lambda _: True)
        self._steps_left = MAX_REPLAYED_STEPS

    def shrink(self, edges: list[Edge], loop_length: int = 0) -> list[Edge]:
        """Return a violation that is no longer than the given one. No step of its final loop is deleted."""
        while (shorter := self._delete_once(edges, loop_length)) is not None:
            edges = shorter
        return edges

    def _delete_once(self, edges: list[Edge], loop_length: int) -> list[Edge] | None:
        self._steps_left -= len(edges)
        if self._steps_left < 0:
            return None
        states = self._zones.along(self._start, edges)
        for deleted in _deletions([edge.action for edge in edges[: len(edges) - loop_length]]):
            if self._steps_left < 0:
                break
            faults = [edge for edge in edges[deleted.start : deleted.stop] if _is_turning_point(edge.action)]
            rest = [*faults, *edges[deleted.stop :]] if len(deleted) > 1 else edges[deleted.stop :]
            with suppress(ModelError):  # a search reports it with its run
                replayed = [*edges[: deleted.start], *self._replay(*states[deleted.start], rest)]
                violation = self._find_violation(replayed)
                if violation is not None and len(violation) < len(edges):
                    return violation
        return None

    def _replay(self, location: Location, zone: Zone, plan: Sequence[Edge]) -> Iterator[Edge]:
        replaced: dict[Envelope | None, Envelope] = {}
        for wanted in plan:
            if not self._is_within(location.world):
                return
            self._steps_left -= 1 if self._graph.has_steps(location) else NEW_LOCATION_STEPS
            for edge in self._edges_like(location, wanted, replaced.get(wanted.action.envelope)):
                if (after := self._zones.after(edge, zone)) is not None:
                    sent = {route_of(one): one for one in edge.action.sent}
                    replaced |= {one: sent.get(route_of(one), one) for one in wanted.action.sent}
                    location, zone = edge.target, after
                    yield edge
                    break

    def _edges_like(self, location: Location, wanted: Edge, envelope: Envelope | None) -> Iterator[Edge]:
        """Yield the edges that may replace one, the most similar first. ``envelope`` replaces the wanted message."""
        event = _event_of(wanted.action)
        steps = [step for step in self._graph.steps(location) if _event_of(step.action) == event]
        steps.sort(key=lambda step: similarity(step.action, wanted.action, envelope), reverse=True)
        for step in steps:
            yield from sorted(step.edges, key=lambda edge: edge.limits != wanted.limits)


def _event_of(action: Action) -> tuple[object, ...]:
    """Return the trigger of a step, with the faults that it spends."""
    return trigger_of(action), action.crashed, action.paused, action.is_false, action.by_outage


def _is_turning_point(action: Action) -> bool:
    """Return whether a step is a repair, or a fault other than the effect of an outage. No round includes these."""
    return action.is_repair or (action.is_fault and not action.by_outage)


def _deletions(actions: Sequence[Action]) -> list[range]:
    """Return the positions of the steps to delete together, the most first."""
    phases = list(accumulate(map(_is_turning_point, actions)))
    by_trigger: defaultdict[object, list[int]] = defaultdict(list)
    for position, action in enumerate(actions):
        by_trigger[trigger_of(action)].append(position)
    found: list[range] = []
    for positions in by_trigger.values():
        first = 0
        for _, group in groupby(positions, key=phases.__getitem__):
            count = len(list(group))
            # The last round before a turning point ends after it.
            found += _outer_rounds(positions[first : first + count])
            found += _outer_rounds(positions[first : first + count + 1])
            if not first:  # timers start in any phase, so the run may begin in the middle of a round
                found.append(range(positions[count - 1]))
            first += count
    if len(actions) <= MAX_STEPS_FOR_SINGLE_DELETIONS:
        found += [range(position, position + 1) for position in range(len(actions))]
    return sorted(dict.fromkeys(filter(None, found)), key=len, reverse=True)


def _outer_rounds(borders: Sequence[int]) -> Iterator[range]:
    """Yield all rounds between some positions, then the first and the last half of them, and so on."""
    count = len(borders) - 1
    while count:
        yield range(borders[0], borders[count])
        yield range(borders[-1 - count], borders[-1])
        count //= 2
