"""What the further searches for safety add to the result: their bugs, and the passes that they withhold."""

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Break, Ending
from everyway.explorer.automatic.frontier.knowledge.implications import (
    is_broken,
    is_held,
    needs_more_copies,
    stated_bound,
)
from everyway.explorer.conclusion.more_copies import TWO_COPIES_UNFINISHED
from everyway.explorer.conclusion.slow_choices import as_overtaking
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Verdict
from everyway.language import System
from everyway.language.finding import Finding, assumption

from .standings import break_at


def further_breaks(climb: Climb, name: str) -> Iterator[Break]:
    """Yield the smallest bug that each further search has found for a promise."""
    for search in climb.further or ():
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


def unfinished_further(climb: Climb) -> Iterator[Verdict]:
    """Yield an undecided verdict for each promise that a further search has left open, or not been run for."""
    evidence = climb.evidence
    if climb.further is None and climb.ended_by is not None and evidence.space.faults is not None:
        why = "interrupted" if climb.ended_by is Ending.INTERRUPT else "the search ended"
        for name, prop in evidence.properties.items():
            if prop.kind in SAFETY and is_held(evidence, name, evidence.space.default):
                yield Verdict(
                    prop, Outcome.UNKNOWN, why=f"{why} before slow choices and cut links were tried"
                )
    for search in climb.further or ():
        second = search.climb.evidence
        for cell, names in search.cells.items():
            for name in names:
                if not (is_held(second, name, cell) or is_broken(second, name, cell)):
                    yield Verdict(evidence.properties[name], Outcome.UNKNOWN, why=search.why_unfinished)
                elif needs_more_copies(second, name, cell):
                    yield Verdict(evidence.properties[name], Outcome.UNKNOWN, why=TWO_COPIES_UNFINISHED)


def further_bounds(climb: Climb) -> Iterator[Finding]:
    """Yield the bound of each further search that has needed one, although the first search has not."""
    for search in climb.further or ():
        if (bound := stated_bound(search.climb.evidence)) and not stated_bound(climb.evidence):
            what = "slow choices were" if search.climb.evidence.template.slow_choices else "a cut link was"
            yield assumption("further-search-bounded", f"{what} tried only while {bound}")
