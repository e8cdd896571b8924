"""The vocabulary of the translation: which symbols represent each field, and how fields are read and written.

The shapes of values are discovered by translating until no new one appears. A field stays a constant until a step
writes it, and is forgotten once a step writes an unknown value to it.
"""

from __future__ import annotations

import itertools
from collections.abc import Collection
from enum import Enum
from typing import Any

from attrs import Factory, define, frozen

from everyway.language import Map, Protocol

from . import terms
from .comparisons import as_bag
from .paths import any_of, restricted
from .smt import Solver
from .start import Start
from .terms import BOOL, FALSE, INT, TRUE, ZERO, Term
from .values import Bag, Generator, Record, Shape, Stored, Unknown, is_atom, kind_of

MAX_SHAPES = 48
Updates = dict[str, Term]
"""The new value of each changed symbol, in terms of its ``parameters`` and the state before."""


@define(eq=False)
class Cell:
    """One field of an owner, or the messages in flight.

    A single value is a tag, which selects a shape, and a function for each hole. A collection is a relation for each
    shape of its members: for a ``Map`` these are pairs of key and value, and for a tuple pairs of index and value.
    """

    owner: str
    name: str
    kind: type | None
    own: tuple[str, ...]
    """The sort of the owner, if it is a family."""
    default: Any = None
    shapes: list[Shape] = Factory(list)
    known: int = 0
    """How many shapes had been found when the current exploration began."""


@frozen(eq=False)
class Symbol:
    """A function or relation of the state."""

    name: str
    sorts: tuple[str, ...]
    result: str
    cell: Cell
    shape: Shape | None = None
    """None for a tag, or for the length of a tuple."""
    hole: int | None = None

    @property
    def parameters(self) -> tuple[Term, ...]:
        """The variables in terms of which its updates are given."""
        return tuple(terms.variable(f"p{k}", sort) for k, sort in enumerate(self.sorts))

    def __call__(self, *arguments: Term) -> Term:
        """Return its application."""
        return terms.apply(self.name, self.result, *arguments)


def label(shape: Shape) -> str:
    """Return a shape as it would be written, with ``_`` for each hole."""
    parts = ", ".join(map(label, shape.parts))
    if shape.kind == "atom":
        return shape.detail[1].name or "0" if isinstance(shape.detail[1], Enum) else repr(shape.detail[1])
    if shape.kind in ("tuple", "record"):
        return f"{getattr(shape.detail, '__name__', '')}({parts})"
    return "_".join(shape.detail) if shape.kind == "text" else "_" if shape.kind == "hole" else "?"


class State(Start):
    """Reads and writes fields."""

    def __init__(self, protocol: Protocol, fixed: Collection[str], solver: Solver, work: int) -> None:
        super().__init__(protocol, fixed, solver, work)
        self.cells: dict[tuple[str, str], Cell] = {}
        self.symbols: dict[str, Symbol] = {}
        self.forgotten: dict[tuple[str, str], str] = {}
        """The reason for each field of a node or a message that may hold any value."""
        self.sequences: set[tuple[str, str]] = set()
        """The tuples whose length varies."""
        self.touched: dict[Cell, None] = {}
        """The collections that have been read."""
        self._hidden: dict[tuple[str, str], str] = {}
        self._symbols: dict[tuple[Cell, Shape | None, int | None], Symbol] = {}

    def symbol(self, cell: Cell, shape: Shape | None = None, hole: int | None = None) -> Symbol:
        """Return a cell's tag or length, the relation of a shape, or the function of a hole."""
        if (cell, shape, hole) not in self._symbols:
            name = (
                f"{cell.owner}.{cell.name}"
                + (f": {label(shape)}" if shape else "")
                + (f".{hole}" if hole else "")
            )
            while name in self.symbols or name.startswith((*terms.NUMBERINGS, "parameter:")):
                name = f"'{name}"
            sorts = cell.own + (shape.sorts if shape and cell.kind else ())
            result = INT if shape is None else BOOL if hole is None else shape.sorts[hole]
            self._symbols[cell, shape, hole] = self.symbols[name] = Symbol(
                name, sorts, result, cell, shape, hole
            )
        return self._symbols[cell, shape, hole]

    def clear(self) -> None:
        """Drop all cells and symbols."""
        self.cells, self.symbols, self._symbols = {}, {}, {}

    def refresh(self) -> None:
        """Let reads see what writes have found. This must not happen within an exploration, which repeats reads."""
        for cell in list(self.cells.values()):
            if not cell.known and cell.owner in self.initial:
                self.initial_condition(cell)
            cell.known = len(cell.shapes) or -1
        self._hidden = dict(self.forgotten)

    def record(self, owner: str, me: tuple[Term, ...]) -> Record:
        """Return a node or an observer in the current state."""
        cls = self.initial[owner][0].value.cls
        fields: dict[str, Any] = {
            name: Stored(owner, name, me) for name in self.initial[owner][0].value.fields
        }
        is_node = owner in self.classes
        return Record(cls, fields | ({"id": self.name_of(owner, me)} if is_node else {}), is_current=is_node)

    def initial_value(self, owner: str, name: str, me: tuple[Term, ...]) -> Any:
        """Return the value of a field at the start."""
        return True if name == "<up>" else super().initial_value(owner, name, me)

    def members_of(self, cell: Cell, me: tuple[Term, ...]) -> tuple[Generator, ...]:
        """Return generators of the members of a collection."""
        found = []
        for shape in cell.shapes[: max(cell.known, 0)]:
            own = tuple(map(self.variable, shape.sorts))
            value = shape.filled(iter(own))
            guard = self.symbol(cell, shape)(*me, *own)
            found.append(
                Generator(own, guard, value[1], own[0])
                if cell.kind is tuple
                else Generator(own, guard, value)
            )
        return tuple(found)

    def read(self, stored: Stored) -> Any:
        """Return the value of a field in the current state."""
        key, me = (stored.owner, stored.name), stored.me
        if key in self._hidden:
            return Unknown(self._hidden[key])
        cell = self.cells.get(key)
        if cell is None or not cell.known:
            return self.initial_value(*key, me)
        self.touched |= {cell: None} if cell.kind else {}
        if cell.kind is tuple:
            self.assume(terms.at_most(ZERO, length := self.symbol(cell)(*me)))
            return Bag(tuple, self.members_of(cell, me), length)
        if cell.kind:
            return Bag(cell.kind, self.members_of(cell, me), default=cell.default)
        tags = [terms.equal(self.symbol(cell)(*me), terms.integer(k)) for k in range(cell.known)]
        shape = cell.shapes[self.branch(tags) if cell.known != 1 else 0]
        return shape.filled(self.symbol(cell, shape, k)(*me) for k in itertools.count())

    def note(self, cell: Cell, shape: Shape) -> None:
        """Add a shape to a cell."""
        if shape not in cell.shapes:
            cell.shapes.append(shape)
        if len(cell.shapes) > MAX_SHAPES and cell.owner in self.initial:
            self.forget(cell, "values of too many shapes")
        elif len(cell.shapes) > 4 * MAX_SHAPES:
            self.refuse("messages of too many shapes")

    def forget(self, cell: Cell, why: str) -> Updates:
        """Let a field hold any value, from the next pass on."""
        self.forgotten.setdefault((cell.owner, cell.name), why)
        return {}

    def write(self, owner: str, name: str, me: tuple[Term, ...], value: Any) -> Updates:
        """Return the updates that set a field."""
        if isinstance(value, Stored):
            if (value.owner, value.name, value.me) == (owner, name, me):
                return {}
            value = self.read(value)
        if (owner, name) in self._hidden:
            return {}
        if (owner, name) not in self.cells:
            first = True if name == "<up>" else self.initial[owner][0].value.fields[name]
            is_sequence = first == () or (owner, name) in self.sequences
            kind = tuple if is_sequence else first.kind if isinstance(first, Bag) else None
            own = (owner,) if owner in self.families else ()
            self.cells[owner, name] = Cell(owner, name, kind, own, getattr(first, "default", None))
        cell = self.cells[owner, name]
        here = terms.conj(*map(terms.equal, self.symbol(cell).parameters, me))
        if cell.kind:
            return self._write_collection(cell, here, value)
        shape, holes = self.split(value)
        lengths = {len(one.parts) for one in (shape, *cell.shapes) if one.kind == "tuple"}
        if kind_of(value) is tuple and lengths and (len(lengths) > 1 or isinstance(value, Bag)):
            self.sequences.add((owner, name))
            return {}
        if shape.is_vague:
            return self.forget(cell, next(_reasons(shape)))
        self.note(cell, shape)
        new = {self.symbol(cell): terms.integer(cell.shapes.index(shape))}
        new |= {self.symbol(cell, shape, k): hole for k, hole in enumerate(holes)}
        return {one.name: terms.ite(here, term, one(*one.parameters)) for one, term in new.items()}

    def _write_collection(self, cell: Cell, here: Term, value: Any) -> Updates:
        is_fitting = kind_of(value) is cell.kind and cell.kind in (frozenset, tuple, Map)
        if (
            not is_fitting
            or not is_atom(cell.default)
            or (cell.kind is Map and repr(value.default) != repr(cell.default))
        ):
            return self.forget(cell, self.unknown("values of several types", value).why)
        bag, updates = as_bag(value), {}
        generators = bag.generators
        if cell.kind is tuple:
            if bag.length is None:
                return self.forget(cell, self.unknown("a tuple whose order is not known").why)
            generators = tuple(
                Generator(one.variables, one.guard, (_index(one), one.value)) for one in generators
            )
            length = self.symbol(cell)
            updates[length.name] = terms.ite(here, bag.length, length(*length.parameters))
        groups, guesses = self.by_shape(generators)
        for why in (*guesses, *(reason for shape in groups for reason in _reasons(shape))):
            return self.forget(cell, why)
        for shape in groups:
            self.note(cell, shape)
        for shape in cell.shapes:
            symbol = self.symbol(cell, shape)
            new = terms.operands(self.produces(symbol, groups.get(shape, [])), "or")
            kept = terms.conj(terms.negate(here), symbol(*symbol.parameters))
            updates[symbol.name] = terms.disj(*(terms.conj(here, one) for one in new), kept)
        return updates

    def produces(self, symbol: Symbol, generators: list[Generator]) -> Term:
        """Return the condition that generators of holes produce the last parameters of a relation."""
        holes = symbol.parameters[len(symbol.cell.own) :]
        bodies = [terms.conj(one.guard, *map(terms.equal, holes, one.value)) for one in generators]
        return terms.disj(*map(terms.exists, (one.variables for one in generators), bodies))

    def initial_condition(self, cell: Cell) -> Term:
        """Return the condition that a cell has its initial value."""
        me, cases = self.me(cell.owner), []
        for path in self.explore(
            lambda: self.write(cell.owner, cell.name, me, self.initial_value(cell.owner, cell.name, me))
        ):
            parts = []
            for name, body in path.value.items():
                symbol = self.symbols[name]
                rest = symbol.parameters[len(me) :]
                value = terms.substitute(body, dict(zip(symbol.parameters, me, strict=False)))
                parts.append(terms.for_all(rest, terms.equal(symbol(*me, *rest), value)))
            cases.append(terms.exists(path.fresh, terms.conj(path.guard, *parts)))
        return terms.for_all(me, terms.disj(*cases))

    def representation_facts(self, cell: Cell) -> list[Term]:
        """Return what holds of a cell's symbols because they represent a single value, a tuple or a ``Map``."""
        me, number = self.me(cell.owner), self.symbol(cell)(*self.me(cell.owner))
        if cell.kind is None:
            return [terms.for_all(me, terms.within(ZERO, number, terms.integer(len(cell.shapes))))]
        facts, pairs = [], list(self.members_of(cell, me))
        if cell.kind is tuple:
            facts.append(terms.for_all(me, terms.at_most(ZERO, number)))
            for one in pairs:
                is_inside = terms.within(ZERO, one.position, number)
                facts.append(terms.for_all((*me, *one.variables), terms.implies(one.guard, is_inside)))
            index = self.variable(INT)
            is_filled = any_of(restricted(one, terms.equal(one.position, index)) for one in pairs)
            facts.append(
                terms.for_all((*me, index), terms.implies(terms.within(ZERO, index, number), is_filled))
            )
            pairs = [Generator(one.variables, one.guard, (_index(one), one.value)) for one in pairs]
        if cell.kind in (tuple, Map):
            facts.append(terms.for_all(me, terms.negate(self.has_repeats(pairs, by_key=True) or FALSE)))
        return [one for one in facts if one is not TRUE]


def _index(generator: Generator) -> Any:
    return Shape("hole", INT).filled(iter([generator.position]))


def _reasons(shape: Shape) -> Any:
    if shape.kind == "any":
        yield shape.detail
    for part in shape.parts:
        yield from _reasons(part)
