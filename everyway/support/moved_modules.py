"""Keeps importable, with a ``DeprecationWarning``, the former paths of modules that define public names.

Programs may import from these paths, and pickles and generated tests contain them.
"""

from __future__ import annotations

import importlib
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType

from .deprecation import warn

_MOVES = {
    (
        "language",
        "support",
    ): "components deprecation duration errors naming printable quantity spelling units",
    ("language", "language.time"): "clocks timed_system timing",
    ("explorer", "explorer.control"): "limits stop_reason",
    ("code", "code.databases"): "database",
}
CURRENT_PATHS = {
    f"everyway.{old}.{module}": f"everyway.{new}.{module}"
    for (old, new), modules in _MOVES.items()
    for module in modules.split()
} | {"everyway.explorer.tables.checkpoint": "everyway.explorer.tables.checkpoints.checkpoint"}
"""The current path of each module, by its former path."""


class MovedModuleFinder:
    """A finder and loader for ``sys.meta_path``, which makes a former path an alias of the current module."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        """Return a specification if ``name`` is a former path."""
        return ModuleSpec(name, self) if name in CURRENT_PATHS else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Use the default placeholder, which ``exec_module`` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        """Register the current module under the former path."""
        current = CURRENT_PATHS[module.__name__]
        warn(f"{module.__name__} is deprecated: import from {current}.")
        sys.modules[module.__name__] = importlib.import_module(current)
