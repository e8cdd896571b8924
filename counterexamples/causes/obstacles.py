"""Why something never happens: which lasting value keeps a helpful step disabled, and which step wrote it.

A value that stays the same to the end of the run is set back to an earlier one. If the goal then becomes reachable,
the first step on that path that the real run cannot take is the helpful one.
"""

from __future__ import annotations

import ast
import inspect
import itertools
import re
from collections.abc import Iterator, Sequence
from typing import Any

from everyway.counterexamples.labels import describe_changes, describe_values, is_built_in
from everyway.counterexamples.parts import Location, with_value
from everyway.counterexamples.story import describe_disabled, name_event, told
from everyway.counterexamples.trace import RootCause, TraceStep
from everyway.inspection.source import definition_of
from everyway.language.action import Action
from everyway.language.semantics.runs import (
    Transition,
    trigger_of,
)
from everyway.language.shared import Act
from everyway.support.naming import counted, truncate

from .experiments import is_handled, reaction_of
from .run import Run

MAX_BLOCKERS = 3
MAX_EARLIER_VALUES = 2
MAX_GUARD_CHARS = 70
_Step = tuple[Any, Any, Any]
"""An action, with the states before and after it."""


def disabling_writes(run: Run, faults: Sequence[RootCause]) -> list[RootCause]:
    """Return the writes that disable a helpful step for good, if the goal is reachable when their step is left out.

    A write before the tested ``faults`` was harmless until they struck, so it does not count.
    """
    if run.experiments.has_code:
        return []
    first_fault = min((fault.step for fault in faults), default=0)
    written = (location for location in _lasting_writes(run) if run.flow.writers(location)[-1] > first_fault)
    blockers = (blocker for location in written if (blocker := _blocker(run, location)))
    needed = (
        blocker
        for blocker in blockers
        if run.experiments.avoidance(blocker.step - 1, run.actions(run.after(blocker.step)), is_patient=True)
    )
    return list(itertools.islice(needed, MAX_BLOCKERS))


def turning_point(run: Run) -> list[RootCause]:
    """Return the step after which the goal is unreachable, or else the one by which a loop avoids it."""
    return _point_of_no_return(run) if run.experiments.is_trapped else list(_missed_chance(run))


def _point_of_no_return(run: Run) -> list[RootCause]:
    """Return the last step before which the goal was reachable, with what could have happened instead; not a fault."""
    experiments = run.experiments
    try:
        for number in range(experiments.loop, 0, -1):
            step, before = run.step(number), experiments.states[number - 1]
            if step.is_fault:
                break
            if path := experiments.goals.path_from([before]):
                if len(path) == 1:  # the step has only begun something that does not end
                    break
                return [RootCause(number, _describe_wrong_turn(run, step, path))]
    except Exception:  # too many states, or the model fails beyond its boundary
        pass
    return []


def _describe_wrong_turn(run: Run, step: TraceStep, path: Sequence[Transition]) -> str:
    """Say how a step that makes the goal unreachable differs from a path that reaches it."""
    if step.is_ignored:
        own = [action for action, _ in path[1:] if action.node == step.node and is_handled(action)]
        for enabling, action in itertools.pairwise(own):
            if action.envelope == step.action.envelope:
                return (
                    f"{step.node} ignores {name_event(action)}, which arrives before {name_event(enabling)}"
                )
    (_, before), (other, after) = path[:2]
    changes = ", ".join(describe_changes(other, before, after))
    instead = told(other, run.experiments.system) + (f" ({changes})" if changes else "")
    return f"it makes the goal unreachable, unlike “{instead}”"


def _lasting_writes(run: Run) -> list[Location]:
    """Return the locations that were last written before the loop, and not by a fault; the latest first."""
    writers = {location: run.flow.writers(location) for location in run.flow.values[-1]}
    lasting = [
        location
        for location, numbers in writers.items()
        if numbers and numbers[-1] <= run.experiments.loop and not run.step(numbers[-1]).is_fault
    ]
    return sorted(lasting, key=lambda location: (run.lateness(writers[location][-1]), location), reverse=True)


def _blocker(run: Run, location: Location) -> RootCause | None:
    """Return the last write of a location if it disables a helpful step."""
    experiments, writers = run.experiments, run.flow.writers(location)
    end, value = experiments.states[-1], run.flow.values[-1][location]
    for writer in writers[::-1][:MAX_EARLIER_VALUES]:
        earlier = run.flow.values[writer - 1].get(location)
        try:
            path = earlier != value and experiments.goals.path_from([with_value(end, location, earlier)])
            helpful = _disabled_step(run, path, location, earlier) if path else None
        except Exception:  # the altered state may be unreachable, so the model need not cope with it
            continue
        if helpful is not None:
            events = [trigger_of(run.step(number).action) for number in writers if number >= writer]
            # A flag that keeps its own step from being repeated is normal, so that step is not to blame.
            is_repetition = trigger_of(helpful[0]) in events
            return None if is_repetition else _describe_blocker(run, location, earlier, helpful)
    return None


def _describe_blocker(run: Run, location: Location, earlier: Any, helpful: _Step) -> RootCause:
    """Describe the last write of a location, and the action that an earlier value would enable."""
    node, name = location
    writer = run.flow.writers(location)[-1]
    lasting = describe_values(f"{node}.{name}" if node else name, run.flow.values[-1][location], earlier)
    action = helpful[0]
    text = f"once {lasting}, {describe_disabled(*helpful)}"
    if isinstance(action, Act) and trigger_of(action) in map(trigger_of, run.actions(run.after(writer))):
        text += " when it is needed"  # it still happens at other times
    return RootCause(writer, text + _describe_guard(run, action, name), fields=(name,))


def _disabled_step(run: Run, path: Sequence[Transition], location: Location, earlier: Any) -> _Step | None:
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
        altered = with_value(state, location, earlier)
        enabled = same_step(altered, action)
        return (enabled[0], altered, enabled[1]) if enabled else None
    return None


def _describe_guard(run: Run, action: Any, name: str) -> str:
    """Return the condition in an action's code that reads a field; empty unless there is exactly one."""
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
    reading = [test for test in tests if re.search(rf"\.{re.escape(name.partition('[')[0])}\b", test)]
    return f" (it tests {truncate(reading[0], MAX_GUARD_CHARS)})" if len(reading) == 1 else ""


def _missed_chance(run: Run) -> Iterator[RootCause]:
    """Yield the step of a loop that leaves the shortest path to the goal."""
    experiments = run.experiments
    looping = experiments.states[experiments.loop : -1]
    try:
        path = looping and experiments.lacks_goal and experiments.goals.path_from(looping)
    except Exception:  # too many states, or the model fails beyond its boundary
        return
    if path:
        number = experiments.loop + looping.index(path[0][1]) + 1
        other = told(path[1][0], experiments.system, with_writes=False)
        steps = counted(len(path) - 1, "step")
        text = f"it happens instead of “{other}”, which leads to the goal in {steps}; fairness allows this"
        yield RootCause(number, text)
