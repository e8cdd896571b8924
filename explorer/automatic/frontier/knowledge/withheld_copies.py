"""Confirms the violations that ``decide`` has not tested for withheld copies: unreached goals, and new runs."""

from functools import partial

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.check import find_property
from everyway.explorer.control.deadline import try_until
from everyway.explorer.safeguards.copies import as_unconfirmed, confirm
from everyway.explorer.shrinking.bounds import Counterexample
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Verdict

from .evidence import Evidence


def is_real(evidence: Evidence, found: Counterexample, loop: int | None = None) -> bool:
    """Return whether a sampled or shrunk run also violates its property when every copy is sent."""
    if found.property.kind not in SAFETY and not evidence.withheld:
        return True
    verdict = Verdict(found.property, Outcome.VIOLATED, found.path, loop=loop)
    return confirm(found.system, verdict) is verdict


def with_confirmed_goals(
    evidence: Evidence, config: Configuration, result: CheckResult, deadline: float
) -> CheckResult:
    """Return a result in which a goal that more copies may reach is undecided, where it would count as a bug."""
    # A goal that another check has reached is no bug, so it needs no confirmation.
    unreached = [name for name, run in result.broken.items() if run.path is None and not evidence.held[name]]
    is_default = evidence.space.with_default_copies(config) == evidence.space.default
    if not (unreached and is_default and result.has_withheld_copy):
        return result
    check = evidence.check_at(config)
    verdicts = {verdict.property.name: verdict for verdict in result.verdicts}
    for name in unreached:
        violated = evolve(verdicts[name], property=find_property(name, check.properties))
        verdict = try_until(deadline, partial(confirm, check.system, violated))
        verdicts[name] = as_unconfirmed(check.system, violated) if verdict is None else verdict
    return evolve(result, verdicts=verdicts.values())
