"""Why the automatic search has not decided a configuration."""

from __future__ import annotations

from everyway.explorer.growth import Growth
from everyway.explorer.liveness.boundary import GOAL_UNMET, GOAL_UNREACHED
from everyway.explorer.mistakes.growth_probe import probe_growth

from .climb import Climb, Ending
from .configurations import Configuration, is_below, is_unlimited


def why_undecided(climb: Climb, config: Configuration) -> str:
    """Return why a finished search has left a promise undecided in a configuration."""
    if climb.undeclared is not None and climb.space.level("crashes", config):
        return "not tried, see the notice"
    if config in climb.refusals:
        return str(climb.refusals[config]).removeprefix("partitions: ")
    for reason in filter(None, climb.needs_copies.get(config, {}).values()):
        return reason
    if climb.ended_by is Ending.BUG:
        return "the search ended soon after the bug"
    if (growth := find_growth(climb, config)) is not None:
        return f"{growth.component} kept growing"
    if any(notes.get(config) == GOAL_UNREACHED for notes in climb.boundary_notes.values()):
        return "a goal is true in no state within the boundary"
    results = climb.history.explicit.items()
    if any(result.is_cut and is_below(other, config) for other, result in results):
        return "too many states for the limits of this search"
    return "the search ended before a complete check"


def smallest_unfinished(climb: Climb) -> Configuration | None:
    """Return the configuration of a running search in which a counter without a bound is most likely."""
    finished = {config for config, result in climb.history.explicit.items() if not result.is_cut}
    if climb.space.default not in finished:
        return climb.space.default
    unfinished = [config for config in climb.cut if config not in finished and not is_unlimited(config)]
    return min(unfinished, key=lambda config: (sum(config), config), default=None)


def boundary_note(climb: Climb, name: str) -> str:
    """Return how the result for a promise rests on runs that leave the boundary; empty if it does not."""
    notes = climb.boundary_notes.get(name)
    return notes.get(climb.space.default, GOAL_UNMET) if notes else ""


def find_growth(climb: Climb, config: Configuration) -> Growth | None:
    """Look for a counter or a link without a bound, if no search of a configuration has finished."""
    is_exhausted = climb.ended_by in (
        Ending.DONE,
        Ending.MAX_WORK,
        Ending.MAX_SECONDS,
        Ending.SLOW_MODEL,
        Ending.INTERRUPT,
    )
    is_unfinished = config in climb.cut or (climb.ended_by is Ending.INTERRUPT and not climb.checks)
    if not (is_exhausted and is_unfinished) or climb.is_timed or climb.stuck_call:
        return None
    if climb.ended_by in (Ending.MAX_SECONDS, Ending.INTERRUPT) and config != climb.space.default:
        return None  # there is no time for each fault
    return probe_growth(climb.check_at(config).system)
