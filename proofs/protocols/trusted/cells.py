"""The vocabulary of a translation: the symbols that represent each field, and the transition system over them."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from functools import cache
from typing import Any

from attrs import Factory, define, evolve, field, frozen

from . import terms
from .terms import BOOL, INT, TRUE, Term
from .values import NOTHING, Shape

NETWORK, GHOST, UP = "<network>", "<step promises>", "<up>"
Updates = dict[str, Term]
"""The new value of each changed symbol, in terms of its ``parameters`` and the state before."""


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
    kind: Any  # frozenset, Map, tuple, or None for a single value
    own: tuple[str, ...] = ()  # the sort of the owner, if it is a family
    default: Any = None
    keys: list[Shape] = Factory(list)
    shapes: list[Shape] = Factory(list)
    _symbols: dict[Any, Symbol] = field(factory=dict, init=False)

    def symbol(self, role: str, key: Shape = NOTHING, shape: Shape = NOTHING, hole: int = 0) -> Symbol:
        """Return the "length", the "member" relation, the "tag", or a "hole"."""
        if (known := self._symbols.get((role, key, shape, hole))) is not None:
            return known
        place = f"{role} {self.owner!r}.{self.name}[{label(key)}]"
        name = f"{place} {label(shape)}.{hole}" if role == "hole" else place
        result = shape.sorts[hole] if role == "hole" else BOOL if role == "member" else INT
        symbol = Symbol(name, self.own + key.sorts, result, role, self, key, shape, hole)
        return self._symbols.setdefault((role, key, shape, hole), symbol)

    def symbols(self) -> Iterator[Symbol]:
        """Yield all its symbols."""
        yield from [self.symbol("length")] * (self.kind is tuple)
        for key in self.keys:
            yield from [self.symbol("member", key)] * (self.kind not in (None, tuple))
            yield from [self.symbol("tag", key)] * (len(self.shapes) > 1)
            yield from (self.symbol("hole", key, x, k) for x in self.shapes for k in range(len(x.sorts)))

    def has(self, key: Shape, shape: Shape | None, *at: Term) -> Term:
        """Return the condition that a node has a key, perhaps with a value of some shape."""
        found = TRUE if self.kind in (None, tuple) else self.symbol("member", key)(*at)
        found = terms.within(at[-1], self.symbol("length")(*at[:-1])) if self.kind is tuple else found
        if shape is None or len(self.shapes) == 1:
            return found
        return found & terms.equal(self.symbol("tag", key)(*at), terms.constant(self.shapes.index(shape)))

    def holes(self, key: Shape, shape: Shape, *at: Term) -> Iterator[Term]:
        """Yield the terms in the holes of a key's value."""
        return (self.symbol("hole", key, shape, k)(*at) for k in itertools.count())


@frozen(eq=False)
class Symbol:
    """A function or relation. One without a cell is a parameter, a size or a numbering, and never changes."""

    name: str
    sorts: tuple[str, ...]
    result: str
    role: str = "rigid"
    cell: Any = None
    key: Shape = NOTHING
    shape: Shape = NOTHING
    hole: int = 0

    @property
    def parameters(self) -> tuple[Term, ...]:
        """The variables in terms of which its updates are given."""
        return tuple(terms.variable(f"p{k}", sort) for k, sort in enumerate(self.sorts))

    def __call__(self, *arguments: Term) -> Term:
        """Return its application."""
        return terms.apply(self.name, self.result, *arguments)

    def is_defined(self, *at: Term) -> Term:
        """Return the condition that its value represents a part of the state."""
        shape = self.shape if self.role == "hole" else None
        return self.cell.has(self.key, shape, *at) if self.role in ("tag", "hole") else TRUE

    def facts(self) -> list[Term]:
        """Return what holds in every state because of what it represents, for all values of the free variables."""
        at, value = self.parameters, self(*self.parameters)
        if self.role == "rigid" and at:  # a numbering
            other = terms.variable("other", at[0].sort)
            is_apart = terms.equal(at[0], other) | (value < self(other)) | (self(other) < value)
            return [terms.within(value, terms.size(other.sort)), is_apart, terms.exists(at, value < 1)]
        if self.role == "member" and (self.cell.owner, self.cell.name) == (NETWORK, "twice"):
            return [~value | evolve(self.cell, name="once").has(self.key, None, *at)]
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
    """The part of a translation on which the goals depend. Each goal implies one promise."""

    symbols: dict[str, Symbol]
    facts: Sequence[Term]
    initial: Sequence[Term]
    actions: Sequence[Action]
    goals: Sequence[Term]

    def after(self, formula: Term, action: Action) -> Term:
        """Return the condition that a formula holds after an action."""
        definitions = {name: (self.symbols[name].parameters, new) for name, new in action.updates.items()}
        return terms.substitute(formula, {}, definitions)
