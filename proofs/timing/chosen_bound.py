"""Computes a region within a bound that is chosen as in the automatic search, if the states grow without end.

The first attempt has no such bound, so a finite model gets an exact answer. It is given up if a search gets long and a
probe then finds growing parts. The bound is then doubled while it leaves some timing undecided.
"""

import time
from collections.abc import Callable
from typing import Protocol

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.bounding import FIRST_RISES, RISES
from everyway.explorer.growth.jumps import longest_jump
from everyway.explorer.growth.parts import GrowingPart, bound_after
from everyway.explorer.growth.probe import probe_growth
from everyway.language.boundary import bound_of
from everyway.language.system import System
from everyway.language.transition_system import with_bound

from .region import Region

MAX_ZONES_TO_WIDEN = 20_000
"""The bound is not widened after an attempt with more zones than this."""


class Solver(Protocol):
    """``region``, with all other arguments fixed."""

    def __call__(self, system: System, *, spent_seconds: float, on_long_search: Callable[[], None]) -> Region:
        """Return the region of a system."""


class _GrowthError(Exception):
    """Ends an attempt in which further parts need a bound."""


def with_chosen_bound(system: System, solve: Solver) -> Region:
    """Return the region of a system. Its ``system`` has the bound, in which the given limits are kept."""
    return _Attempts(system).run(solve)


class _Attempts:
    def __init__(self, system: System) -> None:
        self._given = system
        self._parts: tuple[GrowingPart, ...] = ()
        self._jump = 0
        budgets = [int(budget.count) for _, budget in system.faults if not budget.is_unlimited]
        self._rises = max(FIRST_RISES, 1 + max(budgets, default=0))  # each fault may cost a retry
        self._has_probed = False

    @property
    def _system(self) -> System:
        bound = bound_after(self._rises + self._jump, self._parts) | bound_of(self._given)
        bounded: System = with_bound(self._given, bound) if self._parts else self._given
        return bounded

    def run(self, solve: Solver) -> Region:
        began, decisions, zones = time.monotonic(), 0, 0
        while True:
            try:
                found = solve(
                    self._system, spent_seconds=time.monotonic() - began, on_long_search=self._probe
                )
            except _GrowthError:
                continue
            decisions, zones = decisions + found.decisions, zones + found.zones
            may_widen = 2 * self._rises <= RISES[-1] and found.zones <= MAX_ZONES_TO_WIDEN
            if not (self._parts and found.is_doubted and may_widen):
                return evolve(found, decisions=decisions, zones=zones)
            self._rises *= 2

    def _probe(self) -> None:
        """Raise ``_GrowthError`` if a part without a bound grows."""
        if self._has_probed:
            return
        system = self._system
        growth, bounded = probe_growth(system), dict(bound_of(system).limits)
        parts = [part for part in (growth.parts if growth else ()) if part.name not in bounded]
        if growth is None or not parts:
            self._has_probed = True
            return
        self._parts += tuple(parts)
        if not growth.excludes_jump:
            self._jump = max(self._jump, longest_jump(system.again(), parts))
        raise _GrowthError
