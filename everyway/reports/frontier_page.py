"""The HTML page of an automatic search: the terminal's table, above the run page of the leading run."""

import base64
import math
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from everyway.answer.advice import recovery_lines
from everyway.answer.answer import answer_of
from everyway.answer.case import case_of
from everyway.answer.shown_breaks import breaks_despite_repairs, breaks_to_show, is_confirmed
from everyway.api.views.captions import short_subject
from everyway.api.views.run_page import page_data
from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.document import INLINE_SCRIPTS, html_page
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.page import page_body, page_style
from everyway.explorer.automatic.frontier.frontier import Break, Combination, Frontier, Standing
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.budgets import only
from everyway.explorer.control.deadline import try_until
from everyway.invariants.machinery.property import claim_of
from everyway.support.naming import counted

from .frontier_scope import scope_sections
from .frontier_table import cell, columns, footnotes, heading, legend, row_mark, rows, title
from .frontier_verdict import describe_outcome
from .frontier_wording import LineKind, cause, describe_standing, undecided_faults
from .wording import KNOWN_LIMIT_MARK, describe_heading

_CLASSES = {
    LineKind.PLAIN: "",
    LineKind.BUG: "bad",
    LineKind.KNOWN_LIMIT: "limit",
    LineKind.UNDECIDED: "soft",
}
_KEY = {LineKind.BUG: "red: a bug", LineKind.KNOWN_LIMIT: "purple: a known limit of the design"}
_LABELS = {"covered": "decided for all promises", "not covered": "undecided for some promise"}
"""A single row of the table may reach further than these lines."""
_LEADING_ID = "head"
"""The element of the run page at which the leading run begins."""
_STYLE = """
.frontier { max-width: 1440px; margin: 0 auto; padding: 18px 28px; border-bottom: 1px solid var(--line);
  display: block; overflow-wrap: anywhere;
  & h1 { font-size: 1.3rem } & h2 { font-size: 1.05rem } & p { margin: .3rem 0 } & .verdict { font-weight: bold }
  & .soft { color: var(--soft) } & .bad { color: var(--fault) } & .limit { color: light-dark(#8a3ab0, #d9a3f5) }
  & :is(.table, .picture) { overflow-x: auto } & table { width: auto; table-layout: auto; font-size: inherit }
  & :is(th, td) { width: auto; white-space: nowrap; text-align: right; padding: .1rem 0 .1rem 1.6rem }
  & th[scope=col] { color: var(--soft); border: 0 } & th:first-child { text-align: left; padding-left: 0 }
  & td[colspan] { text-align: left; white-space: normal; border: 0 } & a { color: inherit }
  & th:first-child, & td[colspan] span { position: sticky; left: 0; background: var(--background) }
  & td[colspan] span { display: block; width: fit-content; max-width: 80vw }
  & :target { scroll-margin-top: .6rem } & :target > summary, & p:target { background: var(--chosen) }
  & .caveat { border-left: 3px solid var(--soft); padding-left: .6rem; margin: .5rem 0 }
  & img { margin: .6rem 0; max-width: max(100%, 44rem); height: auto }
  @media (max-width: 900px) { padding-inline: 14px; & :is(th, td) { padding-left: .8rem }
    & th:first-child { white-space: normal; overflow-wrap: break-word; min-width: 8rem; padding-right: .4rem } }
}
"""


class Runs(NamedTuple):
    """The runs of a search as HTML."""

    leading: str
    """The body of the run page of the run that every output shows; empty if there was no time for that."""
    others: Sequence[str]
    links: Mapping[tuple[str, str], str] = {}
    """For the promise and the kind of fault of each failing cell: the id of the element that has its run."""


def draw_runs(frontier: Frontier, must_abort: Callable[[], bool] | None = None) -> Runs:
    """Draw the runs, the most telling first, until ``must_abort`` returns true."""
    cells = {
        (standing.property.name, kind): found
        for standing in rows(frontier)
        for kind in columns(frontier)
        if (found := _break_of_cell(standing, kind)) is not None
    }
    breaks = (
        *breaks_to_show(frontier),
        *breaks_despite_repairs(frontier),
        *frontier.all_breaks,
        *frontier.unconfirmed,
        *cells.values(),
    )
    if not breaks:
        return Runs("", ())
    distinct: dict[Hashable, Break] = {}
    for found in breaks:
        distinct.setdefault(_identity(found), found)
    first = breaks[0]
    ids = {key: f"run-{number}" for number, key in enumerate(distinct, 1)}
    diagrams = {
        key: _diagram(one, ids[key], must_abort, is_open=one is first) for key, one in distinct.items()
    }
    is_drawable = not frontier.is_interrupted and case_of(first).run(must_abort) is not None
    page = try_until(math.inf, partial(_run_page, first), must_abort) if is_drawable else None
    order = list(dict.fromkeys(map(_identity, (first, *cells.values(), *breaks))))  # as in the table
    if page is not None:
        ids[order.pop(0)] = _LEADING_ID
    links = {place: ids[_identity(found)] for place, found in cells.items()}
    return Runs(page or "", [diagrams[key] for key in order], links)


def _identity(found: Break) -> Hashable:
    """Return a value that is equal for equal runs. The search with fair repairs may have found a run again."""
    steps = tuple(str(visit.action) for visit in found.verdict.path or ())
    return found.verdict.property.name, str(found.combination), steps


def _break_of_cell(standing: Standing, kind: str) -> Break | None:
    """Return the run because of which a cell fails or stalls; None if it does not, or the run was not kept."""
    known, deciding = cell(standing, kind), standing.deciding(kind)
    if known.is_ignored:
        return _break_of_cell(standing, "crashes")
    runs = deciding.breaks_under(kind, ANY)
    faults = Combination(only(standing.deciding_kind(kind), known.stalls_at or known.number))
    runs += [
        found
        for found in (deciding.despite_repairs, deciding.unconfirmed, deciding.further_stall)
        if found is not None and found.combination == faults
    ]
    if known.stalls_at:
        return next((found for found in runs if not is_confirmed(found)), None)
    fitting = (
        found for found in runs if is_confirmed(found) and found.is_mistake == (known.kind is LineKind.BUG)
    )
    return min(fitting, key=lambda found: found.order, default=None) if known.kind in _KEY else None


def _run_page(found: Break) -> str:
    data, _ = page_data(case_of(found).record)
    if not found.is_mistake:
        data["tabs"][data["chosen"]]["mark"] = KNOWN_LIMIT_MARK
    return page_body(data)


def frontier_page(
    frontier: Frontier, *, command: str = "", runs: Runs | None = None, rechecks: Sequence[str] = ()
) -> str:
    """Return the page of a frontier as self-contained HTML.

    Args:
        frontier: the result of the search.
        command: the command line, which is shown at the end of the page.
        runs: the result of ``draw_runs``; by default all runs are drawn.
        rechecks: the commands that find the bugs again.
    """
    runs = draw_runs(frontier) if runs is None else runs
    subject = short_subject(frontier.check.system)
    headline = f"What {subject} survives"
    conditions = describe_heading(frontier.check).removeprefix(subject).removeprefix("; ")
    visited = f"{counted(frontier.checks, 'check')}, {counted(frontier.states, 'state')}"
    facts = [visited] if frontier.is_done else [visited, "a longer search covers more"]
    verdict = describe_outcome(frontier)
    fix_tests = " and ".join(f"<code>{escaped(one)}</code>" for one in rechecks)
    tag = "section" if runs.leading else "main"  # the run page has its own
    lines = [
        f'<{tag} class="frontier" aria-label="The result">',
        f"<h1>{escaped(headline)}</h1>",
        f'<p class="verdict{" bad" if frontier.mistakes else ""}">{escaped(verdict)}</p>',
        f"<p>In every check, {escaped(conditions)}.</p>" if conditions else "",
        *_table(frontier, runs.links),
        *_promises_without_row(frontier),
        *(f"<p><b>Recovery:</b> {escaped(line)}</p>" for line in recovery_lines(frontier)),
        *(f'<p class="small"><b>{label}</b> {escaped(text)}</p>' for label, text in legend(frontier).items()),
        f"<p>To test a fix: {fix_tests}</p>" if rechecks else "",
        f'</{tag}>{runs.leading}<section class="frontier" aria-label="Further runs and the scope">',
        "<h2>Other runs</h2>" if runs.leading and runs.others else "",
        *runs.others,
        "<h2>Extent of the search</h2>",
        *_caveats(frontier),
        f'<p class="soft">{escaped(" · ".join(facts))}</p>',
        f'<p class="soft"><code>{escaped(command)}</code></p>' if command else "",
        "</section>",
    ]
    return html_page(
        headline, page_style() + _STYLE, "\n".join(lines), allowed=["img-src data:", INLINE_SCRIPTS]
    )


def _table(frontier: Frontier, links: Mapping[tuple[str, str], str]) -> Iterator[str]:
    standings, kinds = rows(frontier), columns(frontier)
    if not standings:
        return
    yield f'<p id="title">{escaped(title(frontier))}</p>'
    yield '<div class="table" tabindex="0"><table aria-labelledby="title"><tr><th scope="col">promise</th>'
    yield from (f'<th scope="col">{" ".join(heading(kind)).strip()}</th>' for kind in kinds)
    yield "</tr>"
    for standing in standings:
        yield f'<tr><th scope="row">{_label(frontier, standing)}</th>'
        for kind in kinds:
            known = cell(standing, kind)
            text = _link(known.text, links.get((standing.property.name, kind)))
            yield f'<td class="{_CLASSES[known.kind]}">{text}</td>'
        yield "</tr>"
        for note, tone in footnotes(standing, kinds):
            yield f'<tr><td colspan="{len(kinds) + 1}" class="{_CLASSES[tone]}"><span>{escaped(note)}</span></td></tr>'
    yield "</table></div>"
    used = {cell(standing, kind).kind for standing in standings for kind in kinds}
    key = [f'<span class="{_CLASSES[kind]}">{words}</span>' for kind, words in _KEY.items() if kind in used]
    key += ["an underlined cell leads to its run"] if links else []
    if key:
        yield f'<p class="small">{" · ".join(key)}</p>'


def _link(text: str, target: str | None) -> str:
    """Return a link that goes to a run and unfolds it; without a target, the text alone."""
    unfold = f"document.getElementById('{target}').open = true"
    return text if target is None else f'<a href="#{target}" onclick="{unfold}">{text}</a>'


def _promises_without_row(frontier: Frontier) -> Iterator[str]:
    in_table = rows(frontier)
    for standing in frontier.standings:
        if standing not in in_table:
            facts = "; ".join(text.rstrip(".") for text, _ in describe_standing(frontier, standing))
            yield f"<p><b>{_label(frontier, standing)}</b>: {escaped(facts)}</p>"


def _label(frontier: Frontier, standing: Standing) -> str:
    return escaped(f"{row_mark(frontier, standing)} {claim_of(standing.property)}")


def _caveats(frontier: Frontier) -> Iterator[str]:
    """Yield what the verdicts cover and assume, and what never happened."""
    sections = {
        "undecided": undecided_faults(frontier),
        **scope_sections(frontier, is_bound_in_title=bool(rows(frontier)), is_verbose=True),
        "notice": answer_of(frontier).notice_texts(is_verbose=True),
    }
    for label, lines in sections.items():
        lead = _LABELS.get(label, label).capitalize()
        yield from (f'<p class="caveat"><b>{lead}:</b> {escaped(line)}</p>' for line in lines)


def _diagram(found: Break, element_id: str, must_abort: Callable[[], bool] | None, *, is_open: bool) -> str:
    """Return a line on a run, which unfolds to its diagram if there is time to draw that."""
    trace = case_of(found).run(must_abort)
    if is_confirmed(found):
        result = f"{'' if found.is_mistake else 'known limit: '}broken {cause(found)}"
    else:
        kind = "a run without progress" if found.verdict.stall else "an unconfirmed run"
        result = f"undecided: {kind}, with {found.combination.describe()}"
    words = escaped(f"{claim_of(found.verdict.property)}: {result}")
    if trace is None or not (svg := try_until(math.inf, partial(to_svg, trace, "auto"), must_abort)):
        return f'<p id="{element_id}">{words}</p>'
    # Embed it as an image, so that the ids and styles of different diagrams cannot collide.
    data = base64.b64encode(svg.encode()).decode()
    return (
        f'<details id="{element_id}"{" open" if is_open else ""}><summary>{trace.mark} {words}</summary>'
        f'<div class="picture" tabindex="0"><img alt="Diagram of the run: {escaped(trace.summary)}" '
        f'src="data:image/svg+xml;base64,{data}"></div></details>'
    )
