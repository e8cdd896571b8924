"""Reports as short JSON, for programs that read every word; ``docs/programs.md`` describes it."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.check import Report
from everyway.cli.summary import describe_verdict, subject, violations
from everyway.explorer import Finding, Outcome
from everyway.explorer.vacuity import assumptions, notices
from everyway.language.naming import shown
from everyway.language.printable import printable

from .check_json import exit_code

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace, TraceStep
    from everyway.explorer.frontier.frontier import Frontier
    from everyway.explorer.mutation.strength import Strength

SCHEMA = "everyway-brief/1"
_RUNS = 2
"""So many runs are told; of further violations only the reason."""
_STEPS = 20
"""Of a longer run the first and the last steps are told."""
_LINES = 8
"""The most lines of any other list."""
_WIDTH = 120
"""The most characters of a line."""


def report_in_brief(report: Report, model: Sequence[str]) -> dict[str, Any]:
    """Return what matters of a report; ``model`` are the words that name it on the command line."""
    drawn = violations(report)
    told = {name for _, names in drawn for name in names}
    broken = [
        {
            "promises": names,
            **_run(report.trace(verdict), number < _RUNS),
            **_explained(report, verdict, number),
        }
        for number, (verdict, names) in enumerate(drawn)
    ]
    broken += [
        {"promises": [one.property.name], "reason": describe_verdict(report, one)}
        for one in report.verdicts
        if one.outcome is Outcome.VIOLATED and one.property.name not in told
    ]
    return _without_empty(
        {
            "schema": SCHEMA,
            "outcome": report.outcome.value,
            "exit_code": exit_code(report),
            "assumptions": _whole(report.assumptions),
            "strict": "the check fails because of never_happened" if report.fails_on_notices else None,
            "checked": _cut(f"{subject(report.system)}; {report.check.bounds}", 2 * _WIDTH),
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


def frontier_in_brief(frontier: Frontier, model: Sequence[str], worth: Strength | None) -> dict[str, Any]:
    """Return what matters of a climb."""
    from everyway.api.frontier import trace_of
    from everyway.cli.frontier import commands, describe_standing, extent_sections, impossible_faults

    from .frontier_json import exit_code as of_climb

    extent, noticed = extent_sections(frontier), None
    if worth is not None and (tried := len(worth.noticed) + len(worth.unnoticed)):
        noticed = f"{len(worth.noticed)} of {tried} put into the code"
    traces = [trace_of(one) for one in frontier.mistakes[:1]]
    return _without_empty(
        {
            "schema": SCHEMA,
            "outcome": frontier.outcome.value,
            "exit_code": of_climb(frontier),
            "assumptions": _whole(assumptions(frontier.findings)),
            "strict": "the check fails because of its notices" if frontier.fails_on_notices else None,
            "checked": _cut(f"{subject(frontier.check.system)}, with ever more faults", 2 * _WIDTH),
            "states": frontier.states,
            "promises": {
                one.property.name: _cut(
                    "; ".join(line.rstrip(".") for line, _ in describe_standing(frontier, one)), 2 * _WIDTH
                )
                for one in frontier.standings
            },
            "first_mistake": next((_run(trace, True) for trace in traces if trace is not None), None),
            "mistakes_noticed": noticed,
            "cannot_occur": _some(impossible_faults(frontier), 3 * _WIDTH),
            "covered": _cut(" ".join(extent.get("covered", ())), 2 * _WIDTH),
            "not_covered": _cut(" ".join(extent.get("next", ())).removeprefix("not covered: "), 2 * _WIDTH),
            "notices": _some(frontier.notices, 3 * _WIDTH),
            "next": [f"{command} --brief" for command in commands(frontier, model)],
        }
    )


def strength_in_brief(found: Strength) -> dict[str, Any]:
    """Return which mistakes no promise notices, each with what else happens than before."""
    return _without_empty(
        {
            "schema": SCHEMA,
            "outcome": "done",
            "exit_code": 0,
            "checked": subject(found.check.system),
            "noticed": len(found.noticed),
            "unnoticed": [
                {
                    "change": f"{one.method} {one.words} ({one.place})",
                    "then": None if one.difference is None else _cut(one.difference.words),
                }
                for one in found.unnoticed[:_LINES]
            ],
            "more_unnoticed": max(0, len(found.unnoticed) - _LINES),
            "broken_anyway": list(found.broken),
            "not_tried": found.left,
        }
    )


def _run(trace: Trace, is_told: bool) -> dict[str, Any]:
    steps = [f"{step.number} {_cut(_told(step))}" for step in trace.steps]
    if len(steps) > _STEPS:
        steps[_STEPS // 3 : _STEPS // 3 - _STEPS] = [f"... {len(steps) - _STEPS} steps are left out ..."]
    return {
        "reason": _cut(trace.sentence, 2 * _WIDTH),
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
    if number >= _RUNS:
        return {}
    trace = report.trace(verdict)
    facts = report.explanation(verdict, trace).facts(trace)
    return {lead.replace(" ", "_"): _some(lines) for lead, lines in facts}


def _next(report: Report, model: Sequence[str]) -> Iterator[str]:
    """Yield commands that tell more."""
    if report.outcome is Outcome.UNKNOWN and report.check.search == "walks":
        yield shlex.join(["everyway", "check", *model, "--brief"])
    elif report.outcome is Outcome.UNKNOWN:
        yield "make the model smaller, or raise the limit that stopped the search"
    elif report.outcome is Outcome.HOLDS and model:
        yield shlex.join(["everyway", "check", *model, "--brief"])
        yield shlex.join(["everyway", "strength", *model, "--brief"])


def _whole(findings: Iterable[Finding]) -> list[str]:
    """Return findings without shortening any or leaving any out."""
    return [printable(finding.text) for finding in findings]


def _never_happened(findings: Sequence[Finding]) -> list[str]:
    """Return the first notices, then what the protocol expects to be unused. Their advice is not cut off."""
    texts = _whole(dict.fromkeys([*notices(findings), *(one for one in findings if not one.is_assumption)]))
    return _some(texts, 3 * _WIDTH)


def _some(lines: Sequence[str], width: int = _WIDTH) -> list[str]:
    more = [f"... and {len(lines) - _LINES} more"] if len(lines) > _LINES else []
    return [_cut(line, width) for line in lines[:_LINES]] + more


def _cut(text: str, width: int = _WIDTH) -> str:
    text = printable(text)
    return text if len(text) <= width else f"{text[: width - 3]}..."


def _without_empty(values: dict[str, Any]) -> dict[str, Any]:
    """Leave out what says nothing; in lists of objects, too."""
    kept = {}
    for name, value in values.items():
        if isinstance(value, dict):
            value = _without_empty(value)
        elif isinstance(value, list):
            value = [_without_empty(one) if isinstance(one, dict) else one for one in value]
        if value not in (None, [], {}, "") and not (value == 0 and name != "exit_code"):
            kept[name] = value
    return kept
