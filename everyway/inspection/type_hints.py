"""Evaluates annotations, and replaces the aliases of ``type`` statements by the types that they name."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, TypeAliasType, TypeVar, get_args, get_origin, get_type_hints


def type_hints(owner: Any) -> dict[str, Any]:
    """Return the annotations of a class or function. Raises ``NameError`` if one uses an undefined name."""
    return {name: _expand(hint, {}) for name, hint in get_type_hints(owner).items()}


def _expand(hint: Any, meanings: Mapping[Any, Any]) -> Any:
    """Return a type without aliases. ``meanings`` has the aliases that are being expanded, and their parameters."""
    origin = get_origin(hint) or hint
    if isinstance(origin, TypeAliasType | TypeVar) and origin in meanings:
        return meanings[origin]
    if origin is Literal:
        return hint
    if origin is Annotated:
        return _expand(get_args(hint)[0], meanings)
    arguments = tuple(_expand(argument, meanings) for argument in get_args(hint))
    if isinstance(origin, TypeAliasType):
        parameters = dict(zip(origin.__type_params__, arguments, strict=False))
        return _expand(origin.__value__, {**meanings, **parameters, origin: Any})  # Any ends a recursion
    if arguments == get_args(hint):
        return hint
    return origin[arguments[0]] if len(arguments) == 1 else origin[arguments]  # ClassVar refuses a tuple
