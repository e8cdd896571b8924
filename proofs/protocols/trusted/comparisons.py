"""Equality, order and truth of symbolic values. A result of None means that the answer is not known."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Sequence
from typing import Any

from attrs import evolve

from . import terms
from .paths import Paths, any_of, restricted, simplified
from .source import is_ordered
from .terms import BOOL, FALSE, INT, TRUE, Term
from .values import (
    MAPS,
    SEQUENCES,
    SETS,
    Bag,
    Count,
    Facade,
    Generator,
    Move,
    Ratio,
    Record,
    Scalar,
    Stream,
    Text,
    Unknown,
    is_atom,
    is_number,
    kind_of,
    listed,
    numbers_in,
    scalar,
    term_of,
)

MAX_WITNESSES = 3
"""A count is compared with a constant up to this one by naming that many members."""


def all_known(parts: Iterable[Term | None]) -> Term | None:
    """Return the conjunction of formulas of which some may not be known."""
    found = list(parts)
    known = terms.conj(*(one for one in found if one is not None))
    return known if known is FALSE or None not in found else None


def as_tuple(value: Any) -> Any:
    """Return a named tuple as a plain one, and any other value as it is."""
    return (
        tuple(value.fields.values()) if isinstance(value, Record) and issubclass(value.cls, tuple) else value
    )


def as_bag(value: Any) -> Bag:
    """Return a collection as a bag."""
    return (
        value
        if isinstance(value, Bag)
        else listed(type(value), value.items() if type(value) is dict else value)
    )


class Comparisons(Paths):
    """Compares values. Only ``truth`` and ``number`` affect the current path."""

    def equal(self, a: Any, b: Any) -> Term | None:
        """Return the condition for ``a == b``."""
        a, b = as_tuple(a), as_tuple(b)
        if is_atom(a) and is_atom(b):
            return terms.truth(a == b) if a == a else None
        if is_number(a) and is_number(b):
            if all(not isinstance(one, Count) or one.term is not None for one in (a, b)):
                return terms.equal(self.number(a), self.number(b))
            sides = (self.less(a, b), self.less(b, a))
            return all_known(None if one is None else terms.negate(one) for one in sides)
        first, second = kind_of(a), kind_of(b)
        if first is None or second is None:
            return TRUE if a is b and not isinstance(a, (Unknown, Facade)) else None
        if issubclass(first, str) and issubclass(second, str):
            return self._equal_strings(a, b)
        if isinstance(a, Record) and isinstance(b, Record) and first is second:
            names = ["id"] if a.is_current and b.is_current else a.fields
            return all_known(self.equal(a.fields[name], b.fields[name]) for name in names)
        if first in SETS and second in SETS:
            return all_known([self.is_subset(a, b), self.is_subset(b, a)])
        if first in MAPS and second in MAPS:
            a, b = as_bag(a), as_bag(b)
            defaults = self.equal(a.default, b.default) if first is second else TRUE
            return all_known([self.is_subset(a, b), self.is_subset(b, a), defaults])
        if first is second and first in SEQUENCES:
            return self._equal_sequences(a, b)
        is_plain = [
            is_atom(one) or not isinstance(one, Bag) or one.kind in (*SETS, *MAPS, *SEQUENCES)
            for one in (a, b)
        ]
        is_float = any(isinstance(one, float) for one in (a, b))
        return FALSE if a is None or b is None or (all(is_plain) and not is_float) else None

    def as_text(self, value: Any) -> Any:
        """Return the name of a node in a family as a ``Text``, and any other value as it is."""
        is_name = isinstance(value, Scalar) and value.term.sort in self.families
        return self.families[value.term.sort].text(value.term) if is_name else value

    def _equal_strings(self, a: Any, b: Any) -> Term | None:
        if isinstance(a, Scalar) and isinstance(b, Scalar):
            return terms.equal(a.term, b.term) if a.term.sort == b.term.sort else FALSE
        a, b = (b, a) if isinstance(a, str) else (a, b)
        if isinstance(a, Scalar) and isinstance(b, str) and b in self.singles:
            return FALSE
        a, b = self.as_text(a), self.as_text(b)
        if isinstance(b, str):
            found = numbers_in(a.parts, b)
            return (
                FALSE if found is None else terms.conj(*map(terms.equal, a.holes, map(terms.integer, found)))
            )
        if a.parts == b.parts:
            return terms.conj(*map(terms.equal, a.holes, b.holes))
        short, long = sorted((a.parts[0], b.parts[0]), key=len)
        return None if long.startswith(short) and long[len(short) :][:1] in "-0123456789" else FALSE

    def _equal_sequences(self, a: Any, b: Any) -> Term | None:
        if not isinstance(a, Bag) and not isinstance(b, Bag):
            return all_known(map(self.equal, a, b)) if len(a) == len(b) else FALSE
        a, b = as_bag(a), as_bag(b)
        if not a.generators or not b.generators:
            return terms.negate(any_of(a.generators + b.generators))
        if a.length is None or b.length is None:
            return None
        parts: list[Term | None] = [terms.equal(a.length, b.length)]
        for x, y in itertools.product(self.opened(a.generators), self.opened(b.generators)):
            same, both = (
                self.equal(x.value, y.value),
                terms.conj(x.guard, y.guard, terms.equal(x.position, y.position)),
            )
            parts.append(same and terms.for_all(x.variables + y.variables, terms.implies(both, same)))
        return all_known(parts)

    def matching(
        self, generators: Iterable[Generator], value: Any, *, by_key: bool = False
    ) -> list[Generator] | None:
        """Return generators of the members that equal a value, or of the pairs with that key."""
        found = []
        for one in self.opened(generators):
            same = self.equal(one.value[0] if by_key else one.value, value)
            if same is None:
                return None
            found.append(restricted(one, same))
        return found

    def contains(self, generators: Iterable[Generator], value: Any, *, by_key: bool = False) -> Term | None:
        """Return the condition that generators produce a value, or a pair with that key."""
        found = self.matching(generators, value, by_key=by_key)
        return None if found is None else any_of(found)

    def is_subset(self, a: Bag, b: Bag) -> Term | None:
        """Return the condition that each member of one bag occurs in another."""
        pairs = [(one, self.contains(b.generators, one.value)) for one in self.opened(a.generators)]
        return all_known(
            it and terms.for_all(one.variables, terms.implies(one.guard, it)) for one, it in pairs
        )

    def has_repeats(self, generators: Sequence[Generator], *, by_key: bool = False) -> Term | None:
        """Return the condition that generators produce equal members, or equal keys."""
        cases, firsts, seconds = [], self.opened(generators), self.opened(generators)
        for i, j in itertools.combinations_with_replacement(range(len(generators)), 2):
            x, y = firsts[i], seconds[j]
            apart = terms.negate(terms.conj(*map(terms.equal, x.variables, y.variables))) if i == j else TRUE
            same = self.equal(x.value[0], y.value[0]) if by_key else self.equal(x.value, y.value)
            if same is None and apart is not FALSE:
                return None
            cases.append(
                terms.exists(x.variables + y.variables, terms.conj(x.guard, y.guard, apart, same or TRUE))
            )
        return terms.disj(*cases)

    def at_least(self, generators: Sequence[Generator], number: int) -> Term:
        """Return the condition that generators produce at least this many members."""
        cases, bare = [], [simplified(evolve(one, value=None, position=None)) for one in generators]
        for chosen in itertools.combinations_with_replacement(range(len(bare)), max(number, 0)):
            copies = self.opened(bare[k] for k in chosen)
            apart = [
                terms.negate(terms.conj(*map(terms.equal, x.variables, y.variables)))
                for (i, x), (j, y) in itertools.combinations(zip(chosen, copies, strict=True), 2)
                if i == j
            ]
            body = terms.conj(*(one.guard for one in copies), *apart)
            cases.append(terms.exists([v for one in copies for v in one.variables], body))
        return terms.disj(*cases)

    def exact_number(self, value: Any) -> Term | None:
        """Return an integer as a term. Only nodes can be counted."""
        if not isinstance(value, Count):
            return term_of(value)
        if value.term is not None:
            return value.term
        parts, counted = [], dict[str, list[Term]]()
        for one in map(simplified, self.opened(value.generators)):
            if not one.variables or one.guard is FALSE:
                parts.append(terms.ite(one.guard, terms.ONE, terms.ZERO))
            elif len(one.variables) == 1 and one.variables[0].sort != INT:
                node = terms.variable("counted", one.variables[0].sort)
                counted.setdefault(node.sort, []).append(
                    terms.substitute(one.guard, {one.variables[0]: node})
                )
            else:
                return None
        for sort, guards in counted.items():
            is_disjoint = all(terms.conj(*pair) is FALSE for pair in itertools.combinations(guards, 2))
            node = terms.variable("counted", sort)
            parts += [
                terms.count(node, guard) for guard in ([terms.factored(guards)] if is_disjoint else guards)
            ]
        return terms.add(*parts)

    def number(self, value: Any) -> Term:
        """Return an integer as a term; an arbitrary one if it is a count that has no term."""
        found = self.exact_number(value)
        if found is None:
            found = self.variable(INT)
            self.path.fresh.append(found)
            self.path.guesses.append(f"the size of a collection that is not a set of nodes ({self.place})")
            self.assume(terms.at_most(terms.ite(any_of(value.generators), terms.ONE, terms.ZERO), found))
        return found

    def _have_same_number(self, first: Sequence[Generator], second: Sequence[Generator]) -> bool:
        def canonical(one: Generator) -> tuple[Any, ...]:
            names = [terms.variable(f"same{k}", old.sort) for k, old in enumerate(one.variables)]
            return *names, terms.substitute(one.guard, dict(zip(one.variables, names, strict=True)))

        return list(map(canonical, first)) == list(map(canonical, second))

    def _less_counts(self, a: Any, b: Any) -> Term | None:
        for of_set, other in ((a, b), (b, a)):  # len(set(xs)) and len(xs)
            is_pair = (
                isinstance(of_set, Count) and isinstance(other, Count) and of_set.with_repeats is not None
            )
            if is_pair and self._have_same_number(of_set.with_repeats, other.generators):
                return self.has_repeats(of_set.with_repeats) if of_set is a else FALSE
        if isinstance(b, int) and a.term is None and b <= MAX_WITNESSES:
            return terms.negate(self.at_least(a.generators, b))
        if isinstance(a, int) and b.term is None and a < MAX_WITNESSES:
            return self.at_least(b.generators, a + 1)
        left, right = self.exact_number(a), self.exact_number(b)
        return left and right and terms.less(left, right)

    def less(self, a: Any, b: Any) -> Term | None:
        """Return the condition for ``a < b``, for values that are totally ordered."""
        if is_number(a) and is_number(b):
            return (
                self._less_counts(a, b) if Count in (type(a), type(b)) else terms.less(term_of(a), term_of(b))
            )
        if all(isinstance(one, Ratio) or is_number(one) for one in (a, b)):
            (x, m), (y, n) = (
                (one.term, one.divisor) if isinstance(one, Ratio) else (self.exact_number(one), 1)
                for one in (a, b)
            )
            return x and y and terms.less(terms.combine((n, x)), terms.combine((m, y)))
        if type(a) is str and type(b) is str:
            return terms.truth(a < b)
        if isinstance(a, Record) and isinstance(b, Record) and a.cls is b.cls and is_ordered(a.cls):
            a, b = tuple(a.fields.values()), tuple(b.fields.values())
        if type(a) is type(b) and type(a) in SEQUENCES:
            if not a or not b:
                return terms.truth(len(a) < len(b))
            same, first = self.equal(a[0], b[0]), self.less(a[0], b[0])
            rest = FALSE if same is FALSE else self.less(a[1:], b[1:])
            return same and first and rest and terms.disj(first, terms.conj(same, rest))
        if isinstance(a, Scalar) and isinstance(b, Scalar) and a.term.sort == b.term.sort:
            # "n10" < "n2", so the order of names is not that of their numbers. Any total order is allowed.
            return terms.less(*(terms.apply(f"rank:{one.term.sort}", INT, one.term) for one in (a, b)))
        return None

    def formula(self, value: Any) -> Term | None:
        """Return the condition that a value is true."""
        match as_tuple(value):
            case Scalar(term) if term.sort == INT:
                return terms.negate(terms.equal(term, terms.ZERO))
            case Scalar(term):
                return term if term.sort == BOOL else TRUE
            case Bag(length=Term() as length) | Count(term=Term() as length):
                return terms.less(terms.ZERO, length)
            case Bag() | Count():
                return any_of(value.generators)
            case Text() | Record() | Move() | Stream():
                return TRUE
            case Facade(name="broken"):
                return FALSE
            case plain if is_atom(plain) or type(plain) in (tuple, list, dict):
                return terms.truth(bool(plain))
        return None

    def truth(self, value: Any) -> bool:
        """Return whether a value is true, on one path each."""
        if (condition := self.formula(value)) is not None:
            return self.holds(condition)
        is_true = not self.guess(self.unknown("the truth of this value", value).why)
        if is_true and isinstance(value, Unknown) and value.upper is not None:
            self.assume(any_of(value.upper.generators))
        return is_true

    def boolean(self, condition: Term | None, *causes: Any) -> Any:
        """Return the result of a comparison as a value."""
        return (
            self.unknown("a comparison of such values", *causes) if condition is None else scalar(condition)
        )
