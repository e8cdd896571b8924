"""Python's operators, and the builtins that the prelude cannot define."""

import ast
import itertools
import math
import operator
from abc import ABCMeta
from collections import Counter
from collections.abc import Callable, Hashable, ItemsView, KeysView
from enum import Enum, EnumType
from typing import Any, Protocol

from attrs import evolve

from everyway.language import Map
from everyway.proofs.protocols.trusted import terms, values
from everyway.proofs.protocols.trusted.paths import Paths
from everyway.proofs.protocols.trusted.terms import FALSE, INT, ZERO, Term
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Growing,
    Ratio,
    Record,
    Text,
    Unknown,
    Value,
    expect,
    is_concrete,
    is_number,
    kind_of,
    listed,
    scalar,
    term_of,
)

from . import prelude
from .bags import Bags, Items
from .comparisons import Comparisons
from .hashing import check_hashable
from .node_names import NodeNames
from .prelude import METHODS

MAX_UNROLLED = 64
"""The most members of a constant range that are listed one by one."""
OPERATORS: dict[type, str] = {
    ast.Add: "__add__",
    ast.Sub: "__sub__",
    ast.Mult: "__mul__",
    ast.Div: "__truediv__",
    ast.FloorDiv: "__floordiv__",
    ast.Mod: "__mod__",
    ast.Pow: "__pow__",
    ast.BitOr: "__or__",
    ast.BitAnd: "__and__",
    ast.BitXor: "__xor__",
}
_DIVISIONS = ("__truediv__", "__floordiv__", "__mod__")
_TOTAL_ON_INTEGERS = ("__add__", "__sub__", "__mul__", "__or__", "__and__", "__xor__")
"""The operators that give an integer for any two integers, and never raise."""
_RIGHT_OPERANDS: dict[type, tuple[type, ...]] = {
    list: (list,),
    tuple: (tuple,),
    set: values.SETS,
    frozenset: values.SETS,
    dict: (dict, Counter),
}
"""What a collection can be combined with by an operator other than ``*``."""
_HASHING_CONTAINERS = (*values.SETS, dict, Counter)
_NEGATED: dict[type, type] = {ast.NotEq: ast.Eq, ast.IsNot: ast.Is, ast.NotIn: ast.In}
_ORDERINGS: dict[type, Callable[[Any, Any], Any]] = {
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}
_ORDINARY_METACLASSES = (type, EnumType, ABCMeta)
_GENERIC_TYPES = (frozenset, set, tuple, list, dict, Map)


class Calls(Protocol):
    """What operators need of the interpreter."""

    def call(self, function: Value, /, *arguments: Value, **named: Value) -> Value:
        """Return the result of a call."""

    def natively(self, function: Callable[..., Any], /, *arguments: Any, **named: Any) -> Value:
        """Apply a pure function to concrete values."""


class Operators:
    """Evaluates operators. With concrete operands Python itself does the work."""

    def __init__(
        self, paths: Paths, names: NodeNames, comparisons: Comparisons, bags: Bags, calls: Calls
    ) -> None:
        self.paths, self._names, self._calls = paths, names, calls
        self._comparisons, self._bags = comparisons, bags

    # Comparisons.

    def compare(self, op: type, a: Value, b: Value) -> Term:
        """Return the condition for a comparison operator, given by its class in ``ast``."""
        if op in _NEGATED:
            return ~self.compare(_NEGATED[op], a, b)
        if op is ast.Eq:
            return self._comparisons.equal(a, b)
        if op is ast.Is:
            return self._is_identical(a, b)
        if op is ast.In:
            return self._is_in(a, b)
        if is_concrete(a, b):  # an enum may define each operator in its own way
            return self._comparisons.formula(self._calls.natively(_ORDERINGS[op], a, b))
        if op in (ast.Gt, ast.GtE):
            a, b = b, a
        return self._precedes(a, b, is_strict=op in (ast.Lt, ast.Gt))

    def _is_identical(self, a: Value, b: Value) -> Term:
        """Return the condition for ``a is b``. Identical values are equal, but only some equal values are identical."""
        kinds = {kind_of(a), kind_of(b)} - {None}
        is_equal = FALSE if len(kinds) > 1 else self._comparisons.equal(a, b)
        is_singleton = any(value is None or isinstance(value, (Enum, type)) for value in (a, b))
        are_unique = all(kind_of(value) is bool or getattr(value, "is_current", False) for value in (a, b))
        if is_singleton or are_unique:
            return is_equal
        return is_equal & self.paths.maybe("'is' between such values", a, b)

    def _is_in(self, member: Value, container: Value) -> Term:
        kind = kind_of(container)
        if kind is not None and issubclass(kind, (str, type)):  # a substring, or a member of an enum
            if is_concrete(member, container):
                return self._comparisons.formula(self._calls.natively(operator.contains, container, member))
            return self._comparisons.formula(self.paths.unmodelled("this test"))
        if kind in _HASHING_CONTAINERS:
            check_hashable(self.paths, member)
        is_member = self._comparisons.contains(self._bags.members(container), member)
        if kind is not ItemsView:
            return is_member
        if type(member) is not tuple or len(member) != 2:  # it is unpacked
            self.paths.may_raise(member)
        return is_member | self.paths.maybe("'in' with the items of a Map")

    def _precedes(self, a: Value, b: Value, *, is_strict: bool) -> Term:
        comparisons = self._comparisons
        if a is None or b is None:
            self.paths.fail("TypeError")
        if isinstance(a, Bag) and isinstance(b, Bag) and a.kind in values.SETS and b.kind in values.SETS:
            is_subset = comparisons.is_subset(a, b)
            return is_subset & ~comparisons.is_subset(b, a) if is_strict else is_subset
        # "a <= b" is "not b < a" only in a total order, but for any other order the answer is maybe.
        return comparisons.less(a, b) if is_strict else ~comparisons.less(b, a)

    # Binary operators.

    def grown(self, value: Growing, operation: str, operands: Items) -> Unknown:
        """Return a loop's variable after it is combined with more operands. Mixed operations are not summarized.

        Whether the operation raises is left to ``Loops``, which evaluates it again with the variable's value.
        """
        if value.operation not in ("", operation):
            return Unknown(value.why)
        return evolve(value, operation=operation, operands=self._bags.joined([value.operands, operands]))

    def binary(self, name: str, a: Value, b: Value) -> Value:
        """Return the result of an operator with a name such as ``__add__``."""
        if isinstance(a, Growing) and name in ("__add__", "__or__"):
            return self.grown(a, name, [b])
        if is_concrete(a, b):
            return self._calls.natively(getattr(operator, name), a, b)
        a, b = self._with_term(a), self._with_term(b)
        if is_number(a) and is_number(b):
            return self._arithmetic(name, term_of(a), term_of(b))
        if name == "__mod__" and type(a) is str and a.count("%") == 1 == a.count("%d") and kind_of(b) is int:
            return values.text(tuple(a.split("%d")), [term_of(b)])
        if name == "__add__" and kind_of(a) is str and kind_of(b) is str:
            return self._concatenated(self._as_text(a), self._as_text(b))
        if (a is None or b is None) and (is_number(a) or is_number(b)):
            self.paths.fail("TypeError")
        if values.are_integers(a, b):
            is_safe_division = name in ("__floordiv__", "__mod__") and type(b) is int and b != 0
            if name in _TOTAL_ON_INTEGERS or is_safe_division:
                return self.paths.unknown("this operator", a, b, of_type=int)
        if name == "__add__" and values.are_strings(a, b):
            return self.paths.unknown("this operator", a, b, of_type=str)
        return self._on_collections(name, a, b)

    def _with_term(self, value: Value) -> Value:
        """Return a truth value that has a ``maybe`` as 0 and as 1, on one path each, since integers have none."""
        if kind_of(value) is bool and not is_number(value):
            return int(self._comparisons.truth(value))
        return value

    def _as_text(self, string: Value) -> Text:
        return Text((string,), ()) if type(string) is str else expect(Text, self._names.as_text(string))

    def _concatenated(self, a: Text, b: Text) -> Value:
        joined = values.text((*a.parts[:-1], a.parts[-1] + b.parts[0], *b.parts[1:]), [*a.holes, *b.holes])
        return self.paths.unknown(joined.why, of_type=str) if isinstance(joined, Unknown) else joined

    def _on_collections(self, name: str, a: Value, b: Value) -> Value:
        kinds = kind_of(a), kind_of(b)
        if ItemsView in kinds:
            return self.paths.unmodelled("an operator on the items of a Map")
        if KeysView in kinds and isinstance(a, Bag) and a.kind in values.SETS:  # the result is then a set
            a = a.as_kind(set)
        a, b = values.as_tuple(a), values.as_tuple(b)
        method = METHODS.get((kind_of(a), name))
        accepted = (int, bool) if name == "__mul__" else _RIGHT_OPERANDS.get(kind_of(a), ())
        if method is None or kind_of(b) not in accepted:
            return self.paths.unmodelled("this operator", a, b)
        return self._calls.call(method, a, b)

    def _arithmetic(self, name: str, x: Term, y: Term) -> Value:
        """Return the result of an operator on integers; an arbitrary one unless it is linear."""
        if name == "__add__":
            return scalar(x + y)
        if name == "__sub__":
            return scalar(x - y)
        if name == "__mul__" and "const" in (x.op, y.op):
            return scalar(x.name * y if x.op == "const" else y.name * x)
        if name in _DIVISIONS:
            return self._divided(name, x, y)
        if name == "__pow__":
            return self.paths.unmodelled("this power")
        return self.paths.unknown("this arithmetic", of_type=int)

    def _divided(self, name: str, x: Term, y: Term) -> Value:
        if y.op == "const" and y.name > 0:
            if name == "__truediv__":
                return Ratio(x, y.name)
            quotient = x // y.name
            return scalar(quotient if name == "__floordiv__" else x - y.name * quotient)
        # The neighbours in a ring, such as (k + 1) % n. If -y <= x < 2 * y, then y is positive.
        if name == "__mod__" and self.paths.holds(terms.within(x + y, 3 * y), asks=True):
            if self.paths.holds(x < 0, asks=True):
                return scalar(x + y)
            return scalar(x - y if self.paths.holds(x >= y, asks=True) else x)
        self._comparisons.require(scalar(y), "ZeroDivisionError")
        return self.paths.unknown("this arithmetic", of_type=Hashable if name == "__truediv__" else int)

    def subscript(self, value: Value, index: Value) -> Value:
        """Return ``value[index]``."""
        value = values.as_tuple(value)
        if isinstance(value, Record) and "__getitem__" in value.fields:  # the world
            return self._calls.call(value.fields["__getitem__"], index)
        if value is None:
            self.paths.fail("TypeError")
        if value in _GENERIC_TYPES:  # such as frozenset[int]
            return value
        parts = (index.start, index.stop, index.step) if isinstance(index, slice) else (index,)
        if (type(value) is str or type(value) is tuple) and is_concrete(*parts):
            return self._item(value, index)
        method = METHODS.get((kind_of(value), "slice" if isinstance(index, slice) else "__getitem__"))
        if method is None or (isinstance(index, slice) and index.step is not None):
            return self.paths.unmodelled("this subscript", value, index)
        return self._calls.call(method, value, *parts[:2])

    def _item(self, sequence: Any, index: Any) -> Value:
        try:
            item: Value = sequence[index]
        except (IndexError, TypeError, ValueError) as error:
            self.paths.fail(type(error).__name__)
        return item

    # Builtins.

    def check_integer(self, value: Value) -> None:
        """Note that the current line may raise, unless a value is certainly an integer."""
        if not values.are_integers(value):
            self.paths.may_raise(value)

    def range(self, *bounds: Value) -> Value:
        """Return ``range(*bounds)``."""
        start, stop, step = (0, *bounds, 1) if len(bounds) == 1 else (*bounds, 1)[:3]
        if not is_number(start) or not is_number(stop) or type(step) is not int or step == 0:
            return self.paths.unmodelled("this range", *bounds)
        if isinstance(start, int) and isinstance(stop, int) and not range(start, stop, step)[MAX_UNROLLED:]:
            return listed(range(start, stop, step), range)
        index = self.paths.variable(INT)
        distance = term_of(stop) - term_of(start) if step > 0 else term_of(start) - term_of(stop)
        count = distance if abs(step) == 1 else (distance + abs(step) - 1) // abs(step)  # it may be negative
        members = values.Generator(
            (index,), terms.within(index, count), scalar(term_of(start) + step * index), index
        )
        length = self.select(scalar(count < ZERO), 0, scalar(count))
        return Bag(range, (members,), term_of(length))

    def rounded(self, how: Any, value: Value) -> Value:
        """Return the result of ``int``, ``math.floor`` or ``math.ceil``."""
        if is_concrete(value):
            return self._calls.natively(how, value)
        if is_number(value):
            return scalar(term_of(value))
        if not isinstance(value, Ratio):
            return self.paths.unmodelled(f"{how.__name__}() of such a value", value)
        rounds_up = how is math.ceil or (how is int and self.paths.holds(value.term < 0, asks=True))
        dividend = value.term + (value.divisor - 1) if rounds_up else value.term
        return scalar(dividend // value.divisor)

    def select(self, condition: Value, a: Value, b: Value) -> Value:
        """Return ``a if condition else b``; for integers if possible without a branch."""
        if kind_of(a) is None or kind_of(b) is None:
            return self.paths.unknown("", a, b, of_type=values.common_type(a, b))
        test = self._comparisons.formula(condition)
        is_open = not test.doubt and not self.paths.is_implied(test) and not self.paths.is_implied(~test)
        if is_open and kind_of(a) is int and kind_of(b) is int:
            return scalar(terms.ite(test, term_of(a), term_of(b)))
        return a if self._comparisons.decides(condition) else b

    def sort(self, bag: Bag, keys: Value, reverse: Value) -> Value:
        """Return a sorted list; in any order, unless it has only constants and no keys."""
        members = [source.value for source in bag.generators]
        is_constant = all(source.is_certain for source in bag.generators) and is_concrete(*members, reverse)
        if is_constant and keys is None:
            return self._calls.natively(sorted, members, reverse=reverse)
        self.check_integer(reverse)
        compared = bag if keys is None else self._bags.members(keys)
        for first, second in itertools.combinations_with_replacement(compared.generators, 2):
            self._comparisons.less(first.value, second.value)  # this notes a comparison that may raise
        return self._bags.shuffled(bag)

    def arbitrary_sum(self, summands: Value) -> Value:
        """Return any value in place of the sum of a collection."""
        members = [source.value for source in self._bags.members(summands).generators]
        if values.are_integers(*members):
            return self.paths.unknown("a sum of many numbers", of_type=int)
        return self.paths.unmodelled("a sum of many numbers", *members)

    def as_bool(self, value: Value = False) -> Value:
        """Return ``bool(value)``."""
        return scalar(self._comparisons.formula(value))

    def type_of(self, value: Value) -> Value:
        """Return ``type(value)``."""
        kind: type | None = kind_of(value)
        if kind is None or kind.__module__ in ("collections.abc", prelude.__name__):  # these stand for others
            return self.paths.unknown("the type of such a value", value, of_type=Hashable)
        return kind

    def is_instance(self, value: Value, classes: Any) -> Value:
        """Return ``isinstance(value, classes)``. A metaclass may test instances in its own way, which is not read."""
        options = classes if type(classes) is tuple else (classes,)
        kind = self.type_of(value)
        if isinstance(kind, type) and all(type(option) in (type, EnumType) for option in options):
            return issubclass(kind, classes)
        if not all(type(option) in _ORDINARY_METACLASSES for option in options):
            self.paths.may_raise(classes)
        return self.paths.unknown("such a class", kind, classes, of_type=bool)
