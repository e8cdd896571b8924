"""Data flow in a model's files: which expressions the value of another one may come from.

The analysis ignores the order of statements, does not tell a collection from its items, and identifies attributes and
methods by name alone. All that can only add sources. A value that goes where it is not followed, as an argument of a
library's function does, *escapes*, and may come back wherever a value has an unknown source.
"""

import ast
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from types import FunctionType
from typing import Any, NamedTuple

from attrs import Factory, field, frozen

from everyway.inspection.source import Definition, SourceFile
from everyway.language.map import Map
from everyway.language.node import Process
from everyway.language.step import Step

from .expressions import UNRESOLVED, Comprehension, resolve
from .patterns import parts_of_match
from .writes import assignments_of, writes_of

CONVERSIONS = frozenset(
    {"frozenset", "set", "tuple", "list", "sorted", "durable", "volatile", "each", "one_of"}
)
"""The functions that return their arguments, or a collection of their items."""
TESTS = frozenset(
    {"len", "any", "all", "bool", "isinstance", "range", "count", "index", "startswith", "endswith"}
    | {"isdisjoint", "issubset", "issuperset"}
)
"""The functions and methods that neither keep their arguments nor return a string."""
_FOR_PEOPLE = frozenset({"named", "because", "broken", "print", "assume", "Literal"})
_ADDING = frozenset({"append", "appendleft", "add", "extend", "insert", "update", "setdefault"})
_COPYING = frozenset({"become", "evolve", "replace", "_replace"})
_TAKING_KEYWORDS_AS_KEYS = frozenset(
    {"dict", "frozendict", "Counter", "OrderedDict", "defaultdict", "update"}
)
_LIBRARY_METHODS = frozenset(
    name for cls in (list, set, Counter, deque, Map, Process, Step) for name in dir(cls)
)


class Expression(NamedTuple):
    """A node of a syntax tree, with the scope in which it looks up names."""

    node: Any
    scope: Scope

    def part(self, node: ast.AST) -> Expression:
        """Return another node in the same scope."""
        return Expression(node, self.scope)

    @property
    def is_global(self) -> bool:
        """Whether it is a name that no function binds, or an attribute of one."""
        if isinstance(self.node, ast.Attribute):
            return self.part(self.node.value).is_global
        return isinstance(self.node, ast.Name) and self.scope.owner_of(self.node.id).parent is None

    def constant(self) -> Any:
        """Return the value of a literal, or of a global name with attributes; otherwise ``UNRESOLVED``."""
        if not self.is_global and not isinstance(self.node, ast.Constant):
            return UNRESOLVED
        value = resolve(self.node, self.scope.names)
        is_descriptor = hasattr(type(value), "__get__") and type(value) is not FunctionType
        return UNRESOLVED if is_descriptor and isinstance(self.node, ast.Attribute) else value


@frozen(eq=False)
class Scope:
    """A module, a class, a function or a comprehension."""

    node: ast.AST
    file: str
    names: Mapping[str, Any]
    """The global variables of the file."""
    parent: Scope | None = None
    values: dict[str, list[Expression]] = Factory(dict)
    """What is assigned to each of its names."""
    arguments: dict[str, list[Expression]] = Factory(dict)
    """What the known callers pass for each parameter."""
    results: list[Expression] = Factory(list)

    @property
    def name(self) -> str:
        """The name of the class or the function; otherwise empty."""
        return str(getattr(self.node, "name", ""))

    def outwards(self) -> Iterator[Scope]:
        """Yield this scope and those around it."""
        yield self
        if self.parent is not None:
            yield from self.parent.outwards()

    def owner_of(self, name: str) -> Scope:
        """Return the scope in which this one finds a name."""
        for scope in self.outwards():
            if name in scope.values and (scope is self or not isinstance(scope.node, ast.ClassDef)):
                break
        return scope


@frozen
class LoadedFile:
    """The source of a module, with its global variables."""

    source: SourceFile
    names: Mapping[str, Any] = field(eq=id)


class Flows:
    """The assignments, calls and returns of some files."""

    def __init__(self, files: Sequence[LoadedFile]) -> None:
        self.files = files
        self.nodes: list[Expression] = []
        self.written: dict[str, list[Expression]] = defaultdict(list)
        """What is written to the attributes of each name."""
        self.initialized: set[str] = set()
        """The attributes that get a value in a class body or an ``__init__``, or as the key of a dict."""
        self.changed: set[str] = set()
        """The attributes that change after that, also in a copy of their object."""
        self.escaping: list[Expression] = []
        self._definitions: dict[str, list[Scope]] = defaultdict(list)
        self._scopes: dict[ast.AST, Scope] = {}
        for file in files:
            self._visit(file.source.tree, Scope(file.source.tree, file.source.name, file.names))
        for one in self.nodes:  # only now are all names known
            self._add_writes(one)
            if isinstance(one.node, ast.Call):
                self._add_call(one)

    def sources(self, expression: Expression) -> list[Expression]:
        """Return the expressions that an expression passes on, whole or in part, other than through ``written``."""
        node, scope = expression
        parts: Iterable[ast.AST | None] = ()
        match node:
            case ast.Name(name):
                owner = scope.owner_of(name)
                return [*owner.values.get(name, ()), *owner.arguments.get(name, ())]
            case ast.Attribute(_, name):
                return [
                    result
                    for one in self._definitions.get(name, ())
                    if _is_property(one)
                    for result in one.results
                ]
            case ast.Call():
                return self._sources_of_call(expression)
            case ast.DictComp(key, value):
                return [Expression(one, self._scopes[node]) for one in (key, value)]
            case ast.GeneratorExp(item) | ast.ListComp(item) | ast.SetComp(item):
                return [Expression(item, self._scopes[node])]
            case ast.Subscript(value) | ast.Starred(value) | ast.Await(value) | ast.NamedExpr(_, value):
                parts = [value]
            case ast.BinOp(ast.Set(), ast.BitAnd(), value) | ast.BinOp(value, ast.BitAnd() | ast.Sub()):
                parts = [value]
            case ast.BinOp(first, _, second) | ast.IfExp(_, first, second):
                parts = [first, second]
            case ast.Tuple(items) | ast.List(items) | ast.Set(items) | ast.BoolOp(_, items):
                parts = items
            case ast.Dict(keys, values):
                parts = [*keys, *values]
        return [expression.part(one) for one in parts if one is not None]

    def _sources_of_call(self, call: Expression) -> list[Expression]:
        function, name, callees = call.node.func, name_called(call.node), self._callees(call)
        if name in TESTS and not callees:
            return []
        parts = [function.value if isinstance(function, ast.Attribute) else function]
        if not self.defines(name) and name not in _FOR_PEOPLE and not _is_method_call(call):
            parts += _arguments(call.node)
        return [*map(call.part, parts), *(result for callee in callees for result in callee.results)]

    def defines(self, name: str) -> bool:
        """Return whether the files have a function or a class of this name."""
        return name in self._definitions

    def _callees(self, call: Expression) -> list[Scope]:
        named = self._definitions.get(name_called(call.node), ())
        return [one for one in named if isinstance(one.node, Definition)]

    def _visit(self, node: ast.AST, scope: Scope) -> None:
        """Record a node and its descendants, except for annotations, and bind the names that they assign."""
        expression = Expression(node, scope)
        self.nodes.append(expression)
        self._bind_names(expression)
        inner = scope
        if isinstance(node, Definition | Comprehension | ast.ClassDef):
            inner = self._scopes[node] = Scope(node, scope.file, scope.names, scope)
            self._definitions[inner.name].append(inner)
        if isinstance(node, Definition):
            _bind_parameters(node.args, inner, scope)
        if isinstance(node, ast.Lambda):
            inner.results.append(Expression(node.body, inner))
            self.escaping += inner.results
        skipped = getattr(node, "annotation", None) or getattr(node, "returns", None)
        outer = [*getattr(node, "decorator_list", ()), getattr(node, "args", None)]
        for child in ast.iter_child_nodes(node):
            if child._fields and child is not skipped:
                self._visit(child, scope if child in outer else inner)

    def _bind_names(self, expression: Expression) -> None:
        node, scope = expression
        bound = [(target.id, value) for target, value in assignments_of(node) if isinstance(target, ast.Name)]
        match node:
            case ast.Match():
                bound = [
                    (name, part)
                    for one, part in parts_of_match(node, scope.names)
                    if (name := getattr(one, "name", ""))
                ]
            case ast.Return(ast.expr() as value) | ast.Yield(ast.expr() as value) | ast.YieldFrom(value):
                scope.results.append(expression.part(value))
                if scope.name not in ("__str__", "__repr__"):
                    self.escaping.append(expression.part(value))
            case ast.Global(names) | ast.Nonlocal(names):
                self.escaping += [expression.part(ast.Name(name)) for name in names]
            case ast.NamedExpr(_, value) if isinstance(scope.node, Comprehension):
                self.escaping.append(expression.part(value))
        for name, value in bound:
            scope.values.setdefault(name, []).append(expression.part(value))
            if isinstance(scope.node, ast.ClassDef):
                self._initialize(name, expression.part(value))

    def _initialize(self, name: str, value: Expression) -> None:
        self.written[name].append(value)
        self.initialized.add(name)

    def _add_writes(self, expression: Expression) -> None:
        node, scope = expression
        for name, value in writes_of(node, scope.names):
            self.written[name].append(expression.part(value))
            if scope.name == "observe" and _attribute_in(value) != name:  # it builds the next observer
                self.changed.add(name)
        for target, value in assignments_of(node):
            if not isinstance(target, ast.Name):
                self.escaping.append(expression.part(value))
                (self.initialized if scope.name == "__init__" else self.changed).add(_attribute_in(target))
        match node:
            case ast.Subscript(owner, key, context) if (
                type(context) is ast.Store or "defaultdict" in scope.names
            ):
                self.escaping.append(expression.part(key))
                self.written[_attribute_in(owner)].append(expression.part(key))
            case ast.Dict(keys, values):
                for name_node, value in zip(keys, values, strict=True):
                    if isinstance(name_node, ast.Constant) and isinstance(name_node.value, str):
                        self._initialize(name_node.value, expression.part(value))

    def _add_call(self, call: Expression) -> None:
        node, name, callees = call.node, name_called(call.node), self._callees(call)
        is_method = _is_method_call(call)
        are_bound = {_bind_arguments(call, callee) for callee in callees}
        if are_bound == {True} and not (is_method and name in _LIBRARY_METHODS):
            return
        if (
            name in TESTS | _FOR_PEOPLE
            or name.startswith("assert_")
            or (name in CONVERSIONS and not is_method)
        ):
            return
        kept = _arguments(node)[1:] if name == "get" else _arguments(node)
        if name in _TAKING_KEYWORDS_AS_KEYS or callees:
            kept += [ast.Constant(one.arg) for one in node.keywords]
        self.escaping += map(call.part, kept)
        if name in _COPYING:
            self.changed.update(one.arg for one in node.keywords)
        elif is_method and name in _ADDING and call.scope.name != "__init__":
            self.changed.add(_attribute_in(node.func.value))


@lru_cache(maxsize=4)
def flows_in(files: tuple[LoadedFile, ...]) -> Flows:
    """Return the data flow in some files. A suite of tests checks the same ones again and again."""
    return Flows(files)


def upstream(
    starts: Iterable[Expression], sources: Callable[[Expression], Iterable[Expression]]
) -> list[Expression]:
    """Return some expressions and all their direct and indirect sources."""
    found = dict.fromkeys(starts)
    waiting = list(found)
    while waiting:
        new = [one for one in sources(waiting.pop()) if one not in found]
        found |= dict.fromkeys(new)
        waiting += new
    return list(found)


def name_called(call: ast.Call) -> str:
    """Return the name of the function or method of a call."""
    return str(getattr(call.func, "attr", None) or getattr(call.func, "id", "?"))


def _is_method_call(call: Expression) -> bool:
    return isinstance(call.node.func, ast.Attribute) and call.part(call.node.func).constant() is UNRESOLVED


def _arguments(call: ast.Call) -> list[ast.expr]:
    return [*call.args, *(one.value for one in call.keywords)]


def _attribute_in(target: ast.expr) -> str:
    """Return the name of the attribute in ``x.name`` or ``x.name[key]``; empty for other expressions."""
    return _attribute_in(target.value) if isinstance(target, ast.Subscript) else getattr(target, "attr", "")


def _is_property(function: Scope) -> bool:
    return any(ast.unparse(one).endswith("property") for one in getattr(function.node, "decorator_list", ()))


def _bind_parameters(declared: ast.arguments, function: Scope, outer: Scope) -> None:
    positional = [*declared.posonlyargs, *declared.args]
    for one in (*positional, *declared.kwonlyargs, declared.vararg, declared.kwarg):
        if one is not None:
            function.values[one.arg], function.arguments[one.arg] = [], []
    defaults = [
        *zip(reversed(positional), reversed(declared.defaults), strict=False),
        *zip(declared.kwonlyargs, declared.kw_defaults, strict=True),
    ]
    for one, default in defaults:
        if default is not None:
            function.values[one.arg].append(Expression(default, outer))


def _bind_arguments(call: Expression, callee: Scope) -> bool:
    """Add the arguments of a call to the parameters of a function; return whether each of them has found one."""
    assert isinstance(callee.node, Definition)
    declared, given = callee.node.args, call.node.args
    names = [one.arg for one in (*declared.posonlyargs, *declared.args)]
    if names[:1] in (["self"], ["cls"]):
        if not _is_method_call(call):
            return False
        names = names[1:]
    if ast.Starred in map(type, given):
        return False
    pairs = [*zip(names, given, strict=False), *((one.arg, one.value) for one in call.node.keywords)]
    if declared.vararg is not None and given[len(names) :]:
        pairs.append((declared.vararg.arg, ast.Tuple(given[len(names) :])))
    for name, value in pairs:
        if name in callee.arguments:
            callee.arguments[name].append(call.part(value))
    fits = declared.vararg is not None or len(given) <= len(names)
    return fits and all(name in callee.arguments for name, _ in pairs)
