"""Deprecated names from release 0.1. Each still works, with a ``DeprecationWarning``.

Each warning names the replacement. This module has those of reports. The others are defined in their packages:
``explorer/deprecated.py``, ``told`` in ``proofs/language/``, and a few in
``counterexamples/trace.py`` and ``counterexamples/terminal.py``. ``Protocol.has_room`` and ``Action.told_unsent`` are
in ``language/``. Those of the library are in ``models/deprecated.py``, and former paths of modules in
``support/moved_modules.py``.
"""

from __future__ import annotations

from typing import Any

from everyway.explorer import Check, Limits
from everyway.language import Timing
from everyway.support.deprecation import Call, deprecated, warn, with_old_arguments

_REPORT_FIELDS = (
    *("system", "verdicts", "statistics", "limits", "search", "is_complete"),
    *("stopped", "stopped_by", "findings", "growth", "timing"),
)
"""The fields of a report in 0.1, in their order."""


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


def accept_old_report_arguments(kind: type[Any]) -> None:
    """Let a class of reports be constructed as in 0.1."""
    kind.__init__ = with_old_arguments(
        kind.__init__, dict.fromkeys(("system", "limits", "timing")), _report_arguments, optional="check"
    )
