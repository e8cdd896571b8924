"""Interns the functions that initial nodes and observers hold in their fields.

Each call of ``nodes()`` or ``observers()`` makes its lambdas anew, and functions compare by identity. So a replay,
which builds a new system, would not recognise any state of the search.
"""

from functools import partial
from types import FunctionType, MethodType
from typing import Any
from weakref import WeakSet

import attrs

from everyway.inspection.references import closure_of, defaults_of
from everyway.language.copying import with_fields

_FUNCTIONS = (FunctionType, MethodType, partial)
MAX_NESTING = 5
"""Closures that are nested more deeply, or refer to themselves, count as different."""

_interned: WeakSet[Any] = WeakSet()


def with_interned_functions[T](holder: T) -> T:
    """Return a node or an observer in which each function is the first of those with the same code and values."""
    kind: Any = type(holder)
    changes = {}
    for field in attrs.fields(kind):
        if field.eq and field.init and type(function := getattr(holder, field.name)) in _FUNCTIONS:
            first = next((known for known in _interned if _are_alike(known, function, MAX_NESTING)), function)
            _interned.add(first)
            if first is not function:
                changes[field.name] = first
    return with_fields(holder, changes) if changes else holder


def _are_alike(value: Any, other: Any, depth: int) -> bool:
    if value is other:
        return True
    if type(value) is not type(other):
        return False
    if type(value) not in _FUNCTIONS:
        return (
            repr(value) == repr(other) and (value == other) is True
        )  # 1 == True, but code can tell them apart
    parts, other_parts = _parts(value), _parts(other)
    if not depth or parts.keys() != other_parts.keys():
        return False
    return all(_are_alike(parts[key], other_parts[key], depth - 1) for key in parts)


def _parts(function: Any) -> dict[Any, Any]:
    """Return all that determines the results of a function."""
    if isinstance(function, MethodType):
        return {"function": function.__func__, "self": function.__self__}
    if isinstance(function, partial):
        return dict(enumerate((function.func, *function.args))) | function.keywords
    definition = {
        "<code>": id(function.__code__),
        "<globals>": id(function.__globals__),
        "<vars>": vars(function),
    }
    return definition | closure_of(function) | defaults_of(function)
