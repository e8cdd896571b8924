"""Which of the model's classes behave plainly, so that the interpreter can treat their instances as records.

A record is built from its fields, equals another if all fields do, is always true, and has no operators. Any special
method could change that, so a class is refused unless each of them is generated or known to be harmless.
"""

import dataclasses
import inspect
import sys
from enum import Enum
from functools import cached_property
from types import FunctionType
from typing import Any

import attrs

from everyway.inspection.attributes import attributes_of, per_class
from everyway.inspection.type_hints import signature_of
from everyway.language import Message, Model, Node, Observer, Protocol
from everyway.proofs.protocols.trusted.paths import refusal_at

CHECKS = ("__attrs_post_init__", "__post_init__")
"""The methods that run after construction. The interpreter runs them too."""
_FRAMEWORK = {*Node.__mro__, *Message.__mro__, *Protocol.__mro__, *Observer.__mro__, tuple}
_ORDER = ("__lt__", "__le__", "__gt__", "__ge__")
_FORMATTING = ("__str__", "__repr__", "__format__")
_COPYING = ("__getstate__", "__setstate__", "__getnewargs__", "__replace__")
_OF_THE_CLASS = ("__init_subclass__", "__attrs_init_subclass__", "__class_getitem__", "__annotat")
_HARMLESS = (*_ORDER, *CHECKS, *_FORMATTING, *_COPYING, *_OF_THE_CLASS)
"""Prefixes of the special methods whose results the interpreter does not assume: it calls them, or allows any."""
_TOTAL_ON_UNKNOWNS = ("__eq__", "__ne__", "__bool__", "__len__")
"""The special methods behind the operations that are taken never to raise for an unknown value."""
_TYPE_CHECK: Any = type(attrs.validators.instance_of(object))


def is_record(cls: type) -> bool:
    """Return whether a class is an attrs class, a dataclass or a named tuple."""
    is_named_tuple = issubclass(cls, tuple) and hasattr(cls, "_fields")
    return is_named_tuple or attrs.has(cls) or dataclasses.is_dataclass(cls)


def _is_generated(method: Any) -> bool:
    """Return whether attrs, dataclasses or namedtuple has written a method."""
    method = getattr(method, "__wrapped__", getattr(method, "__func__", method))
    if not isinstance(method, FunctionType):
        return False
    path, module = method.__code__.co_filename, method.__globals__.get("__name__", "")
    is_of_a_dataclass = path == "<string>" and "__create_fn__" in method.__code__.co_qualname
    return (
        is_of_a_dataclass
        or path.startswith("<attrs generated")
        or module.startswith(("attr.", "namedtuple_"))
    )


def _changes_behaviour(name: str, member: Any, *, is_enum: bool) -> bool:
    """Return whether a member of a class is a special method that the interpreter does not know."""
    is_method = isinstance(member, classmethod) or (callable(member) and not isinstance(member, type))
    if not is_method or not name.startswith("__") or name.startswith(_HARMLESS):
        return False
    if is_enum:  # its members exist already, so __init__ has run
        return isinstance(member, FunctionType) and member.__module__ != "enum" and name != "__init__"
    has_cached_property = name.startswith("__getattr")  # attrs implements it with that method
    return has_cached_property or not _is_generated(member)


def own_method(cls: type, name: str) -> Any:
    """Return a method of a record, or None if it is generated or inherited from Python or everyway."""
    owner = next(base for base in cls.__mro__ if name in vars(base))
    method = vars(owner)[name]
    return None if owner in _FRAMEWORK or _is_generated(method) else method


def has_own_field_repr(cls: type) -> bool:
    """Return whether a record shows one of its fields with a function of its own."""
    return any(callable(field.repr) for field in getattr(cls, "__attrs_attrs__", ()))


@per_class
def check_opaque_class(cls: Any) -> None:
    """Raise ``Refusal`` if comparing or testing an instance, which is read as an unknown value, runs the model."""
    for base in cls.__mro__:
        package = base.__module__.partition(".")[0]
        if package == "everyway" or package in sys.stdlib_module_names:
            continue
        for name in _TOTAL_ON_UNKNOWNS:
            if vars(base).get(name) is not None:
                raise refusal_at(cls, f"{cls.__name__}, which has its own {name}")


@per_class
def type_checks(cls: Any) -> dict[str, Any]:
    """Return the classes that ``instance_of`` requires of each field of a record."""
    fields: Any = attrs.fields(cls) if attrs.has(cls) else ()
    return {field.name: field.validator.type for field in fields if type(field.validator) is _TYPE_CHECK}


@per_class
def check_class(cls: Any) -> None:
    """Raise ``Refusal`` if a record or an enum defines a special method that changes how its values behave."""
    is_enum = issubclass(cls, Enum)
    if is_enum and issubclass(cls, tuple):
        raise refusal_at(cls, f"{cls.__name__}, which derives from tuple")
    if is_enum:
        _check_order(cls)
    for base in cls.__mro__:
        if base in _FRAMEWORK or base.__module__ == "enum":
            continue
        if base.__module__ == "builtins" and not (is_enum and base in (int, str)):
            raise refusal_at(cls, f"{cls.__name__}, which derives from {base.__name__}")
        for name, member in vars(base).items():
            if _changes_behaviour(name, member, is_enum=is_enum):
                what = "a cached_property" if _is_generated(member) else f"its own {name}"
                raise refusal_at(cls, f"{cls.__name__}, which has {what}")
    meta = type(cls)
    if not is_enum and meta.__call__ is not type.__call__ and not meta.__module__.startswith("everyway."):
        raise refusal_at(cls, f"{cls.__name__}, which has a metaclass")


def _check_order(enum: type) -> None:
    """Raise ``Refusal`` if an enum's members are integers or strings, but are not ordered like those."""
    for base in (int, str):
        if issubclass(enum, base) and any(getattr(enum, name) is not getattr(base, name) for name in _ORDER):
            raise refusal_at(
                enum, f"{enum.__name__}, which derives from {base.__name__} but has its own order"
            )


def field_values(record: object) -> dict[str, Any]:
    """Return the fields of a real record. Raises ``Refusal`` if it has other attributes, which would be lost."""
    cls = type(record)
    fields = fields_of(cls)
    for name, _ in attributes_of(record):
        is_refused_when_read = isinstance(inspect.getattr_static(cls, name, None), cached_property)
        if name not in fields and not is_refused_when_read:
            raise refusal_at(cls, f"{cls.__name__}.{name}, an attribute that is not declared as a field")
    return {name: getattr(record, name) for name in fields}


def _special_feature(cls: type, field: Any) -> str | None:
    """Return why a field may not store its argument as it is, or not take part in equality."""
    features = {
        "a property": isinstance(inspect.getattr_static(cls, field.name, None), property),
        "init=False": not field.init,
    }
    if isinstance(field, dataclasses.Field):
        features["compare=False"] = not field.compare
    else:
        features["a converter"] = field.converter is not None
        features["a validator"] = not _is_known_validator(cls, field.validator)
        features["an alias"] = field.alias != field.name
        features["its own equality"] = not field.eq or field.eq_key is not None
    return next((name for name, is_present in features.items() if is_present), None)


def _is_known_validator(cls: type, validator: Any) -> bool:
    if validator is None or type(validator) is _TYPE_CHECK:
        return True
    # This one checks the range of a parameter, and the theorem covers only that range.
    return issubclass(cls, Model) and validator.__module__.startswith("everyway.")


@per_class
def fields_of(cls: Any) -> tuple[str, ...]:
    """Return the fields of a record. Raises ``Refusal`` unless its construction and equality are the plain ones."""
    check_class(cls)
    if issubclass(cls, tuple):
        return tuple(cls._fields)
    fields: Any = attrs.fields if attrs.has(cls) else dataclasses.fields
    for field in fields(cls):
        if feature := _special_feature(cls, field):
            raise refusal_at(cls, f"{cls.__name__}.{field.name}, a field with {feature}")
    if not issubclass(cls, Model):  # a protocol is never built or compared by the model's code
        for name in ("__eq__", "__init__"):
            owner = next(base for base in cls.__mro__ if name in vars(base))
            if not is_record(owner) or len(fields(owner)) < len(fields(cls)):
                raise refusal_at(cls, f"{cls.__name__}, whose equality does not compare all its fields")
    names = tuple(field.name for field in fields(cls))
    if not attrs.has(cls) and signature_of(cls).parameters.keys() - names:
        raise refusal_at(cls, f"{cls.__name__}, which has an InitVar")
    return names


def is_ordered(cls: Any) -> bool:
    """Return whether instances of a record are ordered like the tuples of their fields."""
    if issubclass(cls, tuple):
        return all(getattr(cls, name) is getattr(tuple, name) for name in _ORDER)
    uses_all_fields = all(
        field.order and not field.order_key for field in getattr(cls, "__attrs_attrs__", ())
    )
    return uses_all_fields and all(_is_generated(vars(cls).get(name)) for name in _ORDER)
