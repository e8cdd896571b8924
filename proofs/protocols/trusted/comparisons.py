"""Equality, order, membership and truth of symbolic values, as formulas. Only ``truth`` branches."""

from __future__ import annotations

from collections.abc import Callable, ItemsView, ValuesView
from functools import cache
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import Broken

from . import terms, values
from .classes import is_ordered
from .paths import Paths, remembered
from .smt import Solver
from .terms import FALSE, INT, ONE, TRUE, ZERO, Term, conj
from .values import MAPS, SEQUENCES, SETS, Bag, Ratio, Record, Scalar, any_of, is_number, kind_of, term_of


@frozen
class Family:
    """The nodes of one class whose number depends on the parameters. They are named by consecutive numbers."""

    sort: str
    parts: tuple[str, ...]
    first: int

    def number(self, node: Term, how: str = "index") -> Term:
        """Return a node's number from 0: as in its name, or its "rank" by name, or its "place" in the world."""
        return terms.apply(f"{how}:{self.sort}", INT, node)


@cache
def group_of(kind: type) -> Any:
    """Return the types whose instances may equal one of this type."""
    return next((one for one in ((int, float), (str,), SETS, MAPS) if issubclass(kind, one)), (kind,))


def _difference(a: Any, b: Any) -> Term:
    """Return a term with the sign of ``a - b``. That of ``len(set(xs)) - len(xs)`` needs no counting."""
    for one, other, sign in ((a, b, -1), (b, a, 1)):
        if isinstance(one, values.Size) and one.total is term_of(other):
            return sign * terms.ite(one.has_repeats, ONE, ZERO)
    return term_of(a) - term_of(b)


class Comparisons(Paths):
    """Compares values."""

    def __init__(self, solver: Solver, work: int) -> None:
        super().__init__(solver, work)
        self.families: dict[str, Family] = {}
        self.singles: list[str] = []  # the names of the nodes that are in no family

    def equal(self, a: Any, b: Any) -> Term:
        """Return the condition for ``a == b``."""
        a, b = values.as_tuple(a), values.as_tuple(b)
        first, second = kind_of(a), kind_of(b)
        if values.is_atom(a) and values.is_atom(b):
            return terms.constant(a == b)
        if first is second is bool:
            return terms.equal(self.formula(a), self.formula(b))
        if is_number(a) and is_number(b):
            return terms.equal(_difference(a, b), ZERO)
        if first is None or second is None:
            return TRUE if type(a) is values.Stored and a == b else self.maybe("a field's old value", a, b)
        if ItemsView in (first, second):
            return self.maybe("a comparison with the items of a Map")
        if group_of(first) != group_of(second):
            return FALSE
        if issubclass(first, str):
            return self._equal_strings(*((b, a) if isinstance(a, str) else (a, b)))
        if isinstance(a, Record):
            names = ["id"] if a.is_current and b.is_current else a.fields
            return conj(*(self.equal(a.fields[name], b.fields[name]) for name in names))
        if type(a) is type(b) is tuple:
            return conj(*map(self.equal, a, b)) if len(a) == len(b) else FALSE
        if first not in (*SETS, *MAPS, *SEQUENCES):
            return self.maybe("a comparison of such values")
        a, b = (values.listed(one) if type(one) is tuple else one for one in (a, b))
        if first in SEQUENCES and a.length is not None and b.length is not None:
            return terms.equal(a.length, b.length) & self.is_subset(self.enumerated(a), self.enumerated(b))
        same = self.is_subset(a, b) & self.is_subset(b, a)
        if first in SEQUENCES:
            return same & (~any_of(a.generators) | self.maybe("the order of a collection"))
        return same & self.equal(a.default, b.default) if first is second else same

    def as_text(self, value: Any) -> Any:
        """Return the name of a node in a family as a ``Text``, and any other value as it is."""
        family = self.families.get(value.term.sort) if isinstance(value, Scalar) else None
        return values.Text(family.parts, (family.number(value.term) + family.first,)) if family else value

    def _equal_strings(self, a: Any, b: Any) -> Term:
        if isinstance(a, Scalar) and (isinstance(b, Scalar) or b in self.singles):
            is_alike = isinstance(b, Scalar) and a.term.sort == b.term.sort
            return terms.equal(a.term, b.term) if is_alike else FALSE
        a, b = self.as_text(a), self.as_text(b)
        if isinstance(b, str):
            found = values.numbers_in(a.parts, b)
            return FALSE if found is None else conj(*map(terms.equal, a.holes, map(terms.constant, found)))
        if a.parts == b.parts:
            return conj(*map(terms.equal, a.holes, b.holes))
        short, long = sorted((a.parts[0], b.parts[0]), key=len)
        may_overlap = long.startswith(short) and long[len(short) :][:1] in "-0123456789"
        return self.maybe("a comparison of strings of different forms") if may_overlap else FALSE

    def less(self, a: Any, b: Any) -> Term:
        """Return the condition for ``a < b``. It is ``maybe`` unless the values are totally ordered."""
        if is_number(a) and is_number(b):
            return _difference(a, b) < 0
        if all(isinstance(one, Ratio) or is_number(one) for one in (a, b)):
            x, y = (one if isinstance(one, Ratio) else Ratio(term_of(one), 1) for one in (a, b))
            return y.divisor * x.term < x.divisor * y.term
        if type(a) is type(b) is str:
            return terms.constant(a < b)
        if isinstance(a, Record) and isinstance(b, Record) and a.cls is b.cls and is_ordered(a.cls):
            a, b = tuple(a.fields.values()), tuple(b.fields.values())
        if type(a) is type(b) is tuple:
            if not a or not b:
                return terms.constant(len(a) < len(b))
            same, rest = self.equal(a[0], b[0]), self.less(a[1:], b[1:])
            return rest if same is TRUE else self.less(a[0], b[0]) | (same & rest)
        if isinstance(a, Scalar) and isinstance(b, Scalar) and a.term.sort == b.term.sort in self.families:
            family = self.families[a.term.sort]  # "n10" < "n2", so any total order is allowed
            return family.number(a.term, "rank") < family.number(b.term, "rank")
        if not (kind_of(a) is kind_of(b) is str):
            self.visits.unchecked.add(self.line)
        return self.maybe("the order of such values", a, b)

    def formula(self, value: Any) -> Term:
        """Return the condition that a value is true."""
        value, kind = values.as_tuple(value), kind_of(value)
        if values.is_atom(value) or type(value) is tuple:
            return terms.constant(bool(value))
        if kind in (bool, int, float):
            return value.term if kind is bool else ~terms.equal(value.term, ZERO)
        if kind in (*SETS, *MAPS, *SEQUENCES, ItemsView, ValuesView):
            return any_of(value.generators) if value.length is None else value.length > ZERO
        return self.maybe("", value) if kind is None else terms.constant(kind is not Broken)

    def truth(self, value: Any) -> bool:
        """Return whether a value is true, on one path each."""
        return self.holds(self.formula(value))

    def require(self, condition: Any, exception: str) -> None:
        """Raise an exception of the model where a condition is false, and continue wherever it may be true."""
        formula = self.formula(condition)
        if formula.doubt:
            self.visits.unchecked.add(self.line)
        if not self.holds(terms.upper(formula), asks=True):
            self.fail(exception)

    def enumerated(self, bag: Bag) -> Bag:
        """Return the pairs of a position and a member."""
        if bag.length is None:
            return bag.each(lambda value: (self.unknown("a position in a collection without order"), value))
        pairs = (evolve(one, value=(values.scalar(one.position), one.value)) for one in bag.generators)
        return Bag(list, tuple(pairs), bag.length)

    @remembered
    def contains(self, bag: Bag, value: Any) -> Term:
        """Return the condition that a bag's generators produce a value."""
        return any_of(one.where(self.equal(one.value, value)) for one in self.opened(bag.generators))

    def is_subset(self, a: Bag, b: Bag) -> Term:
        """Return the condition that each member of one bag occurs in another."""
        return ~any_of(one.where(~self.contains(b, one.value)) for one in self.opened(a.generators))

    def with_others(self, bag: Bag) -> Bag:
        """Return the pairs of a member and the list of all other members."""
        found = []
        for k, one in enumerate(self.opened(bag.generators)):
            rest = self.opened(bag.generators)
            is_other = ~conj(*map(terms.equal, one.variables, rest[k].variables))
            rest[k] = rest[k].where(is_other | terms.maybe(one.guard.doubt) if one.guard.doubt else is_other)
            found.append(evolve(one, value=(one.value, values.unordered(rest))))
        return values.unordered(found)

    @remembered
    def has_repeats(self, bag: Bag, key: Callable[[Any], Any] = lambda value: value) -> Term:
        """Return the condition that a bag's generators produce two members with equal keys."""
        pairs = self.with_others(bag.each(key)).generators
        return any_of(one.where(self.contains(one.value[1], one.value[0])) for one in pairs)
