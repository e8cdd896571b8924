"""Inspects where an object keeps its state: in attributes, which Python can read, or in the fields of a C type."""

import ctypes
import dataclasses
import datetime
import decimal
import fractions
import gc
import pathlib
import re
import struct
import threading
import uuid
import zoneinfo
from collections.abc import Callable
from enum import Enum
from functools import cache, cached_property, lru_cache
from types import CodeType, EllipsisType, FunctionType, MemberDescriptorType, NoneType, NotImplementedType
from typing import Any

import attrs

ATOMS = frozenset(
    {str, bytes, int, bool, float, complex, NoneType, EllipsisType, NotImplementedType, CodeType}
)
"""Immutable types that refer to nothing that can change."""
VALUES = (
    *(
        datetime.date,
        datetime.time,
        datetime.datetime,
        datetime.timedelta,
        datetime.timezone,
        zoneinfo.ZoneInfo,
    ),
    *(decimal.Decimal, fractions.Fraction, uuid.UUID, range),
    *(pathlib.PurePosixPath, pathlib.PureWindowsPath, pathlib.PosixPath, pathlib.WindowsPath),
)
"""Immutable types of the standard library that their ``repr`` describes completely."""
_POINTER_BYTES = struct.calcsize("P")
_HEAP_TYPE = 1 << 9
UNSET: Any = object()
"""Stands for the value of an unset variable or slot."""
CachedFunction = type(cache(id))


def per_class[T](function: Callable[[Any], T]) -> Callable[[Any], T]:
    """Cache a function of a class."""
    return lru_cache(maxsize=1 << 12)(function)


def native_fields(value: object) -> bytes:
    """Return the C structure of an object, without its header. It shows whether an object has changed.

    The iterators of ``itertools`` have no other way to tell their position.
    """
    header = object.__basicsize__
    return ctypes.string_at(id(value) + header, native_base(type(value)).__basicsize__ - header)


@per_class
def native_base(kind: type) -> Any:
    """Return the nearest class that is implemented in C; ``object`` if attributes hold all the state."""
    while kind.__flags__ & _HEAP_TYPE and (base := kind.__base__) is not None:
        pointers = len(_own_members(kind)) if "__slots__" in vars(kind) else 0
        pointers += kind.__dictoffset__ not in (0, -1) and not base.__dictoffset__
        pointers += kind.__weakrefoffset__ > 0 and not base.__weakrefoffset__
        if kind.__basicsize__ > base.__basicsize__ + pointers * _POINTER_BYTES:
            break
        kind = base
    return kind


def _own_members(kind: type) -> list[MemberDescriptorType]:
    return [one for one in vars(kind).values() if type(one) is MemberDescriptorType]


@per_class
def slots_of(kind: type) -> tuple[MemberDescriptorType, ...]:
    """Return the slots of a class and its bases; of an exception also the fields that C defines."""
    return tuple(
        member
        for base in kind.__mro__
        if "__slots__" in vars(base) or issubclass(base, BaseException)
        for member in _own_members(base)
        if member.__name__
        not in ("_attrs_cached_hash", "_everyway_cached_count", "_everyway_cached_order", "__weakref__")
    )


def cached_property_functions(kind: type) -> dict[str, Callable[[Any], Any]]:
    """Return the function of each ``cached_property`` in the body of a class."""
    found = {name: value.func for name, value in vars(kind).items() if isinstance(value, cached_property)}
    # In a class with slots, attrs moves them into the globals of a generated ``__getattr__``.
    getter = vars(kind).get("__getattr__")
    if isinstance(getter, FunctionType) and getter.__code__.co_filename.startswith("<attrs generated"):
        found |= getter.__globals__.get("cached_properties", {})
    return found


def read_slot(slot: MemberDescriptorType, value: Any) -> Any:
    """Return the value of a slot, without running any of the object's own code."""
    try:
        return slot.__get__(value)
    except AttributeError, ValueError:  # ValueError: an empty cell
        return UNSET


def instance_dict(value: Any) -> dict[str, Any] | None:
    """Return an object's ``__dict__``, if it has one; of thread-local data, that of the current thread."""
    base: Any = threading.local if issubclass(type(value), threading.local) else object
    try:
        found = base.__getattribute__(value, "__dict__")
    except AttributeError:
        return None
    return found if isinstance(found, dict) else None


def attributes_of(value: Any) -> list[tuple[str, Any]]:
    """Return an object's attributes, whether they are in a ``__dict__`` or in slots."""
    slots = [(slot.__name__, read_slot(slot, value)) for slot in slots_of(type(value))]
    found = [*(instance_dict(value) or {}).items(), *slots]
    return [(name, one) for name, one in found if one is not UNSET and name != "_attrs_cached_hash"]


@per_class
def is_frozen(kind: Any) -> bool:
    """Return whether a class is a frozen dataclass or attrs class that compares by value."""
    if kind.__eq__ is object.__eq__:
        return False
    if dataclasses.is_dataclass(kind):
        return bool(kind.__dataclass_params__.frozen)  # type: ignore[union-attr,attr-defined,unused-ignore]
    return attrs.has(kind) and kind.__setattr__.__name__ == "_frozen_setattrs"


def is_immutable(value: Any) -> bool:
    """Return whether a value is known to be deeply immutable."""
    kind: Any = type(value)
    if kind in ATOMS or kind in VALUES or kind is re.Pattern or issubclass(kind, (type, Enum)):
        return True
    if issubclass(kind, (tuple, frozenset)):
        return all(map(is_immutable, value)) and not instance_dict(value)
    return is_frozen(kind) and all(is_immutable(one) for _, one in attributes_of(value))


def cache_entries(wrapper: Any) -> list[Any]:
    """Return the keys and results in a ``functools.lru_cache``, which only the garbage collector shows."""
    own = {id(wrapper.__wrapped__), id(vars(wrapper)), id(type(wrapper)), id(type(wrapper.cache_info()))}
    found = [one for one in gc.get_referents(wrapper) if id(one) not in own and not _is_link(one)]
    *entries, table = [one for one in found if type(one) is not object]
    if wrapper.cache_info().maxsize is None:
        return [part for entry in table.items() for part in entry]
    return entries


def _is_link(value: Any) -> bool:
    return isinstance(value, type) and value.__name__ == "_lru_list_elem"
