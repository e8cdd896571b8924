"""Checks the declarations of a model: attrs fields, and methods such as ``nodes``."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from typing import Any

import attrs

from everyway.inspection.places import place_in_model
from everyway.support.errors import EverywayError, ModelError, UsageError

_declared: set[type] = set()
"""Classes already checked."""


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


def check_declared(value: Any) -> None:
    """Raise ``ModelError`` if a class lacks ``@frozen``, or if its ``__str__`` returns None.

    Without ``@frozen`` the declared fields are not compared, so different states would count as one.
    """
    kind: Any = type(value)
    if kind in _declared:
        return
    known = {declared.name for declared in attrs.fields(kind)}
    for base in kind.__mro__:
        if not attrs.has(base):
            continue
        for name, hint in own_annotations(base).items():
            if name not in known and "ClassVar" not in str(hint):
                raise ModelError(
                    f"{base.__name__} declares the field '{name}', but the class is not decorated with @frozen.",
                    code="not-frozen",
                )
    text: Any = ""
    with suppress(Exception):  # an exception is reported later, when the text is needed
        text = kind.__str__(value)
    if text is None:
        raise ModelError(f"{kind.__name__}.__str__ returned None, but it must return a string.")
    _declared.add(kind)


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
