"""The checks of the automatic search that do not use the shared tables: diagrams, the reduced search and zones.

Each function calls ``decide``, and adds to the result what the plan needs to know about that engine. All raise
``ModelError`` if the model is impure.
"""

from __future__ import annotations

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditLevel, decide
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.diagrams import DIAGRAMS, OPERATIONS_PER_WORK
from everyway.explorer.engines.reduced import REDUCED
from everyway.explorer.engines.zones import COVERING, ZONES
from everyway.explorer.sample import MAX_FIRST_STATES

from .cached_checker import CheckResult
from .inference import parts_read
from .work import Effort

REDUCED_WIDTH = 1
"""Stands for the beam width of a reduced search, in the plan and in the journal."""


def check_with_diagrams(check: Check, allowance: Allowance, audit_level: AuditLevel) -> CheckResult:
    """Decide a check by saturation. An unfinished search has only its violations, as its counts are estimates."""
    decision = decide(evolve(check, stop_when_decided=False), DIAGRAMS, allowance, audit_level=audit_level)
    search = decision.search
    result = CheckResult.of(check, decision, search.actions)
    if result.stopped_by:
        # Running out of memory is the diagrams' failure only; a beam search may still fit.
        aborted = CheckResult.aborted(search.time_limit.reason or StopReason.MAX_STATES)
        result = evolve(
            aborted, broken=result.broken, stuck_call=result.stuck_call, difference=result.difference
        )
    return evolve(
        result,
        effort=Effort(diagram_work=decision.operations / OPERATIONS_PER_WORK),
        parts_read=parts_read(check.system, check.properties, search.reads_of),
    )


def check_with_reductions(check: Check, allowance: Allowance, audit_level: AuditLevel) -> CheckResult:
    """Decide some safety promises with the reduced search."""
    decision = decide(_without_state_limit(check), REDUCED, allowance, audit_level=audit_level)
    purity_cases = MAX_FIRST_STATES * len(check.properties) if decision.is_fully_audited else 0
    return evolve(
        CheckResult.of(check, decision),
        effort=Effort(reduced_operations=decision.operations, purity_cases=purity_cases),
        max_work=allowance.max_work if decision.search.is_out_of_work else 0,
        is_from_reduced_search=True,
    )


def check_with_zones(
    check: Check, allowance: Allowance, audit_level: AuditLevel, *, covers: bool = False
) -> CheckResult:
    """Decide a check under time bounds. With ``covers``, it counts as a reduced search."""
    check = evolve(_without_state_limit(check) if covers else check, reduce=True)
    decision = decide(check, COVERING if covers else ZONES, allowance, audit_level=audit_level)
    search = decision.search
    result = CheckResult.of(check, decision, search.actions)
    if result.stopped_by in (StopReason.MAX_WORK, StopReason.MAX_STATES):
        # The plan continues a check that stopped at ``MAX_STATES`` with more work.
        result = evolve(result, stopped_by=StopReason.MAX_STATES, max_work=allowance.max_work)
    return evolve(
        result,
        effort=Effort(timed_transitions=search.statistics.transitions),
        waiting=search.waiting,
        parts_read=parts_read(check.system, check.properties, search.reads_of),
        is_from_reduced_search=covers,
    )


def _without_state_limit(check: Check) -> Check:
    return evolve(check, limits=evolve(check.limits, max_states=None))
