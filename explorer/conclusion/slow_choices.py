"""Checks safety in the runs in which a late timeout fires before a choice that its timer does not await.

The search makes such choices optional (``language/semantics/timeouts/overtaken_choices.py``). That is done by name and
for all timers, so it has more runs than are real. If a counterexample overtakes an awaited choice, the search is
repeated without that name.
"""

from collections.abc import Callable, Iterable
from itertools import pairwise
from typing import cast

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.decide import Decision
from everyway.explorer.engine import Explored
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.portfolio.adapters.reduced import REDUCED
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Path, UndecidedBy, Verdict, Visit
from everyway.invariants.machinery.property import Property
from everyway.language.action import Action
from everyway.language.semantics.timeouts.overtaken_choices import (
    choices_pending_at,
    pending_choices,
    required_choices,
)
from everyway.language.semantics.timeouts.timeout_steps import running_timeouts
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, short_lookahead
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated

from .early_timeouts import waiting_promises, with_early_timeouts, with_passes

SAMPLE_WORK = 300
"""The size of the sample that shows which choices are awaited, in steps of the reference semantics."""


def choices_to_overtake(system: TransitionSystem) -> frozenset[str]:
    """Return the choices to make optional: all but those that a sample shows to be awaited whenever they delay a timer.

    The result is empty if the sample has all states, and no timeout can overtake a choice in any of them.
    """
    if not (isinstance(system, System) and (names := required_choices(system))):
        return frozenset()
    if system.faults.premature.is_unlimited and has_only_early_timers(system):
        return frozenset()
    sample = Sample(system).draw(SAMPLE_WORK)
    worlds = [world for world, _ in sample.with_steps()]
    with short_lookahead(system):
        pending = {
            one for world in worlds for one in pending_choices(system, world, running_timeouts(system, world))
        }
    free = {name for name, is_awaited in pending if not is_awaited}
    if not free and sample.has_all_states:
        return frozenset()
    return names - ({name for name, _ in pending} - free)


def has_only_early_timers(system: System) -> bool:
    """Return whether any timeout may be early, so that a search with any number of those includes slow choices."""
    return all(system.may_strike("premature", name) for name in system.nodes_with_timeouts)


def awaited_in_run(system: System, path: Path) -> set[str]:
    """Return the choices that a timeout of a run overtakes although it awaits them. Such a run is not real."""
    return {
        name
        for before, step in pairwise(path)
        for name, is_awaited in choices_pending_at(system, cast(World, before.state), step.action)
        if is_awaited
    }


def awaited_in_error(system: System, error: ModelError, names: frozenset[str]) -> frozenset[str]:
    """Return those of some slow choices that make the run of an error unreal. If there are none, raise the error."""
    if awaited := names & awaited_in_run(system, schedule_of_error(error)):
        return awaited
    where = f"This happens if a timeout fires before {enumerated(sorted(names), 'or')}."
    raise ModelError.with_remark(error, where) from error


def as_overtaking(verdict: Verdict, names: frozenset[str]) -> Verdict:
    """Return a violation whose late timeouts name the optional choices, so that it can be replayed without them."""

    def marked(action: Action | None) -> Action | None:
        return evolve(action, slow_choices=names) if action is not None and action.is_late else action

    return evolve(
        verdict, path=tuple(Visit(marked(visit.action), visit.state) for visit in verdict.path or ())
    )


def describe_unfinished(names: Iterable[str]) -> str:
    """Return why a promise is undecided if the search with slow choices has not decided it."""
    return (
        f"holds if timeouts wait for {enumerated(sorted(names))}, but the search in which they fire first did not "
        f"finish; give each timer awaiting= or after=, or a bound if a counter keeps growing"
    )


def decide_with_slow_choices(
    check: Check, first: Decision[Explored], search: Callable[[Check], Decision[Explored]] | None
) -> Decision[Explored]:
    """Return the first search of a check with the verdicts that a slow choice changes.

    Without a function for a further ``search``, each pass that needs one is withheld.
    """
    promises = [verdict.property for verdict in first.verdicts if _needs_search(check, verdict, first)]
    if not promises or first.audit.difference or not (names := choices_to_overtake(check.system)):
        return first
    revised: dict[Property, Verdict] = {}
    while promises and names:
        if search is None:
            found = [Verdict(prop, Outcome.UNKNOWN, undecided_by=UndecidedBy.LIMIT) for prop in promises]
        else:
            found, awaited = _search_once(
                evolve(check, properties=promises), names, search, first.search.statistics
            )
            if awaited:
                names -= awaited
                continue
        revised = {
            verdict.property: _reported(verdict, names) for verdict in found if not _is_unbroken(verdict)
        }
        break
    return first.with_verdicts(revised.get(verdict.property, verdict) for verdict in first.verdicts)


def _search_once(
    check: Check, names: frozenset[str], search: Callable[[Check], Decision[Explored]], seen: Statistics
) -> tuple[list[Verdict], frozenset[str]]:
    """Search with some optional choices. Return the verdicts, and the choices that a run has wrongly overtaken."""
    slow = evolve(check, system=check.system.with_slow_choices(names))
    try:
        decision = search(slow)
    except ModelError as error:
        return [], awaited_in_error(check.system, error, names)
    verdicts = decision.verdicts
    runs = [(one.unconfirmed.verdict if one.unconfirmed else one).path or () for one in verdicts]
    if awaited := names & {name for run in runs for name in awaited_in_run(check.system, run)}:
        return [], awaited
    if any(
        one.outcome is Outcome.VIOLATED for one in verdicts
    ):  # no notice may call the steps of its run unused
        seen.action_counts |= decision.search.statistics.action_counts
        seen.sent |= decision.search.statistics.sent
    if waiting := waiting_promises(slow.system, verdicts):
        early = search(evolve(check, system=with_early_timeouts(check.system), properties=waiting))
        verdicts = with_passes(verdicts, [one.property.name for one in early.verdicts if _is_unbroken(one)])
    return list(verdicts), frozenset()


def _needs_search(check: Check, verdict: Verdict, first: Decision[Explored]) -> bool:
    """Return whether a verdict is a pass of safety with late timeouts. In the reduced search they fire at any time."""
    is_reduced = any(
        attempt.engine == REDUCED.name and verdict.property.name in attempt.decided
        for attempt in first.search.statistics.attempts
    )
    is_included = is_reduced and has_only_early_timers(check.system)
    return verdict.property.kind in SAFETY and _is_unbroken(verdict) and not is_included


def _is_unbroken(verdict: Verdict) -> bool:
    """Return whether a promise holds, at least up to the limit on the depth."""
    return verdict.outcome is Outcome.HOLDS or verdict.undecided_by is UndecidedBy.DEPTH


def _reported(verdict: Verdict, names: frozenset[str]) -> Verdict:
    if verdict.outcome is Outcome.VIOLATED:
        return as_overtaking(verdict, names)
    return Verdict(verdict.property, Outcome.UNKNOWN, why=describe_unfinished(names))
