"""Which choices a late timeout may overtake.

A late timeout waits for every choice, so that progress can be checked. But a choice may take any time, so safety must
also hold if the timer fires first. A further search makes the choices optional, which lets every timeout overtake them.
This module tells which of those timeouts are real: a timer still waits for the nodes that it awaits, and for a choice
that restarts it, such as a heartbeat.
"""

from collections.abc import Iterable, Iterator
from itertools import islice

from everyway.language.action import Action, Kind
from everyway.language.handler import Occasion, handlers_for
from everyway.language.semantics.definition import SystemDefinition
from everyway.language.semantics.handler_outcome import HandlerOutcome
from everyway.language.semantics.node_steps import ordinary_steps
from everyway.language.world import World

from .due_timeouts import timer_of, without_due
from .timeout_steps import MAX_RESET_WORLDS, changing_steps, reset_by, running_timeouts


def required_choices(system: SystemDefinition) -> frozenset[str]:
    """Return the names of the choices that late timeouts wait for. A clock orders the steps of production code."""
    if not system.has_late_timeouts:
        return frozenset()
    kinds = {type(start[name]) for start in system.starts for name in start.keys() - system.clocked}
    names = {handler.name for kind in kinds for handler in handlers_for(kind, Occasion.CHOICE)}
    return frozenset(names - system.fairness.exempt)


def pending_choices(
    system: SystemDefinition, world: World, timeouts: Iterable[HandlerOutcome]
) -> Iterator[tuple[str, bool]]:
    """For each of some running timeouts and each choice that delays it, yield the choice and whether it is awaited."""
    if not (timeouts := list(timeouts)):
        return
    for choice, after in changing_steps(system, without_due(world)):
        if choice.kind is Kind.CHOICE and choice.node is not None and choice.node not in system.clocked:
            for timeout in timeouts:
                yield (
                    choice.handler,
                    choice.node in timeout.awaited or _restarts(system, choice, after, timeout),
                )


def choices_pending_at(system: SystemDefinition, world: World, action: Action) -> list[tuple[str, bool]]:
    """Return the ``pending_choices`` of a step, if it is a late timeout."""
    if action.kind is not Kind.TIMEOUT or not action.is_late or action.is_false:
        return []
    own = (one for one in running_timeouts(system, world) if timer_of(one.action) == timer_of(action))
    return list(pending_choices(system, world, own))


def describe_overtaken(system: SystemDefinition, world: World, timeout: Action) -> str:
    """Return a choice that a late timeout of a run has overtaken, as "the choice pay of ann"; empty if none."""
    steps = ordinary_steps(system, without_due(world), with_interrupted=False) if timeout.slow_choices else ()
    for action, after in steps:
        if (
            action.kind is Kind.CHOICE
            and action.handler in timeout.slow_choices
            and after != without_due(world)
        ):
            return f"the choice {action.handler} of {action.node}"
    return ""


def _restarts(system: SystemDefinition, choice: Action, after: World, timeout: HandlerOutcome) -> bool:
    """Return whether a choice, or a message that it causes, is a sign of life after which a timer still runs."""
    timer = timer_of(timeout.action)
    steps = [(choice, after)]
    for action, reached in islice(steps, MAX_RESET_WORLDS):
        if any(timer_of(one.action) == timer for one in reset_by(system, reached, action)):
            return True
        if action.sent:
            steps += [step for step in changing_steps(system, reached) if step[0].envelope in action.sent]
    return False
