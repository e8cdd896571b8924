"""Why something never happens: which lasting value keeps a helpful step disabled, and which step wrote it.

A value that stays the same to the end of the run is set back to an earlier one. If the goal then becomes reachable,
the first step on that path that the real run cannot take is the helpful one.
"""

from __future__ import annotations

import ast
import inspect
import re
from collections.abc import Iterator, Sequence
from typing import Any

from everyway.counterexamples.labels import describe_changes, describe_values, is_built_in
from everyway.counterexamples.parts import Location, with_value
from everyway.counterexamples.story import told
from everyway.counterexamples.trace import RootCause
from everyway.inspection.source import definition_of
from everyway.language.action import Action
from everyway.language.runs import (
    Transition,
    trigger_of,
)
from everyway.language.shared import Act
from everyway.language.world import World
from everyway.support.naming import counted, truncate

from .experiments import delivery_of, is_handled, reaction_of
from .run import Run

MAX_BLOCKERS = 3
MAX_EARLIER_VALUES = 2
MAX_GUARD_CHARS = 70


def obstacles(run: Run) -> tuple[list[RootCause], list[RootCause]]:
    """Return the steps without which the goal is reachable, and facts that explain why the run makes no progress."""
    experiments = run.experiments
    if not experiments.is_trapped:
        return [], list(_missed_chance(run)) or _dead_end(run)
    causes: list[RootCause] = []
    facts: list[RootCause] = []
    for location in () if experiments.has_code else _lasting_writes(run):
        if len(causes) == MAX_BLOCKERS:
            break
        for blocker, is_repetition in _blocker(run, location):
            rest = run.actions(run.after(blocker.step))
            # A flag that keeps its own step from being repeated is normal, so that step is not to blame.
            is_cause = not is_repetition and experiments.avoidance(blocker.step - 1, rest, is_patient=True)
            (causes if is_cause else facts).append(blocker)
    since = [] if causes else _point_of_no_return(run) or facts[:1]
    deferred = [] if causes or experiments.has_code else _deferred_message(run)
    return causes, [*since, *deferred, *_dead_end(run)]


def _point_of_no_return(run: Run) -> list[RootCause]:
    """Return the last step before which the goal was reachable, with what could have happened instead; not a fault."""
    experiments = run.experiments
    try:
        for number in range(experiments.loop, 0, -1):
            step, before = run.step(number), experiments.states[number - 1]
            if step.is_fault:
                break
            if path := experiments.path_to_goal([before]):
                if len(path) == 1:  # the step has only begun something that does not end
                    break
                other, after = path[1]
                changes = ", ".join(describe_changes(other, before, after))
                instead = told(other, experiments.system) + (f" ({changes})" if changes else "")
                return [
                    RootCause(
                        number, f"{step.description}; the run could still go on with “{instead}” instead"
                    )
                ]
    except Exception:  # too many states, or the model fails beyond its boundary
        pass
    return []


def _lasting_writes(run: Run) -> list[Location]:
    """Return the locations that were last written before the loop, and not by a fault; the latest first."""
    writers = {location: run.flow.writers(location) for location in run.flow.values[-1]}
    lasting = [
        location
        for location, numbers in writers.items()
        if numbers and numbers[-1] <= run.experiments.loop and not run.step(numbers[-1]).is_fault
    ]
    return sorted(lasting, key=lambda location: (run.lateness(writers[location][-1]), location), reverse=True)


def _blocker(run: Run, location: Location) -> Iterator[tuple[RootCause, bool]]:
    """Yield the last write of a location if it disables a helpful step, and whether that step has written there."""
    experiments, writers = run.experiments, run.flow.writers(location)
    end, value = experiments.states[-1], run.flow.values[-1][location]
    for writer in writers[::-1][:MAX_EARLIER_VALUES]:
        earlier = run.flow.values[writer - 1].get(location)
        try:
            path = earlier != value and experiments.path_to_goal([with_value(end, location, earlier)])
            helpful = _disabled_step(run, path, location, earlier) if path else None
        except Exception:  # the altered state may be unreachable, so the model need not cope with it
            continue
        if helpful is not None:
            events = [trigger_of(run.step(number).action) for number in writers if number >= writer]
            is_repetition = trigger_of(helpful) in events
            yield _describe_blocker(run, location, earlier, helpful, is_repetition), is_repetition
            return


def _deferred_message(run: Run) -> list[RootCause]:
    """Return the last write of a lasting value because of which a handler defers a message for ever.

    This is a fact and not a cause: the goal may need more than that delivery, as when a lock's holder is stuck too.
    """
    experiments = run.experiments
    end, looping = experiments.states[-1], experiments.states[experiments.loop :]
    if not isinstance(end, World):
        return []
    deliveries = [delivery_of(envelope) for envelope in sorted(set(end.in_flight()), key=str)]
    for location in _lasting_writes(run):
        earlier = run.flow.values[run.flow.writers(location)[-1] - 1].get(location)
        for delivery in deliveries:
            if location[0] not in ("", delivery.node):  # a handler reads only its node and shared variables
                continue
            try:
                step = experiments.similar_step(with_value(end, location, earlier), delivery)
                if step is None or not is_handled(step[0]):
                    continue
                is_deferred = not any(experiments.similar_step(state, delivery) for state in looping)
            except Exception:  # the altered state may be unreachable, so the model need not cope with it
                continue
            if is_deferred:
                return [_describe_blocker(run, location, earlier, step[0], is_repetition=False)]
    return []


def _describe_blocker(
    run: Run, location: Location, earlier: Any, action: Any, is_repetition: bool
) -> RootCause:
    """Describe the last write of a location, and the action that an earlier value would enable."""
    node, name = location
    writer = run.flow.writers(location)[-1]
    lasting = describe_values(f"{node}.{name}" if node else name, run.flow.values[-1][location], earlier)
    disabled = f"“{told(action, run.experiments.system, with_writes=False)}”"
    effect = f"so {disabled} does not happen again" if is_repetition else f"which disables {disabled}"
    text = f"{run.step(writer).description}; from then on {lasting}, {effect}"
    return RootCause(writer, text + _describe_guard(run, action, name), fields=(name,))


def _disabled_step(run: Run, path: Sequence[Transition], location: Location, earlier: Any) -> Any:
    """Return the first action of a path that the real run cannot take, if the value in a location is what disables it.

    The path starts in an altered state, so it may have messages that no real run sends. The action is therefore looked
    up again in the state that the real run reaches, with only that value changed.
    """

    def same_step(state: Any, action: Any) -> Transition | None:
        step = run.experiments.similar_step(state, action, is_patient=True)
        is_different = step and is_handled(action) and reaction_of(step[0]) != reaction_of(action)
        return None if is_different else step

    state = run.experiments.states[-1]
    for action, _ in path[1:]:
        if step := same_step(state, action):
            state = step[1]
            continue
        enabled = same_step(with_value(state, location, earlier), action)
        return enabled[0] if enabled else None
    return None


def _describe_guard(run: Run, action: Any, name: str) -> str:
    """Return the condition in an action's code that reads a field, or its only one; empty if there is no such one."""
    if isinstance(action, Action) and action.node is not None:
        function = getattr(type(run.experiments.states[-1][action.node]), action.handler, None)
    else:
        function = (
            getattr(type(run.experiments.system), action.name, None) if isinstance(action, Act) else None
        )
    code = getattr(inspect.unwrap(function), "__code__", None) if function else None
    definition = code and not is_built_in(function) and definition_of(code)
    if not definition:
        return ""
    tests = [ast.unparse(node.test) for node in ast.walk(definition) if isinstance(node, ast.If)]
    reading = [
        test for test in tests if re.search(rf"\.{re.escape(name.partition('[')[0])}\b", test)
    ] or tests
    return f" (if {truncate(reading[0], MAX_GUARD_CHARS)})" if len(reading) == 1 else ""


def _missed_chance(run: Run) -> Iterator[RootCause]:
    """Yield the step of a loop that leaves the shortest path to the goal."""
    experiments = run.experiments
    looping = experiments.states[experiments.loop : -1]
    try:
        path = looping and experiments.lacks_goal and experiments.path_to_goal(looping)
    except Exception:  # too many states, or the model fails beyond its boundary
        return
    if path:
        number = experiments.loop + looping.index(path[0][1]) + 1
        other = told(path[1][0], experiments.system, with_writes=False)
        yield RootCause(
            number,
            f"{run.step(number).description}, although “{other}” could reach the goal in "
            f"{counted(len(path) - 1, 'step')}; fairness does not force that",
        )


def _dead_end(run: Run) -> list[RootCause]:
    """Return the last step in which a message to or from a waiting node had no effect, or else got no reply.

    The nodes of the promise may wait for others. So next come the nodes that retry in the loop, and then any node.
    """
    promised = {cause.node for cause in run.blame if cause.node} or {node for node, _ in run.read}
    retrying = {step.node for step in run.steps[run.experiments.loop :] if step.node and step.message is None}
    everyone = {lifeline.node for lifeline in run.recording.lifelines}
    for waiting in (promised, retrying):
        if found := list(_unhandled(run, waiting)) or list(_unanswered(run, waiting)):
            break
    else:
        found = list(_unhandled(run, everyone))
    return sorted(found, key=lambda fact: run.lateness(fact.step))[-1:]


def _unanswered(run: Run, waiting: set[str]) -> Iterator[RootCause]:
    """Yield the steps that handled a message from a waiting node which has received nothing since, and sent none."""
    for step in run.steps:
        message = run.received(step.number)
        if message is None or message.sender not in waiting or step.sent or step.is_fault or step.is_ignored:
            continue
        if not any(
            other.to == message.sender and (other.delivered_by or 0) > step.number for other in run.messages
        ):
            yield RootCause(step.number, f"{step.description}, but sends nothing")


def _unhandled(run: Run, waiting: set[str]) -> Iterator[RootCause]:
    """Yield the messages to or from a waiting node that had no effect, and that nothing made up for."""
    handled = [
        (message, type(step.action.envelope.message))
        for step in run.steps
        if (message := run.received(step.number)) and not step.is_ignored
    ]
    for step in run.steps:
        if step.message is None or step.is_fault or not (step.is_ignored or step.kind.effects.discards):
            continue
        message, kind = run.messages[step.message], type(step.action.envelope.message)
        parties = {message.sender, message.to} & waiting
        is_made_up = any(
            (other.to in parties and (other.delivered_by or 0) > message.sent_by)
            or (other.sender, other.to, other_kind) == (message.sender, message.to, kind)
            for other, other_kind in handled
        )
        if parties and not is_made_up:
            yield RootCause(step.number, step.description)
