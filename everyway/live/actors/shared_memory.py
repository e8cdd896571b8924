"""Detects an actor that changes a variable which the check reads.

Each actor is a process of its own, so the check would never see the change, and could pass for that reason alone.
"""

from __future__ import annotations

import functools
import inspect
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import CodeType, FunctionType, ModuleType, SimpleNamespace
from typing import Any

MAX_DEPTH = 3
_CONTAINERS = (dict, list, set, deque)


class SharedMemoryGuard:
    """Remembers the variables that a function refers to, itself or through the helpers in its module."""

    def __init__(self, check: Callable[..., Any] | None) -> None:
        self._readers: dict[str, Callable[[], Any]] = {}
        self._module = ""
        self._names: dict[str, None] = {}
        """The global names and attribute names in the code of those functions."""
        if isinstance(check, functools.partial):
            for index, argument in enumerate([*check.args, *check.keywords.values()]):
                self._readers[f"argument {index + 1}"] = functools.partial(lambda value: value, argument)
            check = check.func
        function = inspect.unwrap(getattr(check, "__func__", check)) if check else None
        if inspect.isfunction(function):
            self._module = function.__module__
            self._watch(function, is_helper=False)
        self._before = self._read_all()

    def _watch(self, function: FunctionType, *, is_helper: bool) -> None:
        names = dict.fromkeys(_global_names(function.__code__))
        self._names |= names
        scope = function.__globals__
        readers = {name: functools.partial(scope.get, name) for name in names if name in scope}
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            readers[name] = functools.partial(getattr, cell, "cell_contents")
        helpers = []
        for name, read in readers.items():
            with suppress(ValueError):  # the variable has no value yet
                value = read()
                # A helper may fill a private or unset variable on its first call, as a cache.
                if name in self._readers or (is_helper and (value is None or name.startswith("_"))):
                    continue
                if type(value) is FunctionType and value.__module__ == self._module:
                    helpers.append(value)
            self._readers[name] = read
        for helper in helpers:
            self._watch(helper, is_helper=True)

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
        """Return a copy of plain data that can be compared; None for an object without any, such as a client."""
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
        if issubclass(kind, (ModuleType, type)):
            return self._fingerprint_attributes(value, (int, float, *_CONTAINERS), depth)
        if kind.__module__ == "unittest.mock":
            return "mock", len(getattr(value, "mock_calls", ()))
        if kind is SimpleNamespace or kind.__module__ == self._module:
            public = {name: one for name, one in getattr(value, "__dict__", {}).items() if name[:1] != "_"}
            return self._fingerprint(public, depth)
        # Not numbers and strings: the check may reload those, as Django's refresh_from_db() does.
        return self._fingerprint_attributes(value, (list, set, deque), depth)

    def _fingerprint_attributes(self, owner: Any, kinds: tuple[type, ...], depth: int) -> Any:
        """Return a copy of the public attributes that the check names, such as ``mail.outbox``, or None."""
        try:
            attributes = object.__getattribute__(owner, "__dict__")  # does not evaluate a lazy proxy
        except AttributeError:
            return None
        return [
            (name, self._fingerprint(attributes[name], depth - 1))
            for name in self._names
            if name[:1] != "_" and issubclass(type(attributes.get(name)), kinds)
        ] or None


def _global_names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _global_names(constant)
