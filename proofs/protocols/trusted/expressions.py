"""Expressions: names, attributes, calls and comprehensions."""

from __future__ import annotations

import ast
import builtins
import inspect
from collections.abc import Callable, Iterable, Iterator
from enum import Enum, EnumType
from functools import cache, partial, reduce
from types import FunctionType, ModuleType
from typing import Any, NoReturn

from attrs import evolve, frozen

from everyway.inspection.factories import default_factories
from everyway.inspection.references import defaults_of
from everyway.language import Model, Step, World

from . import prelude
from .classes import CHECKS, fields_of, is_record
from .operators import OPERATORS, Operators
from .paths import Raised, remembered
from .prelude import METHODS
from .source import Definition, definition_of
from .terms import Term
from .values import Bag, Growing, Record, Stored, Unknown, is_concrete, kind_of, listed, scalar

_PURE_METHODS = {*dir(str), *(name for _, name in METHODS)}
_TOTAL_METHODS = ("join", "lower", "upper", "title", "strip", "startswith", "endswith", "replace")
"""The methods of strings that raise no exception, given arguments of the right types."""
_COLLECTIONS = {ast.Tuple: tuple, ast.List: list, ast.Set: set}
_COMPREHENSIONS = {ast.ListComp: list, ast.SetComp: set, ast.GeneratorExp: Iterator}
_signature = cache(inspect.signature)


@frozen(eq=False)
class Frame:
    """The local variables of a call, or of a comprehension if there is no ``definition``."""

    function: Any  # the outermost enclosing Python function, which provides the globals and the closure
    definition: Definition | None
    parent: Frame | None
    names: dict[str, Any]


@frozen(eq=False)
class Closure:
    """A function with the frame that defined it, and the values of its default arguments."""

    definition: Definition
    frame: Frame
    defaults: dict[str, Any]


class Expressions(Operators):
    """Evaluates expressions."""

    run: Callable[[Closure, tuple[Any, ...], dict[str, Any]], Any]
    read: Callable[[Stored], Any]
    bind: Callable[[ast.expr, Any, Frame], None]
    closures: dict[FunctionType, Closure]

    def attribute(self, value: Any, name: str, *, after: type | None = None) -> Any:
        """Return an attribute. With ``after``, look only in the classes that follow it, as ``super()`` does."""
        kind = kind_of(value)
        if value is self:
            return partial(getattr(self, name))
        is_special = name.startswith("__") and name not in ("__name__", *CHECKS)
        if is_special or (kind is World and name not in value.fields):
            self.refuse(f"the attribute .{name}")
        if isinstance(value, Record) and name in value.fields and after is None:
            return self.read(found) if isinstance(found := value.fields[name], Stored) else found
        if isinstance(value, Record):
            bases = kind.__mro__[kind.__mro__.index(after) + 1 if after else 0 :]
            members = [vars(base)[name] for base in bases if name in vars(base)]
            return self._bound(members[0], value, name) if members else self._missing(value, name)
        if isinstance(value, Growing) and value.kind is Step and name == "send":
            return partial(lambda to, message: self.grown(value, name, [(to, message)]))
        if kind is None:
            return self.unmodelled("", value)
        if (kind, name) in METHODS or (isinstance(value, Bag) and name == "default"):
            return value.default if name == "default" else partial(self.call, METHODS[kind, name], value)
        if kind is str and hasattr(str, name):
            return partial(self._pure_method, value, name)
        if after is None and (isinstance(value, (Enum, type, ModuleType)) or kind in (type(None), str)):
            return self.natively(getattr, "" if kind is str else value, name)
        self.refuse(f"the attribute .{name} of a {kind.__name__}")

    def _missing(self, record: Record, name: str) -> NoReturn:
        """Raise the model's exception, unless the record stands in for a class of everyway that has more fields."""
        if record.cls.__module__ == prelude.__name__:
            self.refuse(f"the attribute .{name}")
        self.fail("AttributeError")

    def _bound(self, member: Any, record: Record, name: str) -> Any:
        if type(member) is property:
            return self.call(self.lift(member.fget), record)
        if isinstance(member, FunctionType):
            is_replace = (member.__module__, name) == ("collections", "_replace")
            return partial(self.call, evolve if is_replace else member, record)
        if hasattr(type(member), "__get__") and type(member) not in (staticmethod, classmethod):
            self.refuse(f"the attribute .{name} of a {record.cls.__name__}")
        return self.lift(member.__get__(None, record.cls) if hasattr(type(member), "__get__") else member)

    def _pure_method(self, value: Any, name: str, /, *arguments: Any, **named: Any) -> Any:
        given = [*arguments, *named.values()]
        if type(value) is str and is_concrete(*given):
            return self.natively(getattr(value, name), *arguments, **named)
        if kind_of(value) is None and Callable in map(kind_of, given):
            self.refuse(f"a call that depends on {value.why}")
        is_total = kind_of(value) is str and name in _TOTAL_METHODS
        return (self.unknown if is_total else self.unmodelled)(f"the method .{name}", value)

    def has_attribute(self, value: Any, name: Any) -> Any:
        """Return ``hasattr(value, name)``."""
        if type(name) is not str or not (isinstance(value, Record) or value is None):
            return self.unknown("an attribute of such a value", value, name)
        if isinstance(inspect.getattr_static(kind_of(value), name, None), property):
            failures, paths = len(self.failures), self.explore(self.attribute, value, name)
            if self.failures[failures:] or any(one.guard.doubt or not kind_of(one.value) for one in paths):
                return self.unknown(f"the property .{name}, which may raise")
        return any(name in one for one in (getattr(value, "fields", ()), *map(vars, kind_of(value).__mro__)))

    def name_of(self, function: Any) -> Any:
        """Return the name that a promise gets from its predicate."""
        function = function.args[0] if isinstance(function, partial) and function.args else function
        name = getattr(function, "__name__", getattr(getattr(function, "definition", None), "name", ""))
        return name.strip("_").replace("_", " ") or self.unknown("the name of a promise")

    def call(self, function: Any, /, *arguments: Any, **named: Any) -> Any:
        """Return the result of a call."""
        if callable(function) and function in prelude.FUNCTIONS:
            found = prelude.FUNCTIONS[function]
            function = partial(getattr(self, found)) if isinstance(found, str) else found
        elif self.is_declaring and _is_library(function):
            return self.unknown(f"a result of {function.__name__}")
        if isinstance(function, partial):
            return scalar(found) if isinstance(found := function(*arguments, **named), Term) else found
        if isinstance(function, (FunctionType, Closure)):
            closure = function if isinstance(function, Closure) else self._closure(function)
            return self.run(closure, arguments, named)
        if isinstance(function, EnumType):
            is_known = is_concrete(arguments) and not named
            return self.natively(function, *arguments) if is_known else self.unmodelled("a member")
        if isinstance(function, type) and is_record(function):
            return self._construct(function, arguments, named)
        if isinstance(function, Unknown):
            self.refuse(f"a call that depends on {function.why}")
        self.refuse(f"a call of {getattr(function, '__name__', 'this value')}")

    def call_total(self, function: Any, argument: Any) -> Any:
        """Like ``call``, but refuse an exception. A ``StopIteration`` would silently end ``map`` or ``filter``."""
        try:
            return self.call(function, argument)
        except Raised:
            self.refuse("map or filter with a function that may raise")

    @remembered
    def _closure(self, function: FunctionType) -> Closure:
        if function not in self.closures:
            defaults = {name: self.lift(one) for name, one in defaults_of(function).items()}
            frame = Frame(function, None, None, {})
            self.closures[function] = Closure(definition_of(function.__code__), frame, defaults)
        return self.closures[function]

    def _construct(self, cls: Any, arguments: tuple[Any, ...], named: dict[str, Any]) -> Any:
        names, signature, factories = fields_of(cls), _signature(cls), default_factories(cls)
        given = signature.bind(*arguments, **named).arguments
        for name in (name for name in names if name not in given):
            default = signature.parameters[name].default
            given[name] = self.call(self.lift(factories[name])) if name in factories else self.lift(default)
        return self.evolved(Record(cls, {name: self.storable(given[name]) for name in names}))

    def evolved(self, record: Any, /, **changes: Any) -> Any:
        """Return a record with other values in some fields, and run its checks, which cannot assign anything."""
        if not isinstance(record, Record):
            return self.unmodelled("a copy of such a value", record)
        for name in sorted(changes.keys() - record.fields.keys()):
            self._missing(record, name)
        made = Record(record.cls, record.fields | changes)
        for name in (name for name in CHECKS if hasattr(record.cls, name)):
            self.call(self.attribute(made, name))
        return made

    def storable(self, value: Any) -> Any:
        """Refuse to store an iterator. The interpreter evaluates it at once, and Python later and only once."""
        return self.refuse("a stored iterator; make a list of it") if kind_of(value) is Iterator else value

    def lookup(self, name: str, frame: Frame) -> Any:
        """Return the value of a variable."""
        if name in frame.names:
            return frame.names[name]
        if frame.parent is not None:
            return self.lookup(name, frame.parent)
        function, free = frame.function, frame.function.__code__.co_freevars
        if name in free:
            return self.lift(function.__closure__[free.index(name)].cell_contents)
        space = function.__globals__ if name in function.__globals__ else vars(builtins)
        is_plain = name in space and not name.startswith("__")
        return self.lift(space[name]) if is_plain else self.refuse(f"the name {name}")

    def define(self, definition: Definition, frame: Frame) -> Closure:
        """Return a nested function."""
        own = definition.args
        pairs = [*zip((own.posonlyargs + own.args)[::-1], own.defaults[::-1], strict=False)]
        pairs += [(one, value) for one, value in zip(own.kwonlyargs, own.kw_defaults, strict=True) if value]
        return Closure(definition, frame, {one.arg: self._stored(value, frame) for one, value in pairs})

    def visit(self, node: ast.expr | ast.stmt, frame: Frame) -> None:
        """Count a node's evaluation, and point messages to it if it is in the model."""
        self.spend(1)
        if not frame.function.__module__.startswith(("everyway.language", "everyway.proofs")):
            self.line = (frame.function.__code__.co_filename, node.lineno)
            self.visits.conditions.setdefault(self.line, {})[self.path.outer, self.path.guard] = None
            if isinstance(node, (ast.Call, ast.Subscript, ast.BinOp)):
                point = (self.line[0], node.end_lineno or 0, node.end_col_offset or 0)
                self.visits.conditions.setdefault(point, {})[self.path.outer, self.path.guard] = None
            self.visits.codes.add(frame.function.__code__)

    def _stored(self, node: ast.expr, frame: Frame) -> Any:
        return self.storable(self.value(node, frame))

    def value(self, node: Any, frame: Frame) -> Any:
        """Return the value of an expression, or None if there is none."""
        if node is None:
            return None
        self.visit(node, frame)
        of = partial(self.value, frame=frame)
        match node:
            case ast.Name(name):
                return self.lookup(name, frame)
            case ast.Call():
                return self._call(node, frame)
            case ast.Constant(constant):
                return self.lift(constant)
            case ast.Attribute(ast.Call(ast.Name("super") as callee, given), name) if of(callee) is super:
                implicit = (self.lookup(one, frame) for one in ("__class__", "<self>"))
                cls, me = map(of, given) if given else implicit
                return self.attribute(me, name, after=cls)
            case ast.Attribute(inner, name):
                return self.attribute(of(inner), name)
            case ast.Compare(first, ops, others):
                left, found = of(first), True
                for test, other in zip(ops, others, strict=True):
                    found = self.truth(found) and scalar(self.compare(type(test), left, left := of(other)))
                return found
            case ast.BoolOp(op, parts):
                for part in parts[:-1]:
                    if self.truth(found := of(part)) == isinstance(op, ast.Or):
                        return isinstance(op, ast.Or) if kind_of(found) is bool else found
                return of(parts[-1])
            case ast.IfExp(test, then, otherwise):
                return of(then if self.truth(of(test)) else otherwise)
            case ast.UnaryOp(ast.Not(), inner):
                return scalar(~self.formula(of(inner)))
            case ast.UnaryOp(ast.USub() | ast.UAdd() as sign, inner):
                return self.binary("__sub__" if type(sign) is ast.USub else "__add__", 0, of(inner))
            case ast.BinOp(first, op, second) if type(op) in OPERATORS:
                return self.binary(OPERATORS[type(op)], of(first), of(second))
            case ast.JoinedStr(parts):
                return reduce(self._concatenated, map(of, parts), "")
            case ast.FormattedValue(inner, conversion, form):
                found, is_plain = of(inner), of(form) is None and conversion == -1
                return self.string(found) if is_plain else self.unknown("a formatted value")
            case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts):
                return self.collected(_COLLECTIONS[type(node)], self._spread(parts, frame, self._stored))
            case ast.Dict(keys, parts):
                return self._dict(zip(keys, parts, strict=True), frame)
            case ast.Subscript(inner, index):
                return self.subscript(of(inner), of(index))
            case ast.Slice(lower, upper, step):
                return slice(of(lower), of(upper), of(step))
            case ast.NamedExpr(target, inner):
                self.bind(target, found := of(inner), frame)
                return found
            case ast.Lambda():
                return self.define(node, frame)
            case ast.DictComp(key, inner):
                pair = ast.copy_location(ast.Tuple([key, inner], ast.Load()), node)
                return self.mapping(self._comprehension(node, frame, pair))
            case ast.ListComp(inner) | ast.SetComp(inner) | ast.GeneratorExp(inner):
                return self.collected(_COMPREHENSIONS[type(node)], self._comprehension(node, frame, inner))
        self.refuse(f"the expression `{ast.unparse(node)[:50]}`")

    def _concatenated(self, a: Any, b: Any) -> Any:
        is_known = kind_of(a) is not None and kind_of(b) is not None
        return self.binary("__add__", a, b) if is_known else self.unknown("", a, b)

    def _spread(self, parts: list[ast.expr], frame: Frame, value: Callable[[Any, Frame], Any]) -> Bag:
        def items(x: ast.expr) -> Any:
            return self.items(self.value(x.value, frame)) if type(x) is ast.Starred else [value(x, frame)]

        return self.joined(list(map(items, parts)))

    def _dict(self, pairs: Iterable[tuple[Any, ast.expr]], frame: Frame) -> Bag:
        found = evolve(listed([]), kind=dict)
        for key, part in pairs:
            pair = tuple(self._stored(one, frame) for one in (key, part) if one)
            found = self.merged(found, evolve(listed([pair]), kind=dict) if key else self.call(dict, *pair))
        return found

    def _call(self, node: ast.Call, frame: Frame) -> Any:
        match node.func:
            case ast.Attribute(inner, name) if name in _PURE_METHODS and "super(" not in ast.unparse(inner):
                kind = kind_of(owner := self.value(inner, frame))
                function = self.attribute(owner, name) if kind else partial(self._pure_method, owner, name)
            case _:
                function = self.value(node.func, frame)
        arguments = self._spread(node.args, frame, self.value).fixed
        keywords = [(x.arg and ast.copy_location(ast.Constant(x.arg), x), x.value) for x in node.keywords]
        if function is dict and arguments == []:
            return self._dict(keywords, frame)
        named = self._dict(keywords, frame).fixed if keywords else []
        self.visit(node, frame)
        if arguments is None or named is None or not all(type(name) is str for name, _ in named):
            self.refuse("a call with any number of arguments")
        return self.call(function, *arguments, **dict(named))

    def _comprehension(self, node: Any, frame: Frame, result: ast.expr) -> Bag:
        leaked = [one.target.id for one in ast.walk(node) if isinstance(one, ast.NamedExpr)]
        frame.names.update({name: self.unknown(f"{name}, which a comprehension assigns") for name in leaked})
        if leaked and len(node.generators) > 1:
            self.refuse("an assignment in a nested comprehension")

        def loop(outer: Frame, clause: ast.comprehension, *rest: ast.comprehension) -> Bag:
            def each(member: Any) -> Any:
                self.bind(clause.target, member, inner := Frame(frame.function, None, outer, {}))
                is_wanted = all(self.truth(self.value(test, inner)) for test in clause.ifs)
                found = [] if not is_wanted else loop(inner, *rest) if rest else [self._stored(result, inner)]
                inner.names.update(dict.fromkeys(inner.names, Unknown("a variable that a closure outlives")))
                return found

            source = self.items(self.value(clause.iter, outer))
            return self.mapped(source, each, is_lazy=isinstance(node, ast.GeneratorExp))

        return loop(frame, *node.generators)


def _is_library(function: Any) -> bool:
    """Return whether a function makes a promise, an observer or a specification that the prover does not know."""
    is_model = isinstance(function, type) and issubclass(function, Model)
    return is_model or str(getattr(function, "__module__", "")).startswith("everyway.invariants")
