"""Reads signatures and annotations. An annotation may use a name that only type checkers import."""

import inspect
from annotationlib import Format, call_evaluate_function
from collections.abc import Callable, Mapping
from functools import partial
from types import FunctionType, MethodType
from typing import Annotated, Any, Literal, TypeAliasType, TypeVar, get_args, get_origin, get_type_hints


def signature_of(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the parameters of a callable, without evaluating the annotations of a function.

    ``inspect`` evaluates them in every format. For a class or a callable object it still does, and ignores any failure.
    """
    return inspect.signature(
        _without_annotations(function), follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def _without_annotations(function: Any) -> Any:
    """Return a copy of a function, method or partial function that has no annotations; any other value as it is."""
    kind = type(function)
    if kind is MethodType:
        return MethodType(_without_annotations(function.__func__), function.__self__)
    if kind is partial and not vars(function):
        return partial(_without_annotations(function.func), *function.args, **function.keywords)
    if kind is not FunctionType:
        return function
    copy = FunctionType(
        function.__code__, {}, None, function.__defaults__, function.__closure__, function.__kwdefaults__
    )
    vars(copy).update(vars(function))
    if "__wrapped__" in vars(function):
        vars(copy)["__wrapped__"] = _without_annotations(function.__wrapped__)
    return copy


def type_hints(owner: Any) -> dict[str, Any]:
    """Return the annotations of a class or function, with the aliases of ``type`` statements expanded.

    A part that cannot be evaluated becomes a ``ForwardRef``.
    """
    hints = get_type_hints(owner, format=Format.FORWARDREF)
    return {name: _expand(hint, {}) for name, hint in hints.items()}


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
        value = call_evaluate_function(origin.evaluate_value, Format.FORWARDREF)
        return _expand(value, {**meanings, **parameters, origin: Any})  # Any ends a recursion
    if arguments == get_args(hint):
        return hint
    return origin[arguments[0]] if len(arguments) == 1 else origin[arguments]  # ClassVar refuses a tuple
