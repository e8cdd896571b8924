"""Reads from a project's files, before it is imported, how it configures its database."""

from __future__ import annotations

import ast
import os
import re
import warnings
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

VARIABLE = "DATABASE_URL"
ENV_FILES = (".env.test", ".env.testing", ".env.local", ".env", ".flaskenv")
"""Those that tests may load, unlike ``.env.example`` or ``.env.production``."""
_ENV_LINE = re.compile(rf"""(?im)^[ \t]*(?:export )?{VARIABLE}[ \t]*=[ \t]*["']?([^\s"'#]+)""")
_MENTION = re.compile(r"(?i)database_url|env\.db")
_IMPLICIT_READERS = ("dj_database_url.config", "env.db", "env.db_url")
"""They read the variable if they are given no name."""


class Project:
    """The Python and ``.env`` files below a folder, without those of installed packages."""

    def __init__(self, root: Path) -> None:
        self._paths = [*_list_files(root), root.parent / ".env"]

    def parse_modules(self, pattern: re.Pattern[str]) -> Iterator[ast.Module]:
        """Yield the modules whose text contains a pattern."""
        for path in self._paths:
            if path.suffix == ".py" and pattern.search(source := _read(path)):
                try:
                    with warnings.catch_warnings(action="ignore"):
                        module = ast.parse(source)
                except (SyntaxError, ValueError):
                    continue
                yield module

    def find_own_url(self) -> str | None:
        """Return the value or the default that the project gives ``DATABASE_URL``; its code if it is computed."""
        for name in ENV_FILES:
            if url := self.find_url_in(name):
                return url
        for module in self.parse_modules(_MENTION):
            for node in ast.walk(module):
                for default in _find_defaults(node):
                    if not isinstance(default, ast.Constant):
                        return ast.unparse(default)
                    if isinstance(default.value, str) and default.value:
                        return default.value
        return None

    def find_url_in(self, pattern: str) -> str | None:
        """Return the first value of ``DATABASE_URL`` in the ``.env`` files whose names match a glob pattern."""
        for path in self._paths:
            if path.match(pattern) and (line := _ENV_LINE.search(_read(path))):
                return line[1]
        return None


def _list_files(root: Path) -> Iterator[Path]:
    for folder, children, names in os.walk(root):
        children[:] = sorted(child for child in children if _may_have_sources(Path(folder, child)))
        for name in sorted(names):
            if name.endswith(".py") or name.startswith(".env") or name in ENV_FILES:
                yield Path(folder, name)


def _may_have_sources(folder: Path) -> bool:
    if folder.name.startswith(".") or folder.name in ("node_modules", "site-packages"):
        return False
    return not any(os.path.exists(folder / marker) for marker in ("pyvenv.cfg", "conda-meta"))


def _read(path: Path) -> str:
    with suppress(OSError):
        if path.is_file():  # a secret manager's .env may be a pipe
            return path.read_text(encoding="utf-8-sig", errors="replace")
    return ""


def _find_defaults(node: ast.AST) -> Iterator[ast.expr]:
    """Yield the expressions that a piece of code uses if the variable is not set."""
    match node:
        case ast.Call(func=ast.Attribute(attr="setenv" | "putenv")):
            return
        case ast.Call(args=[ast.Constant("DATABASE_URL"), *rest]):  # os.getenv("DATABASE_URL", default)
            yield from _default_arguments(node, rest)
        case ast.Call() if _reads_without_name(node):
            yield from _default_arguments(node, node.args)
        case ast.BoolOp(ast.Or(), [*reads, default]) if any(map(_is_read, reads)):
            if not re.search(r"environ|getenv", ast.unparse(default)):
                yield default
        case ast.ClassDef():
            for statement in node.body:
                yield from _find_field_default(statement)


def _find_field_default(statement: ast.stmt) -> Iterator[ast.expr]:
    """Yield the default of a field that pydantic's settings fill from the variable."""
    match statement:
        case ast.AnnAssign(target=ast.Name(name), value=ast.expr() as value) if name.upper() == VARIABLE:
            if isinstance(value, ast.Call) and ast.unparse(value.func).endswith("Field"):
                yield from _default_arguments(value, value.args)
            elif not _is_read(value):
                yield value


def _reads_without_name(call: ast.Call) -> bool:
    """Return whether a call reads the variable by default, or by a keyword as in ``Field(alias="DATABASE_URL")``."""
    if any(_is_name(keyword.value) for keyword in call.keywords):
        return True
    return not call.args and ast.unparse(call.func) in _IMPLICIT_READERS


def _default_arguments(call: ast.Call, positional: list[ast.expr]) -> list[ast.expr]:
    named = [keyword.value for keyword in call.keywords if keyword.arg in ("default", "default_factory")]
    return named or positional[:1]


def _is_read(expression: ast.expr) -> bool:
    return any(map(_is_name, ast.walk(expression)))


def _is_name(node: ast.AST) -> bool:
    return isinstance(node, ast.Constant) and node.value == VARIABLE
