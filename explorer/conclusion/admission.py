"""Admission: applies the guards of ``check`` to a model whose verdict comes from a solver or a stored schedule.

A proof must not be easier to get for a mistaken model than a check is. So small searches examine the model as a
check does. Their verdicts are not used.
"""

import time
from collections.abc import Iterator, Sequence

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.check_limits import CheckLimits
from everyway.explorer.control.interrupts import propagating_interrupts
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditExtent, Decision, decide
from everyway.explorer.engine import Explored
from everyway.explorer.mistakes.vacuity import (
    FAULT_NOT_TRIED,
    UNMET_PREMISE,
    UNUSED_BUDGET,
    WITHOUT_HANDLER,
    notices,
)
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.resolvers.unused_names import declared_unused
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind, claim_of
from everyway.language.faults import Faults
from everyway.language.finding import Basis, Finding
from everyway.language.finding_kinds import kind_of
from everyway.language.system import System
from everyway.language.time.timing import Timing
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError
from everyway.support.naming import counted

from .rules import conclude
from .saw_nothing import MAX_PROBE_STATES
from .single_check import findings_of

MAX_STATES = 2_000
"""The size of the search that is audited."""
MAX_FURTHER_STATES = 50_000
"""The size of each search for something that has not happened in that one."""
TIME_SHARE = 0.15
"""The part of the caller's time limit that each search may take."""


def admit(
    system: TransitionSystem,
    promise: Property,
    max_seconds: float | None = None,
    *,
    others: Sequence[Property] = (),
    with_more_faults: TransitionSystem | None = None,
    timing: Timing | None = None,
) -> tuple[Finding, ...]:
    """Return the findings that must accompany a solver's verdict on a promise about states or steps.

    Args:
        system: the system to examine.
        promise: the promise.
        max_seconds: the time limit of the caller.
        others: the other promises that the caller uses.
        with_more_faults: the system under larger budgets, if the solver covers any number of faults. What happens
            there gets no notice, and neither does a fault that cannot occur.
        timing: one of the time bounds that the solver covers, if the model cannot be searched without any.

    Raises ``ModelError`` if the model is impure, or breaks another rule of the language.
    """
    seconds = None if max_seconds is None else TIME_SHARE * max_seconds
    limits = Limits(max_states=MAX_STATES, max_seconds=seconds)
    check = Check(system, [promise], timing, limits=limits, symmetry=False)
    decision = _search(check, AuditExtent.FULL)
    findings = list(decision.audit.findings)
    if timing is None:  # what never happens under these bounds may happen under others
        about_faults = [] if with_more_faults is None else [UNUSED_BUDGET, FAULT_NOT_TRIED]
        unused = _never_happened(check, decision, [UNMET_PREMISE, *about_faults])
        if with_more_faults is not None:
            unused = _unrefuted(evolve(check, system=with_more_faults), unused)
        findings += unused
        if promise.when is not None and promise.name not in declared_unused(system):
            findings += _unmet_premise(check, promise)
    probe = evolve(check, limits=evolve(limits, max_states=MAX_PROBE_STATES))
    asked = evolve(check, properties=[promise, *others])
    presumed = [  # as if the solver had proved it
        Verdict(one.property, Outcome.HOLDS) if one.outcome is Outcome.UNKNOWN else one
        for one in decision.verdicts
    ]
    with CheckLimits.of(limits, time.monotonic()).applied():
        concluded = conclude(asked, presumed, findings, doubts={}, probe=probe).findings
    return tuple(one if kind_of(one.code).is_mistake else evolve(one, promises=()) for one in concluded)


def _never_happened(check: Check, first: Decision[Explored], ignored: Sequence[str]) -> list[Finding]:
    """Return the notices that a complete search establishes and no search refutes, except those with some codes.

    As in the automatic search, a complete search without faults is enough if those with faults are too large.
    """

    def suspects_in(searched: Check, decision: Decision[Explored]) -> list[Finding]:
        found = notices(findings_of(searched, decision))
        return [
            notice
            for notice in found
            if notice.rests_on is Basis.COMPLETE_SEARCH or notice.code == WITHOUT_HANDLER
            if notice.code not in ignored
        ]

    suspects = suspects_in(check, first)
    if first.search.is_complete or not suspects:
        return suspects
    larger = evolve(check, properties=[], limits=evolve(check.limits, max_states=MAX_FURTHER_STATES))
    # The depth-first search stays small: in an infinite model, each of its states is larger than the last.
    further = [evolve(check, properties=[], search="dfs"), larger]
    if isinstance(check.system, System) and check.system.faults != Faults():
        further.append(evolve(larger, system=check.system.replace(faults=Faults())))
    for searched in further:
        decision = _search(searched, AuditExtent.NONE)
        found = suspects_in(searched, decision)
        if decision.search.is_complete and searched.system is check.system:
            return found
        suspects = [notice for notice in suspects if notice in found]
        if decision.search.is_complete or not suspects:
            return suspects
    return []


def _unrefuted(check: Check, suspects: list[Finding]) -> list[Finding]:
    """Return the notices about what does not happen in the first states of a check either."""
    if not suspects:
        return []
    larger = evolve(check, properties=[], limits=evolve(check.limits, max_states=MAX_FURTHER_STATES))
    try:
        found = findings_of(larger, _search(larger, AuditExtent.NONE))
    except ModelError:  # whether handlers raise under these faults is for the solver to say
        return suspects
    return [notice for notice in suspects if notice in found]


def _unmet_premise(check: Check, promise: Property) -> Iterator[Finding]:
    """Yield a notice unless a search finds the premise to be true."""
    violating_answer = promise.kind is PropertyKind.NEVER
    probe = evolve(promise, predicate=lambda *_: violating_answer)
    limits = evolve(check.limits, max_states=MAX_FURTHER_STATES)
    check = evolve(check, properties=[probe], limits=limits, stop_when_decided=True)
    decision = _search(check, AuditExtent.NONE)
    if decision.verdicts[0].outcome is Outcome.UNKNOWN:  # many premises become true only late in a run
        decision = _search(evolve(check, search="dfs"), AuditExtent.NONE)
    if decision.verdicts[0].outcome is not Outcome.VIOLATED:
        states = counted(decision.search.statistics.states, "state")
        yield Finding(
            UNMET_PREMISE,
            f"the premise of '{claim_of(promise)}' was never true in a check of {states}, so it may say nothing",
            subject=promise.name,
        )


@propagating_interrupts()
def _search(check: Check, audit_extent: AuditExtent) -> Decision[Explored]:
    decision = decide(check, PORTFOLIO, audit_extent=audit_extent)
    if decision.search.stopped_by == StopReason.INTERRUPT:
        raise KeyboardInterrupt
    return decision
