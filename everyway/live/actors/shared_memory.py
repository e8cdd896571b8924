"""Detects an actor that changes memory which the check reads.

Each actor is a process of its own, so the check would never see the change, and could pass for that reason alone.
All that the check reaches is watched, except for clients of the servers, which change with every request.
"""

from __future__ import annotations

import functools
import gc
import inspect
import io
import itertools
import logging
import os
import pickle
import random
import sys
import zlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from everyway.inspection.attributes import (
    ATOMS,
    UNSET,
    attributes_of,
    instance_dict,
    is_immutable,
    native_base,
)
from everyway.inspection.ownership import Owner, namespace_of, owner_of, owner_of_class, owner_of_file
from everyway.inspection.references import cells_of, defaults_of, names_in, read_cell, references_of

MAX_OBJECTS = 5000
MAX_OBJECTS_IN_A_LIBRARY_VALUE = 300
"""A larger one is taken for an application or a client."""
_CONTAINERS = (dict, list, tuple, set, frozenset, deque)
_HARMLESS = (logging.Logger, logging.LoggerAdapter, random.Random, type(os.environ))
_DRIVERS = frozenset(
    {"psycopg", "psycopg2", "asyncpg", "pg8000", "redis", "valkey", "sqlalchemy", "django", "peewee"}
)
_NETWORKING = frozenset({"socket", "ssl", "asyncio", "http", "urllib3", "httpcore"})
_READS_CALLS = ("assert_", "call", "await", "mock_calls", "method_calls")
_IMPLICIT_METHODS = ("__call__", "__len__", "__iter__", "__getitem__", "__contains__", "__bool__")

_Names = set[tuple[str, bool]]
"""Names that code mentions, each with whether that code is watched strictly."""
Probe = Callable[[], Iterable[Any]]
"""Reads some memory. It has changed if the values are other objects, and not equal numbers or strings."""


class SharedMemoryGuard:
    """Remembers the memory that a check reaches."""

    def __init__(self, check: Callable[..., Any] | None) -> None:
        names: _Names = set()
        while (
            walk := _Walk(check, names)
        ).names != names:  # an object may be met before the code that reads it
            names = walk.names
        probes = [*walk.probes, *_database_probes()]
        self._watched = [(label, probe, list(probe())) for label, probe in probes]

    @property
    def is_needed(self) -> bool:
        """Whether anything is watched."""
        return bool(self._watched)

    def changed(self) -> str | None:
        """Return what has changed, in words."""
        return next((label for label, probe, old in self._watched if not _is_same(old, list(probe()))), None)


def _is_same(before: list[Any], after: list[Any]) -> bool:
    return len(before) == len(after) and all(
        old is new or (type(old) in ATOMS and type(new) in ATOMS and old == new)
        for old, new in zip(before, after, strict=True)
    )


def _database_probes() -> Iterator[tuple[str, Probe]]:
    """Yield a probe for each SQLite connection. An ORM hides them too well to tell whether the check uses one."""
    if (sqlite := sys.modules.get("sqlite3")) is None:
        return

    def count_changes(connection: Any) -> Iterator[int]:
        with suppress(sqlite.ProgrammingError):  # closed
            yield connection.total_changes

    for one in gc.get_objects():
        if issubclass(type(one), sqlite.Connection) and list(count_changes(one)):
            yield "a SQLite database that the test has opened", functools.partial(count_changes, one)


class _Walk:
    """Collects the probes for a check. Of the user's objects, only the attributes in ``names`` are read.

    Application code that uses a library may have caches and counters of its own. What it reaches is not watched
    strictly, which means that only mocks count.
    """

    def __init__(self, check: Callable[..., Any] | None, names: _Names) -> None:
        self.names = set(names)
        self.probes: list[tuple[str, Probe]] = []
        self._file = ""
        self._seen: dict[tuple[int, bool], Any] = {}
        self._pending: deque[tuple[str, Any, bool]] = deque([("its own object", check, True)])
        while self._pending and len(self._seen) < MAX_OBJECTS:
            name, value, is_strict = self._pending.popleft()
            if (id(value), is_strict) not in self._seen:
                self._seen[id(value), is_strict] = value
                self._visit(name, value, is_strict=is_strict)

    def _watch(self, name: str, probe: Probe) -> None:
        self.probes.append(
            (f"'{name}', which the check reads" if name.isidentifier() else "what the check reads", probe)
        )

    def _follow(self, name: str, values: Iterable[Any], *, is_strict: bool) -> None:
        for value in itertools.islice(values, MAX_OBJECTS):
            if issubclass(type(value), type) or not (
                issubclass(type(value), _HARMLESS) or is_immutable(value)
            ):
                self._pending.append((name, value, is_strict))

    def _visit(self, name: str, value: Any, *, is_strict: bool) -> None:
        kind = type(value)
        if recorder := _recorder_probe(value):
            if is_strict or any(one.startswith(_READS_CALLS) for one, _ in self.names):
                self._watch(name, recorder)
        elif kind is FunctionType:
            self._visit_function(value, is_strict=is_strict)
        elif kind in (MethodType, BuiltinMethodType):
            self._follow(name, [getattr(value, "__func__", None)], is_strict=is_strict)
            if not issubclass(type(value.__self__), ModuleType):
                self.names.add((value.__name__, is_strict))
                self._follow("self", [value.__self__], is_strict=is_strict)
        elif kind is functools.partial:
            self._follow(name, [value.func, *value.args, *value.keywords.values()], is_strict=is_strict)
        elif kind in (property, staticmethod, classmethod):
            self._follow(name, [value.fget if kind is property else value.__func__], is_strict=is_strict)
        elif issubclass(kind, _CONTAINERS):
            if is_strict:
                self._watch(name, functools.partial(_elements, value))
            self._follow(name, _elements(value), is_strict=is_strict)
        elif issubclass(kind, ModuleType):
            self._visit_attributes(
                name, value, is_strict=is_strict and owner_of(vars(value)) is not Owner.RUNTIME
            )
        elif issubclass(kind, type):
            for base in value.__mro__:
                if owner_of_class(base) is Owner.USER:
                    self._visit_attributes(name, base, is_strict=is_strict)
        else:
            self._visit_instance(name, value, is_strict=is_strict)

    def _visit_function(self, function: FunctionType, *, is_strict: bool) -> None:
        if owner_of(function.__globals__) is not Owner.USER:
            self._follow("", [vars(function).get("__wrapped__")], is_strict=is_strict)
            return
        is_check = not self._file
        self._file = self._file or inspect.unwrap(function).__code__.co_filename
        variables: list[tuple[str, Callable[[], Any], Owner]] = [
            (one.name, functools.partial(one.space.get, one.name, UNSET), owner_of(one.space))
            for one in references_of(function, _is_loaded_user_module)
        ]
        for name, cell in cells_of(function).items():
            variables.append((name, functools.partial(read_cell, cell), Owner.USER))
        if function.__code__.co_filename != self._file and not is_check:
            is_strict &= not any(
                owner is Owner.LIBRARY or _may_connect(read()) for _, read, owner in variables
            )
        self.names.update((name, is_strict) for name in names_in(function.__code__, strings=True))
        for name, read, owner in variables:
            value = read()
            # A helper may fill a private or unset variable on its first call, as a cache.
            is_cache = not is_check and (value is None or value is UNSET or name.startswith("_"))
            is_watched = is_strict and owner is not Owner.RUNTIME and not name.startswith("@")
            if is_watched and not is_cache:
                self._watch(name, lambda read=read: [read()])  # type: ignore[misc]
            self._follow(name, [value], is_strict=is_watched and not (is_cache and type(value) is dict))
        for name, value in defaults_of(function).items():
            self._follow(name, [value], is_strict=is_strict)

    def _visit_instance(self, name: str, value: Any, *, is_strict: bool) -> None:
        kind = type(value)
        self._follow(name, [kind], is_strict=is_strict)
        if owner_of_class(kind) is Owner.USER or kind is SimpleNamespace:
            is_local = kind is SimpleNamespace or namespace_of(kind).get("__file__") == self._file
            if not any(map(_is_client_class, kind.__mro__)) and (is_local or not _may_connect(value)):
                if is_local and is_strict and name != "self":  # the check may compare or print it as a whole
                    self.names.update((one, True) for one, _ in attributes_of(value) if one[:1] != "_")
                self._visit_attributes(name, value, is_strict=is_strict)
                return
        elif is_strict and (parts := _parts_in_memory(value)) is not None:
            for part in parts:
                self._watch(name, _part_probe(part))
            return
        # Of a client not the numbers and strings: the check may reload those, as Django's refresh_from_db() does.
        for attribute, held in attributes_of(value):
            is_list = attribute[:1] != "_" and issubclass(type(held), (list, set, deque))
            self._follow_attribute(name, attribute, held, is_strict=is_strict and is_list)

    def _follow_attribute(self, name: str, attribute: str, value: Any, *, is_strict: bool) -> None:
        is_named = (attribute, True) in self.names or attribute in _IMPLICIT_METHODS
        if is_named or (attribute, False) in self.names:
            self._follow(name, [value], is_strict=is_strict and is_named)

    def _visit_attributes(self, name: str, owner: Any, *, is_strict: bool) -> None:
        def read() -> dict[str, Any]:
            return dict(vars(owner) if issubclass(type(owner), type) else attributes_of(owner))

        def probe() -> list[Any]:  # an attribute may be set to a client on first use
            values = (value for attribute, value in read().items() if attribute in watched)
            return [value for value in values if value is not None and not _is_client_class(type(value))]

        watched = {attribute for attribute, is_named in self.names if is_named and attribute[:2] != "__"}
        for attribute, value in read().items():
            self._follow_attribute(name, attribute, value, is_strict=is_strict)
            if attribute[:1] == "_" and value is None:  # a cache
                watched.discard(attribute)
        if is_strict:
            self._watch(name, probe)


def _is_loaded_user_module(name: str, file: str) -> bool:
    return name in sys.modules and owner_of_file(file, name) is Owner.USER


def _elements(container: Any) -> list[Any]:
    if issubclass(type(container), dict):
        return [one for item in list(dict.items(container)) for one in item]
    return list(next(base for base in _CONTAINERS if issubclass(type(container), base)).__iter__(container))


def _recorder_probe(value: Any) -> Probe | None:
    """Return a probe for a mock, or for a fixture of pytest that captures output."""
    kind = type(value)
    if kind is FunctionType:  # autospec=True
        return _recorder_probe(vars(value)["mock"]) if "mock" in vars(value) else None
    if any(
        base.__module__ == "unittest.mock" and base.__name__ == "NonCallableMock" for base in kind.__mro__
    ):
        return lambda: [len(value.mock_calls)]
    if kind.__name__ == "LogCaptureFixture":
        return lambda: [len(value.records)]
    if kind.__name__ == "CaptureFixture":  # capsys
        return _part_probe(getattr(sys.stdout, "buffer", sys.stdout))
    return None


def _part_probe(part: Any) -> Probe:
    """Return a probe for one object inside a library's value, without the attributes that are set on first use."""
    if issubclass(type(part), _CONTAINERS):
        return functools.partial(_elements, part)
    names = {name for name, value in attributes_of(part) if value is not None}
    return lambda: [*(value for name, value in attributes_of(part) if name in names), _native_state(part)]


def _native_state(value: Any) -> Any:
    """Return what a type that is implemented in C holds, as far as it tells."""
    base = native_base(type(value))
    with suppress(Exception):
        if issubclass(base, (io.StringIO, io.BytesIO)):
            return value.getvalue()
        if issubclass(base, io.IOBase):
            return os.fstat(value.fileno()).st_size
        if base.__name__ == "SimpleQueue":
            return value.qsize()
        with suppress(TypeError):  # shared memory, an array
            return zlib.crc32(memoryview(value))
        if base is type(value) and instance_dict(value) is None:
            return pickle.dumps(value)
    return None


def _parts_in_memory(value: Any) -> list[Any] | None:
    """Return the mutable objects that a value consists of; None if it is, or may be, a client."""
    parts: dict[int, Any] = {}
    pending = [value]
    while pending:
        kind = type(one := pending.pop())
        if id(one) in parts or issubclass(kind, _HARMLESS) or is_immutable(one):
            continue
        if kind is FunctionType and owner_of(one.__globals__) is Owner.USER:
            return None
        if _is_client_class(kind) or len(parts) > MAX_OBJECTS_IN_A_LIBRARY_VALUE:
            return None
        if kind not in (FunctionType, MethodType, BuiltinMethodType, ModuleType):
            parts[id(one)] = one
            pending += (
                _elements(one) if issubclass(kind, _CONTAINERS) else [held for _, held in attributes_of(one)]
            )
    return list(parts.values())


def _may_connect(value: Any) -> bool:
    """Return whether a value is a library's function or class, or holds a client."""
    kind = type(value)
    if kind is FunctionType or issubclass(kind, type):
        return owner_of(namespace_of(value)) is Owner.LIBRARY or (
            kind is not FunctionType and any(map(_is_client_class, value.__mro__))
        )
    return not _recorder_probe(value) and _parts_in_memory(value) is None


def _is_client_class(kind: type) -> bool:
    owner = owner_of_class(kind)
    package = str(kind.__module__).partition(".")[0]
    return package in _DRIVERS | _NETWORKING or (owner is Owner.LIBRARY and _imports_driver(package))


@functools.cache
def _imports_driver(package: str) -> bool:
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] == package:
            for value in list((instance_dict(module) or {}).values()):
                kind = type(value)
                origin = (
                    value.__module__
                    if issubclass(kind, type)
                    else value.__name__
                    if kind is ModuleType
                    else ""
                )
                if str(origin).partition(".")[0] in _DRIVERS:
                    return True
    return False
