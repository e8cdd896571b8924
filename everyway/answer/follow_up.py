"""Runs the searches that follow a verdict, to explain it or to test advice. None of them can change the verdict."""

from collections.abc import Iterator
from contextlib import contextmanager

from attrs import evolve

from everyway.explorer import Check, Limits
from everyway.explorer.conclusion.rules import Conclusion
from everyway.explorer.conclusion.single_check import search_and_conclude
from everyway.explorer.control.check_limits import limiting_cpu
from everyway.explorer.decide import AuditExtent, Decision, decide
from everyway.explorer.engine import Allowance, Explored, SearchEngine, stopping_at_work
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.safeguards.audit import engine_fault
from everyway.language import EverywayError, ModelError, UsageError
from everyway.language.transition_system import has_parts, runs_code
lazy from everyway.explorer.automatic.frontier.checks.cached_checker import UNLIMITED_WIDTH
lazy from everyway.explorer.automatic.frontier.checks.shared_tables import (
    SharedTableEngine,
    SharedTableSearch,
)
lazy from everyway.explorer.automatic.frontier.checks.work import CodeLimit

MIN_STATES, MAX_STATES = 50_000, 2_000_000
"""A further search may visit as many states as the check that it explains, within this range."""
MIN_SLOW_STATES = 4_000
"""Replaces ``MIN_STATES`` where each state runs Python code: without tables, with zones, or with production code."""
MIN_WORK, STATES_PER_WORK = 2.0, 100_000
"""For the engines that count work and not states: the least ``Allowance.max_work``, and its rate."""
SLOW_STATES_FACTOR = 2
"""Any engine stops at this multiple of that work. With a counter, each state may need new calls of the model."""
MAX_STAGE_CPU_SECONDS = 60.0
"""The safety limit of a further search, and of each stage of an explanation."""


@contextmanager
def skipping_unfit_checks() -> Iterator[None]:
    """Leave the block if a further check does not fit the model or the memory. An error of everyway is not hidden.

    A model need not work under faults, sizes or states that nobody has asked for.
    """
    try:
        yield
    except ModelError, UsageError, MemoryError:
        return


def further_limits(check: Check, searched_states: int, seconds: float) -> Limits:
    """Return the limits of each further search that explains a check, given how many states that one has visited."""
    has_tables = has_parts(check.system) and not check.time_mode.is_timed and check.engine != "reference"
    minimum = MIN_STATES if has_tables and not runs_code(check.system) else MIN_SLOW_STATES
    states = min(max(searched_states, minimum), MAX_STATES)
    return Limits(max_states=states, max_seconds=seconds, max_memory=check.limits.max_memory)


def decide_further(
    check: Check, limits: Limits, engine: SearchEngine[Explored] = PORTFOLIO
) -> Decision[Explored]:
    """Decide a further check within some limits, and within the work that its number of states stands for."""
    work = max(MIN_WORK, (limits.max_states or MAX_STATES) / STATES_PER_WORK)
    limited = evolve(check, limits=limits, spill=None)
    reason_to_stop = stopping_at_work(SLOW_STATES_FACTOR * work)
    allowance = Allowance(max_work=work, reason_to_stop=reason_to_stop, is_one_of_many=True)
    with limiting_cpu(MAX_STAGE_CPU_SECONDS):
        return decide(limited, engine, allowance, audit_extent=AuditExtent.SMALL)


def decide_unaudited(check: Check, allowance: Allowance) -> Decision[Explored]:
    """Decide a further check whose passes are not reported, or are confirmed by ``conclude_further``."""
    return decide(check, PORTFOLIO, allowance, audit_extent=AuditExtent.NONE)


def search_code(check: Check, limit: CodeLimit) -> SharedTableSearch:
    """Search without an audit, on the engine of the automatic search, which counts the work of production code."""
    system = check.system
    engine = SharedTableEngine(
        system, system.faults, None, UNLIMITED_WIDTH, 0, counts_evaluations=False, code_limit=limit
    )
    allowance = Allowance(limit.max_work, is_one_of_many=True)
    return decide(check, engine, allowance, audit_extent=AuditExtent.NONE, is_engine_metered=True).search


def conclude_further(check: Check, allowance: Allowance) -> tuple[Decision[Explored], Conclusion]:
    """Run a further check with all safeguards. Raises ``EverywayError`` if the audit finds a fault of the engine."""
    _, decision, conclusion = search_and_conclude(check, PORTFOLIO, allowance)
    if decision.audit.difference:
        raise EverywayError(engine_fault(decision.audit.difference).text)
    return decision, conclusion
