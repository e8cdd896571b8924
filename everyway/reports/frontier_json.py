"""JSON for the automatic search, comparisons and mutation testing; ``docs/reference/json.md`` describes every field."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import asdict

from everyway.answer.answer import answer_of
from everyway.answer.case import case_of
from everyway.answer.shown_breaks import break_to_show
from everyway.explorer.automatic.frontier.frontier import Break, Combination, Frontier, Standing, WiderBound
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.mutation.strength import MutantResult, Strength
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Budget

from .check_json import as_json as report_as_json
from .check_json import trace_as_json
from .exit_codes import exit_code_of
from .frontier_table import Cell, cell, columns
from .frontier_wording import LineKind

if TYPE_CHECKING:
    from everyway.api.compare import Comparison
    from everyway.api.report import Report

SCHEMA = "everyway-frontier/1"
COMPARISON_SCHEMA = "everyway-comparison/1"
STRENGTH_SCHEMA = "everyway-strength/1"
BASE_CHECK_KEYS = (
    "limits",
    "search",
    "is_complete",
    "stopped_by",
    "stopped",
    "verdicts",
    "statistics",
    "findings",
    "growth",
)


def exit_code(frontier: Frontier) -> int:
    """Return the exit code of an automatic search: 0 no bug found, 1 a bug, 3 unknown, 130 interrupted."""
    return exit_code_of(frontier.outcome, is_interrupted=frontier.is_interrupted)


def _wider_as_json(wider: WiderBound) -> dict[str, Any]:
    survives = {kind: "any" if count == ANY else count for kind, count in wider.survives.items()}
    return {"bound": dict(wider.bound.limits), "survives": survives}


def as_json(frontier: Frontier) -> dict[str, Any]:
    """Return a frontier as JSON-serialisable data."""
    answer, asked = answer_of(frontier), frontier.check.as_json()
    return {
        "schema": SCHEMA,
        "model": asked["model"],
        "bounds": asked["bounds"],
        "bound": dict(frontier.bound.limits),
        "exempt": asked["exempt"],
        "outcome": frontier.outcome.value,
        "exit_code": exit_code(frontier),
        "shown": _shown(frontier),
        "is_done": frontier.is_done,
        "ended_by": frontier.ended_by and frontier.ended_by.value,
        "work": round(frontier.work, 3),
        "repair_work": round(frontier.repair_work, 3),
        "known_limits": [
            {"property": one.verdict.property.name, **_break(one)} for one in frontier.known_limits
        ],
        "promises": [_standing(frontier, standing) for standing in frontier.standings],
        "grown": dict(frontier.grown),
        "checks": frontier.checks,
        "states": frontier.states,
        "seconds": round(frontier.seconds, 3),
        "notices": answer.notice_texts(is_verbose=True),
        "assumptions": answer.assumptions(is_verbose=True),
        "advice": answer.advice(),
        "promise_scope": frontier.check.promise_scope,
        "overall_findings": [asdict(finding) for finding in frontier.findings],
        "cannot_occur": dict(frontier.impossible),
        "not_tried": list(frontier.not_tried),
        "skipped_faults": list(frontier.skipped_faults),
        "quick": frontier.is_quick,
        "covered": [_combination(one) for one in frontier.covered],
        "not_covered": [_combination(one) for one in frontier.not_covered],
    }


def _shown(frontier: Frontier) -> dict[str, Any] | None:
    found = break_to_show(frontier)
    if found is None or (trace := case_of(found).run()) is None:
        return None
    return {"property": found.verdict.property.name, "mark": trace.mark, **_combination(found.combination)}


def base_check_as_json(report: Report) -> dict[str, Any]:
    """Return the fields that the JSON of a frontier takes from the base check, the one with the default bounds."""
    values = report_as_json(report)
    return {key: values[key] for key in BASE_CHECK_KEYS}


def comparison_as_json(comparison: Comparison) -> dict[str, Any]:
    """Return a comparison as JSON-serialisable data."""
    return {
        "schema": COMPARISON_SCHEMA,
        "models": list(comparison.names),
        "differences": [
            {
                "property": one.promise,
                "broken_in": comparison.names[one.breaker],
                "breaker": one.breaker,
                "broken_by": _break(one.broken),
                "is_stall": one.is_stall,
                "states_of_other": one.states,
                "bound_of_other": dict(one.bound.limits),
                "parting": one.parting and {"step": one.parting.step, "instead": one.parting.instead},
            }
            for one in comparison.differences
        ],
        "alike": list(comparison.alike),
        "undecided": list(comparison.undecided),
        "frontiers": [as_json(frontier) for frontier in comparison.frontiers],
    }


def _standing(frontier: Frontier, standing: Standing) -> dict[str, Any]:
    is_possible = standing.property.kind is PropertyKind.POSSIBLE
    cells = {} if is_possible else {kind: cell(standing, kind) for kind in columns(frontier)}
    number, kinds = standing.any_of
    unconfirmed = None if standing.unconfirmed is None else case_of(standing.unconfirmed).counterexample()
    return {
        "property": standing.property.name,
        "kind": standing.property.kind.value,
        "promise": standing.property.promise,
        "outcome": standing.outcome.value,
        "boundary_note": standing.boundary_note or None,
        "waits": standing.waits.value,
        "worst_case": None if standing.worst_case is None else standing.worst_case.as_json(),
        "wider": None if standing.wider is None else _wider_as_json(standing.wider),
        "unconfirmed_run": None if unconfirmed is None else trace_as_json(unconfirmed),
        "has_known_limit": bool(standing.known_limits),
        "broken_by": [_break(one) for one in standing.breaks],
        "survives": [_combination(one) for one in standing.survived],
        "survives_any": {"number": number, "of": list(kinds)},
        "survives_unlimited": [list(together) for together in standing.budgets.unlimited()],
        "by_fault": {kind: _cell(known) for kind, known in cells.items()},
        "with_fair_repairs": None
        if standing.with_repairs is None
        else _standing(frontier, standing.with_repairs),
        "broken_despite_repairs": None
        if standing.despite_repairs is None
        else _break(standing.despite_repairs),
        "undecided_faults": [kind for kind, known in cells.items() if known.is_open],
        "sizes": [asdict(size) for size in standing.sizes],
        "needs_faults": None if standing.needs is None else _limits(standing.needs),
    }


def _cell(found: Cell) -> dict[str, Any]:
    if found.is_excluded:
        return {"survives": 0, "is_excluded": True}
    if found.stalls_at:
        return {"survives": found.number, "stalls_at": found.stalls_at}
    is_broken = found.kind in (LineKind.BUG, LineKind.KNOWN_LIMIT)
    return {"broken_by" if is_broken else "survives": Budget(found.number).limit}


def _limits(combination: Combination) -> dict[str, int | str]:
    return {kind: Budget(count).limit for kind, count in combination.faults.items()}


def _break(found: Break) -> dict[str, Any]:
    trace = case_of(found).counterexample()
    return {
        **_combination(found.combination),
        "is_mistake": found.is_mistake,
        "length": found.length,
        "reason": trace.sentence if trace is not None else None,
        "trace": trace_as_json(trace) if trace is not None else None,
    }


def _combination(combination: Combination) -> dict[str, Any]:
    values = {"faults": dict(combination.faults), "parameters": dict(combination.parameters)}
    return values if combination.copies is None else {**values, "copies": combination.copies}


def strength_as_json(found: Strength) -> dict[str, Any]:
    """Return the result of mutation testing as JSON-serialisable data."""
    return {
        "schema": STRENGTH_SCHEMA,
        "model": found.check.as_json()["model"],
        "noticed": len(found.noticed),
        "unnoticed": len(found.unnoticed),
        "left": found.left,
        "broken_anyway": list(found.broken),
        "assumptions": list(found.assumptions),
        "seconds": round(found.seconds, 3),
        "mutants": [_attempt(one) for one in found.attempts],
    }


def _attempt(one: MutantResult) -> dict[str, Any]:
    return {
        "change": one.words,
        "method": one.method,
        "place": one.place,
        "noticed_by": one.noticed_by or None,
        **_combination(one.combination or Combination({})),
        "length": one.length,
        "run": [*one.difference.steps, one.difference.words] if one.difference is not None else None,
    }
