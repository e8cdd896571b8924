"""Records the settings that a module reads during its import: its inputs, and the variables of other modules."""

import os
import sys
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

from everyway.inspection.attributes import UNSET
from everyway.inspection.inputs import digest_input, record_environment, recording_inputs, running_imports
from everyway.inspection.members import Members, changed_members, members_in
from everyway.inspection.ownership import Owner, loaded_modules, owner_of

Settings = dict[str, tuple[Callable[[], object], object]]
"""Each query by its description, with the answer that it had when the import ended."""
_read_variables: list[dict[tuple[ModuleType, str], None]] = []
"""The variables that each running import has read, the innermost last."""


class WatchedModule(ModuleType):
    """The class of the user's modules while one of them is imported. It records which variables are read."""

    def __getattribute__(self, name: str) -> Any:
        if not name.startswith("__"):
            record_variables(self, [name])
        elif name == "__dict__" and owner_of(sys._getframe(1).f_globals) is Owner.USER:  # as in vars(config)
            record_variables(self, [one for one in vars(self) if not one.startswith("_")])
        return super().__getattribute__(name)


def record_variables(module: ModuleType, names: Iterable[str]) -> None:
    """Make the module that is being imported depend on some variables."""
    for variables in _read_variables[-1:]:
        variables.update({(module, name): None for name in names})


@contextmanager
def recording_settings(settings: Settings, watched: Iterable[ModuleType], names: set[str]) -> Iterator[None]:
    """Add what the user's code reads in the context to ``settings``.

    Args:
        settings: gets the result.
        watched: the modules whose variables count.
        names: the attributes and keys that count inside these variables, by the end of the context. Their reads
            cannot be observed.
    """
    with recording_inputs() as inputs:
        inputs.clear()  # these belong to an enclosing recording
        running_imports.append({})
        _read_variables.append({})
        try:
            for module in watched:
                module.__class__ = WatchedModule
            yield
            # A mock hides which environment variables are read.
            record_variables(os, names & {"getenv"})
            if names & {"getenv", "environ"} and not isinstance(os.environ, os._Environ):
                record_environment()
        finally:
            queries, variables = running_imports.pop(), _read_variables.pop()
            for module in loaded_modules().values():
                if type(module) is WatchedModule and not running_imports:
                    module.__class__ = ModuleType  # type: ignore[assignment]
    for module, name in variables:
        queries[f"{module.__name__}.{name}"] = partial(_members_of_variable, module, name, names)
    queries.update({name: partial(_contents, name) for name in inputs})
    # The answers are taken afterwards, so that the module's own writes, as by os.environ.setdefault, are no change.
    settings.update({description: (query, _answer(query)) for description, query in queries.items()})


def ids_of_read_objects(settings: Settings) -> set[int]:
    """Return the ids of the objects that an import has got from other modules."""
    answers = [answer for name, (_, answer) in settings.items() if isinstance(answer, dict) and name != "$"]
    return {identity for members in answers for identity, _ in members.values()}


def changed_settings(settings: Settings) -> Iterator[str]:
    """Yield the descriptions of the settings that have other values now."""
    for description, (query, then) in settings.items():
        now = _answer(query)
        if isinstance(now, dict) and isinstance(then, dict):  # the environment, or the members of a variable
            yield from changed_members(now, then)
        elif now != then:
            yield description


def _members_of_variable(module: ModuleType, name: str, keys: Container[str]) -> Members:
    return members_in(f"{module.__name__}.{name}", vars(module).get(name, UNSET), keys=keys)


def _contents(name: str) -> tuple[str, set[str]]:
    """Return the digest of an input, and the subfolders of a folder, which its digest omits."""
    entries = Path(name).iterdir() if os.path.isdir(name) else ()
    return digest_input(name), {entry.name for entry in entries if entry.is_dir()} - {"__pycache__"}


def _answer(query: Callable[[], object]) -> object:
    try:
        return query()
    except OSError, TypeError, ValueError:  # the module has caught the same error
        return None
