"""Detects an actor that changes a variable which the check reads.

Each actor is a process of its own, so the check would never see the change, and could pass for that reason alone.
"""

from __future__ import annotations

import functools
import inspect
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import CodeType, SimpleNamespace
from typing import Any

MAX_DEPTH = 3


class SharedMemoryGuard:
    """Remembers the variables that a function refers to directly."""

    def __init__(self, check: Callable[..., Any] | None) -> None:
        self._readers: dict[str, Callable[[], Any]] = {}
        self._module = ""
        if isinstance(check, functools.partial):
            for index, argument in enumerate([*check.args, *check.keywords.values()]):
                self._readers[f"argument {index + 1}"] = functools.partial(lambda value: value, argument)
            check = check.func
        function = inspect.unwrap(getattr(check, "__func__", check)) if check else None
        if inspect.isfunction(function):
            self._module = function.__module__
            for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
                self._readers[name] = functools.partial(getattr, cell, "cell_contents")
            for name in _global_names(function.__code__):
                if name in function.__globals__:
                    self._readers[name] = functools.partial(function.__globals__.get, name)
        self._before = self._read_all()

    @property
    def is_needed(self) -> bool:
        """Whether the function refers to any plain data."""
        return any(self._before.values())

    def changed(self) -> str | None:
        """Return the name of a variable that has changed."""
        return next((name for name, now in self._read_all().items() if now != self._before.get(name)), None)

    def _read_all(self) -> dict[str, Any]:
        found = {}
        for name, read in self._readers.items():
            with suppress(ValueError):  # the variable has no value yet
                found[name] = self._fingerprint(read(), MAX_DEPTH)
        return found

    def _fingerprint(self, value: Any, depth: int) -> Any:
        """Return a copy of plain data that can be compared; None for the objects of libraries, such as clients."""
        kind = type(value)
        if value is None or issubclass(kind, (int, float, str, bytes)):
            return (repr(value),)
        if not depth:
            return None
        if issubclass(kind, dict):
            return "dict", [
                self._fingerprint(one, depth - 1) for item in list(dict.items(value)) for one in item
            ]
        if issubclass(kind, (list, tuple, set, deque)):
            return "items", [self._fingerprint(one, depth - 1) for one in list(value)]
        if kind.__module__ == "unittest.mock":
            return "mock", len(getattr(value, "mock_calls", ()))
        if kind is SimpleNamespace or kind.__module__ == self._module:
            public = {name: one for name, one in getattr(value, "__dict__", {}).items() if name[:1] != "_"}
            return self._fingerprint(public, depth)
        return None


def _global_names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _global_names(constant)
