"""Records the settings that a module reads during its import: its inputs, and the variables of other modules."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

from everyway.inspection.inputs import digest_input, record_query, recording_inputs, running_imports
from everyway.inspection.interception import original
from everyway.inspection.ownership import Owner, loaded_modules, owner_of

Settings = dict[str, tuple[Callable[[], object], object]]
"""Each query by its description, with the answer that it had when the import ended."""


class WatchedModule(ModuleType):
    """The class of the user's modules while one of them is imported. It records which variables are read."""

    def __getattribute__(self, name: str) -> Any:
        value = super().__getattribute__(name)
        if not name.startswith("__"):
            record_variables(self, [name])
        elif name == "__dict__" and owner_of(sys._getframe(1).f_globals) is Owner.USER:  # as in vars(config)
            record_variables(self, [one for one in value if not one.startswith("_")])
        return value


def record_variables(module: ModuleType, names: Iterable[str]) -> None:
    """Make the module that is being imported depend on some variables."""
    for name in names:
        record_query(f"{module.__name__}.{name}", partial(identity_of, module, name))


@contextmanager
def recording_settings(settings: Settings, watched: Iterable[ModuleType]) -> Iterator[None]:
    """Add what the user's code reads in the context to ``settings``."""
    with recording_inputs() as inputs:
        inputs.clear()  # these belong to an enclosing recording
        running_imports.append({})
        try:
            for module in watched:
                module.__class__ = WatchedModule
            yield
        finally:
            queries = running_imports.pop()
            for module in loaded_modules().values():
                if type(module) is WatchedModule and not running_imports:
                    module.__class__ = ModuleType  # type: ignore[assignment]
    queries.update({name: partial(_contents, name) for name in inputs})
    # The answers are taken afterwards, so that the module's own writes, as by os.environ.setdefault, are no change.
    settings.update({description: (query, _answer(query)) for description, query in queries.items()})


def changed_settings(settings: Settings) -> Iterator[str]:
    """Yield the descriptions of the settings that have other values now."""
    for description, (query, then) in settings.items():
        now = _answer(query)
        if isinstance(now, dict) and isinstance(then, dict):  # the whole environment
            yield from sorted(f"${name}" for name, _ in now.items() ^ then.items())
        elif now != then:
            yield description


def identity_of(module: ModuleType, name: str) -> tuple[int, object]:
    """Return an answer that is equal only for the same object. Tuples never compare an object with itself."""
    value = original(vars(module).get(name))
    return id(value), value


def _contents(name: str) -> tuple[str, set[str]]:
    """Return the digest of an input, and the subfolders of a folder, which its digest omits."""
    entries = Path(name).iterdir() if os.path.isdir(name) else ()
    return digest_input(name), {entry.name for entry in entries if entry.is_dir()} - {"__pycache__"}


def _answer(query: Callable[[], object]) -> object:
    try:
        return query()
    except (OSError, TypeError, ValueError):  # the module has caught the same error
        return None
