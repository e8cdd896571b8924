"""The state graph of one run: selects the fields and the states that matter, and folds the steps between them."""

import itertools
from collections.abc import Iterator

from attrs import frozen

from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.trace import Trace, TraceStep
from everyway.counterexamples.values.expressions import format_value
from everyway.counterexamples.values.parts import Location, values_of
from everyway.counterexamples.wording.labels import node_label
from everyway.counterexamples.wording.sentences import calm

from .annotations import frame_of, step_notes
from .stategraph import GraphEdge, GraphState, StateGraph, Status

MAX_COLUMNS = 9
_MAX_LASTING_CHANGES = 2
SAFE_TEXT = "No violation is reachable."


@frozen
class Column:
    """A field of a node, a shared variable, or a node's label, with its text in each state of the run."""

    owner: str
    name: str
    values: tuple[str, ...]

    @property
    def location(self) -> Location:
        """Its owner and its name."""
        return self.owner, self.name

    @property
    def varies(self) -> bool:
        """Whether a step changes it."""
        return len(set(self.values)) > 1

    @property
    def title(self) -> str:
        """E.g. "P1.phase"."""
        return ".".join(filter(None, (self.owner, self.name))) or "state"


def select_columns(trace: Trace) -> list[Column]:
    """Return the fields that the promise reads or a cause writes. If there are too many, the blamed ones stay."""
    trace = continued(trace)
    blamed = {(cause.node, cause.field) for cause in trace.blame}
    racing: set[Location] = set()
    for cause in trace.root_causes:
        owners = ("", trace.steps[cause.step - 1].node or "")
        blamed.update(itertools.product(owners, cause.fields))
        if cause.after and not cause.fields:  # a race is about what its two steps write
            changes = trace.steps[cause.after - 1].changes + trace.steps[cause.step - 1].changes
            racing.update((change.where, change.field) for change in changes)

    fields = _field_columns(trace)
    columns = [column for column in fields if column.name in trace.read or column.location in blamed | racing]
    columns += _context_columns(trace, columns, [column for column in fields if column not in columns])
    ranked = sorted(
        columns,
        key=lambda column: (column.location not in blamed, not column.varies, column.name not in trace.read),
    )
    kept = [column for column in columns if column in ranked[:MAX_COLUMNS]]
    kept += [column for column in _crash_columns(trace) if column.varies]
    owners_in_order = [*trace.initial, ""]
    return sorted(kept, key=lambda column: owners_in_order.index(column.owner))


def _context_columns(trace: Trace, chosen: list[Column], others: list[Column]) -> list[Column]:
    """Return the labels and ``others`` that a reader needs besides the ``chosen`` columns."""
    # A node gets its label as a column if neither a column nor its steps would show how it changes.
    described = {column.owner for column in chosen if column.varies}
    described.update(step.node for step in trace.steps if step.node and step.edits)
    found = [
        column
        for column in _label_columns(trace)
        if column.owner not in described and (column.varies or (not trace.read and column.values[0]))
    ]
    if trace.is_stuck and any(step.edits for step in trace.steps):
        # Any lasting change may be what blocks the goal. Show the latest.
        lasting = [column for column in others if column.values[0] != column.values[-1]]
        lasting.sort(key=lambda column: column.values.index(column.values[-1]))
        found += lasting[-_MAX_LASTING_CHANGES:]
    if not any(column.varies for column in chosen + found):
        found += [column for column in others if column.varies]
    return found if chosen or found else others


def _field_columns(trace: Trace) -> list[Column]:
    states = [values_of(state) for state in trace.states]
    locations = dict.fromkeys(location for state in states for location in state)
    return [
        Column(*location, tuple(format_value(state.get(location)) for state in states))
        for location in locations
    ]


def _label_columns(trace: Trace) -> Iterator[Column]:
    for node in trace.initial:
        yield Column(node, "", tuple(calm(node_label(world[node]), trace.initial) for world in trace.states))


def _crash_columns(trace: Trace) -> Iterator[Column]:
    for node in trace.initial:
        yield Column(node, "up/down", tuple("up" if world.is_up(node) else "down" for world in trace.states))


def essential_states(trace: Trace) -> set[int]:
    """Return the states that are never folded, each as the number of the step that leads to it."""
    whole = continued(trace)
    found = {0, len(trace.steps), len(whole.steps), *step_notes(trace)}
    found.update(cause.after for cause in trace.root_causes)
    if whole.loop is not None:
        found.add(whole.loop)
    if whole.round is not None:
        found.add(whole.round.first - 1)
    if trace.way_out is not None:
        found.add(trace.way_out[0] - 1)
    return found


def eventful_states(trace: Trace, columns: list[Column]) -> list[int]:
    """Return the states after a fault or a change in a column: first those after faults and blame, then the latest."""
    steps = [
        step
        for step in reversed(continued(trace).steps)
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
    whole, columns, notes = continued(trace), select_columns(trace), step_notes(trace)
    numbers = sorted({*essential_states(trace), *eventful_states(trace, columns)})
    states = []
    for number in numbers:
        lines = tuple(f"{column.title} = {column.values[number]}" for column in columns)
        states.append(GraphState(lines, Status.BAD if is_bad(trace, number) else Status.ORDINARY))
    edges = []
    for index, (before, after) in enumerate(itertools.pairwise(numbers)):
        lines = tuple(f"{step.number}. {step.description}" for step in whole.steps[before:after])
        edges.append(GraphEdge(index, index + 1, lines, is_on_run=True, note=notes.get(after, "")))
    if whole.repeated:
        label = "the same state" if whole.round is None else whole.round.growth or "the next round"
        edges.append(
            GraphEdge(len(numbers) - 1, numbers.index(whole.repeated[0] - 1), (label,), is_on_run=True)
        )
    if trace.way_out is not None:
        number, way = trace.way_out
        edges.append(GraphEdge(numbers.index(number - 1), len(states), (f"instead: {way}",)))
        states.append(GraphState((SAFE_TEXT,), Status.SAFE))
    return StateGraph(frame_of(trace), tuple(states), tuple(edges))


def is_bad(trace: Trace, number: int) -> bool:
    """Return whether the state after a step ends a counterexample, or is in its loop or its trap."""
    return trace.is_violation and number >= (len(trace.steps) if trace.loop is None else trace.loop)
