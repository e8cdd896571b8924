"""The report of ``everyway history``: its wording, the operations to draw, and its JSON form."""

from typing import Any

from everyway.counterexamples.drawing.timeline import Interval
from everyway.counterexamples.wording.metrics import common_prefix
from everyway.explorer import Outcome
from everyway.invariants.consistency import Operation
from everyway.recorded.histories.check import HistoryReport
from everyway.recorded.histories.edn import to_edn
from everyway.recorded.histories.specifications import READS, RETURN_A_VALUE, TAKE_A_VALUE, process_of
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import counted

SCHEMA = "everyway-history/1"
MAX_ROWS, MAX_UNEXPLAINED, PRECEDING_ROWS = 12, 5, 4
MAX_VALUE_LENGTH = 36


def exit_code(report: HistoryReport) -> int:
    """Return the exit code, as for a check."""
    return exit_code_of(report.outcome, is_interrupted=report.stopped_by == "interrupt")


def headline(report: HistoryReport) -> str:
    """Return the verdict in words."""
    quality = "sequentially consistent" if report.is_sequential else "linearizable"
    if report.outcome is Outcome.UNKNOWN:
        why = "interrupted" if report.stopped_by == "interrupt" else "time limit reached; raise --max-seconds"
        return f"undecided whether {quality}: {why}"
    return quality if report.outcome is Outcome.HOLDS else f"not {quality}"


def summary(report: HistoryReport) -> str:
    """Return what was read and what was ignored."""
    history, counts = report.history, report.history.counts
    keys = f" on {counted(history.keys, 'key')}" if history.keys else ""
    processes = f"{history.processes:,} {'process' if history.processes == 1 else 'processes'}"
    ignored = {"nemesis event": history.nemesis_events, "other log line": history.other_lines}
    return (
        f"{counted(sum(counts.values()), 'operation')} by {processes}{keys}: "
        f"{counts['ok']:,} ok, {counts['fail']:,} failed, {counts['info']:,} indeterminate"
    ) + "".join(f"; {counted(number, what)} ignored" for what, number in ignored.items() if number)


def _abbreviate(value: Any, beside: str = "") -> str:
    """Return a value as short text: its end, or the part where it starts to differ from ``beside``."""
    text = to_edn(value)
    if len(text) <= MAX_VALUE_LENGTH:
        return text
    start = max(0, len(common_prefix(text, beside)) - 10) if beside else len(text) - MAX_VALUE_LENGTH
    end = start + MAX_VALUE_LENGTH
    return ("…" if start else "") + text[start:end] + ("…" if end < len(text) else "")


def describe(operation: Operation, beside: str = "") -> str:
    """Return an operation as text, such as ``read → 3``."""
    call = operation.call
    words = [call.name] if call.key is None else [call.name, _abbreviate(call.key)]
    if call.name in TAKE_A_VALUE:
        words.append(_abbreviate(call.argument))
    if not operation.is_complete:
        words.append("→ ?")
    elif call.name in RETURN_A_VALUE or operation.result is False:
        words.append(f"→ {_abbreviate(operation.result, beside)}")
    return " ".join(words)


def _line(report: HistoryReport, operation: Operation) -> int:
    """Return the line of the completion of an operation that succeeded, or else of its invocation."""
    return report.history.line_at(operation.returned or operation.invoked)


def _unexplained(report: HistoryReport) -> list[Operation]:
    stuck = report.judgement.stuck if report.judgement is not None else ()
    return sorted(stuck, key=lambda one: one.invoked)


def reason(report: HistoryReport) -> str | None:
    """Return a sentence about the violation, if there is one."""
    if report.judgement is None or report.judgement.ok:
        return None
    first, answers = _unexplained(report)[0], report.judgement.answers
    label = describe(first, to_edn(answers[0]) if answers else "")
    text = f"{label} by process {process_of(first.call)} (line {_line(report, first)})"
    if report.is_sequential:
        return (
            f"No order explains all results. The longest valid order found has "
            f"{counted(len(report.judgement.order), 'operation')}, and cannot continue with {text}."
        )
    sentence = f"No order of the operations explains {text}."
    if answers and first.call.name in RETURN_A_VALUE:
        results = " or ".join(sorted({_abbreviate(one, to_edn(first.result)) for one in answers}))
        sentence += f" One valid order of the earlier operations gives {results}."
    return sentence


def nearby_operations(report: HistoryReport) -> list[Operation]:
    """Return the unexplained operations and those most relevant to them, in order of invocation."""
    if report.judgement is None or report.judgement.ok:
        return []
    stuck = _unexplained(report)[:MAX_UNEXPLAINED]
    first = stuck[0]
    by_start = {one.invoked: one for one in report.history.operations}
    order = [by_start[one.invoked] for one in report.judgement.order]
    related = [one for one in by_start.values() if one.call.key == first.call.key]
    earlier = [one for one in related if one.invoked < (first.returned or 0)]
    completed = sorted((one for one in earlier if one.is_complete), key=lambda one: -(one.returned or 0))
    concurrent = [one for one in completed if (one.returned or 0) > first.invoked]
    updates = [
        one for one in reversed(order) if one.call.key == first.call.key and one.call.name not in READS
    ]
    sources = [one for one in reversed(earlier) if first.result is not None and _written(one) == first.result]
    candidates = [
        *stuck,
        *updates[:2],
        *sources[:1],
        *(order[-PRECEDING_ROWS:] if report.is_sequential else ()),
        *sorted(concurrent, key=lambda one: abs((one.returned or 0) - (first.returned or 0))),
        *completed[len(concurrent) :][:PRECEDING_ROWS],
        *[one for one in earlier if not one.is_complete][-2:],
    ]
    return sorted(list(dict.fromkeys(candidates))[:MAX_ROWS], key=lambda one: one.invoked)


def _written(operation: Operation) -> Any:
    return operation.call.argument[1] if operation.call.name == "cas" else operation.call.argument


def intervals(report: HistoryReport) -> list[Interval]:
    """Return the rows of the timeline."""
    stuck = _unexplained(report)
    return [
        Interval(
            _line(report, one), process_of(one.call), describe(one), one.invoked, one.returned, one in stuck
        )
        for one in nearby_operations(report)
    ]


def omissions(report: HistoryReport) -> str:
    """Return a note for a timeline that does not show the whole history; otherwise an empty string."""
    shown, total = len(nearby_operations(report)), sum(report.history.counts.values())
    return f"The timeline shows {shown} of {total:,} operations." if shown < total else ""


def history_as_json(report: HistoryReport) -> dict[str, Any]:
    """Return the report as JSON-serialisable values."""
    history = report.history

    def operation_as_json(one: Operation) -> dict[str, Any]:
        return {
            "process": process_of(one.call),
            "f": one.call.name,
            "key": None if one.call.key is None else to_edn(one.call.key),
            "argument": to_edn(one.call.argument) if one.call.name in TAKE_A_VALUE else None,
            "result": to_edn(one.result) if one.is_complete else None,
            "invoked_line": history.line_at(one.invoked),
            "returned_line": None if one.returned is None else history.line_at(one.returned),
        }

    return {
        "schema": SCHEMA,
        "outcome": report.outcome.value,
        "exit_code": exit_code(report),
        "file": history.file,
        "object": history.object_name,
        "consistency": "sequential" if report.is_sequential else "linearizable",
        "operations": history.counts,
        "processes": history.processes,
        "keys": history.keys,
        "ignored": {"nemesis_events": history.nemesis_events, "other_lines": history.other_lines},
        "notices": [*history.notices, *report.notices],
        "nil_matches_any": report.nil_matches_any,
        "stopped_by": report.stopped_by,
        "seconds": round(report.seconds, 3),
        "reason": reason(report),
        "unexplained": [operation_as_json(one) for one in _unexplained(report)],
        "timeline": [operation_as_json(one) for one in nearby_operations(report)],
    }
