"""The run page of a run against real servers: its diagram, and a panel with the details of the selected step."""

import re
from importlib import resources

from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.document import INLINE_SCRIPTS, html_page
from everyway.counterexamples.drawing.theme import in_page_colours
from everyway.counterexamples.page import page_style
from everyway.counterexamples.trace import Trace

from .log import RequestLog, RequestStep
from .svg import requests_to_svg

_STYLE = """
#run { overflow-x: auto }
#run svg { width: 100%; min-width: 720px; height: auto }
[data-step] { cursor: pointer }
[data-step]:hover .ground { fill: var(--hover) }
[data-step].now .ground { fill: var(--chosen) }
#detail pre { margin: 0; padding: 8px 10px; border-radius: 8px; background: var(--card); white-space: pre-wrap;
  overflow-wrap: anywhere }
header .promise { color: var(--ink) }
"""


def requests_page(trace: Trace, log: RequestLog) -> str:
    """Return the page as self-contained HTML."""

    def picture(*, is_folded: bool) -> str:
        svg = requests_to_svg(trace, log, "light", is_folded=is_folded, has_heading=False)
        return in_page_colours(svg)

    title = log.conflict or trace.title
    notes = (log.experiment, trace.title if log.conflict else "", *log.notes)
    parts = {
        "TITLE": escaped(title),
        "DESCRIPTION": escaped(log.description or trace.promise),
        "NOTES": "".join(f'<p class="note">{escaped(note)}</p>' for note in notes if note),
        "SUMMARY": escaped(f"{trace.subject} · {trace.summary}"),
        "FOLDED": picture(is_folded=True),
        "UNFOLDED": picture(is_folded=False) if log.folds else "",
        "PANELS": "\n".join(_panel(step, log) for step in log.steps),
        "SELECTED": str(log.cause or max(log.conflicting, default=len(log.steps))),
    }
    page = resources.files(__package__).joinpath("page.html").read_text(encoding="utf-8")
    body = re.sub(rf"\b({'|'.join(parts)})\b", lambda name: parts[name[0]], page)
    return html_page(f"{title} – everyway", page_style() + _STYLE, body, allowed=[INLINE_SCRIPTS])


def _panel(step: RequestStep, log: RequestLog) -> str:
    heading = " → ".join(filter(None, (step.actor or "The clock", step.server)))
    parts = [f"<h2>{escaped(heading)}</h2>"]
    if step.number in log.conflicting:
        role = "The cause" if step.number == log.cause else "Part"
        parts.append(
            f'<p class="fate bad">{role} of the {escaped(log.conflict[0].lower() + log.conflict[1:])}</p>'
        )
    sections = {
        "Request" if step.server else "What happens": [step.full_request],
        "Answer": [step.full_answer],
        "Stack, innermost call last": step.stack or [step.source],
    }
    for name, texts in sections.items():
        if lines := [escaped(line) for text in texts for line in text.splitlines()]:
            parts += [f"<h3>{name}</h3>", "<pre>" + "\n".join(lines) + "</pre>"]
    return f"<section hidden>{''.join(parts)}</section>"
