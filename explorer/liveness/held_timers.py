"""Leaves a verdict undecided if it may rest on a timer that never fires.

The timer is either held through more retries than the look-ahead explores (``semantics/retry_cycles.py``), or kept
waiting until a run leaves the boundary (``wait_graph.py``).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import cast

from everyway.explorer.engine import Explored
from everyway.explorer.verdict import Outcome, Path, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.boundary import own_boundary
from everyway.language.finding import Finding
from everyway.language.semantics.due_timeouts import timer_of
from everyway.language.semantics.livelocks import BottomComponent
from everyway.language.semantics.timeout_steps import TIMEOUT_HELD
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import Timer, World
from everyway.support.errors import ModelError


def doubt_if_held(verdict: Verdict, system: System, search: Explored) -> Verdict:
    """Return a verdict of a search, or an undecided one that names the timer.

    The missing timeout may lead to further states, or out of a trap or a loop.
    """
    for timer in sorted(search.statistics.waiting_timers, key=str):
        # A trap lacks no timeout, as no run leaves the boundary from there. An unconfirmed run keeps its own reason.
        if not verdict.unconfirmed and (verdict.path is None or _waits_in(_loop_of(verdict), timer, system)):
            why = _describe_waiting(timer, system, verdict.property)
            # A run with more faults still decides a goal.
            is_goal = verdict.property.kind is PropertyKind.POSSIBLE
            return Verdict(verdict.property, Outcome.UNKNOWN, why=why, rests_on_boundary=not is_goal)
    why = _why_held(system.applied_rules)
    # A complete search has seen the end of all retries.
    if not why or search.is_complete or verdict.outcome is Outcome.UNKNOWN:
        return verdict
    if verdict.path is None or verdict.trapped or any(visit.action.is_late for visit in _loop_of(verdict)):
        is_pruned = search.statistics.pruned > 0
        return Verdict(verdict.property, Outcome.UNKNOWN, why=why, rests_on_boundary=is_pruned)
    return verdict


def timer_that_never_fires(run: Path, system: TransitionSystem) -> Timer | None:
    """Return a late timer that runs throughout some steps and does not fire, as other steps are always possible."""
    if not (isinstance(system, System) and system.has_late_timeouts):
        return None
    fired = {timer_of(visit.action) for visit in run if visit.action.kind is Kind.TIMEOUT}
    waiting: set[Timer] | None = None
    try:
        for visit in run:
            running = _running_timers(cast(World, visit.state), system)
            waiting = running - fired if waiting is None else waiting & running
            if not waiting:
                return None
    except ModelError:  # the run did not need that handler
        return None
    return min(waiting or (), key=str, default=None)


def _running_timers(world: World, system: System) -> set[Timer]:
    actions = (outcome.action for node in system.roster.names for outcome in system.outcomes_of(world, node))
    return {timer_of(action) for action in actions if action.kind is Kind.TIMEOUT}


def _why_held(rules: Iterable[Finding]) -> str:
    return min((rule.text for rule in rules if rule.code == TIMEOUT_HELD), default="")


def _loop_of(verdict: Verdict) -> Path:
    if verdict.path is None or verdict.loop is None:
        return ()
    return verdict.path[verdict.loop + 1 :]


def _waits_in(loop: Path, timer: Timer, system: System) -> bool:
    """Return whether a timer runs throughout a loop, and neither fires nor gets a sign of life there."""
    actions = [visit.action for visit in loop]
    if not loop or any(_is_timeout_of(timer, action) for action in actions):
        return False
    worlds = [cast(World, visit.state) for visit in loop]
    activity = BottomComponent.of(worlds, actions)

    def is_waiting(world: World) -> bool:
        return any(
            _is_timeout_of(timer, outcome.action)
            and not activity.is_heard(timer.node, outcome.awaited, outcome.touched)
            for outcome in system.outcomes_of(world, timer.node)
        )

    return all(map(is_waiting, worlds))


def _is_timeout_of(timer: Timer, action: Action) -> bool:
    return action.kind is Kind.TIMEOUT and timer_of(action) == timer


def _describe_waiting(timer: Timer, system: System, prop: Property) -> str:
    limit = "the bound" if own_boundary(system) is None else "within_boundary"
    text = (
        f"timeout {timer.handler} of {timer.node} does not fire in some runs, because other steps go on until they "
        f"leave {limit}"
    )
    if not system.has_late_timeouts:
        return f"{text}; for a verdict, widen that until the timer can expire"
    if prop.kind not in (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP):
        return (
            text  # a node that stops at a cap makes no progress, and one that repeats a number may be wrong
        )
    # Repeating a number keeps the signs of life that a node sends. Stopping keeps the numbers distinct.
    return (
        f"{text}; for a verdict up to some cap, write min(n + 1, 3) if no node compares the numbers, and otherwise "
        f"stop there, as in: if self.n < 3. A node that stops may break a promise of progress"
    )
