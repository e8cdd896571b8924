"""Digests of Python values that are the same in every process, and of the constants that a model's code uses.

A model may have read a file or the environment when it was imported, before anything could record that. What it read
is then in a global, a closure, a default argument or a class attribute, where ``Constants`` finds it.
"""

import argparse
import dataclasses
import datetime
import functools
import hashlib
import os
import re
import string
import uuid
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Set
from enum import Enum
from numbers import Number
from pathlib import PurePath
from types import CodeType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

import attrs
import numpy as np

from everyway.inspection.attributes import attributes_of
from everyway.inspection.interception import original
from everyway.inspection.lazy_imports import resolve_lazy_import
from everyway.inspection.references import (
    closure_of,
    names_in,
)
from everyway.invariants.machinery.property import Property

MAX_DEPTH = 60
"""Values nested more deeply are identified by their type alone, to stay below Python's recursion limit."""
_PRINTABLE = (type(None), bytes, bytearray, Number, range, datetime.date, datetime.time, datetime.timedelta)
_RECORDS = (SimpleNamespace, argparse.Namespace, string.Template)


class Fingerprints:
    """Computes digests of values. Objects of unknown classes are identified by their type alone."""

    def __init__(self) -> None:
        self._known: dict[int, tuple[bytes, Any]] = {}
        """Digests by ``id()``. Each value is kept alive so that its id is not reused."""

    def __call__(self, value: Any, depth: int = 0) -> bytes:
        """Return the digest of a value."""
        value = original(value)  # the same whether or not inputs are being recorded
        if isinstance(value, Enum):
            return f"{type(value).__qualname__}.{value.name};".encode()
        if isinstance(value, (str, *_PRINTABLE)):
            return f"{value!r};".encode(errors="backslashreplace")
        if id(value) not in self._known:
            name = _stored_name(type(value)).encode()
            self._known[id(value)] = name, value  # in case it contains itself
            if depth < MAX_DEPTH:
                parts = [self(part, depth + 1) for part in self._parts(value)]
                content = b"".join(sorted(parts) if isinstance(value, Set) else parts)
                self._known[id(value)] = hashlib.blake2b(name + content, digest_size=16).digest(), value
        return self._known[id(value)][0]

    def _parts(self, value: Any) -> list[Any]:
        if isinstance(value, (tuple, list, deque, Set)):
            return list(value)
        if attrs.has(type(value)):
            # Without defaults, so that a new field in one of everyway's classes changes no digest.
            held = [(one, getattr(value, one.name, None)) for one in attrs.fields(type(value)) if one.eq]
            return [(one.name, part) for one, part in held if part is not one.default]
        if isinstance(value, Mapping) and value is not os.environ:
            return [frozenset(self(item) for item in list(value.items()))]
        return []


class Constants(Fingerprints):
    """Collects the values that some code can reach by name, following the user's functions, classes and modules.

    Args:
        is_users: called with a module's name and file; returns whether it is the user's code.
        folder: the model's folder. Paths inside it are left out of digests, so that the project can be moved.
        reword: to reproduce the digests of an earlier release, returns its wording of a promise's description. By
            default descriptions are left out.
    """

    def __init__(
        self, is_users: Callable[[str, str], bool], folder: str, reword: Callable[[str], str] | None = None
    ) -> None:
        super().__init__()
        self._reword = reword
        self.modules: set[str] = set()
        """The names of the modules whose functions, classes or instances were reached."""
        self.has_user_code = False
        """Whether any function or class of the user's was reached."""
        self.imports_by_name = False
        """Whether the code imports modules whose names it computes."""
        self._is_users, self._folder = is_users, folder
        self._digests: dict[str, set[bytes]] = {}
        self._pending: list[Any] = []

    def collect(self, roots: Mapping[str, Any]) -> dict[str, str]:
        """Return the digests of the named roots, and of all constants that their code can reach."""
        found = iter(roots.items())
        while True:
            for name, value in found:
                if not (isinstance(value, str) and self._is_project_path(value)):
                    self._digests.setdefault(name, set()).add(self(value))
            if not self._pending:
                break
            code = self._pending.pop()
            found = self._of_class(code) if isinstance(code, type) else self._of_function(code)
        return {
            name: hashlib.blake2b(b"".join(sorted(digests)), digest_size=16).hexdigest()
            for name, digests in sorted(self._digests.items())
        }

    def _is_project_path(self, text: str) -> bool:
        if not (self._folder and os.path.isabs(text)):
            return False
        path, folder = PurePath(text), PurePath(self._folder)
        return path.is_relative_to(folder) or path in folder.parents[:-1]

    def _parts(self, value: Any) -> list[Any]:
        kind = type(value)
        if isinstance(value, ModuleType):
            self.modules.add(value.__name__)
            return []
        if isinstance(value, (type, FunctionType)):
            self.modules.add(str(value.__module__))
            self._pending.append(value)
            return [_stored_name(value)]
        self(kind)
        if isinstance(value, Property):
            return self._parts_of_promise(value)
        if isinstance(value, (MethodType, staticmethod, classmethod)):
            return [value.__func__, getattr(value, "__self__", None)]
        if isinstance(value, functools.partial):
            return [value.func, value.args, value.keywords]
        if isinstance(value, property):
            return [value.fget]
        if isinstance(value, functools.cached_property):
            return [value.func]
        if isinstance(value, re.Pattern):
            return [value.pattern, value.flags]
        if isinstance(value, PurePath):  # by its name, so that the project can be moved
            return [] if value in (PurePath(self._folder), *PurePath(self._folder).parents) else [value.name]
        if isinstance(value, uuid.UUID):
            return [value.int]
        if isinstance(value, np.ndarray):
            return [value.tolist()]
        if kind.__module__.startswith("everyway.code.") and "__reduce__" in vars(kind):
            return list(value.__reduce__()[1])  # what another process needs to rebuild it
        if (
            isinstance(value, _RECORDS)
            or dataclasses.is_dataclass(kind)
            or (self._owns(kind) and not attrs.has(kind))
        ):
            return [*super()._parts(value), dict(attributes_of(value))]
        if kind.__module__ == "functools" and hasattr(value, "__wrapped__"):
            return [value.__wrapped__]
        return super()._parts(value)

    def _parts_of_promise(self, promise: Property) -> list[Any]:
        parts = []
        for name, part in super()._parts(promise):
            if name != "promise":
                parts.append((name, part))
            elif self._reword is not None:
                parts.append((name, self._reword(part)))
        return parts

    def _owns(self, kind: type) -> bool:
        return self._is_users(str(kind.__module__), "")

    def _of_class(self, kind: type) -> Iterator[tuple[str, Any]]:
        for base in kind.__mro__:
            self.modules.add(str(base.__module__))
            self.has_user_code |= self._owns(base)
            for name, value in list(vars(base).items()) if self._owns(base) else ():
                if name.startswith("__annotate"):  # it closes over the whole namespace
                    continue
                if isinstance(value, FunctionType):
                    self(value)
                elif not name.startswith("__"):
                    yield f"{base.__qualname__}.{name}", value

    def _of_function(self, function: FunctionType) -> Iterator[tuple[str, Any]]:
        code, title = function.__code__, function.__qualname__
        closure, mentioned = closure_of(function), names_in(code)
        if not self._is_users(str(function.__module__), code.co_filename):
            for value in closure.values():  # a decorator or a combinator around the user's functions
                if isinstance(value, FunctionType) or type(value).__module__.startswith(
                    "everyway.invariants."
                ):
                    self(value)
            return
        self.has_user_code = True
        if not os.path.isfile(code.co_filename) and not code.co_filename.startswith("<attrs"):
            yield f"the code of {title}", _bytecode(code)  # as in a notebook: there is no file to digest
            # Under a name of its own, so that a search without this digest can still be continued.
            yield f"the try blocks of {title}", _exception_tables(code)
        yield from ((f"{name} in {title}", value) for name, value in closure.items())
        if function.__defaults__ or function.__kwdefaults__:
            yield f"the defaults of {title}", (function.__defaults__, function.__kwdefaults__)
        self.imports_by_name |= not mentioned.keys().isdisjoint(("import_module", "__import__"))
        names = sorted(name for name in mentioned if not name.startswith("__"))
        scopes, seen = [function.__globals__, closure], set()
        for scope in scopes:
            for name in names:
                resolve_lazy_import(scope, name)
                if name in scope:
                    value = scope[name]
                    yield name, value
            for name in names if scope is not closure else closure:
                value = scope.get(name)
                if isinstance(value, ModuleType) and value not in seen and self._is_users(value.__name__, ""):
                    seen.add(value)
                    scopes.append(vars(value))


def _stored_name(definition: type | FunctionType) -> str:
    """Return the name in digests. The library's textbook variants keep the one that stored searches have."""
    is_renamed = definition.__qualname__ == "Textbook" and definition.__module__.startswith(
        "everyway.models."
    )
    return "AsNoted" if is_renamed else definition.__qualname__


def _bytecode(code: CodeType) -> tuple[Any, ...]:
    constants = [_bytecode(one) if isinstance(one, CodeType) else one for one in code.co_consts]
    return code.co_code, code.co_names, constants


def _exception_tables(code: CodeType) -> tuple[Any, ...]:
    """Return where the ``try`` blocks of a function and of its inner ones end, which the instructions do not show."""
    inner = [_exception_tables(one) for one in code.co_consts if isinstance(one, CodeType)]
    return code.co_exceptiontable, inner
