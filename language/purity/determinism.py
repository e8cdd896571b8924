"""Determinism: recompiles a model's functions with instrumentation that exposes nondeterminism.

Results are cached, so they may not depend on set order, which changes with the hash seed, nor on clocks, randomness or
addresses. Calling a function twice in one process does not reveal that. So its source is compiled again with these
changes:

- sets are iterated in another order, also when passed to a library function;
- clocks, random number generators and the like raise ``ModelError``;
- ``id`` and ``hash`` return other numbers where another process could;
- a step that is made and dropped raises ``ModelError`` (``dropped_steps.py``).
"""

import ast
import builtins
import datetime
import random
import sys
import time
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from enum import Enum
from functools import lru_cache, partial
from types import BuiltinFunctionType, CodeType, FunctionType, MethodType
from typing import Any, NoReturn

import attrs

from everyway.inspection.factories import default_factories, omitted_factories
from everyway.inspection.places import place_of
from everyway.inspection.source import SourceFile, recompile
from everyway.language.copying import constructor_fields, with_fields
from everyway.support.errors import ModelError
from everyway.support.naming import element_order_key

from .dropped_steps import check_discarded as check_discarded
from .dropped_steps import discarded_expressions

PURITY_RULE = (
    "The result may depend on nothing but the arguments: no randomness, no clock, no global variable, no object "
    "identity, no iteration over a set without sorting it."
)

HOOKS = "__everyway_determinism__"
"""The global variable through which instrumented functions call this module."""


BeforeCall = Callable[[Any, tuple[Any, ...], dict[str, Any]], None]
"""Receives a function that instrumented code is about to call, and its arguments."""


class SetOrder(Enum):
    """The iteration orders of sets in instrumented code; independent of hashes, so every process finds the same errors.

    Any two items occur in both relative orders, and no position holds the same item in all three.
    """

    FORWARDS = "forwards"
    BACKWARDS = "backwards"
    INTERLEAVED = "interleaved"
    """First every second item, then the rest."""


class _Repetition:
    """The current set order, whether any set was iterated in it, and whether instrumented code is running."""

    def __init__(self) -> None:
        self.order = SetOrder.FORWARDS
        self.was_used = False
        self.is_repeating = False
        self.before_call: BeforeCall | None = None
        self.admitted: dict[int, Any] = {}
        """The callees by ``id()`` that need no further check in this context, whatever their arguments."""


_current = _Repetition()


@contextmanager
def using_order(order: SetOrder, before_call: BeforeCall | None = None) -> Iterator[None]:
    """Make instrumented functions iterate over sets in this order, and pass calls to ``before_call``.

    Of a plain function, a method or a class, it may get only the first call.
    """
    before = _current.order, _current.is_repeating, _current.before_call, _current.admitted
    _current.order, _current.is_repeating, _current.before_call, _current.admitted = (
        order,
        True,
        before_call,
        {},
    )
    try:
        yield
    finally:
        _current.order, _current.is_repeating, _current.before_call, _current.admitted = before


def is_repeating() -> bool:
    """Return whether the current call is a repetition with instrumented code, made to check purity."""
    return _current.is_repeating


def set_order_was_used(*, keep: bool = False) -> bool:
    """Return whether instrumented code iterated over a set since the last call without ``keep``."""
    was_used = _current.was_used
    _current.was_used &= keep
    return was_used


@contextmanager
def confirming(confirmed: set[Any], key: Hashable) -> Iterator[None]:
    """Return a context for repeating an expensive call with instrumented code.

    If the call iterates over no set, its key is added to ``confirmed``, so that other orders need not repeat it.
    """
    outer = set_order_was_used()
    try:
        yield
        if not _current.was_used:
            confirmed.add(key)
    finally:
        _current.was_used |= outer


def _reordered_items(items: Iterable[Any]) -> Iterator[Any]:
    _current.was_used = True
    forwards: list[Any] = sorted(items, key=element_order_key)
    match _current.order:
        case SetOrder.FORWARDS:
            return iter(forwards)
        case SetOrder.BACKWARDS:
            return iter(forwards[::-1])
        case SetOrder.INTERLEAVED:
            return iter(forwards[1::2] + forwards[::2])


class ReorderedFrozenSet(frozenset[Any]):
    """A frozenset that iterates in the current ``SetOrder``."""

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        return _reordered_items(super().__iter__())


class _ReorderedSet(set[Any]):
    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        return _reordered_items(super().__iter__())


_REORDERED: dict[type, type] = {frozenset: ReorderedFrozenSet, set: _ReorderedSet}
_PLAIN = {reordering: plain for plain, reordering in _REORDERED.items()}


def rebuild(value: Any) -> Any:
    """Return an equal value that shares no container with the original, with its sets reordered."""
    kind: Any = type(value)
    if kind is tuple:
        return tuple([item if type(item) in _LEAF_TYPES else rebuild(item) for item in value])
    if kind is frozenset:
        return reordered(value)
    if kind is frozendict:
        return frozendict({key: rebuild(item) for key, item in value.items()})
    if kind in _LEAF_TYPES or (fields := _fields_to_rebuild(kind)) is None:
        return value
    values = {}
    for name in fields:
        item = getattr(value, name)
        values[name] = item if type(item) in _LEAF_TYPES else rebuild(item)
    return with_fields(value, values)


_LEAF_TYPES = frozenset({int, str, bool, type(None)})


@lru_cache(maxsize=1024)
def _fields_to_rebuild(kind: type) -> tuple[str, ...] | None:
    """Return the fields that the constructor takes; None unless it is an attrs class."""
    return tuple(constructor_fields(kind)) if attrs.has(kind) else None


# Called by instrumented functions.


def reordered(value: Any) -> Any:
    """Return a set reordered, and any other value unchanged."""
    kind = _REORDERED.get(type(value))
    if kind is None or len(value) < 2:
        return value
    if report := getattr(type(first := next(iter(value))), "_report_set_iteration", None):
        report(first)  # tasks of everyway.code, which states the order as an assumption
        return value
    return kind(value)


def pop_item(value: Any) -> Any:
    """Call ``pop``; from a set remove the first item in the current ``SetOrder``."""
    if not isinstance(value, set) or len(value) < 2:
        return value.pop()
    item = next(iter(reordered(value)))
    value.remove(item)
    return item


def call(function: Any, /, *arguments: Any, **named: Any) -> Any:
    """Call a function; library functions receive reordered sets.

    Raises ``ModelError`` for clocks, random number generators and the like.
    """
    if function is type and len(arguments) == 1:
        return _PLAIN.get(type(arguments[0]), type(arguments[0]))
    callee = function
    if type(function) is MethodType and not isinstance(function.__self__, (random.Random, type)):
        callee = function.__func__
    if id(callee) not in _current.admitted:
        if (found := nondeterministic_callee(function, arguments, named)) is not None:
            _refuse(*found)
        if _current.before_call is not None:
            _current.before_call(function, arguments, named)
        if _needs_one_check(callee):
            _current.admitted[id(callee)] = callee
    if type(callee) is FunctionType:
        if HOOKS in callee.__globals__:
            return function(*arguments, **named)
    elif HOOKS in getattr(function, "__globals__", ()) or _may_store_arguments(function):
        return function(*arguments, **named)
    if function is id or function is hash:
        function = _REPLACEMENTS[function]
    if named:
        named = {name: _argument(value) for name, value in named.items()}
    return function(*map(_argument, arguments), **named)


def _needs_one_check(callee: Any) -> bool:
    """Return whether the checks of a call depend on neither the arguments nor the object of a method."""
    kind = type(callee)
    if _has_nondeterministic_default(callee, ()):
        return False
    if kind is FunctionType:
        return "<locals>" not in callee.__qualname__  # a nested function may be new in each call
    if kind is BuiltinFunctionType:
        return callee.__self__ is builtins
    return kind is type and not _has_nondeterministic_factory(callee)


def nondeterministic_callee(
    function: Any, arguments: tuple[Any, ...], named: dict[str, Any]
) -> tuple[Any, str] | None:
    """Return the nondeterministic function that a call would reach outside instrumented code, or None.

    The second item names the default factory that calls it, if any, for the error message.
    """
    while type(function) is partial:
        function, arguments, named = function.func, (*function.args, *arguments), function.keywords | named
    if _is_nondeterministic(function) or (not named and _has_nondeterministic_default(function, arguments)):
        return function, ""
    if issubclass(type(function), type) and _has_nondeterministic_factory(function):
        for name, factory in omitted_factories(function, arguments, named).items():
            if (found := nondeterministic_callee(factory, (), {})) is not None:
                return found[0], f" for the default of {function.__name__}.{name}"
    return None


@lru_cache(maxsize=1024)
def _has_nondeterministic_factory(kind: type) -> bool:
    return any(nondeterministic_callee(factory, (), {}) for factory in default_factories(kind).values())


def _argument(value: Any) -> Any:
    if type(value) in _REORDERED:
        return reordered(value)
    return _REPLACEMENTS[value] if value is id or value is hash else value


def _may_store_arguments(function: Any) -> bool:
    """Return whether a function is a method of a list, dict or set, which may store its arguments."""
    return isinstance(function, BuiltinFunctionType) and isinstance(function.__self__, (list, dict, set))


_NONDETERMINISTIC = {
    "time": (
        "time",
        "monotonic",
        "perf_counter",
        "process_time",
        "thread_time",
        "localtime",
        "gmtime",
        "ctime",
        "clock_gettime",
    ),
    "posix": ("urandom", "getrandom", "getpid", "times"),
    "nt": ("urandom", "getpid", "times"),
    "uuid": ("uuid1", "uuid4", "uuid6", "uuid7", "uuid8"),
    "secrets": ("token_bytes", "token_hex", "token_urlsafe", "randbelow"),
    "builtins": ("input",),
}
"""Nondeterministic functions by module."""


def _is_nondeterministic(function: Any) -> bool:
    """Return whether a function is a clock, a source of randomness or the like."""
    name, owner = str(getattr(function, "__name__", "")), getattr(function, "__self__", None)
    if owner is not None and owner is getattr(sys.modules.get("numpy.random.mtrand"), "_rand", None):
        return True
    if isinstance(owner, random.Random):
        # Other generators may have been seeded by the model.
        return owner is getattr(random, "_inst", None) or isinstance(owner, random.SystemRandom)
    if isinstance(owner, type) and issubclass(owner, datetime.date):
        return name in ("now", "utcnow", "today")
    return name.removesuffix("_ns") in _NONDETERMINISTIC.get(getattr(function, "__module__", None) or "", ())


def _has_nondeterministic_default(function: Any, arguments: tuple[Any, ...]) -> bool:
    """Return whether a call omits the argument that would make it deterministic: a seed or a time."""
    if function is random.Random or _is_numpy_generator(function):
        return not arguments or arguments[0] is None
    if function is time.asctime:
        return not arguments
    return function is time.strftime and len(arguments) < 2


def _is_numpy_generator(function: Any) -> bool:
    module = sys.modules.get("numpy.random")
    return module is not None and (function is module.default_rng or function is module.RandomState)


def source_name(function: Any) -> str:
    """Return the name of a clock or a source of randomness, with its module or class."""
    owner = getattr(function, "__self__", None)
    place = owner.__name__ if isinstance(owner, type) else getattr(function, "__module__", None) or "random"
    return f"{place}.{function.__name__}"


def _refuse(function: Any, purpose: str) -> NoReturn:
    frame = sys._getframe(2)
    line = place_of(frame)
    raise ModelError(
        f"{line}, calls {source_name(function)}(){purpose}, which returns something else each time.\n"
        f"Model time and randomness as a choice: return several steps, or use @timeout. For production code, pass them "
        f"in, such as process(pay, now=...).",
        code="impure",
        place=line,
    )


def _changed_hash(value: Any) -> int:
    return hash(value) if _has_stable_hash(value) else ~hash(value)  # reverses the order of hashes


def _has_stable_hash(value: Any) -> bool:
    if isinstance(value, (tuple, frozenset)):
        return all(map(_has_stable_hash, value))
    return isinstance(value, (int, float))


_REPLACEMENTS: dict[Any, Any] = {id: lambda value: ~id(value), hash: _changed_hash}


# Instrumentation.


def _instrument(source: SourceFile) -> ast.Module:
    return _instrument_tree(source.parse())


def _instrument_test(source: SourceFile) -> ast.Module:
    return _instrument_tree(source.parse_as_test())


def _instrument_tree(tree: ast.Module) -> ast.Module:
    _Instrumenter(discarded_expressions(tree)).visit(tree)
    return tree


def instrumented_code(function: FunctionType) -> CodeType | None:
    """Return a function's instrumented code; None if its source is not available."""
    code = function.__code__
    # A failed assertion must keep the message that pytest gives it.
    found = recompile(code, _instrument_test if "@pytest_ar" in code.co_names else _instrument)
    if found is None or not set(code.co_varnames) <= set(found.co_varnames):
        return None
    function.__globals__[HOOKS] = sys.modules[__name__]
    return found


_FRAME_FUNCTIONS = frozenset({"super", "locals", "globals", "vars", "dir", "eval", "exec"})
"""Functions that inspect the caller's frame."""


class _Instrumenter(ast.NodeTransformer):
    """Inserts calls to ``reordered``, ``pop_item`` and ``call``, and wraps ``discarded`` in ``check_discarded``."""

    def __init__(self, discarded: Iterable[ast.expr]) -> None:
        self._discarded = set(discarded)

    def visit(self, node: ast.AST) -> Any:
        match node:
            case ast.Call(
                ast.Name("breakpoint") | ast.Attribute(ast.Name("pdb" | "ipdb"), "set_trace"), [], []
            ):
                return node  # the debugger would stop in a wrapper
        changed = super().visit(node)
        if isinstance(node, ast.expr) and node in self._discarded:
            return self._hook_call(
                "check_discarded", node, changed, ast.copy_location(ast.Constant(node.lineno), node)
            )
        return changed

    def visit_Call(self, node: ast.Call) -> ast.AST:
        match node.func:
            case ast.Attribute(value=ast.Name(id="@pytest_ar" | "@py_builtins")):
                return node  # pytest words a failed assertion, and inspects this frame for it
        self.generic_visit(node)
        if isinstance(node.func, ast.Name) and node.func.id in _FRAME_FUNCTIONS:
            return node
        if (
            isinstance(node.func, ast.Attribute)
            and node.func.attr == "pop"
            and not node.args
            and not node.keywords
        ):
            return self._hook_call("pop_item", node, node.func.value)
        return self._hook_call("call", node, node.func, *node.args, keywords=node.keywords)

    def visit_For(self, node: ast.For) -> ast.AST:
        self.generic_visit(node)
        node.iter = self._reordered(node.iter)
        return node

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        self.generic_visit(node)
        if not node.is_async:
            node.iter = self._reordered(node.iter)
        return node

    def visit_Starred(self, node: ast.Starred) -> ast.AST:
        self.generic_visit(node)
        if isinstance(node.ctx, ast.Load):
            node.value = self._reordered(node.value)
        return node

    def visit_YieldFrom(self, node: ast.YieldFrom) -> ast.AST:
        self.generic_visit(node)
        node.value = self._reordered(node.value)
        return node

    def visit_FormattedValue(self, node: ast.FormattedValue) -> ast.AST:
        self.generic_visit(node)
        node.value = self._reordered(node.value)
        return node

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        self.generic_visit(node)
        if any(isinstance(target, (ast.Tuple, ast.List)) for target in node.targets):
            node.value = self._reordered(node.value)
        return node

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        # Hashes of items already in sets and dictionaries must not change.
        return node if node.name == "__hash__" else self.generic_visit(node)

    def visit_match_case(self, node: ast.match_case) -> ast.AST:
        # A class pattern looks like a call but is not one.
        node.guard = self.visit(node.guard) if node.guard else None
        node.body = [self.visit(statement) for statement in node.body]
        return node

    def _reordered(self, value: ast.expr) -> ast.expr:
        return self._hook_call("reordered", value, value)

    def _hook_call(
        self, name: str, place: ast.expr, *arguments: ast.expr, keywords: list[ast.keyword] | None = None
    ) -> ast.expr:
        """Return a call of one of this module's functions, located at ``place``."""
        module = ast.copy_location(ast.Name(HOOKS, ast.Load()), place)
        function = ast.copy_location(ast.Attribute(module, name, ast.Load()), place)
        # Keep error line numbers: Python attributes a multi-line call to the line where the method name ends.
        method = place.func if isinstance(place, ast.Call) else None
        end = (method.end_lineno, method.end_col_offset) if isinstance(method, ast.Attribute) else None
        function.end_lineno, function.end_col_offset = end or (place.lineno, place.col_offset)
        return ast.copy_location(ast.Call(function, list(arguments), keywords or []), place)
