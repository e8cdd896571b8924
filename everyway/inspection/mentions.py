"""Finds out whether the user's files mention a name, so that its definition does not count as unused."""

import ast
import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from .module_versions import is_users
from .ownership import namespace_of
from .source import current_source

_NEARBY_FILES = ("*.py", "tests/**/*.py", "../tests/**/*.py")
"""Where the variants and the tests of a model are looked for, relative to its folder."""


def is_attribute_used(name: str, owners: Iterable[object]) -> bool:
    """Return whether the files that of some classes or functions mention a name, or files that use those do."""
    files = {namespace_of(one).get("__file__") or "" for one in owners} - {""}
    if any(name in names_read(current_source(file).text) for file in files):
        return True
    return any(is_used_elsewhere(name, file) for file in files)


def is_used_elsewhere(name: str, file: str) -> bool:
    """Return whether a loaded module of the user, or a file near this one, mentions both its module and a name."""
    path = Path(file).resolve()
    module_name = path.parent.name if path.stem == "__init__" else path.stem
    others = {Path(other.__file__ or "") for other in list(sys.modules.values()) if is_users(other)}
    others.update(other for pattern in _NEARBY_FILES for other in path.parent.glob(pattern))
    for other in others:
        with suppress(OSError):
            source = other.read_bytes()
            is_candidate = module_name.encode() in source and other.resolve() != path
            if is_candidate and {module_name, name} <= _names_mentioned(source):
                return True
    return False


@lru_cache(maxsize=32)
def names_read(source: str | bytes) -> set[str]:
    """Return the names that a file reads, as variables, as attributes or with ``getattr``."""
    names: set[str] = set()
    for node in _nodes_in(source):
        match node:
            case ast.Name(name, ast.Load()) | ast.Attribute(_, name, ast.Load()):
                names.add(name)
            case ast.Call(ast.Name("getattr"), [_, ast.Constant(str(name)), *_]):
                names.add(name)
    return names


@lru_cache(maxsize=32)
def _names_mentioned(source: bytes) -> set[str]:
    """Return the names that a file reads, imports or selects, including parts of module names."""
    names = set(names_read(source))
    for node in _nodes_in(source):
        match node:
            case ast.alias(dotted) | ast.ImportFrom(str(dotted)):
                names.update(dotted.split("."))
            case ast.Constant(str(text)):
                names.update(names_selected_in(text))
    return names


def _nodes_in(source: str | bytes) -> Iterable[ast.AST]:
    try:
        return ast.walk(ast.parse(source))
    except SyntaxError, ValueError:
        return ()


def names_selected_in(text: str) -> set[str]:
    """Return the modules and the names in words like "model.py:name", as the option ``-p`` takes them."""
    return {part.replace("-", "_") for pair in re.findall(r"(\w*)(?:\.py)?:([\w-]+)", text) for part in pair}
