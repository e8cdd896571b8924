"""The explorer's names from release 0.1. Each still works, with a ``DeprecationWarning``."""

from __future__ import annotations

from typing import Any

from everyway.language import UsageError
from everyway.support.deprecation import (
    Call,
    accept_old_keywords,
    alias_attribute,
    module_aliases,
    warn,
    with_old_arguments,
)

from .check import Check
from .control.statistics import CountedAction, Statistics
from .control.time_limit import ProgressCallback
from .engine import Explored
from .engines.reference.exploration import Exploration
from .portfolio import explore

THREADS_ADVICE = "it has no effect. A search runs on one thread; --on mpi:N spreads it over N processes"
_EXPLORE_KEYWORDS = {
    "system": None,
    "properties": (),
    "search": "bfs",
    "limits": None,
    "stop_when_decided": False,
    "engine": "auto",
    "symmetry": True,
}


def progress_callback(
    on_progress: ProgressCallback | None, watcher: ProgressCallback | None, threads: int | None
) -> ProgressCallback | None:
    """Return the progress callback of a call that may use the old keywords ``watcher`` and ``threads``."""
    if threads is not None:
        warn(f"threads= is deprecated: {THREADS_ADVICE}.")
    if watcher is None:
        return on_progress
    if on_progress is not None:
        raise UsageError("watcher= is the old name of on_progress=; give only one of them.")
    warn("watcher= is deprecated: use on_progress=.")
    return watcher


def _explore_arguments(*args: Any, **kwargs: Any) -> Call:
    """Translate ``explore(system, properties, ...)`` to ``explore(Check(system, properties, ...))``."""
    old = (kwargs.pop(name, None) for name in ("on_progress", "watcher", "threads"))
    kwargs["on_progress"] = progress_callback(*old)
    if "check" in kwargs or (args and isinstance(args[0], Check)):
        return args, kwargs
    warn("explore(system, properties, ...) is deprecated: use explore(Check(system, properties, ...)).")
    given = {name: kwargs.pop(name, None) for name in _EXPLORE_KEYWORDS}
    return (Check(*args, **{name: value for name, value in given.items() if value is not None}),), kwargs


def install(package: dict[str, Any]) -> None:
    """Add the deprecated names to the classes, and to ``package``, the variables of ``everyway.explorer``."""
    renamed = {"deeds": "action_counts", "told_apart": "asymmetry", "unkept": "checkpoint_error"}
    accept_old_keywords(Statistics, renamed)
    for old, new in renamed.items():
        alias_attribute(Statistics, old, new)
    accept_old_keywords(Exploration, {"watcher": "on_progress"})
    alias_attribute(Explored, "told_limit", "limit_description")
    package["explore"] = package["engine"].explore = with_old_arguments(
        explore,
        _EXPLORE_KEYWORDS | {"watcher": None, "threads": None},
        _explore_arguments,
        optional="check",
    )
    aliases = {"Deed": ("CountedAction", CountedAction), "Watcher": ("ProgressCallback", ProgressCallback)}
    package["__getattr__"] = module_aliases(package["__name__"], aliases)
    package["__all__"] += aliases
