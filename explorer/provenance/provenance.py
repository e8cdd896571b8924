"""Provenance: what a stored search depends on, and whether that has changed.

The user's source files, installed packages, data files, environment variables and constants are compared by digest, and
a change is an error. A change in everyway's own source is not. In that case the stored search is compared with the
current behaviour, and restarted if they differ.
"""

import functools
import hashlib
import logging
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import attrs
import numpy as np
from attrs import define, field

from everyway.inspection.inputs import Inputs, digest_input, merge_inputs, recording_inputs
from everyway.inspection.ownership import (
    Owner,
    find_module,
    loaded_modules,
    owner_of_file,
)
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.language.declaration import call_declaration
from everyway.language.shared import Shared, layout_of
from everyway.language.system import System
from everyway.language.transition_system import model_of
from everyway.support.errors import UsageError

from .corrections import REVISION
from .fingerprint import Constants
from .former_descriptions import as_in_release_0_10, as_in_release_0_11
from .sources import digest, is_support, model_files, own_digest, package_digests

RESTARTED = "restarted"
"""The subfolder for a search that replaces an outdated one. The outdated files are left untouched."""


class OutdatedError(Exception):
    """A stored search is intact, but this version cannot continue it. The message says why."""


class FolderInUseError(UsageError):
    """The folder for a new checkpoint is already in use.

    Args:
        folder: the folder.
        problem: completes the sentence that starts with the folder, e.g. "is not empty".
        command: the command that resumes the stored search. Only the command line knows how to name the model.
    """

    def __init__(self, folder: Path, problem: str, command: str = "") -> None:
        how = f"run:\n{command}" if command else "pass resumes=True."
        super().__init__(f"{folder} {problem}. Choose another folder, or to resume the check in it, {how}")
        self.folder, self.problem = folder, problem


@define
class Provenance:
    """What a search depends on; the mappings hold digests."""

    sources: dict[str, str]
    """The user's source files, by module path."""
    packages: dict[str, str] = field(factory=dict)
    inputs: Inputs = field(factory=dict)
    constants: dict[str, str] = field(factory=dict)
    folder: str = ""
    """The folder of the user's model; empty for a library model."""
    build: str = ""
    """A digest of everyway's source and of the versions of Python, attrs and NumPy."""
    revision: int = 1
    """See ``corrections.py``."""
    has_user_code: bool = False
    """False for a model of the library with its own promises."""
    former_constants: Callable[[], list[dict[str, str]]] = field(
        default=list, init=False, eq=False, repr=False
    )
    """Returns ``constants`` as earlier releases computed them. It is not stored."""

    @classmethod
    def of(cls, system: System | Shared, properties: Sequence[Property]) -> Provenance:
        """Return the current provenance of a search, as far as it is known before the search starts."""
        files = model_files(system, properties)
        model = model_of(system)
        roots: dict[str, Any] = {
            "the parameters": model,
            "the promises": [*properties, *properties_to_evaluate(properties)],
        }
        with recording_inputs(enabled=not type(model).__module__.startswith("everyway.")) as inputs:
            if isinstance(system, System):
                call_declaration(model, "nodes")  # again, to see which files it reads
                roots |= {"the nodes": system.starts, "the observers": system.initial_observers}
            else:
                roots["the variables"] = layout_of(system)[1]
        folder = str(next(iter(files.values())).resolve().parent) if files else ""
        tops = {name.partition("/")[0].removesuffix(".py") for name in files}
        is_users = functools.partial(_is_users_module, tops)
        walker = Constants(is_users, folder)
        constants = walker.collect(roots)
        files = model_files(system, properties, walker.modules)
        digests = {name: digest(path) for name, path in sorted(files.items())}
        found = cls(
            digests, package_digests(walker.modules - tops, files), {}, constants, folder, _build(), REVISION
        )
        found.has_user_code = walker.has_user_code or bool(files)
        found.former_constants = lambda: [
            Constants(is_users, folder, reword).collect(roots)
            for reword in (as_in_release_0_11, as_in_release_0_10)
        ]
        found.add_inputs(inputs)
        if walker.imports_by_name and folder:  # such imports may have run before the recording began
            found.add_inputs(_loaded_modules(folder))
        return found

    @classmethod
    def read(cls, stored: Mapping[str, Any]) -> Provenance:
        """Return the provenance in a checkpoint's contents or a journal's first line."""
        if "provenance" in stored:
            return cls(**stored["provenance"])
        return cls(dict(stored["sources"]))

    def to_stored(self) -> dict[str, Any]:
        """Return the value of the key "provenance" that ``read`` takes."""
        return attrs.asdict(self, filter=lambda attribute, _: attribute.init)

    def add_inputs(self, inputs: Mapping[str, str]) -> Inputs:
        """Add the inputs that the model has read, except its own source files, and return those that are new."""
        known = set(self.sources.values())
        new = {
            name: found
            for name, found in inputs.items()
            if self.inputs.get(name) != found and not (name.endswith(".py") and found in known)
        }
        merge_inputs(self.inputs, new)
        return new

    def require_unchanged(self, now: Provenance, folder: Path) -> None:
        """Compare a stored provenance with the present one.

        Raises:
            UsageError: if anything on the user's side has changed.
            OutdatedError: if a constant differs, and an upgrade of everyway may be the cause.
        """
        changed = [
            name
            for name, written in self.sources.items()
            if now.sources.get(name) != written and (name in now.sources or _is_users(name))
        ]
        changed += [f"package {name}" for name in _differing(self.packages, now.packages)]
        if now.has_user_code:  # for a library model, never open files that an untrusted checkpoint names
            moved = self.moved_inputs(now)
            changed += [name for name, written in moved.items() if digest_input(name) != written]
        constants = _differing(self.constants, now.constants)
        if constants and self.build != now.build:
            for former in now.former_constants():
                constants = [name for name in constants if former.get(name) != self.constants[name]]
        if self.build != now.build and not self.has_user_code and not now.has_user_code:
            # The library may reword or move a promise. If the meaning changes, ``corrections.py`` lists that.
            constants = [name for name in constants if name != "the promises"]
        if constants and not changed and self.build != now.build:
            raise OutdatedError(f"another version of everyway wrote it, with other values in {constants[0]}")
        if changed or constants:
            raise model_changed(folder, ", ".join(changed or constants[:5]))

    def moved_inputs(self, now: Provenance) -> Inputs:
        """Return the stored inputs under their present names: files may have moved with the model."""

        def moved(name: str) -> str:
            if os.path.isabs(name) and self.folder not in ("", now.folder):
                try:
                    there = os.path.normpath(Path(now.folder, os.path.relpath(name, self.folder)))
                except ValueError:  # on another drive
                    return name
                if os.path.exists(there) or Path(name).is_relative_to(self.folder):
                    return there
            return name

        return {moved(name): written for name, written in self.inputs.items()}


def model_changed(folder: Path, what: str) -> UsageError:
    """Return the error for a model that differs from the one whose search is stored."""
    return UsageError(
        f"the model has changed since the checkpoint in {folder} was written ({what}); the stored results may not "
        f"apply to it. Undo the change, or check it again with another folder."
    )


def announce_restart(folder: Path, reason: OutdatedError) -> str:
    """Log that an outdated search starts again, and return the message for the report, which has the reason."""
    logging.getLogger("everyway").warning(
        "the check runs from the start, because its checkpoint is outdated."
    )
    return (
        f"the checkpoint in {folder} cannot be continued: {reason}. Its files are kept; the check runs from the "
        f"start and is saved in {folder / RESTARTED}"
    )


def _differing(then: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    return [name for name, written in then.items() if now.get(name, written) != written]


def _is_users(module_path: str) -> bool:
    """Return whether a stored source is the user's: revision 1 also listed those of everyway and of Python."""
    return not is_support(module_path.partition("/")[0].removesuffix(".py"))


def _is_users_module(tops: set[str], name: str, file: str) -> bool:
    """Return whether a module is the user's: not installed, or in the same package as the model."""
    top = name.partition(".")[0]
    file = getattr(find_module(name), "__file__", None) or file
    return top in tops or owner_of_file(file, name) is Owner.USER


def _loaded_modules(folder: str) -> Inputs:
    """Return the digests of the user's modules that are currently imported from a folder."""
    files = (str(getattr(module, "__file__", "")) for module in loaded_modules().values())
    return {
        file: digest_input(file)
        for file in files
        if file.endswith(".py") and Path(file).is_relative_to(folder) and owner_of_file(file) is Owner.USER
    }


def _build() -> str:
    versions = [sys.version, attrs.__version__, np.__version__, own_digest()]
    return hashlib.blake2b("".join(versions).encode(), digest_size=16).hexdigest()
