"""Judges each condition that a promise evaluated by the recorded values of its operands."""

import ast
from collections import Counter
from collections.abc import Iterator, Set
from enum import Enum
from itertools import pairwise
from typing import Any

from everyway.language.map import Map
from everyway.language.message import Envelope, Message
from everyway.language.model import Model
from everyway.language.node import Node
from everyway.language.variables import Cells
from everyway.language.world import World

from .expressions import UNRESOLVED
from .instrumentation import CLASS_METHODS, LOOKUP_METHODS, SET_METHODS, Record, Site
from .kinds import UNKNOWN, kind_of
from .mismatches import class_mismatch, value_mismatch
from .misspellings import misspelt_name
from .operands import Operand, Operands
from .stored import StoredValues
from .truth import truth_slip, truth_slip_in_items

Place = ast.expr | ast.pattern
_CONSUMING = ("next", "pop", "popleft", "popitem", "heappop")
_SIGNS = {ast.Lt: {-1}, ast.LtE: {-1, 0}, ast.Eq: {0}, ast.NotEq: {-1, 1}, ast.GtE: {0, 1}, ast.Gt: {1}}
"""The signs of the difference between two numbers for which each comparison is true."""


def slips_in(record: Record, stored: StoredValues) -> Iterator[tuple[str, Place, str]]:
    """Yield the file, the place and the description of each slip, except those within another slip."""
    reported: set[ast.AST] = set()
    for site in record.sites():
        for place, text in _Judge(site, record, stored).verdicts():
            if text and place not in reported:
                reported.update(ast.walk(place))
                yield site.file, place, text


class _Judge:
    """Judges one site. Its methods return what is wrong and what to write, or an empty string."""

    def __init__(self, site: Site, record: Record, stored: StoredValues) -> None:
        self._site, self._stored, self._operands = site, stored, Operands(record, site)

    def verdicts(self) -> Iterator[tuple[Place, str]]:
        node = self._site.node
        if isinstance(node, ast.Match):
            for pattern in (one for case in node.cases for one in _top_patterns(case.pattern)):
                yield (
                    pattern,
                    _because("never matches", self._pattern(self._operands.of(node.subject), pattern)),
                )
        elif self._site.is_truth_test:
            yield node, truth_slip(node, self._site.function, self._operands, self._stored)
        elif isinstance(node, ast.Compare):
            for (left, right), operator in zip(
                pairwise([node.left, *node.comparators]), node.ops, strict=True
            ):
                yield node, self._comparison(left, operator, right)
        else:
            yield node, self._operation(node)

    def _comparison(self, left: ast.expr, operator: ast.cmpop, right: ast.expr) -> str:
        operands = self._operands
        outcome = (
            "is always true" if isinstance(operator, (ast.NotEq, ast.IsNot, ast.NotIn)) else "is never true"
        )
        is_test_for_nan = operands.are_all(left, float)
        if ast.dump(left) == ast.dump(right) and not is_test_for_nan and not _consumes_items(left):
            return "compares a value with itself. Check the names on both sides"
        for read, written in ((left, right), (right, left)):
            if text := misspelt_name(
                getattr(read, "attr", ""), operands.owners(read), written, self._stored.system
            ):
                return text
        match left, operator, right:
            case ast.Call(ast.Name("len")), ast.GtE() | ast.Lt(), ast.Constant(0):
                return "never changes: a length is never negative. Compare with > 0 or == 0"
            case _, ast.In() | ast.NotIn(), _:
                return _because(outcome, self._membership(left, right))
            case _, ast.Is() | ast.IsNot(), _ if self._is_new(left) or self._is_new(right):
                return f"{outcome}: a new object is never identical to another one. Compare with == or !="
            case _, ast.Eq() | ast.NotEq() | ast.Is() | ast.IsNot(), _:
                if mismatch := (
                    self._key_for_value(right, operands.variable_behind(left))
                    or self._key_for_value(left, operands.variable_behind(right))
                    or value_mismatch(operands.of(left), operands.of(right), self._stored)
                ):
                    return f"{outcome}: {mismatch}"
        return self._overlap(left, right) if operands.are_all(right, Set) else ""

    def _is_new(self, node: ast.expr) -> bool:
        """Return whether an expression creates a collection, a message, or a similar object."""
        if isinstance(node, ast.Set | ast.List | ast.Dict):
            return True
        if not isinstance(node, ast.Call):
            return False
        cls = self._operands.resolve(node.func)
        if cls is frozenset:
            return any(map(self._is_new, node.args))
        return isinstance(cls, type) and kind_of(cls) is Message and "__new__" not in vars(cls)

    def _membership(self, item: ast.expr, collection: ast.expr) -> str:
        wanted, items = self._operands.of(item), self._operands.items_of(collection)
        return self._key_for_value(item, collection) or value_mismatch(wanted, items, self._stored)

    def _key_for_value(self, item: ast.expr, variable: ast.expr | None) -> str:
        """Judge a search among the keys of a variable, which never change, for one of its values."""
        if variable is None or not self._operands.are_all(variable, Cells):
            return ""
        wanted, views = self._operands.of(item), self._operands.of(variable).values
        if not wanted.is_constant or not wanted.values or wanted.values[0] in list(views[0]):
            return ""
        value = wanted.values[0]
        is_value = isinstance(value, str) and any(value in list(view.values()) for view in views)
        if is_value or kind_of(type(value)) not in {UNKNOWN, *(kind_of(type(key)) for key in views[0])}:
            return f"it looks among the keys. Write {ast.unparse(variable)}.values()"
        return ""

    def _overlap(self, left: ast.expr, right: ast.expr) -> str:
        if not self._operands.are_all(left, Set):
            return ""
        one, other = self._operands.items_of(left), self._operands.items_of(right)
        return _because(
            "never finds an item on both sides", value_mismatch(one, other, self._stored, is_part=True)
        )

    def _operation(self, node: ast.expr) -> str:
        match node:
            case ast.Call(ast.Name("isinstance"), [value, classes]):
                return _because("is never true", self._instance_test(value, classes))
            case ast.Call(ast.Name("any" | "all"), [items]):
                return truth_slip_in_items(items, self._operands)
            case ast.Call(ast.Attribute(owner, name), [given]) | ast.Call(
                ast.Attribute(owner, name), [], [ast.keyword(_, given)]
            ) if name in CLASS_METHODS and self._operands.are_all(owner, World):
                reasons = (_why_empty(name, cls) for cls in self._classes(given) if isinstance(cls, type))
                return _because("is always empty", next(filter(None, reasons), ""))
            case ast.Call(ast.Attribute(owner, name), [key, *_]) if name in LOOKUP_METHODS:
                return _because("never finds anything", self._membership(key, owner))
            case ast.Subscript(owner, key) if self._operands.are_all(owner, (Map, Counter)):
                return _because("never finds anything", self._membership(key, owner))
            case ast.Call(ast.Attribute(left, name), [right]) if name in SET_METHODS:
                return self._overlap(left, right)
            case ast.BinOp(left, _, right):
                return self._overlap(left, right)
            case ast.BoolOp(operator, values):
                is_or = isinstance(operator, ast.Or)
                return self._combination(values, is_or=is_or) or self._opposites(values, is_or=is_or)
        return ""

    def _classes(self, node: ast.expr) -> list[Any]:
        return [one for given in self._operands.of(node).values for one in _flattened(given)]

    def _instance_test(self, value: ast.expr, classes: ast.expr) -> str:
        operand, function = self._operands.of(value), self._site.function
        parameters = {one.arg for one in ast.walk(function.args) if isinstance(one, ast.arg)}
        is_branch = any(getattr(one, "test", None) is self._site.node for one in ast.walk(function))
        if is_branch and getattr(value, "id", "") in parameters and Envelope not in operand.kinds:
            return ""  # a helper that accepts several types
        return class_mismatch(operand, self._classes(classes))

    def _pattern(self, operand: Operand, pattern: ast.pattern) -> str:
        resolve = self._operands.resolve
        parts: list[tuple[list[Any], ast.pattern]] = []
        match pattern:
            case ast.MatchValue(constant) if (value := resolve(constant)) is not UNRESOLVED:
                return value_mismatch(operand, Operand.constant(value), self._stored)
            case ast.MatchClass(named, _, names, patterns) if isinstance(cls := resolve(named), type):
                if mismatch := class_mismatch(operand, [cls]):
                    return mismatch
                for name, inner in zip(names, patterns, strict=True):
                    parts.append(
                        ([getattr(one, name, None) for one in operand.values if isinstance(one, cls)], inner)
                    )
            case ast.MatchSequence(patterns) if not any(isinstance(one, ast.MatchStar) for one in patterns):
                rows = [one for one in operand.values if isinstance(one, tuple) and len(one) == len(patterns)]
                parts = [([row[at] for row in rows], inner) for at, inner in enumerate(patterns)]
        for values, inner in parts:
            if isinstance(inner, ast.MatchValue) and (value := resolve(inner.value)) is not UNRESOLVED:
                constant_part = Operand.constant(value)
                if mismatch := value_mismatch(Operand(values), constant_part, self._stored, is_part=True):
                    return mismatch
        return ""

    def _combination(self, values: list[ast.expr], *, is_or: bool) -> str:
        """Judge ``x != A or x != B``, ``x == A and x == B`` and ``x == A or B``."""
        resolve = self._operands.resolve
        compared: dict[str, Any] = {}
        for value in values:
            match value:
                case ast.Compare(left, [operator], [right]) if isinstance(
                    operator, (ast.NotEq, ast.IsNot) if is_or else (ast.Eq, ast.Is)
                ) and isinstance(constant := resolve(right), (Enum, str, int)):
                    if compared.setdefault(ast.dump(left), constant) != constant:
                        outcome, word = ("always", "and") if is_or else ("never", "or")
                        return f"is {outcome} true: no value equals both. Write '{word}'"
        match values:
            case [*_, ast.Compare(left, [ast.Eq() | ast.Is()], [right]), last] if is_or:
                member = resolve(last)
                if isinstance(member, Enum) and member and type(resolve(right)) is type(member):
                    return f"is always true. Write {ast.unparse(left)} in {ast.unparse(ast.Tuple([right, last]))}"
        return ""

    def _opposites(self, values: list[ast.expr], *, is_or: bool) -> str:
        """Judge ``p and not p``, ``n > 1 and n < 1``, and their counterparts with ``or``."""
        is_constant = False
        bounds: dict[tuple[str, str], list[tuple[set[int], int]]] = {}
        for value in values:
            match value:
                case ast.UnaryOp(ast.Not(), negated):
                    is_constant |= ast.dump(negated) in map(ast.dump, values)
                case ast.Compare(left, [operator], [right]) if type(
                    operator
                ) in _SIGNS and self._operands.are_all(left, int):
                    limit = getattr(right, "value", None)
                    other, limit = ("", limit) if type(limit) is int else (ast.dump(right), 0)
                    bounds.setdefault((ast.dump(left), other), []).append((_SIGNS[type(operator)], limit))
        for tests in bounds.values():
            points = [limit + offset for _, limit in tests for offset in (-0.5, 0, 0.5)]
            results = ({(at > limit) - (at < limit) in signs for signs, limit in tests} for at in points)
            is_constant |= all(is_or in one for one in results)
        outcome = "is always true: one part holds" if is_or else "is never true: one part fails"
        return f"{outcome} whenever the others do not. Check the names and operators" if is_constant else ""


def _consumes_items(node: ast.expr) -> bool:
    """Return whether an expression takes an item from an iterator or a collection, and so differs when repeated."""
    called = [part.func for part in ast.walk(node) if isinstance(part, ast.Call)]
    return any(ast.unparse(function).rpartition(".")[2] in _CONSUMING for function in called)


def _because(outcome: str, reason: str) -> str:
    return f"{outcome}: {reason}" if reason else ""


def _why_empty(method: str, cls: type) -> str:
    """Return why a world's ``nodes``, ``live`` or ``in_flight`` selects nothing of a class."""
    name = cls.__name__
    if method == "in_flight":
        if issubclass(cls, Node):
            return f"{name} is a class of nodes, not of messages. Write world.nodes({name}) for the nodes"
        if issubclass(cls, (Envelope, Model)):
            return f"{name} is not a class of messages. Write world.in_flight() for all envelopes"
    elif issubclass(cls, Message):
        return f"{name} is a class of messages, not of nodes. Write world.in_flight({name})"
    elif issubclass(cls, Model) or kind_of(cls) not in (
        Node,
        Message,
        UNKNOWN,
    ):  # others may be mixins of nodes
        return f"{name} is not a class of nodes. Write world.{method}() for nodes of any class"
    return ""


def _flattened(classes: Any) -> list[Any]:
    """Return the classes in a tuple or a union, as ``isinstance`` takes them."""
    parts = classes if isinstance(classes, tuple) else getattr(classes, "__args__", None)
    return [classes] if parts is None else [one for part in parts for one in _flattened(part)]


def _top_patterns(pattern: ast.pattern) -> list[ast.pattern]:
    if isinstance(pattern, ast.MatchAs) and pattern.pattern is not None:
        return _top_patterns(pattern.pattern)
    return pattern.patterns if isinstance(pattern, ast.MatchOr) else [pattern]
