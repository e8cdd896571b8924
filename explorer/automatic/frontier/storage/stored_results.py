"""Converts the result of a check to and from its line in a journal, which has no runs."""

from collections.abc import Iterator, Mapping
from fractions import Fraction
from typing import Any

from attrs import asdict, evolve, fields_dict, filters

from everyway.explorer.automatic.frontier.checks.coverage import Coverage
from everyway.explorer.automatic.frontier.checks.result import AttemptResult, CheckResult, named
from everyway.explorer.automatic.frontier.checks.work import Effort
from everyway.explorer.growth.parts import GrowingPart, Growth
from everyway.explorer.verdict import EarlyHeal, Outcome, Unconfirmed, UndecidedBy, Verdict, Waits, WorstCase
from everyway.language.semantics.bound import Bound

_OMITTED_FIELDS = (
    "verdicts",
    "inputs",
    "stuck_call",
    "cpu_seconds",
    "difference",
    "obstacles",
    "code_states",
)


def is_storable(result: CheckResult) -> bool:
    """Return whether a line can hold all that a result says. A check with a violation must run again."""
    found = (verdict.unconfirmed.verdict if verdict.unconfirmed else verdict for verdict in result.verdicts)
    has_violation = any(verdict.outcome is Outcome.VIOLATED for verdict in found)
    return not (has_violation or result.difference or result.obstacles or isinstance(result, AttemptResult))


def to_stored(result: CheckResult) -> dict[str, Any]:
    """Return a result as JSON values."""
    verdicts = {verdict.property.name: verdict for verdict in result.verdicts}
    return asdict(result, filter=filters.exclude(*_OMITTED_FIELDS)) | {
        "held": sorted(result.held),
        "broken": {},
        "needs_copies": {name: verdict.why for name, verdict in verdicts.items() if verdict.unconfirmed},
        "boundary_notes": {
            name: verdict.why for name, verdict in verdicts.items() if verdict.rests_on_boundary
        },
        "waits": {
            name: [verdict.waits.value, dict(verdict.followed_to.limits)]
            for name, verdict in verdicts.items()
            if verdict.rests_on_boundary
        },
        "undecided_by": {name: one.undecided_by.value for name, one in verdicts.items() if one.undecided_by},
        "early_heals": {
            name: [dict(heal.within.limits), heal.is_narrowed, heal.is_drained]
            for name, verdict in verdicts.items()
            if (heal := verdict.early_heal)
        },
        "worst_cases": {
            name: [str(worst.seconds), worst.is_exact]
            for name, verdict in verdicts.items()
            if (worst := verdict.worst_case)
        },
    }


def from_stored(stored: Mapping[str, Any]) -> CheckResult:
    """Return the result in a line of any format."""
    values = _present_fields(CheckResult, stored)
    values["verdicts"] = _verdicts(stored)
    values["effort"] = Effort(**_present_fields(Effort, values.get("effort", {})))
    values["irreducible"] = frozenset(values.get("irreducible", ()))
    values["parts_read"] = {
        name: frozenset(parts) for name, parts in dict(values.get("parts_read", {})).items()
    }
    for name, kind in (("coverage", Coverage), ("growth", Growth)):
        if values.get(name) is not None:
            values[name] = kind(**values[name])
    if (growth := values.get("growth")) is not None:
        parts = (GrowingPart(part["name"], tuple(part["sizes"])) for part in growth.parts)
        values["growth"] = evolve(growth, parts=tuple(parts))
    return CheckResult(**values)


def _present_fields(kind: type, stored: Mapping[str, Any]) -> dict[str, Any]:
    """Older formats also have counts of work for each engine, and ``harmless`` faults, which are decided again."""
    return {name: stored[name] for name in fields_dict(kind) if name in stored}


def _verdicts(stored: Mapping[str, Any]) -> Iterator[Verdict]:
    held, notes, doubts = stored["held"], stored.get("boundary_notes", {}), stored.get("needs_copies", {})
    for name, why in {**dict.fromkeys(held, ""), **notes, **doubts}.items():
        # A line has neither the run of a doubt nor its bound. The search knows the bound from the configuration.
        doubt = Unconfirmed(Verdict(named(name), Outcome.UNKNOWN), copies=0) if name in doubts else None
        outcome = Outcome.HOLDS if name in held else Outcome.UNKNOWN
        verdict = Verdict(named(name), outcome, why=why, unconfirmed=doubt, rests_on_boundary=name in notes)
        if name in stored.get("waits", {}):
            waits, limits = stored["waits"][name]
            verdict = evolve(verdict, waits=Waits(waits), followed_to=Bound.parse(limits))
        if name in stored.get("undecided_by", {}):
            verdict = evolve(verdict, undecided_by=UndecidedBy(stored["undecided_by"][name]))
        if name in stored.get("early_heals", {}):
            limits, *flags = stored["early_heals"][name]
            verdict = evolve(verdict, early_heal=EarlyHeal(Bound.parse(limits), *flags))
        if name in stored.get("worst_cases", {}):
            seconds, is_exact = stored["worst_cases"][name]
            verdict = evolve(verdict, worst_case=WorstCase(Fraction(seconds), is_exact))
        yield verdict
