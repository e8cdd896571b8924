"""Kinds of values: two values of different kinds are never equal."""

import dataclasses
from collections.abc import Iterator, Mapping, Set, ValuesView
from enum import Enum
from functools import cached_property, partial
from numbers import Number
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, MethodType, NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin

import attrs

from everyway.inspection.attributes import per_class
from everyway.inspection.type_hints import type_hints
from everyway.invariants.machinery.property import Property
from everyway.language.action import Action
from everyway.language.message import Envelope, Message
from everyway.language.node import Node
from everyway.language.shared import Act, State
from everyway.language.variables import Cells
from everyway.language.world import World

Kind = type
"""The class that stands for a kind: one of ``_KINDS``, an enum, or ``UNKNOWN``."""

UNKNOWN: Kind = object
"""The kind of values that may equal anything, as far as everyway can tell."""
STRUCTURAL: frozenset[Kind] = frozenset(
    {World, State, Node, Envelope, Action, Act, Cells, Property, FunctionType, Iterator, ValuesView, property}
)
"""The kinds that are not data. An expression that has one of them has no other, except for None."""

_KINDS: Mapping[Kind, tuple[type, ...]] = {
    **{kind: (kind,) for kind in (World, State, Node, Envelope, Action, Act, Cells, Property, Message)},
    **{kind: (kind,) for kind in (NoneType, type, Number, str, tuple, list, Set, Mapping, ValuesView)},
    FunctionType: (FunctionType, MethodType, BuiltinFunctionType, partial),
    Iterator: (Iterator,),
    property: (property, cached_property, MemberDescriptorType),  # a field that is read from its class
}
"""The classes of each kind; the first match counts. ``Message`` also stands for other attrs classes and dataclasses."""


@per_class
def kind_of(cls: type) -> Kind:
    """Return the kind of the instances of a class."""
    if _defines_equality(cls):
        return UNKNOWN
    for kind, classes in _KINDS.items():
        if issubclass(cls, classes):
            return kind
    if issubclass(cls, Enum) and cls is not Enum:
        return cls
    return Message if attrs.has(cls) or dataclasses.is_dataclass(cls) else UNKNOWN


def _defines_equality(cls: type) -> bool:
    """Return whether a class has an ``__eq__`` that is neither built in, nor generated, nor everyway's."""
    method = cls.__eq__
    if not isinstance(method, FunctionType):
        return False
    module = str(method.__globals__.get("__name__"))
    is_known = module.startswith(("everyway.language.", "collections", "fractions"))
    return not is_known and not method.__code__.co_filename.startswith(("<attrs", "<string>"))


def annotation_of(owner: type, name: str) -> Any:
    """Return the annotation of a field; ``Any`` if it has none that can be resolved."""
    return _annotations(owner).get(name, Any)


@per_class
def _annotations(owner: type) -> Mapping[str, Any]:
    try:
        return type_hints(owner)
    except Exception:  # an annotation in a string may be any text
        return {}


def classes_in(annotation: Any) -> list[type]:
    """Return the classes that an annotation allows; ``object`` stands for any class."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin in (Union, UnionType):
        return [one for argument in arguments for one in classes_in(argument)]
    if origin is Literal:
        return [type(value) for value in arguments]
    cls = origin or annotation
    return [cls if isinstance(cls, type) and cls is not Any else object]


def item_classes_in(annotation: Any) -> list[type]:
    """Return the classes of the items of an annotated collection, or of a mapping's keys."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin in (Union, UnionType):
        return [
            one for argument in arguments if argument is not NoneType for one in item_classes_in(argument)
        ]
    if not isinstance(origin, type) or not issubclass(origin, (tuple, list, Set, Mapping)):
        return [object]
    arguments = arguments[:1] if issubclass(origin, Mapping) else arguments
    return [one for argument in arguments if argument is not ... for one in classes_in(argument)]


def unions_in(owner: type) -> Iterator[set[Kind]]:
    """Yield the kinds of each union in the annotations of a class, including the unions within collections."""
    waiting = list(_annotations(owner).values())
    while waiting:
        annotation = waiting.pop()
        waiting += get_args(annotation)
        if get_origin(annotation) in (Union, UnionType, Literal):
            yield set(map(kind_of, classes_in(annotation)))


def look_alike(one: Any, other: Any) -> bool:
    """Return whether two values of different kinds are spellings of one thing, such as ``Phase.DONE`` and "done"."""
    if isinstance(one, (tuple, list, Set, ValuesView)) and isinstance(other, (tuple, list, Set, dict)):
        return isinstance(one, list) or isinstance(other, (list, dict))  # these are never part of a state
    if any(
        isinstance(tag, str) and type(tagged) is tuple and tagged[:1] == (tag,)
        for tag, tagged in ((one, other), (other, one))
    ):
        return True
    return not _spellings(one).isdisjoint(_spellings(other))


def _spellings(value: Any) -> set[str]:
    if isinstance(value, Enum):
        names = [value.name, value.value]
    elif isinstance(value, (str, int, float)):
        names = [value]
    elif isinstance(value, type):
        names = [value.__name__]
    else:
        names = [type(value).__name__] if isinstance(value, Message) else []
    return {
        "".join(filter(str.isalnum, str(name).lower()))
        for name in names
        if isinstance(name, (str, int, float))
    }
