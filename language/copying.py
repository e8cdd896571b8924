"""Copies of the user's attrs instances: models, nodes, messages and observers.

Fields are addressed by name, even if the constructor calls them differently, as it does for ``_count``. A field with
``init=False`` is never copied: the constructor computes it again.

A default that is computed from other fields has two meanings. In a node it is only the initial value, so
``with_fields`` keeps the current one. In a model it is a rule, such as a majority of the voters, so
``with_parameters`` applies it again.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cache
from typing import Any, TypeVar

import attrs

T = TypeVar("T")


@cache
def constructor_fields(kind: type) -> dict[str, str]:
    """Return the fields in an attrs class's constructor, each with its argument name."""
    return {
        declared.name: declared.alias or declared.name for declared in attrs.fields(kind) if declared.init
    }


def construct(kind: type[T], values: Mapping[str, Any]) -> T:
    """Return an instance with these fields. The others get their defaults."""
    cls: type = kind
    aliases = constructor_fields(cls)
    return kind(**{aliases.get(name, name): value for name, value in values.items()})


def constructor_values(instance: object) -> dict[str, Any]:
    """Return the values from which ``construct`` makes an equal instance."""
    kind: type = type(instance)
    return {name: getattr(instance, name) for name in constructor_fields(kind)}


def with_fields(instance: T, changes: Mapping[str, Any]) -> T:
    """Return a copy of a node or another value with some fields changed. Only the constructor's fields can change."""
    # Models spend most of their time here, so this loop does not call the two functions above.
    kind: Any = type(instance)
    arguments = {}
    for name, alias in constructor_fields(kind).items():
        arguments[alias] = changes[name] if name in changes else getattr(instance, name)
    copy: T = kind(**arguments)
    return copy


def with_parameters(model: T, changes: Mapping[str, Any], kept: Collection[str] = ()) -> T:
    """Return a model with some parameters changed. Its computed parameters follow them, except those in ``kept``."""
    if not changes:
        return model
    values = {name: value for name, value in constructor_values(model).items() if name in kept}
    return construct(type(model), {**independent_parameters(model), **values, **changes})


def independent_parameters(model: object) -> dict[str, Any]:
    """Return the parameters of a model with their values, except those that it computes from the others.

    An instance does not record which arguments it was given. So a parameter that was given the very value that
    would have been computed counts as computed.
    """
    kind: Any = type(model)
    if not attrs.has(kind):  # a plain transition system
        return {}
    values = constructor_values(model)
    for declared in attrs.fields(kind):
        if declared.init and _may_be_computed(model, declared):
            others = {name: value for name, value in values.items() if name != declared.name}
            if _is_determined_by(model, declared.name, others):
                values = others
    return values


def _may_be_computed(model: object, declared: attrs.Attribute[Any]) -> bool:
    """Return whether a field's default reads other fields, or ``__attrs_post_init__`` may have replaced it."""
    default: Any = declared.default
    if hasattr(default, "takes_self"):
        return bool(default.takes_self)
    if not hasattr(model, "__attrs_post_init__") or declared.converter is not None:
        return False
    return (getattr(model, declared.name) == default) is not True


def _is_determined_by(model: object, name: str, others: Mapping[str, Any]) -> bool:
    """Return whether a model that is constructed from the ``others`` alone has the same value in a field."""
    value = getattr(model, name)
    try:
        computed = getattr(construct(type(model), others), name)
        if computed == value:
            return True
        if computed == getattr(construct(type(model), others), name):
            return False
    except Exception:  # the model rejects the default, so the value was given
        return False
    # Each computation gives a distinct object, such as a closure, so only its definition can be compared.
    return getattr(computed, "__code__", type(computed)) is getattr(value, "__code__", type(value))
