"""The page with all findings of ``pytest --races``."""

from collections.abc import Iterable, Sequence

from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.document import html_page
from everyway.counterexamples.drawing.theme import in_page_colours
from everyway.counterexamples.page import page_style
from everyway.live.pictures.svg import requests_to_svg

from ..counterexample import make_trace
from ..events import ScheduleFailure
from ..scenario import Scenario
from .anomalies import ACTORS
from .report import CAVEAT, Cause, RaceReport

_STYLE = """
body { max-width: 1100px; margin: 0 auto; padding: 28px }
h2 { font-size: 19px; margin: 0 0 6px; overflow-wrap: anywhere }
section { margin-top: 28px; padding-top: 20px; border-top: 1px solid var(--line) }
section p, summary { margin-top: 8px; overflow-wrap: anywhere }
summary { cursor: pointer; color: var(--accent) }
a { color: var(--accent) }
pre { padding: 8px 10px; border-radius: 8px; background: var(--card); white-space: pre-wrap; overflow-wrap: anywhere }
figure { margin: 12px 0; overflow-x: auto }
figure svg { width: 100%; min-width: 720px; height: auto }
table { width: 100%; margin-top: 16px; border-collapse: collapse; font-size: 14px }
th, td { padding: 5px 12px 5px 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top }
td { overflow-wrap: break-word }
td a { white-space: nowrap }
th { color: var(--soft) }"""


def races_page(report: RaceReport) -> str:
    """Return the report as self-contained HTML."""
    title = "No request was raced" if report.error else "Findings of pytest --races"
    causes = list(enumerate(sorted(report.causes, key=lambda one: one.accepted is not None), 1))
    index = [
        [
            f'<a href="#finding-{number}">{number}. {one.finding.harm.heading}</a>'
            + " (accepted)" * (one.accepted is not None),
            *map(escaped, (one.race.name, one.finding.table, ", ".join(one.finding.lines))),
        ]
        for number, one in causes
    ]
    not_raced = [map(escaped, (one.name, one.reason, one.test)) for one in report.not_raced]
    raced = [map(escaped, (one.name, str(one.schedules), ", ".join(one.masked))) for one in report.raced]
    body = [
        f'<h1>{title}</h1><p class="promise">{escaped(report.error or f"{report.totals} {CAVEAT}")}</p>',
        _table(["Finding", "Requests", "Table", "Lines"], index),
        *(_section(number, one) for number, one in causes),
        f"<section><h2>Not raced</h2>{_table(['Requests', 'Reason', 'Test'], not_raced)}</section>"
        * bool(not_raced),
        f"<section><h2>Raced</h2>{_table(['Requests', 'Schedules', 'Masked'], raced)}</section>"
        * bool(raced),
    ]
    return html_page(f"{title} – everyway", page_style() + _STYLE, "\n".join(body))


def _table(heads: Sequence[str], rows: Sequence[Iterable[str]]) -> str:
    lines = [
        "".join(f"<th>{one}</th>" for one in heads),
        *("".join(f"<td>{one}</td>" for one in row) for row in rows),
    ]
    return f"<table>{''.join(f'<tr>{line}</tr>' for line in lines)}</table>" if rows else ""


def _section(number: int, cause: Cause) -> str:
    finding, log = cause.finding, cause.log
    scenario = Scenario.of(dict.fromkeys(ACTORS, lambda: None), None, {}, {})
    trace = make_trace(scenario, finding.steps, ScheduleFailure("check", finding.outcome), log)
    svg = requests_to_svg(trace, log, "light", is_folded=True, has_heading=False)
    paragraphs = {
        "Accepted": cause.accepted,
        log.conflict: f"{log.description} {log.experiment}",
        "Remedy": finding.remedy,
        "Also in": ", ".join(cause.other_races),
        "Further damage": "; ".join(cause.further_damage),
    }
    statements = "\n".join(
        f"{one.number}  {one.actor}  {one.source}\n    {one.full_request}" for one in log.steps
    )
    return (
        f'<section id="finding-{number}"><h2>{number}. {escaped(cause.title)}</h2><p>{escaped(cause.outcome)}</p>'
        + "".join(
            f"<p><b>{escaped(name)}:</b> {escaped(text)}</p>" for name, text in paragraphs.items() if text
        )
        + f"<figure>{in_page_colours(svg)}</figure>"
        + f"<pre>{escaped(cause.command)}</pre>"
        + f"<details><summary>Every statement</summary><pre>{escaped(statements)}</pre></details></section>"
    )
