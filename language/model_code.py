"""The code of a model: every function that its handlers, predicates and observers may call, and the variables they use.

Results of this code are cached, so they may depend on nothing but the arguments. Two checks enforce that:

- Variables outside of the state (globals, closures, defaults, class attributes) must not change during a check.
- The functions are called again with instrumented code that iterates over sets in another order and rejects clocks and
  randomness (``determinism.py``).
"""

from __future__ import annotations

import dis
import functools
import inspect
import operator
import os
import random
import site
import sys
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, MutableMapping
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from types import CodeType, FunctionType, GeneratorType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from attrs import define, field

from .determinism import SetOrder, instrumented_code, using_order
from .errors import ModelError
from .naming import enumerated

_EMPTY = object()
"""The value of an unbound variable."""
MAX_PARTS = 200_000
"""Number of objects in a variable that are compared by content; any further ones are compared by identity."""
TRUSTED = ("everyway",)
"""Packages checked by their own tests instead of in every run."""


@define
class Variable:
    """A variable outside of the state that a model's code uses."""

    where: str
    """Its description, e.g. "the global variable 'holder' of locks.py"."""
    get: Callable[[], Any]
    put: Callable[[Any], None] | None = None
    """Gives it another value, or takes away the one that it has if that is ``_EMPTY``; None if nobody can."""
    used_by: dict[str, None] = field(factory=dict)
    first: Any = None
    """A snapshot of its value when the check began."""
    text: str = ""
    """That value as text."""


class ModelCode:
    """The functions and variables of a model, including everything they call.

    Args:
        roots: classes of nodes, messages and observers; predicates.
    """

    def __init__(self, roots: Iterable[Any]) -> None:
        self.functions: dict[FunctionType, None] = {}
        self.variables: dict[Any, Variable] = {}
        self._seen: set[int] = set()
        self._kept: list[Any] = []
        roots = list(roots)
        self._packages = {(getattr(root, "__module__", None) or "").partition(".")[0] for root in roots}
        self._model_modules: dict[str | None, bool] = {}
        for root in roots:
            self._visit(root)
        for variable in self.variables.values():
            value = variable.get()
            variable.first, variable.text = self._snapshot(value), _describe(value)

    def check_unchanged(self) -> None:
        """Raise ``ModelError`` if a variable used by the code has changed since the check began."""
        for variable in self.variables.values():
            value = variable.get()
            if self._snapshot(value) != variable.first:
                now = _describe(value)
                change = f" from {variable.text} to {now}" if now != variable.text else ""
                users = list(variable.used_by)
                raise ModelError(
                    f"{variable.where} changed{change} during the check; "
                    f"{enumerated(users)} {'use' if len(users) > 1 else 'uses'} it.\n"
                    f"Whatever a handler, predicate or observer remembers must be part of the state: keep it in a "
                    f"field. To cache slow computations, use functools.cache.",
                    code="impure",
                )

    def functions_without_source(self) -> list[str]:
        """Return the names of functions that cannot be instrumented."""
        return [function.__qualname__ for function in self.functions if instrumented_code(function) is None]

    @contextmanager
    def instrumented(self, order: SetOrder) -> Iterator[None]:
        """Replace the functions' code by instrumented code that iterates over sets in the given order."""
        swapped = [
            (function, code)
            for function in self.functions
            if (code := instrumented_code(function)) is not None
        ]
        plain = [(function, function.__code__) for function, _ in swapped]
        try:
            for function, code in swapped:
                function.__code__ = code
            with using_order(order):
                yield
        finally:
            for function, code in plain:
                function.__code__ = code

    # Collecting functions and variables.

    def _visit(self, thing: Any) -> None:
        """Add the functions in a function, method or class; ignore anything else."""
        if id(thing) in self._seen:
            return
        self._seen.add(id(thing))
        self._kept.append(thing)  # so that no other object gets its id
        match thing:
            case FunctionType():
                self._visit(vars(thing).get("__wrapped__"))
                if self._is_model_module(thing.__module__) and not thing.__code__.co_filename.startswith(
                    "<attrs"
                ):
                    self._add_function(thing)
            case MethodType():
                self._visit(thing.__func__)
                self._add_variable(
                    ("self", id(thing.__self__)),
                    thing.__qualname__,
                    f"the object of {thing.__qualname__}",
                    lambda: thing.__self__,
                )
            case staticmethod() | classmethod():
                self._visit(thing.__func__)
            case property():
                self._visit(thing.fget)
            case functools.partial():
                for part in (thing.func, *thing.args, *thing.keywords.values()):
                    self._visit(part)
            case functools.cached_property():
                self._visit(thing.func)
            case type():
                for base in thing.__mro__:
                    if self._is_model_module(base.__module__):
                        self._add_class(base)
            case _:
                if callable(getattr(thing, "__wrapped__", None)):  # functools.cache
                    self._visit(thing.__wrapped__)

    def _is_model_module(self, module: str | None) -> bool:
        """Return whether a module is part of the model, not of Python, everyway or an installed package."""
        if module not in self._model_modules:
            root = (module or "").partition(".")[0]
            file = getattr(sys.modules.get(module or ""), "__file__", None) or ""
            is_trusted = any(f"{module}.".startswith(f"{trusted}.") for trusted in TRUSTED)
            is_installed = root in sys.stdlib_module_names or file.startswith(_installed())
            self._model_modules[module] = not is_trusted and (root in self._packages or not is_installed)
        return self._model_modules[module]

    def _add_function(self, function: FunctionType) -> None:
        self.functions[function] = None
        name = function.__qualname__.rpartition("<locals>.")[2]
        for space, key, where in _globals_used(function):
            get, put = functools.partial(_value_of, space, key), functools.partial(_put_into, space, key)
            self._add_variable((id(space), key), name, where, get, put)
        for key, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            if key != "__class__":
                where = f"the variable '{key}' around {name}"
                put = functools.partial(_put_attribute, cell, "cell_contents")
                self._add_variable((id(cell), ""), name, where, functools.partial(_content_of, cell), put)
        attributes = functools.partial(_attributes_of, function)
        self._add_variable((id(function), ""), name, f"an attribute of the function {name}", attributes)
        for key, value in _defaults(function):
            self._add_variable(
                (id(function), key),
                name,
                f"the default of {name}'s argument '{key}'",
                functools.partial(_constant, value),
            )

    def _add_class(self, kind: type) -> None:
        for name, value in list(vars(kind).items()):
            if name.startswith("__annotate"):  # Python 3.14 computes annotations with this function
                continue
            self._visit(value)
            is_internal = name.startswith("_" if issubclass(kind, Enum) else "__")
            if not is_internal and not _is_code(value) and not inspect.isdatadescriptor(value):
                where = f"the attribute '{name}' of the class {kind.__name__}"
                self._add_variable(
                    (id(kind), name),
                    kind.__name__,
                    where,
                    functools.partial(_attribute_of, kind, name),
                    functools.partial(_put_attribute, kind, name),
                )

    def _add_variable(
        self,
        key: Any,
        by: str,
        where: str,
        get: Callable[[], Any],
        put: Callable[[Any], None] | None = None,
    ) -> None:
        value = get()
        self._visit(value)
        if not _is_code(value):
            self.variables.setdefault(key, Variable(where, get, put)).used_by[by] = None

    def _snapshot(self, value: Any) -> Any:
        """Return a value that compares equal to later snapshots as long as nothing in ``value`` has changed."""
        seen: dict[int, int] = {}
        kept: list[Any] = []  # so that no later part gets the id of a freed one

        def of(part: Any) -> Any:
            kind = type(part)
            if kind in (int, str, bool, type(None), bytes):
                return kind, part
            if id(part) in seen:
                return kind, seen[id(part)]
            if len(seen) >= MAX_PARTS:
                return kind, id(part)
            seen[id(part)] = len(seen)
            kept.append(part)
            if isinstance(part, dict):
                return kind, tuple([(of(key), of(item)) for key, item in part.items()])
            if isinstance(part, (list, tuple, deque)):
                return kind, tuple([of(item) for item in part])
            if isinstance(part, (set, frozenset)):
                return kind, tuple([of(item) for item in part])
            if isinstance(part, random.Random):
                return kind, part.getstate()
            if isinstance(part, GeneratorType):
                return kind, id(part), part.gi_frame and part.gi_frame.f_lasti
            if isinstance(part, Iterator):
                return kind, id(part), operator.length_hint(part, -1), repr(part)
            if isinstance(part, (float, complex, bytearray)):
                return kind, repr(part)
            if not _is_code(part) and not isinstance(part, Enum) and self.is_model_type(kind):
                return kind, tuple([of(item) for item in _parts(part)])
            return kind, id(part)

        return of(value)

    def is_model_type(self, kind: type) -> bool:
        """Return whether what objects of a class hold belongs to the model."""
        return kind in (SimpleNamespace, threading.local) or self._is_model_module(kind.__module__)


def _parts(value: Any) -> Iterator[Any]:
    """Yield the names and values of an object's attributes, alternately."""
    for name, part in getattr(value, "__dict__", {}).items():
        yield name
        yield part
    for base in type(value).__mro__:
        slots = vars(base).get("__slots__", ())
        for name in (slots,) if isinstance(slots, str) else slots:
            if name != "__weakref__":  # who refers to it says nothing of it
                yield getattr(value, name, None)


@functools.cache
def _installed() -> tuple[str, ...]:
    return (
        os.path.dirname(os.__file__),
        *site.getsitepackages(),
    )  # sysconfig would take 8 ms to tell the same


def _is_code(value: Any) -> bool:
    return isinstance(
        value, (FunctionType, type, ModuleType, staticmethod, classmethod, property)
    ) or hasattr(value, "__wrapped__")


def _codes(code: CodeType) -> Iterator[CodeType]:
    """Yield a function's code and that of its nested functions."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _codes(constant)


def _globals_used(function: FunctionType) -> Iterator[tuple[Any, str, str]]:
    """Yield each global and module attribute that a function uses: its namespace, its name, and a description."""
    space = function.__globals__
    file = Path(function.__code__.co_filename).name
    for code in _codes(function.__code__):
        before: Any = None
        for instruction in dis.get_instructions(code):
            name, found = instruction.argval, None
            if instruction.opname in ("LOAD_GLOBAL", "STORE_GLOBAL", "DELETE_GLOBAL", "LOAD_NAME"):
                found = space.get(name)
                if name in space or instruction.opname == "STORE_GLOBAL":
                    yield space, name, f"the global variable '{name}' of {file}"
            elif isinstance(before, ModuleType) and instruction.opname in (
                "LOAD_ATTR",
                "LOAD_METHOD",
                "STORE_ATTR",
            ):
                found = vars(before).get(name)
                yield vars(before), name, f"the variable '{name}' of the module {before.__name__}"
            before = found


def _defaults(function: FunctionType) -> Iterator[tuple[str, Any]]:
    code, given = function.__code__, function.__defaults__ or ()
    yield from zip(code.co_varnames[code.co_argcount - len(given) : code.co_argcount], given, strict=True)
    yield from (function.__kwdefaults__ or {}).items()


def _value_of(space: MutableMapping[str, Any], name: str) -> Any:
    return space.get(name, _EMPTY)


def _put_into(space: MutableMapping[str, Any], name: str, value: Any) -> None:
    if value is _EMPTY:
        space.pop(name, None)
    else:
        space[name] = value


def _put_attribute(owner: Any, name: str, value: Any) -> None:
    if value is not _EMPTY:
        setattr(owner, name, value)
    elif hasattr(owner, name):
        delattr(owner, name)


def _attribute_of(kind: type, name: str) -> Any:
    return vars(kind).get(name, _EMPTY)


def _constant(value: Any) -> Any:
    return value


def _attributes_of(function: FunctionType) -> dict[str, Any]:
    return {name: value for name, value in vars(function).items() if not name.startswith("__")}


def _content_of(cell: Any) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return _EMPTY


def _describe(value: Any) -> str:
    if value is _EMPTY:
        return "nothing"
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."
