"""Tests the violations that need a late timeout beside numbered traffic, as a single check does for a tried bound.

The search has only guessed that the counter has no end. In a long finite job, the timeout waits for that end.
"""

from __future__ import annotations

from functools import partial

from attrs import evolve

from everyway.automatic.frontier.checks.result import CheckResult
from everyway.automatic.frontier.space.configurations import Configuration
from everyway.explorer.conclusion.bound_trial import as_conditional, assumes_endless_traffic, may_traffic_end
from everyway.explorer.control.deadline import try_until
from everyway.language.semantics.bound import Bound

from .evidence import Evidence


def with_lasting_traffic(
    evidence: Evidence, config: Configuration, bound: Bound, result: CheckResult, deadline: float
) -> CheckResult:
    """Return a result in which such a violation is undecided, unless its traffic outlasts the model's numbers.

    ``bound`` is the one that the search has chosen for the check.
    """
    if not bound:
        return result
    verdicts = {verdict.property.name: verdict for verdict in result.verdicts}
    for name, violation in result.broken.items():
        if violation.path is None or not assumes_endless_traffic(violation.path):
            continue
        check = evidence.check_at(config).with_added_bound(bound)
        may_end = try_until(deadline, partial(may_traffic_end, check, violation.path))
        if may_end is None or may_end:
            verdicts[name] = as_conditional(check, violation)
    return evolve(result, verdicts=verdicts.values())
