"""The builtins, the functions of the standard library, and the methods of collections that models may call."""

from __future__ import annotations

import ast
import functools
import itertools
import math
import typing
from collections import Counter
from collections.abc import Callable, KeysView, ValuesView
from typing import Any

from attrs import evolve

from everyway.language import Map
from everyway.support.naming import enumerated

from . import terms
from .comparisons import as_bag, as_tuple
from .operators import MAX_UNROLLED, Operators
from .paths import restricted
from .terms import ZERO
from .values import (
    MAPS,
    SEQUENCES,
    SETS,
    Bag,
    Generator,
    Native,
    Ratio,
    Record,
    Stream,
    Unknown,
    is_concrete,
    is_number,
    kind_of,
    scalar,
)

_ABSENT: Any = object()
_SET_OPERATORS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
_SET_METHODS = {*_SET_OPERATORS, "issubset", "issuperset", "isdisjoint", "copy"}
_MAP_METHODS = {"get", "keys", "values", "items", "copy", "put", "merged", "without"}
_STRING_METHODS = {name for name in dir(str) if not name.startswith("_")}
PURE_METHODS = _SET_METHODS | _MAP_METHODS | _STRING_METHODS
"""Methods that change neither a builtin value nor their arguments."""


class Library(Operators):
    """Implements a fixed list of functions. A call with other arguments than those declared here is refused."""

    @functools.cached_property
    def functions(self) -> dict[Any, Callable[..., Any]]:
        """The implementation of each known function. Iterators among its arguments are already consumed."""
        found: dict[Any, Callable[..., Any]] = {
            len: self.length,
            str: self.string,
            int: self._int,
            abs: lambda x: self._extreme(True, x, self.binary(ast.Sub, 0, x)),
            min: functools.partial(self._extreme, False),
            max: functools.partial(self._extreme, True),
            any: lambda xs: self._truth_of(self.filtered(self._unordered(xs), lambda one: one), True),
            all: lambda xs: self._truth_of(
                self.filtered(self._unordered(xs), lambda x: not self.truth(x)), False
            ),
            sum: self.sum,
            sorted: self._sorted,
            range: self._range,
            dict: self._dict,
            Map: lambda entries=(), *, default=None: self.as_map(self._dict(entries), default),
            Counter: self._counter,
            next: self._next,
            print: lambda *_, **__: None,
            typing.cast: lambda _, value: value,
            math.floor: lambda x: self._rounded(x, math.floor),
            math.ceil: lambda x: self._rounded(x, math.ceil),
            repr: lambda x: self.unknown("a formatted value"),
            enumerated: lambda *_, **__: self.unknown("a formatted value"),
        }
        for kind in (tuple, list, set, frozenset):
            found[kind] = functools.partial(self._collection, kind)
        iterators: dict[Any, Callable[..., Any]] = {
            iter: self.items,
            reversed: self._reversed,
            enumerate: self._enumerate,
            zip: lambda a, b, strict=False: self.zipped(self.items(a), self.items(b)),
            map: lambda f, xs: self.lazily(self.items(xs), lambda one: [self.call(f, one)]),
            filter: lambda f, xs: self.lazily(
                self.items(xs), lambda x: [x] * self.truth(self.call(f or bool, x))
            ),
            itertools.chain: lambda *parts: self.joined([self.items(part) for part in parts]),
            itertools.pairwise: lambda xs: self.zipped(self.items(xs), self.sliced(xs, 1, None)),
            itertools.combinations: functools.partial(self._selections, itertools.combinations),
            itertools.permutations: functools.partial(self._selections, itertools.permutations),
            itertools.product: lambda a, b: self.mapped(
                self.items(a), lambda x: self.mapped(self.items(b), lambda y: [(x, y)])
            ),
        }
        return found | {name: self._streaming(one) for name, one in iterators.items()}

    def _streaming(self, function: Callable[..., Any]) -> Callable[..., Stream]:
        return functools.wraps(function)(lambda *args, **named: Stream(function(*args, **named), self.depth))

    def _unordered(self, values: Any) -> Any:
        """Return items whose members are explored one by one, so that their paths do not multiply."""
        found = self.members(values)
        return Bag(list, self.generators(found)) if type(found) is list and len(found) > 1 else found

    def _truth_of(self, found: Any, if_any: bool) -> Any:
        condition = self.formula(found)
        if condition is None:
            return self.truth(found) == if_any
        return scalar(condition if if_any else terms.negate(condition))

    def _collection(self, kind: type, values: Any = ()) -> Any:
        return self.collected(kind, self.members(values) if kind in SETS else self.items(values))

    def _int(self, value: Any) -> Any:
        if is_concrete(value):
            return self.natively(int, value)
        if isinstance(value, Ratio) and self.decides(terms.at_most(ZERO, value.term)):
            return self._rounded(value, math.floor)
        return (
            scalar(self.number(value)) if is_number(value) else self.unknown("int() of such a value", value)
        )

    def _rounded(self, value: Any, function: Callable[[float], int]) -> Any:
        if not isinstance(value, Ratio):
            return self.natively(function, value) if is_concrete(value) else self.unknown("rounding", value)
        extra = terms.integer(value.divisor - 1 if function is math.ceil else 0)
        return scalar(terms.divide(terms.add(value.term, extra), value.divisor))

    def _extreme(self, is_max: bool, *values: Any, key: Any = None, default: Any = _ABSENT) -> Any:
        items = self.items(values[0]) if len(values) == 1 else list(values)
        if key is None and (is_open := [one for one in values if isinstance(one, Unknown) and not one.upper]):
            return self.unknown("", *is_open)
        if not self.truth(items if default is not _ABSENT else Bag(list, self.generators(items))):
            return self.fail() if default is _ABSENT else default
        return self.extreme(items, None if key is None else lambda one: self.call(key, one), is_max)

    def sum(self, values: Any, start: Any = 0) -> Any:
        """Return ``sum(values, start)``. Over any number of members it can only count."""
        items = self.items(values)
        if type(items) is list:
            return functools.reduce(functools.partial(self.binary, ast.Add), items, start)

        def units(value: Any) -> Any:
            if kind_of(value) is bool or (type(value) is int and value in (0, 1)):
                return [None] * self.truth(value)
            return self.unknown("a sum over any number of members", value)

        return self.binary(ast.Add, start, self.length(self.mapped(items, units)))

    def _sorted(self, values: Any, *, key: Any = None, reverse: Any = False) -> Any:
        items = self.items(values)
        plain = [one.value for one in self.generators(items) if not one.variables and one.guard is terms.TRUE]
        is_fixed = not isinstance(items, Unknown) and len(plain) == len(self.generators(items))
        if key is None and is_fixed and is_concrete([plain, reverse]):
            return self.natively(sorted, plain, reverse=reverse)
        if key is not None:  # the result is not needed, but the function must be readable
            self.mapped(self._unordered(items), lambda one: [self.call(key, one)][:0])
        if isinstance(items, Unknown):
            return items
        return Bag(list, self.generators(items), is_sorted=key is None and reverse is False)

    def _range(self, *bounds: Any) -> Any:
        if (
            all(isinstance(one, int) for one in bounds)
            and 0 not in bounds[2:]
            and len(range(*bounds)) <= MAX_UNROLLED
        ):
            return evolve(as_bag(list(range(*bounds))), kind=range)
        low, high, step = (0, *bounds, 1) if len(bounds) == 1 else (*bounds, 1)[:3]
        if not is_number(low) or not is_number(high) or step != 1:
            return self.unknown("this range", *bounds)
        return self.range(self.number(low), self.number(high))

    def _dict(self, entries: Any = (), /, **named: Any) -> Any:
        if isinstance(entries, Bag) and entries.kind in (*MAPS, Counter):
            entries = Bag(dict, entries.generators)
        elif type(entries) is not dict:
            entries = self.mapping(
                self.pairs(entries) if isinstance(entries, Unknown) else self.items(entries)
            )
        return self.merged(entries, named) if named else entries

    def from_keys(self, keys: Any, value: Any = None) -> Any:
        """Return ``dict.fromkeys(keys, value)``."""
        return self.mapping(self.mapped(self.items(keys), lambda key: [(key, value)]))

    def _counter(self, values: Any = ()) -> Any:
        if kind_of(values) in (*MAPS, Counter):
            return self.unknown("a Counter of a map")
        found = self.grouped(self.mapped(self.items(values), lambda one: [(one, None)]), self.length)
        return found if isinstance(found, Unknown) else evolve(found, kind=Counter, default=0)

    def _next(self, values: Any, default: Any = _ABSENT) -> Any:
        items = self.items(values)
        if isinstance(items, Unknown) and items.upper is None:
            return items
        return self.at(items, 0) if self.truth(items) else self.fail() if default is _ABSENT else default

    def _reversed(self, values: Any) -> Any:
        items = self.items(values)
        if isinstance(items, Bag):
            return Bag(list, items.generators)  # in an unknown order
        return items[::-1] if type(items) is list else items

    def _enumerate(self, values: Any, start: Any = 0) -> Any:
        items = self.items(values)
        if type(items) is list:
            return [(self.binary(ast.Add, start, k), one) for k, one in enumerate(items)]
        if isinstance(items, Unknown) or items.length is None or not is_number(start):
            index = self.unknown("a position in a collection without order", items)
            return self.mapped(items, lambda one: [(index, one)])
        first = self.number(start)
        made = (
            evolve(one, value=(scalar(terms.add(first, one.position)), one.value)) for one in items.generators
        )
        return Bag(list, tuple(made), items.length)

    def _selections(self, function: Any, values: Any, r: Any) -> Any:
        items = self.items(values)
        if type(items) is list and type(r) is int:
            return list(function(items, r))
        if not isinstance(items, Bag) or r != 2:
            return self.unknown(f"{function.__name__} of such values", items)
        made = []
        sides = (enumerate(self.opened(items.generators)) for _ in range(2))
        for (i, x), (j, y) in itertools.product(*sides):
            same = terms.conj(
                terms.truth(i == j), *map(terms.equal, x.variables, y.variables if i == j else ())
            )
            pair = Generator(x.variables + y.variables, terms.conj(x.guard, y.guard), (x.value, y.value))
            made.append(restricted(pair, terms.negate(same)))
        found = Bag(list, tuple(made))
        return (
            found
            if function is itertools.permutations
            else Unknown(self.unknown("the order of pairs").why, found)
        )

    def method(self, value: Any, name: str) -> Native:
        """Return a method of a builtin value, a ``Map``, or an unknown value."""
        value = as_tuple(value)
        kind = kind_of(value)
        if kind in (*SEQUENCES, range) and name == "count":
            return Native(
                lambda x: self.length(self.filtered(self.items(value), lambda y: self.compare(ast.Eq, x, y)))
            )
        if kind in (*SEQUENCES, range) and name == "index":
            return Native(functools.partial(self._index, value))
        if kind in (list, set, frozenset, dict) and name == "copy":
            return Native(lambda: value)
        if kind in (set, frozenset) and name in _SET_METHODS:
            return Native(functools.partial(self._set_method, value, name))
        is_map = kind in (*MAPS, Counter) or (isinstance(value, Unknown) and kind_of(value.upper) in MAPS)
        if is_map and name in ("get", "keys", "values", "items"):
            return Native(functools.partial(self._read_map, value, name))
        if kind is Map and name in _MAP_METHODS:
            return Native(functools.partial(self._change_map, value, name))
        if name not in PURE_METHODS:
            self.refuse(f"the attribute .{name} of {f'a {kind.__name__}' if kind else 'such a value'}")

        def opaque(*arguments: Any, **named: Any) -> Any:
            if type(value) is str and not named and is_concrete(list(arguments)):
                return self.natively(getattr(value, name), *arguments)
            if any(isinstance(one, Native) or hasattr(one, "frame") for one in (*arguments, *named.values())):
                self.refuse(f"a function that is passed to .{name}")
            return self.unknown(f"the method .{name}", value)

        return Native(opaque)

    def _index(self, sequence: Any, wanted: Any) -> Any:
        found = self.filtered(self._enumerate(sequence), lambda pair: self.compare(ast.Eq, pair[1], wanted))
        return self._extreme(False, self.mapped(found, lambda pair: [pair[0]]))

    def _set_method(self, value: Bag, name: str, *others: Any) -> Any:
        if name in _SET_OPERATORS:
            return functools.reduce(
                lambda a, b: self.set_operation(_SET_OPERATORS[name], a, b, value.kind), others, value
            )
        if len(others) != 1:
            self.fail()
        a, b = (others[0], value) if name == "issuperset" else (value, others[0])
        return self._truth_of(
            self.set_operation(ast.BitAnd if name == "isdisjoint" else ast.Sub, a, b, set), False
        )

    def _read_map(self, value: Any, name: str, key: Any = None, default: Any = None) -> Any:
        if name == "get":
            return self.lookup(value, key, lambda: default)
        found = self.mapped(
            self.pairs(value), lambda pair: [pair if name == "items" else pair[name == "values"]]
        )
        kind = ValuesView if name == "values" else KeysView
        return found if isinstance(found, Unknown) else evolve(as_bag(found), kind=kind)

    def _change_map(self, value: Bag, name: str, *arguments: Any) -> Any:
        if name == "without":
            return self.as_map(self.without(value, list(arguments)), value.default)
        if len(arguments) != 1 + (name == "put") or (isinstance(arguments[0], Record) and name != "put"):
            self.refuse(f"this call of Map.{name}")
        new = self.mapping([arguments]) if name == "put" else arguments[0]
        return self.as_map(self.merged(value, new), value.default)
