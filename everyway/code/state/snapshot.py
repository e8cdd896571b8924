"""Snapshots of running code: two runs have equal snapshots only if their code cannot distinguish them.

Everything that a suspended coroutine can still reach is in its frame: its position, its variables, and its value stack,
which holds things such as an open ``with`` or a loop's index. The snapshot follows all references from there.
Objects are numbered in the order of visiting, which handles cycles and distinguishes one shared list from two equal
lists.

Only the types listed here are compared. Any other is reported as unknown, and the caller must not merge such states.
"""

import asyncio
import contextvars
import decimal
import gc
import itertools
import logging
import re
import struct
import threading
import types
import weakref
from collections import ChainMap, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from functools import cache, lru_cache
from string.templatelib import Interpolation, Template
from typing import Any

from everyway.code.instants import CurrentTime, Deadline
from everyway.code.task_sets import AnyOrderSet
from everyway.inspection.attributes import (
    ATOMS,
    UNSET,
    VALUES,
    attributes_of,
    cache_entries,
    is_immutable,
    native_base,
    per_class,
)
from everyway.inspection.frames import read_frame
from everyway.inspection.references import (
    read_cell,
)
from everyway.inspection.source import position_of

_BY_IDENTITY = (
    types.ModuleType,
    types.MethodDescriptorType,
    types.WrapperDescriptorType,
    types.ClassMethodDescriptorType,
    Enum,
    logging.Logger,
)
_BY_REFERENTS = frozenset(
    {
        *("FutureIter", "coroutine_wrapper", "anext_awaitable", "TaskStepMethWrapper"),
        *("async_generator_asend", "async_generator_athrow", "mappingproxy", "slice", "super"),
        *("dict_keys", "dict_values", "dict_items", "odict_keys", "odict_values", "odict_items"),
        *("property", "staticmethod", "classmethod", "method", "GenericAlias", "UnionType", "Union"),
    }
)
"""Types of Python itself that hold nothing but references to other objects."""
_BY_PICKLE = frozenset(
    {
        *(
            "_io.BytesIO",
            "_io.StringIO",
            "_random.Random",
            "array.array",
            "builtins.bytearray",
            "collections._tuplegetter",
            "decimal.Context",
        ),
        *(
            "operator.attrgetter",
            "operator.itemgetter",
            "operator.methodcaller",
            "numpy.ndarray",
            "functools.partial",
        ),
    }
)
"""Types whose ``__reduce_ex__`` returns their whole state, as that of Python's own iterators does."""


class ValueSnapshot:
    """Takes one snapshot of one or more values.

    Args:
        known: placeholders, by id, for objects whose contents are not compared.
        otherwise: the placeholder for an object of an unknown type, such as an open file.
    """

    def __init__(self, known: Mapping[int, Any], otherwise: Any) -> None:
        self._known = known
        self._otherwise = otherwise
        self._numbers: dict[int, Any] = {}
        self.visited: list[Any] = []
        """The mutable objects. They are kept alive, so that no other object gets the id of a temporary one."""
        self._waiting: deque[Any] = deque()
        self._waiting_sets: deque[Any] = deque()
        self._sorts_sets = True
        self.unknown: set[str] = set()
        """The names of the unknown types encountered."""
        self.stands_for: Mapping[type, str] = {}
        """Placeholders for all objects of certain types, unless they are ``known``."""
        self.inherited: Mapping[contextvars.ContextVar[Any], Any] = {}
        """Context variables with their values at the start; these are left out while unchanged."""

    def name(self, names: Mapping[int, Any]) -> None:
        """Register objects, by id, that the snapshot represents by a placeholder instead of their content."""
        self._numbers.update({key: ("known", name) for key, name in names.items()})

    def has_visited(self, value: Any) -> bool:
        """Return whether the snapshot has already reached a mutable object."""
        return id(value) in self._numbers

    def of(self, value: Any) -> Any:
        """Return a hashable representation of a value, which later changes to the value do not affect."""
        found = [self._reference(value)]
        # Sets come last, when most of their items have numbers by which they can be sorted.
        while queue := self._waiting or self._waiting_sets:
            found.append(self._content(queue.popleft()))
        return tuple(found)

    def _reference(self, value: Any) -> Any:
        """Represent an immutable value directly, and a mutable object by a number; its content is recorded later."""
        kind = type(value)
        if kind is str or value is None:
            return value
        if kind in ATOMS:
            return kind, repr(value) if kind in (float, complex) else value  # 0.0 equals -0.0
        if kind is tuple:
            return "tuple", *[self._reference(item) for item in value]
        key = id(value)
        if (name := self._known.get(key)) is not None:
            return "known", name
        if (number := self._numbers.get(key)) is not None:
            return number
        if issubclass(kind, _BY_IDENTITY) or is_defined_once(value):
            return kind, value
        if kind in self.stands_for:
            return "known", self.stands_for[kind]
        if kind in VALUES:
            return kind, repr(value)
        if kind is re.Pattern:
            return kind, value
        if is_immutable(value) and not issubclass(kind, type):  # sharing an immutable value is unobservable
            return self._content(value)
        self._numbers[key] = number = len(self._numbers)
        self.visited.append(value)
        (self._waiting_sets if issubclass(kind, (set, frozenset)) else self._waiting).append(value)
        return number

    def _all(self, values: Iterable[Any]) -> tuple[Any, ...]:
        return tuple([self._reference(value) for value in values])

    def _content(self, value: Any) -> Any:
        kind = type(value)
        read = _reader(kind)
        try:
            native = read(self, value) if read else UNSET
        except _UnreadableError:
            native = UNSET
        if native is UNSET:
            self.unknown.add(f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins."))
            native = self._otherwise
        if kind in _WITHOUT_ATTRIBUTES or issubclass(kind, type):
            return self._reference(kind), native
        attributes = attributes_of(value)
        if hasattr(kind, "_report_set_iteration"):  # its hash only orders sets, and their order is compared
            attributes = [one for one in attributes if one[0] != "number"]
        return self._reference(kind), native, self._all(attributes)

    # One method for each known type. It returns the state that is not in attributes.

    def _nothing(self, value: Any) -> Any:
        return None

    def _referents(self, value: Any) -> Any:
        return self._all(one for one in gc.get_referents(value) if one is not type(value))

    def _pickled(self, value: Any) -> Any:
        try:
            # An iterator's pickle copies the remaining items; its referents say which container they come from.
            shared = self._referents(value) if hasattr(value, "__next__") else ()
            return shared, self._reference(value.__reduce_ex__(4))
        except TypeError, ValueError, RuntimeError:
            # A closed stream, an iterator that cannot be pickled, or one whose dict or set has changed.
            raise _UnreadableError from None

    def _set(self, value: Any) -> Any:
        if isinstance(value, AnyOrderSet):
            return value.is_ordered, self._all(value.in_base_order())
        items = list(native_base(type(value)).__iter__(value))
        if all(hasattr(type(item), "_report_set_iteration") for item in items):
            return self._all(
                items
            )  # futures have the same order in every replay, and the code may observe it
        if not self._sorts_sets:
            return len(items), *sorted(repr(self._reference(item)) for item in items if is_immutable(item))
        return self._all(sorted(items, key=self._sort_key))

    def _sort_key(self, item: Any) -> str:
        """Return a key by which the items of a set are in the same order in every run."""
        alone = ValueSnapshot(ChainMap(self._numbers, self._known), self._otherwise)  # type: ignore[arg-type]
        alone._sorts_sets, alone.inherited, alone.stands_for = False, self.inherited, self.stands_for
        return repr(alone.of(item))

    def _future(self, future: Any) -> Any:
        """Return a future's outcome and callbacks, and for a task also its position."""
        state: tuple[Any, ...] = (future._callbacks, future._cancel_message)
        if future.cancelled():
            state += ("cancelled",)
        elif future.done():
            state += (future._exception, future._result)
        if isinstance(future, asyncio.Task):
            task: Any = future
            state += (
                re.sub(r"^Task-\d+$", "", task.get_name()),
                task.cancelling(),
                task._must_cancel,
                task._fut_waiter,
                task.get_coro(),
            )
        return self._all(state)

    def _handle(self, handle: Any) -> Any:
        if handle.cancelled():
            return "cancelled"
        return self._all((handle._callback, handle._args, handle._context))

    def _coroutine(self, running: Any) -> Any:
        """Return the position of a suspended coroutine or generator, and the values in its frame."""
        frame = next(
            getattr(running, name) for name in ("cr_frame", "gi_frame", "ag_frame") if hasattr(running, name)
        )
        if frame is None:
            return "ended"
        content = read_frame(running, frame.f_code)
        if content is None:
            raise _UnreadableError
        return _position(frame.f_code, frame.f_lasti), content.other_slots, self._all(content.objects)

    def _function(self, function: types.FunctionType) -> Any:
        code = function.__code__
        # Identify it by position, so that instrumented code counts as the same function.
        defined = code if code.co_filename.startswith("<") else (code.co_filename, _definition(code))
        return defined, self._all((function.__defaults__, function.__kwdefaults__, function.__closure__))

    def _cell(self, cell: types.CellType) -> Any:
        content = read_cell(cell)
        return () if content is UNSET else (self._reference(content),)

    def _class(self, kind: type) -> Any:
        skipped = (types.MemberDescriptorType, types.GetSetDescriptorType)
        members = [
            (name, one)
            for name, one in vars(kind).items()
            if not isinstance(one, skipped) and (not name.startswith(("__", "_abc_")) or callable(one))
        ]
        return kind.__qualname__, self._all(kind.__bases__), self._all(members)

    def _context(self, context: contextvars.Context) -> Any:
        changed = [
            entry for entry in context.items() if not _is_same(self.inherited.get(entry[0], UNSET), entry[1])
        ]
        return self._all(sorted(changed, key=lambda entry: entry[0].name))

    def _exception(self, error: BaseException) -> Any:
        lines, traceback = [], error.__traceback__
        while traceback is not None:
            lines.append((traceback.tb_frame.f_code.co_qualname, traceback.tb_lineno))
            traceback = traceback.tb_next
        return tuple(lines), self._all((error.args, error.__cause__, error.__context__))

    def _traceback(self, traceback: types.TracebackType) -> Any:
        return traceback.tb_frame.f_code.co_qualname, traceback.tb_lineno, self._reference(traceback.tb_next)


class _UnreadableError(Exception):
    """The state of an object of a known type cannot be read."""


Reader = Callable[[ValueSnapshot, Any], Any]
_READERS: dict[type, Reader] = {
    object: ValueSnapshot._nothing,
    types.SimpleNamespace: ValueSnapshot._nothing,
    threading.local: lambda snapshot, value: snapshot._all(vars(value).items()),
    str: lambda _, value: str.__str__(value),
    bytes: lambda _, value: bytes.hex(value),
    int: lambda _, value: int.__repr__(value),
    float: lambda _, value: float.__repr__(value),
    tuple: lambda snapshot, value: snapshot._all(tuple.__iter__(value)),
    list: lambda snapshot, value: snapshot._all(list.__iter__(value)),
    deque: lambda snapshot, value: (value.maxlen, snapshot._all(deque.__iter__(value))),
    dict: lambda snapshot, value: snapshot._all(dict.items(value)),
    frozendict: lambda snapshot, value: snapshot._all(frozendict.items(value)),
    OrderedDict: lambda snapshot, value: snapshot._all(OrderedDict.items(value)),
    defaultdict: lambda snapshot, value: snapshot._all((value.default_factory, *dict.items(value))),
    set: ValueSnapshot._set,
    frozenset: ValueSnapshot._set,
    type: ValueSnapshot._class,
    sentinel: lambda _, value: (value.__module__, value.__name__),
    Template: ValueSnapshot._referents,
    Interpolation: ValueSnapshot._referents,
    types.CoroutineType: ValueSnapshot._coroutine,
    types.GeneratorType: ValueSnapshot._coroutine,
    types.AsyncGeneratorType: ValueSnapshot._coroutine,
    types.FunctionType: ValueSnapshot._function,
    types.CellType: ValueSnapshot._cell,
    types.TracebackType: ValueSnapshot._traceback,
    types.BuiltinFunctionType: lambda snapshot, value: (value.__name__, snapshot._reference(value.__self__)),
    types.MethodWrapperType: lambda snapshot, value: (value.__name__, snapshot._reference(value.__self__)),
    contextvars.Context: ValueSnapshot._context,
    contextvars.ContextVar: lambda snapshot, value: (value.name, snapshot._referents(value)),
    contextvars.Token: lambda snapshot, value: (
        " used " in repr(value),
        snapshot._all((value.var, value.old_value)),
    ),
    type(contextvars.Token.MISSING): ValueSnapshot._nothing,
    weakref.ReferenceType: lambda snapshot, value: snapshot._all(
        (weakref.ref.__call__(value), value.__callback__)
    ),
    type(threading.Lock()): lambda _, value: value.locked(),
    type(threading.RLock()): lambda _, value: repr(value).rpartition("count=")[2].partition(" ")[0],
    type(cache(len)): lambda snapshot, value: snapshot._all(cache_entries(value)),
    struct.Struct: lambda _, value: value.format,
    re.Match: lambda snapshot, value: snapshot._all((value.re, value.string, value.regs)),
}
_WITHOUT_ATTRIBUTES = (
    list,
    dict,
    set,
    frozenset,
    AnyOrderSet,
    asyncio.Handle,
    asyncio.TimerHandle,
    Deadline,
    CurrentTime,
)


@per_class
def _reader(kind: type) -> Reader | None:
    """Return the function that reads the non-attribute state of a type's objects; None if the type is unknown."""
    if kind is Deadline:
        return lambda _, value: (float.__repr__(value), value.has_passed)
    if issubclass(kind, asyncio.Handle):
        return ValueSnapshot._handle
    base = native_base(kind)
    if base in (asyncio.Future, asyncio.Task):
        return ValueSnapshot._future
    if issubclass(base, types.BuiltinFunctionType):
        base = types.BuiltinFunctionType
    if base in _READERS:
        return _READERS[base]
    if base in VALUES or base is itertools.count:
        return lambda _, value: base.__repr__(value)
    module = base.__module__
    if issubclass(base, BaseException) and module == "builtins":
        return ValueSnapshot._exception
    if base.__name__ in _BY_REFERENTS and module in ("builtins", "_asyncio", "types", "typing"):
        return ValueSnapshot._referents
    # Not the iterators of a deque: they raise if it has changed, but their pickle does not show that.
    is_iterator = hasattr(base, "__next__") and module in ("builtins", "itertools")
    return ValueSnapshot._pickled if is_iterator or f"{module}.{base.__name__}" in _BY_PICKLE else None


def _is_same(inherited: Any, value: Any) -> bool:
    """Return whether a context variable is unchanged. Each run has a copy of the decimal context."""
    are_decimal = type(inherited) is type(value) is decimal.Context
    return inherited is value or (are_decimal and repr(inherited) == repr(value))


def is_known_type(kind: type) -> bool:
    """Return whether a snapshot compares the objects of a type completely."""
    return _reader(kind) is not None or issubclass(kind, _BY_IDENTITY) or kind is re.Pattern


def is_defined_once(value: Any) -> bool:
    """Return whether a value is a class or function that is the same object in every run."""
    if isinstance(value, types.FunctionType):
        code = value.__code__  # unlike the function's own name, which a decorator copies
        return (
            "<locals>" not in code.co_qualname
            and "<genexpr>" not in code.co_qualname
            and not value.__closure__
        )
    return issubclass(type(value), type) and "<locals>" not in value.__qualname__


_definition = lru_cache(maxsize=1 << 12)(position_of)


@lru_cache(maxsize=1 << 12)
def _position(code: types.CodeType, instruction: int) -> tuple[Any, ...]:
    """Return the source position of an instruction.

    Python may compile the same source more than once, as for ``finally``; such copies are numbered. So positions are
    unique within a function, but an instruction keeps its position in a mutant of the code (``mutants.py``).
    """
    positions = list(code.co_positions())
    place = positions[instruction // 2]
    number = positions[: instruction // 2].count(place)
    return code.co_filename, code.co_qualname, code.co_firstlineno, place, number
