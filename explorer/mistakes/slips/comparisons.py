"""Finds the conditions in some functions that test for a string or a field which does not exist, from their source."""

import ast
import inspect
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from itertools import pairwise
from types import EllipsisType, FunctionType
from typing import Any, NamedTuple

from everyway.inspection.references import closure_of
from everyway.inspection.source import definition_of

from .expressions import DISPLAYS, UNRESOLVED
from .flows import CONVERSIONS, Expression, Flows, name_called, upstream
from .instrumentation import LOOKUP_METHODS, SET_METHODS
from .patterns import parts_of_match

_COLLECTIONS = (tuple, list, Set, Mapping)
_DECLARING = ("durable", "volatile")


class Comparison(NamedTuple):
    """A test of whether an expression has a string, as its value or among its items."""

    place: Expression
    operand: Expression
    text: str
    may_test_substring: bool = False


class Conditions:
    """The conditions of some functions.

    Args:
        flows: the data flow in the files of the functions.
        functions: the functions.
        classes: the classes of the objects that their methods run on.
    """

    def __init__(self, flows: Flows, functions: Iterable[FunctionType], classes: Collection[type]) -> None:
        self._flows, self._classes = flows, classes
        self._closures: dict[ast.AST | None, list[dict[str, Any]]] = defaultdict(list)
        for function in functions:
            self._closures[definition_of(function.__code__)].append(closure_of(function))
        self._nodes = [one for one in flows.nodes if _may_test(one.node) and self._is_included(one)]

    def class_patterns(self) -> Iterator[tuple[Expression, type]]:
        """Yield the class patterns, each with its class."""
        for statement in (one for one in self._nodes if isinstance(one.node, ast.Match)):
            for pattern, _ in parts_of_match(statement.node, statement.scope.names):
                if isinstance(pattern, ast.MatchClass):
                    values = self._constant_values(statement.part(pattern.cls))
                    yield from ((statement.part(pattern), cls) for cls in values if isinstance(cls, type))

    def comparisons(self) -> Iterator[Comparison]:
        """Yield the tests for constant strings."""
        for one in self._nodes:
            match one.node:
                case ast.Compare(first, operators, others):
                    for (left, right), operator in zip(pairwise([first, *others]), operators, strict=True):
                        yield from self._tests(one, left, operator, right)
                case ast.Match():
                    for pattern, subject in parts_of_match(one.node, one.scope.names):
                        if isinstance(pattern, ast.MatchValue):
                            yield from self._tests(one.part(pattern), subject, ast.Eq(), pattern.value)
                case ast.Call(ast.Attribute(owner, name), [key, *_]) if name in LOOKUP_METHODS:
                    yield from self._tests_for(one, key, owner, is_search=name == "count")
                case ast.Subscript(owner, key, ast.Load()):
                    yield from self._tests_for(one, key, owner)
                case ast.Call(ast.Attribute(left, name), [right]) if name in SET_METHODS:
                    yield from self._tests(one, left, ast.Eq(), right)
                case ast.BinOp(left, ast.BitAnd() | ast.Sub(), right):
                    yield from self._tests(one, left, ast.Eq(), right)

    def _tests(
        self, place: Expression, left: ast.expr, operator: ast.cmpop, right: ast.expr
    ) -> Iterator[Comparison]:
        is_membership = isinstance(operator, ast.In | ast.NotIn)
        is_order = isinstance(operator, ast.Lt | ast.LtE | ast.Gt | ast.GtE)
        if is_membership and isinstance(right, ast.Tuple | ast.List | ast.Set):
            for item in right.elts:
                yield from self._tests(place, left, ast.Eq(), item)
        elif not is_order and isinstance(left, ast.Tuple) and isinstance(right, ast.Tuple):
            for one, other in zip(left.elts, right.elts, strict=False):
                yield from self._tests(place, one, ast.Eq(), other)
        elif is_order:  # only sets are compared by their items
            for constant, operand in ((left, right), (right, left)):
                if self._may_be(place.part(constant), Set):
                    yield from self._tests_for(place, constant, operand)
        else:
            yield from self._tests_for(place, left, right, is_search=is_membership)
            if not is_membership or not self._may_be(place.part(right), str):
                yield from self._tests_for(place, right, left)

    def _tests_for(
        self, place: Expression, constant: ast.expr, operand: ast.expr, *, is_search: bool = False
    ) -> Iterator[Comparison]:
        """Yield a test for each string that one side has or holds. ``is_search`` is true if it looks in the other."""
        for source in upstream([place.part(constant)], self._exact_sources_and_items):
            for value in self._constant_values(source):
                items = value if isinstance(value, _COLLECTIONS) else [value]
                for text in sorted(one for one in items if type(one) is str):
                    may_be_text = is_search and not self._may_be(place.part(operand), _COLLECTIONS)
                    yield Comparison(place, place.part(operand), text, may_be_text)

    def _exact_sources_and_items(self, expression: Expression) -> list[Expression]:
        match expression.node:
            case ast.Tuple() | ast.List() | ast.Set() | ast.Starred() | ast.BinOp(_, ast.BitOr()):
                return self._flows.sources(expression)
            case ast.Subscript(_, ast.Constant(EllipsisType())):  # the variable of a loop
                return self._flows.sources(expression)
            case ast.Call(ast.Name(name)) if name in CONVERSIONS:
                return self._flows.sources(expression)
        return self._exact_sources(expression)

    def _exact_sources(self, expression: Expression) -> list[Expression]:
        """Return the sources that an expression passes on whole. Only these functions count as callers."""
        match expression.node:
            case ast.Name(name) if not self._constant_values(expression):
                owner = expression.scope.owner_of(name)
                arguments = filter(self._is_included, owner.arguments.get(name, ()))
                return [*owner.values.get(name, ()), *arguments]
            case ast.IfExp():
                return self._flows.sources(expression)
        return []

    def _constant_values(self, expression: Expression) -> list[Any]:
        """Return the values of a literal, a global name, a variable of a closure, or an attribute of a class."""
        values = [expression.constant()]
        match expression.node:
            case ast.Name(name):
                for scope in expression.scope.outwards():
                    values += [one[name] for one in self._closures.get(scope.node, ()) if name in one]
            case ast.Attribute(ast.Name("self"), name) if name not in self._flows.changed:
                values += [inspect.getattr_static(cls, name, UNRESOLVED) for cls in self._classes]
        return [one for one in values if one is not UNRESOLVED]

    def _may_be(self, expression: Expression, classes: type | tuple[type, ...]) -> bool:
        """Return whether the form of an expression, or of a value that it is assigned, shows one of these classes."""
        sources = upstream([expression], self._assigned)
        found = [type(value) for one in sources for value in self._constant_values(one)]
        return any(issubclass(cls, classes) for cls in (*found, *map(_class_created_by, sources)))

    def _assigned(self, expression: Expression) -> list[Expression]:
        match expression.node:
            case ast.Attribute(_, name):
                return [*self._flows.written.get(name, ()), *self._flows.sources(expression)]
            case ast.Call() if name_called(expression.node) in _DECLARING:
                return self._flows.sources(expression)
        return self._exact_sources(expression)

    def _is_included(self, expression: Expression) -> bool:
        return any(scope.node in self._closures for scope in expression.scope.outwards())


def _may_test(node: ast.AST) -> bool:
    return isinstance(node, ast.Compare | ast.Match | ast.Call | ast.Subscript | ast.BinOp)


def _class_created_by(expression: Expression) -> type:
    """Return the class of a display or of a constructor's result. A list stands for views and generators."""
    match expression.node:
        case ast.Call(ast.Attribute(_, "values" | "keys")) | ast.GeneratorExp():
            return list
        case ast.Call(function) if isinstance(cls := expression.part(function).constant(), type):
            return cls
    return DISPLAYS.get(type(expression.node), object)
