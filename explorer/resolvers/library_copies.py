"""Finds a model's source files, and refuses a check that would ignore the user's edited copy of one of them.

Some of the library's models span several files. A copy of ``raft.py`` still imports ``everyway.models.raft_server``,
so an edit in a copy of ``raft_server.py`` would have no effect, and the broken rule would pass. If only some files
import the copy, each of its classes exists twice, so even an exact copy changes the verdicts.

Only copies are refused. A file that the user has written may import the library whatever else is in its folder.
"""

from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path

from everyway.inspection.module_versions import import_graph, is_users
from everyway.inspection.ownership import find_module
from everyway.inspection.references import imports_in_source
from everyway.language import UsageError
from everyway.support.library_files import (
    MODELS,
    PACKAGES,
    edited_original_of,
    library_files,
    original_of,
    read_source,
)


def source_files(kind: type) -> list[Path]:
    """Return the file of a model, and the user's files and library models that it imports, directly or not."""
    library = library_files()
    own = _users_files(kind)
    if kind.__module__ in library:
        own = {library[kind.__module__]: MODELS}
    imported = [name for file, package in own.items() for name in _library_imports(file, package)]
    return list(dict.fromkeys([*own, *(library[name] for name in imported if _package_of(name) == MODELS)]))


def edited_namesakes(kind: type, folder: Path) -> list[Path]:
    """Return the edited copies of a library model's files in a folder that have kept their file names."""
    if not any((folder / file.name).is_file() for file in library_files().values()):
        return []  # the usual case, which needs no parsing
    namesakes = [folder / file.name for file in source_files(kind)]
    return [file for file in namesakes if edited_original_of(file)]


def refuse_ignored_copies(kind: type) -> None:
    """Raise ``UsageError`` if a copy of a library file imports another one that has an edited or imported copy."""
    users_files = _users_files(kind)
    for file, package in users_files.items():
        imports = _library_imports(file, package)
        if not imports or original_of(file) is None:
            continue
        for copy in _neighbours(file):
            name = original_of(copy) if copy in users_files else edited_original_of(copy)
            if name is not None and name in imports and copy != file:
                raise UsageError(_describe(file, imports[name], name, copy), code="import")


def _describe(file: Path, importer: Path, name: str, copy: Path) -> str:
    relative = copy.relative_to(file.parent)
    new_name = ".".join(relative.with_suffix("").parts)
    if importer == file:
        problem = f"{file.name} imports the original, {name}"
        remedy = f"In {file.name}, import {new_name} instead."
    else:
        problem = f"{file.name} uses the library's {importer.name}, which imports the original, {name}"
        remedy = "Import the copies instead of the library's modules, in every file."
        if not (file.parent / importer.name).exists():
            remedy = f"Copy {importer} too. {remedy}"
    if edited_original_of(copy) is None:
        return f"the model would mix the classes of {relative} with the library's: {problem}.\n{remedy}"
    return (
        f"your edits in {relative} would not be checked: {problem}.\n"
        f"{remedy} If you mean the original, move {relative} to another folder."
    )


def _package_of(name: str) -> str:
    return name.rpartition(".")[0]


def _users_files(kind: type) -> dict[Path, str | None]:
    """Return the user's file that defines a class, and the user's files that it imports, each with its package."""
    home = find_module(kind.__module__)
    modules = dict.fromkeys([home, *import_graph(home)]) if is_users(home) else {}
    return {Path(str(module.__file__)).resolve(): module.__package__ for module in modules if module}


def _library_imports(start: Path, package: str | None) -> dict[str, Path]:
    """Return the library's modules that a file imports, directly or not, each with the nearest file that imports it."""
    library = library_files()
    importers: dict[str, Path] = {}
    pending = [(start, package)]
    for file, own_package in pending:
        for name in _imports(read_source(file), own_package):
            if name not in importers:
                importers[name] = file
                pending.append((library[name], _package_of(name)))
    return importers


@lru_cache(maxsize=64)
def _imports(source: bytes, package: str | None) -> tuple[str, ...]:
    """Return the library's modules that some source imports. ``consistency`` stands for all modules of that package."""
    if not any(name.encode() in source for name in PACKAGES):
        return ()  # this saves parsing most of a user's files
    named = list(imports_in_source(source, package))
    whole = {"everyway.invariants.consistency"}.intersection(named)
    return tuple(name for name in library_files() if name in named or _package_of(name) in whole)


def _neighbours(file: Path) -> Iterator[Path]:
    """Yield the Python files in a file's folder, and in a copy of the package ``consistency`` there."""
    for folder in (file.parent, file.parent / "consistency"):
        yield from sorted(folder.glob("*.py"))
