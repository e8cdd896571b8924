"""The run page of a run against real servers: its diagram, and a panel with the details of the selected step."""

from __future__ import annotations

import re
from importlib import resources

from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.theme import page_colours
from everyway.counterexamples.trace import Trace

from .log import RequestLog, RequestStep
from .svg import requests_to_svg


def requests_page(trace: Trace, log: RequestLog) -> str:
    """Return the page as self-contained HTML."""
    style = resources.files("everyway.counterexamples.page").joinpath("style.css").read_text(encoding="utf-8")

    def picture(*, is_folded: bool) -> str:
        svg = requests_to_svg(trace, log, "auto", is_folded=is_folded, has_heading=False)
        return re.sub(r"<(style|defs)>.*?</\1>", "", svg)  # the page defines the colours

    notes = (trace.title if log.conflict else "", *log.notes)
    parts = {
        "TITLE": escaped(log.conflict or trace.title),
        "STYLE": f"{page_colours()}\n{style}",
        "DESCRIPTION": escaped(log.description or trace.promise),
        "NOTES": "".join(f'<p class="note">{escaped(note)}</p>' for note in notes if note),
        "SUMMARY": escaped(f"{trace.subject} · {trace.summary}"),
        "FOLDED": picture(is_folded=True),
        "UNFOLDED": picture(is_folded=False) if log.folds else "",
        "PANELS": "\n".join(_panel(step, log) for step in log.steps),
        "SELECTED": str(log.culprit or max(log.conflicting, default=len(log.steps))),
    }
    page = resources.files(__package__).joinpath("page.html").read_text(encoding="utf-8")
    return re.sub(rf"\b({'|'.join(parts)})\b", lambda name: parts[name[0]], page)


def _panel(step: RequestStep, log: RequestLog) -> str:
    heading = " → ".join(filter(None, (step.actor or "The clock", step.server)))
    parts = [f"<h2>{escaped(heading)}</h2>"]
    if step.number in log.conflicting:
        role = "The cause" if step.number == log.culprit else "Part"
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
