"""Why the automatic search has not decided a configuration."""

from __future__ import annotations

import time

from everyway.explorer.control.deadline import try_until
from everyway.explorer.growth import Growth, growth_in_one_run
from everyway.language import EverywayError

from .climb import Climb, Ending
from .configurations import Configuration, is_below

GROWTH_SECONDS, GROWTH_RUNS = 1.0, 20
"""The time for the random runs that look for a growing part of the state, and their number."""


def why_undecided(climb: Climb, config: Configuration) -> str:
    """Return why a finished search has left a promise undecided in a configuration."""
    if climb.undeclared is not None and climb.space.level("crashes", config):
        return "not tried, see the notice"
    if config in climb.refusals:
        return str(climb.refusals[config]).removeprefix("partitions: ")
    if climb.ended_by is Ending.BUG:
        return "the search ended soon after the bug"
    if (growth := find_growth(climb, config)) is not None:
        return f"{growth.component} kept growing"
    results = climb.history.explicit.items()
    if any(result.is_cut and is_below(other, config) for other, result in results):
        return "too many states for the limits of this search"
    return "the search ended before a complete check"


def find_growth(climb: Climb, config: Configuration) -> Growth | None:
    """Look for a counter or a link without a bound, if no search of a configuration has finished."""
    is_exhausted = climb.ended_by in (Ending.DONE, Ending.MAX_WORK, Ending.MAX_SECONDS, Ending.SLOW_MODEL)
    if not is_exhausted or climb.is_timed or climb.stuck_call or config not in climb.cut:
        return None
    if climb.ended_by is Ending.MAX_SECONDS and config != climb.space.default:
        return None  # there is no time for each fault

    def search() -> Growth | None:
        system = climb.check_at(config).system
        return next(filter(None, (growth_in_one_run(system, seed) for seed in range(GROWTH_RUNS))), None)

    try:
        return try_until(time.monotonic() + GROWTH_SECONDS, search)
    except EverywayError:
        return None  # the model fails beyond the states that were searched; this is only a hint
