"""Names the choices and detectors that a timed run puts off, throughout its loop or until a deadline has passed."""

from collections import deque
from collections.abc import Collection, Hashable, Iterator
from contextlib import suppress
from functools import cache, partial
from typing import NamedTuple

from everyway.counterexamples.runs.spans import Span
from everyway.counterexamples.trace import Trace
from everyway.language.action import Action, Kind
from everyway.language.fairness import Strength
from everyway.language.semantics.runs import route_of
from everyway.language.semantics.stopwatch import Watch, shown_in
from everyway.language.time.clocks import Clocks
from everyway.language.time.detectors import detector_of
from everyway.support.errors import EverywayError
from everyway.support.naming import enumerated

MAX_STATES_AFTER_CHOICE = 200
"""The limit of the search for whether some handlers would have met a deadline's goal."""
UNTIMED_DETECTOR = 'A @suspect may take any time, unless it has a duration such as after="4..5s".'
_UNTIMED_CHOICE = "A @choice may take any time; a @timeout has a duration."


class _IdleHandler(NamedTuple):
    name: str
    node: str
    peer: str
    """The node that a detector could suspect; empty for a choice."""

    @classmethod
    def of(cls, action: Action) -> _IdleHandler:
        return cls(action.handler, action.node or "", action.about or "")


def untimed_steps(clocks: Clocks, trace: Trace, at: int) -> Iterator[Action]:
    """Yield the choices, and the suspicions of silent peers without a duration, that can follow ``at`` steps."""
    world = trace.states[at]
    for action, after in clocks.situation(world).steps:
        is_choice = action.kind is Kind.CHOICE and action.handler not in clocks.system.fairness.exempt
        is_untimed = (action.node, action.handler) not in clocks.system.timed_detectors
        if after != world and (is_choice or (detector_of(action) and is_untimed)):
            yield action


def event_of(action: Action) -> Hashable:
    """Return what identifies a step in another run, in which its messages and its effects may have other values."""
    route = action.envelope and route_of(action.envelope)
    position = action.outcome if action.kind is Kind.OTHER else None  # which stopwatch expires
    return action.kind, action.node, action.handler, action.about, route, action.link, action.sides, position


def describe_idle_in_loop(clocks: Clocks, trace: Trace) -> Iterator[str]:
    """Yield sentences on the handlers that could run whenever time passes in the loop of a run, if it has one."""
    if trace.loop is None:
        return
    idle, fairness = _idle_handlers(clocks, trace, trace.loop), clocks.system.fairness
    cut_off = [one for one in idle if one.peer and trace.states[-1].is_up(one.peer)]
    evaded = [one for one in idle if one not in cut_off]
    if evaded and fairness.choices is Strength.WEAK and fairness.per == "action":
        yield (
            f"The loop disables {_names(evaded)} only for instants. "
            "That evades weak fairness, but not --fairness strong."
        )
    if cut_off:
        yield f"{_names(cut_off)} could suspect a node that is cut off throughout the loop. {UNTIMED_DETECTOR}"


def describe_idle_in_wait(clocks: Clocks, trace: Trace, wait: Span) -> str:
    """Return sentences on the handlers that could have met a missed deadline, alone or together."""
    idle = _idle_handlers(clocks, trace, wait.first)
    suffice = cache(partial(_end_wait, clocks, trace, wait))
    named = [one for one in idle if suffice(frozenset([one]))]
    if not named and len(idle) > 1 and suffice(least := frozenset(idle)):
        for one in idle:
            if suffice(least - {one}):
                least -= {one}
        # If any two of three make a quorum, each can replace a member of the least set.
        named = [one for one in idle if any(suffice(least - {other} | {one}) for other in least)]
    if not named:
        return ""
    rules = dict.fromkeys(UNTIMED_DETECTOR if one.peer else _UNTIMED_CHOICE for one in named)
    return f"{_names(named)} could run throughout the wait. {' '.join(rules)}"


def _names(handlers: Collection[_IdleHandler]) -> str:
    return enumerated(list(dict.fromkeys(f"{one.name} of {one.node}" for one in handlers)))


def _idle_handlers(clocks: Clocks, trace: Trace, first: int) -> list[_IdleHandler]:
    """Return the ``untimed_steps`` that can run whenever time passes after ``first`` steps, but are not taken."""
    possible = [
        set(map(_IdleHandler.of, untimed_steps(clocks, trace, at)))
        for at in range(first, len(trace.steps))
        if trace.times[at] < trace.times[at + 1]
    ]
    taken = {_IdleHandler.of(step.action) for step in trace.steps[first:]}
    return sorted(set.intersection(*possible) - taken) if possible else []


def _end_wait(clocks: Clocks, trace: Trace, wait: Span, handlers: frozenset[_IdleHandler]) -> bool:
    """Return whether some handlers and the steps that they enable can reach the goal of a missed deadline, in any time.

    The search starts where the run last lets time pass. It leaves out faults, and the other steps that are pending
    there, such as a slow timer, which would reach the goal without these handlers.
    """
    stopwatch = trace.steps[wait.last - 1].action.outcome
    start = trace.states[max(at for at in range(wait.last) if trace.times[at] < trace.times[at + 1])]
    steps = clocks.situation(start).steps
    pending = {event_of(one) for one, _ in steps if _IdleHandler.of(one) not in handlers}
    waiting, seen = deque([start]), {start}
    with suppress(EverywayError):  # the model may fail in a state that the check has not visited
        while waiting and len(seen) < MAX_STATES_AFTER_CHOICE:
            for action, after in clocks.situation(waiting.popleft()).steps:
                is_fault = action.is_fault and (action.crashed or not detector_of(action))
                if is_fault or event_of(action) in pending or after in seen:
                    continue
                if shown_in(after, stopwatch) is Watch.IDLE:
                    return True
                seen.add(after)
                waiting.append(after)
    return False
