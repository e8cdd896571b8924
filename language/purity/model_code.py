"""Finds a model's code: all functions that its handlers, predicates and observers may call, and their variables.

Results of this code are cached, so they may depend on nothing but the arguments. Two checks enforce that:

- Variables outside of the state (globals, closures, defaults, class attributes) must not change during a check.
- The functions are called again with instrumented code that iterates over sets in another order and rejects clocks and
  randomness (``determinism.py``).
"""

import functools
import inspect
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from enum import Enum
from types import CodeType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

import attrs
from attrs import define, field

from everyway.inspection.attributes import UNSET, CachedFunction
from everyway.inspection.contents import (
    ATOMS,
    MAX_PARTS,
    data_attributes,
    is_code,
    parts_of,
    snapshot,
)
from everyway.inspection.factories import default_factories
from everyway.inspection.ownership import (
    Owner,
    namespace_of,
    owner_of_file,
)
from everyway.inspection.places import definition_place
from everyway.inspection.references import (
    Reference,
    all_references,
    cells_of,
    closure_of,
    defaults_of,
    read_cell,
    references_of,
)
from everyway.language.declaration import Watchable
from everyway.language.model import Model
from everyway.language.node import Node
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated, truncate

from .asserts import refuse_skipped_asserts
from .deadline_identity import refuse_identity_tests
from .determinism import SetOrder, instrumented_code, using_order
from .dropped_steps import check_methods

_HOLDERS = (
    "everyway.support.",
    "everyway.language.",
    "everyway.invariants.",
    "everyway.models.",
    "everyway.claims.",
)
"""Packages whose objects may hold functions of the model, as a property holds its predicate."""
_KEEP_IN_STATE = (
    "Whatever a handler, predicate or observer remembers must be part of the state: keep it in a field."
)
TRUSTED = ("everyway",)
"""Packages checked by their own tests instead of in every run."""


@define
class Variable:
    """A variable outside of the state that a model's code uses."""

    where: str
    """Its description, e.g. "the global variable 'holder' of locks.py"."""
    get: Callable[[], Any]
    used_by: dict[str, None] = field(factory=dict)
    first: Any = None
    """A snapshot of its value when the check began."""
    text: str = ""
    """The initial value as text, for error messages."""


class ModelCode:
    """The functions and variables of a model, including everything they call.

    Args:
        roots: classes of nodes, messages and observers; predicates; nodes and models, for the objects in their fields.
        with_library: whether everyway's own protocols count too, which are otherwise trusted.

    Raises ``ModelError`` if a method of a node class drops a step, or if Python skips the asserts of a function.
    """

    def __init__(self, roots: Iterable[Any], *, with_library: bool = False) -> None:
        self._with_library = with_library
        self.functions: dict[FunctionType, None] = {}
        self.variables: dict[Any, Variable] = {}
        self._seen: dict[int, Any] = {}
        """The visited objects by id; they are kept so that no other object gets that id."""
        self._values: list[Any] = []
        """The values of the variables that were just added, which are visited next."""
        self._has_cached_properties = False
        self._bypassed: set[FunctionType] = set()
        self._codes: dict[FunctionType, tuple[CodeType, CodeType | None]] = {}
        """The plain and the instrumented code of each function."""
        roots = list(roots)
        self._runs_production_code = any(isinstance(root, Node) and root._runs() for root in roots)
        """Cached functions of production code may open resources, so they are not run a second time."""
        # The roots' packages count as model code even if installed. Partials and built-in methods do not identify
        # such a package.
        owners = [root for root in roots if type(root) is MethodType or is_code(root)]
        self._packages = {(getattr(root, "__module__", None) or "").partition(".")[0] for root in owners}
        self._packages.discard("builtins")
        self._model_modules: dict[tuple[str, str], bool] = {}
        self._model_types: dict[type, bool] = {}
        for root in roots:
            self._add_root(root)
        self._record_variables()
        for function in self.functions:
            refuse_identity_tests(function)
        for root in roots if self.functions else ():
            if isinstance(root, type) and issubclass(root, Node):
                check_methods(root, self.functions)

    def check_unchanged(self) -> None:
        """Raise ``ModelError`` if a variable used by the code has changed since the check began."""
        # Taking a snapshot recomputes cached properties, which is their only chance to run instrumented.
        with self.instrumented(SetOrder.FORWARDS) if self._has_cached_properties else nullcontext():
            self._compare_variables()

    def _compare_variables(self) -> None:
        for variable in [one for one in self.variables.values() if one.first is not None]:
            value = variable.get()
            if snapshot(value, self.is_model_type) != variable.first:
                now = _describe(value)
                change = f" from {variable.text} to {now}" if now != variable.text else ""
                users = list(variable.used_by)
                user = next((one for one in self.functions if _short_name(one) in users), None)
                raise ModelError(
                    f"{variable.where} changed{change} during the check; "
                    f"{enumerated(users)} {'use' if len(users) > 1 else 'uses'} it.\n"
                    f"{_KEEP_IN_STATE} To cache slow computations, use functools.cache.",
                    code="impure",
                    place=definition_place(user),
                )

    def classes(self) -> list[type]:
        """Return the model's classes that the code refers to, with their bases."""
        return [
            kind for kind in self._seen.values() if issubclass(type(kind), type) and self.is_model_type(kind)
        ]

    def types(self) -> set[type]:
        """Return all classes that the code refers to, and those of the values that it can reach."""
        return {one if issubclass(type(one), type) else type(one) for one in self._seen.values()}

    def values(self) -> list[Any]:
        """Return the objects that the code can reach, except numbers and strings."""
        return list(self._seen.values())

    def cached_functions(self) -> list[Any]:
        """Return the model's functions that are wrapped by ``functools.cache`` or ``lru_cache``."""
        return [one for one in self._seen.values() if type(one) is CachedFunction]

    def functions_without_source(self) -> list[FunctionType]:
        """Return the functions that cannot be instrumented."""
        return [function for function in self.functions if instrumented_code(function) is None]

    @contextmanager
    def instrumented(self, order: SetOrder) -> Iterator[None]:
        """Replace the functions' code by instrumented code that iterates over sets in the given order.

        A function of the model that was not found in advance, such as one in a library's registry, is added when
        instrumented code calls it. Its variables are watched from the end of the context on.
        """
        plain: dict[FunctionType, CodeType] = {}

        def instrument() -> None:
            for function in self.functions:
                if function not in plain and (code := self._instrumented_code(function)) is not None:
                    plain[function] = function.__code__
                    function.__code__ = code

        def before_call(callee: Any, arguments: tuple[Any, ...], named: dict[str, Any]) -> None:
            if self._add_callee(callee):
                instrument()
            if type(callee) is MethodType:
                callee, arguments = callee.__func__, (callee.__self__, *arguments)
            if type(callee) is CachedFunction:
                self._bypass_cache(callee, arguments, named)

        try:
            instrument()
            with using_order(order, before_call):
                yield
        finally:
            for function, code in plain.items():
                function.__code__ = code
            self._record_variables()

    def _instrumented_code(self, function: FunctionType) -> CodeType | None:
        plain, code = self._codes.get(function, (None, None))
        if plain is not function.__code__:
            _, code = self._codes[function] = function.__code__, instrumented_code(function)
        return code

    def is_model_type(self, kind: type) -> bool:
        """Return whether the attributes of a class's instances count as the model's data."""
        if kind not in self._model_types:
            is_record = kind in (SimpleNamespace, threading.local)
            self._model_types[kind] = is_record or self._is_model_namespace(namespace_of(kind))
        return self._model_types[kind]

    def _add_callee(self, callee: Any) -> bool:
        """Add a function or class of the model that is being called; return whether it is new."""
        code = callee.__func__ if type(callee) is MethodType else callee
        code = code if issubclass(type(code), (FunctionType, type)) else type(code)
        # Nested functions are created on every call, from code that is already instrumented.
        if id(code) in self._seen or "<locals>" in code.__qualname__:
            return False
        if not self._is_model_namespace(namespace_of(code)):
            return False
        self._visit(code)
        return True

    def _bypass_cache(self, cached: Any, arguments: tuple[Any, ...], named: dict[str, Any]) -> None:
        """Run the function behind a ``functools.cache`` once, as a cache hit would hide its instrumented code.

        Raises ``ModelError`` if the function is impure, or if the container that it returned has grown or shrunk.
        """
        function = cached.__wrapped__
        if self._runs_production_code or function not in self.functions or function in self._bypassed:
            return
        self._bypassed.add(function)
        fresh, kept = function(*arguments, **named), cached(*arguments, **named)
        where = f"the cached result of {function.__name__}"
        if type(kept) in (dict, list, set) and len(kept) != len(fresh):
            raise ModelError(
                f"{where} changed from {_describe(fresh)} to {_describe(kept)} during the check.\n{_KEEP_IN_STATE}",
                code="impure",
            )
        self._add_object(kept, function.__name__, where)

    def _record_variables(self) -> None:
        """Take the first snapshot of each variable that has none."""
        for variable in self.variables.values():
            if variable.first is None:
                value = variable.get()
                variable.first, variable.text = snapshot(value, self.is_model_type), _describe(value)

    def _is_model_namespace(self, namespace: Mapping[str, Any]) -> bool:
        """Return whether a module is part of the model, not of Python, everyway or an installed package."""
        key = str(namespace.get("__name__")), namespace.get("__file__") or ""
        if key not in self._model_modules:
            self._model_modules[key] = self._is_model_file(*key)
        return self._model_modules[key]

    def _is_model_file(self, module: str, file: str) -> bool:
        if f"{module}.".startswith(tuple(f"{trusted}." for trusted in TRUSTED)):
            return self._with_library and module.startswith("everyway.models.")
        return module.partition(".")[0] in self._packages or owner_of_file(file, module) is Owner.USER

    # Collecting functions and variables.

    def _add_root(self, root: Any) -> None:
        kind: Any = type(root)
        if isinstance(root, (Watchable, Model)):
            for declared in attrs.fields(kind):
                value = getattr(root, declared.name, None)
                if not _is_constant(value):
                    where = f"the object in the field '{declared.name}' of {kind.__name__}"
                    self._add_object(value, kind.__name__, where)
            root = kind
        elif callable(root) and not is_code(root) and kind is not MethodType:
            self._add_object(root, kind.__name__, f"the {kind.__name__} object that is called as a function")
        self._visit(root)

    def _add_object(self, value: Any, by: str, where: str) -> None:
        """Watch an object for changes in place."""
        self._add_variable((id(value), "object"), by, where, functools.partial(_constant, value))

    def _visit(self, root: Any) -> None:
        """Add the functions and classes of the model that can be reached from a value."""
        waiting = [*self._values, root]
        self._values.clear()
        while waiting:
            thing = waiting.pop()
            if type(thing) not in ATOMS and id(thing) not in self._seen:
                self._seen[id(thing)] = thing
                inner = self._expand(thing)
                waiting += reversed([*self._values, *inner])
                self._values.clear()

    def _expand(self, thing: Any) -> list[Any]:
        """Add a function, class or module of the model; return the objects to visit next."""
        kind = type(thing)
        if kind is FunctionType:
            if self._is_model_function(thing):
                self._add_function(thing)
                return list(vars(thing).values())
            if (thing.__globals__.get("__name__") or "").startswith("everyway.code"):
                return [vars(thing).get("__wrapped__")]
            # A library's wrapper holds the wrapped function in an attribute or in its closure.
            return [*vars(thing).values(), *closure_of(thing).values()]
        if issubclass(kind, type):
            if not self._is_model_namespace(namespace_of(thing)):
                return [base for base in thing.__mro__ if self._is_model_namespace(namespace_of(base))]
            self._add_class(thing)
            return [*thing.__mro__, kind, *_field_functions(thing)]
        if issubclass(kind, ModuleType):
            if self._is_model_namespace(vars(thing)):
                for reference in all_references(vars(thing)):
                    self._add_reference(reference, f"the module {thing.__name__}")
            return []
        if kind is MethodType and not is_code(thing.__self__):
            name = getattr(thing, "__qualname__", type(thing.__self__).__name__)
            self._add_object(thing.__self__, name, f"the object of {name}")
        return [kind, *_wrapped_functions(thing), *self._held_by(thing)]

    def _held_by(self, thing: Any) -> list[Any]:
        """Return the objects in a value that may be, or contain, functions of the model."""
        kind = type(thing)
        if len(self._seen) > MAX_PARTS:  # functions in further data are added when they are called
            return []
        if (parts := parts_of(thing, self.is_model_type)) is not None:
            return parts
        if issubclass(kind, Enum):
            return list(vars(thing).values()) if self.is_model_type(kind) else []
        if attrs.has(kind) and str(kind.__module__).startswith(_HOLDERS):
            return [value for name, value in data_attributes(thing) if not name.startswith("_")]
        return []

    def _is_model_function(self, function: FunctionType) -> bool:
        """Return whether a function is defined in the model; ``functools.wraps`` makes ``__module__`` unreliable."""
        code, module = function.__code__, function.__globals__.get("__name__")
        is_generated = (
            code.co_filename.startswith("<attrs")
            or code.co_qualname.startswith("__create_fn__")  # dataclasses
            or (code.co_filename == "<string>" and str(module).startswith("namedtuple_"))
        )
        return not is_generated and self._is_model_namespace(function.__globals__)

    def _add_function(self, function: FunctionType) -> None:
        refuse_skipped_asserts(function)
        self.functions[function] = None
        name = _short_name(function)
        for reference in references_of(function, self._is_model_file):
            self._add_reference(reference, name)
        for key, cell in cells_of(function).items():
            if key not in ("__class__", "__classdict__"):
                where = f"the variable '{key}' around {name}"
                get = functools.partial(read_cell, cell)
                self._add_variable((id(cell), ""), name, where, get, may_be_rebound=True)
        attributes = functools.partial(_attributes_of, function)
        self._add_variable((id(function), ""), name, f"an attribute of the function {name}", attributes)
        for key, value in defaults_of(function).items():
            self._add_variable(
                (id(function), key),
                name,
                f"the default of {name}'s argument '{key}'",
                functools.partial(_constant, value),
            )

    def _add_reference(self, reference: Reference, by: str) -> None:
        space, name, where, is_written = reference
        get = functools.partial(space.get, name, UNSET)
        if get() is sys.modules:  # every import changes it, and it leads to all code of the process
            return
        if get() is UNSET and not is_written and space.get("__name__") == "everyway":
            return  # a lazy import adds its submodule to the package
        self._add_variable((id(space), name), by, where, get, may_be_rebound=is_written)

    def _add_class(self, kind: type) -> None:
        for name, value in list(vars(kind).items()):
            if name.startswith("__") and not (is_code(value) or _wrapped_functions(value)):
                continue
            if name.startswith("__annotate"):  # Python computes annotations with this function
                continue
            self._values.append(value)
            self._has_cached_properties |= type(value) is functools.cached_property
            is_internal = name.startswith("_" if issubclass(kind, Enum) else "__")
            is_slot = inspect.isdatadescriptor(value) and not self.is_model_type(type(value))
            if not is_internal and not is_slot:
                where = f"the attribute '{name}' of the class {kind.__name__}"
                self._add_variable(
                    (id(kind), name), kind.__name__, where, functools.partial(vars(kind).get, name, UNSET)
                )
        if not issubclass(kind, Enum):
            added = functools.partial(_added_attributes, kind, frozenset(vars(kind)))
            self._add_variable(
                (id(kind), ""), kind.__name__, f"an attribute of the class {kind.__name__}", added
            )

    def _add_variable(
        self, key: Any, by: str, where: str, get: Callable[[], Any], *, may_be_rebound: bool = False
    ) -> None:
        value = get()
        if may_be_rebound or not is_code(value):
            self.variables.setdefault(key, Variable(where, get)).used_by[by] = None
        self._values.append(value)


def _short_name(function: FunctionType) -> str:
    return function.__qualname__.rpartition("<locals>.")[2]


def _is_constant(value: Any) -> bool:
    """Return whether a value obviously cannot change."""
    if type(value) in (tuple, frozenset):
        return all(map(_is_constant, value))
    return type(value) in ATOMS or issubclass(type(value), (Enum, float))


def _wrapped_functions(thing: Any) -> list[Any]:
    """Return the functions inside a descriptor, or inside a wrapper such as ``functools.cache``."""
    kind = type(thing)
    if issubclass(kind, (staticmethod, classmethod)):
        return [thing.__func__]
    if issubclass(kind, property):
        return [thing.fget, thing.fset, thing.fdel]
    if issubclass(kind, (functools.cached_property, functools.partialmethod)):
        return [thing.func]
    if issubclass(kind, functools.singledispatchmethod):
        return [thing.dispatcher]
    wrapped = inspect.getattr_static(thing, "__wrapped__", None) if callable(thing) else None
    return [] if wrapped is None else [wrapped]


def _field_functions(kind: type) -> Iterator[Any]:
    """Yield the factories, converters and validators of an attrs class or a dataclass."""
    yield from default_factories(kind).values()
    for declared in vars(kind).get("__attrs_attrs__", ()):
        yield from (declared.converter, declared.validator)


def _added_attributes(kind: type, declared: frozenset[str]) -> tuple[tuple[str, Any], ...]:
    return tuple(
        item for item in vars(kind).items() if item[0] not in declared and not item[0].startswith("__")
    )


def _constant(value: Any) -> Any:
    return value


def _attributes_of(function: FunctionType) -> dict[str, Any]:
    return {name: value for name, value in vars(function).items() if not name.startswith("__")}


def _describe(value: Any) -> str:
    if value is UNSET:
        return "nothing"
    try:
        text = repr(value)
    except Exception:  # a model's __repr__ may fail, and the text is needed only for an error message
        text = f"a {type(value).__name__}"
    return truncate(text, 60)
