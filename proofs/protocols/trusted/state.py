"""Reads and writes fields. A field is constant until a step writes it, and is forgotten if it gets an unknown value."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from functools import partial
from typing import Any

from attrs import evolve

from everyway.language import Map

from . import terms
from .cells import Cell, Updates
from .start import Start
from .terms import TRUE, Term, conj, equal
from .values import Bag, Generator, Record, Scalar, Shape, Stored, Unknown, any_of, is_atom, kind_of, term_of

MAX_SHAPES = 64
Field = tuple[str, str]


class State(Start):
    """The fields of nodes and observers. The vocabulary grows between explorations, which voids their results."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.cells: dict[Field, Cell] = {}
        self.forgotten: dict[Field, str] = {}  # why a field of a node or a message may hold any value
        self.touched: set[Field] = set()  # the fields that have been read
        self.discoveries: dict[Any, Callable[[], Any]] = {}  # the pending changes of the vocabulary

    def is_known(self, known: list[Any], item: Any) -> bool:
        """Return whether an item is in a list of the vocabulary. If not, it will be added."""
        if item not in known:
            self.discoveries[id(known), item] = partial(known.append, item)
        return item in known

    def forget(self, field: Field, why: str) -> Updates:
        """Let a field of a node or a message hold any value, from the next exploration on."""
        self.discoveries[field] = partial(self.forgotten.setdefault, field, why)
        return {}

    def record(self, owner: str, me: tuple[Term, ...]) -> Record:
        """Return a node or an observer in the current state."""
        first, is_node = self.initial[owner][0].value, owner in self.classes
        fields: dict[str, Any] = {name: Stored(owner, name, me) for name in first.fields}
        return Record(first.cls, fields | ({"id": Scalar(*me) if me else owner} if is_node else {}), is_node)

    def entries(self, cell: Cell, me: tuple[Term, ...]) -> list[Generator]:
        """Return generators of the pairs of a key and a value. In a tuple, the key is also the position."""
        found = []
        for key, shape in itertools.product(cell.keys, cell.shapes):
            own = tuple(map(self.variable, key.sorts))
            pair = key.filled(iter(own)), shape.filled(cell.holes(key, shape, *me, *own))
            found.append(Generator(own, cell.has(key, shape, *me, *own), pair, *own[: cell.kind is tuple]))
        return found

    def read(self, stored: Stored) -> Any:
        """Return the value of a field in the current state."""
        self.touched.add(field := (stored.owner, stored.name))
        if field in self.forgotten:
            return Unknown(self.forgotten[field])
        if (cell := self.cells.get(field)) is None:
            return self.initial_value(*field, stored.me)
        found = Bag(Map, tuple(self.entries(cell, stored.me)), default=cell.default)
        if cell.kind is tuple:
            self.assume((length := cell.symbol("length")(*stored.me)) >= 0)
            return evolve(found.each(lambda pair: pair[1]), kind=tuple, length=length)
        if cell.kind is frozenset:
            return evolve(found.each(lambda pair: pair[0]), kind=frozenset)
        return found if cell.kind else self.pick(found.generators)[1]

    def write(self, owner: str, name: str, me: tuple[Term, ...], value: Any) -> Updates:
        """Return the updates that set a field."""
        if (field := (owner, name)) in self.forgotten or value == Stored(owner, name, me):
            return {}
        value = self.read(value) if isinstance(value, Stored) else value
        if (cell := self._cell_for(field, value)) is not self.cells.get(field):
            self.discoveries[field, Cell] = partial(self.cells.update, {field: cell})
            return {}
        groups = self._by_shape(cell, value)
        why = "values of too many shapes" if len(cell.keys + cell.shapes) > MAX_SHAPES else ""
        if why := next((pair.doubt for pair in groups if pair.doubt), why):
            return self.forget(field, why)
        known = [all([*map(self.is_known, (cell.keys, cell.shapes), pair.parts)]) for pair in groups]
        return self._updates(cell, me, groups, value) if all(known) else {}

    def _cell_for(self, field: Field, value: Any) -> Cell:
        """Return a field's cell; a new one if it has none, or if its tuples turn out to differ in length."""
        if (cell := self.cells.get(field)) is None:
            first, own = self.initial[field[0]][0].value.fields.get(field[1]), self.me(field[0])
            kind = tuple if first == () else first.kind if isinstance(first, Bag) else None
            return Cell(*field, kind, tuple(one.sort for one in own), getattr(first, "default", None))
        lengths = {len(one.parts) for one in cell.shapes if one.kind == "tuple" and cell.kind is None}
        is_varying = lengths and kind_of(value) is tuple and (type(value) is Bag or {len(value)} != lengths)
        return Cell(*field, tuple, cell.own) if is_varying else cell

    def _by_shape(self, cell: Cell, value: Any) -> dict[Shape, list[Generator]]:
        """Return the pairs of a key and a value that represent the new value of a field."""
        if cell.kind is None:
            shape, holes = self.split(((), value))
            return {shape: [Generator((), TRUE, holes)]}
        has_default = is_atom(cell.default) and repr(getattr(value, "default", None)) == repr(cell.default)
        if kind_of(value) is not cell.kind or cell.kind not in (frozenset, tuple, Map) or not has_default:
            return {Shape("any", self.unknown("values of several types", value).why): []}
        if cell.kind is frozenset:
            return self.by_shape(value.each(lambda member: (member, ())))
        return self.by_shape(self.enumerated(self.members(value)) if cell.kind is tuple else value)

    def _updates(self, cell: Cell, me: tuple[Term, ...], groups: dict[Shape, Any], value: Any) -> Updates:
        length = cell.symbol("length")
        here = conj(*map(equal, length.parameters, me))
        new = {one.name: one(*one.parameters) for one in cell.symbols()}
        new |= {one.name: new[one.name] & ~here for one in cell.symbols() if one.role == "member"}
        if cell.kind is tuple:
            new[length.name] = terms.ite(here, term_of(self.size(value)), new[length.name])
        for (key, shape), one in ((pair.parts, one) for pair in groups for one in groups[pair]):
            member = cell.symbol("member", key)
            at = member.parameters[len(me) :]
            own, guard, solved = terms.solve(one.variables, conj(one.guard, *map(equal, at, one.value)))
            holes = [terms.substitute(hole, solved) for hole in one.value[len(at) :]]
            if guard.doubt or any(v in hole.free for v in own for hole in holes):
                why = guard.doubt or self.located("values that their keys do not determine")
                return self.forget((cell.owner, cell.name), why)
            guard = here & terms.exists(own, guard)
            new |= {member.name: guard | new[member.name]} if member.name in new else {}
            pairs = [(cell.symbol("hole", key, shape, k), hole) for k, hole in enumerate(holes)]
            for symbol, term in (*pairs, (cell.symbol("tag", key), terms.constant(cell.shapes.index(shape)))):
                if symbol.name in new and term is not symbol(*me, *at):
                    new[symbol.name] = terms.ite(guard, term, new[symbol.name])
        return new

    def initial_condition(self, cell: Cell) -> Term:
        """Return the condition that a cell has its initial value."""
        me = self.me(cell.owner)

        def assume_start() -> None:
            updates = self.write(cell.owner, cell.name, me, self.initial_value(cell.owner, cell.name, me))
            for one in (one for one in cell.symbols() if one.name in updates):
                new = terms.substitute(updates[one.name], dict(zip(one.parameters, me, strict=False)))
                rest = one.parameters[len(me) :]
                self.assume(terms.for_all(rest, equal(one(*me, *rest), new)))

        return terms.for_all(me, terms.upper(any_of(self.explore(assume_start))))
