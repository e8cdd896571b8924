"""Splits a state of any type into named components, as text."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import attrs

from everyway.language.world import World
from everyway.support.naming import shown

Parts = tuple[tuple[str, str], ...]
"""The name and the value of each component, as text."""


def variables_of(world: World) -> Parts:
    """Return the shared variables of a world."""
    return tuple(
        (name, shown(value)) for name, value in zip(world.roster.layout.names, world.cells, strict=True)
    )


def parts_of(state: Any) -> Parts:
    """Return the nodes and variables of a world, the items of a mapping, or the fields of an attrs class."""
    if isinstance(state, World):
        nodes = ((node.id, f"{node}{'' if state.is_up(node) else ' (down)'}") for node in state)
        return (*nodes, *variables_of(state))
    if isinstance(state, Mapping):
        return tuple((str(key), shown(value)) for key, value in state.items())
    if attrs.has(type(state)):
        return tuple((field.name, shown(getattr(state, field.name))) for field in attrs.fields(type(state)))
    return (("", shown(state)),)


def distinguishing_parts(start: Any, initial: Iterable[Any]) -> Parts:
    """Return the fields and variables in which an initial state differs from some other initial state."""
    own = _fields_of(start)
    varied: set[str] = set()
    for other in map(_fields_of, initial):
        varied.update(name for name, value in own.items() if other.get(name) != value)
    return tuple((name, shown(value)) for name, value in own.items() if name in varied)


def _fields_of(state: Any) -> Mapping[str, Any]:
    if not isinstance(state, World):
        return {name or "state": value for name, value in parts_of(state)}
    nodes = {
        f"{node.id}.{field.name}": getattr(node, field.name)
        for node in state
        for field in attrs.fields(type(node))
    }
    return nodes | dict(zip(state.roster.layout.names, state.cells, strict=True))
