"""The single check that finds a bug of the automatic search again, and that can be repeated on a fix."""

from __future__ import annotations

from attrs import evolve

from everyway.automatic.frontier.frontier import Break, Ending, Frontier
from everyway.explorer import Check
from everyway.explorer.growth.probe import MAX_SECONDS, is_library_model, probe_growth
from everyway.language import System
from everyway.language.boundary import parts_of
from everyway.language.transition_system import fault_budgets, has_parts

HURRIED_PROBE_SECONDS = 1.0
"""After Ctrl-C or the end of ``--within``, the user expects a quick exit. A stuck handler gets no more either."""


def recheck_of(frontier: Frontier, found: Break) -> Check:
    """Return the check of a break with a bound on everything that grows, which contains the break's run.

    A violation ends even a search of infinitely many states, but the search of a fixed design needs the bound.
    """
    check, path = found.check, found.verdict.path
    if not has_parts(check.system):
        return check
    faults = fault_budgets(check.system)
    if isinstance(check.system, System) and not (faults.crashes or faults.partitions or faults.cuts):
        # The run may be from the search with fair repairs, but has nothing to repair.
        check = evolve(check, system=check.system.replace(fairness=frontier.check.system.fairness))
    stall = found.verdict.stall
    if stall is not None and stall.found_within:
        # A bound around the whole run is wider. Its waits may be too many to follow, and the check would then pass.
        return check.with_added_bound(stall.found_within)
    bound = frontier.check.bound
    if not is_library_model(check.system):
        # The bug may have ended the search before it saw what grows under these faults.
        is_hurried = frontier.stuck_call or frontier.ended_by in (Ending.INTERRUPT, Ending.MAX_SECONDS)
        growth = probe_growth(
            check.with_added_bound(bound).system,
            max_seconds=HURRIED_PROBE_SECONDS if is_hurried else MAX_SECONDS,
        )
        if growth is not None:
            bound = growth.bound | bound
    states = [visit.state for visit in path or ()]
    return check.with_added_bound(parts_of(check.system).widen(bound, states) | check.bound)
