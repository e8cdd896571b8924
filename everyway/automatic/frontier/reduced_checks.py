"""Checks of the automatic search that use the reduced search (``explorer/reduction/``)."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import evolve

from everyway.explorer.audit import Audit, audit
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.purity import Purity
from everyway.explorer.reduction.search import ReducedSearch
from everyway.explorer.sample import MAX_FIRST_STATES
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.verdict import Outcome
from everyway.invariants.property import Property
from everyway.language import System

from .cached_checker import MIN_AUDIT_WORK, CheckResult, violations_in
from .coverage import measure_coverage
from .work import PER_REDUCED_OPERATION, Effort

REDUCED_WIDTH = 1
"""Stands for the beam width of such a check, in the plan and in the journal."""


def check_with_reductions(
    system: System,
    properties: Sequence[Property],
    max_work: float,
    limits: Limits,
    on_progress: ProgressCallback | None = None,
    *,
    tests_purity: bool = True,
    samples_predicates: bool = True,
) -> CheckResult:
    """Decide some safety promises within a work limit. Raises ``ModelError`` if the model is impure.

    An error that the model raises only ends the search, since late timeouts may never lead to it.
    """
    purity = Purity(system, properties) if tests_purity else None
    search = ReducedSearch(
        system,
        properties,
        limits=evolve(limits, max_states=None),
        on_progress=on_progress,
        stop_when_decided=True,
        max_work=max_work / PER_REDUCED_OPERATION,
    ).run()
    effort, verdicts, audited = Effort(reduced_operations=search.work), search.verdicts(), Audit(())
    if purity is not None:
        is_sampled = samples_predicates and purity.has_user_code and search.is_complete
        effort = evolve(effort, purity_cases=is_sampled * MAX_FIRST_STATES * len(properties))
        audited = audit(system, search, verdicts, purity, min_work=None if is_sampled else MIN_AUDIT_WORK)
    stopped_by = search.stopped_by or ("" if audited.is_finished else StopReason.MAX_SECONDS)
    held = [verdict.property.name for verdict in verdicts if verdict.outcome is Outcome.HOLDS]
    irreducible = [prop.name for prop in properties if search.obstacle or prop in search.obstacles]
    return CheckResult(
        search.statistics.states,
        not stopped_by,
        stopped_by.startswith("max_"),
        stopped_by,
        violations_in(verdicts),
        frozenset(held if audited.is_finished else ()),
        measure_coverage(system, properties, search.statistics, (), audited.findings),
        stuck_call=search.time_limit.stuck_call,
        effort=effort,
        max_work=max_work if search.is_out_of_work else 0,
        is_from_reduced_search=True,
        irreducible=frozenset(irreducible),
    ).revised(audited)
