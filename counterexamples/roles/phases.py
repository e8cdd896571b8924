"""Chooses the fields whose values are the states of a role's machine, and names those states."""

import inspect
import re
from collections.abc import Collection, Iterable, Sequence
from enum import Enum
from typing import Any, Literal, get_args, get_origin

import attrs

from everyway.counterexamples.values.expressions import format_value
from everyway.inspection.references import names_in
from everyway.inspection.type_hints import type_hints
from everyway.language.node import Node, is_managed_field, survives

MAX_PHASES = 24
"""A machine with more states is not readable."""
_MAX_FLAG_COMBINATIONS = 8
_USUAL_NAMES = ("phase", "state", "status", "role", "mode", "stage", "pc")


def own_fields(kind: type[Node]) -> list[str]:
    """Return the fields that a model declares for a class of nodes."""
    return [field.name for field in attrs.fields(kind) if not is_managed_field(field)]


def is_keyword(value: Any, node_names: Collection[str]) -> bool:
    """Return whether a value is an enum member or a word such as "commit", and not data such as "v1" or a node."""
    if isinstance(value, Enum):
        return True
    return isinstance(value, str) and value not in node_names and not re.fullmatch(r"[a-zA-Z]|\w?\d.*", value)


def choose_fields(
    kind: type[Node], nodes: Collection[Node], changed: Collection[str], node_names: Collection[str]
) -> tuple[str, ...]:
    """Return the fields that hold a role's phase; none if it has no phases.

    Args:
        kind: the class of the role.
        nodes: the states in which its nodes were seen.
        changed: the fields that some step changes.
        node_names: the names of all nodes of the system.
    """
    usual, enums, words, flags, stuck = [], [], [], [], []
    for name in own_fields(kind):
        if name not in changed:
            is_variable = survives(attrs.fields_dict(kind)[name]) is not None
            if is_variable and declared_values(kind, name, nodes):
                stuck.append(name)
            continue
        values = {getattr(node, name) for node in nodes}
        if len(values) > MAX_PHASES:
            continue
        values.discard(None)
        if name.lstrip("_") in _USUAL_NAMES and all(isinstance(value, (Enum, str, int)) for value in values):
            usual.append(name)
        elif all(isinstance(value, Enum) for value in values):
            enums.append(name)
        elif all(is_keyword(value, node_names) for value in values):
            words.append(name)
        elif all(isinstance(value, bool) for value in values):
            flags.append(name)
    if candidates := usual or enums or words:
        return (candidates[0],)
    while len({phase_of(node, flags) for node in nodes}) > _MAX_FLAG_COMBINATIONS:
        flags.pop()
    return tuple(flags or stuck[:1])


def phase_of(node: Node, fields: Sequence[str]) -> str:
    """Return the name of the state in which a node is. Of several booleans it lists the true ones, if any is."""
    values = {name: getattr(node, name) for name in fields}
    shown = {name: value for name, value in values.items() if value is not False} or values
    return ", ".join(name_value(name, value) for name, value in shown.items())


def name_value(field: str, value: Any) -> str:
    """Return a value as text, with the name of its field unless it explains itself."""
    if isinstance(value, bool):
        return field if value else f"not {field}"
    if isinstance(value, Enum) and value.name:
        return value.name.lower().replace("_", " ")
    if isinstance(value, str):
        return value if value.strip() else f"{field} = {value!r}"
    return f"{field} = {format_value(value)}"


def declared_values(kind: type[Node], field: str, nodes: Iterable[Node]) -> list[Any]:
    """Return the values that a field's enum or ``Literal`` allows; none for any other type."""
    try:
        hint = type_hints(kind).get(field)
    except TypeError:  # an annotation is no type
        hint = None
    values: list[Any] = []
    for option in dict.fromkeys([hint, *get_args(hint), *(type(getattr(node, field)) for node in nodes)]):
        if get_origin(option) is Literal:
            values += get_args(option)
        elif isinstance(option, type) and issubclass(option, Enum):
            values += option
    origin = get_origin(hint)
    is_container = isinstance(origin, type) and issubclass(origin, Collection)
    return [] if is_container else values


def mentions(kind: type[Node], value: Any) -> bool:
    """Return whether a method of a class of nodes refers to an enum member by name. True for any other value."""
    if not isinstance(value, Enum):
        return True
    methods = (inspect.unwrap(method) for _, method in inspect.getmembers(kind, inspect.isfunction))
    return any(value.name in names_in(method.__code__) for method in methods)
