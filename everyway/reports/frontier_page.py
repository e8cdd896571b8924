"""The HTML page of an automatic search: the terminal's table, above a run page that shows the selected run."""

import math
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from attrs import evolve

from everyway.answer.advice import recovery_lines
from everyway.answer.answer import answer_of
from everyway.answer.case import case_of
from everyway.answer.frontier_commands import break_command
from everyway.answer.shown_breaks import breaks_despite_repairs, breaks_to_show, is_confirmed
from everyway.api.recheck import recheck_of
from everyway.api.views.captions import MARKS, short_subject
from everyway.api.views.run_page import page_data
from everyway.counterexamples.drawing.canvas import escaped
from everyway.counterexamples.drawing.document import INLINE_SCRIPTS, html_page
from everyway.counterexamples.page import page_body, page_style
from everyway.explorer import Outcome
from everyway.explorer.automatic.frontier.frontier import Break, Combination, Frontier, Standing
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.budgets import only
from everyway.explorer.control.deadline import try_until
from everyway.invariants.machinery.property import claim_of
from everyway.support.duration import with_units_attached
from everyway.support.naming import counted

from .frontier_scope import scope_sections
from .frontier_table import cell, columns, footnotes, heading, legend, row_mark, rows, title
from .frontier_verdict import describe_outcome
from .frontier_wording import LineKind, cause, describe_standing, needs, undecided_faults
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
_STYLE = """
.frontier { max-width: 1440px; margin: 0 auto; padding: 18px 28px; border-bottom: 1px solid var(--line);
  display: block; overflow-wrap: anywhere;
  & h1 { font-size: 1.3rem } & h2 { font-size: 1.05rem } & p { margin: .3rem 0 } & .verdict { font-weight: bold }
  & .soft { color: var(--soft) } & .bad { color: var(--fault) } & .limit { color: light-dark(#8a3ab0, #d9a3f5) }
  & .table { overflow-x: auto } & table { width: auto; table-layout: auto; font-size: inherit }
  & :is(th, td) { width: auto; white-space: nowrap; text-align: right; padding: .1rem 0 .1rem 1.6rem }
  & th[scope=col] { color: var(--soft); border: 0 } & th:first-child { text-align: left; padding-left: 0 }
  & td[colspan] { text-align: left; white-space: normal; border: 0 } & a { color: inherit }
  & th:first-child, & td[colspan] span { position: sticky; left: 0; background: var(--background) }
  & td[colspan] span { display: block; width: fit-content; max-width: 80vw }
  & a[aria-current] { background: var(--chosen); box-shadow: 0 0 0 3px var(--chosen); border-radius: 2px }
  & ul { list-style: none } & li { padding-block: .2rem }
  & .caveat { border-left: 3px solid var(--soft); padding-left: .6rem; margin: .5rem 0 }
  @media (max-width: 900px) { padding-inline: 14px; & :is(table, tbody) { display: block }
    & tr { display: grid; grid-template-columns: repeat(auto-fill, minmax(6.5rem, 1fr)); align-items: end }
    & tr:first-child { display: none } & :is(th, td[colspan]) { grid-column: 1 / -1 }
    & :is(th, td) { white-space: normal; text-align: left; padding-left: 0 } & td { border: 0 }
    & td[data-fault]::before { content: attr(data-fault); display: block; font-size: 12px; color: var(--soft) } }
}
.caption { max-width: 1440px; margin: 0 auto; padding: 14px 28px 0; display: flex; gap: 16px; font-size: 14px;
  justify-content: space-between; align-items: start; color: var(--soft); overflow-wrap: anywhere; outline: none;
  & button { flex: none } @media (max-width: 900px) { padding-inline: 14px }
}
"""


class Run(NamedTuple):
    """A run of the search."""

    found: Break
    data: Mapping[str, Any] | None
    """What the run page reads; None if there was no time to compute it."""


class Runs(NamedTuple):
    """The runs of a search."""

    ordered: Sequence[Run] = ()
    """The run that every output shows, then those of the table's cells, and then the rest."""
    of_cells: Mapping[tuple[str, str], int] = {}
    """For the promise and the kind of fault of each failing cell: the index of its run."""

    def targets(self) -> dict[int, str]:
        """Return the fragment that opens each run, by its index. Runs without data have none."""
        indices = [index for index, run in enumerate(self.ordered) if run.data is not None]
        return {index: f"run-{number}" for number, index in enumerate(indices, 1)}


def draw_runs(
    frontier: Frontier, model: Sequence[str] = (), must_abort: Callable[[], bool] | None = None
) -> Runs:
    """Prepare the runs, the most telling first, until ``must_abort`` returns true.

    Only the leading run gets the alternative steps, which take a search and most of the page's size. The others get the
    command that has them, if ``model`` has the arguments that name the model.
    """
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
        return Runs()
    runs: dict[Hashable, Run] = {}
    for found in breaks:
        if (key := _identity(found)) not in runs:
            has_trace = case_of(found).run(must_abort) is not None
            abridge = partial(_abridged_data, frontier, found, model)
            runs[key] = Run(found, try_until(math.inf, abridge, must_abort) if has_trace else None)
    first, leading = breaks[0], _identity(breaks[0])
    if runs[leading].data is not None and not frontier.is_interrupted:
        whole = try_until(math.inf, partial(_data, first), must_abort)
        runs[leading] = runs[leading]._replace(data=whole or runs[leading].data)
    order = list(dict.fromkeys(map(_identity, (first, *cells.values(), *breaks))))
    return Runs(
        [runs[key] for key in order], {place: order.index(_identity(found)) for place, found in cells.items()}
    )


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


def _abridged_data(frontier: Frontier, found: Break, model: Sequence[str]) -> dict[str, Any]:
    # A single check finds a stall only within the bound in which the search has found it.
    repeated = found if is_confirmed(found) else evolve(found, check=recheck_of(frontier, found))
    command = break_command(repeated, model, ["--report", "single-run.html"]) if model else ""
    return _data(found, command=command, is_abridged=True)


def _data(found: Break, *, command: str = "", is_abridged: bool = False) -> dict[str, Any]:
    data, _ = page_data(case_of(found).record, command=command, is_abridged=is_abridged)
    if not found.is_mistake:
        data["tabs"][data["chosen"]]["mark"] = KNOWN_LIMIT_MARK
    return data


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
    fix_tests = " and ".join(map(_command, rechecks))
    targets = runs.targets()
    links = {place: targets[index] for place, index in runs.of_cells.items() if index in targets}
    tag = "section" if targets else "main"  # the run page has its own
    top = [
        f'<{tag} class="frontier" aria-label="The result">',
        f"<h1>{escaped(headline)}</h1>",
        f'<p class="verdict{" bad" if frontier.mistakes else ""}">{escaped(verdict)}</p>',
        f"<p>In every check, {escaped(conditions)}.</p>" if conditions else "",
        *_table(frontier, links),
        *_promises_without_row(frontier),
        *(f"<p><b>Recovery:</b> {escaped(line)}</p>" for line in recovery_lines(frontier)),
        *(f'<p class="small"><b>{label}</b> {escaped(text)}</p>' for label, text in legend(frontier).items()),
        f"<p>To test a fix: {fix_tests}</p>" if rechecks else "",
        f"</{tag}>",
    ]
    bottom = [
        '<section class="frontier" aria-label="All runs and the scope">',
        *_list_of_runs(runs),
        "<h2>Extent of the search</h2>",
        *_caveats(frontier),
        f'<p class="soft">{escaped(" · ".join(facts))}</p>',
        f'<p class="soft">{_command(command)}</p>' if command else "",
        "</section>",
    ]
    lines = [*map(with_units_attached, top), *_run_page(runs), *map(with_units_attached, bottom)]
    return html_page(headline, page_style() + _STYLE, "\n".join(lines), allowed=[INLINE_SCRIPTS])


def _command(command: str) -> str:
    """Return a command line as HTML in which no line ends inside an option."""
    return f"<code>{' '.join(f'<span>{escaped(word)}</span>' for word in command.split(' '))}</code>"


def _run_page(runs: Runs) -> Iterator[str]:
    """Yield the run page below a caption for each run. Its script shows the caption of the selected one."""
    targets = runs.targets()
    way_back = '<button class="more">Other runs</button>' if len(targets) > 1 else ""
    for index, target in targets.items():
        yield (
            f'<nav class="caption" id="{target}" aria-label="The selected run" tabindex="-1" hidden>'
            f"{escaped(_caption(runs.ordered[index].found))}{way_back}</nav>"
        )
    if targets:
        yield page_body([run.data for run in runs.ordered if run.data is not None])


def _caption(found: Break) -> str:
    """Return what the headline of a run does not say: whether it is a bug, and the check that has found it."""
    if not is_confirmed(found):
        return f"Undecided, with {found.combination.describe()}"
    return f"{'A bug' if found.is_mistake else 'A known limit'}: broken {needs(found)}"


def _list_of_runs(runs: Runs) -> Iterator[str]:
    """Yield a line for each run, unless the only one is shown already. Some runs have no cell in the table."""
    targets = runs.targets()
    if len(runs.ordered) > 1 or (runs.ordered and not targets):
        yield "<h2>All runs</h2><ul>"
        for index, run in enumerate(runs.ordered):
            yield f"<li>{_link(escaped(_describe_run(run.found)), targets.get(index))}</li>"
        yield "</ul>"


def _describe_run(found: Break) -> str:
    """Return a line on a run: its mark, its promise and its faults."""
    promise = claim_of(found.verdict.property)
    if not is_confirmed(found):
        kind = "a run without progress" if found.verdict.stall else "an unconfirmed run"
        return f"{MARKS[Outcome.UNKNOWN]} {promise}: undecided: {kind}, with {found.combination.describe()}"
    if found.is_mistake:
        return f"{MARKS[Outcome.VIOLATED]} {promise}: broken {cause(found)}"
    return f"{KNOWN_LIMIT_MARK} {promise}: known limit: broken {cause(found)}"


def _table(frontier: Frontier, links: Mapping[tuple[str, str], str]) -> Iterator[str]:
    standings, kinds = rows(frontier), columns(frontier)
    if not standings:
        return
    yield f'<p id="title">{escaped(title(frontier))}</p>'
    yield '<div class="table" tabindex="0"><table aria-labelledby="title"><tr><th scope="col">promise</th>'
    headings = {kind: " ".join(heading(kind)).strip() for kind in kinds}
    yield from (f'<th scope="col">{headings[kind]}</th>' for kind in kinds)
    yield "</tr>"
    for standing in standings:
        yield f'<tr><th scope="row">{_label(frontier, standing)}</th>'
        for kind in kinds:
            known = cell(standing, kind)
            text = _link(known.text, links.get((standing.property.name, kind)))
            yield f'<td data-fault="{headings[kind]}" class="{_CLASSES[known.kind]}">{text}</td>'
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
    """Return a link that opens a run; without a target, the text alone."""
    return text if target is None else f'<a href="#{target}">{text}</a>'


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
