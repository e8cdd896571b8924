"""The visited zones of a search, and the rules by which a new zone counts as known or is merged with others.

Periodic timers drift apart, and each of their relative phases gives a zone of its own. A *convex hull* forgets the
phases, but keeps every bound on the difference of two clocks that all runs obey, which is what a lease relies on
(Balarin 1996; Daws & Tripakis 1998). It also has clock values that no run has. So hulls can prove a promise, but a
violation or a goal that they reach counts only if an exact search finds a run to it.
"""

from collections import Counter
from enum import IntEnum
from typing import cast

import numpy as np

from .location import Location
from .zone import Zone
from .zone_graph import Assumptions, ZoneGraph

GROWTHS_BEFORE_WIDENING = 8
"""``compiled/kernel.c`` has the same constant."""


class Merging(IntEnum):
    """What a search does with the zones of one location. ``compiled/kernel.c`` has the same values."""

    INCLUSION = 0
    """It skips a zone that an earlier one includes. In breadth-first order, its runs are still the shortest."""
    SUPERSEDING = 1
    """It also drops a zone, without expanding it, once a later one includes it."""
    HULL = 2
    """It keeps only the smallest zone that includes all."""
    WIDENED_HULL = 3
    """It also drops the bounds that keep growing. A plain hull grows once for each round of the shortest timer."""
    EQUALITY = 4
    """It skips only an equal zone, so that each cycle of its graph is a run."""

    @property
    def is_exact(self) -> bool:
        """Whether some run has each clock value of each zone."""
        return self not in (Merging.HULL, Merging.WIDENED_HULL)


class ZoneStore:
    """The zones of a search in Python, by their locations.

    Args:
        zones: the zone graph.
        merging: the rule.
        simulates: whether a zone is also known if an earlier one only simulates it.
        assumptions: collects the inequalities on which each inclusion rests, if given.
    """

    def __init__(
        self, zones: ZoneGraph, merging: Merging, *, simulates: bool, assumptions: Assumptions | None
    ) -> None:
        self._zones, self._merging = zones, merging
        self._simulates, self._assumptions = simulates, assumptions
        self.passed: dict[Location, list[Zone]] = {}
        """The zones that have not been dropped. The locations are in the order of their first visits."""
        self._numbers: dict[tuple[Location, bytes], int] = {}
        self._growths = Counter[Location]()

    def is_known(self, location: Location, zone: Zone) -> bool:
        """Return whether a zone need not be added."""
        if self._merging is Merging.EQUALITY:
            return (location, zone.bounds.tobytes()) in self._numbers
        if self._simulates and location in self.passed:
            zone = zone.simulation_bounds(*self._zones.locations.constants(location))
        if self._assumptions is None:
            return any(map(zone.is_within, reversed(self.passed.get(location, ()))))
        including = [other for other in self.passed.get(location, ()) if zone.is_within(other)]
        if not including:
            return False
        fewest = min((_inclusion(zone, other) for other in including), key=len)
        self._assumptions.not_positive.update(fewest)
        return True

    def add(self, location: Location, zone: Zone, number: int) -> Zone:
        """Add a zone that is not known as the state with some number; return what is stored for it."""
        others = self.passed.setdefault(location, [])
        if not self._merging.is_exact and others:
            zone = self._grown(location, others.pop(), zone)
        elif self._merging is Merging.SUPERSEDING:
            others[:] = [other for other in others if not other.is_within(zone)]
        elif self._merging is Merging.EQUALITY:
            self._numbers[location, zone.bounds.tobytes()] = number
        others.append(zone)
        return zone

    def _grown(self, location: Location, hull: Zone, zone: Zone) -> Zone:
        grown = Zone.hull([hull, zone])
        self._growths[location] += 1
        if self._merging is Merging.HULL or self._growths[location] < GROWTHS_BEFORE_WIDENING:
            return grown
        invariant = self._zones.locations.invariant(location)
        return cast(Zone, self._zones.limited(grown.extrapolated(hull), invariant.limits))

    def is_dropped(self, location: Location, zone: Zone) -> bool:
        """Return whether a later zone has replaced a stored one."""
        keeps_all = self._merging in (Merging.INCLUSION, Merging.EQUALITY)
        return not keeps_all and zone not in self.passed[location]

    def number_of(self, location: Location, zone: Zone) -> int:
        """Under ``Merging.EQUALITY``, return the number of a known state."""
        return self._numbers[location, zone.bounds.tobytes()]


def _inclusion(zone: Zone, other: Zone) -> list[tuple[int, ...]]:
    """Return the expressions that must not be positive for ``other`` to include ``zone``, without trivial ones."""
    matters = other.bounds < zone.bounds.dtype.type(1) << zone.bounds.dtype.type(59)
    differences = (zone.origins - other.origins)[matters]
    # Parameters are 0 or more, so an expression without a positive coefficient is never positive.
    open_ones = differences[(differences > 0).any(axis=1)]
    return [tuple(row) for row in np.unique(open_ones, axis=0).tolist()]
