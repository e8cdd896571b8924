"""Default factories of attrs classes and dataclasses, which a generated ``__init__`` calls."""

import dataclasses
import inspect
from typing import Any

import attrs

from .type_hints import signature_of


def default_factories(kind: type) -> dict[str, Any]:
    """Return the default factories of a class and its bases, by the name of the argument that replaces each."""
    if attrs.has(kind):
        found = {one.alias: getattr(one.default, "factory", None) for one in attrs.fields(kind)}
    elif dataclasses.is_dataclass(kind):
        found = {one.name: one.default_factory for one in dataclasses.fields(kind)}
    else:
        return {}
    return {name: factory for name, factory in found.items() if callable(factory)}


def omitted_factories(kind: type, arguments: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any]:
    """Return the default factories that run when a class is called with these arguments."""
    factories = default_factories(kind)
    if not factories or not _has_generated_init(kind):
        return {}
    try:
        given = signature_of(kind.__init__).bind(None, *arguments, **named).arguments  # type: ignore[misc]
    except TypeError:  # the call itself reports the wrong arguments
        return {}
    return {name: factory for name, factory in factories.items() if name not in given}


def _has_generated_init(kind: type) -> bool:
    code = getattr(inspect.getattr_static(kind, "__init__"), "__code__", None)
    return code is not None and code.co_filename.startswith(("<attrs", "<string>"))
