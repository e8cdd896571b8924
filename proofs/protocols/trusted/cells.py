"""The vocabulary of a translation: the symbols that represent each field, and the transition system over them."""

import itertools
from collections.abc import Iterator, Sequence
from functools import cache
from typing import Any, Literal

from attrs import Factory, define, evolve, field, frozen

from . import terms
from .terms import BOOL, INT, TRUE, Term
from .values import NOTHING, Shape, Value

NETWORK = "<network>"
"""The owner of the cells "once" (the messages in flight) and "twice" (those of which there may be several copies)."""
GHOST = "<step promises>"
"""The owner of a flag for each promise about steps, which stays True until a step breaks it."""
UP = "<up>"
"""The name of the field that says whether a node is up."""
Updates = dict[str, Term]
"""The new value of each changed symbol, in terms of its ``parameters`` and the state before."""
Role = Literal["length", "member", "tag", "hole", "rigid"]


def observer_owner(name: Value) -> str:
    """Return the owner of an observer's fields."""
    return f"<observer {name}>"


def observer_name(owner: str) -> str:
    """Return the name of the observer that an owner stands for, or else the owner."""
    return owner.removeprefix("<observer ").removesuffix(">")


@cache
def label(shape: Shape) -> str:
    """Return a shape as it would be written, with the sorts in its holes."""
    return shape.format(iter(shape.sorts))


@define(eq=False)
class Cell:
    """A field of an owner, or the messages in flight, as a table from keys to values.

    A set has keys only, a tuple has its positions as keys, and a single value has the key ``()``. For each shape of
    keys, a relation says which are present, a tag gives the shape of the value, and a function gives each of its holes.
    """

    owner: str
    name: str
    kind: Any
    """``frozenset``, ``Map``, ``tuple``, or None for a single value."""
    own: tuple[str, ...] = ()
    """The sort of the owner, if it is a family. It is the first argument of every symbol."""
    default: Value = None
    keys: list[Shape] = Factory(list)
    shapes: list[Shape] = Factory(list)
    """The shapes of the values. A tag is a position in this list."""
    _symbols: dict[tuple[Role, Shape, Shape, int], Symbol] = field(factory=dict, init=False)

    def symbol(self, role: Role, key: Shape = NOTHING, shape: Shape = NOTHING, hole: int = 0) -> Symbol:
        """Return the length, the relation of members, the tag, or the function for a hole of a shape."""
        if (role, key, shape, hole) not in self._symbols:
            name = f"{role} {self.owner!r}.{self.name}[{label(key)}]"
            result = BOOL if role == "member" else INT
            if role == "hole":
                name, result = f"{name} {label(shape)}.{hole}", shape.sorts[hole]
            symbol = Symbol(name, self.own + key.sorts, result, role, self, key, shape, hole)
            self._symbols[role, key, shape, hole] = symbol
        return self._symbols[role, key, shape, hole]

    def symbols(self) -> Iterator[Symbol]:
        """Yield all its symbols."""
        if self.kind is tuple:
            yield self.symbol("length")
        for key in self.keys:
            if self.kind not in (None, tuple):
                yield self.symbol("member", key)
            if len(self.shapes) > 1:
                yield self.symbol("tag", key)
            for shape in self.shapes:
                for hole in range(len(shape.sorts)):
                    yield self.symbol("hole", key, shape, hole)

    def has(self, key: Shape, shape: Shape | None, *place: Term) -> Term:
        """Return the condition that a node has a key, perhaps with a value of some shape."""
        if self.kind is None:
            is_present = TRUE
        elif self.kind is tuple:
            *me, index = place
            is_present = terms.within(index, self.symbol("length")(*me))
        else:
            is_present = self.symbol("member", key)(*place)
        if shape is None or len(self.shapes) == 1:
            return is_present
        tag = self.symbol("tag", key)(*place)
        return is_present & terms.equal(tag, terms.constant(self.shapes.index(shape)))

    def holes(self, key: Shape, shape: Shape, *place: Term) -> Iterator[Term]:
        """Yield the terms in the holes of a key's value."""
        return (self.symbol("hole", key, shape, hole)(*place) for hole in itertools.count())


@frozen(eq=False)
class Symbol:
    """A function or relation. One without a cell is *rigid*: a parameter, a size or a numbering of nodes."""

    name: str
    sorts: tuple[str, ...]
    result: str
    role: Role = "rigid"
    cell: Any = None
    key: Shape = NOTHING
    shape: Shape = NOTHING
    hole: int = 0

    @property
    def parameters(self) -> tuple[Term, ...]:
        """The variables in terms of which its updates are given."""
        return tuple(terms.variable(f"p{number}", sort) for number, sort in enumerate(self.sorts))

    def __call__(self, *arguments: Term) -> Term:
        """Return its application."""
        return terms.apply(self.name, self.result, *arguments)

    def is_defined(self, *place: Term) -> Term:
        """Return the condition that its value represents a part of the state."""
        if self.role not in ("tag", "hole"):
            return TRUE
        cell: Cell = self.cell
        return cell.has(self.key, self.shape if self.role == "hole" else None, *place)

    def facts(self) -> list[Term]:
        """Return what holds in every state because of what it represents."""
        return [terms.for_all(fact.free, fact) for fact in self._open_facts()]

    def _open_facts(self) -> list[Term]:
        place = self.parameters
        value = self(*place)
        if self.role == "rigid" and place:  # a numbering gives the nodes different numbers, from 0
            other = terms.variable("other", place[0].sort)
            is_apart = terms.equal(place[0], other) | (value < self(other)) | (self(other) < value)
            return [terms.within(value, terms.size(other.sort)), is_apart, terms.exists(place, value < 1)]
        if self.role == "member" and (self.cell.owner, self.cell.name) == (NETWORK, "twice"):
            return [~value | evolve(self.cell, name="once").has(self.key, None, *place)]
        if self.role == "tag":
            return [terms.within(value, terms.constant(len(self.cell.shapes)))]
        return [value >= 0] if self.role == "length" else []


@frozen(eq=False)
class Action:
    """The paths through one handler or event that have the same effect."""

    name: str
    variables: tuple[Term, ...]
    guard: Term
    updates: Updates


@frozen(eq=False)
class TransitionSystem:
    """The part of a translation on which the goals depend.

    The goals imply the promise, then each hint, and then that no step raises an exception.
    """

    symbols: dict[str, Symbol]
    facts: Sequence[Term]
    initial: Sequence[Term]
    actions: Sequence[Action]
    goals: Sequence[Term]

    def after(self, formula: Term, action: Action) -> Term:
        """Return the condition that a formula holds after an action."""
        definitions = {name: (self.symbols[name].parameters, new) for name, new in action.updates.items()}
        return terms.substitute(formula, {}, definitions)
