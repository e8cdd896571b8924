"""The fields of a node from which an attribute is computed: whether it can change, and whether a crash can reset it."""

import inspect
from typing import Any

import attrs

from everyway.inspection.references import names_in
from everyway.language.node import Node, is_exempt, is_managed_field, survives
from everyway.language.recording import Recorder


def is_constant(node: Node, name: str) -> bool:
    """Return whether an attribute is declared to be constant: it reads no field, or only constant ones."""
    fields = [field for field in attrs.fields(type(node)) if not is_managed_field(field)]
    constants = {field.name for field in fields if survives(field) is None}
    if len(constants) == len(fields):  # a model without crashes need not declare which of its fields vary
        constants = set()
    return _fields_read(node, name) <= constants


def durable_fields(kind: type[Node]) -> tuple[str, ...]:
    """Return the names of the fields that a class of nodes declares as durable."""
    return tuple(
        field.name for field in attrs.fields(kind) if survives(field) and not is_managed_field(field)
    )


def may_be_volatile(node: Node, name: str) -> bool:
    """Return whether the node can crash, and the attribute's code reads or mentions a volatile field."""
    kind = type(node)
    if is_exempt(kind, "crashes"):
        return False
    used = _fields_read(node, name) | _names_mentioned(kind, name)
    return any(survives(field) is False and field.name in used for field in attrs.fields(kind))


def _fields_read(node: Node, name: str) -> set[str]:
    """Return the fields that an attribute reads in one state; "" stands for the whole node."""
    recorder = Recorder()
    getattr(recorder.copy(0, "node", 0, node), name)
    return {read.field for read in recorder.reads}


def _names_mentioned(kind: type[Node], name: str) -> set[str]:
    """Return a member's name, and the names in its code and in the members and functions that it refers to."""
    names: set[str] = set()
    visited = set()
    waiting: list[tuple[str, dict[str, Any]]] = [(name, {})]
    while waiting:
        name, module = waiting.pop()
        names.add(name)
        for namespace in (module, *map(vars, kind.__mro__)):
            member = namespace.get(name)
            function = inspect.unwrap(member.fget) if isinstance(member, property) and member.fget else member
            if inspect.isfunction(function) and function not in visited:
                visited.add(function)
                waiting += [(inner, function.__globals__) for inner in names_in(function.__code__)]
    return names
