"""Splits a state of any type into named components."""

from collections.abc import Iterable, Mapping
from typing import Any

import attrs
from attrs import evolve

from everyway.language.copying import with_fields
from everyway.language.node import Node, is_managed_field, state_label
from everyway.language.shared import State
from everyway.language.world import World

from .expressions import format_value

Parts = tuple[tuple[str, str], ...]
"""The name and the value of each component, as text."""
Location = tuple[str, str]
"""A node's id and the name of one of its fields. For a variable, or a field of a plain state, the id is empty."""


def values_of(state: Any, only: str | None = None) -> dict[Location, Any]:
    """Return the value of each location of a state or a node; in a world, optionally ``only`` those of one node."""
    if isinstance(state, World):
        if only:
            return values_of(state[only])
        cells = {
            ("", name): value for name, value in zip(state.roster.layout.names, state.cells, strict=True)
        }
        return {location: value for node in state for location, value in values_of(node).items()} | cells
    if isinstance(state, Mapping):
        return {("", _item_name(key)): value for key, value in state.items()}
    if attrs.has(type(state)):
        owner = state.id if isinstance(state, Node) else ""
        fields = (one.name for one in attrs.fields(type(state)) if not is_managed_field(one))
        return {(owner, name): getattr(state, name) for name in fields}
    if isinstance(state, tuple):
        names = getattr(state, "_fields", range(len(state)))
        return {("", _item_name(name)): value for name, value in zip(names, state, strict=True)}
    return {("", ""): state}


def _item_name(key: Any) -> str:
    """Return the name of an item of a state. A bare index would look like a value."""
    return str(key) if isinstance(key, str) else f"state[{format_value(key)}]"


def with_value(state: Any, location: Location, value: Any) -> Any:
    """Return a world, a ``Shared`` state or an attrs instance with another value in one location."""
    owner, name = location
    if isinstance(state, State):
        return state.after({list(state).index(name): value})
    if not isinstance(state, World):
        return with_fields(state, {name: value})
    if owner:
        changed = with_value(state[owner], location, value)
        return evolve(state, states=tuple(changed if node.id == owner else node for node in state))
    cells = zip(state.roster.layout.names, state.cells, strict=True)
    return evolve(state, cells=tuple(value if one == name else old for one, old in cells))


def variables_of(world: World) -> Parts:
    """Return the shared variables of a world."""
    return tuple(
        (name, format_value(value))
        for name, value in zip(world.roster.layout.names, world.cells, strict=True)
    )


def parts_of(state: Any) -> Parts:
    """Return the nodes and variables of a world, the items of a mapping, or the fields of an attrs class."""
    if isinstance(state, World):
        nodes = ((node.id, f"{state_label(node)}{'' if state.is_up(node) else ' (down)'}") for node in state)
        return (*nodes, *variables_of(state))
    if isinstance(state, Mapping):
        return tuple((_item_name(key), format_value(value)) for key, value in state.items())
    if attrs.has(type(state)):
        return tuple(
            (field.name, format_value(getattr(state, field.name))) for field in attrs.fields(type(state))
        )
    return (("", format_value(state)),)


def distinguishing_parts(start: Any, initial: Iterable[Any]) -> Parts:
    """Return the fields and variables in which an initial state differs from some other initial state."""
    own = _fields_of(start)
    varied: set[str] = set()
    for other in map(_fields_of, initial):
        varied.update(name for name, value in own.items() if other.get(name) != value)
    return tuple((name, format_value(value)) for name, value in own.items() if name in varied)


def _fields_of(state: Any) -> Mapping[str, Any]:
    if not isinstance(state, World):
        return {name or "state": value for name, value in parts_of(state)}
    nodes = {
        f"{node.id}.{field.name}": getattr(node, field.name)
        for node in state
        for field in attrs.fields(type(node))
    }
    return nodes | dict(zip(state.roster.layout.names, state.cells, strict=True))
