"""Python's operators, and the conversion of the model's constants to symbolic values."""

from __future__ import annotations

import ast
import functools
import operator
from collections import Counter
from collections.abc import Callable
from enum import Enum
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any

from attrs import evolve

from everyway.invariants import Property
from everyway.language import Map, Model
from everyway.support.naming import order_key

from . import terms
from .bags import Bags
from .comparisons import all_known, as_tuple
from .source import check_enum, fields_of, is_record
from .terms import BOOL, FALSE, TRUE, ZERO
from .values import (
    MAPS,
    SEQUENCES,
    SETS,
    Bag,
    Count,
    Facade,
    Generator,
    Growing,
    Native,
    Ratio,
    Record,
    Scalar,
    Text,
    Unknown,
    is_atom,
    is_concrete,
    is_number,
    kind_of,
    scalar,
    text,
)

MAX_UNROLLED = 64
"""The most members of a constant range or repetition that are listed one by one."""
_BINARY: dict[type, Any] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
    ast.Pow: operator.pow,
    ast.BitOr: operator.or_,
    ast.BitAnd: operator.and_,
    ast.BitXor: operator.xor,
}
_NEGATED: dict[type, type] = {ast.NotEq: ast.Eq, ast.IsNot: ast.Is, ast.NotIn: ast.In}


class Operators(Bags):
    """Evaluates operators."""

    def call(self, function: Any, /, *arguments: Any, **named: Any) -> Any:
        """Return the result of a call."""
        raise NotImplementedError

    def lift(self, value: Any) -> Any:
        """Return a Python object as a symbolic value."""
        kind = type(value)
        if isinstance(value, Enum):
            check_enum(kind)
        if is_atom(value) or isinstance(value, (FunctionType, BuiltinFunctionType, ModuleType, Property)):
            return value
        if isinstance(value, Model):
            self.refuse("a protocol with fixed parameters, used inside the model")
        if kind in SEQUENCES:
            return kind(map(self.lift, value))
        if kind in (set, frozenset):
            return self.collected(kind, [self.lift(one) for one in sorted(value, key=order_key)])
        if kind in MAPS:
            found = self.mapping([self.lift(pair) for pair in value.items()])
            return found if kind is dict else self.as_map(found, self.lift(value.default))
        if kind is range:
            return self.call(range, value.start, value.stop, value.step)
        if kind is type(functools.cache(len)):
            return self.lift(value.__wrapped__)
        if is_record(kind):
            return Record(kind, {name: self.lift(getattr(value, name)) for name in fields_of(kind)})
        return self.unknown(f"a value of the type {kind.__name__}")

    def bound(self, function: Any, /, *first: Any) -> Native:
        """Return a function with its first arguments filled in."""
        name = getattr(function, "__name__", "function")
        return Native(lambda *more, **named: self.call(function, *first, *more, **named), name)

    def natively(self, function: Callable[..., Any], /, *arguments: Any, **named: Any) -> Any:
        """Apply a pure builtin to concrete values."""
        try:
            result = function(*arguments, **named)
        except (ArithmeticError, LookupError, TypeError, ValueError):
            self.fail()
        return self.lift(result)

    def string(self, value: Any) -> Any:
        """Return ``str(value)``."""
        if type(value) in (str, int, bool, type(None)):
            return str(value)
        if kind_of(value) is int and (number := self.exact_number(value)) is not None:
            return text(("", ""), [number])
        return self.as_text(value) if kind_of(value) is str else self.unknown("a formatted value", value)

    def concatenated(self, a: Any, b: Any) -> Any:
        """Return the concatenation of two strings."""
        if isinstance(a, Unknown) or isinstance(b, Unknown):
            return self.unknown("", a, b)
        a, b = (Text((one,), ()) if type(one) is str else self.as_text(one) for one in (a, b))
        return text((*a.parts[:-1], a.parts[-1] + b.parts[0], *b.parts[1:]), [*a.holes, *b.holes])

    def compare(self, op: type, a: Any, b: Any) -> Any:
        """Return the result of a comparison operator."""
        if op in _NEGATED:
            found = self.compare(_NEGATED[op], a, b)
            return found if isinstance(found, Unknown) else scalar(terms.negate(self.formula(found) or FALSE))
        if op is ast.Is:
            return self._is(a, b)
        if op is ast.In:
            if is_concrete([a, b]):
                return self.natively(operator.contains, b, a)
            return self.unknown("this test") if is_atom(b) or isinstance(b, Facade) else self.has(b, a)
        a, b = (b, a) if op in (ast.Gt, ast.GtE) else (a, b)
        is_strict = op in (ast.Lt, ast.Gt)
        if op is not ast.Eq and is_concrete([a, b]):
            return self.natively(operator.lt if is_strict else operator.le, a, b)
        if op is not ast.Eq and kind_of(a) in SETS and kind_of(b) in SETS:
            back = self.is_subset(b, a) if is_strict else FALSE
            return self.boolean(all_known([self.is_subset(a, b), back and terms.negate(back)]))
        relation = self.equal if op is ast.Eq else self.less if is_strict else self._at_most
        if (found := relation(a, b)) is None and is_number(a) and is_number(b):
            found = relation(scalar(self.number(a)), scalar(self.number(b)))
        return self.boolean(found, a, b)

    def _at_most(self, a: Any, b: Any) -> Any:
        greater = self.less(b, a)
        return greater and terms.negate(greater)

    def _is(self, a: Any, b: Any) -> Any:
        first, second = kind_of(a), kind_of(b)
        if first is not None and second is not None and first is not second:
            return False
        if first is second is bool or all(isinstance(one, Record) and one.is_current for one in (a, b)):
            return self.boolean(self.equal(a, b))
        is_unique = [one is None or isinstance(one, (Enum, type)) for one in (a, b)]
        if any(is_unique) and not isinstance(a, Unknown) and not isinstance(b, Unknown):
            return a is b if (first and second) or a is None or b is None else self.unknown("this 'is'")
        return self.unknown("'is' between such values", a, b)

    def grown(self, value: Growing, operation: str, addition: Any) -> Growing:
        """Return a loop's variable with one more addition."""
        return evolve(value, additions=(*value.additions, (operation, addition)))

    def binary(self, op: type, a: Any, b: Any) -> Any:
        """Return the result of an arithmetic or set operator."""
        if isinstance(a, Growing) and op in (ast.Add, ast.BitOr):
            return self.grown(a, "+" if op is ast.Add else "|", b)
        if op in _BINARY and is_atom(a) and is_atom(b):
            return self.natively(_BINARY[op], a, b)
        a, b = as_tuple(a), as_tuple(b)
        if is_number(a) and is_number(b):
            return self._arithmetic(op, a, b)
        kinds = [kind_of(one.upper if isinstance(one, Unknown) and one.upper else one) for one in (a, b)]
        kind, is_known = kinds[0], not isinstance(a, Unknown) and not isinstance(b, Unknown)
        if op is ast.Add and kinds == [str, str]:
            return self.concatenated(a, b)
        if op is ast.Add and kind and all(one in SEQUENCES for one in kinds):
            return self.collected(kind, self.joined([self.items(a), self.items(b)]))
        if op is ast.Mult and kind and is_known and kind in SEQUENCES and is_number(b):
            return self.collected(kind, self._repeated(self.items(a), b))
        if op is ast.BitOr and kinds == [dict, dict]:
            return self.merged(a, b)
        if kind and is_known and {*kinds} <= {*SETS} and op in (ast.BitOr, ast.BitAnd, ast.Sub, ast.BitXor):
            return self.set_operation(op, a, b, kind if {*kinds} <= {set, frozenset} else set)
        return self.unknown("this operator", a, b)

    def set_operation(self, op: type, a: Any, b: Any, kind: type) -> Any:
        """Return the union, intersection, difference or symmetric difference of two collections."""
        if op is ast.BitXor:
            a, b = self.set_operation(ast.Sub, a, b, kind), self.set_operation(ast.Sub, b, a, kind)
        a, b = self.members(a), self.members(b)
        if op in (ast.BitOr, ast.BitXor):
            return self.collected(kind, self.joined([a, b]))
        source = a if isinstance(a, Unknown) else Bag(list, self.generators(a))
        kept = self.mapped(source, lambda one: [one] * (self.truth(self.has(b, one)) == (op is ast.BitAnd)))
        return self.collected(kind, kept)

    def _repeated(self, items: Any, times: Any) -> Any:
        if type(items) is list and isinstance(times, int) and times <= MAX_UNROLLED:
            return items * times
        if type(items) is not list or len(items) != 1:
            return self.unknown("this repetition")
        return self.mapped(self.range(ZERO, self.number(times)), lambda _: items)

    def _arithmetic(self, op: type, a: Any, b: Any) -> Any:
        if op is ast.Add and Count in (type(a), type(b)) and None not in (sides := [_units(a), _units(b)]):
            total = Count(sides[0] + sides[1])
            # A count without a term is a new arbitrary number at each use, so len(xs) + 1 is given one at once.
            if not any(type(one) is int and one for one in (a, b)) or self.exact_number(total) is not None:
                return total
        x, y = self.number(a), self.number(b)
        if op in (ast.Add, ast.Sub):
            return scalar(terms.add(x, y) if op is ast.Add else terms.subtract(x, y))
        if op is ast.Mult and "const" in (x.op, y.op):
            return scalar(terms.combine((x.name, y) if x.op == "const" else (y.name, x)))
        if op in (ast.Div, ast.FloorDiv, ast.Mod) and y.op == "const" and y.name > 0:
            whole = terms.divide(x, y.name)
            rest = terms.combine((1, x), (-y.name, whole))
            return Ratio(x, y.name) if op is ast.Div else scalar(whole if op is ast.FloorDiv else rest)
        if op is ast.Mod and self.decides(terms.within(terms.subtract(ZERO, y), x, terms.add(y, y))):
            if self.decides(terms.less(x, ZERO)):
                return scalar(terms.add(x, y))
            return scalar(x if self.decides(terms.less(x, y)) else terms.subtract(x, y))
        return self.unknown("arithmetic that is not linear")

    def subscript(self, value: Any, index: Any) -> Any:
        """Return ``value[index]``."""
        value = as_tuple(value)
        kind = kind_of(value)
        parts = [index.start, index.stop, index.step] if isinstance(index, slice) else [index]
        if isinstance(value, Facade) and "__getitem__" in value.members:
            return value.members["__getitem__"].call(index)
        if value in (frozenset, set, tuple, list, dict, Map):  # such as frozenset[int]
            return value
        if kind in (str, *SEQUENCES) and type(value) is kind and is_concrete(parts):
            try:
                return value[index]
            except (IndexError, TypeError, ValueError):
                self.fail()
        if kind in (*MAPS, Counter) or (isinstance(value, Unknown) and kind_of(value.upper) in MAPS):
            has_default = kind in (Map, Counter)
            return self.lookup(value, index, lambda: value.default if has_default else self.fail())
        if kind not in (*SEQUENCES, range):
            return self.unknown("this subscript", value)
        if not isinstance(index, slice):
            return self.at(value, index)
        if kind is None or kind is range or index.step is not None:
            return self.unknown("this slice")
        return self.collected(kind, self.sliced(value, index.start, index.stop))


def _units(value: Any) -> Any:
    """Return generators with as many members as a number says, or None."""
    if isinstance(value, Count):
        return value.generators if value.term is None else None
    if isinstance(value, Scalar):
        return (Generator((), value.term, None),) if value.term.sort == BOOL else None
    return (Generator((), TRUE, None),) * value if 0 <= value <= 2 else None
