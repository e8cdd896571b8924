"""Lazy imports (PEP 810): a global variable may hold a placeholder until its first use."""

import importlib
import sys
from collections.abc import Mapping
from contextlib import suppress
from types import LazyImportType
from typing import Any


def is_lazy_import(value: object) -> bool:
    """Return whether a value is the placeholder of an import that has not run yet."""
    return type(value) is LazyImportType


def resolve_lazy_import(namespace: dict[str, Any], name: str) -> None:
    """If a global variable holds a placeholder, replace it by the imported value, as its first use would."""
    if is_lazy_import(namespace.get(name)):
        with suppress(Exception):  # reported if the variable is used
            namespace[name] = namespace[name].resolve()
    elif name not in namespace and "__path__" in namespace:
        # ``lazy import shop.rules`` resolves to ``shop`` alone. The submodule is imported when it is first read.
        submodule = f"{namespace.get('__name__')}.{name}"
        if any(f"{pending}.".startswith(f"{submodule}.") for pending in list(sys.lazy_modules)):
            with suppress(Exception):
                importlib.import_module(submodule)


def lazy_members(namespace: Mapping[str, object]) -> list[str]:
    """Return the variables with a placeholder that may stand for a member of a module, such as a class or a promise."""
    return [
        name for name, value in list(namespace.items()) if is_lazy_import(value) and "." in _target(value)
    ]


def resolved_variables(namespace: dict[str, Any]) -> dict[str, Any]:
    """Return the variables of a module, after importing its ``lazy_members``. A failed import keeps its placeholder."""
    for name in lazy_members(namespace):
        resolve_lazy_import(namespace, name)
    return dict(namespace)


def lazy_packages(namespace: Mapping[str, object]) -> set[str]:
    """Return the top-level names of the modules that the placeholders in a namespace will import."""
    return {_target(value).partition(".")[0] for value in list(namespace.values()) if is_lazy_import(value)}


def _target(placeholder: object) -> str:
    """Return what a placeholder will import. Only its repr shows that: ``<lazy_import 'config.LIMIT'>``."""
    return repr(placeholder).split("'")[1]
