"""Copies of the user's attrs instances: models, nodes, messages and observers.

Fields are addressed by name, even if the constructor calls them differently, as it does for ``_count``. A field with
``init=False`` is never copied: the constructor computes it again.

A default that is computed from other fields has two meanings. In a node it is only the initial value, so
``with_fields`` keeps the current one. In a model it is a rule, such as a majority of the voters, so
``arguments.with_parameters`` applies it again.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any

import attrs


@cache
def constructor_fields(kind: type) -> dict[str, str]:
    """Return the fields in an attrs class's constructor, each with its argument name."""
    return {
        declared.name: declared.alias or declared.name for declared in attrs.fields(kind) if declared.init
    }


def construct[T](kind: type[T], values: Mapping[str, Any]) -> T:
    """Return an instance with these fields. The others get their defaults."""
    cls: type = kind
    aliases = constructor_fields(cls)
    return kind(**{aliases.get(name, name): value for name, value in values.items()})


def constructor_values(instance: object) -> dict[str, Any]:
    """Return the values from which ``construct`` makes an equal instance."""
    kind: type = type(instance)
    return {name: getattr(instance, name) for name in constructor_fields(kind)}


def with_fields[T](instance: T, changes: Mapping[str, Any]) -> T:
    """Return a copy of a node or another value with some fields changed. Only the constructor's fields can change."""
    # Models spend most of their time here, so this loop does not call the two functions above.
    kind: Any = type(instance)
    arguments = {}
    for name, alias in constructor_fields(kind).items():
        arguments[alias] = changes[name] if name in changes else getattr(instance, name)
    copy: T = kind(**arguments)
    return copy
