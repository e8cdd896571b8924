"""Python's operators, the builtins that the prelude cannot define, and the conversion of the model's constants."""

from __future__ import annotations

import ast
import functools
import math
import operator
from collections.abc import Callable, ItemsView, KeysView
from enum import Enum, EnumType
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any

from attrs import evolve

from everyway.invariants import Broken, Property
from everyway.language import Map, Model
from everyway.support.naming import order_key

from . import prelude, terms, values
from .bags import Bags
from .classes import check_class, fields_of, is_record
from .prelude import METHODS
from .terms import INT, ZERO, Term
from .values import Bag, Growing, Record, Text, is_concrete, is_number, kind_of, listed, scalar, term_of

MAX_UNROLLED = 64
"""The most members of a constant range that are listed one by one."""
_NAMES = {ast.Add: "add", ast.Sub: "sub", ast.Mult: "mul", ast.Div: "truediv", ast.FloorDiv: "floordiv"}
_NAMES |= {ast.Mod: "mod", ast.Pow: "pow", ast.BitOr: "or", ast.BitAnd: "and", ast.BitXor: "xor"}
OPERATORS: dict[type, str] = {op: f"__{name}__" for op, name in _NAMES.items()}
_OPAQUE = (FunctionType, BuiltinFunctionType, ModuleType, Property)
_NEGATED: dict[type, type] = {ast.NotEq: ast.Eq, ast.IsNot: ast.Is, ast.NotIn: ast.In}


class Operators(Bags):
    """Evaluates operators."""

    call: Callable[..., Any]
    kind = staticmethod(kind_of)

    def lift(self, value: Any) -> Any:
        """Return a Python object as a symbolic value."""
        kind = type(value)
        if isinstance(value, (Enum, EnumType)):
            check_class(value if isinstance(value, type) else kind)
        if values.is_atom(value) or isinstance(value, _OPAQUE):
            return value if value == value else self.unknown("NaN")
        if value is prelude.kernel:
            return self
        if isinstance(value, Model):
            self.refuse("a protocol with fixed parameters, used inside the model")
        if kind in (tuple, list, set, frozenset):
            members = value if kind in (tuple, list) else sorted(value, key=order_key)
            return self.collected(kind, [self.lift(one) for one in members])
        if kind in (dict, Map):
            found = evolve(listed(map(self.lift, value.items())), kind=dict)
            return found if kind is dict else Bag(Map, found.generators, default=self.lift(value.default))
        if kind is range:
            return self.range(value.start, value.stop, value.step)
        if kind is MethodType:
            return functools.partial(self.call, self.lift(value.__func__), self.lift(value.__self__))
        if kind is type(functools.cache(len)):
            return self.lift(value.__wrapped__)
        if is_record(kind):
            return Record(kind, {name: self.lift(getattr(value, name)) for name in fields_of(kind)})
        return self.unknown(f"a value of the type {kind.__name__}")

    def natively(self, function: Callable[..., Any], /, *arguments: Any, **named: Any) -> Any:
        """Apply a pure function to concrete values."""
        try:
            result = function(*arguments, **named)
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            self.fail(type(error).__name__)
        return self.lift(result)

    def compare(self, op: type, a: Any, b: Any) -> Term:
        """Return the condition for a comparison operator."""
        if op in _NEGATED:
            return ~self.compare(_NEGATED[op], a, b)
        if op is ast.Eq:
            return self.equal(a, b)
        if op is ast.Is:
            kinds = {kind_of(a), kind_of(b)}
            is_unique = all(kind_of(one) is bool or getattr(one, "is_current", False) for one in (a, b))
            is_unique |= any(one is None or isinstance(one, (Enum, type)) for one in (a, b))
            same = terms.FALSE if len(kinds - {None}) > 1 else self.equal(a, b)
            return same if is_unique else same & self.maybe("'is' between such values", a, b)
        if op is ast.In and kind_of(b) is not None and issubclass(kind_of(b), (str, type)):
            if is_concrete(a, b):
                return self.formula(self.natively(operator.contains, b, a))
            return self.formula(self.unmodelled("this test"))
        if op is ast.In and kind_of(b) is ItemsView:
            return self.contains(self.members(b), a) | self.maybe("'in' with the items of a Map")
        if op is ast.In:
            return self.contains(self.members(b), a)
        a, b = (b, a) if op in (ast.Gt, ast.GtE) else (a, b)
        is_strict = op in (ast.Lt, ast.Gt)
        if a is None or b is None:
            self.fail("TypeError")
        if is_concrete(a, b):
            return self.formula(self.natively(operator.lt if is_strict else operator.le, a, b))
        if kind_of(a) in values.SETS and kind_of(b) in values.SETS:
            return self.is_subset(a, b) & ~self.is_subset(b, a) if is_strict else self.is_subset(a, b)
        return self.less(a, b) if is_strict else ~self.less(b, a)

    def grown(self, value: Growing, operation: str, operands: Any) -> values.Unknown:
        """Return a loop's variable after it is combined with more operands."""
        if value.operation not in ("", operation):
            return values.Unknown(value.why)
        return evolve(value, operation=operation, operands=self.joined([value.operands, operands]))

    def binary(self, name: str, a: Any, b: Any) -> Any:
        """Return the result of an operator with a name such as ``__add__``."""
        if isinstance(a, Growing) and name in ("__add__", "__or__"):
            return self.grown(a, name, [b])
        if is_concrete(a, b):
            return self.natively(getattr(operator, name), a, b)
        a, b = (int(self.truth(x)) if kind_of(x) is bool and not is_number(x) else x for x in (a, b))
        if is_number(a) and is_number(b):
            return self._arithmetic(name, term_of(a), term_of(b))
        if name == "__mod__" and type(a) is str and a.count("%") == 1 == a.count("%d") and kind_of(b) is int:
            return values.text(tuple(a.split("%d")), [b.term])
        if name == "__add__" and kind_of(a) is kind_of(b) is str:
            a, b = (Text((one,), ()) if type(one) is str else self.as_text(one) for one in (a, b))
            return values.text((*a.parts[:-1], a.parts[-1] + b.parts[0], *b.parts[1:]), [*a.holes, *b.holes])
        if ItemsView in (kind_of(a), kind_of(b)):
            return self.unmodelled("an operator on the items of a Map")
        if (a is None or b is None) and (is_number(a) or is_number(b)):
            self.fail("TypeError")
        if KeysView in (kind_of(a), kind_of(b)) and kind_of(a) in values.SETS:
            a = evolve(a, kind=set)
        if (kind_of(a := values.as_tuple(a)), name) in METHODS and kind_of(b) is not None:
            return self.call(METHODS[kind_of(a), name], a, b)
        return self.unmodelled("this operator", a, b)

    def _arithmetic(self, name: str, x: Term, y: Term) -> Any:
        if name in ("__add__", "__sub__"):
            return scalar(x + y if name == "__add__" else x - y)
        if name == "__mul__" and "const" in (x.op, y.op):
            return scalar(x.name * y if x.op == "const" else y.name * x)
        if name in ("__truediv__", "__floordiv__", "__mod__") and y.op == "const" and y.name > 0:
            whole = x // y.name
            exact = {"__floordiv__": whole, "__mod__": x - y.name * whole}
            return scalar(exact[name]) if name in exact else values.Ratio(x, y.name)
        if name == "__mod__" and self.holds(terms.within(x + y, 3 * y), asks=True):
            turns = self.holds(x < 0, asks=True) or -self.holds(x >= y, asks=True)
            return scalar(x + int(turns) * y)
        if name in ("__truediv__", "__floordiv__", "__mod__"):
            self.require(scalar(y), "ZeroDivisionError")
        return self.unmodelled("this power") if name == "__pow__" else self.unknown("this arithmetic")

    def subscript(self, value: Any, index: Any) -> Any:
        """Return ``value[index]``."""
        value, bounds = values.as_tuple(value), [index.start, index.stop] if isinstance(index, slice) else []
        if isinstance(value, Record) and "__getitem__" in value.fields:
            return value.fields["__getitem__"](index)
        if value is None:
            self.fail("TypeError")
        if value in (frozenset, set, tuple, list, dict, Map):  # such as frozenset[int]
            return value
        if type(value) in (str, tuple) and is_concrete(*([*bounds, index.step] if bounds else [index])):
            try:
                return value[index]
            except (IndexError, TypeError, ValueError) as error:
                self.fail(type(error).__name__)
        found = METHODS.get((kind_of(value), "slice" if bounds else "__getitem__"))
        if found is None or (bounds and index.step is not None):
            return self.unmodelled("this subscript", value)
        return self.call(found, value, *(bounds or [index]))

    def string(self, value: Any) -> Any:
        """Return ``str(value)``."""
        if type(value) in (str, int, bool, type(None)):
            return str(value)
        if kind_of(value) is int:
            return Text(("", ""), (value.term,))
        return value if kind_of(value) is str else self.unknown("a formatted value", value)

    def range(self, *bounds: Any) -> Any:
        """Return ``range(*bounds)``."""
        low, high, step = (0, *bounds, 1) if len(bounds) == 1 else (*bounds, 1)[:3]
        if not is_number(low) or not is_number(high) or type(step) is not int or not step:
            return self.unmodelled("this range", *bounds)
        if is_concrete(low, high) and not range(low, high, step)[MAX_UNROLLED:]:
            return evolve(listed(range(low, high, step)), kind=range)
        index, extent = self.variable(INT), step // abs(step) * (term_of(high) - term_of(low))
        extent = extent if abs(step) == 1 else (extent + abs(step) - 1) // abs(step)
        value = scalar(term_of(low) + step * index)
        members = values.Generator((index,), terms.within(index, extent), value, index)
        return Bag(range, (members,), term_of(self.select(scalar(extent < ZERO), 0, scalar(extent))))

    def rounded(self, how: Any, value: Any) -> Any:
        """Return the result of ``int``, ``math.floor`` or ``math.ceil``."""
        if is_concrete(value) or is_number(value):
            return self.natively(how, value) if is_concrete(value) else scalar(term_of(value))
        if not isinstance(value, values.Ratio):
            return self.unmodelled(f"{how.__name__}() of such a value", value)
        is_up = how is math.ceil or (how is int and self.holds(value.term < 0, asks=True))
        return scalar((value.term + (value.divisor - 1) * is_up) // value.divisor)

    def decides(self, condition: Any) -> bool:
        """Like ``truth``, but ask z3 first, for a condition that the path probably settles."""
        return self.holds(self.formula(condition), asks=True)

    def select(self, condition: Any, a: Any, b: Any) -> Any:
        """Return ``a if condition else b``, if possible without a branch."""
        if kind_of(a) is None or kind_of(b) is None:
            return self.unknown("", a, b)
        test = self.formula(condition)
        is_open = not (test.doubt or self.is_implied(test) or self.is_implied(~test))
        if not is_open or kind_of(a) is not int or kind_of(b) is not int:
            return a if self.decides(condition) else b
        return scalar(terms.ite(test, term_of(a), term_of(b)))

    def sort(self, bag: Bag, keys: Any, reverse: Any) -> Any:
        """Return a sorted list; in any order, unless it has constants only."""
        plain = [one.value for one in bag.generators if not one.variables and one.guard is terms.TRUE]
        if keys is None and len(plain) == len(bag.generators) and is_concrete(*plain, reverse):
            return self.natively(sorted, plain, reverse=reverse)
        return self.shuffled(bag)

    def broken(self, reason: Any, nodes: Any = ()) -> Record:
        """Return ``broken(reason, nodes)``."""
        return Record(Broken, dict.fromkeys(("reason", "nodes"), self.unknown("a reason")))

    def as_bool(self, value: Any = False) -> Any:
        """Return ``bool(value)``."""
        return scalar(self.formula(value))

    def type_of(self, value: Any) -> Any:
        """Return ``type(value)``."""
        is_known = kind_of(value) is not None and kind_of(value).__module__ != "collections.abc"
        return kind_of(value) if is_known else self.unknown("the type of such a value", value)

    def is_instance(self, value: Any, classes: Any) -> Any:
        """Return ``isinstance(value, classes)``."""
        is_nominal = {*map(type, classes if type(classes) is tuple else [classes])} <= {type, EnumType}
        kind = self.type_of(value)
        is_known = is_nominal and isinstance(kind, type)
        return issubclass(kind, classes) if is_known else self.unknown("such a class", kind, classes)
