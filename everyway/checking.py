"""Deprecated: import ``Report``, ``check`` and ``probability`` from ``everyway``."""

from everyway.api.check import check, probability
from everyway.api.report import Report
from everyway.explorer.check import as_system, promised
from everyway.support.deprecation import warn

warn("everyway.checking is deprecated: import from everyway.")

__all__ = ["Report", "as_system", "check", "probability", "promised"]
