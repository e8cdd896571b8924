"""The report of ``everyway explain``: the alternatives to an unmatched line, and its JSON form."""

from typing import Any

from everyway.counterexamples.wording.sentences import told
from everyway.explorer import Outcome
from everyway.recorded.trace_validation import LogReport
from everyway.reports.check_json import trace_as_json
from everyway.reports.exit_codes import exit_code_of

SCHEMA = "everyway-logs/1"


def describe_alternatives(result: LogReport) -> list[str]:
    """Describe the steps that are enabled at the unmatched line, starting with those that have its input."""
    if result.obstacle is None:
        return []
    line = result.obstacle.line
    ways = sorted(result.obstacle.ways, key=lambda way: not line.has_input_of(way[0]))
    return [
        f"{told(action, result.system)}{f', but {mismatch}' if line.has_input_of(action) else ''}"
        for action, mismatch in ways
    ]


def logs_as_json(result: LogReport) -> dict[str, Any]:
    """Return the report as JSON-serialisable values."""
    obstacle = result.obstacle
    return {
        "schema": SCHEMA,
        "model": str(result.system),
        "bounds": result.system.bounds,
        "outcome": {Outcome.HOLDS: "explained", Outcome.VIOLATED: "unexplained"}.get(
            result.outcome, "unknown"
        ),
        "exit_code": exit_code_of(result.outcome),
        "lines": result.lines,
        "explained": result.explained,
        "line": None
        if obstacle is None
        else {"place": obstacle.line.place, "node": obstacle.line.node, "text": obstacle.line.text},
        "instead": describe_alternatives(result),
        "unlogged": list(map(told, result.unlogged())),
        "vague": result.vague,
        "left_out": dict(result.left_out),
        "unreadable": result.reader.unreadable,
        "order_doubts": result.reader.doubts,
        "reached": result.reached(),
        "trace": trace_as_json(result.trace()),
    }
