"""Expressions and assignment targets. Operands are evaluated in Python's order, since any of them may branch."""

import ast
import builtins
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from everyway.inspection.lazy_imports import resolve_lazy_import
from everyway.proofs.protocols.trusted.values import (
    MAPS,
    Bag,
    Unbound,
    Value,
    expect,
    kind_of,
    listed,
    scalar,
)

from . import prelude
from .bags import Items
from .frames import SELF, Closure, Definition, Frame
from .objects import Objects
from .operators import OPERATORS
from .source import locals_of

_PURE_METHODS = {*dir(str), *(name for _, name in prelude.METHODS)}
"""The methods that are taken to change nothing when they are called on an unknown value."""
_DISPLAYS: dict[type, type] = {ast.Tuple: tuple, ast.List: list, ast.Set: set}
_COMPREHENSIONS: dict[type, type] = {ast.ListComp: list, ast.SetComp: set, ast.GeneratorExp: Iterator}
_OWN_MODULES = ("everyway.language", "everyway.proofs")
Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


class Groups:
    """The kind of a bag of the keys and members that ``setdefault(key, default())`` has added to an empty dict."""


class Expressions:
    """Evaluates expressions."""

    def __init__(self, objects: Objects) -> None:
        self.paths, self._objects = objects.paths, objects
        self._comparisons, self._bags, self._operators = objects.comparisons, objects.bags, objects.operators

    def visit(self, node: ast.expr | ast.stmt, frame: Frame) -> None:
        """Count a node's evaluation, and note its line if it is in the model."""
        self.paths.spend(1)
        if not frame.function.__module__.startswith(_OWN_MODULES):
            self.paths.visit(frame.function.__code__, node)

    def value(self, node: ast.expr | None, frame: Frame) -> Value:
        """Return the value of an expression, or None if there is none."""
        if node is None:
            return None
        enclosing_line = self.paths.line
        self.visit(node, frame)
        result = self._evaluate(node, frame)
        self.paths.line = enclosing_line  # the operation that uses the value may begin on an earlier line
        return result

    def _evaluate(self, node: ast.expr, frame: Frame) -> Value:
        evaluate = partial(self.value, frame=frame)
        match node:
            case ast.Name(name):
                return self.lookup(name, frame)
            case ast.Call():
                return self._call(node, frame)
            case ast.Constant(constant):
                return self._objects.lift(constant)
            case ast.Attribute():
                return self._attribute(node, frame)
            case ast.Compare():
                return self._comparison(node, frame)
            case ast.BoolOp():
                return self._short_circuit(node, frame)
            case ast.IfExp(test, then, otherwise):
                return evaluate(then if self.is_true(test, frame) else otherwise)
            case ast.UnaryOp(ast.Not(), operand):
                return scalar(~self._comparisons.formula(evaluate(operand)))
            case ast.UnaryOp(ast.USub(), operand):
                return self._operators.binary("__sub__", 0, evaluate(operand))
            case ast.UnaryOp(ast.UAdd(), operand):
                return self._operators.binary("__add__", 0, evaluate(operand))
            case ast.BinOp(left, op, right) if type(op) in OPERATORS:
                return self._operators.binary(OPERATORS[type(op)], evaluate(left), evaluate(right))
            case ast.JoinedStr(parts):
                return self._joined_string(parts, frame)
            case ast.FormattedValue():
                return self._formatted(node, frame)
            case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts):
                return self._bags.collected(
                    _DISPLAYS[type(node)], self._spread(parts, frame, are_stored=True)
                )
            case ast.Dict(keys, parts):
                return self._dict(zip(keys, parts, strict=True), frame)
            case ast.Subscript(container, index):
                return self._operators.subscript(evaluate(container), evaluate(index))
            case ast.Slice(lower, upper, step):
                return slice(evaluate(lower), evaluate(upper), evaluate(step))
            case ast.NamedExpr(target, assigned):
                result = evaluate(assigned)
                self.bind(target, result, frame)
                return result
            case ast.Lambda():
                return self.define(node, frame)
            case ast.DictComp(key, ast.expr() as item):
                pair = ast.copy_location(ast.Tuple([key, item], ast.Load()), node)
                return self._bags.mapping(self._comprehension(node, pair, frame))
            case ast.ListComp(item) | ast.SetComp(item) | ast.GeneratorExp(item):
                return self._bags.collected(
                    _COMPREHENSIONS[type(node)], self._comprehension(node, item, frame)
                )
        self.paths.refuse(f"the expression `{ast.unparse(node)[:50]}`")

    def is_true(self, node: ast.expr, frame: Frame) -> bool:
        """Return whether an expression is true, on one path each."""
        return self._comparisons.truth(self.value(node, frame))

    def _stored(self, node: ast.expr, frame: Frame) -> Value:
        return self._objects.storable(self.value(node, frame))

    # Names.

    def lookup(self, name: str, frame: Frame) -> Value:
        """Return the value of a variable."""
        scope = frame
        while name not in scope.names and scope.parent is not None:
            if scope.definition is not None and name in locals_of(scope.definition):
                self.paths.fail("UnboundLocalError")
            scope = scope.parent
        if name not in scope.names:
            return self._outside(name, scope)
        value = scope.names[name]
        if isinstance(value, Unbound):
            return self.paths.unmodelled("", value)
        if isinstance(value, Bag) and value.kind is Groups:
            return self._objects.call(prelude.grouped, value.as_kind(list), value.default)
        return value

    def _outside(self, name: str, frame: Frame) -> Value:
        """Return the value of a closure variable, a global or a builtin. A pure model never changes these."""
        function = frame.function
        cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        if name in cells:
            return self._objects.lift(cells[name].cell_contents)
        space = function.__globals__ if name in function.__globals__ else vars(builtins)
        if name not in space or name.startswith("__"):
            self.paths.refuse(f"the name {name}")
        resolve_lazy_import(space, name)
        return self._objects.lift(space[name])

    def bind(self, target: ast.expr, value: Value, frame: Frame) -> None:
        """Assign a value to a name, or unpack it."""
        if isinstance(target, ast.Name):
            frame.names[target.id] = self._objects.storable(value)
        elif isinstance(target, (ast.Tuple, ast.List)):
            self._unpack(target.elts, self._bags.collected(tuple, value), frame)
        else:
            self.paths.refuse(f"an assignment to {ast.unparse(target)}")

    def _unpack(self, targets: Sequence[ast.expr], items: Value, frame: Frame) -> None:
        has_star = any(isinstance(target, ast.Starred) for target in targets)
        test, needed = (ast.GtE, len(targets) - 1) if has_star else (ast.Eq, len(targets))
        fits = self._operators.compare(test, self._bags.size(items), needed)
        self._comparisons.require(scalar(fits), "ValueError")
        is_after_star = False
        for index, target in enumerate(targets):
            from_the_end = index - len(targets)
            if isinstance(target, ast.Starred):
                is_after_star = True
                rest = self._operators.subscript(items, slice(index, from_the_end + 1 or None))
                self.bind(target.value, self._bags.collected(list, rest), frame)
            else:
                self.bind(
                    target, self._operators.subscript(items, from_the_end if is_after_star else index), frame
                )

    def define(self, definition: Definition, frame: Frame) -> Closure:
        """Return a nested function."""
        parameters = definition.args
        positional = parameters.posonlyargs + parameters.args
        defaults: list[tuple[ast.arg, ast.expr | None]] = []
        defaults += zip(reversed(positional), reversed(parameters.defaults), strict=False)
        defaults += zip(parameters.kwonlyargs, parameters.kw_defaults, strict=True)
        evaluated = {
            parameter.arg: self._stored(default, frame) for parameter, default in defaults if default
        }
        return Closure(definition, frame, evaluated)

    def _attribute(self, node: ast.Attribute, frame: Frame) -> Value:
        match node.value:
            case ast.Call(ast.Name("super") as callee, arguments) if self.value(callee, frame) is super:
                if arguments:
                    cls, instance = (self.value(argument, frame) for argument in arguments)
                else:
                    cls, instance = self.lookup("__class__", frame), self.lookup(SELF, frame)
                return self._objects.attribute(instance, node.attr, after=cls)
        return self._objects.attribute(self.value(node.value, frame), node.attr)

    # Operators and strings.

    def _comparison(self, node: ast.Compare, frame: Frame) -> Value:
        """Evaluate a chain such as ``a < b <= c``. The last link stays a formula, and needs no branch."""
        left = self.value(node.left, frame)
        result: Value = True
        for op, operand in zip(node.ops, node.comparators, strict=True):
            if not self._comparisons.truth(result):
                return False
            right = self.value(operand, frame)
            result = scalar(self._operators.compare(type(op), left, right))
            left = right
        return result

    def _short_circuit(self, node: ast.BoolOp, frame: Frame) -> Value:
        stops_at = isinstance(node.op, ast.Or)
        *firsts, last = node.values
        for operand in firsts:
            result = self.value(operand, frame)
            if self._comparisons.truth(result) == stops_at:
                return stops_at if kind_of(result) is bool else result
        return self.value(last, frame)

    def _joined_string(self, parts: Sequence[ast.expr], frame: Frame) -> Value:
        result: Value = ""
        for part in parts:
            more = self.value(part, frame)
            if kind_of(result) is None or kind_of(more) is None:
                result = self.paths.unknown("", result, more, of_type=str)
            else:
                result = self._operators.binary("__add__", result, more)
        return result

    def _formatted(self, node: ast.FormattedValue, frame: Frame) -> Value:
        value = self.value(node.value, frame)
        specification = self.value(node.format_spec, frame)
        formatting = self._objects.formatting
        if node.conversion == ord("s"):
            value = formatting.string(value)
        elif node.conversion != -1:  # !r, or !a, which escapes more characters
            value = self.paths.unknown("a formatted value", formatting.represented(value), of_type=str)
        return formatting.formatted(value, "" if specification is None else specification)

    # Collections and calls.

    def _spread(self, parts: Sequence[ast.expr], frame: Frame, *, are_stored: bool) -> Bag:
        """Return the list of some expressions, of which those with a star stand for their items."""
        pieces: list[Items] = []
        for part in parts:
            if isinstance(part, ast.Starred):
                pieces.append(self._bags.items(self.value(part.value, frame)))
            else:
                pieces.append([self._stored(part, frame) if are_stored else self.value(part, frame)])
        return self._bags.joined(pieces)

    def _dict(self, entries: Iterable[tuple[ast.expr | None, ast.expr]], frame: Frame) -> Bag:
        """Return the dict of some keys and values. Without a key, the value has two stars."""
        result = listed([], dict)
        for key, part in entries:
            if key is None:
                spread = self._stored(part, frame)
                if kind_of(spread) not in MAPS:  # dict() would also take a list of pairs
                    self.paths.may_raise(spread)
                more = expect(Bag, self._objects.call(dict, spread))
            else:
                more = listed([(self._stored(key, frame), self._stored(part, frame))], dict)
            result = self._bags.merged(result, more)
        return result

    def _call(self, node: ast.Call, frame: Frame) -> Value:
        function = self._callee(node.func, frame)
        arguments = self._spread(node.args, frame, are_stored=False).fixed
        keywords = [(_name_of(keyword), keyword.value) for keyword in node.keywords]
        if function is dict and arguments == []:
            return self._dict(keywords, frame)
        named = self._dict(keywords, frame).fixed if keywords else []
        self.visit(node, frame)  # the arguments may have been on other lines
        if arguments is None or named is None or any(type(name) is not str for name, _ in named):
            self.paths.refuse("a call with any number of arguments")
        return self._objects.call(function, *arguments, **dict(named))

    def _callee(self, node: ast.expr, frame: Frame) -> Value:
        """Like ``value``, but a pure method of an unknown value can be called, unlike any other unknown function."""
        match node:
            case ast.Attribute(inner, name) if name in _PURE_METHODS and "super(" not in ast.unparse(inner):
                owner = self.value(inner, frame)
                if kind_of(owner) is None:
                    return partial(self._objects.pure_method, owner, name)
                return self._objects.attribute(owner, name)
        return self.value(node, frame)

    def _comprehension(self, node: Comprehension, item: ast.expr, frame: Frame) -> Bag:
        # An assignment expression binds its name outside the comprehension, to its last value, which is not tracked.
        leaked = [part.target.id for part in ast.walk(node) if isinstance(part, ast.NamedExpr)]
        for name in leaked:
            frame.names[name] = Unbound(self.paths.located(f"{name}, which a comprehension assigns"))
        if leaked and len(node.generators) > 1:
            self.paths.refuse("an assignment in a nested comprehension")
        return self._clauses(node.generators, item, frame, is_lazy=isinstance(node, ast.GeneratorExp))

    def _clauses(
        self, clauses: Sequence[ast.comprehension], item: ast.expr, outer: Frame, *, is_lazy: bool
    ) -> Bag:
        """Return the list of items that some ``for`` clauses give."""
        clause, *rest = clauses

        def items_for(member: Any) -> Items:
            inner = outer.inner()
            self.bind(clause.target, member, inner)
            items: Items
            if not all(self.is_true(test, inner) for test in clause.ifs):
                items = []
            elif rest:
                items = self._clauses(rest, item, inner, is_lazy=is_lazy)
            else:
                items = [self._stored(item, inner)]
            # A lambda among the items would see the values of a later iteration.
            outlived = self.paths.unknown("a variable that a closure outlives")
            inner.names.update(dict.fromkeys(inner.names, outlived))
            return items

        return self._bags.mapped(self._bags.items(self.value(clause.iter, outer)), items_for, is_lazy=is_lazy)


def _name_of(keyword: ast.keyword) -> ast.expr | None:
    return None if keyword.arg is None else ast.copy_location(ast.Constant(keyword.arg), keyword)
