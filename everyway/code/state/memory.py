"""The memory of a process: everything that exists before it starts and that its code can change.

This covers the objects passed to it, closures, default arguments, class attributes, and the global variables of the
user's modules and of installed packages. Each process has its own memory, initially as it was when the model was
created.

Memory is discovered as the code runs: before a function first runs, the variables that it names are added, with all
objects reachable from them. ``clean_replay.py`` looks for state that this misses.
"""

import asyncio
import contextvars
import gc
import logging
import socket
import sqlite3
import sys
import threading
from collections import deque
from collections.abc import Collection
from enum import Enum
from pathlib import Path
from types import BuiltinFunctionType, CodeType, FrameType, FunctionType, ModuleType, TracebackType
from typing import Any

from attrs import frozen

from everyway.inspection.attributes import ATOMS, UNSET, is_immutable, native_base
from everyway.inspection.ownership import Owner, owner_of, owner_of_class
from everyway.inspection.references import cells_of, imports_in, names_in, nested_codes
from everyway.language import ModelError
from everyway.language.finding import Finding, assumption
from everyway.language.purity.determinism import _is_nondeterministic
from everyway.language.purity.model_code import ModelCode

from .locations import Cache, Location, Locations, Namespace, locations_of
from .snapshot import ValueSnapshot, is_defined_once, is_known_type

_IGNORED = (
    logging.Logger,
    logging.Handler,
    asyncio.AbstractEventLoop,
    threading.Thread,
    TracebackType,
    FrameType,
    type(vars(FunctionType)["__code__"]),
    type(vars(FunctionType)["__globals__"]),
)
"""Parts of the runtime, which no process owns."""
_IGNORED_MODULES = ("everyway.", "_pytest.", "pluggy.", "typing", "_abc", "attr.", "dataclasses")


@frozen
class _Path:
    """How an object was reached."""

    where: str
    is_users: bool
    name: int | None = None
    """A hash of the path, for objects reached from a program's arguments, which each ``nodes()`` call recreates."""

    def child(self, position: int, *, is_users: bool = True) -> _Path:
        name = None if self.name is None else hash((self.name, position))
        return _Path(self.where, self.is_users and is_users, name)


class Memory:
    """The locations that some code can change, with their initial content.

    Args:
        replaced: names of global variables whose initial values the code never sees.
    """

    def __init__(self, replaced: Collection[str] = ()) -> None:
        self.known: dict[int, Any] = {}
        """Maps the id of each object in the initial memory to its name in snapshots."""
        self.watched: dict[int, bool] = {}
        """Maps the id of each code object that has run to whether it belongs to the code under test."""
        self.findings: dict[Finding, None] = {}
        self.written: dict[str, Any] = {}
        """The user's variables whose content some run has changed: their descriptions, each with a changed object."""
        self.impure_default = ""
        """Describes a class whose construction may read the real clock without any Python call; empty if none does."""
        self._replaced = replaced
        self._refusal = ""
        self._seen: dict[int, Any] = {}
        self._modules: dict[int, Namespace] = {}
        self._names: set[str] = set()
        """All names that the code has used. Any of them may be an attribute of any module that it can reach."""
        self._roots = 0
        self._locations = Locations()

    # Finding memory.

    def add(self, value: Any, where: str) -> bool:
        """Add an object passed to the code; return whether all its new locations can be restored."""
        self._roots += 1
        return all(one.can_restore for one in self._add(value, _Path(where, True, self._roots)))

    def watch(self, code: CodeType, variables: dict[str, Any]) -> bool:
        """Add the variables that a function names, before it runs; return whether it is code under test."""
        self._seen[id(code)] = code
        self.watched[id(code)] = is_watched = owner_of(variables) is not Owner.RUNTIME
        if is_watched:
            names = names_in(code, strings=True).keys()
            new, self._names = names - self._names, self._names | names
            for namespace in list(self._modules.values()):
                self._add_variables(namespace, new)
            self.add_module(variables)
            for name in imports_in(code, variables.get("__package__")):
                if isinstance(module := sys.modules.get(name), ModuleType):
                    self.add_module(vars(module))
        return is_watched

    def add_module(self, variables: dict[str, Any]) -> None:
        """Add a module's variables, and the objects in those that the code names."""
        if id(variables) not in self._modules and owner_of(variables) is not Owner.RUNTIME:
            self._modules[id(variables)] = namespace = Namespace(variables)
            is_users = owner_of(variables) is Owner.USER
            self._register(
                namespace, _Path(f"the module {variables.get('__name__')}", is_users), id(variables)
            )
            self._add_variables(namespace, self._names)

    def _add_variables(self, namespace: Namespace, names: Collection[str]) -> None:
        for name, value in namespace.initial_entries().items() if names else ():
            if (
                name in names
                and not name.startswith("__")
                and not (namespace.is_users and name in self._replaced)
            ):
                self._add(value, _Path(_describe_variable(namespace, name), namespace.is_users))

    def _add(self, root: Any, path: _Path) -> list[Location]:
        """Add an object and all that can be reached from it; return the new locations."""
        added: list[Location] = []
        waiting = deque([(root, path)])
        while waiting:
            value, path = waiting.popleft()
            kind = type(value)
            if kind in ATOMS or id(value) in self._seen or value is UNSET:
                continue
            self._seen[id(value)] = value
            if issubclass(kind, ModuleType):
                self.add_module(vars(value))
                continue
            is_class = issubclass(kind, type)
            if is_class and owner_of_class(value) is Owner.RUNTIME:
                continue
            name = id(value) if path.name is None else ("given", path.name)
            if not is_defined_once(value) and (is_class or not is_immutable(value)) and kind is not tuple:
                self.known[id(value)] = name
            if not is_class and (
                issubclass(kind, _IGNORED) or str(kind.__module__).startswith(_IGNORED_MODULES)
            ):
                continue
            owner = (
                owner_of(value.__globals__)
                if kind is FunctionType
                else owner_of_class(value if is_class else kind)
            )
            path = path.child(0, is_users=owner is not Owner.LIBRARY)
            locations, children = self._parts(value, path)
            for number, location in enumerate(locations):
                self._register(location, path, (name, number))
                children += location.children()
            added += locations
            waiting += [(one, path.child(n)) for n, one in enumerate(children) if type(one) not in ATOMS]
        return added

    def _parts(self, value: Any, path: _Path) -> tuple[list[Location], list[Any]]:
        """Return an object's locations, and the objects that it refers to immutably."""
        kind = type(value)
        if issubclass(kind, type):
            self._look_for_impure_defaults(value)
            return [Namespace(value)], list(value.__bases__)
        if what := _open_connection(value):
            self._refusal = (
                f"{path.where} holds an open {what}, through which the code would reach real data.\n"
                f"Give the code a node in its place, such as process(pay, db='db'); let an adapter use the connection "
                f"that its constructor is given."
            )
            raise ModelError(self._refusal)
        locations = list(locations_of(value, is_users=path.is_users))
        fixed: list[Any] = [kind]
        if kind is FunctionType:
            fixed += [value.__defaults__, value.__kwdefaults__, *cells_of(value).values()]
        elif kind is contextvars.ContextVar:
            fixed += [*gc.get_referents(value), value.get(None)]
        elif issubclass(kind, dict):
            fixed.append(
                getattr(value, "default_factory", None) if hasattr(kind, "default_factory") else None
            )
        elif is_known_type(kind):
            if native_base(kind) is not object and not any(one.owner is value for one in locations):
                fixed += gc.get_referents(value)
        elif path.is_users and not locations and not issubclass(kind, Enum) and not callable(value):
            text = (
                f"{path.where} holds a {kind.__qualname__}, whose changes cannot be seen or undone; create it inside "
                f"the function, or give the code a plain value in its place, as in process(pay, name_of_the_global=...)"
            )
            self.findings[assumption("memory-assumed-constant", text)] = None
        return locations, fixed

    def _look_for_impure_defaults(self, kind: type) -> None:
        """Detect a clock that native code calls for a class, as pydantic does for ``default_factory``."""
        attributes = list(vars(kind).values()) if owner_of_class(kind) is Owner.USER else []
        for one in gc.get_referents(*[one for one in attributes if not is_known_type(type(one))]):
            if isinstance(one, BuiltinFunctionType) and _is_nondeterministic(one):
                self.impure_default = f"a default of {kind.__name__} calls {one.__qualname__}()"
                text = f"{self.impure_default}; only one result of that was explored"
                self.findings[assumption("default-impure", text)] = None

    def _register(self, location: Location, path: _Path, name: Any) -> None:
        location.where, location.is_users, location.name = path.where, path.is_users, name
        if id(location.owner) not in self._seen and type(location.owner) is dict:  # an instance's attributes
            self._seen[id(location.owner)] = location.owner
            self.known[id(location.owner)] = name
        self._locations.append(location)

    # Comparing and restoring it.

    def changed(self) -> list[Location]:
        """Return the locations whose content is not the initial one."""
        return self._locations.changed()

    def changes(self, snapshot: ValueSnapshot) -> tuple[Any, ...]:
        """Return the changes since the process started. Raises ``ModelError`` if one cannot be undone."""
        changed = sorted(self.changed(), key=lambda one: repr(one.name))
        for one in changed:
            if not one.can_restore:
                raise ModelError(_cannot_restore(one), code="impure")
            if one.is_users and not isinstance(one, Cache):
                self.written[describe_change(one)] = one.owner
        return tuple((one.name, snapshot.of(one.change())) for one in changed)

    def begin_run(self) -> None:
        """Adopt changes made outside any process as part of the initial memory."""
        if self._refusal:  # the search runs a failed step again, to report its schedule
            raise ModelError(self._refusal)
        for one in self.changed():
            self._locations.forget_unchanged()
            if isinstance(one, Cache):
                Cache.__init__(one, one.owner, is_users=one.is_users)
            one.initial = one.read()
            for child in one.children():
                self._add(child, _Path(one.where, one.is_users))
            if isinstance(one, Namespace) and not isinstance(one.owner, type):
                self._add_variables(one, self._names)

    def restore(self) -> None:
        """Restore the initial content."""
        for one in self.changed():
            if one.can_restore:
                one.write()


def refuse_open_connections(code: Any) -> None:
    """Raise ``ModelError`` if a class or function that runs outside of a sandbox can reach an open connection."""
    memory = Memory()
    memory.add(code, f"a variable of {getattr(code, '__name__', code)}")
    for function in ModelCode([code]).functions:
        for one in nested_codes(function.__code__):
            memory.watch(one, function.__globals__)


def _open_connection(value: Any) -> str:
    """Return "socket" or "database connection" if the value is an open one; otherwise an empty string."""
    kind = type(value)
    if issubclass(kind, socket.socket):
        return "socket" if value.fileno() >= 0 else ""
    base = native_base(kind)
    package = base.__module__.partition(".")[0]
    if base is sqlite3.Connection:
        try:
            is_open = value.total_changes >= 0
        except sqlite3.ProgrammingError:
            is_open = False
    elif base.__name__ == "PGconn":  # psycopg
        is_open = value.status == 0
    else:
        is_native = package in ("psycopg2", "MySQLdb", "_mysql") and base.__name__.lower() == "connection"
        is_open = is_native and not getattr(value, "closed", False)
    return "database connection" if is_open else ""


def describe_change(location: Location) -> str:
    """Return which variable a changed location belongs to."""
    if isinstance(location, Namespace):
        return _describe_variable(location, next(iter(location.differences())))
    return location.where


def _describe_variable(namespace: Namespace, name: str) -> str:
    if isinstance(namespace.owner, type):
        return f"the attribute '{name}' of the class {namespace.owner.__name__}"
    module = namespace.owner.get("__name__")
    file = Path(namespace.owner.get("__file__") or str(module)).name
    return f"the global variable '{name}' of {file if namespace.is_users else module}"


def _cannot_restore(location: Location) -> str:
    if isinstance(location, Cache):
        return (
            f"{location.where} changed: it is a cache that was filled before the check, so it cannot be restored for "
            f"other runs.\nCall {location.owner.__name__}.cache_clear() before the check."
        )
    return (
        f"{location.where} changed, but a {type(location.owner).__qualname__} in it cannot be restored for other "
        f"runs.\nCreate it in the __init__ of a process's class, keep the state in plain values, or make it a node."
    )
