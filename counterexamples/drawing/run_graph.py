"""The state graph of one run: selects the fields and the states that matter, and folds the steps between them."""

from __future__ import annotations

import itertools
from collections.abc import Iterator

from attrs import frozen

from everyway.counterexamples.expressions import format_value
from everyway.counterexamples.labels import node_label
from everyway.counterexamples.parts import Location, values_of
from everyway.counterexamples.story import calm
from everyway.counterexamples.trace import Trace, TraceStep

from .annotations import step_notes
from .stategraph import GraphEdge, GraphState, StateGraph, Status

MAX_COLUMNS = 9
SAFE_TEXT = "No violation is reachable."


@frozen
class Column:
    """A field of a node, a shared variable, or a node's label, with its text in each state of the run."""

    owner: str
    name: str
    values: tuple[str, ...]

    @property
    def title(self) -> str:
        """E.g. "P1.phase"."""
        return ".".join(filter(None, (self.owner, self.name))) or "state"


def select_columns(trace: Trace) -> list[Column]:
    """Return the fields that the promise reads or a cause writes. If there are too many, the blamed ones stay."""
    states = [values_of(state) for state in trace.states]
    locations = list(dict.fromkeys(location for state in states for location in state))
    blamed = {(cause.node, cause.field) for cause in trace.blame}
    racing: set[Location] = set()
    for cause in trace.root_causes:
        owners = ("", trace.steps[cause.step - 1].node or "")
        blamed.update(itertools.product(owners, cause.fields))
        if cause.after and not cause.fields:  # a race is about what its two steps write
            changes = trace.steps[cause.after - 1].changes + trace.steps[cause.step - 1].changes
            racing.update((change.where, change.field) for change in changes)

    def column(location: Location) -> Column:
        return Column(*location, tuple(format_value(state.get(location)) for state in states))

    def varies(column: Column) -> bool:
        return len(set(column.values)) > 1

    columns = [
        column(location) for location in locations if location[1] in trace.read or location in blamed | racing
    ]
    if not any(
        map(varies, columns)
    ):  # the promise reads an observer, or waits for something that never happens
        others = list(filter(varies, _label_columns(trace)))
        columns += others or filter(varies, map(column, locations))
    columns = columns or [column(location) for location in locations]
    ranked = sorted(
        columns,
        key=lambda column: (
            (column.owner, column.name) not in blamed,
            not varies(column),
            column.name not in trace.read,
        ),
    )
    kept = [column for column in columns if column in ranked[:MAX_COLUMNS]]
    owners_in_order = [*trace.initial, ""]
    return sorted(
        [*kept, *filter(varies, _crash_columns(trace))],
        key=lambda column: owners_in_order.index(column.owner),
    )


def _label_columns(trace: Trace) -> Iterator[Column]:
    for node in trace.initial:
        yield Column(node, "", tuple(calm(node_label(world[node]), trace.initial) for world in trace.states))


def _crash_columns(trace: Trace) -> Iterator[Column]:
    for node in trace.initial:
        yield Column(node, "", tuple("up" if world.is_up(node) else "down" for world in trace.states))


def essential_states(trace: Trace) -> set[int]:
    """Return the states that are never folded, each as the number of the step that leads to it."""
    found = {0, len(trace.steps), *step_notes(trace), *(cause.after for cause in trace.root_causes)}
    if trace.loop is not None:
        found.add(trace.loop)
    if trace.way_out is not None:
        found.add(trace.way_out[0] - 1)
    return found


def eventful_states(trace: Trace, columns: list[Column]) -> list[int]:
    """Return the states after a fault or a change in a column: first those after faults and blame, then the latest."""
    steps = [
        step
        for step in reversed(trace.steps)
        if step.is_fault
        or any(column.values[step.number] != column.values[step.number - 1] for column in columns)
    ]
    blamed = trace.blamed
    steps.sort(key=lambda step: not (step.is_fault or step.number in blamed))
    return [step.number for step in steps]


def other_changes(step: TraceStep, columns: list[Column]) -> str:
    """Return what a step has changed besides some columns."""
    shown = {column.name.replace("'", "") for column in columns if column.owner in ("", step.node)}
    changes = (*step.edits, *step.writes)
    return ", ".join(text for text in changes if text.partition(" ")[0].replace("'", "") not in shown)


def as_state_graph(trace: Trace) -> StateGraph:
    """Return the graph of a run for Graphviz."""
    columns, notes = select_columns(trace), step_notes(trace)
    numbers = sorted({*essential_states(trace), *eventful_states(trace, columns)})
    states = []
    for number in numbers:
        lines = tuple(f"{column.title} = {column.values[number]}" for column in columns)
        states.append(GraphState(lines, Status.BAD if is_bad(trace, number) else Status.ORDINARY))
    edges = []
    for index, (before, after) in enumerate(itertools.pairwise(numbers)):
        lines = tuple(f"{step.number}. {step.description}" for step in trace.steps[before:after])
        edges.append(GraphEdge(index, index + 1, lines, is_on_run=True, note=notes.get(after, "")))
    if trace.repeated:
        edges.append(
            GraphEdge(
                len(numbers) - 1, numbers.index(trace.repeated[0] - 1), ("the same state",), is_on_run=True
            )
        )
    if trace.way_out is not None:
        number, way = trace.way_out
        edges.append(GraphEdge(numbers.index(number - 1), len(states), (f"instead: {way}",)))
        states.append(GraphState((SAFE_TEXT,), Status.SAFE))
    return StateGraph(trace.title, (trace.promise, trace.summary), tuple(states), tuple(edges))


def is_bad(trace: Trace, number: int) -> bool:
    """Return whether the state after a step is the one in which a counterexample ends."""
    return trace.is_violation and number == len(trace.steps) and not trace.repeated
