"""What the obligations of a pass add to the result: the bugs of further searches, and the withheld passes."""

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Break, Ending
from everyway.explorer.automatic.frontier.further import passes_of_safety
from everyway.explorer.automatic.frontier.knowledge.implications import (
    is_broken,
    is_held,
    needs_more_copies,
    stated_bound,
)
from everyway.explorer.conclusion.obligations import Obligation
from everyway.explorer.conclusion.slow_choices import as_overtaking
from everyway.explorer.conclusion.without_bound import passes_broken_beyond
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict
from everyway.language import System
from everyway.language.finding import Finding, assumption

from .standings import break_at


def further_breaks(climb: Climb, name: str) -> Iterator[Break]:
    """Yield the smallest bug that each further search has found for a promise."""
    for search in climb.further:
        evidence = search.climb.evidence
        found = [
            break_at(evidence, evidence.properties[name], config) for config in search.bugs().get(name, ())
        ]
        if found:
            yield _without_slow_choices(min(found, key=lambda one: one.order), climb.evidence.check.system)


def _without_slow_choices(found: Break, first: System) -> Break:
    """Return a break with the check that the user would run. That finds the slow choices by itself."""
    system = found.check.system
    if not system.slow_choices:
        return found
    plain = system.replace(fairness=first.fairness, slow_choices=frozenset())
    verdict = as_overtaking(found.verdict, system.slow_choices)
    return evolve(found, check=evolve(found.check, system=plain), verdict=verdict)


def withheld_passes(climb: Climb, *, may_search: bool) -> Iterator[Verdict]:
    """Yield undecided verdicts. If it ``may_search``, that includes those of a search beyond a given bound."""
    evidence, space = climb.evidence, climb.evidence.space
    if climb.owes_safety and climb.ended_by is not None:
        end = "interrupted" if climb.ended_by is Ending.INTERRUPT else "the search ended"
        why = f"{end} before slow choices and cut links were tried"
        for name in passes_of_safety(evidence):
            yield Verdict(evidence.properties[name], Outcome.UNKNOWN, why=why)
    for search in climb.further:
        second = search.climb.evidence
        for cell, names in search.cells.items():
            for name in names:
                if not (is_held(second, name, cell) or is_broken(second, name, cell)):
                    yield search.obligation.unmet(evidence.properties[name], second.template.slow_choices)
                elif needs_more_copies(second, name, cell):
                    yield Obligation.TWO_COPIES.unmet(evidence.properties[name])
    for name, notes in evidence.boundary_notes.items():
        for config, note in notes.items():
            is_open = space.is_within_assumptions(name, config) and not is_broken(evidence, name, config)
            if is_open and note.undecided_by is UndecidedBy.RUN_BEYOND_BOUND and not space.is_lowered(config):
                yield note
    for cell in climb.plan.state.asked:
        held = [
            prop
            for name, prop in evidence.properties.items()
            if is_held(evidence, name, cell) and space.is_within_assumptions(name, cell)
        ]
        for prop in held:
            if needs_more_copies(evidence, prop.name, cell):
                yield Obligation.TWO_COPIES.unmet(prop)
        if may_search and evidence.check.bound:
            yield from passes_broken_beyond(evolve(evidence.check_at(cell), properties=held))


def further_bounds(climb: Climb) -> Iterator[Finding]:
    """Yield the bound of each further search that has needed one, although the first search has not."""
    for search in climb.further:
        if (
            search.cells
            and (bound := stated_bound(search.climb.evidence))
            and not stated_bound(climb.evidence)
        ):
            what = "slow choices were" if search.obligation is Obligation.SLOW_CHOICES else "a cut link was"
            yield assumption("further-search-bounded", f"{what} tried only while {bound}")
