"""Expressions: names, attributes, calls and comprehensions."""

from __future__ import annotations

import ast
import builtins
import dataclasses
import functools
import inspect
from collections.abc import Callable
from enum import Enum, EnumType
from types import FunctionType, ModuleType
from typing import Any

import attrs
from attrs import Factory, define, evolve, frozen

from everyway.inspection.factories import default_factories
from everyway.inspection.references import defaults_of
from everyway.invariants import broken
from everyway.language import Node, Step

from .library import PURE_METHODS, Library
from .source import Definition, definition_of, fields_of, is_record
from .values import (
    Facade,
    Growing,
    Move,
    Native,
    Record,
    Stored,
    Stream,
    Unknown,
    is_concrete,
    kind_of,
    scalar,
)

BROKEN = Facade("broken", {})
"""Any result of ``broken(...)``."""
_MISSING: Any = object()
_signature = functools.cache(inspect.signature)
_STEP_METHODS = ("send", "named", "because", "weighted", "sending_first")


@define(eq=False)
class Frame:
    """The local variables of a call or of a comprehension."""

    function: Any
    """The outermost enclosing Python function, which provides the globals and the closure."""
    definition: Definition | None
    """None for a comprehension."""
    parent: Frame | None = None
    names: dict[str, Any] = Factory(dict)
    verdict: Any = None
    """In a promise's own frame: the result that stands for every reason why it is broken."""


@frozen(eq=False)
class Closure:
    """A function with the values of its default arguments, and the frame that defined it."""

    definition: Definition
    frame: Frame
    defaults: dict[str, Any]


class Expressions(Library):
    """Evaluates expressions."""

    def run(
        self, closure: Closure, arguments: tuple[Any, ...], named: dict[str, Any], verdict: Any = None
    ) -> Any:
        """Return the result of a function's body."""
        raise NotImplementedError

    def read(self, stored: Stored) -> Any:
        """Return the value of a field in the current state."""
        raise NotImplementedError

    def bind(self, target: ast.expr, value: Any, frame: Frame) -> None:
        """Assign a value to a target."""
        raise NotImplementedError

    # Attributes.

    def attribute(self, value: Any, name: str, after: type | None = None) -> Any:
        """Return an attribute. With ``after``, look only in the classes that follow it, as ``super()`` does."""
        if name.startswith("__") and name not in ("__name__", "__attrs_post_init__", "__post_init__"):
            self.refuse(f"the attribute .{name}")
        if isinstance(value, Record) and name in value.fields and after is None:
            if isinstance(inspect.getattr_static(value.cls, name, None), property):
                self.refuse(f".{name}, which is both a field and a property")
            found = value.fields[name]
            return self.read(found) if isinstance(found, Stored) else found
        if isinstance(value, Facade):
            return value.members[name] if name in value.members else self.unknown(f"{value.name}.{name}")
        if name in _STEP_METHODS and isinstance(
            value.before if isinstance(value, Growing) else value, (Move, Growing)
        ):
            return Native(lambda *arguments, **named: self._chain(value, name, *arguments, **named))
        if isinstance(value, Move) and name == "state":
            return value.state
        if isinstance(value, Enum) and name in ("name", "value") and not self._overrides(type(value), name):
            return self.lift(getattr(value, name))
        if isinstance(value, Enum) and name in vars(value):
            self.refuse(f"the attribute .{name} of an enum")
        if isinstance(value, (Record, Enum)):
            return self._class_attribute(value, kind_of(value), name, after)
        if value is dict and name == "fromkeys":
            return Native(self.from_keys)
        if isinstance(value, type):
            is_plain = name == "__name__" or (issubclass(value, Enum) and name in value.__members__)
            return (
                self.lift(getattr(value, name))
                if is_plain
                else self._class_attribute(_MISSING, value, name, after)
            )
        if isinstance(value, ModuleType):
            return self.lift(getattr(value, name)) if hasattr(value, name) else self.fail()
        if isinstance(value, Unknown) and name not in PURE_METHODS:
            return self.unknown("", value)
        kind = kind_of(value)
        return (
            self.fail()
            if kind in (type(None), int, bool, str) and not hasattr(kind, name)
            else self.method(value, name)
        )

    def _overrides(self, cls: type, name: str) -> bool:
        return any(name in vars(base) for base in cls.__mro__ if base.__module__ != "enum")

    def _class_attribute(self, value: Any, cls: Any, name: str, after: type | None) -> Any:
        order = cls.__mro__[cls.__mro__.index(after) + 1 if after in cls.__mro__ else 0 :]
        found = next((vars(base)[name] for base in order if name in vars(base)), _MISSING)
        if found is _MISSING:
            return (
                self.refuse(f"the attribute .{name}")
                if value is _MISSING or isinstance(value, Enum)
                else self.fail()
            )
        if isinstance(value, Record) and issubclass(cls, tuple) and name == "_replace":
            return self.bound(attrs.evolve, value)
        if isinstance(found, FunctionType):
            return found if value is _MISSING else self.bound(found, value)
        if type(found) is property and value is not _MISSING:
            return self.call(self.lift(found.fget), value)
        if type(found) in (staticmethod, classmethod):
            return self.bound(self.lift(found.__func__), *([cls] if type(found) is classmethod else []))
        if hasattr(type(found), "__get__"):
            self.refuse(f"the attribute .{name}, which is a {type(found).__name__}")
        return self.lift(found)

    def _chain(self, step: Any, name: str, /, *arguments: Any, **named: Any) -> Any:
        if name == "sending_first":
            return evolve(step, writes_last=True) if isinstance(step, Move) else self.unknown("", step)
        return self._send(step, *arguments, **named) if name == "send" else step

    def _send(self, step: Any, to: Any, message: Any) -> Any:
        kind = kind_of(to)
        if to is None:
            self.fail()
        sends = self.mapped(
            [to] if kind and issubclass(kind, str) else self.items(to), lambda one: [(one, message)]
        )
        return self.with_sends(step, sends)

    def with_sends(self, step: Any, sends: Any) -> Any:
        """Return a step that also sends these pairs of a receiver and a message."""
        if isinstance(step, Growing):
            return self.grown(step, "send", sends)
        return (
            evolve(step, sends=self.joined([step.sends, sends]))
            if isinstance(step, Move)
            else self.unknown("", step)
        )

    # Calls.

    def closure(self, function: FunctionType) -> Closure:
        """Return a Python function as a closure."""
        defaults = {name: self.lift(one) for name, one in defaults_of(function).items()}
        return Closure(definition_of(function.__code__), Frame(function, None), defaults)

    def framework(self, function: Any) -> Callable[..., Any] | None:
        """Return the implementation of a function of everyway or attrs, or of one that inspects its arguments."""
        return self._framework.get(function)

    @functools.cached_property
    def _framework(self) -> dict[Any, Callable[..., Any]]:
        return {
            Node.become: lambda node, /, **changes: Move(self.evolved(node, **changes), []),
            Node.stay: lambda node: Move(node, []),
            Node.send: lambda node, to, message: self._send(Move(node, []), to, message),
            Step: lambda state: Move(state, []),
            attrs.evolve: self.evolved,
            dataclasses.replace: self.evolved,
            broken: lambda reason, nodes=(): BROKEN,
            bool: lambda value=False: scalar(found) if (found := self.formula(value)) else self.truth(value),
            type: lambda value: kind_of(value) or self.unknown("the type of such a value", value),
            isinstance: self.is_instance,
            hasattr: lambda value, name: self._optional(value, name, None),
            getattr: lambda value, name, default=_MISSING: self._optional(value, name, [default]),
        }

    def call(self, function: Any, /, *arguments: Any, **named: Any) -> Any:
        """Return the result of a call."""
        if isinstance(function, Closure):
            return self.run(function, arguments, named)
        native = function.call if isinstance(function, Native) else None
        if callable(function):
            native = self.framework(function) or self.functions.get(function)
        if native is not None:
            is_forwarded = isinstance(function, Native) and function.name
            if not is_forwarded and function not in (bool, type, isinstance):
                arguments = tuple(self.items(one) if isinstance(one, Stream) else one for one in arguments)
                named = {
                    name: self.items(one) if isinstance(one, Stream) else one for name, one in named.items()
                }
            try:
                return native(*arguments, **named)
            except TypeError:
                self.refuse(
                    f"a call of {getattr(function, '__name__', 'this function')} with these arguments"
                )
        if isinstance(function, FunctionType):
            return self.run(self.closure(function), arguments, named)
        if isinstance(function, type) and issubclass(function, Enum) and len(arguments) == 1:
            return (
                self.natively(function, *arguments)
                if is_concrete(arguments)
                else self.unknown("this enum member")
            )
        if isinstance(function, type) and is_record(function):
            return self._construct(function, arguments, named)
        if isinstance(function, Unknown):
            self.refuse(f"a call that depends on {function.why}")
        self.refuse(f"a call of {getattr(function, '__name__', 'this value')}")

    def _construct(self, cls: Any, arguments: tuple[Any, ...], named: dict[str, Any]) -> Record:
        names, signature = fields_of(cls), _signature(cls)
        given = signature.bind(*arguments, **named).arguments
        fields = {name: self.storable(given.get(name, signature.parameters[name].default)) for name in names}
        for name in (name for name in names if name not in given):
            factory = default_factories(cls).get(name)
            fields[name] = self.lift(fields[name]) if factory is None else self.call(self.lift(factory))
        return self.initialized(Record(cls, fields))

    def initialized(self, record: Record) -> Record:
        """Run a new record's checks. They can only raise, because assignments to attributes are refused."""
        for name in ("__attrs_post_init__", "__post_init__"):
            if hasattr(record.cls, name):
                self.call(self.attribute(record, name))
        return record

    def evolved(self, record: Any, /, **changes: Any) -> Any:
        """Return a record with other values in some fields."""
        if not isinstance(record, Record):
            return self.unknown("a copy of such a value", record)
        if not changes.keys() <= record.fields.keys():
            self.fail()
        return self.initialized(Record(record.cls, {**record.fields, **changes}))

    def is_instance(self, value: Any, classes: Any) -> Any:
        """Return ``isinstance(value, classes)``."""
        kind = kind_of(value)
        is_nominal = all(
            type(one) in (type, EnumType) for one in (classes if type(classes) is tuple else [classes])
        )
        if kind is None or not is_nominal or kind.__module__ == "collections.abc":
            return self.unknown("the type of such a value", value, classes)
        return issubclass(kind, classes)

    def _optional(self, value: Any, name: Any, default: list[Any] | None) -> Any:
        """Return ``hasattr(value, name)``, or with a list of one default, ``getattr``."""
        if type(name) is not str or not (isinstance(value, Record) or value is None):
            return self.unknown("an attribute of such a value", value, name)
        if not (isinstance(value, Record) and name in value.fields):
            if not any(name in vars(base) for base in (kind_of(value) or object).__mro__):
                return False if default is None else self.fail() if default[0] is _MISSING else default[0]
        elif default is None:
            return True
        hazards, found = self.hazards, None
        try:
            found = self.attribute(value, name)
        finally:
            if self.hazards > hazards:
                self.refuse(f"hasattr or getattr of .{name}, which may raise")
        return True if default is None else found

    # Syntax.

    def storable(self, value: Any) -> Any:
        """Refuse an iterator, which Python would evaluate later than the interpreter does."""
        return (
            self.refuse("an iterator that is stored; make a list of it")
            if isinstance(value, Stream)
            else value
        )

    def lookup_name(self, name: str, frame: Frame) -> Any:
        """Return the value of a variable."""
        scope: Frame | None = frame
        while scope is not None:
            if name in scope.names:
                return scope.names[name]
            scope = scope.parent
        function = frame.function
        if name in function.__code__.co_freevars and function.__closure__:
            return self.lift(function.__closure__[function.__code__.co_freevars.index(name)].cell_contents)
        found = function.__globals__.get(name, vars(builtins).get(name, _MISSING))
        if found is _MISSING or name.startswith("__"):
            self.refuse(f"the name {name}, which may be undefined")
        return self.lift(found)

    def define(self, definition: Definition, frame: Frame) -> Closure:
        """Return a nested function."""
        declared = definition.args
        pairs = [
            *zip(reversed(declared.posonlyargs + declared.args), reversed(declared.defaults), strict=False),
            *zip(declared.kwonlyargs, declared.kw_defaults, strict=True),
        ]
        return Closure(definition, frame, {k.arg: self.storable(self.value(v, frame)) for k, v in pairs if v})

    def value(self, node: ast.expr, frame: Frame) -> Any:
        """Return the value of an expression."""
        self.line = (frame.function.__code__.co_filename, node.lineno)
        self.spend(1)

        def of(part: ast.expr | None) -> Any:
            return None if part is None else self.value(part, frame)

        match node:
            case ast.Constant(constant):
                return self.lift(constant)
            case ast.Name(name):
                return self.lookup_name(name, frame)
            case ast.Attribute(ast.Call(ast.Name("super"), given), name) if (
                self.lookup_name("super", frame) is super
            ):
                cls, instance = (
                    map(of, given) if given else (self.lookup_name(n, frame) for n in ("__class__", "<self>"))
                )
                return self.attribute(instance, name, after=cls)
            case ast.Attribute(inner, name):
                return self.attribute(of(inner), name)
            case ast.JoinedStr(parts):
                made = ""
                for part in parts:
                    made = self.concatenated(made, of(part))
                return made
            case ast.FormattedValue(inner, conversion, form):
                found, _ = of(inner), of(form)
                return (
                    self.string(found)
                    if conversion == -1 and form is None
                    else self.unknown("a formatted value")
                )
            case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts):
                return self.collected(
                    getattr(builtins, type(node).__name__.lower()), self._spread(parts, frame)
                )
            case ast.Dict(keys, values):
                merged: Any = {}
                for key, part in zip(keys, values, strict=True):
                    pair = (self.storable(of(key)), self.storable(of(part)))
                    merged = self.merged(merged, pair[1] if key is None else self.mapping([pair]))
                return merged
            case ast.IfExp(test, then, otherwise):
                return of(then if self.truth(of(test)) else otherwise)
            case ast.UnaryOp(ast.Not(), inner):
                return not self.truth(of(inner))
            case ast.UnaryOp(ast.USub() | ast.UAdd() as sign, inner):
                return self.binary(ast.Sub if isinstance(sign, ast.USub) else ast.Add, 0, of(inner))
            case ast.BinOp(left, op, right):
                return self.binary(type(op), of(left), of(right))
            case ast.BoolOp(op, parts):
                for part in parts[:-1]:
                    if self.truth(found := of(part)) == isinstance(op, ast.Or):
                        return isinstance(op, ast.Or) if kind_of(found) is bool else found
                return of(parts[-1])
            case ast.Compare(first, ops, others):
                before, found = of(first), True
                for comparison, other in zip(ops, others, strict=True):
                    if not self.truth(found):
                        return False
                    found = self.compare(type(comparison), before, before := of(other))
                return found
            case ast.Subscript(inner, ast.Slice(lower, upper, step)):
                return self.subscript(of(inner), slice(of(lower), of(upper), of(step)))
            case ast.Subscript(inner, index):
                return self.subscript(of(inner), of(index))
            case ast.NamedExpr(target, inner):
                self.bind(target, found := of(inner), frame)
                return found
            case ast.Lambda():
                return self.define(node, frame)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                return self._comprehension(node, frame)
            case ast.Call():
                return self._call(node, frame)
        self.refuse(f"the expression `{ast.unparse(node)[:50]}`")

    def _spread(self, parts: list[ast.expr], frame: Frame, *, are_arguments: bool = False) -> Any:
        found = []
        for part in parts:
            value = self.value(part.value if isinstance(part, ast.Starred) else part, frame)
            found.append(
                self.items(value)
                if isinstance(part, ast.Starred)
                else [value if are_arguments else self.storable(value)]
            )
        return self.joined(found)

    def _call(self, node: ast.Call, frame: Frame) -> Any:
        function = self.value(node.func, frame)
        arguments, named = self._spread(node.args, frame, are_arguments=True), dict[str, Any]()
        for keyword in node.keywords:
            value = self.value(keyword.value, frame)
            if keyword.arg is None and type(value) is not dict:
                self.refuse("keyword arguments that are not known by name")
            named |= {keyword.arg: value} if keyword.arg else value
        self.line = (frame.function.__code__.co_filename, node.lineno)
        if type(arguments) is not list:
            self.refuse("a call with any number of arguments")
        if function is next and arguments and not isinstance(arguments[0], Stream):
            self.refuse("next() of an iterator that was made elsewhere")
        return self.call(function, *arguments, **named)

    def _comprehension(self, node: Any, frame: Frame) -> Any:
        mapped = self.lazily if isinstance(node, ast.GeneratorExp) else self.mapped
        leaked = [one.target.id for one in ast.walk(node) if isinstance(one, ast.NamedExpr)]
        frame.names |= {name: self.unknown(f"{name}, which a comprehension assigns") for name in leaked}

        def loop(clauses: list[ast.comprehension], outer: Frame) -> Any:
            if not clauses:
                if isinstance(node, ast.DictComp):
                    return [tuple(self.storable(self.value(part, outer)) for part in (node.key, node.value))]
                return [self.storable(self.value(node.elt, outer))]

            def each(one: Any) -> Any:
                inner = Frame(frame.function, None, outer)
                self.bind(clauses[0].target, one, inner)
                is_wanted = all(self.truth(self.value(test, inner)) for test in clauses[0].ifs)
                found = loop(clauses[1:], inner) if is_wanted else []
                # A function that outlives its iteration sees the values of a later one.
                inner.names = dict.fromkeys(inner.names, Unknown("a variable of a finished comprehension"))
                return found

            if clauses[0].is_async or (leaked and len(node.generators) > 1):
                self.refuse("this comprehension")
            return mapped(self.items(self.value(clauses[0].iter, outer)), each)

        items = loop(node.generators, frame)
        if isinstance(node, ast.GeneratorExp):
            return Stream(items, self.depth)
        if isinstance(node, ast.DictComp):
            return self.mapping(items)
        return self.collected(set if isinstance(node, ast.SetComp) else list, items)
