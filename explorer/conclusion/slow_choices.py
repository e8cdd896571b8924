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
from everyway.explorer.decide import Decision
from everyway.explorer.engine import Explored
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.portfolio.adapters.reduced import REDUCED
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Path, UndecidedBy, Verdict, Visit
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
from .obligations import Obligation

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


def search_until_real[Result](
    system: System,
    names: frozenset[str],
    search: Callable[[frozenset[str]], Result],
    runs_of: Callable[[Result], Iterable[Path | None]],
) -> Result | None:
    """Search with some slow choices, and again without those that a run has overtaken although they are awaited.

    Returns the first result whose runs are all real, or None if no choice is left. Raises the ``ModelError`` of a
    search if its run is real.
    """
    while names:
        try:
            result = search(names)
        except ModelError as error:
            if not (awaited := names & _awaited_in(system, [schedule_of_error(error)])):
                where = f"This happens if a timeout fires before {enumerated(sorted(names), 'or')}."
                raise ModelError.with_remark(error, where) from error
        else:
            if not (awaited := names & _awaited_in(system, runs_of(result))):
                return result
        names -= awaited
    return None


def _awaited_in(system: System, runs: Iterable[Path | None]) -> set[str]:
    """Return the choices that a timeout overtakes in some run although it awaits them. Such a run is not real."""
    return {
        name
        for run in runs
        for before, step in pairwise(run or ())
        for name, is_awaited in choices_pending_at(system, cast(World, before.state), step.action)
        if is_awaited
    }


def as_overtaking(verdict: Verdict, names: frozenset[str]) -> Verdict:
    """Return a violation whose late timeouts name the optional choices, so that it can be replayed without them."""

    def marked(action: Action | None) -> Action | None:
        return evolve(action, slow_choices=names) if action is not None and action.is_late else action

    return evolve(
        verdict, path=tuple(Visit(marked(visit.action), visit.state) for visit in verdict.path or ())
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
    if search is None:
        return _revised(first, [Obligation.SLOW_CHOICES.unmet(prop, names) for prop in promises])

    def search_with(choices: frozenset[str]) -> tuple[System, Decision[Explored]]:
        slow = check.system.with_slow_choices(choices)
        return slow, search(evolve(check, system=slow, properties=promises))

    found = search_until_real(check.system, names, search_with, lambda result: _runs_of(result[1]))
    if found is None:
        return first
    slow, decision = found
    verdicts = decision.verdicts
    if any(one.outcome is Outcome.VIOLATED for one in verdicts):
        seen = first.search.statistics  # no notice may call the steps of its run unused
        seen.action_counts |= decision.search.statistics.action_counts
        seen.sent |= decision.search.statistics.sent
    if waiting := waiting_promises(slow, verdicts):
        early = search(evolve(check, system=with_early_timeouts(check.system), properties=waiting))
        verdicts = with_passes(verdicts, [one.property.name for one in early.verdicts if _is_unbroken(one)])
    return _revised(first, [_reported(one, slow.slow_choices) for one in verdicts if not _is_unbroken(one)])


def _runs_of(decision: Decision[Explored]) -> list[Path | None]:
    return [(one.unconfirmed.verdict if one.unconfirmed else one).path for one in decision.verdicts]


def _revised(first: Decision[Explored], verdicts: Iterable[Verdict]) -> Decision[Explored]:
    revised = {verdict.property: verdict for verdict in verdicts}
    return first.with_verdicts(revised.get(verdict.property, verdict) for verdict in first.verdicts)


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
    return Obligation.SLOW_CHOICES.unmet(verdict.property, names)
