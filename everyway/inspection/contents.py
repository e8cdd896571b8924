"""Lists the objects that an object contains, and takes snapshots to detect in-place changes."""

import functools
import operator
import random
from array import array
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from contextvars import ContextVar
from enum import Enum
from types import (
    BuiltinFunctionType,
    FunctionType,
    GeneratorType,
    MappingProxyType,
    MethodType,
    MethodWrapperType,
    ModuleType,
)
from typing import Any

from everyway.support.errors import ModelError

from .attributes import CachedFunction, attributes_of, per_class, slots_of
from .frames import FrameContent, read_frame
from .interception import original

ATOMS = frozenset({int, str, bool, type(None), bytes})
"""Immutable types that contain no other objects, and whose equal values are indistinguishable."""
MAX_PARTS = 200_000
"""Number of objects in a variable that are compared by content; any further ones are compared by identity."""

IsModelType = Callable[[type], bool]

_RECORDS = frozenset(
    {
        ("types", "SimpleNamespace"),
        ("argparse", "Namespace"),
        ("_thread", "_local"),
        ("queue", "Queue"),
        ("threading", "Event"),
        ("threading", "Semaphore"),
    }
)
"""Library classes, as (module, name), whose attributes hold user data and no caches."""
_CODE = (FunctionType, type, ModuleType, staticmethod, classmethod, property, CachedFunction)
_WITH_BUILTIN_PARTS = (
    *(dict, frozendict, MappingProxyType, list, tuple, set, frozenset, deque, ContextVar),
    *(functools.partial, functools.partialmethod, MethodType, BuiltinFunctionType, MethodWrapperType),
)


def is_code(value: Any) -> bool:
    """Return whether a value is a function, a class or a module, as opposed to data."""
    return issubclass(type(value), _CODE)  # isinstance would evaluate lazy proxies


def parts_of(value: Any, is_model_type: IsModelType) -> list[Any] | None:
    """Return the objects that a value contains; None if it is opaque.

    Containers, bound methods and objects of the model's classes are transparent. Other objects of libraries, such as
    loggers and paths, are opaque, because they keep caches that do not affect a model.
    """
    kind = type(value)
    if kind in (list, tuple, set, frozenset):
        return list(value)
    if is_code(value) or issubclass(kind, Enum):
        return None
    parts = _builtin_parts(value) if issubclass(kind, _WITH_BUILTIN_PARTS) else None
    if is_model_type(kind) or is_library_container(kind):
        return [*(parts or ()), *(part for pair in data_attributes(value) for part in pair)]
    return parts


def _builtin_parts(value: Any) -> list[Any] | None:
    """Return what an object of a built-in class, or of a subclass, holds outside of its attributes."""
    kind = type(value)
    if issubclass(kind, (dict, frozendict, MappingProxyType)):
        items = dict.items(value) if issubclass(kind, dict) else value.items()
        parts = [part for item in items for part in item]
        return [*parts, value.default_factory] if issubclass(kind, defaultdict) else parts
    for base in (list, tuple, set, frozenset, deque):
        if issubclass(kind, base):
            return list(base.__iter__(value))
    if issubclass(kind, (functools.partial, functools.partialmethod)):
        return [value.func, value.args, value.keywords]
    if kind is MethodType:
        return [value.__func__, value.__self__]
    if kind in (BuiltinFunctionType, MethodWrapperType):
        # Calls of the global random generator are reported separately, and unrelated code may advance it.
        return None if value.__self__ is vars(random).get("_inst") else [value.__name__, value.__self__]
    return [value.get(None)] if kind is ContextVar else None


@per_class
def is_library_container(kind: type) -> bool:
    """Return whether a library class keeps its user's data in attributes, as ``UserDict`` and ``Queue`` do."""
    if issubclass(kind, Collection):
        # Subclasses of built-in containers keep their items elsewhere, and os.environ belongs to the process.
        is_python = kind.__module__ in ("collections", "weakref", "everyway.language.map")
        return is_python or (kind.__module__ != "os" and _is_mutable_collection(kind))
    return any((base.__module__, base.__name__) in _RECORDS for base in kind.__mro__)


def _is_mutable_collection(kind: type) -> bool:
    bases = {base.__name__ for base in kind.__mro__ if base.__module__ == "collections.abc"}
    return not bases.isdisjoint({"MutableMapping", "MutableSequence", "MutableSet"})


def data_attributes(value: Any) -> list[tuple[str, Any]]:
    """Return an object's attributes, except for everyway's read tracking and cached properties that are up to date."""
    if hasattr(type(value), "__getattr__"):  # this is how attrs computes them
        _fill_cached_slots(value)
    cached = _cached_properties(type(value))
    return [
        (name, part)
        for name, part in attributes_of(value)
        if name != "_watch" and not (name in cached and _is_up_to_date(cached[name], value, part))
    ]


def _fill_cached_slots(value: Any) -> None:
    """Compute the cached properties of a slotted attrs class, so that a later first use does not look like a change."""
    for slot in slots_of(type(value)):
        with suppress(Exception):  # the slot may be unset, or the property may fail
            getattr(value, slot.__name__)


@per_class
def _cached_properties(kind: type) -> dict[str, functools.cached_property[Any]]:
    declared = {name: value for base in reversed(kind.__mro__) for name, value in vars(base).items()}
    return {name: value for name, value in declared.items() if type(value) is functools.cached_property}


def _is_up_to_date(declared: functools.cached_property[Any], owner: Any, value: Any) -> bool:
    """Return whether a ``cached_property`` would be computed again with the same value.

    Raises ``ModelError`` if the property is instrumented and impure.
    """
    has_equality = any("__eq__" in vars(base) for base in type(value).__mro__[:-1])
    try:
        return not has_equality or bool(declared.func(owner) == value)
    except ModelError:
        raise
    except Exception:  # such as arrays, which have no plain equality
        return True


class _Identity:
    """Compares an object by identity, and keeps it alive so that no other object gets its id."""

    __slots__ = ("value",)

    def __init__(self, value: Any) -> None:
        self.value = value

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Identity) and other.value is self.value


def snapshot(value: Any, is_model_type: IsModelType) -> list[Any]:
    """Return a list that equals later snapshots as long as nothing in ``value`` has changed."""
    found: list[Any] = []
    seen: dict[int, tuple[int, Any]] = {}
    waiting = [value]
    while waiting:
        part = original(waiting.pop())
        kind = type(part)
        if kind in ATOMS:
            found.append((kind, part))
        elif kind in (float, complex):
            found.append((kind, repr(part)))
        elif id(part) in seen:
            found.append(seen[id(part)][0])
        elif len(seen) >= MAX_PARTS:
            found.append(_Identity(part))
        else:
            seen[id(part)] = len(seen), part
            parts = _frame_content(part).objects if kind is GeneratorType else parts_of(part, is_model_type)
            state = _hidden_state(part) if _may_hide_state(kind) else None
            is_opaque = parts is None and state is None
            found.append(_Identity(part) if is_opaque else (kind, state, len(parts or ())))
            waiting += parts or ()
    return found


def _frame_content(generator: Any) -> FrameContent:
    """Return what a suspended generator holds. If that is unknown, it differs from each earlier result."""
    if not generator.gi_suspended:
        return FrameContent([], ())
    return read_frame(generator, generator.gi_code) or FrameContent([object()], ())


@per_class
def _may_hide_state(kind: type) -> bool:
    is_of_numpy = str(kind.__module__).startswith("numpy")
    return is_of_numpy or issubclass(kind, (random.Random, bytearray, array, Iterator))


def _hidden_state(value: Any) -> Any:
    """Return the state of a buffer, an iterator or a random number generator; None for other objects."""
    kind = type(value)
    if issubclass(kind, random.Random):
        return None if issubclass(kind, random.SystemRandom) else value.getstate()
    if issubclass(kind, (bytearray, array)):
        return bytes(value)
    if kind is GeneratorType:
        return id(value), value.gi_frame and value.gi_frame.f_lasti, _frame_content(value).other_slots
    if issubclass(kind, Iterator):
        return id(value), operator.length_hint(value, -1), repr(value)
    if (kind.__module__, kind.__name__) == ("numpy", "ndarray"):
        return value.shape, value.tobytes()
    if kind.__name__ in ("Generator", "RandomState") and str(kind.__module__).startswith("numpy.random"):
        return repr(value.bit_generator.state if kind.__name__ == "Generator" else value.get_state())
    return None
