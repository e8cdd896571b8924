"""Reports as short JSON, for programs that read every word; ``docs/programs.md`` describes it."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.report import Report
from everyway.explorer import Finding, Outcome
from everyway.explorer.vacuity import notices
from everyway.language.naming import shown
from everyway.language.printable import printable

from .check_json import exit_code
from .wording import describe_verdict, subject, violations

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace, TraceStep

SCHEMA = "everyway-brief/1"
MAX_RUNS = 2
"""So many runs are told; of further violations only the reason."""
MAX_STEPS = 20
"""Of a longer run the first and the last steps are told."""
MAX_LINES = 8
"""The most lines of any other list."""
MAX_WIDTH = 120
"""The most characters of a line."""


def report_in_brief(report: Report, model: Sequence[str]) -> dict[str, Any]:
    """Return what matters of a report; ``model`` are the words that name it on the command line."""
    drawn = violations(report)
    told = {name for _, names in drawn for name in names}
    broken = [
        {
            "promises": names,
            **run_in_brief(report.trace(verdict), number < MAX_RUNS),
            **_explained(report, verdict, number),
        }
        for number, (verdict, names) in enumerate(drawn)
    ]
    broken += [
        {"promises": [one.property.name], "reason": describe_verdict(report, one)}
        for one in report.verdicts
        if one.outcome is Outcome.VIOLATED and one.property.name not in told
    ]
    return without_empty(
        {
            "schema": SCHEMA,
            "outcome": report.outcome.value,
            "exit_code": exit_code(report),
            "assumptions": full_texts(report.assumptions),
            "strict": "the check fails because of never_happened" if report.fails_on_notices else None,
            "checked": truncate(f"{subject(report.system)}; {report.check.bounds}", 2 * MAX_WIDTH),
            "states": report.statistics.states,
            "stopped": None if report.is_complete else report.stopped,
            "grows": str(report.growth) if report.growth else None,
            "violated": broken,
            "unknown": [one.property.name for one in report.verdicts if one.outcome is Outcome.UNKNOWN],
            "holds": [one.property.name for one in report.verdicts if one.outcome is Outcome.HOLDS],
            "never_happened": _never_happened(report.findings),
            "next": list(_next(report, model)),
        }
    )


def run_in_brief(trace: Trace, is_told: bool) -> dict[str, Any]:
    steps = [f"{step.number} {truncate(_told(step))}" for step in trace.steps]
    if len(steps) > MAX_STEPS:
        steps[MAX_STEPS // 3 : MAX_STEPS // 3 - MAX_STEPS] = [
            f"... {len(steps) - MAX_STEPS} steps are left out ..."
        ]
    return {
        "reason": truncate(trace.sentence, 2 * MAX_WIDTH),
        "run": steps if is_told else None,
        "repeats_from_step": trace.loop + 1
        if trace.loop is not None and trace.loop < len(trace.steps)
        else None,
    }


def _told(step: TraceStep) -> str:
    if step.chip:
        return f"{step.text} -> {step.chip}"
    if step.node:  # then its text says what it wrote
        return step.text
    written = [f"{change.field} = {shown(change.after)}" for change in step.changes if not change.where]
    return f"{step.text} ({', '.join(written)})" if written else step.text


def _explained(report: Report, verdict: Any, number: int) -> dict[str, Any]:
    if number >= MAX_RUNS:
        return {}
    trace = report.trace(verdict)
    facts = report.explanation(verdict, trace).facts(trace)
    return {lead.replace(" ", "_"): first_lines(lines) for lead, lines in facts}


def _next(report: Report, model: Sequence[str]) -> Iterator[str]:
    """Yield commands that tell more."""
    if report.outcome is Outcome.UNKNOWN and report.check.search == "walks":
        yield shlex.join(["everyway", "check", *model, "--brief"])
    elif report.outcome is Outcome.UNKNOWN:
        yield "make the model smaller, or raise the limit that stopped the search"
    elif report.outcome is Outcome.HOLDS and model:
        yield shlex.join(["everyway", "check", *model, "--brief"])
        yield shlex.join(["everyway", "strength", *model, "--brief"])


def full_texts(findings: Iterable[Finding]) -> list[str]:
    """Return findings without shortening any or leaving any out."""
    return [printable(finding.text) for finding in findings]


def _never_happened(findings: Sequence[Finding]) -> list[str]:
    """Return the first notices, then what the protocol expects to be unused. Their advice is not cut off."""
    texts = full_texts(
        dict.fromkeys([*notices(findings), *(one for one in findings if not one.is_assumption)])
    )
    return first_lines(texts, 3 * MAX_WIDTH)


def first_lines(lines: Sequence[str], width: int = MAX_WIDTH) -> list[str]:
    more = [f"... and {len(lines) - MAX_LINES} more"] if len(lines) > MAX_LINES else []
    return [truncate(line, width) for line in lines[:MAX_LINES]] + more


def truncate(text: str, width: int = MAX_WIDTH) -> str:
    text = printable(text)
    return text if len(text) <= width else f"{text[: width - 3]}..."


def without_empty(values: dict[str, Any]) -> dict[str, Any]:
    """Leave out what says nothing; in lists of objects, too."""
    kept = {}
    for name, value in values.items():
        if isinstance(value, dict):
            value = without_empty(value)
        elif isinstance(value, list):
            value = [without_empty(one) if isinstance(one, dict) else one for one in value]
        if value not in (None, [], {}, "") and not (value == 0 and name != "exit_code"):
            kept[name] = value
    return kept
