"""The HTML page of an automatic search: a table of the faults that each promise survives, and its counterexamples."""

from __future__ import annotations

import base64
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from everyway.api.frontier import breaks_to_show, report_of, trace_of
from everyway.automatic.frontier.frontier import Break, Combination, Frontier, Standing, plural
from everyway.automatic.frontier.space.axes import ANY
from everyway.automatic.frontier.space.budgets import only
from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.document import document
from everyway.counterexamples.drawing.svg import to_svg
from everyway.explorer import Outcome
from everyway.explorer.control.deadline import try_until
from everyway.explorer.mistakes.vacuity import depends_on_runs
from everyway.invariants.machinery.property import PropertyKind, claim_of
from everyway.support.naming import counted, enumerated

from .frontier_verdict import describe_outcome
from .frontier_wording import (
    LineKind,
    cause,
    describe_goal,
    describe_setting,
    describe_standing,
    exempt_nodes,
    extent_sections,
    impossible_faults,
    survived,
    title_of,
    unstated_exemptions,
    untried_faults,
)
from .run_page import framed
from .wording import PARTIAL_MARK

MAX_FAULTS = 3
"""The table has a column for each number of faults up to this one, and one for any number."""
_COUNTS = (*range(1, MAX_FAULTS + 1), ANY)
_CELLS = {
    "holds": ("✓", "survives"),
    "broken": ("✗", "is broken by"),
    "limit": ("!", "known limit: broken by"),
    "unknown": ("", "undecided:"),
    "unused": ("–", "never occurred:"),
}
"""The mark and the description of each kind of cell."""

_STYLE = """
body { max-width: 60rem } h1 { font-size: 1.5rem; margin-bottom: 0 }
article { border-top: 1px solid var(--line); padding: 1rem 0 } article h2 { font-size: 1.05rem; margin: 0 }
p { margin: .3rem 0 }
table { border-collapse: separate; border-spacing: 3px; margin: .6rem 0 -.2rem -3px }
th { white-space: nowrap; font-weight: normal; font-size: .85rem; text-align: left; padding-right: .6rem }
th { color: var(--soft) }
td, th[scope=col] { text-align: center; padding: 0 }
td { width: 1.9rem; height: 1.5rem; border-radius: 4px; border: 1px solid var(--line) }
tr:first-child td { border: 0; width: auto }
td.holds { color: var(--success); border-color: currentColor }
.limit { color: light-dark(#8a3ab0, #d9a3f5); font-weight: bold } td.limit { border-color: currentColor }
.verdict { font-weight: bold; margin: .6rem 0 }
td.unused { color: var(--soft); border-style: dashed }
td.impossible { color: var(--soft); border-style: dashed; font-size: .85rem; white-space: nowrap; padding: 0 .4rem }
.caveat { border-left: 3px solid var(--soft); padding-left: .6rem; margin: .5rem 0 }
td.broken { color: var(--background); background: var(--fault); border-color: var(--fault) }
.page { width: min(96vw, 90rem); position: relative; left: 50%; transform: translateX(-50%);
  outline: 1px solid var(--line) }
.unseen { position: absolute; clip-path: inset(50%); width: 1px; height: 1px; overflow: hidden }
"""


Runs = Mapping[int, str]
"""The HTML that shows the run of each break, by the ``id`` of the break."""


def draw_runs(frontier: Frontier, must_abort: Callable[[], bool] | None = None) -> Runs:
    """Draw the runs, bugs first, until ``must_abort`` returns true. The first one gets its run page."""
    runs = {}
    leading = [one for one in breaks_to_show(frontier) if one.verdict.path is not None]
    for one in (*leading, *frontier.all_breaks, *frontier.unconfirmed):
        if id(one) in runs:
            continue
        trace = trace_of(one, must_abort)
        if trace is not None and (svg := try_until(math.inf, partial(to_svg, trace, "auto"), must_abort)):
            # Embed it as an image, so that the ids and styles of different diagrams cannot collide.
            data = base64.b64encode(svg.encode()).decode()
            runs[id(one)] = (
                f'<div class="picture" tabindex="0"><img loading="lazy" '
                f'alt="Diagram of the run: {escaped(trace.summary)}" src="data:image/svg+xml;base64,{data}"></div>'
            )
    main = next(iter(leading), None)
    if main is not None and id(main) in runs and not frontier.is_interrupted:
        page = try_until(math.inf, partial(framed, report_of(main)), must_abort)
        if page is not None:
            runs[id(main)] += (
                f'<p>Step through this run, or try other steps:</p><div class="page">{page}</div>'
            )
    return runs


def frontier_page(frontier: Frontier, *, command: str = "", runs: Runs | None = None) -> str:
    """Return the page of a frontier as self-contained HTML.

    Args:
        frontier: the result of the search.
        command: the command line, which is shown at the end of the page.
        runs: the result of ``draw_runs``; by default all runs are drawn.
    """
    runs = draw_runs(frontier) if runs is None else runs
    title = f"What {title_of(frontier)} survives"
    visited = f"{counted(frontier.checks, 'check')}, {counted(frontier.states, 'state')}"
    facts = [describe_setting(frontier), visited, "" if frontier.is_done else "a longer search covers more"]
    verdict = describe_outcome(frontier)
    return document(
        title,
        _STYLE,
        [
            f"<h1>{escaped(title)}</h1>",
            f'<p class="verdict{" bad" if frontier.mistakes else ""}">{escaped(verdict)}</p>',
            f'<p class="soft">{escaped(" · ".join(filter(None, facts)))}</p>',
            '<p class="soft">✓ holds in all states · <span class="bad">✗</span> bug · <span class="limit">!</span> '
            "known limit: broken, but only outside the protocol's assumptions · – that many faults never occurred · "
            "empty: undecided</p>",
            *_caveats(frontier),
            *(line for standings in _group(frontier) for line in _article(frontier, standings, runs)),
            *_extent(frontier),
            f'<p class="soft"><code>{escaped(command)}</code></p>' if command else "",
        ],
        has_scripts=True,
    )


def _caveats(frontier: Frontier) -> Iterator[str]:
    """Yield what the verdicts assume, and what never happened."""
    sections = {
        "Scope": frontier.check.promise_scope,
        "Assumes": [*frontier.assumptions, *unstated_exemptions(frontier)],
        "Faults": [*exempt_nodes(frontier), *impossible_faults(frontier)],
        "Not tried": list(untried_faults(frontier)),
        "Notice": frontier.notices,
    }
    if frontier.fails_on_notices:
        yield '<p class="caveat bad">The check is strict, and fails because of its notices.</p>'
    for label, lines in sections.items():
        yield from (f'<p class="caveat"><b>{label}:</b> {escaped(line)}</p>' for line in lines)


def _extent(frontier: Frontier) -> Iterator[str]:
    sections = extent_sections(frontier)
    lines = [*(f"covered: {line}" for line in sections.get("covered", ())), *sections.get("next", ())]
    if lines:
        yield "<article><h2>Extent of the search</h2>"
        yield from (f"<p>{escaped(line[0].upper() + line[1:])}</p>" for line in lines)
        yield "</article>"


def _group(frontier: Frontier) -> list[list[Standing]]:
    """Return the promises in groups with identical results."""
    found: dict[Any, list[Standing]] = {}
    for standing in frontier.standings:
        cells = [cell_state(standing, kind, count) for kind in frontier.kinds for count in _COUNTS]
        lines = (*describe_standing(frontier, standing), *cells)
        found.setdefault((standing.property.kind is PropertyKind.POSSIBLE, lines), []).append(standing)
    return list(found.values())


def _article(frontier: Frontier, standings: Sequence[Standing], runs: Runs) -> Iterator[str]:
    first, names = standings[0], [claim_of(standing.property) for standing in standings]
    has_limit = first.known_limits and first.outcome is not Outcome.VIOLATED
    label = ' <span class="limit">! known limit</span>' if has_limit else ""
    if limited := frontier.scope_of(first).without_undecided:
        label += f' <span class="soft">{PARTIAL_MARK} {escaped(limited)}</span>'
    elif first.is_partial:
        label += f' <span class="soft">{PARTIAL_MARK} undecided beyond the bound</span>'
    yield f"<article><h2>{escaped(enumerated(names).capitalize())}{label}</h2>"
    for standing in standings:
        if standing.property.promise:
            yield f'<p class="soft">{escaped(standing.property.promise)}</p>'
    if frontier.kinds and first.property.kind is not PropertyKind.POSSIBLE:
        numbers = "".join(f'<th scope="col">{"any" if count == ANY else count}</th>' for count in _COUNTS)
        yield f'<table><caption class="unseen">{escaped(enumerated(names))}, by the number of faults</caption>'
        yield f"<tr><td></td>{numbers}</tr>"
        yield from (_row(frontier, first, kind) for kind in frontier.kinds)
        if first.with_repairs is not None and "partitions" in frontier.kinds:
            yield _row(frontier, first.with_repairs, "partitions", "partitions that heal")
        yield "</table>"
    if first.property.kind is PropertyKind.POSSIBLE:
        words, kind = describe_goal(first)
        style = {LineKind.BUG: ' class="bad"', LineKind.KNOWN_LIMIT: ' class="limit"'}.get(kind, "")
        yield f"<p{style}>{escaped(words)}</p></article>"
        return
    if not first.survived:
        yield from (
            f"<p>{escaped(line)}</p>"
            for line, kind in describe_standing(frontier, first)
            if kind in (LineKind.PLAIN, LineKind.UNDECIDED)
        )
    else:
        yield f"<p>{escaped(survived(first, frontier.kinds))}</p>"
    despite = [] if first.despite_repairs is None else [first.despite_repairs]
    for number, found in enumerate([*first.breaks, *despite]):
        yield from _run(found, runs.get(id(found)), is_open=not number)
    for standing in standings:
        if standing.unconfirmed is not None:
            yield from _run(standing.unconfirmed, runs.get(id(standing.unconfirmed)), is_open=True)
    yield "</article>"


def _row(frontier: Frontier, standing: Standing, kind: str, label: str = "") -> str:
    """Return the row of one kind of fault; that of restarts is about crashes after which the node restarts."""
    labels = {"crashes": "crashes without restart", "restarts": "crashes with restart"}
    if kind in frontier.impossible:
        words = "does not occur alone" if depends_on_runs(frontier.impossible[kind]) else "cannot occur"
        cells = f'<td class="impossible" colspan="{len(_COUNTS)}">{words}</td>'
    elif kind == "crashes" and standing.relies_on_restarts:
        cells = f'<td class="impossible" colspan="{len(_COUNTS)}">assumed away</td>'
    else:
        cells = "".join(_cell(standing.deciding(kind), kind, count) for count in _COUNTS)
    return f'<tr><th scope="row">{label or labels.get(kind) or plural(kind)}</th>{cells}</tr>'


def _cell(standing: Standing, kind: str, count: int) -> str:
    state = cell_state(standing, kind, count)
    mark, words = _CELLS[state]
    text = f"{words} {Combination(only(kind, count)).describe(' without restart')}"
    shown = f'<span aria-hidden="true">{mark}</span><span class="unseen">{text}</span>'
    return f'<td class="{state}" title="{text}">{shown}</td>'


def cell_state(standing: Standing, kind: str, count: int) -> str:
    """Return what is known of a promise in a cell: "holds", "broken", "limit", "unused" or "unknown"."""
    budgets, known = only(kind, count), standing.budgets
    if broken := standing.violations_under(kind, count):
        return "broken" if any(is_bug for _, is_bug in broken) else "limit"
    is_too_many = kind == "crashes" and (known.max_down or ANY) < count < ANY
    if known.survives(budgets) or (known.most(kind) == ANY and not is_too_many):
        return "holds"
    return "unused" if known.holds(budgets) else "unknown"


def _run(found: Break, picture: str | None, *, is_open: bool) -> Iterator[str]:
    lead = "broken " if found.is_mistake else "known limit: broken "
    words = f'<span class="{"bad" if found.is_mistake else "limit"}">{lead}{escaped(cause(found))}</span>'
    if found.verdict.outcome is Outcome.UNKNOWN:
        kind = "a run without progress" if found.verdict.stall else "an unconfirmed run"
        words = escaped(f"undecided: {kind}, with {found.combination.describe()}")
    if picture is None:
        yield f"<p>{words}</p>"
    else:
        yield f"<details{' open' * is_open}><summary>{words}</summary>{picture}</details>"
