"""The whole state space of a small model as a graph, enumerated with the reference semantics and no reductions."""

import itertools
from collections.abc import Collection, Iterator, Sequence
from enum import Enum
from typing import Any

from attrs import evolve

from everyway.counterexamples.drawing.annotations import frame_of, step_notes
from everyway.counterexamples.drawing.frame import Frame
from everyway.counterexamples.drawing.stategraph import GraphEdge, GraphState, NotDrawable, StateGraph, Status
from everyway.counterexamples.explaining.headline import subject
from everyway.counterexamples.trace import Trace
from everyway.counterexamples.values.expressions import format_value
from everyway.counterexamples.values.parts import Location, values_of
from everyway.counterexamples.wording.labels import message_label
from everyway.counterexamples.wording.sentences import told
from everyway.explorer import Check
from everyway.explorer.shrinking.violations import ViolationTest
from everyway.explorer.verdict import Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.semantics.runs import system_for_run
from everyway.language.semantics.timeouts.livelocks import LookaheadLimitError
from everyway.language.system import System
from everyway.language.transition_system import SearchedSystem, bounded_lookahead
from everyway.language.world import World
from everyway.support.naming import all_of, counted

MAX_STATES, MAX_ARROWS = 100, 300
"""A larger space is not readable, and takes Graphviz long to lay out."""
_MAX_STEPS_PER_ARROW = 3
_STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.NO_DEADLOCK, PropertyKind.RECOVERABLE)

_Space = dict[Any, list[tuple[Any, Any]]]
"""The steps from each state."""


def whole_space(check: Check, trace: Trace | None) -> StateGraph:
    """Return all states of a check, with the run of ``trace`` highlighted.

    The colours refer to the promise of a counterexample, or else to all promises. Raises ``NotDrawable`` if the space
    is too large.
    """
    if trace is not None and trace.is_unconfirmed:  # it may leave the bounds, and proves no state bad
        raise NotDrawable(f"'{trace.property}' is undecided")
    if check.time_mode.is_timed:
        raise NotDrawable("the whole space is not drawn under time bounds")
    if trace is not None:  # it may come from a second search, which has more timeouts
        check = evolve(check, system=system_for_run(check.system, (step.action for step in trace.steps)))
    promises = check.properties
    if trace is not None and trace.is_violation:
        promises = tuple(promise for promise in promises if promise.name == trace.property)
    try:
        with bounded_lookahead(check.system, MAX_STATES):
            space = _enumerate(SearchedSystem(check.system))
        if trace is not None and trace.loop is not None:
            bad = set(trace.states[trace.loop :])
        else:
            bad = _violating_states(check, space, promises)
    except NotDrawable:
        raise
    except LookaheadLimitError:
        raise NotDrawable(f"the whole graph has more than {MAX_STATES} states") from None
    except Exception as error:  # the model's code runs here, also in states that the search has not visited
        raise NotDrawable(f"the model raises {type(error).__name__} elsewhere in the space") from error
    edges = tuple(_edges(check, space, trace))
    if len(edges) > MAX_ARROWS:
        raise NotDrawable(f"the whole space exceeds {MAX_ARROWS} arrows")
    states = tuple(
        GraphState(lines, Status.BAD if state in bad else Status.ORDINARY)
        for state, lines in zip(space, _labels(check, space, trace), strict=True)
    )
    scope = f"{subject(check.system)}: {all_of(len(space), 'state')}"
    conditions = check.system.conditions if isinstance(check.system, System) else ""
    legend = " ".join(_legend(trace, has_bad_states=bool(bad)))
    if trace is None or not trace.is_violation:
        return StateGraph(Frame(scope, notes=(legend,), scope=conditions, is_violation=None), states, edges)
    frame = frame_of(trace)
    frame = evolve(frame, notes=(*frame.notes, legend), scope=f"{scope} · {trace.summary}")
    return StateGraph(frame, states, edges)


def _enumerate(system: SearchedSystem) -> _Space:
    space: _Space = {}
    queue = list(system.initial())
    for state in queue:  # the list grows
        if state in space:
            continue
        if len(space) == MAX_STATES:
            raise NotDrawable(f"the whole graph has more than {MAX_STATES} states")
        space[state] = system.steps(state)
        queue += [after for _, after in space[state]]
    return _in_reverse_postorder(space)


def _in_reverse_postorder(space: _Space) -> _Space:
    """Order the states so that only the steps that close a cycle lead backwards."""
    seen: set[Any] = set()
    finished: list[Any] = []

    def visit(state: Any) -> None:
        if state not in seen:
            seen.add(state)
            for _, after in space[state]:
                visit(after)
            finished.append(state)

    for state in space:
        visit(state)
    return {state: space[state] for state in reversed(finished)}


def _violating_states(check: Check, space: _Space, promises: Sequence[Property]) -> set[Any]:
    return {
        state
        for state, promise in itertools.product(space, promises)
        if promise.kind in _STATE_KINDS
        and ViolationTest(check.system, promise).is_violated([Visit(None, state)])
    }


def _edges(check: Check, space: _Space, trace: Trace | None) -> Iterator[GraphEdge]:
    """Yield an arrow for each step of the run, and one for all other steps from one state to another."""
    index = {state: position for position, state in enumerate(space)}
    taken = []
    if trace is not None:
        notes = step_notes(trace)
        for step, (before, after) in zip(trace.steps, itertools.pairwise(trace.states), strict=True):
            taken.append((before, step.action))
            text = f"{step.number}. {step.description}"
            yield GraphEdge(
                index[before], index[after], (text,), is_on_run=True, note=notes.get(step.number, "")
            )
    for state, steps in space.items():
        arrows: dict[Any, list[str]] = {}
        for action, after in steps:
            if after != state and (state, action) not in taken:
                text = told(action, check.system, with_writes=False, before=state)
                arrows.setdefault(after, []).append(text)
        for after, (first, *others) in arrows.items():
            if len(others) >= _MAX_STEPS_PER_ARROW:
                others = [counted(len(others), "other step")]
            yield GraphEdge(index[state], index[after], (first, *(f"or {text}" for text in others)))


def _labels(check: Check, space: _Space, trace: Trace | None) -> Iterator[tuple[str, ...]]:
    """Yield the lines of each state, with the fields that differ between states or that the promise reads."""
    values = [values_of(state) for state in space]
    read = () if trace is None else trace.read
    shown = {
        location
        for location in set().union(*values)
        if location[1] in read
        or len(space) == 1
        or any(other.get(location) != values[0].get(location) for other in values)
    }
    system = SearchedSystem(check.system)
    initial = set(system.initial())
    for state in space:
        lines = list(_describe_state(state, shown))
        if state in initial:
            lines.insert(0, "(start)")
        if system.is_pruned(state):
            lines.append("(outside the boundary)")
        yield tuple(lines)


def _describe_state(state: Any, shown: Collection[Location]) -> Iterator[str]:
    fields: dict[str, list[str]] = {}
    for (owner, name), value in values_of(state).items():
        if (owner, name) in shown:
            is_self_explanatory = not name or (owner and owner not in fields and isinstance(value, Enum))
            text = format_value(value)
            fields.setdefault(owner, []).append(text if is_self_explanatory else f"{name}={text}")
    if not isinstance(state, World):
        yield from itertools.chain(*fields.values())
        return
    for node in state:
        texts = fields.get(node.id, []) + ([] if state.is_up(node) else ["down"])
        if texts:
            yield f"{node.id}: {', '.join(texts)}"
    yield from fields.get("", ())
    if state.is_partitioned:
        yield "partition: " + " | ".join(", ".join(side) for side in state.sides)
    for sender, receiver in sorted(state.cut_links):
        yield f"cut: {sender} to {receiver}"
    for envelope in state.in_flight():
        yield f"{envelope.sender} → {envelope.to}: {message_label(envelope.message)}"


def _legend(trace: Trace | None, *, has_bad_states: bool) -> Iterator[str]:
    if trace is not None and trace.steps:
        yield "Thick: the counterexample." if trace.is_violation else f"Thick: a run for “{trace.property}”."
    if has_bad_states:
        if trace is not None and trace.loop is not None:
            yield "Red: where it stays forever."
        elif trace is not None and trace.is_stuck:
            yield "Red states are stuck."
        else:
            yield "Red states violate a promise."
