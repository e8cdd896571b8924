"""Detects an actor that changes memory which the check, or another thread of the test, reads.

Each actor is a process of its own, so the reader would never see the change, and a test could pass for that reason.
A reader reads what its code names: its variables, the attributes that it mentions, and all of a value that it uses as a
whole. That memory is compared before each request of an actor, except for what ``safe_memory.py`` knows to be safe.

Memory that a reader reaches only through a library is missed. Of application code that uses a library, only public
numbers, containers, mocks and SQLite connections are watched, and only if that code writes nothing itself.
"""

import functools
import inspect
import itertools
import sys
import threading
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from contextvars import ContextVar
from enum import Enum, auto
from types import (
    BuiltinMethodType,
    CodeType,
    FrameType,
    FunctionType,
    MethodType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any, NamedTuple

from everyway.inspection.attributes import UNSET, CachedFunction, attributes_of, cache_entries, is_immutable
from everyway.inspection.interception import Replacement
from everyway.inspection.ownership import Owner, namespace_of, owner_of, owner_of_class, owner_of_file
from everyway.inspection.references import (
    cells_of,
    defaults_of,
    instructions_of,
    names_in,
    read_cell,
    references_of,
)

from . import probes
from .probes import CONTAINERS, Probe, elements_of, recorder_probe
from .safe_memory import SERVER_VARIABLES, is_client_class, is_computed_on_first_use, is_harmless_class

MAX_OBJECTS = 5000
MAX_OBJECTS_IN_A_LIBRARY_VALUE = 300
"""A larger one is taken for an application or a client."""
_READS_CALLS = ("assert_", "call", "await", "mock_calls", "method_calls")
_IMPLICIT_METHODS = ("__call__", "__len__", "__iter__", "__getitem__", "__contains__", "__bool__")
_NO_USE = ("LOAD_CONST", "LOAD_CLOSURE")
_STORES = ("STORE_ATTR", "STORE_SUBSCR", "STORE_SLICE", "STORE_GLOBAL", "DELETE_SUBSCR")
_MUTATORS = frozenset(
    {"add", "append", "appendleft", "extend", "insert", "setdefault", "update", "pop", "popleft"}
)
_PYTEST_FORMATTERS = ("_saferepr", "_should_repr_global_name")


class _Use(Enum):
    """How a name is used."""

    LOOSE = auto()
    """Code mentions it that is not watched strictly."""
    READ = auto()
    """The same, but that code writes nothing, so it keeps no cache or counter there."""
    STRICT = auto()
    OWN = auto()
    """Code in the reader's own file mentions it."""
    WHOLE = auto()
    """Its value is compared, printed or passed on."""


_Names = set[tuple[str, _Use]]


class Change(NamedTuple):
    """Memory that has changed."""

    reader: str
    place: str
    """A variable and attributes, such as ``app.state.sent``; empty for a SQLite connection."""


class _Factory(NamedTuple):
    """A function whose result will be cached where a reader finds it."""

    code: CodeType
    place: str
    instance: Any
    """The object that has it as a cached property; None for a cached function."""


class SharedMemoryGuard:
    """Remembers the memory that some functions read.

    Args:
        readers: the functions, each under a description.
        ignored: the places that are not watched, with all that they hold.
    """

    def __init__(
        self,
        readers: Iterable[tuple[str, Callable[..., Any] | None]],
        ignored: Collection[str],
        *,
        watches_sqlite: bool = True,
    ) -> None:
        databases = probes.database_probes() if watches_sqlite else ()
        self._watched = [("", "", probe, probe()) for probe in databases]
        self._factories: dict[int, list[tuple[str, _Walk, _Factory]]] = {}
        """By the id of their code."""
        self._ignored = ignored
        for reader, function in readers:
            self._add(reader, "self", function, set(), "")

    def _add(self, reader: str, place: str, value: Any, names: _Names, file: str) -> None:
        # An object may be met before the code that reads it.
        while (walk := _Walk(place, value, names, file, self._ignored)).names != names:
            names = walk.names
        self._watched += [(reader, where, probe, probe()) for where, probe in walk.probes]
        for factory in walk.factories:
            known = self._factories.setdefault(id(factory.code), [])
            if not any(one.instance is factory.instance for _, _, one in known):
                known.append((reader, walk, factory))

    def watch_new_results(self) -> None:
        """From now on, also watch each value that is computed for a cache, starting when its function returns."""

        def profile(frame: FrameType, event: str, result: Any) -> None:
            if event == "return" and id(frame.f_code) in self._factories:
                for reader, walk, (code, place, instance) in list(self._factories[id(frame.f_code)]):
                    if instance is None or frame.f_locals.get(code.co_varnames[0]) is instance:
                        self._add(reader, place, (result,), walk.names, walk.file)

        if self._factories:
            threading.setprofile(profile)
            sys.setprofile(profile)

    @property
    def is_needed(self) -> bool:
        """Whether anything is watched."""
        return bool(self._watched or self._factories)

    @property
    def watches_output(self) -> bool:
        """Whether something reads what is printed."""
        return any(probe is probes.read_output for _, _, probe, _ in self._watched)

    def find_change(self) -> Change | None:
        """Return the first difference from the memory at the start."""
        for reader, place, probe, before in self._watched:
            if (attribute := probes.find_change(before, probe())) is not None:
                return Change(reader, place + attribute)
        return None


class _Walk:
    """Collects the probes for a reader. Of the user's objects, only the attributes in ``names`` are read.

    Application code that uses a library may have caches and counters of its own. What it reaches is not watched
    strictly: only mocks count, and plain data that no such function writes, which therefore is no cache.
    """

    def __init__(self, place: str, root: Any, names: _Names, file: str, ignored: Collection[str]) -> None:
        self.names, self._ignored = set(names), ignored
        self.probes: list[tuple[str, Probe]] = []
        self.factories: list[_Factory] = []
        self.file = file
        """The reader's source file; empty until the reader is visited."""
        self._seen: dict[tuple[int, bool], Any] = {}
        self._pending: deque[tuple[str, Any, bool]] = deque([(place, root, True)])
        while self._pending and len(self._seen) < MAX_OBJECTS:
            name, value, is_strict = self._pending.popleft()
            if (id(value), is_strict) not in self._seen:
                self._seen[id(value), is_strict] = value
                self._visit(name, value, is_strict=is_strict)
        own = {name for name, use in self.names if use is _Use.STRICT}
        if own & {"environ", "getenv"} and not file and not self._is_ignored("os.environ"):
            variables = {one for one in own - SERVER_VARIABLES if not self._is_ignored(f"os.environ.{one}")}
            self._watch("os.environ", probes.environment_probe(variables))

    def _is_ignored(self, name: str) -> bool:
        return any(f"{name}.".startswith(f"{one}.") for one in self._ignored)

    def _watch(self, name: str, probe: Probe) -> None:
        if not self._is_ignored(name):
            self.probes.append((name, probe))

    def _await_result(self, name: str, function: Any, instance: Any = None) -> None:
        if type(function) is FunctionType and not self._is_ignored(name):
            function = inspect.unwrap(function)
            if type(function) is FunctionType and owner_of(function.__globals__) is Owner.USER:
                self.factories.append(_Factory(function.__code__, name, instance))

    def _follow(self, name: str, values: Iterable[Any], *, is_strict: bool) -> None:
        for value in () if self._is_ignored(name) else itertools.islice(values, MAX_OBJECTS):
            if issubclass(type(value), type) or not (is_harmless_class(type(value)) or is_immutable(value)):
                self._pending.append((name, value, is_strict))

    def _visit(self, name: str, value: Any, *, is_strict: bool) -> None:
        kind = type(value)
        if recorder := recorder_probe(value):
            if is_strict or any(one.startswith(_READS_CALLS) for one, _ in self.names):
                self._watch(name, recorder)
        elif cache := probes.django_cache_probe(value):
            if is_strict:
                self._watch(name, cache)
        elif kind is FunctionType:
            self._visit_function(name, value, is_strict=is_strict)
        elif kind is CachedFunction:
            if is_strict and ("cache_info", _Use.STRICT) in self.names:
                self._watch(name, lambda: list(value.cache_info()))
            if is_strict and not (value.cache_info().currsize and _takes_no_arguments(value.__wrapped__)):
                self._await_result(name, value.__wrapped__)
            self._follow(name, [value.__wrapped__], is_strict=is_strict)
            if owner_of(namespace_of(value.__wrapped__)) is Owner.USER:
                self._follow(name, cache_entries(value)[1::2], is_strict=is_strict)
        elif kind is ContextVar:
            if is_strict:
                self._watch(name, lambda: [value.get(None)])
            self._follow(name, [value.get(None)], is_strict=is_strict)
        elif kind in (MethodType, BuiltinMethodType):
            self._follow(name, [getattr(value, "__func__", None)], is_strict=is_strict)
            if not issubclass(type(value.__self__), ModuleType):
                self.names.add((value.__name__, _strictness(is_strict)))
                self._follow("self", [value.__self__], is_strict=is_strict)
        elif kind in (functools.partial, Replacement):
            self._follow(name, [value.func, *value.args, *value.keywords.values()], is_strict=is_strict)
        elif kind is functools.cached_property:
            self._follow(name, [value.func], is_strict=is_strict)
        elif kind in (property, staticmethod, classmethod):
            self._follow(name, [value.fget if kind is property else value.__func__], is_strict=is_strict)
        elif issubclass(kind, CONTAINERS):
            if is_strict:
                self._watch(name, functools.partial(elements_of, value))
            self._follow(name, elements_of(value), is_strict=is_strict)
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

    def _visit_function(self, place: str, function: FunctionType, *, is_strict: bool) -> None:
        if owner_of(function.__globals__) is not Owner.USER:
            self._follow(place, [vars(function).get("__wrapped__")], is_strict=is_strict)
            return
        is_check = not self.file
        self.file = self.file or inspect.unwrap(function).__code__.co_filename
        variables: list[tuple[str, Callable[[], Any], Owner]] = [
            (one.name, functools.partial(one.space.get, one.name, UNSET), owner_of(one.space))
            for one in references_of(function, _is_loaded_user_module)
        ]
        for name, cell in cells_of(function).items():
            variables.append((name, functools.partial(read_cell, cell), Owner.USER))
        was_strict = is_strict
        if function.__code__.co_filename != self.file and not is_check:
            is_strict &= not any(
                owner is Owner.LIBRARY or _may_connect(read()) for _, read, owner in variables
            )
        mentioned = names_in(function.__code__, strings=True)
        only_reads = was_strict and not is_strict and not _may_write(function.__code__)
        self.names.update((name, _Use.READ if only_reads else _strictness(is_strict)) for name in mentioned)
        if is_strict:
            self.names.update((name, _Use.WHOLE) for name in _used_as_a_whole(function.__code__))
        if is_strict and function.__code__.co_filename == self.file:
            self.names.update((name, _Use.OWN) for name in mentioned)
        for name, read, owner in variables:
            value = read()
            # A helper may fill a private or unset variable on its first call, as a cache.
            is_cache = not is_check and (value is None or value is UNSET or name.startswith("_"))
            is_watched = is_strict and owner is not Owner.RUNTIME and not name.startswith("@")
            if only_reads and owner is Owner.USER and self._is_read_only(name, value):
                self._watch_data(name, read)
            if is_watched and not is_cache:
                self._watch(name, lambda read=read: [read()])  # type: ignore[misc]
            self._follow(name, [value], is_strict=is_watched and not (is_cache and type(value) is dict))
        for name, value in defaults_of(function).items():
            self._follow(name, [value], is_strict=is_strict)

    def _is_read_only(self, name: str, value: Any) -> bool:
        """Return whether a public variable or attribute holds plain data that application code only reads."""
        is_data = type(value) in (int, float, bool, *CONTAINERS) and not name.startswith("_")
        return is_data and (name, _Use.READ) in self.names and (name, _Use.LOOSE) not in self.names

    def _watch_data(self, name: str, read: Callable[[], Any]) -> None:
        self._watch(name, lambda: elements_of(value) if type(value := read()) in CONTAINERS else [value])

    def _visit_instance(self, name: str, value: Any, *, is_strict: bool) -> None:
        kind = type(value)
        self._follow(name, [kind], is_strict=is_strict)
        if is_strict and owner_of_class(kind) is Owner.USER and not any(map(is_client_class, kind.__mro__)):
            for attribute, held in attributes_of(value):
                if self._is_read_only(attribute, held):
                    self._watch_data(
                        f"{name}.{attribute}", functools.partial(_read_attribute, value, attribute)
                    )
        if owner_of_class(kind) is Owner.USER or kind is SimpleNamespace:
            is_local = kind is SimpleNamespace or namespace_of(kind).get("__file__") == self.file
            if not any(map(is_client_class, kind.__mro__)) and (is_local or not _may_connect(value)):
                is_whole = name != "self" and (name.rpartition(".")[2], _Use.WHOLE) in self.names
                if is_local and is_strict and is_whole:
                    public = [one for one, _ in attributes_of(value) if one[:1] != "_"]
                    self.names.update(itertools.product(public, (_Use.STRICT, _Use.WHOLE)))
                self._visit_attributes(name, value, is_strict=is_strict)
                return
        elif is_strict and (parts := _parts_in_memory(value)) is not None:
            for part in parts:
                self._watch(name, probes.part_probe(part))
            return
        if not any(map(is_client_class, kind.__mro__)):  # it only holds a client, or is large
            self._visit_attributes(name, value, is_strict=is_strict, use=_Use.OWN)
        # Of a client not the numbers and strings: the check may reload those, as Django's refresh_from_db() does.
        for attribute, held in attributes_of(value):
            is_list = attribute[:1] != "_" and issubclass(type(held), (list, set, deque))
            self._follow_attribute(name, attribute, held, is_strict=is_strict and is_list)

    def _follow_attribute(
        self, name: str, attribute: str, value: Any, *, is_strict: bool, use: _Use = _Use.STRICT
    ) -> None:
        is_named = (attribute, use) in self.names or attribute in _IMPLICIT_METHODS
        if is_named or not self.names.isdisjoint([(attribute, _Use.LOOSE), (attribute, _Use.READ)]):
            self._follow(f"{name}.{attribute}", [value], is_strict=is_strict and is_named)

    def _visit_attributes(self, name: str, owner: Any, *, is_strict: bool, use: _Use = _Use.STRICT) -> None:
        def probe() -> dict[str, Any]:
            return {
                attribute: value
                for attribute, value in _visible_attributes(owner).items()
                if attribute in watched and (attribute in present or not is_first_use(attribute, value))
            }

        def is_first_use(attribute: str, value: Any) -> bool:
            if is_computed_on_first_use(type(owner), attribute):  # a container may since have been filled
                return not issubclass(type(value), (list, set, deque, dict)) and not recorder_probe(value)
            return (
                value is None or (attribute[:1] == "_" and attribute in start) or is_client_class(type(value))
            )

        start = _visible_attributes(owner)
        present = {
            one for one, value in start.items() if value is not None and not is_client_class(type(value))
        }
        watched = {one for one, how in self.names if how is use and one[:2] != "__"}
        watched -= {one for one in watched if self._is_ignored(f"{name}.{one}")}
        for attribute, value in start.items():
            self._follow_attribute(name, attribute, value, is_strict=is_strict, use=use)
        if is_strict:
            self._watch(name, probe)
            for attribute in watched - start.keys():
                if is_computed_on_first_use(type(owner), attribute):
                    descriptor = inspect.getattr_static(type(owner), attribute)
                    self._await_result(f"{name}.{attribute}", getattr(descriptor, "func", None), owner)


def _takes_no_arguments(function: Any) -> bool:
    return type(function) is FunctionType and not any(inspect.getargs(function.__code__))


def _is_loaded_user_module(name: str, file: str) -> bool:
    return name in sys.modules and owner_of_file(file, name) is Owner.USER


def _strictness(is_strict: bool) -> _Use:
    return _Use.STRICT if is_strict else _Use.LOOSE


def _may_write(code: CodeType) -> bool:
    return not _MUTATORS.isdisjoint(code.co_names) or any(
        one.opname in _STORES or (isinstance(one.argval, CodeType) and _may_write(one.argval))
        for one in instructions_of(code)
    )


def _read_attribute(owner: Any, attribute: str) -> Any:
    return dict(attributes_of(owner)).get(attribute, UNSET)


def _used_as_a_whole(code: CodeType) -> Iterator[str]:
    """Yield the variables and attributes that code loads for another purpose than to get an attribute of theirs."""
    temporaries: dict[
        str, str
    ] = {}  # pytest stores each part of an assertion, and formats it after a failure
    steps = [one for one in instructions_of(code) if one.opname != "PUSH_NULL"]
    for previous, step, following in zip(steps, steps[1:], steps[2:], strict=False):
        name = step.argval
        if "LOAD" not in step.opname or not isinstance(name, str) or previous.argval in _PYTEST_FORMATTERS:
            continue
        name = temporaries.get(name, name)
        if following.opname == "STORE_FAST" and following.argval.startswith("@"):
            temporaries[following.argval] = name
        elif following.opname != "LOAD_ATTR" and step.opname not in _NO_USE:
            yield name
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _used_as_a_whole(constant)


def _visible_attributes(owner: Any) -> dict[str, Any]:
    """Return the attributes of an object, with those that its ``__getattr__`` may take from a dict."""
    if issubclass(type(owner), type):
        return dict(vars(owner))
    found = dict(attributes_of(owner))
    if hasattr(type(owner), "__getattr__"):
        for table in [one for one in found.values() if type(one) is dict]:
            found = {name: one for name, one in table.items() if isinstance(name, str)} | found
    return found


def _parts_in_memory(value: Any) -> list[Any] | None:
    """Return the mutable objects that a value consists of; None if it is, or may be, a client."""
    parts: dict[int, Any] = {}
    pending = [value]
    while pending:
        kind = type(one := pending.pop())
        if id(one) in parts or is_harmless_class(kind) or is_immutable(one):
            continue
        if kind is FunctionType and owner_of(one.__globals__) is Owner.USER:
            return None
        if is_client_class(kind) or len(parts) > MAX_OBJECTS_IN_A_LIBRARY_VALUE:
            return None
        if kind not in (FunctionType, MethodType, BuiltinMethodType, ModuleType):
            parts[id(one)] = one
            pending += (
                elements_of(one) if issubclass(kind, CONTAINERS) else [held for _, held in attributes_of(one)]
            )
    return list(parts.values())


def _may_connect(value: Any) -> bool:
    """Return whether a value is a library's function or class, or holds a client."""
    kind = type(value)
    if kind is FunctionType or issubclass(kind, type):
        return owner_of(namespace_of(value)) is Owner.LIBRARY or (
            kind is not FunctionType and any(map(is_client_class, value.__mro__))
        )
    return not recorder_probe(value) and _parts_in_memory(value) is None
