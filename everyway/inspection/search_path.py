"""Arranges ``sys.path`` for the import of a model, and finds the file that a module name stands for."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from importlib.machinery import PathFinder
from pathlib import Path

from everyway.inspection.ownership import unload_shadowing_module

_model_folders: set[str] = set()
"""The entries of ``sys.path`` from which models were loaded."""
_appended: set[str] = set()
"""Those of them that were not on the path before. They stay at its end, for imports inside functions."""


@contextmanager
def searching(folders: Sequence[Path]) -> Iterator[list[str]]:
    """Put folders first on ``sys.path``, and the current folder after the installed packages.

    Yields the path that a new process would have, which lacks the folders of earlier models.
    """
    usual = [entry for entry in sys.path if entry not in _appended]
    places = [*map(str, folders), str(Path.cwd())]
    _model_folders.update(places)
    with ExitStack() as stack:
        stack.enter_context(_before_earlier_models(Path.cwd()))
        for folder in reversed(dict.fromkeys(folders)):
            stack.enter_context(_first_on_the_path(folder))
        yield [*map(str, folders), *usual, str(Path.cwd())]
    for place in places:
        if place not in sys.path:
            sys.path.append(place)
            _appended.add(place)


def earlier_folders() -> list[str]:
    """Return the entries that are on ``sys.path`` only because models were loaded from them."""
    return [entry for entry in sys.path if entry in _appended and sys.path.count(entry) == 1]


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
    installed = file_named(name, [entry for entry in sys.path if entry not in _model_folders])
    return installed not in (None, path.resolve())


@contextmanager
def _first_on_the_path(folder: Path) -> Iterator[None]:
    """Put a folder first on ``sys.path`` while a model is imported, as Python does for a script.

    Afterwards any of its modules that shadows another module is removed from ``sys.modules``, so that everyway's own
    imports still get the right one.
    """
    place, loaded = str(folder), set(sys.modules)
    sys.path.insert(0, place)
    try:
        yield
    finally:
        sys.path.remove(place)
        for name in [name for name in sys.modules if name not in loaded and "." not in name]:
            file = Path(getattr(sys.modules[name], "__file__", None) or "")
            if folder in file.parents and shadows_module(name, file):
                unload_shadowing_module(name)


@contextmanager
def _before_earlier_models(folder: Path) -> Iterator[None]:
    """Put a folder on ``sys.path`` after the installed packages, but before the folders of earlier models."""
    place, position = str(folder), len(sys.path)
    while sys.path[position - 1] in _appended:
        position -= 1
    if place in sys.path[:position]:
        yield
        return
    sys.path.insert(position, place)
    try:
        yield
    finally:
        sys.path.remove(place)
