"""The primitive operations on collections of any size. ``prelude`` builds the others from these."""

from __future__ import annotations

import itertools
import operator
from collections.abc import Callable, ItemsView, Iterable, KeysView, Sequence
from enum import Enum
from typing import Any

from attrs import evolve

from everyway.language import Map, Message

from . import terms, values
from .comparisons import Comparisons
from .paths import Raised, remembered
from .terms import FALSE, INT, TRUE, ZERO, Term
from .values import INTEGER, Bag, Generator, Record, Scalar, Shape, Text, kind_of, listed, scalar, unordered


def produces(generators: Iterable[Generator], holes: Sequence[Term]) -> Term:
    """Return the condition that generators of tuples of terms produce these terms."""
    return values.any_of(one.where(terms.conj(*map(terms.equal, holes, one.value))) for one in generators)


class Bags(Comparisons):
    """Operations on collections."""

    def as_node(self, value: Any) -> Any:
        """Return a string as the name of a node if it is one, and any other value as it is."""
        if not isinstance(value, Text) and (type(value) is not str or value in self.singles):
            return value
        for name in (name for name in self.singles if self.holds(self.equal(value, name), asks=True)):
            return name
        for family in self.families.values():
            node, number = self.variable(family.sort), self.variable(INT)
            same = self.equal(Text(family.parts, (number + family.first,)), value)
            if same.doubt:
                return values.Unknown(same.doubt)
            for index in terms.solve([number], same)[2].values():
                if index.op == "app" and index.name == family.number(node).name:
                    return Scalar(index.args[0])
                if self.holds(terms.within(index, terms.size(family.sort)), asks=True):
                    is_it = terms.equal(family.number(node), index)
                    return self.pick([Generator((node,), is_it, Scalar(node))])
        return value

    def split(self, value: Any) -> tuple[Shape, tuple[Term, ...]]:
        """Return a value's shape, and the terms in its holes. A large constant in a message is like an enum."""
        value = self.truth(value) if kind_of(value) is bool else self.as_node(value)
        if isinstance(value, Scalar) or type(value) is int:
            return Shape("hole", values.term_of(value).sort), (values.term_of(value),)
        if isinstance(value, Text):
            return Shape("text", value.parts, (INTEGER,) * len(value.holes)), value.holes
        if values.is_atom(value):
            return Shape("atom", (type(value), value)), ()
        if type(value) is not tuple and not isinstance(value, Record):
            return Shape("any", self.unknown("a collection inside another value", value).why), ()
        own = list(value.fields.values() if isinstance(value, Record) else value)
        large = [x for x in own if type(x) is int and x > 9 and issubclass(kind_of(value), Message)]
        codes = {x: (Shape("atom", (int, x)), ()) for x in large}
        parts = [codes[x] if type(x) is int and x in codes else self.split(x) for x in own]
        shapes, holes = tuple(one[0] for one in parts), tuple(hole for one in parts for hole in one[1])
        if isinstance(value, Record):
            return Shape("record", value.cls, shapes, tuple(value.fields)), holes
        return Shape("tuple", None, shapes), holes

    @remembered
    def by_shape(self, bag: Bag, split: Callable[[Any], Any] | None = None) -> dict[Shape, list[Generator]]:
        """Group a bag's members by their shapes, and replace each by the terms in its holes."""
        found: dict[Shape, list[Generator]] = {}
        for one in self.opened(bag.generators):
            for path in self.explore(split or self.split, one.value, given=one.guard):
                made = Generator(one.variables + path.variables, one.guard & path.guard, path.value[1])
                found.setdefault(path.value[0], []).append(made)
        return found

    @remembered
    def _distinct(self, bag: Bag) -> Bag:
        if self.has_repeats(bag) is FALSE:
            return unordered(bag.generators)
        made: list[Generator] = []
        for shape, group in self.by_shape(bag).items():
            own = tuple(map(self.variable, shape.sorts))
            value = shape.filled(iter(own))
            before = self.contains(unordered(made), value)
            if shape.doubt or (before is not FALSE and kind_of(value) is not str):  # 1 or True may be kept
                doubt = self.maybe(shape.doubt or "a set with equal values of different types")
                return unordered(one.where(doubt) for one in bag.generators)
            made.append(Generator(own, produces(group, own) & ~before, value).simplified())
        return unordered(made)

    def members(self, value: Any) -> Bag:
        """Return the list of what an iteration gives, except that the members of a set may be repeated."""
        value, kind = values.as_tuple(value), kind_of(value)
        if isinstance(value, Record) and "__iter__" in value.fields:
            value = value.fields["__iter__"]()
        if type(value) in (tuple, list, str) or (isinstance(value, type) and issubclass(value, Enum)):
            return listed(value)
        if kind in (type(None), bool, int):
            self.fail("TypeError")
        if not isinstance(value, Bag):
            found = self.unmodelled("iteration over such a value", value)
            return unordered([Generator((), terms.maybe(found.why), found)])
        bag = (
            Bag(list, value.generators)
            if kind in (set, frozenset)
            else evolve(value, kind=list, default=None)
        )
        bag = bag.each(operator.itemgetter(0)) if kind in values.MAPS else bag
        return bag if bag.length is not None or bag.fixed is None else listed(bag.fixed)

    def items(self, value: Any) -> Bag:
        """Return the list of what an iteration gives."""
        return self.members(self._distinct(value) if kind_of(value) in (set, frozenset) else value)

    def shuffled(self, value: Any, kind: Any = list, default: Any = None) -> Bag:
        """Return the ``members`` in any order, as a collection of some type."""
        return Bag(kind, self.members(value).generators, default=default)

    def collected(self, kind: Any, value: Any = ()) -> Any:
        """Return what an iteration gives as a collection of some type."""
        bag = self.members(value) if kind in (set, frozenset) else self.items(value)
        for one in (one for one in bag.generators if one.guard.doubt and type(one.value) is values.Unknown):
            return one.value
        return tuple(bag.fixed) if kind is tuple and bag.fixed is not None else evolve(bag, kind=kind)

    def ordered(self, pairs: Bag, length: Any) -> Bag:
        """Return the list with these pairs of a position and a member, which fill it."""
        bag = pairs.each(operator.itemgetter(1))
        if not all(map(values.is_number, [length, *(one.value[0] for one in pairs.generators)])):
            return unordered(bag.generators)
        made = [evolve(x, value=x.value[1], position=values.term_of(x.value[0])) for x in pairs.generators]
        made.sort(key=lambda one: terms.linear(one.position)[0])
        return Bag(list, tuple(made), values.term_of(length))

    def joined(self, parts: Iterable[Any]) -> Bag:
        """Return the concatenation of several lists."""
        bags = [one for one in map(self.members, parts) if one.generators]
        if len(bags) == 1 or any(one.length is None for one in bags):
            return bags[0] if len(bags) == 1 else unordered(one for bag in bags for one in bag.generators)
        made, length = [], ZERO
        for bag in bags:
            made += [Generator(g.variables, g.guard, g.value, length + g.position) for g in bag.generators]
            length += bag.length  # type: ignore[operator]
        return Bag(list, tuple(made), length)

    def mapped(self, source: Bag, each: Callable[[Any], Any], *, is_lazy: bool = False) -> Bag:
        """Return the concatenation of the lists that a function returns for the members of a list."""

        def results(value: Any) -> Bag:
            try:
                return self.members(each(value))
            except Raised:  # in an iterator, an exception matters only if the consumer gets that far
                if not is_lazy:
                    raise
                return listed([])

        fixed = source.fixed
        return self._summarized(source, results) if fixed is None else self.joined(map(results, fixed))

    @remembered
    def _summarized(self, source: Bag, results: Callable[[Any], Bag]) -> Bag:
        made, length, is_keyed = [], source.length, source.is_keyed or source.length is not None
        for one in self.opened(source.generators):
            same: dict[Any, list[Generator]] = {}  # the paths that give the same member
            for path in self.explore(results, one.value, given=one.guard):
                number = 2 if path.value.fixed is None else len(path.value.fixed)
                length, is_keyed = length if number == 1 else None, is_keyed and number < 2
                for k, part in enumerate(self.opened(path.value.generators)):
                    own, value = one.variables + path.variables + part.variables, part.value
                    found = Generator(own, path.guard & part.guard, value, one.position)
                    key = k, own, id(value.term if type(value) is Scalar else value)
                    same.setdefault(key, []).append(found)
            for group in same.values():
                guard = one.guard & terms.factored(part.guard for part in group)
                found = evolve(group[0], guard=guard).simplified()
                made.append(values.renamed(found, {TRUE: TRUE}))  # this replaces functions by unknown values
        return Bag(list, unordered(made).generators, length, is_keyed=is_keyed)

    def size(self, value: Any) -> Any:
        """Return ``len(value)``."""
        if kind_of(value) not in (set, frozenset):
            return self._count(self.members(value))
        total, repeats = self._count(evolve(value, kind=list)), self.has_repeats(value)
        found = total if repeats is FALSE else self._count(self.items(value))
        is_exact = isinstance(found, Scalar) and values.is_number(total) and not repeats.doubt
        return values.Size(found.term, values.term_of(total), repeats) if is_exact else found

    @remembered
    def _count(self, bag: Bag) -> Any:
        if bag.length is not None:
            return scalar(bag.length)
        guards: dict[tuple[Term, ...], list[Term]] = {}
        for one in map(Generator.simplified, self.opened(bag.generators)):
            if one.guard.doubt:
                return values.Unknown(one.guard.doubt)
            own = tuple(terms.variable(f"counted{k}", v.sort) for k, v in enumerate(one.variables))
            names = dict(zip(one.variables, own, strict=True))
            guards.setdefault(own, []).append(terms.substitute(one.guard, names))
        total = ZERO
        for own, found in guards.items():
            is_disjoint = all(a & b is FALSE for a, b in itertools.combinations(found, 2))
            for guard in [terms.factored(found)] if is_disjoint else found:
                total += terms.count(own, guard)
        return scalar(total)

    def is_fixed(self, value: Any) -> bool:
        """Return whether a collection's members and their order are the same in all executions of this path."""
        return self.members(value).fixed is not None

    def keyed(self, bag: Bag) -> Any:
        """Return the pairs of a key and a member if a list has keys but no length, and otherwise None."""
        keys = [scalar(x.position) if type(x.position) is Term else x.position for x in bag.generators]
        pairs = (evolve(x, value=(key, x.value)) for key, x in zip(keys, bag.generators, strict=True))
        return unordered(pairs) if bag.is_keyed and bag.length is None else None

    def pairs(self, mapping: Bag) -> Bag:
        """Return ``mapping.items()``. Those of a ``Map`` are no set: ``in`` also finds each key with the default."""
        return Bag(ItemsView if mapping.kind is Map else KeysView, mapping.generators, mapping.length)

    def the(self, value: Any, why: str = "") -> Any:
        """Return the only member of a collection that is not empty; an arbitrary one if there is a reason ``why``."""
        doubt = self.maybe(why) if why else TRUE
        return self.pick(one.where(doubt) for one in self.items(value).generators)

    def mapping(self, pairs: Bag) -> Bag:
        """Return the dict of a list of pairs."""
        repeats = self.has_repeats(pairs, operator.itemgetter(0))
        if not repeats.doubt and not self.holds(repeats):
            return evolve(pairs, kind=dict)
        doubt = self.maybe("a dict whose keys may repeat")
        return unordered((one.where(doubt) for one in pairs.generators), dict)

    def merged(self, old: Bag, new: Bag) -> Bag:
        """Return the dict with the pairs of two maps, of which the second takes precedence."""
        olds = self.opened(old.generators)
        hits = [self.contains(self.members(new), one.value[0]) for one in olds]
        if all(hit is FALSE for hit in hits):
            return evolve(self.joined([evolve(old, kind=list), evolve(new, kind=list)]), kind=dict)
        return unordered([*map(Generator.where, olds, map(operator.invert, hits)), *new.generators], dict)
