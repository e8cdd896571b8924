"""Lazy imports (PEP 810): a global variable may hold a placeholder until its first use."""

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


def lazy_packages(namespace: Mapping[str, object]) -> set[str]:
    """Return the top-level names of the modules that the placeholders in a namespace will import."""
    # A placeholder shows its target only in its repr: <lazy_import 'config.LIMIT'>.
    targets = [repr(value).split("'")[1] for value in list(namespace.values()) if is_lazy_import(value)]
    return {target.partition(".")[0] for target in targets}
