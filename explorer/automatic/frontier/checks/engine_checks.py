"""A check of the automatic search on an engine of the portfolio, instead of the shared tables."""

from collections.abc import Iterable
from typing import Any, Protocol, runtime_checkable

from attrs import evolve

from everyway.explorer.automatic.frontier.space.inference import parts_read
from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditExtent, decide
from everyway.explorer.decide.metered_engines import engine_for_method
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.reference.sample import MAX_FIRST_STATES
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.verdict import Outcome, UndecidedBy
from everyway.invariants.machinery.property import Property
from everyway.language.reads import Read
from everyway.language.system import System

from .result import CheckResult
from .work import Effort


@runtime_checkable
class _RecordingSearch(Protocol):
    """A search that records its distinct actions, and what the promises read."""

    actions: Iterable[Any]

    def reads_of(self, prop: Property) -> Iterable[Read]: ...


def check_by_method(
    check: Check,
    method: Method,
    allowance: Allowance,
    audit_extent: AuditExtent,
    sampled: set[tuple[str, bool]] | None = None,
) -> CheckResult:
    """Decide a check on the portfolio's engine for a method. Raises ``ModelError`` if the model is impure.

    ``sampled`` is as in ``CachedChecker``, and is updated.
    """
    metered = engine_for_method(check, method)
    assert metered is not None
    is_symbolic = method is Method.SYMBOLIC
    check = evolve(check, reduce=not is_symbolic, stop_when_decided=not is_symbolic)
    has_crashes = isinstance(check.system, System) and bool(check.system.faults.crashes)
    tested = {(prop.name, has_crashes) for prop in check.properties}
    is_repeated = audit_extent is AuditExtent.FULL_IF_COMPLETE and sampled is not None and tested <= sampled
    extent = AuditExtent.SMALL if is_repeated else audit_extent
    decision = decide(check, metered.engine, allowance, audit_extent=extent)
    if decision.is_fully_audited and sampled is not None:
        sampled |= tested
    search = decision.search
    if isinstance(search, _RecordingSearch):
        result = CheckResult.of(check, decision, search.actions)
        result = evolve(result, parts_read=parts_read(check.system, check.properties, search.reads_of))
    else:
        # Results carry over to other budgets unless a promise reads them, and these methods refuse such promises.
        assert method.is_reduced
        result = CheckResult.of(check, decision)
    if method is Method.AFTER_FAULTS:
        unconfirmed = (one for one in decision.verdicts if one.outcome is Outcome.UNKNOWN)
        result = evolve(result, obstacles={one.property.name: one.why for one in unconfirmed})
    if is_symbolic and result.stopped_by:
        # Its counts are estimates, and an explicit search may still fit into the memory.
        reason = search.time_limit.reason or StopReason.MAX_STATES
        result = evolve(result.without_passes(), states=0, is_cut=True, stopped_by=reason, coverage=None)
    if not search.is_complete:
        result = evolve(result, growth=search.steady_growth())
    elif any(verdict.undecided_by is UndecidedBy.LIMIT for verdict in decision.verdicts):
        # All states were visited, but the search for loops or traps under time bounds needs more work.
        result = evolve(
            result, is_complete=False, is_cut=True, stopped_by=result.stopped_by or StopReason.MAX_WORK
        )
    # A repeated test is charged too, as work must not depend on a cache.
    is_charged = decision.is_fully_audited or (is_repeated and decision.has_user_code and search.is_complete)
    purity_cases = min(result.states, MAX_FIRST_STATES) * len(check.properties) if is_charged else 0
    audit_steps = decision.audit.steps if sampled is None else 0  # otherwise it depends on that cache
    return evolve(
        result,
        effort=Effort(
            engine_work=metered.work_per_operation * decision.operations,
            overhead=prices.AUDIT_STEP * audit_steps + decision.work_beyond,
            purity_cases=purity_cases,
        ),
        max_work=allowance.max_work if result.is_cut and not allowance.only_walks else 0,
        is_from_reduced_search=method.is_reduced,
    )
