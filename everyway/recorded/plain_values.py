"""Converts a model's values to JSON data."""

from collections.abc import Mapping
from enum import Enum
from typing import Any

import attrs

from everyway.language.node import Node, is_managed_field
from everyway.support.naming import order_key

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
