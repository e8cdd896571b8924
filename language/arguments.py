"""The arguments that a model was constructed with, and the construction of the same model with other parameters.

The fields of a model do not determine its arguments: a converter may have changed a value, and a quorum of 2 may be
given or computed. So ``Model.__new__`` records them. Every other size is constructed from that record, and is the model
that the caller would get by changing the argument.
"""

import copy
import weakref
from collections.abc import Collection, Iterator, Mapping, MappingView, Sequence
from functools import cache
from typing import Any

import attrs

from everyway.inspection.type_hints import signature_of

from .copying import construct, constructor_fields, constructor_values

_recorded: dict[int, dict[str, Any]] = {}
"""The arguments of each live model, by its ``id``. They are no part of its value, so it has no attribute for them."""


def record_arguments(model: object, positional: Sequence[Any], named: Mapping[str, Any]) -> None:
    """Record the arguments of a model that is being constructed."""
    kind: type = type(model)
    arguments = {**dict(zip(_defaults(kind), positional, strict=False)), **named}
    fields = {alias: name for name, alias in constructor_fields(kind).items()}
    _recorded[id(model)] = {
        fields.get(alias, alias): copy.copy(value) if isinstance(value, list | set | dict) else value
        for alias, value in arguments.items()
    }
    weakref.finalize(model, _recorded.pop, id(model), None).atexit = False


def given_parameters(model: object) -> dict[str, Any]:
    """Return the arguments that a model was given, before any conversion, by the names of their fields."""
    if id(model) not in _recorded:  # a plain transition system
        return constructor_values(model) if attrs.has(type(model)) else {}
    # An iterator is used up and a view cannot be pickled, so the collection that was made of it takes its place.
    return {
        name: getattr(model, name, value) if isinstance(value, Iterator | MappingView) else value
        for name, value in _recorded[id(model)].items()
    }


def argument_of(model: object, name: str) -> Any:
    """Return the argument that was given for a field, or else the field's value."""
    return given_parameters(model).get(name, getattr(model, name))


def with_parameters[T](model: T, changes: Mapping[str, Any], kept: Collection[str] = ()) -> T:
    """Return a model with some arguments changed. Its computed parameters follow them, except those in ``kept``."""
    if not changes:
        return model
    kind, arguments = type(model), {**given_parameters(model), **changes}
    changed = construct(kind, arguments)
    recomputed = {
        name: getattr(model, name)
        for name in kept
        if name not in changes and (getattr(changed, name) == getattr(model, name)) is False
    }
    return construct(kind, arguments | recomputed) if recomputed else changed


def adjustable_parameters(model: object) -> dict[str, int]:
    """Return the integers and switches that a search may change: those that the model stores as it receives them."""
    kind: type = type(model)
    if not attrs.has(kind):
        return {}
    given = given_parameters(model)
    return {
        name: value
        for name, value in constructor_values(model).items()
        if isinstance(value, int)
        and (given[name] == value if name in given else is_default(kind, name, value))
    }


def is_default(kind: type, name: str, argument: object) -> bool:
    """Return whether an argument equals a default of the constructor that does not depend on other arguments."""
    default = _defaults(kind).get(constructor_fields(kind).get(name, name), attrs.NOTHING)
    if hasattr(default, "takes_self") and not default.takes_self:
        default = default.factory()
    return default is argument or (default == argument) is True


@cache
def _defaults(kind: Any) -> dict[str, Any]:
    """Return the names of a constructor's arguments in their order, each with its default or its ``Factory``."""
    declared = {field.alias: field.default for field in attrs.fields(kind) if field.init}
    defaults: dict[str, Any] = {}
    for name, argument in list(signature_of(kind.__init__).parameters.items())[1:]:
        if argument.kind in (argument.VAR_POSITIONAL, argument.VAR_KEYWORD):  # passed on to attrs
            defaults |= {alias: default for alias, default in declared.items() if alias not in defaults}
        else:
            defaults[name] = declared.get(name) if argument.default is attrs.NOTHING else argument.default
    return defaults
