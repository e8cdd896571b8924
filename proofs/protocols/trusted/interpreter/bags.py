"""The primitive operations on collections of any size. ``prelude`` builds the others from these.

Forgetting the order of a collection is always sound: whatever then asks for a position gets ``Unknown``.
"""

import itertools
from collections.abc import Callable, Hashable, ItemsView, Iterable, KeysView, Sequence
from enum import EnumType
from operator import itemgetter
from typing import Any

from attrs import evolve

from everyway.language import Map, Message
from everyway.proofs.protocols.trusted import terms, values
from everyway.proofs.protocols.trusted.paths import Paths, Raised, remembered
from everyway.proofs.protocols.trusted.terms import FALSE, INT, TRUE, ZERO, Term
from everyway.proofs.protocols.trusted.values import (
    INTEGER,
    Bag,
    Generator,
    Record,
    Scalar,
    Shape,
    Text,
    Unknown,
    Value,
    expect,
    kind_of,
    listed,
    scalar,
    unordered,
)

from .comparisons import Comparisons
from .hashing import check_members_hashable
from .node_names import Family, NodeNames

type Items = "Value | list[Any]"
"""Something to iterate over. For convenience, the interpreter may pass a Python list of values."""
Split = tuple[Shape, tuple[Term, ...]]
"""A value's shape, and the terms in its holes."""
LARGEST_NUMBER_IN_A_HOLE = 9
"""A larger constant in a message, such as a status code, is treated like a member of an enum."""


def produces(generators: Iterable[Generator], holes: Sequence[Term]) -> Term:
    """Return the condition that generators of tuples of terms produce these terms."""
    return values.any_of(source.where(terms.all_equal(holes, source.value)) for source in generators)


class Bags:
    """Operations on collections."""

    def __init__(self, paths: Paths, names: NodeNames, comparisons: Comparisons) -> None:
        self.paths, self._names, self._comparisons = paths, names, comparisons

    # Shapes.

    def as_node(self, value: Value) -> Value:
        """Return a string as the name of a node if it is one, and any other value as it is."""
        is_other_string = type(value) is str and value not in self._names.singles
        if not is_other_string and not isinstance(value, Text):
            return value
        for name in self._names.singles:
            if self.paths.holds(self._comparisons.equal(value, name), asks=True):
                return name
        for family in self._names.families.values():
            if (node := self._as_member_of(family, value)) is not None:
                return node
        return value

    def _as_member_of(self, family: Family, name: Value) -> Scalar | Unknown | None:
        """Return the node of a family that has a name, or None on the paths on which there is none."""
        node, number = self.paths.variable(family.sort), self.paths.variable(INT)
        is_named = self._comparisons.equal(Text(family.parts, (number + family.first,)), name)
        if is_named.doubt:
            return Unknown(is_named.doubt)
        index = terms.solve([number], is_named).values.get(number)
        if index is None:  # the name has another form
            return None
        if index.op == "app" and index.name == family.number(node).name:
            return Scalar(index.args[0])
        if not self.paths.holds(terms.within(index, terms.size(family.sort)), asks=True):
            return None
        has_index = terms.equal(family.number(node), index)
        return expect(Scalar, self.paths.pick([Generator((node,), has_index, Scalar(node))]))

    def split(self, value: Value) -> Split:
        """Return a value's shape and holes. It branches on truth values, and on whether a string names a node."""
        value = self._comparisons.truth(value) if kind_of(value) is bool else self.as_node(value)
        if isinstance(value, Scalar) or type(value) is int:
            term = values.term_of(value)
            return Shape("hole", term.sort), (term,)
        if isinstance(value, Text):
            return Shape("text", value.parts, (INTEGER,) * len(value.holes)), value.holes
        if values.is_atom(value):
            return Shape("atom", (type(value), value)), ()
        if type(value) is tuple:
            shapes, holes = self._split_all(value, is_message=False)
            return Shape("tuple", None, shapes), holes
        if isinstance(value, Record):
            shapes, holes = self._split_all(value.fields.values(), is_message=issubclass(value.cls, Message))
            return Shape("record", value.cls, shapes, tuple(value.fields)), holes
        return Shape("any", self.paths.why("a collection inside another value", value)), ()

    def _split_all(
        self, parts: Iterable[Value], *, is_message: bool
    ) -> tuple[tuple[Shape, ...], tuple[Term, ...]]:
        shapes: list[Shape] = []
        holes: list[Term] = []
        for part in parts:
            if is_message and type(part) is int and part > LARGEST_NUMBER_IN_A_HOLE:
                shapes.append(Shape("atom", (int, part)))
            else:
                shape, own = self.split(part)
                shapes.append(shape)
                holes += own
        return tuple(shapes), tuple(holes)

    @remembered
    def by_shape(self, bag: Bag, split: Callable[[Any], Split] | None = None) -> dict[Shape, list[Generator]]:
        """Group a bag's members by their shapes, and replace each by the terms in its holes."""
        groups: dict[Shape, list[Generator]] = {}
        for source in self.paths.opened(bag.generators):
            for path in self.paths.explore(split or self.split, source.value, given=source.guard):
                shape, holes = path.value
                member = Generator(source.variables + path.variables, source.guard & path.guard, holes)
                groups.setdefault(shape, []).append(member)
        return groups

    # Iteration.

    def members(self, value: Items) -> Bag:
        """Return the list of what an iteration gives, except that the members of a set may be repeated."""
        if isinstance(value, list):
            return listed(value)
        kind, value = kind_of(value), values.as_tuple(value)
        if isinstance(value, Record) and "__iter__" in value.fields:  # the world
            iterate: Any = value.fields["__iter__"]
            value = iterate()
        if type(value) is tuple or type(value) is str or isinstance(value, EnumType):
            return listed(value)
        if kind in (type(None), bool, int):
            self.paths.fail("TypeError")
        if not isinstance(value, Bag):
            member = self.paths.unmodelled("iteration over such a value", value)
            return unordered([Generator((), terms.maybe(member.why), member)])
        bag = Bag(list, value.generators) if kind in (set, frozenset) else value.as_kind(list)
        if kind in values.MAPS:
            bag = bag.each(itemgetter(0))
        if bag.length is None and bag.fixed is not None:  # with at most one member, the order is known
            return listed(bag.fixed)
        return bag

    def items(self, value: Items) -> Bag:
        """Return the list of what an iteration gives."""
        if isinstance(value, Bag) and value.kind in (set, frozenset):
            value = self._distinct(value)
        return self.members(value)

    @remembered
    def _distinct(self, bag: Bag) -> Bag:
        """Return a list with each member of a set once. The members are named by their own holes."""
        if self._comparisons.has_repeats(bag) is FALSE:
            return unordered(bag.generators)
        distinct: list[Generator] = []
        for shape, group in self.by_shape(bag).items():
            holes = tuple(map(self.paths.variable, shape.sorts))
            member = shape.filled(iter(holes))
            is_repeated = self._comparisons.contains(unordered(distinct), member)
            # Equal strings are interchangeable. But of 1 and True, it is not known which one the set has kept.
            if shape.doubt or (is_repeated is not FALSE and kind_of(member) is not str):
                doubt = self.paths.maybe(shape.doubt or "a set with equal values of different types")
                return unordered(source.where(doubt) for source in bag.generators)
            distinct.append(Generator(holes, produces(group, holes) & ~is_repeated, member).simplified())
        return unordered(distinct)

    def is_fixed(self, value: Value) -> bool:
        """Return whether a collection's members and their order are the same in all executions of this path."""
        return self.members(value).fixed is not None

    def the(self, value: Value, why: str = "") -> Any:
        """Return the only member of a collection that is not empty; an arbitrary one if there is a reason ``why``."""
        doubt = self.paths.maybe(why) if why else TRUE
        return self.paths.pick(source.where(doubt) for source in self.items(value).generators)

    # New collections.

    def shuffled(self, value: Value, kind: Any = list, default: Value = None) -> Bag:
        """Return the ``members`` in any order, as a collection of some type."""
        return Bag(kind, self.members(value).generators, default=default)

    def collected(self, kind: Any, value: Items = ()) -> Value:
        """Return what an iteration gives as a collection of some type."""
        if kind in (set, frozenset):
            bag = self.members(value)
            check_members_hashable(self.paths, bag.generators)
        else:
            bag = self.items(value)
        for source in bag.generators:
            if source.guard.doubt and type(source.value) is Unknown:  # any number of any values
                known_type = Hashable if values.is_hashable(bag.as_kind(kind)) else None
                return Unknown(source.value.why, known_type=known_type)
        if kind is tuple and bag.fixed is not None:
            return tuple(bag.fixed)
        return bag.as_kind(kind)

    def ordered(self, pairs: Bag, length: Value) -> Bag:
        """Return the list with these pairs of a position and a member. The caller ensures that they fill it."""
        positions = [source.value[0] for source in pairs.generators]
        if not all(map(values.is_number, [length, *positions])):
            return unordered(pairs.each(itemgetter(1)).generators)
        placed = [
            evolve(source, value=source.value[1], position=values.term_of(position))
            for source, position in zip(pairs.generators, positions, strict=True)
        ]
        placed.sort(key=lambda source: terms.linear(source.position)[0])
        return Bag(list, tuple(placed), values.term_of(length))

    def joined(self, parts: Iterable[Items]) -> Bag:
        """Return the concatenation of several lists."""
        bags = [bag for bag in map(self.members, parts) if bag.generators]
        if len(bags) == 1:
            return bags[0]
        shifted, length = [], ZERO
        for bag in bags:
            if bag.length is None:
                return unordered(source for other in bags for source in other.generators)
            shifted += [evolve(source, position=length + source.position) for source in bag.generators]
            length += bag.length
        return Bag(list, tuple(shifted), length)

    def mapped(self, bag: Bag, each: Callable[[Any], Items], *, is_lazy: bool = False) -> Bag:
        """Return the concatenation of the lists that a function returns for the members of a list.

        A member for which the function raises may just be left out. That exception is recorded, so a proof excludes it.
        """

        def results(member: Value) -> Bag:
            try:
                return self.members(each(member))
            except Raised:
                if not is_lazy:
                    raise
                return listed([])  # the consumer of an iterator may stop before it gets that far

        if (fixed := bag.fixed) is not None:
            return self.joined(map(results, fixed))
        return self._summarized(bag, results)

    @remembered
    def _summarized(self, bag: Bag, results: Callable[[Value], Bag]) -> Bag:
        """Like ``mapped``, for any number of members: the function is explored once for each generator."""
        made = []
        keeps_length, keeps_order = True, bag.is_keyed or bag.length is not None
        for source in self.paths.opened(bag.generators):
            paths = self.paths.explore(results, source.value, given=source.guard)
            for path in paths:
                fixed = path.value.fixed
                keeps_length = keeps_length and fixed is not None and len(fixed) == 1
                keeps_order = keeps_order and fixed is not None and len(fixed) <= 1
            made += self._merged_results(source, paths)
        return Bag(
            list, unordered(made).generators, bag.length if keeps_length else None, is_keyed=keeps_order
        )

    def _merged_results(self, source: Generator, paths: list[Generator]) -> list[Generator]:
        """Return generators of what the paths give for a source. Paths that give the same member share one."""
        alike: dict[tuple[int, tuple[Term, ...], int], list[Generator]] = {}
        for path in paths:
            for index, part in enumerate(self.paths.opened(path.value.generators)):
                variables = source.variables + path.variables + part.variables
                identity = id(part.value.term if type(part.value) is Scalar else part.value)
                member = Generator(variables, path.guard & part.guard, part.value, source.position)
                alike.setdefault((index, variables, identity), []).append(member)
        merged = []
        for group in alike.values():
            guard = source.guard & terms.factored(member.guard for member in group)
            merged.append(values.without_local_functions(evolve(group[0], guard=guard).simplified()))
        return merged

    def keyed(self, bag: Bag) -> Bag | None:
        """Return the pairs of a key and a member if a list has keys but no length, and otherwise None."""
        if not bag.is_keyed or bag.length is not None:
            return None
        pairs = []
        for source in bag.generators:
            key = scalar(source.position) if isinstance(source.position, Term) else source.position
            pairs.append(source.of((key, source.value)))
        return unordered(pairs)

    # Sizes.

    def size(self, value: Value) -> Value:
        """Return ``len(value)``."""
        if not isinstance(value, Bag) or value.kind not in (set, frozenset):
            return self._count(self.members(value))
        with_repeats = self._count(value.as_kind(list))
        has_repeats = self._comparisons.has_repeats(value)
        size = with_repeats if has_repeats is FALSE else self._count(self.items(value))
        if isinstance(size, Scalar) and values.is_number(with_repeats) and not has_repeats.doubt:
            return values.Size(size.term, values.term_of(with_repeats), has_repeats)
        return size

    @remembered
    def _count(self, bag: Bag) -> Value:
        """Return the number of members that a bag's generators produce."""
        if bag.length is not None:
            return scalar(bag.length)
        guards: dict[tuple[Term, ...], list[Term]] = {}
        for source in map(Generator.simplified, self.paths.opened(bag.generators)):
            if source.guard.doubt:
                return Unknown(source.guard.doubt, known_type=int)
            names = {old: terms.variable(f"counted{k}", old.sort) for k, old in enumerate(source.variables)}
            guards.setdefault(tuple(names.values()), []).append(terms.substitute(source.guard, names))
        total = ZERO
        for variables, own in guards.items():
            is_disjoint = all(a & b is FALSE for a, b in itertools.combinations(own, 2))
            for guard in [terms.factored(own)] if is_disjoint else own:
                total += terms.count(variables, guard)
        return scalar(total)

    # Maps.

    def pairs(self, mapping: Bag) -> Bag:
        """Return ``mapping.items()``. Those of a ``Map`` are no set: ``in`` also finds each key with the default."""
        return Bag(ItemsView if mapping.kind is Map else KeysView, mapping.generators, mapping.length)

    def mapping(self, pairs: Bag) -> Bag:
        """Return the dict of a list of pairs. If keys repeat, each pair may or may not be in it."""
        check_members_hashable(self.paths, pairs.each(itemgetter(0)).generators)
        has_repeats = self._comparisons.has_repeats(pairs, itemgetter(0))
        if not has_repeats.doubt and not self.paths.holds(has_repeats):
            return pairs.as_kind(dict)
        doubt = self.paths.maybe("a dict whose keys may repeat")
        return unordered((source.where(doubt) for source in pairs.generators), dict)

    def merged(self, old: Bag, new: Bag) -> Bag:
        """Return the dict with the pairs of two maps, of which the second takes precedence."""
        check_members_hashable(self.paths, self.members(new).generators)
        sources = self.paths.opened(old.generators)
        replaced = [self._comparisons.contains(self.members(new), source.value[0]) for source in sources]
        if all(is_replaced is FALSE for is_replaced in replaced):
            return self.joined([old.as_kind(list), new.as_kind(list)]).as_kind(dict)
        kept = [source.where(~is_replaced) for source, is_replaced in zip(sources, replaced, strict=True)]
        return unordered([*kept, *new.generators], dict)
