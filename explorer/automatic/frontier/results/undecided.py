"""Why the automatic search has not decided a configuration."""

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Ending
from everyway.explorer.automatic.frontier.knowledge.doubted import rests_on_boundary, unfollowed_promises
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import (
    has_stalled,
    is_broken,
    is_held,
    open_promises,
)
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.decide.after_faults import AFTER_FAULTS, describe_obstacle
from everyway.explorer.growth.parts import MIN_SIZES, Growth
from everyway.explorer.growth.probe import probe_growth, with_room_for_jumps
from everyway.explorer.verdict import Verdict, weakest
from everyway.language.transition_system import runs_code

HURRIED_PROBE_SECONDS = 1.0
_HURRIED = (Ending.MAX_SECONDS, Ending.INTERRUPT)
_ENDED_EARLY = "the search ended before a complete check"


def why_undecided(climb: Climb, config: Configuration) -> str:
    """Return why a finished search has left a promise undecided in a configuration."""
    evidence = climb.evidence
    if evidence.undeclared is not None and evidence.space.level("crashes", config):
        return "not tried, see the notice"
    if config in evidence.refusals:
        return str(evidence.refusals[config]).removeprefix("partitions: ")
    for reason in evidence.doubts.reasons(config).values():
        return reason
    for name in open_promises(evidence, config):
        if obstacle := evidence.timed_obstacles.get((name, config)):
            return obstacle
    if climb.ended_by is Ending.BUG:
        return "the search ended soon after the bug"
    return _limit_reached(climb, config) + _obstacle_after_faults(evidence, config)


def _obstacle_after_faults(evidence: Evidence, config: Configuration) -> str:
    """Return a clause on what has kept the search after the last fault from confirming progress, if anything has."""
    if runs_code(evidence.check_at(config).system):
        return ""  # that search never applies to calls, so no change of the design would help
    names = open_promises(evidence, config) | unfollowed_promises(evidence, config)
    for name, prop in evidence.properties.items() if config != evidence.space.default else ():
        if name in names and prop.kind in REPAIRABLE and not has_stalled(evidence, name, config):
            why = AFTER_FAULTS.obstacle(evidence.check_at(config), prop) or evidence.unconfirmed_progress.get(
                name
            )
            if why:
                return f"; {describe_obstacle(why)}"
    return ""


def _limit_reached(climb: Climb, config: Configuration) -> str:
    for name, notes in climb.evidence.boundary_notes.items():
        if config in notes and config not in climb.evidence.held[name]:
            return f"for '{name}', {notes[config].why}"
        passes = [held for held in climb.evidence.held[name] if climb.evidence.covers(name, held, config)]
        if passes and all(held in notes and notes[held].is_partial for held in passes):
            return f"for '{name}', {notes[min(passes)].why}"
    for name in climb.evidence.properties:
        if has_stalled(climb.evidence, name, config) and not is_held(climb.evidence, name, config):
            return f"not searched for '{name}', which may already be broken"
    evidence = climb.evidence
    is_broken_at_start = any(
        is_broken(evidence, name, evidence.space.default) for name in evidence.properties
    )
    has_given_faults = any(axis.is_fault and axis.usual for axis in evidence.axes)
    if has_given_faults and is_broken_at_start:
        return "every check also had the given faults"
    if bound := climb.history.unfinished_bounds.get(config):
        return f"no search finished, even while {bound}"
    if (growth := find_growth(climb, config)) is not None:
        return _ENDED_EARLY if _has_chosen_bound(climb, growth) else f"{growth.name} keeps growing"
    results = climb.history.explicit.items()
    if any(result.is_cut and is_below(other, config) for other, result in results):
        return "too many states for the limits of this search"
    return _ENDED_EARLY


def _has_chosen_bound(climb: Climb, growth: Growth) -> bool:
    """Return whether the search has chosen a bound for the growing part, which is then no obstacle."""
    bounding = climb.evidence.bounding
    name = growth.parts[0].name if growth.parts else growth.name
    return bounding.is_enabled and any(part.name == name for part in bounding.parts)


def skipped_faults(evidence: Evidence) -> tuple[str, ...]:
    """Return the kinds of faults that no search has allowed, although one could have decided a promise."""
    space, skipped = evidence.space, []
    for axis in evidence.axes:
        if not axis.is_fault or any(
            space.level(axis.name, config) for config in (*evidence.sizes, *evidence.reduced)
        ):
            continue
        single = space.alone(axis, 1)
        is_refused = single in evidence.refusals or (
            evidence.undeclared is not None and space.level("crashes", single)
        )
        if open_promises(evidence, single) and not is_refused:
            skipped.append(axis.name)
    return tuple(skipped)


def weakest_at_boundary(evidence: Evidence, name: str) -> Verdict | None:
    """Return the verdict on a promise that knows least about the waits beyond the boundary; None if all waits end."""
    if not rests_on_boundary(evidence, name):
        return None
    notes, held, default = evidence.boundary_notes[name], evidence.held[name], evidence.space.default
    if default in notes and default not in held:
        return notes[default]
    # Other checks count only if they have passed. ``why_undecided`` reports the rest.
    configs = sorted(held & notes.keys(), key=lambda config: (evidence.bounding.level(name, config), config))
    passes = [notes[config] for config in configs]
    return weakest(passes) if passes else None


def find_growth(climb: Climb, config: Configuration) -> Growth | None:
    """Look for a counter or a link without a bound, if no search of a configuration has finished."""
    evidence = climb.evidence
    is_exhausted = climb.ended_by in (
        Ending.DONE,
        Ending.MAX_WORK,
        Ending.MAX_SECONDS,
        Ending.SLOW_MODEL,
        Ending.INTERRUPT,
    )
    is_unfinished = config in evidence.cut or (climb.ended_by is Ending.INTERRUPT and not evidence.checks)
    if not (is_exhausted and is_unfinished) or climb.limits.stuck_call:
        return None
    in_search = climb.history.growth.get(config)
    is_hurried = climb.ended_by in _HURRIED and config != evidence.space.default
    if in_search is not None and in_search.parts:
        return with_room_for_jumps(in_search, evidence.check_at(config).system)
    if in_search is not None and not in_search.is_message_count and in_search.values < MIN_SIZES:
        in_search = None
    if in_search is not None and in_search.is_message_count and runs_code(evidence.check_at(config).system):
        in_search = None  # abandoned requests accumulate during a search, but only up to their limit
    # A random run ignores time bounds, and takes too long for each fault.
    if evidence.time_mode.is_timed:  # a counter of ticks rises throughout a search that ends before it wraps
        return in_search if in_search is not None and in_search.is_message_count else None
    if is_hurried:
        return in_search
    system = evidence.check_at(config).system
    # After Ctrl-C the user expects a quick exit, and the search may have been stuck in a handler.
    max_seconds = HURRIED_PROBE_SECONDS if climb.ended_by in _HURRIED else climb.limits.seconds_to_conclude
    return probe_growth(system, max_seconds=max_seconds) or in_search
