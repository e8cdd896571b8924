"""Finds and digests the source files and installed packages that a model depends on."""

import functools
import hashlib
import importlib.util
import inspect
import sys
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from everyway.inspection.ownership import (
    Owner,
    find_module,
    owner_of,
    owner_of_file,
)
from everyway.inspection.references import imports_in_source
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.language.shared import Shared
from everyway.language.system import System

_OWN_FOLDERS = (
    "support",
    "inspection",
    "postgres",
    "language",
    "invariants",
    "explorer",
    "models",
    "code",
)
_SUPPORT = frozenset({"everyway", "attr", "attrs", "numpy", "pytest", "_pytest", "typing_extensions"})
"""Packages that are upgraded together with everyway, and so are not part of the user's model."""


def is_support(package: str) -> bool:
    """Return whether a top-level name is that of everyway, a library that comes with it, or the standard library."""
    return package in _SUPPORT or owner_of_file("", package) is Owner.RUNTIME


def model_files(
    system: System | Shared, properties: Sequence[Property], modules: Iterable[str] = ()
) -> dict[str, Path]:
    """Return the user's source files of a model by module path, the file of its class first.

    They are those of the protocol, its nodes, observers and properties, and of whatever these import, except for
    everyway, the standard library and other installed packages. ``modules`` names further modules that the model uses.
    """
    files: dict[str, Path] = {}
    used = dict.fromkeys(_modules_of(_definitions(system, properties)))
    waiting = deque((name, path) for name, path in used if not _is_foreign(name, path))
    roots = {name.partition(".")[0] for name, _ in waiting}
    waiting += [
        (name, path)
        for name in sorted(modules)
        if (path := _file_of(name)) and _is_model_module(name, path, roots)
    ]
    while waiting:
        name, path = waiting.popleft()
        key = _as_path(name, path)
        if key not in files:
            files[key] = path
            waiting += [
                found for found in dict.fromkeys(_imported(name, path)) if _is_model_module(*found, roots)
            ]
    return files


def package_digests(modules: Iterable[str], files: Mapping[str, Path]) -> dict[str, str]:
    """Return a digest of each installed package that contains one of ``modules``, or that one of ``files`` imports."""
    imported = (
        name for key, path in files.items() for name, _ in _imported(key[:-3].replace("/", "."), path)
    )
    digests = {}
    for package in sorted({name.partition(".")[0] for name in (*modules, *imported)}):
        path = None if is_support(package) else _file_of(package)
        if path is not None and owner_of_file(str(path), package) is not Owner.USER:
            members = sorted(path.parent.rglob("*.py")) if path.name == "__init__.py" else [path]
            digests[package] = hashlib.blake2b("".join(map(digest, members)).encode()).hexdigest()
    return digests


def sources(system: System | Shared, properties: Sequence[Property]) -> dict[str, str]:
    """Return digests of a model's files and of everyway's, which must be the same on all ranks of a search."""
    files = model_files(system, properties)
    return {"everyway": own_digest(), **{name: digest(path) for name, path in files.items()}}


@functools.cache
def own_digest() -> str:
    """Return a digest of the parts of everyway that affect the result of a search."""
    package = Path(sys.modules["everyway"].__path__[0])
    files = sorted(file for name in _OWN_FOLDERS for file in (package / name).rglob("*.py"))
    return hashlib.blake2b("".join(map(digest, files)).encode()).hexdigest()


def digest(path: Path) -> str:
    """Return a digest of a file."""
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "blake2b").hexdigest()


def _definitions(system: System | Shared, properties: Sequence[Property]) -> Iterator[Any]:
    """Yield the classes and functions that define the model and its properties."""
    kinds: list[type] = [type(system)]
    if isinstance(system, System):
        kinds = [type(system.protocol), *system.node_classes, *map(type, system.initial_observers)]
    for kind in kinds:
        yield from kind.__mro__
    for prop in [*properties, *properties_to_evaluate(properties)]:
        yield inspect.unwrap(prop.predicate)
        if prop.when is not None:
            yield inspect.unwrap(prop.when)


def _modules_of(things: Iterable[Any]) -> Iterator[tuple[str, Path]]:
    """Yield the name and file of each object's module. Built-in and interactively defined objects are skipped."""
    for thing in things:
        try:
            path = Path(inspect.getsourcefile(thing) or "")
        except TypeError:
            continue
        if path.is_file():
            yield thing.__module__, path


def _imported(name: str, path: Path) -> Iterator[tuple[str, Path]]:
    """Yield the name and file of each module that a module imports, including imports inside functions."""
    package = name if path.name == "__init__.py" else name.rpartition(".")[0]
    for imported in imports_in_source(path.read_bytes(), package):
        file = _file_of(imported)
        if file is not None:
            yield imported, file


def _file_of(name: str) -> Path | None:
    """Return a module's source file, or None if there is no such module or it has no source."""
    module = find_module(name)
    place = getattr(module, "__file__", None)
    if module is None and not is_support(name.partition(".")[0]):
        try:
            found = importlib.util.find_spec(name)
        except ImportError, ValueError, AttributeError:
            return None
        place = found.origin if found is not None else None
    return Path(place) if place and place.endswith(".py") and Path(place).is_file() else None


def _is_foreign(name: str, path: Path) -> bool:
    """Return whether a module belongs to everyway, one of its dependencies, or the standard library."""
    return owner_of({"__name__": name, "__file__": str(path)}, _SUPPORT) is Owner.RUNTIME


def _is_model_module(name: str, path: Path, roots: set[str]) -> bool:
    """Return whether an imported module is part of the model. An installed one is, only if it is in the model's
    package."""
    is_in_model = name.partition(".")[0] in roots and not _is_foreign(name, path)
    return is_in_model or owner_of_file(str(path), name) is Owner.USER


def _as_path(name: str, path: Path) -> str:
    """Return a module's name as a path, e.g. "everyway/models/paxos.py"."""
    parts = name.split(".")
    if path.name == "__init__.py":
        return "/".join([*parts, "__init__.py"])
    return "/".join([*parts[:-1], path.name])
