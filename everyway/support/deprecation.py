"""Helpers that keep old names working. The names themselves are in ``everyway/deprecated.py``."""

from __future__ import annotations

import dis
import functools
import importlib
import inspect
import sys
import warnings
from collections.abc import Callable, Mapping
from types import FrameType, ModuleType
from typing import TYPE_CHECKING, Any, TypeVar

F = TypeVar("F", bound=Callable[..., Any])
Call = tuple[tuple[Any, ...], dict[str, Any]]
"""The positional and the keyword arguments of a call."""
_INTERNAL_PACKAGES = ("everyway", "importlib", "contextlib", "attr", "enum")


def warn(message: str) -> None:
    """Issue a ``DeprecationWarning`` at the innermost caller outside everyway."""
    warn_at_caller(DeprecationWarning(message))


def warn_at_caller(warning: Warning) -> None:
    """Issue a warning at the innermost caller outside everyway."""
    level, frame = 2, sys._getframe(1)
    while frame.f_back is not None and _package_of(frame) in _INTERNAL_PACKAGES:
        level += _package_of(frame) != "importlib"  # the warnings module does not count those frames
        frame = frame.f_back
    warnings.warn(warning, stacklevel=level)


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]


if TYPE_CHECKING:
    from typing_extensions import deprecated as deprecated
else:

    def deprecated(message):
        """Make a function warn when it is called. Type checkers see the decorator of PEP 702 instead."""

        def decorate(function):
            @functools.wraps(function)
            def warning(*args, **kwargs):
                warn(message)
                return function(*args, **kwargs)

            warning.__deprecated__ = message
            return warning

        return decorate


def module_aliases(module: str, aliases: Mapping[str, tuple[str, Any]]) -> Callable[[str], Any]:
    """Return a module-level ``__getattr__`` for deprecated names; ``aliases`` maps each to its new name and value.

    ``from module import *`` does not warn, because it does not show that a deprecated name is used.
    """

    def get(name: str) -> Any:
        if name not in aliases:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        replacement, value = aliases[name]
        caller = sys._getframe(1)
        instruction = dis.opname[caller.f_code.co_code[caller.f_lasti]]
        if _package_of(caller) != "importlib" and instruction not in ("IMPORT_STAR", "CALL_INTRINSIC_1"):
            warn(f"{module}.{name} is deprecated: use {replacement}.")
        return value

    return get


class _PackageWithFormerNames(ModuleType):
    """Python assigns each submodule to its package after loading it, and before the importer sees it."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if (
            isinstance(value, ModuleType) and name != "catalogue"
        ):  # listing the models must not load the language
            importlib.import_module(f"{self.__name__}.deprecated").attach_former_names(name, value)


def keep_former_names(package: str) -> None:
    """Have a package's module ``deprecated`` add the names of earlier releases to each module that is imported."""
    sys.modules[package].__class__ = _PackageWithFormerNames


def with_old_arguments(
    function: F, old: Mapping[str, Any], translate: Callable[..., Call], *, optional: str = ""
) -> F:
    """Wrap a function so that it also accepts the arguments of an earlier release.

    Args:
        function: the function, or the ``__init__`` of a class.
        old: the old keywords and their defaults; they are added to the signature.
        translate: converts the arguments of a call to those for ``function``.
        optional: the name of a required parameter that old-style calls omit.
    """

    @functools.wraps(function)
    def translating(*args: Any, **kwargs: Any) -> Any:
        args, kwargs = translate(*args, **kwargs)
        return function(*args, **kwargs)

    signature, parameters = inspect.signature(function), []
    is_optional = False
    for parameter in signature.parameters.values():
        is_optional = is_optional or parameter.name == optional  # no required parameter may follow
        lacks_default = is_optional and parameter.default is parameter.empty
        parameters.append(parameter.replace(default=...) if lacks_default else parameter)
    parameters += [inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=old[name]) for name in old]
    wrapper: Any = translating
    wrapper.__signature__ = signature.replace(parameters=parameters)
    return wrapper  # type: ignore[no-any-return]


def accept_old_keywords(kind: Any, replacements: Mapping[str, str | None], **defaults: Any) -> None:
    """Let a class be constructed with old keywords; each maps to its new name, or to None if it has no effect.

    In the signature an old keyword has the default of the new one, unless ``defaults`` has another.
    """

    def translate(*args: Any, **kwargs: Any) -> Call:
        for old in [name for name in replacements if name in kwargs]:
            value, new = kwargs.pop(old), replacements[old]
            advice = f"use {new}=" if new else "it has no effect, so leave it out"
            warn(f"{kind.__name__}({old}=...) is deprecated: {advice}.")
            if new:
                kwargs[new] = value
        return args, kwargs

    current = inspect.signature(kind.__init__).parameters
    old = {name: current[new].default if new else None for name, new in replacements.items()}
    kind.__init__ = with_old_arguments(kind.__init__, old | defaults, translate)


def alias_attribute(kind: type, old: str, new: str) -> None:
    """Give a class an old name for one of its attributes."""
    message = f"{kind.__name__}.{old} is deprecated: use {new}."

    def get(self: Any) -> Any:
        warn(message)
        return getattr(self, new)

    def put(self: Any, value: Any) -> None:
        warn(message)
        setattr(self, new, value)

    setattr(kind, old, property(get, put, doc=f"Deprecated: use ``{new}``."))
