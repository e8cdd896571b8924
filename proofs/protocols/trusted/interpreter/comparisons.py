"""Equality, order, membership and truth of symbolic values, as formulas.

Each formula is exact, except where it has a ``maybe``. Only ``truth``, ``decides`` and ``require`` branch.
"""

from collections.abc import Callable, ItemsView, ValuesView
from functools import cache
from typing import Any

from everyway.invariants import Broken
from everyway.proofs.protocols.trusted import terms, values
from everyway.proofs.protocols.trusted.paths import Paths, remembered
from everyway.proofs.protocols.trusted.terms import FALSE, ONE, TRUE, ZERO, Term, conj
from everyway.proofs.protocols.trusted.values import (
    MAPS,
    SEQUENCES,
    SETS,
    Bag,
    Ratio,
    Record,
    Scalar,
    Text,
    Value,
    any_of,
    expect,
    is_number,
    kind_of,
    term_of,
)

from .classes import is_ordered
from .node_names import NodeNames

_COLLECTIONS = (*SETS, *MAPS, *SEQUENCES)


@cache
def _comparable_types(kind: type) -> tuple[type, ...]:
    """Return the types whose instances may equal one of this type."""
    groups: tuple[tuple[type, ...], ...] = ((int, float), (str,), SETS, MAPS)
    return next((group for group in groups if issubclass(kind, group)), (kind,))


def _difference(a: Value, b: Value) -> Term:
    """Return a term with the sign of ``a - b``. That of ``len(set(xs)) - len(xs)`` needs no counting."""
    for size, total, sign in ((a, b, -1), (b, a, 1)):
        if isinstance(size, values.Size) and size.total is term_of(total):
            return sign * terms.ite(size.has_repeats, ONE, ZERO)
    return term_of(a) - term_of(b)


def _as_bag(value: Value) -> Bag:
    return values.listed(value) if type(value) is tuple else expect(Bag, value)


def _as_ratio(value: Value) -> Ratio:
    return value if isinstance(value, Ratio) else Ratio(term_of(value), 1)


class Comparisons:
    """Compares values."""

    def __init__(self, paths: Paths, names: NodeNames) -> None:
        self.paths, self._names = paths, names

    # Equality.

    def equal(self, a: Value, b: Value) -> Term:
        """Return the condition for ``a == b``. Classes with their own ``__eq__`` have been refused."""
        a, b = values.as_tuple(a), values.as_tuple(b)
        kinds = kind_of(a), kind_of(b)
        if values.is_atom(a) and values.is_atom(b):
            return terms.constant(a == b)
        if kinds == (bool, bool):
            return terms.equal(self.formula(a), self.formula(b))
        if is_number(a) and is_number(b):
            return terms.equal(_difference(a, b), ZERO)
        if None in kinds:
            is_same_field = type(a) is values.Stored and a == b
            return TRUE if is_same_field else self.paths.maybe("a field's old value", a, b)
        if ItemsView in kinds:
            return self.paths.maybe("a comparison with the items of a Map")
        if _comparable_types(kinds[0]) != _comparable_types(kinds[1]):
            return FALSE
        if issubclass(kinds[0], str):
            return self._equal_strings(b, a) if isinstance(a, str) else self._equal_strings(a, b)
        if isinstance(a, Record):
            return self._equal_records(a, expect(Record, b))
        if type(a) is tuple and type(b) is tuple:
            return conj(*map(self.equal, a, b, strict=True)) if len(a) == len(b) else FALSE
        if kinds[0] in _COLLECTIONS:
            return self._equal_collections(_as_bag(a), _as_bag(b), is_sequence=kinds[0] in SEQUENCES)
        return self.paths.maybe("a comparison of such values")

    def _equal_records(self, a: Record, b: Record) -> Term:
        names = ["id"] if a.is_current and b.is_current else list(a.fields)
        return conj(*(self.equal(a.fields[name], b.fields[name]) for name in names))

    def _equal_collections(self, a: Bag, b: Bag, *, is_sequence: bool) -> Term:
        if is_sequence and a.length is not None and b.length is not None:
            return terms.equal(a.length, b.length) & self.is_subset(self.enumerated(a), self.enumerated(b))
        has_same_members = self.is_subset(a, b) & self.is_subset(b, a)
        if is_sequence:
            is_empty = ~any_of(a.generators)
            return has_same_members & (is_empty | self.paths.maybe("the order of a collection"))
        if a.kind is b.kind:  # two instances of Map also compare their defaults
            return has_same_members & self.equal(a.default, b.default)
        return has_same_members

    def _equal_strings(self, a: Value, b: Value) -> Term:
        """Compare a node of a family or a ``Text`` with any string."""
        if isinstance(a, Scalar) and isinstance(b, Scalar):
            return terms.equal(a.term, b.term) if a.term.sort == b.term.sort else FALSE
        if isinstance(a, Scalar) and b in self._names.singles:
            return FALSE
        a, b = expect(Text, self._names.as_text(a)), self._names.as_text(b)
        if isinstance(b, str):
            numbers = values.numbers_in(a.parts, b)
            return FALSE if numbers is None else terms.all_equal(a.holes, map(terms.constant, numbers))
        b = expect(Text, b)
        if a.parts == b.parts:
            return terms.all_equal(a.holes, b.holes)
        # A number follows the shorter prefix, so the longer one must go on like a number, or end there too.
        short, long = sorted((a.parts[0], b.parts[0]), key=len)
        may_overlap = long.startswith(short) and long[len(short) :][:1] in "-0123456789"
        return self.paths.maybe("a comparison of strings of different forms") if may_overlap else FALSE

    # Order.

    def less(self, a: Value, b: Value) -> Term:
        """Return the condition for ``a < b``. It is ``maybe`` unless the values are totally ordered."""
        if is_number(a) and is_number(b):
            return _difference(a, b) < 0
        if all(isinstance(value, Ratio) or is_number(value) for value in (a, b)):
            left, right = _as_ratio(a), _as_ratio(b)
            return right.divisor * left.term < left.divisor * right.term
        if type(a) is str and type(b) is str:
            return terms.constant(a < b)
        if isinstance(a, Record) and isinstance(b, Record) and a.cls is b.cls and is_ordered(a.cls):
            return self._less_tuples(tuple(a.fields.values()), tuple(b.fields.values()))
        if type(a) is tuple and type(b) is tuple:
            return self._less_tuples(a, b)
        if isinstance(a, Scalar) and isinstance(b, Scalar) and a.term.sort == b.term.sort:
            family = self._names.families.get(a.term.sort)
            if family is not None:  # "n10" < "n2", so any total order is allowed
                return family.number(a.term, "rank") < family.number(b.term, "rank")
        if not values.are_strings(a, b) and not values.are_integers(a, b):
            self.paths.may_raise(a, b)
        return self.paths.maybe("the order of such values", a, b)

    def _less_tuples(self, a: tuple[Value, ...], b: tuple[Value, ...]) -> Term:
        if not a or not b:
            return terms.constant(len(a) < len(b))
        is_tie, is_rest_less = self.equal(a[0], b[0]), self._less_tuples(a[1:], b[1:])
        if is_tie is TRUE:
            return is_rest_less
        return self.less(a[0], b[0]) | (is_tie & is_rest_less)

    # Truth.

    def formula(self, value: Value) -> Term:
        """Return the condition that a value is true."""
        kind = kind_of(value)
        value = values.as_tuple(value)
        if values.is_atom(value) or type(value) is tuple:
            return terms.constant(bool(value))
        if isinstance(value, (Scalar, Ratio)) and kind is not str:
            return value.term if kind is bool else ~terms.equal(value.term, ZERO)
        if isinstance(value, Bag) and kind in (*_COLLECTIONS, ItemsView, ValuesView):
            return any_of(value.generators) if value.length is None else value.length > ZERO
        if kind is None:
            return self.paths.maybe("", value)
        # What is left is never false: names, texts with a number, iterators, functions, and records, of which those
        # with __bool__ or __len__ have been refused.
        return terms.constant(kind is not Broken)

    def truth(self, value: Value) -> bool:
        """Return whether a value is true, on one path each."""
        return self.paths.holds(self.formula(value))

    def decides(self, value: Value) -> bool:
        """Like ``truth``, but ask z3 first, for a condition that the path probably settles."""
        return self.paths.holds(self.formula(value), asks=True)

    def require(self, value: Value, exception: str) -> None:
        """Raise an exception of the model where a value is certainly false, and go on wherever it may be true."""
        formula = self.formula(value)
        if formula.doubt:
            self.paths.may_raise(values.Unknown(formula.doubt))
        if not self.paths.holds(terms.upper(formula), asks=True):
            self.paths.fail(exception)

    # Membership.

    def enumerated(self, bag: Bag) -> Bag:
        """Return the pairs of a position and a member."""
        if bag.length is None:
            why = "a position in a filtered or unordered collection"
            return bag.each(lambda member: (self.paths.unknown(why, of_type=int), member))
        pairs = (source.of((values.scalar(source.position), source.value)) for source in bag.generators)
        return Bag(list, tuple(pairs), bag.length)

    @remembered
    def contains(self, bag: Bag, value: Value) -> Term:
        """Return the condition that a bag's generators produce a value."""
        sources = self.paths.opened(bag.generators)
        return any_of(source.where(self.equal(source.value, value)) for source in sources)

    def is_subset(self, a: Bag, b: Bag) -> Term:
        """Return the condition that each member of one bag occurs in another."""
        sources = self.paths.opened(a.generators)
        return ~any_of(source.where(~self.contains(b, source.value)) for source in sources)

    def with_others(self, bag: Bag) -> Bag:
        """Return the pairs of a member and the list of all other members."""
        pairs = []
        for index, source in enumerate(self.paths.opened(bag.generators)):
            others = self.paths.opened(bag.generators)
            is_other = ~terms.all_equal(source.variables, others[index].variables)
            if source.guard.doubt:  # one solution may then stand for several members
                is_other |= terms.maybe(source.guard.doubt)
            others[index] = others[index].where(is_other)
            pairs.append(source.of((source.value, values.unordered(others))))
        return values.unordered(pairs)

    @remembered
    def has_repeats(self, bag: Bag, key: Callable[[Any], Value] = lambda member: member) -> Term:
        """Return the condition that a bag's generators produce two members with equal keys."""
        repeated = []
        for source in self.with_others(bag.each(key)).generators:
            member, others = source.value
            repeated.append(source.where(self.contains(others, member)))
        return any_of(repeated)
