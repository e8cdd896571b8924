"""Probes read a piece of memory, so that a later reading shows whether it has changed."""

import functools
import gc
import io
import os
import pickle
import sys
import zlib
from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from types import FunctionType
from typing import Any

from everyway.inspection.attributes import (
    ATOMS,
    UNSET,
    attributes_of,
    instance_dict,
    native_base,
    native_fields,
)
from everyway.inspection.classes import with_subclasses

CONTAINERS = (dict, frozendict, list, tuple, set, frozenset, deque)
OUTPUT_NAME = "everyway-output"
"""The name of the file in memory that receives what an actor prints."""

Reading = list[Any] | dict[str, Any]
"""Some values, or attributes by name."""
Probe = Callable[[], Reading]


def find_change(before: Reading, after: Reading) -> str | None:
    """Return the attribute that differs, as in ``.sent``; "" if other values differ, and None if nothing does."""
    if isinstance(before, dict) and isinstance(after, dict):
        names = (one for one in before | after if not _is_same(before.get(one, UNSET), after.get(one, UNSET)))
        return next((f".{name}" for name in names), None)
    return None if len(before) == len(after) and all(map(_is_same, before, after, strict=True)) else ""


def _is_same(old: Any, new: Any) -> bool:
    return old is new or (type(old) in ATOMS and type(new) in ATOMS and old == new)


def elements_of(container: Any) -> list[Any]:
    """Return the keys and values in a container, without running the code of a subclass."""
    base: Any = next(base for base in CONTAINERS if issubclass(type(container), base))
    if base in (dict, frozendict):
        return [one for item in list(base.items(container)) for one in item]
    return list(base.__iter__(container))


def database_probes() -> Iterator[Probe]:
    """Yield a probe for each SQLite connection. An ORM hides them too well to tell whether the check uses one."""
    if (sqlite := sys.modules.get("sqlite3")) is None:
        return

    def count_changes(connection: Any) -> list[int]:
        with suppress(sqlite.ProgrammingError):  # closed
            return [connection.total_changes]
        return []

    # An instance refers to its class. Listing all objects would write to each, and so copy the heap after a fork.
    for one in gc.get_referrers(*with_subclasses(sqlite.Connection)):
        if issubclass(type(one), sqlite.Connection) and count_changes(one):
            yield functools.partial(count_changes, one)


def environment_probe(names: Collection[str]) -> Probe:
    """Return a probe for those environment variables that are among ``names``."""
    return lambda: {name: os.environ[name] for name in os.environ if name in names}


def recorder_probe(value: Any) -> Probe | None:
    """Return a probe for a mock, or for a fixture of pytest that captures output."""
    kind = type(value)
    if kind is FunctionType:  # autospec=True
        return recorder_probe(vars(value)["mock"]) if "mock" in vars(value) else None
    if any(
        base.__module__ == "unittest.mock" and base.__name__ == "NonCallableMock" for base in kind.__mro__
    ):
        return lambda: [len(value.mock_calls)]
    if kind.__name__ == "LogCaptureFixture":
        return lambda: [len(value.records)]
    if kind.__name__ == "CaptureFixture":
        return read_output
    return None


def read_output() -> list[Any]:
    """Return what has been printed into pytest's buffers in memory, and how much to descriptors."""
    buffers = []
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError, AttributeError):
            stream.flush()
            buffers.append(stream.buffer)
    size = os.fstat(1).st_size if OUTPUT_NAME in os.readlink("/proc/self/fd/1") else 0
    return [size, *(one.getvalue() for one in buffers if isinstance(one, io.BytesIO))]


def django_cache_probe(value: Any) -> Probe | None:
    """Return a probe for one of Django's handles on its caches. Those in memory are in a variable of their module."""
    module = sys.modules.get("django.core.cache")
    if module is None or not (value is module.cache or type(value).__module__.startswith(module.__name__)):
        return None

    def read() -> list[Any]:
        caches = getattr(sys.modules.get("django.core.cache.backends.locmem"), "_caches", {})
        return [part for cache in caches.values() for item in sorted(cache.items()) for part in item]

    return read


def part_probe(part: Any) -> Probe:
    """Return a probe for one object inside a library's value, without the attributes that are set on first use."""
    if issubclass(type(part), CONTAINERS):
        return functools.partial(elements_of, part)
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
        if base.__module__ == "itertools":
            sources = [one for one in gc.get_referents(value) if isinstance(one, Iterator)]
            return repr([native_fields(value), *map(_native_state, sources)])
        with suppress(TypeError):  # shared memory, an array
            return zlib.crc32(memoryview(value))
        if base is type(value) and instance_dict(value) is None:
            return pickle.dumps(value)
    return None
