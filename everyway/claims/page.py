"""Renders judged claims as a self-contained HTML page, and as JSON."""

import base64
from collections.abc import Iterator, Sequence
from typing import Any

import attrs

from everyway.claims import SYSTEMS, Ruling
from everyway.counterexamples.drawing.canvas import escaped as escape
from everyway.counterexamples.drawing.document import document
from everyway.support.naming import counted

from .deciding import Decision, Judgement

SCHEMA = "everyway-claims/1"

_STYLE = """
body { max-width: 68rem } h1 { font-size: 1.6rem } h2 { margin-top: 2.5rem; border-bottom: 1px solid var(--line) }
nav a { margin-right: .9rem; display: inline-block } a { color: inherit }
article { border: 1px solid var(--line); border-radius: 12px; padding: .8rem 1rem; margin: 1rem 0 }
article h3 { margin: 0; font-size: 1rem; display: flex; gap: .8rem; align-items: baseline; flex-wrap: wrap }
article > p { margin: .4rem 0 } .good { color: var(--success) }
.ruling { border: 1px solid var(--line); border-radius: 1rem; padding: 0 .6rem; font-weight: normal; font-size: .85rem }
table { border-collapse: collapse; table-layout: fixed; width: 100%; font-size: .88rem }
th:nth-child(1) { width: 52% } th:nth-child(3) { width: 5rem } th:nth-child(4) { width: 3rem }
th { text-align: left; color: var(--soft); font-weight: normal }
th, td { padding: .25rem .6rem .25rem 0; border-top: 1px solid var(--line); vertical-align: top }
td.number, th.number { text-align: right; font-variant-numeric: tabular-nums }
@media (max-width: 700px) {
  body { margin: 1rem auto } article { padding: .6rem .8rem }
  tr:first-child { display: none } tr { display: block; border-top: 1px solid var(--line); padding: .3rem 0 }
  td { display: block; border: 0; padding: .05rem 0 } td.number { display: inline-block; color: var(--soft) }
  td.number:not(:empty)::after { content: " " attr(data-of); } td.number + td.number { margin-left: .8rem }
}
"""


_TONES = {Ruling.TRUE: "good", Ruling.POSSIBLE: "good", Ruling.FALSE: "bad"}


def as_html(judged: Sequence[Judgement]) -> str:
    """Return an HTML page with every claim, its cases, and their diagrams if any were drawn."""
    merged: dict[str, list[Judgement]] = {}
    for judgement in judged:
        merged.setdefault(judgement.claim.system, []).append(judgement)
    links = "".join(f'<a href="#{escape(system)}">{escape(_heading(system))}</a>' for system in merged)
    return document(
        "Commonly taught claims",
        _STYLE,
        [
            "<h1>Commonly taught claims, checked</h1>",
            f"<p>{escape(_summary(judged))}</p>",
            '<p class="soft">Each claim is true, false, or true under an assumption that it omits. Below it '
            "are the results of its checks. Names in parentheses are model variants, most of which have a "
            "bug. Every counterexample and every witness opens as a diagram.</p>",
            f"<nav>{links}</nav>",
            *(line for system, members in merged.items() for line in _section(system, members)),
        ],
    )


def as_json(judged: Sequence[Judgement], *, is_whole: bool = True) -> dict[str, Any]:
    """Return judged claims as a JSON-serializable value."""
    return {
        "schema": SCHEMA,
        "is_complete": is_whole,
        "is_as_expected": all(judgement.is_met for judgement in judged),
        "claims": [
            {
                "id": judgement.claim.id,
                "line": judgement.claim.line,
                "words": judgement.claim.words or judgement.claim.sentence,
                "sentence": judgement.claim.sentence,
                "ruling": judgement.claim.ruling.value,
                "why": judgement.claim.why,
                "reference": judgement.claim.reference or None,
                "is_as_expected": judgement.is_met,
                "cases": [_case_values(decision) for decision in judgement.decisions],
            }
            for judgement in judged
        ],
    }


def _case_values(decision: Decision) -> dict[str, Any]:
    values = attrs.asdict(decision, filter=lambda field, _: field.name not in ("picture", "conditions"))
    for name in ("words", "subject", "property", "bounds", "sentence"):
        values[name] = values[name] or None
    return {**values, "seconds": round(decision.seconds, 3)}


def _heading(system: str) -> str:
    return SYSTEMS.get(system, system)


def _summary(judged: Sequence[Judgement]) -> str:
    cases = sum(len(judgement.decisions) for judgement in judged)
    states = sum(judgement.states for judgement in judged)
    missed = sum(not judgement.is_met for judgement in judged)
    result = f"{counted(missed, 'claim')} not as expected" if missed else "all as expected"
    return f"{counted(len(judged), 'claim')} in {counted(cases, 'case')}, {counted(states, 'state')} visited; {result}."


def _section(system: str, members: Sequence[Judgement]) -> Iterator[str]:
    yield f'<section><h2 id="{escape(system)}">{escape(_heading(system))}</h2>'
    for judgement in members:
        yield from _article(judgement)
    yield "</section>"


def _article(judgement: Judgement) -> Iterator[str]:
    claim = judgement.claim
    yield f'<article id="{escape(claim.id)}">'
    yield (
        f'<h3><span class="ruling {_TONES.get(claim.ruling, "")}">{escape(claim.ruling.value)}</span>'
        f"{escape(claim.sentence)}</h3>"
    )
    reference = f" ({escape(claim.reference)})" if claim.reference else ""
    yield f"<p>{escape(claim.why)}{reference}</p>"
    yield f'<p class="soft"><code>{escape(claim.id)}</code></p>'
    if judgement.decisions:
        yield "<table><tr><th>result</th><th>bounds</th>"
        yield "<th class=number>states</th><th class=number>steps</th></tr>"
        for decision in judgement.decisions:
            yield from _row(decision)
        yield "</table>"
    yield "</article>"


def _row(decision: Decision) -> Iterator[str]:
    found = escape(decision.statement)
    if decision.property and decision.words:
        found += f'<br><span class="soft">{escape(decision.words)}</span>'
    if not decision.is_met:
        steps = "" if decision.expected_steps is None else f" in {decision.expected_steps} steps"
        found += f'<br><span class="bad">✗ expected: {escape(decision.expected)}{steps}</span>'
    _, _, parameters = decision.subject.partition(", ")
    bounds = "; ".join(filter(None, [parameters, decision.conditions]))
    states = f"{decision.states:,}" if decision.states else ""
    steps = "" if decision.steps is None else str(decision.steps)
    yield (
        f'<tr><td>{found}</td><td class="soft">{escape(bounds)}</td>'
        f'<td class="number" data-of="states">{states}</td>'
        f'<td class="number" data-of="steps">{steps}</td></tr>'
    )
    if decision.picture:
        # Embed the SVG as an image, so that the ids and styles of different diagrams do not collide.
        data = base64.b64encode(decision.picture.encode()).decode()
        yield (
            f"<tr><td colspan=4><details><summary>{escape(decision.sentence) or 'diagram'}</summary>"
            f'<div class="picture" tabindex="0"><img loading="lazy" alt="Diagram of the run" '
            f'src="data:image/svg+xml;base64,{data}"></div></details></td></tr>'
        )
