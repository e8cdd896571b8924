"""Which of the model's classes behave plainly, so that the interpreter can treat their instances as records."""

from __future__ import annotations

import dataclasses
import inspect
from enum import Enum
from types import FunctionType
from typing import Any

import attrs

from everyway.inspection.attributes import per_class
from everyway.language import Message, Model, Node, Observer, Protocol

from .paths import refusal_at

_FRAMEWORK = {*Node.__mro__, *Message.__mro__, *Protocol.__mro__, *Observer.__mro__, tuple}
_ORDER = ("__lt__", "__le__", "__gt__", "__ge__")
CHECKS = ("__attrs_post_init__", "__post_init__")
_FORMATTING = ("__str__", "__repr__", "__format__")
_COPYING = ("__getstate__", "__setstate__", "__getnewargs__", "__replace__")
_HARMLESS = (*_ORDER, *CHECKS, *_FORMATTING, *_COPYING, "__init_subclass__", "__class_getitem__", "__annotat")
_ODD_FIELD = "a field with a converter, a validator, an alias, a property, init=False, or its own equality"


def _is_generated(method: Any) -> bool:
    method = getattr(method, "__wrapped__", getattr(method, "__func__", method))
    if not isinstance(method, FunctionType):
        return False
    path, module = method.__code__.co_filename, method.__globals__.get("__name__", "")
    is_dataclass = path == "<string>" and "__create_fn__" in method.__code__.co_qualname
    return is_dataclass or path.startswith("<attrs generated") or module.startswith(("attr.", "namedtuple_"))


def is_record(cls: type) -> bool:
    """Return whether a class is an attrs class, a dataclass or a named tuple."""
    is_named_tuple = issubclass(cls, tuple) and hasattr(cls, "_fields")
    return is_named_tuple or attrs.has(cls) or dataclasses.is_dataclass(cls)


@per_class
def check_class(cls: Any) -> None:
    """Raise ``Refusal`` if a record or an enum defines a special method that changes how its values behave."""
    is_enum = issubclass(cls, Enum)
    if is_enum and issubclass(cls, tuple):
        raise refusal_at(cls, f"{cls.__name__}, which derives from tuple")
    for base in (one for one in cls.__mro__ if one not in _FRAMEWORK and one.__module__ != "enum"):
        if base.__module__ == "builtins" and not (is_enum and base in (int, str)):
            raise refusal_at(cls, f"{cls.__name__}, which derives from {base.__name__}")
        for name, method in vars(base).items():
            is_method = isinstance(method, classmethod) or (callable(method) and not isinstance(method, type))
            is_own = isinstance(method, FunctionType) and method.__module__ != "enum" and name != "__init__"
            is_plain = not is_own if is_enum else _is_generated(method) and not name.startswith("__getattr")
            if name.startswith("__") and not name.startswith(_HARMLESS) and is_method and not is_plain:
                what = "a cached_property" if _is_generated(method) else f"its own {name}"
                raise refusal_at(cls, f"{cls.__name__}, which has {what}")
    meta = type(cls)
    if not is_enum and meta.__call__ is not type.__call__ and not meta.__module__.startswith("everyway."):
        raise refusal_at(cls, f"{cls.__name__}, which has a metaclass")


def _is_plain(field: Any) -> bool:
    if isinstance(field, dataclasses.Field):
        return field.compare and field.init
    is_type_check = type(field.validator) is type(attrs.validators.instance_of(object))
    is_checked = (
        field.validator and not is_type_check and not field.validator.__module__.startswith("everyway.")
    )
    is_changed = field.converter or field.eq_key or field.alias != field.name
    return bool(field.eq and field.init and not is_checked and not is_changed)


@per_class
def fields_of(cls: Any) -> tuple[str, ...]:
    """Return the fields of a record. Raises ``Refusal`` unless its construction and equality are the plain ones."""
    check_class(cls)
    if issubclass(cls, tuple):
        return tuple(cls._fields)
    fields: Any = attrs.fields if attrs.has(cls) else dataclasses.fields
    for one in fields(cls):
        if not _is_plain(one) or isinstance(inspect.getattr_static(cls, one.name, None), property):
            raise refusal_at(cls, f"{cls.__name__}.{one.name}, {_ODD_FIELD}")
    for name in () if issubclass(cls, Model) else ("__eq__", "__init__"):
        owner = next(base for base in cls.__mro__ if name in vars(base))
        if not is_record(owner) or len(fields(owner)) < len(fields(cls)):
            raise refusal_at(cls, f"{cls.__name__}, whose equality does not compare all its fields")
    return tuple(one.name for one in fields(cls))


def is_ordered(cls: Any) -> bool:
    """Return whether instances of a record are ordered like the tuples of their fields."""
    if issubclass(cls, tuple):
        return all(getattr(cls, name) is getattr(tuple, name) for name in _ORDER)
    is_plain = all(one.order and not one.order_key for one in getattr(cls, "__attrs_attrs__", ()))
    return is_plain and all(_is_generated(vars(cls).get(name)) for name in _ORDER)
