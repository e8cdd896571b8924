"""Ways out of a timed counterexample: alternative steps after which the property can no longer be violated.

The clock values that a prefix of the run allows form one zone. Each alternative step is taken from that zone, and a
separate search decides whether a violation is still reachable. So a way out is valid for any timing of the prefix.
"""

from collections.abc import Iterator
from typing import Any

from everyway.explorer.control import prices
from everyway.explorer.control.limits import Limits
from everyway.explorer.shrinking.violations import is_broken_by
from everyway.invariants.machinery.property import Property
from everyway.language.action import Action

from .location import Location
from .plain_table import PlainTable
from .search import TimedSearch
from .zone import Zone
from .zone_search import ZoneSearch

Zones = dict[Location, list[Zone]]
TRANSITIONS_PER_STATE = 5
"""Limits the transitions of a continuation too: with any number of duplicates, a zone has ever more of them."""


def ways_out(search: ZoneSearch, prop: Property, max_states: int) -> list[tuple[Action, ...]] | None:
    """Return the ways out before each step of a property's counterexample; None if that takes too many states.

    Faults and dropped messages are excluded: they prevent a violation only by using up a budget.
    """
    if prop not in search.properties or search.properties.index(prop) not in search.found:
        return None  # another engine has found the counterexample
    states_left, max_work = max_states, prices.ZONE_TRANSITION * TRANSITIONS_PER_STATE * max_states
    states, edges = search.way_of(search.properties.index(prop))
    safe: Zones = {}
    doomed: Zones = {}
    """Zones from which a violation is reachable."""
    for location, zone in states:
        doomed.setdefault(location, []).append(zone)
    found = []
    for (location, zone), taken in zip(states, edges, strict=False):
        fates: dict[tuple[Action, Any], bool] = {}
        for edge, after in search.zones.successors(location, zone):
            step = (edge.action, edge.target.world)
            is_spending = edge.action.is_fault or edge.action.kind.effects.discards
            if is_spending or edge.target.world in (location.world, taken.target.world):
                continue
            # A step may lead to several zones, and is a way out only if all of them are safe.
            if fates.get(step, True):
                left = Limits(max_states=max(states_left, 0))
                rest = _Continuation(search, prop, (edge.target, after), safe, doomed, left, max_work).run()
                states_left -= rest.statistics.states
                if rest.found:
                    for place, values in rest.way_of(0)[0]:
                        doomed.setdefault(place, []).append(values)
                elif rest.is_complete:
                    safe.update(rest.store.passed)
                else:
                    return None
                fates[step] = not rest.found and not is_broken_by(prop, location.world, *step)
        found.append(tuple(dict.fromkeys(action for (action, _), is_safe in fates.items() if is_safe)))
    return found


class _Continuation(TimedSearch):
    """A search from the middle of a run. It stops at zones known to be safe, or known to lead to a violation."""

    def __init__(
        self,
        search: ZoneSearch,
        prop: Property,
        begins: tuple[Location, Zone],
        safe: Zones,
        doomed: Zones,
        limits: Limits,
        max_work: float,
    ) -> None:
        super().__init__(
            search.system,
            search.bounds.timing,
            (prop,),
            limits=limits,
            stop_when_decided=True,
            max_work=max_work,
            table=PlainTable(search.graph),
        )
        self.store.passed = {place: list(zones) for place, zones in safe.items()}
        self._begins, self._doomed = begins, doomed

    def _starts(self) -> Iterator[tuple[Location, Zone]]:
        yield self._begins

    def _judge_start(self, number: int, world: Any) -> None:
        """Skip the check of initial states, as this search begins in the middle of a run."""

    def _judge_world(self, number: int, world: Any) -> None:
        node = self.nodes[number]
        if any(other.is_within(node.zone) for other in self._doomed.get(node.location, ())):
            self.found[0] = (number, None, None)
        else:
            super()._judge_world(number, world)
