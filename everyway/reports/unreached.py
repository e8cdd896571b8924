"""The line of a report that names the steps of a model which never ran. It states scope, and is no notice."""

from __future__ import annotations

from typing import TYPE_CHECKING

from attrs import evolve

from everyway.api.report import Report
from everyway.explorer import Check, Limits, Outcome, Statistics
from everyway.language import EverywayError, Shared, System
from everyway.language.transition_system import model_of

if TYPE_CHECKING:
    from everyway.automatic.frontier.frontier import Frontier
    from everyway.counterexamples.trace import SourceLine

MAX_LINES = 8
MAX_STATES, MAX_SECONDS = 20_000, 3.0
"""The limits of the search that measures the coverage for an automatic search."""


def unreached_lines(report: Report) -> tuple[SourceLine, ...]:
    """Return the lines that build a step but never ran in a complete check without a violation."""
    is_relevant = report.is_complete and report.outcome is not Outcome.VIOLATED
    return _measure(report.check, report.statistics) if is_relevant and _is_users(report.check) else ()


def describe_unreached(report: Report) -> list[str]:
    """Return the ``unreached_lines`` as one line of text, or nothing."""
    return _describe(unreached_lines(report))


def describe_unreached_in(frontier: Frontier) -> list[str]:
    """Return that line for an automatic search. Other processes may have searched, so this takes one more check."""
    from everyway.api.explanation import decide_further

    check, scope = frontier.check, ", at these parameters"
    if frontier.mistakes or frontier.is_interrupted or frontier.stuck_call or not _is_users(check):
        return []
    try:
        if isinstance(check.system, System):
            tried = {kind for combination in frontier.covered for kind in combination.faults}
            budgets = {kind: evolve(getattr(check.system.faults, kind), count=1) for kind in tried}
            check = evolve(check, system=check.system.replace(faults=evolve(check.system.faults, **budgets)))
            scope = ", with up to 1 fault of each kind that was tried"
        check = evolve(check, properties=(), stop_when_decided=False)
        search = decide_further(check, Limits(max_states=MAX_STATES, max_seconds=MAX_SECONDS)).search
    except EverywayError:  # the model may reject this combination of faults
        return []
    return _describe(_measure(check, search.statistics), scope) if search.is_complete else []


def _is_users(check: Check) -> bool:
    is_library = type(model_of(check.system)).__module__.startswith("everyway.")
    return isinstance(check.system, (System, Shared)) and not is_library


def _measure(check: Check, statistics: Statistics) -> tuple[SourceLine, ...]:
    from everyway.counterexamples.conditions.coverage import lines_never_run

    # The reduced search uses a system of its own, and the ranks of MPI share the calls.
    has_made_all_calls = statistics.engine in ("", "diagrams") and statistics.processes <= 1
    return lines_never_run(check.system) if has_made_all_calls else ()


def _describe(lines: tuple[SourceLine, ...], scope: str = "") -> list[str]:
    if not lines:
        return []
    from everyway.counterexamples.trace import cite

    rest = f" and {len(lines) - MAX_LINES} more" if len(lines) > MAX_LINES else ""
    return [f"the {'step' if len(lines) == 1 else 'steps'} at {cite(lines[:MAX_LINES])}{rest}{scope}"]
