"""Collections of any size: iteration, comprehensions, sets, maps and sequences."""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from enum import Enum
from typing import Any

from attrs import evolve

from everyway.language import Map

from . import terms
from .comparisons import Comparisons, as_bag, as_tuple
from .paths import Raised, any_of, restricted, simplified
from .source import check_enum
from .terms import BOOL, FALSE, INT, TRUE, ZERO, Term
from .values import (
    MAPS,
    SETS,
    Bag,
    Count,
    Facade,
    Generator,
    Record,
    Scalar,
    Shape,
    Stream,
    Text,
    Unknown,
    is_atom,
    is_number,
    kind_of,
    scalar,
)

INTEGER = Shape("hole", INT)


class Bags(Comparisons):
    """Operations on collections. *Items* are a Python list, a bag of the kind ``list``, or an ``Unknown``."""

    def as_node(self, value: Any) -> Any:
        """Return a string as the name of a node in a family if it is one, and any other value as it is."""
        if isinstance(value, Text) or (type(value) is str and value not in self.singles):
            for name in self.singles if isinstance(value, Text) else ():
                if self.decides(self.equal(value, name) or FALSE):
                    return name
            for family in self.families.values():
                node = self.variable(family.sort)
                same = self.equal(Scalar(node), value)
                if same is None:
                    return self.unknown("a string that may be a node's name")
                if same is not FALSE:
                    index = terms.variable("index", INT)
                    definition = {f"index:{family.sort}": ([node], index)}
                    index = terms.solve([index], terms.substitute(same, {}, definition))[2].get(index, index)
                    if index.op == "app" and index.name in definition:
                        return Scalar(index.args[0])
                    if self.decides(terms.within(ZERO, index, terms.size(family.sort))):
                        return self.pick([Generator((node,), same, Scalar(node))])
        return value

    def split(self, value: Any) -> tuple[Shape, list[Term]]:
        """Return a value's shape, and the terms in its holes."""
        value = self.as_node(value)
        if isinstance(value, Scalar) and value.term.sort == BOOL:
            value = self.truth(value)
        if isinstance(value, Count) or type(value) is int:
            return INTEGER, [self.number(value)]
        if isinstance(value, Scalar):
            return Shape("hole", value.term.sort), [value.term]
        if isinstance(value, Text):
            return Shape("text", value.parts, (INTEGER,) * len(value.holes)), list(value.holes)
        if type(value) is tuple or isinstance(value, Record):
            parts = [
                self.split(one) for one in (value.fields.values() if isinstance(value, Record) else value)
            ]
            shapes, holes = tuple(one[0] for one in parts), [hole for one in parts for hole in one[1]]
            if isinstance(value, Record):
                return Shape("record", value.cls, shapes, tuple(value.fields)), holes
            return Shape("tuple", None, shapes), holes
        if is_atom(value) and value == value:
            return Shape("atom", (type(value), value)), []
        return Shape("any", self.unknown("a collection inside another value", value).why), []

    def by_shape(
        self, generators: Iterable[Generator], split: Callable[[Any], Any] | None = None
    ) -> tuple[dict[Shape, list[Generator]], list[str]]:
        """Group generators by the shape of their members, and replace each member by the terms in its holes.

        If the second result lists guesses, the groups may produce further members.
        """
        found: dict[Shape, list[Generator]] = {}
        guesses = []
        for one in self.opened(generators):
            for path in self.explore(split or self.split, one.value, given=one.guard):
                shape, holes = path.value
                guesses += path.guesses
                made = Generator(
                    (*one.variables, *path.fresh), terms.conj(one.guard, path.guard), tuple(holes)
                )
                found.setdefault(shape, []).append(made)
        return found, guesses

    def _distinct(self, generators: Sequence[Generator]) -> list[Generator] | None:
        """Return generators that produce each member once."""
        if self.has_repeats(generators) is FALSE:
            return list(generators)
        groups, guesses = self.by_shape(generators)
        if guesses or any(shape.is_vague for shape in groups):
            return None
        made: list[Generator] = []
        for shape, group in groups.items():
            if any(one.variables for one in group):
                own = tuple(self.variable(sort) for sort in shape.sorts)
                guard = any_of(
                    restricted(one, terms.conj(*map(terms.equal, own, one.value))) for one in group
                )
                group = [Generator(own, guard, own)]
            earlier = len(made)
            for one in group:
                value = shape.filled(iter(one.value))
                before = self.contains(made, value)
                # Of equal values with different types, such as 1 and True, a set keeps whichever came first.
                if before is None or (
                    kind_of(value) is not str and self.contains(made[:earlier], value) is not FALSE
                ):
                    return None
                made.append(Generator(one.variables, terms.conj(one.guard, terms.negate(before)), value))
        return made

    def items(self, value: Any) -> Any:
        """Return the items that iterating over a value gives."""
        value = as_tuple(value)
        if isinstance(value, Stream):
            if value.is_used or value.depth != self.depth:
                self.refuse("an iterator that is used more than once")
            value.is_used = True
            return self.items(value.items)
        if isinstance(value, Facade) and "__iter__" in value.members:
            return self.items(value.members["__iter__"].call())
        if isinstance(value, type) and issubclass(value, Enum):
            check_enum(value)
            return list(value)
        if type(value) in (tuple, list, dict, str):
            return list(value)
        if isinstance(value, Unknown) and value.upper is not None:
            is_map = value.upper.kind in MAPS
            found = tuple(
                evolve(one, value=one.value[0]) if is_map else one for one in value.upper.generators
            )
            return Unknown(value.why, Bag(list, found))
        if not isinstance(value, Bag):
            return self.unknown("iteration over such a value", value)
        generators: Any = value.generators
        if value.kind in (*MAPS, Counter):
            generators = [evolve(one, value=one.value[0]) for one in generators]
        elif value.kind in SETS and (generators := self._distinct(generators)) is None:
            return Unknown(self.unknown("a set of such values").why, Bag(list, value.generators))
        length = value.length if all(one.position is not None for one in generators) else None
        made = Bag(list, tuple(generators), length, by_node=value.by_node, is_sorted=value.is_sorted)
        return _plain(made)

    def members(self, value: Any) -> Any:
        """Like ``items``, for a use that ignores order and repetition."""
        is_set = isinstance(value, Bag) and value.kind in SETS
        return Bag(list, value.generators) if is_set else self.items(value)

    def generators(self, items: Any) -> tuple[Generator, ...]:
        """Return generators of the items; for unknown items, of all that may be among them."""
        if not isinstance(items, Unknown):
            return as_bag(items).generators
        return items.upper.generators if items.upper else (Generator((), TRUE, Unknown(items.why)),)

    def mapped(self, source: Any, each: Callable[[Any], Any]) -> Any:
        """Return the concatenation of the items that a function returns for each of some items."""
        if type(source) is list:
            return self.joined([each(one) for one in source])
        why, made, most, least = source.why if isinstance(source, Unknown) else "", [], 0, 1
        for one in self.opened(self.generators(source)):
            same: dict[Any, list[Generator]] = {}
            for path in self.explore(each, one.value, given=one.guard):
                why = why or next(iter(path.guesses), "") or getattr(path.value, "why", "")
                number = len(path.value) if type(path.value) is list else 2
                most, least = max(most, number), min(least, number)
                for k, inner in enumerate(self.opened(self.generators(path.value))):
                    variables, guard = (
                        (*one.variables, *path.fresh, *inner.variables),
                        terms.conj(path.guard, inner.guard),
                    )
                    value = inner.value
                    key = (k, variables, id(value.term if isinstance(value, Scalar) else value))
                    same.setdefault(key, []).append(Generator(variables, guard, value, one.position))
            for group in same.values():  # paths that give the same member
                guard = terms.conj(one.guard, terms.factored(part.guard for part in group))
                made.append(simplified(evolve(group[0], guard=guard)))
        found = tuple(one for one in made if one.guard is not FALSE)
        if why:
            return Unknown(why, Bag(list, found))
        return _plain(
            Bag(
                list,
                found,
                source.length if most == least == 1 else None,
                by_node=source.by_node and most < 2,
            )
        )

    def lazily(self, source: Any, each: Callable[[Any], Any]) -> Any:
        """Like ``mapped``, for an iterator: an exception matters only if the consumer gets that far."""

        def unless_raising(one: Any) -> Any:
            try:
                return each(one)
            except Raised:
                return []

        return self.mapped(source, unless_raising)

    def filtered(self, source: Any, test: Callable[[Any], Any]) -> Any:
        """Return the items that pass a test."""
        return self.mapped(source, lambda one: [one] if self.truth(test(one)) else [])

    def joined(self, parts: Sequence[Any]) -> Any:
        """Return the concatenation of several items."""
        parts = [part for part in parts if type(part) is not list or part]
        if all(type(part) is list for part in parts):
            return [one for part in parts for one in part]
        if len(parts) == 1:
            return parts[0]
        made: list[Generator] = []
        length: Term | None = ZERO
        for part in parts:
            own = None if isinstance(part, Unknown) else as_bag(part).length
            for one in self.generators(part):
                made.append(evolve(one, position=length and own and terms.add(length, one.position)))
            length = length and own and terms.add(length, own)
        why = next((part.why for part in parts if isinstance(part, Unknown)), "")
        return Unknown(why, Bag(list, tuple(made))) if why else Bag(list, tuple(made), length)

    def collected(self, kind: type, items: Any) -> Any:
        """Return the tuple, list or set of some items."""
        if isinstance(items, Unknown):
            return Unknown(items.why, items.upper)
        if kind in SETS:
            return Bag(kind, self.generators(items))
        return kind(items) if type(items) is list else evolve(items, kind=kind)

    def length(self, value: Any) -> Any:
        """Return the number of members."""
        items = self.items(value)
        if isinstance(items, Unknown):
            return self.unknown("", items)
        if type(items) is list or (items.length is not None and items.length.op == "const"):
            return len(items) if type(items) is list else items.length.name
        return Count(items.generators, value.generators if kind_of(value) in SETS else None, items.length)

    def has(self, collection: Any, value: Any) -> Any:
        """Return ``value in collection``."""
        items = self.members(collection)
        found = self.contains(self.generators(items), value)
        if found is None or not isinstance(items, Unknown):
            return self.boolean(found, items, value)
        return bool(self.guess(items.why)) and self.holds(found)

    def extreme(self, items: Any, key: Callable[[Any], Any] | None, is_max: bool) -> Any:
        """Return the least or the greatest of some items, which are not empty."""
        measure = key or (lambda one: one)

        def beats(a: Any, b: Any, is_partial: bool = False) -> Any:
            found = self.less(b, a) if is_max else self.less(a, b)
            if found is None and is_partial and type(a) is type(b) is tuple and a and b:
                return beats(a[0], b[0])
            return self.boolean(found, a, b)

        if type(items) is list:
            best = items[0]
            for one in items[1:]:
                is_better = beats(measure(one), measure(best))
                if key is None and isinstance(is_better, Scalar) and kind_of(one) is kind_of(best) is int:
                    best = scalar(terms.ite(is_better.term, self.number(one), self.number(best)))
                elif self.truth(is_better):
                    best = one
            return best
        generators = self.generators(items)
        unique = self._distinct(generators) if key is None and isinstance(items, Bag) else None
        is_total = unique is not None and all(kind_of(one.value) is int for one in unique)
        why = "" if is_total else self.unknown("the choice of a minimum or maximum", items).why
        best = self.pick(unique if is_total and unique else generators, why)
        limit = measure(best)
        better = self.filtered(items, lambda one: beats(measure(one), limit, is_partial=True))
        if isinstance(better, Unknown):
            self.path.guesses.append(better.why)
        else:
            self.assume(terms.negate(any_of(self.generators(better))))
        return best

    # Maps.

    def mapping(self, pairs: Any) -> Any:
        """Return the dict of some pairs."""
        pairs = self.mapped(pairs, lambda pair: [tuple(self.unpacked(pair, 2))])
        if type(pairs) is list:
            if all(is_atom(key) for key, _ in pairs):
                return dict(pairs)
            made: Any = {}
            for pair in pairs:
                made = self.merged(made, Bag(dict, (Generator((), TRUE, pair),)))
            return made
        found = Bag(dict, self.generators(pairs))
        repeats = None if isinstance(pairs, Unknown) else self.has_repeats(found.generators, by_key=True)
        if repeats is None or self.holds(repeats):
            return Unknown(self.unknown("a dict whose keys may repeat", pairs).why, found)
        return found

    def pairs(self, mapping: Any) -> Any:
        """Return the items of a map."""
        if kind_of(mapping) in (*MAPS, Counter):
            return list(mapping.items()) if type(mapping) is dict else Bag(list, mapping.generators)
        upper = mapping.upper if isinstance(mapping, Unknown) else None
        is_map = upper is not None and upper.kind in MAPS
        return Unknown(
            self.unknown("such a map", mapping).why, evolve(upper, kind=list) if upper and is_map else None
        )

    def without(self, mapping: Any, keys: Any) -> Any:
        """Return the pairs of a map that have none of these keys."""
        kept = []
        for one in self.opened(as_bag(mapping).generators):
            is_hit = None if isinstance(keys, Unknown) else self.contains(self.generators(keys), one.value[0])
            if is_hit is None:
                return self.unknown("a map whose keys may be equal", keys)
            kept.append(restricted(one, terms.negate(is_hit)))
        return Bag(dict, tuple(one for one in kept if one.guard is not FALSE))

    def merged(self, old: Any, new: Any) -> Any:
        """Return the dict with the pairs of two maps, of which the second takes precedence."""
        if type(old) is dict and type(new) is dict:
            return old | new
        if kind_of(old) in MAPS and kind_of(new) in MAPS:
            kept = self.without(old, self.items(new))
            return kept if isinstance(kept, Unknown) else Bag(dict, kept.generators + as_bag(new).generators)
        sides = [self.pairs(old), self.pairs(new)]
        is_bounded = not any(isinstance(one, Unknown) and one.upper is None for one in sides)
        upper = Bag(dict, self.generators(self.joined(sides))) if is_bounded else None
        return Unknown(self.unknown("such a map", old, new).why, upper)

    def as_map(self, mapping: Any, default: Any) -> Any:
        """Return a dict as a ``Map``, which drops the entries that equal its default."""
        if isinstance(mapping, Unknown):
            return Unknown(mapping.why)
        kept = []
        for one in self.opened(as_bag(mapping).generators):
            if (same := self.equal(one.value[1], default)) is None:
                return self.unknown("a Map with such values", one.value[1])
            kept.append(restricted(one, terms.negate(same)))
        return Bag(Map, tuple(one for one in kept if one.guard is not FALSE), default=default)

    def lookup(self, mapping: Any, key: Any, missing: Callable[[], Any]) -> Any:
        """Return the value of a key, or else the result of ``missing``."""
        pairs = self.pairs(mapping)
        is_open = isinstance(pairs, Unknown) and pairs.upper is None
        found = None if is_open else self.matching(self.generators(pairs), key, by_key=True)
        if found is None:
            return self.unknown("a map with such keys", pairs, key)
        if isinstance(pairs, Unknown):  # a dict, because an unknown Map has no upper bound
            return self.pick(found, pairs.why)[1] if self.guess(pairs.why) else missing()
        return self.pick(found)[1] if self.holds(any_of(found)) else missing()

    def grouped(self, pairs: Any, summary: Callable[[Any], Any]) -> Any:
        """Return the dict from each key of some pairs to a summary of the items of its values."""
        pairs = pairs if isinstance(pairs, Unknown) else Bag(list, self.generators(pairs))

        def entry(key: Any) -> Any:
            own = self.filtered(pairs, lambda pair: self.boolean(self.equal(pair[0], key)))
            return [(key, summary(self.mapped(own, lambda pair: [pair[1]])))]

        if isinstance(pairs, Unknown):
            return self.unknown("", pairs)
        found = self.mapped(
            self.items(self.collected(set, self.mapped(pairs, lambda pair: [pair[0]]))), entry
        )
        return self.unknown("", found) if isinstance(found, Unknown) else Bag(dict, self.generators(found))

    # Sequences.

    def range(self, low: Term, high: Term) -> Bag:
        """Return the integers from ``low`` up to, but without, ``high``."""
        index, length = self.variable(INT), self.larger(terms.subtract(high, low), ZERO)
        value = scalar(terms.add(low, index))
        return Bag(
            range,
            (Generator((index,), terms.within(ZERO, index, terms.subtract(high, low)), value, index),),
            length,
        )

    def larger(self, a: Term, b: Term) -> Term:
        """Return the maximum of two terms."""
        if self.is_implied(terms.at_most(b, a)):
            return a
        return b if self.is_implied(terms.at_most(a, b)) else terms.ite(terms.less(a, b), b, a)

    def at(self, sequence: Any, index: Any) -> Any:
        """Return ``sequence[index]``."""
        items = self.items(sequence)
        if isinstance(items, Unknown) and items.upper is None:
            return self.unknown("", items)
        length = None if isinstance(items, Unknown) else as_bag(items).length
        if length is None or not is_number(index):
            if not self.holds(any_of(self.generators(items))):
                self.fail()
            if getattr(items, "is_sorted", False) and type(index) is int and index in (0, -1):
                return self.extreme(items, None, index == -1)
            return self.pick(
                self.generators(items), self.unknown("a position in a collection", items, index).why
            )
        position = self.number(index)
        if self.decides(terms.less(position, ZERO)):
            position = terms.add(position, length)
        if not self.decides(terms.within(ZERO, position, length)):
            self.fail()
        return self.pick(
            restricted(one, terms.equal(one.position, position)) for one in self.generators(items)
        )

    def sliced(self, sequence: Any, start: Any, stop: Any) -> Any:
        """Return the items of ``sequence[start:stop]``."""
        items = self.items(sequence)
        if type(items) is list and all(one is None or isinstance(one, int) for one in (start, stop)):
            return items[start:stop]
        length = None if isinstance(items, Unknown) else as_bag(items).length
        if length is None or not all(one is None or is_number(one) for one in (start, stop)):
            why = self.unknown("a slice of a collection without order", items, start, stop).why
            return items if isinstance(items, Unknown) else Unknown(why, Bag(list, self.generators(items)))

        def clamped(bound: Any) -> Term:
            term = self.number(bound)
            if self.decides(terms.less(term, ZERO)):
                return self.larger(terms.add(term, length), ZERO)
            return term if self.decides(terms.at_most(term, length)) else length

        low, high = ZERO if start is None else clamped(start), length if stop is None else clamped(stop)
        made = []
        for one in self.generators(items):
            lower = TRUE if low is ZERO else terms.at_most(low, one.position)
            one = restricted(
                one, terms.conj(lower, TRUE if high is length else terms.less(one.position, high))
            )
            made.append(evolve(one, position=terms.subtract(one.position, low)))
        kept = tuple(one for one in made if one.guard is not FALSE)
        return _plain(Bag(list, kept, self.larger(terms.subtract(high, low), ZERO)))

    def zipped(self, first: Any, second: Any) -> Any:
        """Return the pairs of the items at equal positions."""
        if type(first) is list and type(second) is list:
            return list(zip(first, second, strict=False))
        a, b = (
            Bag(list, self.generators(one)) if isinstance(one, Unknown) else as_bag(one)
            for one in (first, second)
        )
        is_aligned = False
        if a.by_node and b.by_node:
            nodes = [
                Bag(set, tuple(evolve(one, value=one.position) for one in side.generators)) for side in (a, b)
            ]
            is_aligned = self.truth(self.boolean(self.equal(*nodes)))
        made = []
        for x, y in itertools.product(self.opened(a.generators), self.opened(b.generators)):
            same = TRUE
            if is_aligned or (a.length and b.length):
                same = (
                    (self.equal(x.position, y.position) or TRUE)
                    if is_aligned
                    else terms.equal(x.position, y.position)
                )
            guard = terms.conj(x.guard, y.guard, same)
            made.append(
                simplified(Generator(x.variables + y.variables, guard, (x.value, y.value), x.position))
            )
        found = tuple(one for one in made if one.guard is not FALSE)
        if a.length and b.length:
            return Bag(
                list, found, terms.subtract(terms.add(a.length, b.length), self.larger(a.length, b.length))
            )
        why = self.unknown("positions in a collection without order", first, second).why
        return Bag(list, found, by_node=True) if is_aligned else Unknown(why, Bag(list, found))

    def unpacked(self, value: Any, count: int) -> list[Any]:
        """Return the members of a value that must have exactly ``count`` of them."""
        items = self.items(value)
        length = None if isinstance(items, Unknown) else as_bag(items).length
        if length is not None and not self.holds(terms.equal(length, terms.integer(count))):
            self.fail()
        return items if type(items) is list else [self.at(items, k) for k in range(count)]


def _plain(bag: Bag) -> Any:
    """Return a bag as a Python list if its members and their order are fixed."""
    generators = bag.generators
    if any(one.variables or one.guard is not TRUE for one in generators):
        return bag
    in_order = bag.length is not None and all(
        one.position is terms.integer(k) for k, one in enumerate(generators)
    )
    return [one.value for one in generators] if in_order or len(generators) < 2 else bag
