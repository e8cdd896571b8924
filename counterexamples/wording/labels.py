"""The texts that pictures show for messages, nodes and changed fields. They keep the model's identifiers.

``str`` of a message, a node or an action is part of stored schedules and JSON reports, and so cannot serve for this.
"""

import itertools
import re
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from importlib import import_module
from pathlib import Path
from typing import Any

import attrs
from attrs import evolve

from everyway.counterexamples.trace import Trace, TraceStep
from everyway.counterexamples.values.expressions import abridge, format_pair, format_value, inherits_str
from everyway.counterexamples.values.parts import Location, values_of
from everyway.inspection.ownership import namespace_of
from everyway.language.action import Action, Kind
from everyway.language.deadlines import Deadline, label_of
from everyway.language.message import Envelope, Message
from everyway.language.node import Node, is_managed_field, survives
from everyway.language.semantics.deadline_slots import with_deadlines
from everyway.language.semantics.updates import as_seen_in
from everyway.language.world import World
from everyway.support.library_files import original_of
from everyway.support.naming import hyphenated, order_key

MAX_REPEATED_CHARS = 32
"""If the two values of a collection are longer together, a change shows only what was added and removed."""
MAX_TUPLE_STATE_CHARS = 50
"""If two states that are tuples are longer together, a step shows only the items that it changed."""
_PHASE_NAME = re.compile(r"(^|_)(state|status|role|phase|stage|mode|pc)$")


def is_built_in(code: Any) -> bool:
    """Return whether a class or function is part of everyway, whose labels and handler names are written as prose."""
    return str(getattr(code, "__module__", "")).startswith("everyway.")


def message_label(message: Any) -> str:
    """Return a message's name and fields, e.g. "ack-epoch epoch=2 log=()", unless its class has its own label."""
    if not inherits_str(message, Message):
        return abridge(str(getattr(message, "_label", message) if is_built_in(type(message)) else message))
    words = [hyphenated(type(message).__name__)]
    for declared in attrs.fields(type(message)):
        name, value = declared.name, getattr(message, declared.name)
        if isinstance(value, bool) and is_built_in(type(message)):
            words.append(name if value else f"not {name}")
        elif isinstance(value, Enum):
            words.append(format_value(value))
        elif value is not None or declared.default is not None:
            words.append(f"{name}={format_value(value)}")
    return " ".join(words)


def dates_of(value: Any) -> tuple[str, ...]:
    """Return the labels of those deadlines in a value that have the times of a run. Equality ignores these."""
    found: list[Deadline] = []

    def collect(running: Deadline) -> Deadline:
        found.append(running)
        return running

    with_deadlines(value, collect)  # the cache of ``deadlines_in`` may return those of an equal value
    return tuple(label_of(one) for one in found if label_of(one) != str(one))


def name_of_deadline(deadline: Deadline) -> str:
    """Return a deadline with its maker, e.g. "L's deadline lease", and with its reader if that is another node."""
    has_reader = deadline.reader not in ("", deadline.maker)
    return f"{deadline.maker}'s deadline {deadline.name}" + (
        f", read by {deadline.reader}," if has_reader else ""
    )


def with_labels(action: Action) -> Action:
    """Return a copy of an action for display, in which each message is replaced by its label."""

    def labelled(envelope: Envelope) -> Envelope:
        return evolve(envelope, message=message_label(envelope.message))

    return evolve(
        action,
        envelope=action.envelope and labelled(action.envelope),
        sent=tuple(map(labelled, action.sent)),
        unsent=tuple(map(labelled, action.unsent)),
        held=tuple(map(labelled, action.held)),
    )


def node_label(node: Node) -> str:
    """Return the text on a node's lifeline: its own label, its enum field, a field such as ``role``, or nothing."""
    if not inherits_str(node, Node):
        return abridge(str(node))
    fields = [one for one in attrs.fields(type(node)) if not is_managed_field(one)]
    values = {one.name: getattr(node, one.name) for one in fields if survives(one) is not None}
    values = values or {one.name: getattr(node, one.name) for one in fields}
    if any(isinstance(value, Enum) for value in values.values()):
        return str(node)
    return next(
        (one for name, one in values.items() if isinstance(one, str) and _PHASE_NAME.search(name)), ""
    )


def describe_change(name: str, old: Any, new: Any) -> str:
    """Return a change of one field as text.

    >>> describe_change("log", (), (1,)), describe_change("votes", {"a": 1}, {"a": 1, "b": 2})
    ('log () → (1,)', 'votes[b] None → 2')
    >>> describe_change("log", tuple(range(10)), tuple(range(11)))
    'log += (10,)'
    """
    if isinstance(old, Mapping) and isinstance(new, Mapping) and old != new:
        default = getattr(new, "default", None)
        entries = (
            (f"{name}[{format_value(key)}]", old.get(key, default), new.get(key, default))
            for key in sorted({*old, *new}, key=order_key)
        )
        if changed := [describe_change(*entry) for entry in entries if entry[1] != entry[2]]:
            return abridge(", ".join(changed))
    if len(format_value(old) + format_value(new)) > MAX_REPEATED_CHARS and old != new:
        if isinstance(old, frozenset) and isinstance(new, frozenset) and old & new:
            parts = (("-=", old - new), ("|=", new - old))
            return ", ".join(f"{name} {sign} {format_value(items)}" for sign, items in parts if items)
        if type(old) is tuple and type(new) is tuple and old and new[: len(old)] == old:
            return f"{name} += {format_value(new[len(old) :])}"
    return f"{name} {' → '.join(format_pair(old, new))}"


def describe_values(name: str, value: Any, other: Any) -> str:
    """Return a field with its value. Of a mapping, only the entries are shown in which it differs from ``other``.

    >>> describe_values("log", (1,), ()), describe_values("votes", {"a": 1, "b": 2}, {"a": 1})
    ('log = (1,)', 'votes[b] = 2')
    """
    if isinstance(value, Mapping) and isinstance(other, Mapping) and set(other) <= set(value):
        keys = [key for key in sorted(value, key=order_key) if key not in other or other[key] != value[key]]
        if keys:
            return abridge(
                ", ".join(f"{name}[{format_value(key)}] = {format_value(value[key])}" for key in keys)
            )
    return f"{name} = {format_pair(value, other)[0]}"


def describe_writes(action: Action) -> tuple[str, ...]:
    """Return the shared variables that a node's step wrote, e.g. "owner = P1"."""
    return tuple(str(evolve(write, value=format_value(write.value))) for write in action.writes)


def describe_changes(action: Any, before: Any, after: Any, first: Collection[str] = ()) -> tuple[str, ...]:
    """Return what a step changed, one text for each field; those named in ``first`` come first.

    In a world these are the fields of the node that acted, because writes to shared variables have their own texts.
    """
    if tuple in (type(before), type(after)) and before != after:
        old, new = format_pair(before, after)
        has_same_shape = type(after) is type(before) and len(after) == len(before)
        if len(old + new) <= MAX_TUPLE_STATE_CHARS or not has_same_shape:
            return (f"{old} → {new}",)
    found = sorted(_changed_fields(action, before, after), key=lambda one: one[0][1] not in first)
    return tuple(describe_change(name or "state", old, new) for (_, name), old, new in found)


def with_edits(trace: Trace) -> tuple[TraceStep, ...]:
    """Return the steps of a trace with their ``edits``, unless the labels of the steps already show them all."""
    rewrites = {one.step: (one.rewrite,) for one in trace.root_causes if one.rewrite}
    noted = {cause.step for cause in trace.blame if cause.is_noted}
    steps = []
    for step, (before, after) in zip(trace.steps, itertools.pairwise(trace.states), strict=True):
        again = () if step.writes else rewrites.get(step.number, ())
        own = describe_changes(step.action, before, after, trace.read)
        observed = describe_observed(step, after) if step.number in noted else ()
        steps.append(evolve(step, edits=again + own + observed))
    is_redundant = all(len(step.edits) == 1 and repeats_label(step) for step in steps if step.edits)
    return trace.steps if is_redundant else tuple(steps)


def describe_observed(step: TraceStep, after: World) -> tuple[str, ...]:
    """Return what the model's own observers changed in a step, e.g. "history.floor 0 → 1"."""
    observers = zip(after.roster.observers, after.memory, strict=True)
    names = {name for name, memory in observers if not is_built_in(type(memory))}
    return tuple(
        describe_change(f"{change.where}.{change.field}", change.before, change.after)
        for change in step.changes
        if change.where in names
    )


def repeats_label(step: TraceStep) -> bool:
    """Return whether one of a step's ``edits`` has the step's label as its new value."""
    return any(one.lower().endswith(f" → {step.label.lower()}") for one in step.edits)


def _changed_fields(action: Any, before: Any, after: Any) -> Iterator[tuple[Location, Any, Any]]:
    node = ""
    if isinstance(before, World):
        if action.kind is Kind.EXPIRY:
            yield from _passed_fields(action, before, after)
            return
        if action.node is None or _label_suffices(before[action.node]):
            return
        node = action.node
        before, after = as_seen_in(action, before), as_seen_in(action, after)
    old = values_of(before, node)
    for location, new in values_of(after, node).items():
        if old.get(location) != new:
            yield location, old.get(location), new


def _passed_fields(expiry: Action, before: World, after: World) -> Iterator[tuple[Location, Any, Any]]:
    """Yield the fields and variables in which a deadline passes. Those of other nodes have the node's name."""
    old = values_of(before)
    for (node, name), new in values_of(after).items():
        if old[node, name] != new:
            yield (node, name if node in ("", expiry.node) else f"{node}.{name}"), old[node, name], new


def _label_suffices(node: Node) -> bool:
    return is_built_in(type(node)) and bool(node_label(node))


def library_original(kind: type) -> type | None:
    """Return the library's model of which a user's class is a copy, if any."""
    file = namespace_of(kind).get("__file__")
    name = original_of(Path(file)) if file and not is_built_in(kind) else None
    return getattr(import_module(name), kind.__name__, None) if name else None
