"""Turns a verdict into its trace, for single checks and for the automatic search."""

from collections.abc import Sequence
from functools import partial

from attrs import evolve

from everyway.counterexamples.explaining.headline import describe_needed_faults, summary
from everyway.counterexamples.replaying.replay import confirm_schedule, replayed
from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.trace import Round, Trace
from everyway.counterexamples.wording.missed_goal import Demand, MissedGoal, name_of_goal
from everyway.counterexamples.wording.sentences import capitalized
from everyway.explorer import Check, Verdict
from everyway.invariants.machinery.property import Broken, Property, PropertyKind, claim_of
from everyway.invariants.machinery.state_constraint import apply_boundary, without_boundary
from everyway.language import System
from everyway.language.semantics.bound import NO_BOUND, NO_BOUNDARY
from everyway.language.semantics.lasting_faults import describe_lasting
from everyway.language.semantics.runs import Transition
from everyway.language.transition_system import TransitionSystem, has_parts, with_bound
lazy from everyway.counterexamples.replaying.closest_run import closest_run
lazy from everyway.counterexamples.replaying.stalls import replayed_lockout, replayed_stall
lazy from everyway.counterexamples.runs.rounds import describe_changes
lazy from everyway.explorer.liveness.pending import Obligation
lazy from everyway.explorer.safeguards.stalls.held_timers import SHOWN_STEPS
lazy from everyway.explorer.safeguards.stalls.shown_loop import loop_to_show


def trace_for(check: Check, verdict: Verdict, *, remark: str = "") -> Trace:
    """Replay the run of a verdict. For a goal that is never reached, return a run that comes close to it."""
    system, prop = check.system, verdict.property
    if verdict.path is None:
        return closest_run(system, prop, check.timing)
    if verdict.stall is not None:
        return _stalled_trace(check, verdict)
    system, prop = _without_bound(check, prop)
    return replayed(
        system,
        prop,
        [(visit.action, visit.state) for visit in verdict.path],
        is_violation=prop.kind is not PropertyKind.POSSIBLE,
        is_shortest=verdict.is_shortest,
        remark=remark,
        loop=verdict.loop,
        timing=check.timing,
        times=verdict.times,
    )


def confirm_run(check: Check, verdict: Verdict) -> None:
    """Replay a violation without time bounds. Raises ``ReplayError`` as ``trace_for`` does, but explains nothing."""
    system, prop = _without_bound(check, verdict.property)
    confirm_schedule(
        system, prop, [(visit.action, visit.state) for visit in verdict.path or ()], verdict.loop
    )


def _without_bound(check: Check, prop: Property) -> tuple[TransitionSystem, Property]:
    """Return the system and the promise for a replay, which must not depend on the bound of the search."""
    system = check.system
    if check.bound:
        system = with_bound(system, NO_BOUND)
        [prop] = apply_boundary([without_boundary(prop)], system)
    return system, prop


def _stalled_trace(check: Check, verdict: Verdict) -> Trace:
    """Replay a run that has stalled. If no continuation reaches the goal, that is confirmed as for a trap."""
    assert verdict.stall is not None
    prop, region = without_boundary(verdict.property), verdict.stall.region
    schedule = [(visit.action, visit.state) for visit in verdict.path or ()]
    system = check.system
    if has_parts(system):
        system = with_bound(system, NO_BOUNDARY if region is None else region)
    name, demand, owed_from = prop.name, Demand.ONCE, len(schedule) - 1
    if (timer := verdict.stall.timer) is not None:
        owed_from = max(0, owed_from - SHOWN_STEPS)
        waiting = Broken("the timeout fires in no continuation that was searched", (timer.node,))
        prop = Property(claim_of(prop), PropertyKind.RECOVERABLE, lambda _: waiting, prop.promise)
    else:
        obligations = Obligation.all_of(verdict.property)
        assert obligations is not None
        obligation = obligations[verdict.stall.obligation]
        owed_from = obligation.owed_from([state for _, state in schedule])
    if prop.kind is PropertyKind.TEMPORAL:
        demand = Demand.LASTING if obligation.must_last else Demand.ONCE
        if obligation.predicate != obligation.is_met:
            name = name_of_goal(prop, obligation.predicate)
        prop = Property(
            prop.name, PropertyKind.RECOVERABLE, obligation.predicate, prop.promise, repairs=False
        )
    goal = MissedGoal(prop, name, demand)
    if region is None:
        trace = replayed_stall(
            system,
            goal,
            schedule,
            owed_from,
            check.timing,
            verdict.times,
            starves_timer=timer is not None,
            find_round=partial(_find_round, verdict),
        )
    else:
        # The example must have the timeouts that the search had.
        if isinstance(system, System) and verdict.stall.ignored:
            system = system.ignoring(verdict.stall.ignored)
        trace = replayed_lockout(system, goal, schedule, partial(_find_round, verdict))
    headline = f"{capitalized(trace.claim)}: {verdict.stall.headline or verdict.why}"
    if isinstance(system, System) and (states := verdict.loop_states):
        trace = evolve(trace, lasting=describe_lasting(system, states, 0))
    return evolve(
        trace,
        stall=verdict.why,
        headline=headline,
        needed_faults=describe_needed_faults(trace),
        # It has the user's bound, and counts all steps that are drawn.
        summary=summary(check.system, continued(trace), is_shortest=False, timing=check.timing),
    )


def _find_round(
    verdict: Verdict, system: TransitionSystem, run: Sequence[Transition], earliest: int
) -> Round | None:
    loop = loop_to_show(verdict, system, run, earliest)
    return None if loop is None else Round(loop.first, loop.last, describe_changes(loop.states))
