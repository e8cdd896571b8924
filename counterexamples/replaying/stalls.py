"""Builds the trace of a run that has stalled. It ends with one round if there is one, and claims no violation."""

from fractions import Fraction

from attrs import evolve

from everyway.counterexamples.causes.evidence import find_evidence
from everyway.counterexamples.causes.setbacks import find_setbacks
from everyway.counterexamples.explaining.headline import describe_miss, describe_round, describe_unmet_goal
from everyway.counterexamples.runs.continuation import continuation_of, continued
from everyway.counterexamples.runs.rounds import RoundFinder
from everyway.counterexamples.trace import Trace
from everyway.counterexamples.wording.missed_goal import MissedGoal
from everyway.counterexamples.wording.sentences import capitalized
from everyway.language.time.timing import Timing
from everyway.language.transition_system import TransitionSystem, short_lookahead
from everyway.support.naming import shorten_reason

from .replay import Schedule, annotated, fresh_system, schedule_of, trapped_trace, unfinished_trace


def replayed_stall(
    system: TransitionSystem,
    goal: MissedGoal,
    schedule: Schedule,
    owed_from: int,
    timing: Timing | None,
    times: tuple[Fraction, ...] | None,
    *,
    starves_timer: bool,
    find_round: RoundFinder,
) -> Trace:
    """Return the trace of a run that waits for a goal after ``owed_from`` steps, up to the end of its first round."""
    fresh = fresh_system(system, schedule)
    trace = unfinished_trace(fresh, goal.atom, schedule, timing, times)
    if trace.loop is None and timing is None:  # the repetitions of a round ignore time bounds
        with short_lookahead(fresh):
            repeated = find_round(fresh, schedule_of(trace), owed_from)
        if repeated is not None and repeated.last < len(trace.steps):
            trace = unfinished_trace(fresh, goal.atom, schedule[: repeated.last + 1], timing, times)
        trace = evolve(trace, round=repeated)
    trace = _reworded(trace, goal, owed_from)
    if starves_timer:  # no step is at fault
        return annotated(fresh, evolve(trace, starves_timer=True))
    setbacks = find_setbacks(fresh, trace, goal, may_search=timing is None, owed_from=owed_from)
    return annotated(fresh, trace, setbacks)


def replayed_lockout(
    system: TransitionSystem, goal: MissedGoal, schedule: Schedule, find_round: RoundFinder
) -> Trace:
    """Return the trace of a run after which a goal is unreachable within the bound, continued by one round."""
    fresh = fresh_system(system, schedule)
    trace = trapped_trace(fresh, goal.atom, schedule)
    whole, length = continued(trace), len(trace.steps)
    run = schedule_of(whole)
    with short_lookahead(fresh):
        if whole.loop is None and (repeated := find_round(fresh, run, length)):
            continuation = continuation_of(fresh, trace, run[: repeated.last + 1], None)
            trace = evolve(trace, round=repeated, continuation=continuation)
    setbacks = find_setbacks(fresh, trace, goal, may_search=False, owed_from=length)
    return annotated(fresh, _reworded(trace, goal, length), setbacks)


def _reworded(trace: Trace, goal: MissedGoal, owed_from: int) -> Trace:
    """Return a trace whose sentences say what does not happen in its steps, and not that it never can."""
    violation = goal.atom.judge(trace.states[-1])
    assert violation is not None
    evidence = find_evidence(
        goal.atom, violation, trace.states, trace.steps, later=continued(trace).states[-1:]
    )
    words, notes = shorten_reason(violation.reason).removesuffix("."), evidence.notes
    if not words:
        verb = "stay" if any(map(goal.is_met, trace.states[owed_from:])) else "become"
        words = f"{goal.quoted} does not {verb} true"
        notes = (*describe_unmet_goal(evidence.headline, trace.states, len(trace.steps)), *notes)
    if trace.round is not None:
        words += f": {describe_round(trace.round)}"
    sentence = f"{capitalized(words, trace.initial)}."
    if trace.loop is not None:
        sentence += f" {describe_miss(len(trace.steps), trace.loop, '')}"
    promise = f"{capitalized(trace.claim)}: {trace.description}" if trace.description else ""
    return evolve(trace, lead="", sentence=sentence, promise=promise, evidence=notes)
