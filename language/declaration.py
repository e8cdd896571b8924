"""Checks the declarations of a model: attrs fields, and methods such as ``nodes``."""

from __future__ import annotations

import dis
import inspect
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from types import FrameType
from typing import Any

import attrs

from everyway.inspection.places import place_in_model
from everyway.support.errors import EverywayError, ModelError, UsageError

_declared: set[type] = set()
"""Classes already checked."""
_GENERATED = (
    "__attrs_attrs__",
    "__match_args__",
    "__init__",
    "__repr__",
    "__eq__",
    "__ne__",
    "__hash__",
    "__getstate__",
    "__setstate__",
)
"""The attributes that ``@frozen`` adds to a class."""


def own_annotations(kind: type) -> dict[str, Any]:
    """Return the annotations in the body of a class, without those of its bases.

    Python 3.14 evaluates annotations on demand (PEP 649); names that are undefined then become forward references.
    """
    if sys.version_info >= (3, 14):
        import annotationlib

        return annotationlib.get_annotations(kind, format=annotationlib.Format.FORWARDREF)
    return inspect.get_annotations(kind)


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Return ``inspect.signature(function)``, even if an annotation uses a name that only type checkers import."""
    if sys.version_info >= (3, 14):
        import annotationlib

        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function)


@cache
def constructor_fields(kind: type) -> dict[str, str]:
    """Return the fields in an attrs class's constructor, each with its argument name."""
    return {
        declared.name: declared.alias or declared.name for declared in attrs.fields(kind) if declared.init
    }


def is_undecorated(kind: type, frame: FrameType) -> bool:
    """Return whether a class that ``frame`` is creating declares fields, and has neither a decorator nor ``__init__``.

    A decorator runs after ``__init_subclass__``, so only the next instruction of the class statement reveals it.
    """
    if "__init__" in vars(kind) or not _own_fields(kind):
        return False
    later = (one for one in dis.get_instructions(frame.f_code) if one.offset > frame.f_lasti)
    following = next((one for one in later if one.opname != "EXTENDED_ARG"), None)
    return (
        following is not None and following.opname.startswith("STORE_") and following.argval == kind.__name__
    )


def freeze_in_place(kind: type) -> None:
    """Give a class the fields and methods that ``@frozen`` would. Its body is kept, so it can still be decorated."""
    fields = _own_fields(kind)
    body = {
        name: value for name, value in vars(kind).items() if name in fields or name.startswith("__attrs_")
    }
    body |= {"__annotations__": fields, "__module__": kind.__module__, "__qualname__": kind.__qualname__}
    twin = attrs.frozen(type(kind.__name__, kind.__bases__, body))
    for name in _GENERATED:
        if name in vars(twin) and vars(kind).get(name) is None:
            setattr(kind, name, vars(twin)[name])


def _own_fields(kind: type) -> dict[str, Any]:
    return {name: hint for name, hint in own_annotations(kind).items() if "ClassVar" not in str(hint)}


def check_declared(value: Any) -> None:
    """Raise ``ModelError`` if a class lacks ``@frozen``, or if its ``__str__`` returns no string.

    Without ``@frozen`` the declared fields are not compared, so different states would count as one.
    """
    kind: Any = type(value)
    if kind in _declared:
        return
    known = {declared.name for declared in attrs.fields(kind)}
    for base in kind.__mro__:
        if not attrs.has(base):
            continue
        for name in _own_fields(base):
            if name not in known:
                # One field without an annotation makes attrs ignore those that have nothing but an annotation.
                for bare in (
                    one.name for one in attrs.fields(base) if one.type is None and not one.inherited
                ):
                    raise ModelError(
                        f"{base.__name__}.{bare} needs a type annotation, as in '{bare}: int = ...'.",
                        code="not-frozen",
                    )
                raise ModelError(
                    f"{base.__name__} declares the field '{name}', but the class is not decorated with @frozen.",
                    code="not-frozen",
                )
    text: Any = ""
    with suppress(Exception):  # an exception is reported later, when the text is needed
        text = kind.__str__(value)
    if not isinstance(text, str):
        raise ModelError(f"{kind.__name__}.__str__ returned {text!r}, but it must return a string.")
    _declared.add(kind)


def check_parameters(model: Any) -> None:
    """Raise ``ModelError`` if a parameter of a model can be changed in place."""
    for declared in attrs.fields(type(model)):
        value = getattr(model, declared.name, None)
        if declared.eq:
            try:
                hash(value)
            except TypeError:
                raise ModelError(
                    f"the parameter {type(model).__name__}.{declared.name} is {value!r}, which can be changed in "
                    f"place.\nUse a tuple instead of a list, a frozenset instead of a set, or a Map instead of a dict.",
                    code="mutable-value",
                ) from None


def check_arguments(model: Any, method: str, *arguments: str) -> None:
    """Raise ``ModelError`` unless a model has a method that can be called with these arguments."""
    check_not_hidden(type(model), method)
    with suppress(ValueError):  # a built-in function without a signature
        try:
            signature_of(getattr(model, method)).bind(*arguments)
        except TypeError:
            raise ModelError(
                f"{type(model).__name__}.{method} has the wrong arguments, or is no method. Write "
                f"def {method}({', '.join(['self', *arguments])})."
            ) from None


def check_not_hidden(kind: type, *methods: str) -> None:
    """Raise ``ModelError`` if a parameter or an attribute of a model has the name of one of these inherited methods."""
    for name in methods:
        if not callable(getattr(kind, name, callable)):
            raise ModelError(
                f"{kind.__name__}.{name} hides a method of that name, which everyway calls. Rename it."
            )


def call_declaration(model: Any, name: str) -> Any:
    """Call a model's method without arguments, such as ``nodes``; iterators are returned as lists.

    Raises ``ModelError`` if it is not a method, or if it fails.
    """
    place, method = f"{type(model).__name__}.{name}", getattr(model, name)
    if not callable(method):
        raise ModelError(f"{place} is a {type(method).__name__}, but it must be a method: def {name}(self).")
    try:
        answer = method()
        return list(answer) if isinstance(answer, Iterator) else answer
    except UsageError:
        raise  # the user gave a bad parameter; the model is not at fault
    except EverywayError as error:
        raise ModelError(f"{place}: {error}", code=error.code) from error
    except NotImplementedError as error:
        raise ModelError(f"{error}.") from error
    except Exception as error:
        where = place_in_model(error)
        hint = ""
        if isinstance(error, TypeError) and "__init__()" in str(error):
            hint = "\nIs the class that it makes decorated with @frozen?"
        raise ModelError(
            f"{place} raised {type(error).__name__}: {error}{where and f' ({where})'}.{hint}",
            code="raised",
        ) from error
