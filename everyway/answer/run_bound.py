"""The bound within which a check finds a run again, and ends on a fixed design."""

import math

from everyway.explorer import Check, Verdict
from everyway.explorer.growth.probe import probe_growth
from everyway.language.boundary import parts_of
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.transition_system import has_parts


def bounded_around(
    check: Check, run: Verdict, bound: Bound = NO_BOUND, max_seconds: float = math.inf
) -> Check:
    """Return a check that finds a run again, within ``bound`` and a bound on whatever else grows."""
    if not has_parts(check.system):
        return check
    if run.stall is not None and run.stall.found_within:
        # A bound around the whole run is wider. Its waits may be too many to follow, and the check would then pass.
        return check.with_added_bound(run.stall.found_within)
    # The bug may have ended the search before it saw what grows under these faults.
    growth = probe_growth(check.with_added_bound(bound).system, max_seconds=max_seconds)
    if growth is not None:
        bound = growth.bound | bound
    states = [visit.state for visit in run.path or ()]
    return check.with_added_bound(parts_of(check.system).widen(bound, states) | check.bound)
