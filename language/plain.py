"""Converts a model's values to JSON data, and compares them with JSON data from logs and other programs."""

from __future__ import annotations

import re
from collections.abc import Mapping
from enum import Enum
from functools import lru_cache
from typing import Any

import attrs

from everyway.support.naming import order_key

from .node import Node, is_managed_field

TYPE = "type"
"""The JSON key that holds the class name of a message or another object."""


def plain(value: Any) -> Any:
    """Convert a value for ``json.dumps``: enum members become names, sets sorted lists, and objects dicts.

    >>> plain((1, frozenset({"P2", "P1"})))
    [1, ['P1', 'P2']]
    """
    if value is None or isinstance(value, (bool, str)):
        return value
    if isinstance(value, Enum):
        return value.name
    if isinstance(value, (int, float)):
        return value
    if isinstance(value, (set, frozenset)):
        return [plain(item) for item in sorted(value, key=order_key)]
    if isinstance(value, (tuple, list)):
        return [plain(item) for item in value]
    if isinstance(value, Mapping):
        return {key if isinstance(key, str) else str(plain(key)): plain(value[key]) for key in value}
    if attrs.has(type(value)):
        return {TYPE: type(value).__name__, **plain_fields(value)}
    return str(value)


def plain_fields(value: Any) -> dict[str, Any]:
    """Return the fields of a message or of a node, without those that everyway sets."""
    is_node = isinstance(value, Node)
    return {
        declared.name: plain(getattr(value, declared.name))
        for declared in attrs.fields(type(value))
        if not (is_node and is_managed_field(declared))
    }


def agrees(data: Any, value: Any) -> bool:
    """Return whether JSON data is a valid description of a value.

    An object may list only some fields. An enum member may be given by name or by value, and a message by its class
    name alone. Names are compared with ``alike``.

    >>> agrees(["P2", "P1"], frozenset({"P1", "P2"}))
    True
    """
    if isinstance(value, Enum):
        return (isinstance(data, str) and alike(data, value.name)) or agrees(data, value.value)
    if isinstance(value, bool) or isinstance(data, bool) or value is None or data is None:
        return data is value
    if isinstance(value, (set, frozenset)):
        return (
            isinstance(data, list)
            and len(data) == len(value)
            and all(_agrees_with_any(one, value) for one in data)
        )
    if isinstance(value, (tuple, list)):
        pairs = zip(data, value, strict=False)
        return isinstance(data, list) and len(data) == len(value) and all(agrees(*pair) for pair in pairs)
    if isinstance(value, Mapping):
        by_key = {str(plain(key)): one for key, one in value.items()}
        return (
            isinstance(data, dict)
            and data.keys() == by_key.keys()
            and all(agrees(data[k], by_key[k]) for k in data)
        )
    if attrs.has(type(value)):
        if not isinstance(data, dict):
            return isinstance(data, str) and (alike(data, str(value)) or alike(data, type(value).__name__))
        kind = data.get(TYPE)
        is_kind = kind is None or any(alike(kind, one.__name__) for one in type(value).__mro__[:-1])
        rest = {name: one for name, one in data.items() if name != TYPE}
        return is_kind and all(
            hasattr(value, name) and agrees(one, getattr(value, name)) for name, one in rest.items()
        )
    return bool(data == value) or str(value) == data


def _agrees_with_any(data: Any, values: Any) -> bool:
    return any(agrees(data, value) for value in values)


def alike(one: Any, other: str) -> bool:
    """Return whether two names are equal, ignoring case, hyphens, underscores and spaces.

    >>> alike("pre-commit", "PreCommit")
    True
    """
    return isinstance(one, str) and _normalise(one) == _normalise(other)


@lru_cache(maxsize=1 << 12)
def _normalise(name: str) -> str:
    return re.sub(r"[\W_]+", "", name).lower()
