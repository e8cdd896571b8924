"""Reads and writes fields, and finds the symbols that they need.

A field is taken to be constant until a step writes it. It then gets a cell, with the shapes of the values that are
written. If it gets a value that no shape represents, it is *forgotten*: from then on every read gives ``Unknown``.

Each of these assumptions may turn out wrong during an exploration. The correction is only recorded in ``discoveries``,
and ``translation`` then applies it and discards all results. So the final results come from explorations that have
confirmed every assumption for arbitrary states.
"""

import itertools
from collections.abc import Callable, Hashable
from functools import partial
from operator import itemgetter
from typing import Any

from attrs import evolve

from everyway.language import Map
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import NETWORK, Cell, Updates
from everyway.proofs.protocols.trusted.interpreter.hashing import check_hashable
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.terms import TRUE, Term, conj, equal
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Generator,
    Record,
    Scalar,
    Shape,
    Stored,
    Unknown,
    Value,
    any_of,
    is_atom,
    kind_of,
    term_of,
)

from .nodes import Me, Nodes

MAX_SHAPES = 64
Field = tuple[str, str]
"""An owner or the ``repr`` of a message's class, and the name of a field."""
Entries = dict[Shape, list[Generator]]
"""The pairs of a key and a value in a field, by their shapes. Each generator gives the holes of both."""


class State:
    """The fields of nodes and observers."""

    def __init__(self, interpreter: Interpreter, nodes: Nodes) -> None:
        self._paths, self._comparisons, self._bags = (
            interpreter.paths,
            interpreter.comparisons,
            interpreter.bags,
        )
        self._nodes = nodes
        self.cells: dict[Field, Cell] = {}
        self.forgotten: dict[Field, str] = {}
        """Why a field of a node or a message may hold any value."""
        self.watched: list[str] = []
        """What promises read besides fields: ``UP``, ``NETWORK`` and observers. Steps maintain only these."""
        self.touched: set[Field] = set()
        """The fields that have been read."""
        self.discoveries: dict[Hashable, Callable[[], object]] = {}
        self.doubts: dict[str, None] = {}
        """What the promises and the steps depend on that is not modelled."""

    # The vocabulary.

    def is_known(self, known: list[Any], item: Hashable) -> bool:
        """Return whether an item is in a list of the vocabulary. If not, it will be added."""
        if item not in known:
            self.discoveries[id(known), item] = partial(known.append, item)
        return item in known

    def forget(self, field: Field, why: str) -> None:
        """Let a field of a node or a message hold any value, from the next exploration on."""
        self.discoveries[field] = partial(self.forgotten.setdefault, field, why)

    def apply_discoveries(self) -> bool:
        """Change the vocabulary as the last exploration has found necessary, and return whether it has changed."""
        discoveries, self.discoveries = self.discoveries, {}
        known_forgotten = len(self.forgotten)
        for discover in discoveries.values():
            discover()
        if len(self.forgotten) > known_forgotten:  # messages may have other shapes now
            for field in list(self.cells):
                if field in self.forgotten or field[0] == NETWORK:
                    del self.cells[field]
        return bool(discoveries)

    def upper(self, formula: Term) -> Term:
        """Return the condition that a formula may be true, and note why that is not exact."""
        if formula.doubt:
            self.doubts |= {term.name: None for term in terms.subterms(formula) if term.op == "maybe"}
        return terms.upper(formula)

    # Reading.

    def record(self, owner: str, me: Me) -> Record:
        """Return a node or an observer in the current state."""
        initial = self._nodes.initial[owner][0].value
        fields: dict[str, Value] = {name: Stored(owner, name, me) for name in initial.fields}
        is_node = owner in self._nodes.classes
        if is_node:
            fields["id"] = Scalar(*me) if me else owner
        return Record(initial.cls, fields, is_current=is_node)

    def entries(self, cell: Cell, me: Me) -> list[Generator]:
        """Return generators of the pairs of a key and a value. In a tuple, the key is also the position."""
        pairs = []
        for key, shape in itertools.product(cell.keys, cell.shapes):
            holes = tuple(map(self._paths.variable, key.sorts))
            pair = key.filled(iter(holes)), shape.filled(cell.holes(key, shape, *me, *holes))
            position = holes[0] if cell.kind is tuple else None
            pairs.append(Generator(holes, cell.has(key, shape, *me, *holes), pair, position))
        return pairs

    def read(self, stored: Stored) -> Value:
        """Return the value of a field in the current state."""
        field = (stored.owner, stored.name)
        self.touched.add(field)
        if field in self.forgotten:
            return Unknown(self.forgotten[field], known_type=Hashable)
        if (cell := self.cells.get(field)) is None:
            return self._nodes.initial_value(stored.owner, stored.name, stored.me)
        pairs = Bag(Map, tuple(self.entries(cell, stored.me)), default=cell.default)
        if cell.kind is Map:
            return pairs
        if cell.kind is frozenset:
            return pairs.each(itemgetter(0)).as_kind(frozenset)
        if cell.kind is tuple:
            length = cell.symbol("length")(*stored.me)
            self._paths.assume(length >= 0)
            return evolve(pairs.each(itemgetter(1)), kind=tuple, length=length)
        value: Value = self._paths.pick(pairs.generators)[1]
        return value

    # Writing.

    def write(self, owner: str, name: str, me: Me, value: Value) -> Updates:
        """Return the updates that set a field. If the vocabulary does not suffice, a discovery voids the result."""
        field = (owner, name)
        check_hashable(self._paths, value)
        if field in self.forgotten or value == Stored(owner, name, me):
            return {}
        if isinstance(value, Stored):
            value = self.read(value)
        cell = self._cell_for(field, value)
        if cell is not self.cells.get(field):
            self.discoveries[field, Cell] = partial(self.cells.update, {field: cell})
            return {}
        entries = self._split(cell, value)
        doubts = [pair.doubt for pair in entries if pair.doubt]
        if doubts or len(cell.keys + cell.shapes) > MAX_SHAPES:
            self.forget(field, doubts[0] if doubts else "values of too many shapes")
            return {}
        are_known = []
        for pair in entries:
            key, shape = pair.parts
            are_known += [self.is_known(cell.keys, key), self.is_known(cell.shapes, shape)]
        return self._updates(cell, me, entries, value) if all(are_known) else {}

    def _cell_for(self, field: Field, value: Value) -> Cell:
        """Return a field's cell; a new one if it has none, or if its tuples turn out to differ in length."""
        owner, name = field
        cell = self.cells.get(field)
        if cell is None:
            initial = self._nodes.initial[owner][0].value.fields.get(name)
            own = tuple(node.sort for node in self._nodes.me(owner))
            if isinstance(initial, Bag):
                return Cell(owner, name, initial.kind, own, initial.default)
            return Cell(owner, name, tuple if initial == () else None, own)
        lengths = {len(shape.parts) for shape in cell.shapes if shape.kind == "tuple"}
        has_same_length = isinstance(value, tuple) and lengths == {len(value)}
        if cell.kind is None and lengths and kind_of(value) is tuple and not has_same_length:
            return Cell(owner, name, tuple, cell.own)
        return cell

    def _split(self, cell: Cell, value: Value) -> Entries:
        """Return the entries that represent the new value of a field."""
        if cell.kind is None:
            shape, holes = self._bags.split(((), value))
            return {shape: [Generator((), TRUE, holes)]}
        has_same_default = is_atom(cell.default) and repr(getattr(value, "default", None)) == repr(
            cell.default
        )
        if kind_of(value) is cell.kind and has_same_default:
            if cell.kind is tuple:
                return self._bags.by_shape(self._comparisons.enumerated(self._bags.members(value)))
            if isinstance(value, Bag) and cell.kind is frozenset:
                return self._bags.by_shape(value.each(lambda member: (member, ())))
            if isinstance(value, Bag) and cell.kind is Map:
                return self._bags.by_shape(value)
        return {Shape("any", self._paths.why("values of several types", value)): []}

    def _updates(self, cell: Cell, me: Me, entries: Entries, value: Value) -> Updates:
        """Return new definitions of all of a cell's symbols: the node's keys are removed, and each entry is put."""
        length = cell.symbol("length")
        is_me = terms.all_equal(length.parameters, me)
        updates = {}
        for symbol in cell.symbols():
            old = symbol(*symbol.parameters)
            updates[symbol.name] = old & ~is_me if symbol.role == "member" else old
        if cell.kind is tuple:
            updates[length.name] = terms.ite(is_me, term_of(self._bags.size(value)), updates[length.name])
        for pair, sources in entries.items():
            for source in sources:
                if why := self._put(updates, cell, me, pair, source):
                    self.forget((cell.owner, cell.name), why)
                    return {}
        return updates

    def _put(self, updates: Updates, cell: Cell, me: Me, pair: Shape, source: Generator) -> str:
        """Add the entries of a generator to some updates. If they are no function of the old state, return why."""
        key, shape = pair.parts
        member = cell.symbol("member", key)
        place = member.parameters[len(me) :]
        variables, guard, solved = terms.solve(
            source.variables, conj(source.guard, *map(equal, place, source.value, strict=False))
        )
        holes = [terms.substitute(hole, solved) for hole in source.value[len(place) :]]
        if guard.doubt:
            return guard.doubt
        if any(variable in hole.free for variable in variables for hole in holes):
            return self._paths.located("values that their keys do not determine")
        is_put = terms.all_equal(member.parameters, me) & terms.exists(variables, guard)
        if member.name in updates:
            updates[member.name] = is_put | updates[member.name]
        functions = [(cell.symbol("hole", key, shape, number), hole) for number, hole in enumerate(holes)]
        functions.append((cell.symbol("tag", key), terms.constant(cell.shapes.index(shape))))
        for symbol, new in functions:
            if symbol.name in updates and new is not symbol(*me, *place):
                updates[symbol.name] = terms.ite(is_put, new, updates[symbol.name])
        return ""

    def initial_condition(self, cell: Cell) -> Term:
        """Return the condition that a cell has its initial value: writing that value would change nothing."""
        me = self._nodes.me(cell.owner)

        def assume_start() -> None:
            updates = self.write(
                cell.owner, cell.name, me, self._nodes.initial_value(cell.owner, cell.name, me)
            )
            for symbol in cell.symbols():
                if symbol.name in updates:
                    new = terms.substitute(
                        updates[symbol.name], dict(zip(symbol.parameters, me, strict=False))
                    )
                    place = symbol.parameters[len(me) :]
                    self._paths.assume(terms.for_all(place, equal(symbol(*me, *place), new)))

        return terms.for_all(me, terms.upper(any_of(self._paths.explore(assume_start))))
