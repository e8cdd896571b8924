"""Deprecated names from release 0c5600c. Each still works, with a ``DeprecationWarning``.

``docs/upgrading.md`` lists them. The aliases for packages that ``import everyway`` does not load are defined in those
packages: ``models/language/``, ``told`` in ``proofs/language/``, and a few in ``counterexamples/trace.py`` and
``counterexamples/terminal.py``. ``Protocol.has_room`` and ``Action.told_unsent`` are in ``language/``.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any

from everyway import explorer
from everyway.explorer import (
    Check,
    CountedAction,
    Exploration,
    Explored,
    Limits,
    ProgressCallback,
    Statistics,
    engine,
)
from everyway.explorer.searching import BoundedSearch
from everyway.language import Timing, UsageError
from everyway.support.deprecation import (
    Call,
    accept_old_keywords,
    alias_attribute,
    deprecated,
    module_aliases,
    warn,
    with_old_arguments,
)
from everyway.support.moved_modules import MovedModuleFinder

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
_REPORT_FIELDS = (
    *("system", "verdicts", "statistics", "limits", "search", "is_complete"),
    *("stopped", "stopped_by", "findings", "growth", "timing"),
)
"""The fields of a report in 0c5600c, in their order."""


class OldReportAttributes:
    """The attributes of a report that have moved to its ``check``."""

    __slots__ = ()
    check: Check

    @property
    @deprecated("Report.bounds is deprecated: use report.check.bounds.")
    def bounds(self) -> str:
        """Deprecated: use ``check.bounds``."""
        return self.check.bounds

    @property
    @deprecated("Report.fairness is deprecated: use report.check.fairness.")
    def fairness(self) -> str:
        """Deprecated: use ``check.fairness``."""
        return self.check.fairness

    @property
    @deprecated("Report.limits is deprecated: use report.check.limits.")
    def limits(self) -> Limits:
        """Deprecated: use ``check.limits``."""
        return self.check.limits

    @property
    @deprecated("Report.timing is deprecated: use report.check.timing.")
    def timing(self) -> Timing | None:
        """Deprecated: use ``check.timing``."""
        return self.check.timing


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


def _report_arguments(report: Any, /, *args: Any, **kwargs: Any) -> Call:
    """Translate ``Report(system, verdicts, statistics, limits, search, ...)`` to ``Report(check, verdicts, ...)``."""
    if "check" in kwargs or (args and isinstance(args[0], Check)) or not (args or "system" in kwargs):
        return (report, *args), kwargs
    warn(
        f"{type(report).__name__}(system, ...) is deprecated: give a Check first, with the limits and the timing."
    )
    kwargs |= zip(_REPORT_FIELDS, args, strict=False)
    given = {name: kwargs.pop(name) for name in ("system", "limits", "search", "timing") if name in kwargs}
    properties = [verdict.property for verdict in kwargs.get("verdicts", ())]
    return (report, Check(properties=properties, **given)), kwargs


def install(reports: Sequence[type[Any]]) -> None:
    """Add the deprecated names to ``everyway.explorer`` and the report classes. Called by ``everyway/__init__.py``."""
    sys.meta_path.append(MovedModuleFinder())
    for kind in reports:
        kind.__init__ = with_old_arguments(
            kind.__init__, dict.fromkeys(("system", "limits", "timing")), _report_arguments, optional="check"
        )
    renamed = {"deeds": "action_counts", "told_apart": "asymmetry", "unkept": "checkpoint_error"}
    accept_old_keywords(Statistics, renamed)
    for old, new in renamed.items():
        alias_attribute(Statistics, old, new)
    accept_old_keywords(Exploration, {"watcher": "on_progress"})
    for search in (BoundedSearch, Explored):
        alias_attribute(search, "told_limit", "limit_description")
    explorer.explore = engine.explore = with_old_arguments(
        engine.explore,
        _EXPLORE_KEYWORDS | {"watcher": None, "threads": None},
        _explore_arguments,
        optional="check",
    )
    aliases = {"Deed": ("CountedAction", CountedAction), "Watcher": ("ProgressCallback", ProgressCallback)}
    vars(explorer)["__getattr__"] = module_aliases(explorer.__name__, aliases)
    explorer.__all__ += aliases
