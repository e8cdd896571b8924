"""Leaves a verdict undecided if it may rest on a timer that is held for ever (``semantics/retry_cycles.py``)."""

from __future__ import annotations

from collections.abc import Iterable

from everyway.explorer.verdict import Outcome, Verdict
from everyway.language.finding import Finding
from everyway.language.semantics.timeout_steps import TIMEOUT_HELD


def doubt_if_held(
    verdict: Verdict, rules: Iterable[Finding], *, is_pruned: bool, is_complete: bool
) -> Verdict:
    """Return a verdict, or an undecided one that names the timer, given the rules that its system has applied.

    A complete search without a boundary has seen the end of all retries. Otherwise the missing timeout may lead to
    further states, or out of a trap or a loop of timeouts.
    """
    reason = min((rule.text for rule in rules if rule.code == TIMEOUT_HELD), default="")
    if not reason or verdict.outcome is Outcome.UNKNOWN or (is_complete and not is_pruned):
        return verdict
    if verdict.path is not None and not verdict.trapped:
        loop = () if verdict.loop is None else verdict.path[verdict.loop + 1 :]
        if not any(visit.action.is_late for visit in loop):
            return verdict
    return Verdict(verdict.property, Outcome.UNKNOWN, why=reason, rests_on_boundary=is_pruned)
