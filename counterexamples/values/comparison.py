"""Finds the conditions that decided a predicate's result and their values, as pytest does for a failed ``assert``.

The predicate is called once more, the expression that it returned is taken apart, and its operands are evaluated
again. Predicates are pure, so this is safe.
"""

import ast
import inspect
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from enum import Enum
from functools import partial
from typing import Any

from attrs import evolve, frozen

from everyway.inspection.type_hints import signature_of
from everyway.invariants.quantified import Quantified
from everyway.language.node import Node
from everyway.language.shared import State
from everyway.language.world import World
from everyway.support.naming import enumerated, truncate

from .expressions import (
    MAX_SOURCE_CHARS,
    contrast,
    format_in_full,
    format_operand,
    format_source,
    format_value,
    shorten_value,
)
from .invocation import decide
from .scope import Origin, Scope, same_state

MAX_CALL_DEPTH = 4
"""The maximum depth to which helper functions are followed."""
MAX_REPEATED_CHARS = 32
"""If the operands of a condition are longer in total, their values are put in their places instead of being listed."""
MAX_ITEMS = 8
_REDUCERS = (len, sum, min, max)
"""Functions whose argument is shown beside their result."""
_ORDERINGS = (ast.Lt, ast.LtE, ast.Gt, ast.GtE)
_OPPOSITES = (
    (ast.Eq, ast.NotEq),
    (ast.Lt, ast.GtE),
    (ast.Gt, ast.LtE),
    (ast.Is, ast.IsNot),
    (ast.In, ast.NotIn),
)
_NEGATIONS: dict[type[ast.cmpop], type[ast.cmpop]] = {
    one: other for pair in _OPPOSITES for one, other in (pair, pair[::-1])
}
_OPAQUE_MODULES = ("everyway.language", "everyway.code", "collections")
"""Modules whose functions are not followed."""


@frozen
class Operand:
    """A value that a predicate compared."""

    source: str
    value: str
    origin: Origin | None
    """Returns its value in another state; None for a constant."""
    items: str = ""
    """For a sum or a similar function: the items of its argument."""
    whole: Operand | None = None
    """For a slice: the sequence that it is taken from."""

    def __str__(self) -> str:
        if (self.source, self.value) in (("in_flight()", "()"), ("list(in_flight())", "()")):
            return "no message is in flight"
        return f"{self.source} = {shorten_value(self.value)}" + (f" ({self.items})" if self.items else "")

    @property
    def brief(self) -> str:
        """Its text for a headline, without a long list of items."""
        return str(self if len(self.items) <= MAX_REPEATED_CHARS else evolve(self, items=""))


@frozen
class Condition:
    """A condition that is not made of other conditions."""

    text: str
    """E.g. "new == last failed: new = 0, last = 1"."""
    operands: tuple[Operand, ...]
    has_failed: bool = False
    """Whether it is a comparison that is false, or belongs to an alternative of a false ``or`` that is no premise."""


@frozen
class Comparison:
    """The conditions that decided a predicate's result."""

    conditions: tuple[Condition, ...] = ()
    guards: tuple[Condition, ...] = ()
    """The conditions of the ``if`` statements around them."""


def compare(predicate: Any, arguments: Sequence[Any], later: Sequence[Any] = ()) -> Comparison:
    """Return why a predicate has its result; an empty comparison if it cannot be analysed.

    Args:
        predicate: the predicate.
        arguments: a state, or the two states of a step with the action between them.
        later: states in which the predicate has the same result. Conditions that explain all of them are preferred,
            and then those that explain the last one.
    """
    origins: list[Origin | None] = [same_state if place != 1 else None for place in range(len(arguments))]
    try:
        if isinstance(predicate, Quantified):
            part = next(part for part in predicate.parts(arguments[0]) if not _holds(part, arguments[0]))
            predicate, arguments = part.relation, [arguments[0][name] for name in part.names]
            origins = [None] * len(arguments)
        return _Analysis(later).call(predicate, list(zip(arguments, origins, strict=True)), {})
    except Exception:  # the verdict is already confirmed, and must be reported even without this detail
        return Comparison()


def _holds(part: Callable[[World], Any], world: World) -> bool:
    try:
        return part(world) is True
    except AssertionError:
        return False


_Argument = tuple[Any, Origin | None]


@frozen(eq=False, repr=False)
class _Analysis:
    """Takes apart the expressions of one function."""

    later: Sequence[Any]
    depth: int = 0
    definitions: Mapping[str, ast.expr] = {}

    def call(
        self, function: Any, arguments: Sequence[_Argument], named: Mapping[str, _Argument]
    ) -> Comparison:
        """Return the comparison that decides a call."""
        if isinstance(function, partial):
            given = {name: (value, None) for name, value in function.keywords.items()}
            return self.call(
                function.func, [*((one, None) for one in function.args), *arguments], given | dict(named)
            )
        if inspect.ismethod(function):
            return self.call(function.__func__, [(function.__self__, None), *arguments], named)
        function = inspect.unwrap(function)
        if not inspect.isfunction(function) or (function.__module__ or "").startswith(_OPAQUE_MODULES):
            return Comparison()
        signature = signature_of(function)
        if any(
            one.kind not in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY)
            for one in signature.parameters.values()
        ):
            return Comparison()
        bound = signature.bind(*arguments, **named).arguments
        decision = decide(
            function,
            {name: value for name, (value, _) in bound.items()},
            {name: origin for name, (_, origin) in bound.items() if origin},
        )
        if decision is None:
            return Comparison()
        inner = evolve(self, depth=self.depth + 1, definitions=decision.definitions)
        guards = (one for guard in decision.guards for one in inner.conditions(guard, decision.scope))
        return Comparison(inner.conditions(decision.expression, decision.scope), tuple(guards))

    def conditions(self, expression: ast.expr, scope: Scope) -> tuple[Condition, ...]:
        """Return the innermost conditions that decide the truth value of an expression."""
        value = scope.evaluate(expression)
        is_true = bool(value)
        found: tuple[Condition, ...] = ()
        match expression:
            case ast.UnaryOp(op=ast.Not(), operand=inner) | ast.Call(func=ast.Name(id="bool"), args=[inner]):
                return self.conditions(inner, scope)
            case ast.IfExp(test=test, body=body, orelse=orelse):
                branch = body if scope.evaluate(test) else orelse
                return self.conditions(test if isinstance(branch, ast.Constant) else branch, scope)
            case ast.Name(id=name) if isinstance(value, bool) and name in self.definitions:
                if scope.evaluate(self.definitions[name]) is value:
                    found = self.conditions(self.definitions[name], scope)
            case ast.BoolOp(op=ast.Or(), values=values) if not is_true:
                found = self._alternatives(values, scope)
            case ast.BoolOp(op=op, values=values):
                found = self._deciding([(one, scope) for one in values], is_true, isinstance(op, ast.Or))
            case ast.Call(
                func=ast.Name(id="all" | "any" as name), args=[ast.GeneratorExp() | ast.ListComp() as loop]
            ):
                parts = [(loop.elt, one) for one in scope.iterations(loop.generators)]
                found = self._deciding(parts, is_true, name == "any")
            case ast.Call(func=ast.Name(id="all" | "any" as name), args=[ast.List() | ast.Tuple() as items]):
                found = self._deciding([(one, scope) for one in items.elts], is_true, name == "any")
            case ast.Call() | ast.Attribute() if self.depth < MAX_CALL_DEPTH and isinstance(value, bool):
                found = self._helper(expression, scope).conditions
        return found or _condition(expression, scope, is_true)

    def _deciding(
        self, parts: Sequence[tuple[ast.expr, Scope]], is_true: bool, is_disjunction: bool
    ) -> tuple[Condition, ...]:
        """Return the conditions of the parts that decide a conjunction or a disjunction."""
        if is_disjunction == is_true:  # one part suffices
            deciding = [part for part in parts if _has_truth(partial(part[1].evaluate, part[0]), is_true)]
            lasting = (part for part in deciding if _lasts(*part, is_true, self.later))
            final = (part for part in deciding if _lasts(*part, is_true, self.later[-1:]))
            parts = [next(lasting, None) or next(final, deciding[0])]
        found = tuple(one for part in parts for one in self.conditions(*part))
        return tuple(one for one in found if one.operands) or found

    def _alternatives(self, parts: Sequence[ast.expr], scope: Scope) -> tuple[Condition, ...]:
        """Return the conditions of a false ``or``. In ``not a or b``, ``a`` is a premise and has not failed."""
        found = [
            one if isinstance(part, ast.UnaryOp) else evolve(one, has_failed=True)
            for part in parts
            for one in self.conditions(part, scope)
        ]
        return tuple([one for one in found if one.operands] or found)

    def _helper(self, expression: ast.Call | ast.Attribute, scope: Scope) -> Comparison:
        """Follow a call of a function, or a read of a property."""

        def argument(one: ast.expr) -> _Argument:
            return scope.evaluate(one), scope.origin(one)

        if isinstance(expression, ast.Attribute):
            member = getattr(type(scope.evaluate(expression.value)), expression.attr, None)
            return self.call(getattr(member, "fget", None), [argument(expression.value)], {})
        if any(isinstance(one, ast.Starred) for one in expression.args):
            return Comparison()
        function, arguments = scope.evaluate(expression.func), [argument(one) for one in expression.args]
        if inspect.ismethod(function) and isinstance(expression.func, ast.Attribute):
            receiver = function.__self__, scope.origin(expression.func.value)
            function, arguments = function.__func__, [receiver, *arguments]
        return self.call(
            function, arguments, {one.arg: argument(one.value) for one in expression.keywords if one.arg}
        )


def _lasts(expression: ast.expr, scope: Scope, is_true: bool, states: Sequence[Any]) -> bool:
    origin = scope.origin(expression)
    return origin is None or all(_has_truth(partial(origin, state), is_true) for state in states)


def _has_truth(evaluate: Callable[[], Any], is_true: bool) -> bool:
    try:
        return bool(evaluate()) == is_true
    except Exception:  # an earlier part guards this one, as in ``x is not None and x > 0``
        return False


def _condition(expression: ast.expr, scope: Scope, is_true: bool) -> tuple[Condition, ...]:
    """Return a condition that cannot be taken apart further, with its operands; nothing for a constant."""
    sides: list[ast.expr] = []
    match expression:
        case ast.Compare(left=left, comparators=comparators):
            sides = [left, *comparators]
        case ast.Call(func=func, args=args) if isinstance(scope.evaluate(expression), bool):
            sides = [func.value, *args] if isinstance(func, ast.Attribute) else args
    operands = tuple({one.source: one for side in sides for one in _operands(side, scope)}.values())
    if not operands and not isinstance(expression, ast.Compare):
        operands = tuple(_operands(expression, scope))
        return (Condition(", ".join(one.brief for one in operands), operands),) if operands else ()
    source, values = format_source(expression, scope), ", ".join(one.brief for one in operands)
    match expression:
        case ast.Compare() if exact := _contrast_sides(expression, scope):
            values = exact
        case ast.Compare(ops=[ast.Eq() | ast.Is()]) if is_true and len(operands) == 1:
            return (Condition(values, operands),)
        case ast.Compare(ops=[ast.NotEq() | ast.IsNot()]) if not is_true and len(operands) == 1:
            return (Condition(values, operands, has_failed=True),)
        case ast.Compare(ops=ops) if sum(len(one.source) for one in operands) > MAX_REPEATED_CHARS:
            first, *others = (_with_values(side, scope) for side in sides)
            actual = ops if is_true else _negated(ops, [scope.evaluate(side) for side in sides])
            values = ast.unparse(ast.Compare(first, actual, others)) if actual else values
    outcome = f"{source} {'is true' if is_true else 'failed'}"
    return (Condition(f"{outcome}: {values}" if values else outcome, operands, not is_true),)


def _negated(operators: Sequence[ast.cmpop], values: Sequence[Any]) -> list[ast.cmpop]:
    """Return the operator that does hold between the values of a failed comparison; nothing if there is none."""
    kind = type(operators[0])
    is_partial_order = kind in _ORDERINGS and not all(
        isinstance(one, (int, float, str, tuple)) for one in values
    )
    return [] if len(operators) > 1 or is_partial_order else [_NEGATIONS[kind]()]


def _contrast_sides(comparison: ast.Compare, scope: Scope) -> str:
    """Return a comparison with exact values, if their usual texts would mislead; otherwise nothing.

    They mislead if different values look the same, or if strings that look like numbers are ordered.
    """
    if len(comparison.ops) > 1:
        return ""
    left, right = scope.evaluate(comparison.left), scope.evaluate(comparison.comparators[0])
    texts = None
    if isinstance(comparison.ops[0], _ORDERINGS) and (_needs_quotes(left) or _needs_quotes(right)):
        texts = contrast(left, right) or (format_operand(left), format_operand(right))
    elif not isinstance(comparison.ops[0], (ast.In, ast.NotIn)):
        texts = contrast(left, right)
    elif isinstance(right, Collection) and not isinstance(right, (str, bytes, range)) and left not in right:
        similar = next(filter(None, (contrast(left, item) for item in right)), None)
        texts = similar and (similar[0], f"({similar[1]}{', …' * (len(right) > 1)})")
    return ast.unparse(ast.Compare(ast.Name(texts[0]), comparison.ops, [ast.Name(texts[1])])) if texts else ""


def _needs_quotes(value: Any) -> bool:
    return format_in_full(value, quotes_literals=True) != format_in_full(value)


def _with_values(expression: ast.expr, scope: Scope) -> ast.expr:
    """Return an arithmetic expression with each operand replaced by its value."""
    if isinstance(expression, ast.BinOp):
        return ast.BinOp(
            _with_values(expression.left, scope), expression.op, _with_values(expression.right, scope)
        )
    return ast.Name(format_operand(scope.evaluate(expression)))


def _reduced_items(argument: ast.expr, scope: Scope, *, is_sum: bool) -> list[str]:
    """Return the items that ``sum`` or a similar function got. For a sum that counts, return what it counted."""
    reduced = scope.evaluate(argument)
    if isinstance(reduced, Mapping):
        return [format_value(reduced)]
    items = list(reduced)
    match argument:
        case ast.GeneratorExp(term, [loop]) | ast.ListComp(term, [loop]) if is_sum:
            is_count = ast.unparse(term) == "1" or all(isinstance(item, bool) for item in items)
            if is_count and isinstance(loop.target, ast.Name):
                counted = (inner for inner in scope.iterations([loop]) if inner.evaluate(term))
                items = [inner.values[loop.target.id] for inner in counted]
                if entries := _name_entries(loop.iter, items, scope):
                    return entries
    return sorted(map(format_value, items))


def _name_entries(iterable: ast.expr, counted: Sequence[Any], scope: Scope) -> list[str]:
    """Return the counted items of ``pc.values()`` as ``pc[a]`` and so on; nothing for any other iterable."""
    match iterable:
        case ast.Call(func=ast.Attribute(value=owner, attr="values"), args=[]):
            mapping = scope.evaluate(owner)
            if isinstance(mapping, Mapping) and not any(isinstance(item, Node) for item in counted):
                name = format_source(owner, scope)
                return sorted(f"{name}[{format_value(key)}]" for key in mapping if mapping[key] in counted)
    return []


def _operands(expression: ast.expr, scope: Scope) -> Iterator[Operand]:
    """Yield an expression's value, and the values that it is computed from. Literals and nodes are left out."""
    if isinstance(expression, (ast.Tuple, ast.List, ast.Set)):
        for element in expression.elts:
            yield from _operands(element.value if isinstance(element, ast.Starred) else element, scope)
        return
    if isinstance(expression, ast.Starred) or not any(
        isinstance(one, ast.Name) for one in ast.walk(expression)
    ):
        return
    value, origin = scope.evaluate(expression), scope.origin(expression)
    is_named_constant = origin is None and (isinstance(value, Enum) or callable(value))
    if is_named_constant or isinstance(value, (Node, World, State, Iterator)):
        return
    operand = Operand(format_source(expression, scope), format_in_full(value), origin)
    parts: list[ast.expr] = []
    match expression:
        case ast.BinOp(left=left, right=right):
            parts = [left, right]
        case ast.Subscript(value=whole, slice=ast.Slice()):
            operand = evolve(operand, whole=next(_operands(whole, scope), None))
        case ast.Call(func=func, args=[argument]) if scope.evaluate(func) in _REDUCERS:
            items = _reduced_items(argument, scope, is_sum=scope.evaluate(func) is sum)
            more = [f"{len(items) - MAX_ITEMS} more"] if len(items) > MAX_ITEMS else []
            if "query(" not in operand.source and items != [
                operand.value
            ]:  # rows are listed with their query
                operand = evolve(
                    operand, items=truncate(enumerated(items[:MAX_ITEMS] + more), MAX_SOURCE_CHARS)
                )
        case ast.Call(func=ast.Name(id="abs" | "min" | "max"), args=args):
            parts = args
    if operand.source != operand.value:
        yield operand
    for part in parts:
        yield from _operands(part, scope)
