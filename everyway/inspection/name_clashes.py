"""Refuses a member of a model's class that has the name of a field.

attrs drops such a member without an error, or takes it for the field's default. The check would then run on a design
that the user did not write.
"""

import inspect
from collections.abc import Collection, Iterator, Mapping
from functools import cached_property
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any

import attrs

from everyway.support.errors import ModelError, Place

from .places import definition_place, member_place

HANDLER_MARK, ACTION_MARK = "__everyway_trigger__", "__everyway_ranges__"
"""The attributes that the decorators of handlers and of actions set on a method."""
_FIELD_DECLARATION: Any = type(attrs.field())


def check_members(kind: type, annotated: Collection[str]) -> None:
    """Raise ``ModelError`` if a class that is being created has a member with the name of a field.

    Call it from ``__init_subclass__``, which runs before attrs rebuilds the class. ``annotated`` are the names that the
    body declares as fields by an annotation.
    """
    if "__attrs_attrs__" in vars(kind):  # this is the rebuilt class
        return
    declared = [name for name, value in vars(kind).items() if isinstance(value, _FIELD_DECLARATION)]
    fields = _decorated_fields(kind) | {
        name: (kind, vars(kind).get(name)) for name in [*annotated, *declared]
    }
    methods = _methods_in_body(kind)
    for name, (owner, default) in fields.items():
        if name in methods or _is_method_named(default, name):
            raise _clash(kind, name, methods.get(name) or _place_of(default))
        _check_subclasses(kind, owner, name, default)
        _check_bases(kind, owner, name)


def check_overridden_defaults(kind: type) -> None:
    """Raise ``ModelError`` if a finished class declares an inherited field again, but lacks ``@frozen``."""
    for name, (owner, default) in _decorated_fields(kind).items():
        _check_subclasses(kind, owner, name, default)


def _decorated_fields(kind: type) -> dict[str, tuple[type, Any]]:
    """Return for each field that attrs has created so far the class that declares it, and its default."""
    return {
        field.name: (base, field.default)
        for base in reversed(kind.__mro__)
        for field in vars(base).get("__attrs_attrs__", ())
        if not field.inherited
    }


def _check_subclasses(kind: type, owner: type, name: str, default: Any) -> None:
    """Refuse a member of the classes that precede a field's owner in the method resolution order."""
    has_own_init = False  # such a constructor may pass a constant on
    for base in kind.__mro__[: kind.__mro__.index(owner)]:
        has_own_init |= "__init__" in vars(base) and "__attrs_attrs__" not in vars(base)
        member = vars(base).get(name, default)
        if member is default or inspect.ismemberdescriptor(member):
            continue
        if hasattr(type(member), "__get__"):
            raise _clash(kind, name, _place_of(member))
        if not (has_own_init or default is attrs.NOTHING or member == default):
            raise ModelError(
                f"{base.__name__}.{name} has no effect, because '{name}' is a field of {owner.__name__}. To give it "
                f"another default, declare it with a type in a subclass that is decorated with @frozen.",
                code="not-frozen",
                place=member_place(base),
            )


def _check_bases(kind: type, owner: type, name: str) -> None:
    """Refuse a field that hides an inherited handler or action. It may replace a property or another method."""
    for base in kind.__mro__[kind.__mro__.index(owner) + 1 :]:
        member = vars(base).get(name, attrs.NOTHING)
        if member is None:  # REMOVED
            return
        if _is_marked(member):
            raise _clash(kind, name, _place_of(member))


def _is_marked(member: Any) -> bool:
    return callable(member) and (hasattr(member, HANDLER_MARK) or hasattr(member, ACTION_MARK))


def _is_method_named(default: Any, name: str) -> bool:
    """Return whether the default of a field was meant as a method. Any other function is a valid default."""
    if isinstance(default, FunctionType) and default.__qualname__.endswith(f".{name}"):
        return (
            not default.__qualname__.endswith(f"<locals>.{name}") and "self" in default.__code__.co_varnames
        )
    return _is_marked(default) or isinstance(default, property)


def _methods_in_body(kind: type) -> Mapping[str, Place]:
    """Return the place of each ``def`` in the running class statement, even if a later line has rebound its name."""
    frame = inspect.currentframe()
    while frame is not None:
        bodies = [
            code
            for code in _nested_code(frame.f_code)
            if code.co_qualname == kind.__qualname__ and code.co_firstlineno <= frame.f_lineno
        ]
        if bodies:
            body = max(bodies, key=lambda code: code.co_firstlineno)
            return {
                code.co_name: Place(Path(code.co_filename).name, code.co_firstlineno)
                for code in _nested_code(body)
            }
        frame = frame.f_back
    return {}


def _nested_code(code: CodeType) -> Iterator[CodeType]:
    return (constant for constant in code.co_consts if isinstance(constant, CodeType))


def _place_of(member: Any) -> Place | None:
    if isinstance(member, property):
        return definition_place(member.fget)
    return definition_place(member.func if isinstance(member, cached_property) else member)


def _clash(kind: type, name: str, place: Place | None) -> ModelError:
    return ModelError(
        f"{kind.__name__}.{name} is both a field and a method. Rename one of them.", place=place
    )
