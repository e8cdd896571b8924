"""Arranges ``sys.path`` for the import of a model, and finds the file that a module name stands for."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib.machinery import PathFinder
from pathlib import Path

from everyway.inspection.ownership import unload_shadowing_module

model_folders: list[str] = []
"""The folders from which models were loaded. They are searched last, and only by a check or by a model's code."""


@contextmanager
def searching(first: Sequence[Path], last: Sequence[str]) -> Iterator[list[str]]:
    """Put folders at both ends of ``sys.path`` for a while, and yield that path.

    Afterwards any module of the first folders that shadows another module is removed from ``sys.modules``, so that
    everyway's own imports still get the right one.
    """
    loaded, before = set(sys.modules), list(map(str, first))
    model_folders[:] = dict.fromkeys([*model_folders, *before, *last])
    after = [folder for folder in last if folder not in sys.path]
    sys.path[:] = [*before, *sys.path, *after]
    try:
        yield list(sys.path)
    finally:
        for folder in [*before, *after]:
            if folder in sys.path:
                sys.path.remove(folder)
        # Another thread, such as the watchdog, may import a module meanwhile.
        for name in [name for name in list(sys.modules) if name not in loaded and "." not in name]:
            file = Path(getattr(sys.modules[name], "__file__", None) or "")
            if any(folder in file.parents for folder in first) and shadows_module(name, file):
                unload_shadowing_module(name)


def file_named(name: str, search_path: Sequence[str]) -> Path | None:
    """Return the resolved file that the first import of a module would execute, without importing its packages."""
    origin = None
    for part in name.split("."):
        found = PathFinder.find_spec(part, search_path)
        if found is None:
            return None
        origin, search_path = found.origin, list(found.submodule_search_locations or ())
    return Path(origin).resolve() if origin else None


def shadows_module(name: str, path: Path) -> bool:
    """Return whether a file would shadow a module of the standard library or of an installed package."""
    installed = file_named(name, [entry for entry in sys.path if entry not in model_folders])
    return installed not in (None, path.resolve())
