"""Reads from a project's files, before it is imported, how it configures its database.

The project has a value for ``DATABASE_URL`` if the environment, a file that it loads, or a default in its code has one.
If a module other than a test can do without the variable, any database URL in that module counts as its default.
Scripts that nothing imports do not count.
"""

import ast
import fnmatch
import os
import re
import warnings
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

VARIABLE = "DATABASE_URL"
MAX_FILE_BYTES = 2_000_000
ENV_FILES = (".env.test", ".env.testing", ".env.local", ".env", ".flaskenv")
"""Those that frameworks and plugins load although the project's code does not name them."""
_LOADER = re.compile(r"(?i)dotenv|env_?file|env_path|read_env|decouple|starlette\.config")
"""Occurs in code that loads variables from a file."""
_PYTEST_FILES = ("pytest.ini", "pytest.toml", "pyproject.toml", "tox.ini", "setup.cfg")
_PYTEST_ENV_FILES = re.compile(r"(?m)^env_files\b(.*(?:\n[ \t].*)*)")
_TEMPLATE_SUFFIXES = (".example", ".sample", ".template", ".dist")
_ENV_LINE = re.compile(rf"""(?im)^[ \t]*(?:export )?{VARIABLE}[ \t]*=[ \t]*["']?([^\s"'#]+)""")
_MENTION = re.compile(r"(?i)database_url|env\.db")
_IMPLICIT_READERS = ("dj_database_url.config", "env.db", "env.db_url")
"""They read the variable if they are given no name."""
_DATABASE_URL = re.compile(r"""f?['"](postg\w+|sqlite)((\+\w+)?://+[^/'"]|\+\w+['"])""")
"""The code of a string that has more than the scheme, or names a driver as for ``URL.create``."""
_SOURCE_SUFFIXES = (".py", ".cfg")
"""Flask executes its ``.cfg`` files as Python."""
_IMPORT = re.compile(r"(?m)^[ \t]*(?:from[ \t]+\S+[ \t]+)?import\b(?:[ \t]*\([^)]*|(?:\\\n|.)*)")
_TESTS = re.compile(r"(?:\b|_|conf)tests?(?:\b|_)")
"""Occurs in the paths of test modules."""


class Setting(NamedTuple):
    """A value in a project's files."""

    value: str
    place: str
    """The file and the line, as in ``app/config.py:3``."""


class Project:
    """The files below a folder, without those of installed packages."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._paths = [*_list_files(root), root.parent / ".env"]

    def parse_modules(self, pattern: re.Pattern[str]) -> Iterator[tuple[str, ast.Module]]:
        """Yield the modules whose text contains a pattern, each with its relative path. Scripts are left out."""
        for path in self._paths:
            if path.suffix in _SOURCE_SUFFIXES and pattern.search(source := _read(path)):
                try:
                    with warnings.catch_warnings(action="ignore"):
                        module = ast.parse(source)
                except SyntaxError, ValueError:
                    continue
                if _is_test(self._name(path), module) or not self._is_script(path):
                    yield self._name(path), module

    def _name(self, path: Path) -> str:
        return os.path.relpath(path, self._root)

    def _is_script(self, path: Path) -> bool:
        """Return whether nothing imports a module outside a package. Django loads settings by their name."""
        if path.suffix != ".py" or "settings" in self._name(path) or path.with_name("__init__.py").exists():
            return False
        return path.stem not in self._imported_names

    @cached_property
    def _imported_names(self) -> set[str]:
        sources = (_read(path) for path in self._paths if path.suffix == ".py")
        statements = [statement for source in sources for statement in _IMPORT.findall(source)]
        return set(re.findall(r"\w+", " ".join(statements)))

    def mentions_variable(self) -> bool:
        """Return whether any module may read ``DATABASE_URL``."""
        return any(self.parse_modules(_MENTION))

    def find_own_url(self) -> Setting | None:
        """Return the value or the default that the project gives ``DATABASE_URL``; its code if it is computed."""
        for path in self._list_loaded_files():
            if url := self._read_url(path):
                return url
        for name, module in self.parse_modules(_MENTION):
            for default in _find_module_defaults(module, is_test=_is_test(name, module)):
                value = default.value if isinstance(default, ast.Constant) else ast.unparse(default)
                if isinstance(value, str) and value:
                    return Setting(value, f"{name}:{default.lineno}")
        return None

    def find_url_in(self, pattern: str) -> Setting | None:
        """Return the first value of ``DATABASE_URL`` in the ``.env`` files whose names match a glob pattern."""
        for path in self._paths:
            if path.match(pattern) and (url := self._read_url(path)):
                return url
        return None

    def _read_url(self, path: Path) -> Setting | None:
        line = _ENV_LINE.search(_read(path))
        if line is None:
            return None
        number = line.string.count("\n", 0, line.start()) + 1
        return Setting(line[1], f"{self._name(path)}:{number}")

    def _list_loaded_files(self) -> Iterator[Path]:
        """Yield the paths from which the project may load variables, beginning with those that it names."""
        loaders = [module for _, module in self.parse_modules(_LOADER)]
        names = [name for module in loaders for name in _find_file_names(module)]
        for file in _PYTEST_FILES:
            for setting in _PYTEST_ENV_FILES.findall(_read(self._root / file)):
                names += re.findall(r"[\w./-]+", setting)
        paths_by_name = defaultdict(list)
        for path in self._paths:
            if path.suffix not in (*_SOURCE_SUFFIXES, *_TEMPLATE_SUFFIXES):
                paths_by_name[path.name].append(path)
        for name in dict.fromkeys([*names, *ENV_FILES]):
            for match in fnmatch.filter(paths_by_name, os.path.basename(name)):
                yield from paths_by_name[match]
            if loaders and not name.endswith((*_SOURCE_SUFFIXES, *_TEMPLATE_SUFFIXES)):
                # Loaders also search the folders above the project.
                yield from (folder / name for folder in (self._root, *self._root.parents))


def _find_file_names(module: ast.Module) -> Iterator[str]:
    """Yield the strings of a module that can be paths. The computed parts of an f-string become wildcards."""
    for node in ast.walk(module):
        match node:
            case ast.Constant(str(text)) if re.fullmatch(r"[\w./-]+", text):
                yield text
            case ast.JoinedStr(parts):
                pattern = "".join(
                    str(part.value) if isinstance(part, ast.Constant) else "*" for part in parts
                )
                if "env" in os.path.basename(pattern):
                    yield pattern


def _list_files(root: Path) -> Iterator[Path]:
    for folder, children, names in os.walk(root):
        children[:] = sorted(child for child in children if _may_have_sources(Path(folder, child)))
        for name in sorted(names):
            yield Path(folder, name)


def _may_have_sources(folder: Path) -> bool:
    if folder.name.startswith(".") or folder.name in ("node_modules", "site-packages"):
        return False
    return not any(os.path.exists(folder / marker) for marker in ("pyvenv.cfg", "conda-meta"))


def _read(path: Path) -> str:
    with suppress(OSError):
        # A secret manager's .env may be a pipe, and a file that the settings name may be a database.
        if path.is_file() and path.stat().st_size <= MAX_FILE_BYTES:
            return path.read_text(encoding="utf-8-sig", errors="replace")
    return ""


def _is_test(name: str, module: ast.Module) -> bool:
    functions = (
        node for node in ast.walk(module) if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
    )
    return bool(_TESTS.search(name)) or any(function.name.startswith("test_") for function in functions)


def _find_module_defaults(module: ast.Module, *, is_test: bool) -> Iterator[ast.expr]:
    """Yield the explicit defaults. If the module can do without the variable, also yield its database URLs."""
    nodes = list(ast.walk(module))
    defaults = [default for node in nodes for default in _find_defaults(node)]
    yield from defaults
    # The URLs in a test are often those of its own engines, while the application needs the variable.
    if not is_test and (any(map(_is_empty, defaults)) or any(map(_allows_absence, nodes))):
        strings = (node for node in nodes if isinstance(node, (ast.Constant, ast.JoinedStr)))
        yield from (string for string in strings if _DATABASE_URL.match(ast.unparse(string)))


def _is_empty(default: ast.expr) -> bool:
    return isinstance(default, ast.Constant) and not default.value


def _allows_absence(node: ast.AST) -> bool:
    """Return whether a piece of code goes on if the variable is not set."""
    match node:
        case ast.Call(func=ast.Attribute(attr="get" | "getenv") | ast.Name("getenv"), args=[name, *_]):
            return _is_name(name)
        case ast.Compare(left=name, ops=[ast.In() | ast.NotIn()]):
            return _is_name(name)
        case ast.Try(body=[statement], handlers=[_, *_]):
            return _is_read(statement)
    return False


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


def _is_read(code: ast.AST) -> bool:
    return any(map(_is_name, ast.walk(code)))


def _is_name(node: ast.AST) -> bool:
    return isinstance(node, ast.Constant) and node.value == VARIABLE
