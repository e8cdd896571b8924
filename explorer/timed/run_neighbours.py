"""The steps that time bounds allow beside a run, for its state graph."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from everyway.language.system import System
from everyway.language.time.timing import Timing

from .location import Location
from .search import TimedSearch
from .zone import Zone

_States = list[tuple[Location, Zone]]


class RunNeighbours:
    """The steps from the states of a run and from their successors, for any timing of the steps before them.

    Args:
        system: the system.
        timing: the time bounds.
        run: pairs of an action and the world that it led to; the first action is None.
    """

    def __init__(self, system: System, timing: Timing, run: Sequence[tuple[Any, Any]]) -> None:
        self._search = TimedSearch(system, timing)
        self._steps: dict[Any, list[tuple[Any, Any]]] = {}
        states = [state for state in self._search.initial_states() if state[0].world == run[0][1]]
        beside: dict[Any, _States] = {}
        for (_, world), taken in zip(run, [*run[1:], None], strict=True):
            successors = self._successors(states)
            self._steps.setdefault(world, list(successors))
            for (_, after), reached in successors.items():
                beside.setdefault(after, []).extend(reached)
            states = [] if taken is None else successors[taken]
        for world, reached in beside.items():
            self._steps.setdefault(world, list(self._successors(reached)))

    def steps(self, world: Any) -> Iterable[tuple[Any, Any]]:
        """Return the steps from a world. If the run visits it several times, these are the steps of the first visit."""
        return self._steps[world]

    def _successors(self, states: _States) -> dict[tuple[Any, Any], _States]:
        found: dict[tuple[Any, Any], _States] = {}
        for location, zone in states:
            for edge, after in self._search.followed(location, zone):
                known = found.setdefault((edge.action, edge.target.world), [])
                if not any(edge.target == other and after.is_within(wider) for other, wider in known):
                    known.append((edge.target, after))
        return found
