"""Admission: applies the guards of ``check`` to a model whose verdict comes from a solver.

A proof must not be easier to get for a mistaken model than a check is. So a small search tests the model for purity,
and its promises for slips and for premises that are never true. The verdicts of that search are not used.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.interrupts import propagating_interrupts
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditLevel, Decision, decide
from everyway.explorer.engine import Explored
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.property import Property, PropertyKind, claim_of
from everyway.language.finding import Finding
from everyway.language.transition_system import TransitionSystem
from everyway.support.naming import counted

from .purity import Purity
from .slips import ineffective_declarations

MAX_STATES = 2_000
"""The size of the search that is audited."""
MAX_PREMISE_STATES = 50_000
"""The size of each search for a state in which a premise is true."""
TIME_SHARE = 0.25
"""The part of the caller's time limit that each search may take."""


def admit(
    system: TransitionSystem, promise: Property, max_seconds: float | None = None
) -> tuple[Finding, ...]:
    """Return the findings that must accompany a solver's verdict on a promise about states or steps.

    ``max_seconds`` is the time limit of the caller. Raises ``ModelError`` if the model is impure, or breaks another
    rule of the language.
    """
    seconds = None if max_seconds is None else TIME_SHARE * max_seconds
    check = Check(
        system, [promise], limits=Limits(max_states=MAX_STATES, max_seconds=seconds), symmetry=False
    )
    findings = ineffective_declarations(system)
    if Purity(system, [promise]).has_user_code:
        findings += _search(check, AuditLevel.FULL).audit.findings
    if promise.when is not None:
        findings += _unmet_premise(check, promise)
    return tuple(findings)


def _unmet_premise(check: Check, promise: Property) -> Iterator[Finding]:
    """Yield a notice unless a search finds the premise to be true."""
    violating_answer = promise.kind is PropertyKind.NEVER
    probe = evolve(promise, predicate=lambda *_: violating_answer)
    limits = evolve(check.limits, max_states=MAX_PREMISE_STATES)
    check = evolve(check, properties=[probe], limits=limits, stop_when_decided=True)
    decision = _search(check, AuditLevel.NONE)
    if decision.verdicts[0].outcome is Outcome.UNKNOWN:  # many premises become true only late in a run
        decision = _search(evolve(check, search="dfs"), AuditLevel.NONE)
    if decision.verdicts[0].outcome is not Outcome.VIOLATED:
        states = counted(decision.search.statistics.states, "state")
        yield Finding(
            "premise-never-true",
            f"the premise of '{claim_of(promise)}' was never true in a check of {states}, so it may say nothing",
        )


@propagating_interrupts()
def _search(check: Check, audit_level: AuditLevel) -> Decision[Explored]:
    decision = decide(check, PORTFOLIO, audit_level=audit_level)
    if decision.search.stopped_by == StopReason.INTERRUPT:
        raise KeyboardInterrupt
    return decision
