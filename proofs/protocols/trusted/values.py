"""The symbolic values of the interpreter. No value is ever changed in place.

Besides the classes here, a value may be an atom (see ``is_atom``), a tuple of values, a function or a module. A
``functools.partial`` is a function that the prover implements.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, KeysView, Mapping
from enum import Enum
from types import FunctionType
from typing import Any

from attrs import evolve, frozen

from everyway.language import Map

from . import terms
from .terms import BOOL, INT, TRUE, Term

SETS, MAPS, SEQUENCES = (set, frozenset, KeysView), (dict, Map, Counter), (tuple, list, range)


class Value:
    """The base of the values that may contain terms."""

    __match_args__: tuple[str, ...]


@frozen(eq=False)
class Scalar(Value):
    """An integer, a truth value, or the name of a node in a family, according to the sort of its term."""

    term: Term


@frozen(eq=False)
class Size(Scalar):
    """The size of a set that was made of ``total`` items, with the condition that two of these are equal."""

    total: Term
    has_repeats: Term


@frozen(eq=False)
class Ratio(Value):
    """The true quotient of an integer and a positive constant."""

    term: Term
    divisor: int


@frozen(eq=False)
class Text(Value):
    """A string with integers between its literal parts. Each part after an integer ends it unambiguously."""

    parts: tuple[str, ...]
    holes: tuple[Term, ...]


@frozen
class Stored(Value):
    """A field of a node or an observer in the current state, not yet read. ``me`` holds the node, in a family."""

    owner: str
    name: str
    me: tuple[Term, ...]


@frozen(eq=False)
class Record(Value):
    """An instance of an immutable class. A node in the current state ``is_current``: its name determines it."""

    cls: Any
    fields: dict[str, Any]
    is_current: bool = False


@frozen(eq=False)
class Generator(Value):
    """The members ``value`` of a collection, one for each solution of the guard; any number where it is ``maybe``."""

    variables: tuple[Term, ...]
    guard: Term
    value: Any
    position: Any = None  # the member's index as a term if the bag has a length, or else its key

    def where(self, condition: Term) -> Generator:
        """Return a generator of the members that satisfy a condition."""
        return Generator(self.variables, self.guard & condition, self.value, self.position)

    def simplified(self) -> Generator:
        """Return a generator of the same members, without the variables that the guard fixes."""
        variables, guard, values = terms.solve(self.variables, self.guard)
        return Generator(variables, guard, *renamed((self.value, self.position), values))


@frozen(eq=False)
class Bag(Value):
    """A finite collection of the Python type ``kind``. Its order is unknown unless it has a ``length``.

    The members of a map are pairs with different keys. The generators of a set may repeat a member.
    """

    kind: Any
    generators: tuple[Generator, ...]
    length: Term | None = None
    default: Any = None
    is_keyed: bool = False  # whether it is ordered by keys: indexes in another list, or names of nodes

    @property
    def fixed(self) -> list[Any] | None:
        """The members, if they and their order are the same in all executions of this path."""
        is_ordered = self.length is not None
        for k, one in enumerate(self.generators):
            is_placed = one.position is terms.constant(k) if is_ordered else k == 0
            if one.variables or one.guard is not TRUE or not is_placed:
                return None
        return [one.value for one in self.generators]

    def each(self, change: Callable[[Any], Any]) -> Bag:
        """Return the list of a function's results for the members. The function must not branch."""
        return Bag(list, tuple(evolve(one, value=change(one.value)) for one in self.generators), self.length)


@frozen(eq=False)
class Unknown(Value):
    """Any value at all. Every test of it goes both ways."""

    why: str


@frozen(eq=False)
class Growing(Unknown):
    """A variable of the type ``kind`` in a loop, with the operands that this iteration has combined it with."""

    kind: Any
    identity: str
    operation: str
    operands: Bag


@frozen(cache_hash=True)
class Shape:
    """A value with holes in place of its integers and node names."""

    kind: str
    detail: Any = None  # "hole": a sort; "atom": type and value; "text": parts; "record": a class; "any": why
    parts: tuple[Shape, ...] = ()  # of a "text", a "record" or a "tuple"
    names: tuple[str, ...] = ()  # of a record's fields

    @property
    def sorts(self) -> tuple[str, ...]:
        """The sorts of its holes."""
        return (self.detail,) if self.kind == "hole" else tuple(s for part in self.parts for s in part.sorts)

    @property
    def doubt(self) -> str:
        """Why a part of the value is not represented, if one is not."""
        return self.detail if self.kind == "any" else next((one.doubt for one in self.parts if one.doubt), "")

    def filled(self, holes: Iterator[Term]) -> Any:
        """Return the value whose holes are the next terms."""
        if self.kind == "text":
            return text(self.detail, [next(holes) for _ in self.parts])
        parts = tuple(part.filled(holes) for part in self.parts)
        if self.kind in ("tuple", "record"):
            return Record(self.detail, dict(zip(self.names, parts, strict=True))) if self.detail else parts
        if self.kind == "hole":
            return scalar(next(holes))
        return self.detail[1] if self.kind == "atom" else Unknown(self.detail)

    def format(self, holes: Iterator[str]) -> str:
        """Return the value as it would be written, with the next strings in its holes."""
        parts = [part.format(holes) for part in self.parts]
        if self.kind == "text":
            parts = [one if one.lstrip("-").isdigit() else f"{{{one}}}" for one in parts]
            return repr("".join(map(str.__add__, self.detail, [*parts, ""])))
        if self.kind == "atom":
            return str(self.detail[1].name) if isinstance(self.detail[1], Enum) else repr(self.detail[1])
        written = f"{getattr(self.detail, '__name__', '')}({', '.join(parts)})"
        return next(holes) if self.kind == "hole" else "?" if self.kind == "any" else written


INTEGER, NOTHING = Shape("hole", INT), Shape("tuple")
_ATOMS = (type(None), bool, int, float, str)


def is_atom(value: Any) -> bool:
    """Return whether a value is concrete, immutable and without parts."""
    return type(value) in _ATOMS or isinstance(value, (Enum, type))


def is_concrete(*values: Any) -> bool:
    """Return whether values are atoms, or tuples of concrete values."""
    return all(is_concrete(*one) if type(one) is tuple else is_atom(one) for one in values)


def is_number(value: Any) -> bool:
    """Return whether a value is an integer that has a term. Truth values are integers."""
    return isinstance(value, int) or (kind_of(value) in (int, bool) and not value.term.doubt)


def kind_of(value: Any) -> Any:
    """Return the Python type of a value, or an abstract base of it; None if it is not known."""
    if isinstance(value, Scalar):
        return {INT: int, BOOL: bool}.get(value.term.sort, str)
    if isinstance(value, (Record, Bag)):
        return value.cls if isinstance(value, Record) else value.kind
    if isinstance(value, (Text, Ratio, Unknown, Stored)):
        return {Text: str, Ratio: float}.get(type(value))
    return type(value) if is_atom(value) or type(value) is tuple else Callable


def scalar(term: Term) -> Any:
    """Return the value of a term."""
    return term.name if term.op == "const" else Scalar(term)


def term_of(number: Any) -> Term:
    """Return an integer or a truth value as an integer term."""
    if not isinstance(number, Scalar):
        return terms.constant(int(number))
    return terms.ite(number.term, terms.ONE, terms.ZERO) if number.term.sort == BOOL else number.term


def as_tuple(value: Any) -> Any:
    """Return a named tuple as a plain one, and any other value as it is."""
    is_named = isinstance(value, Record) and issubclass(value.cls, tuple)
    return tuple(value.fields.values()) if is_named else value


def text(parts: tuple[str, ...], holes: list[Term]) -> Any:
    """Return the string with these integers between its parts."""
    for k in (k for k, hole in enumerate(holes) if hole.op == "const"):
        joined = f"{parts[k]}{holes[k].name}{parts[k + 1]}"
        return text((*parts[:k], joined, *parts[k + 2 :]), holes[:k] + holes[k + 1 :])
    if "" in parts[1:-1] or any(part[:1].isdigit() for part in parts[1:]):
        return Unknown("a string in which numbers adjoin")
    return Text(parts, tuple(holes)) if holes else parts[0]


def numbers_in(parts: tuple[str, ...], string: str) -> list[int] | None:
    """Return the integers that give this string when they are put between the parts, if there are any."""
    found = re.fullmatch("(0|-?[1-9][0-9]*)".join(map(re.escape, parts)), string)
    return None if found is None else [int(group) for group in found.groups()]


def listed(members: Iterable[Any]) -> Bag:
    """Return the list of these members."""
    made = tuple(Generator((), TRUE, one, terms.constant(k)) for k, one in enumerate(members))
    return Bag(list, made, terms.constant(len(made)))


def unordered(generators: Iterable[Generator], kind: Any = list) -> Bag:
    """Return a collection whose order is not known."""
    return Bag(kind, tuple(one for one in generators if one.guard is not terms.FALSE))


def any_of(generators: Iterable[Generator]) -> Term:
    """Return the condition that generators produce a member."""
    guards: dict[tuple[Term, ...], list[Term]] = {}
    for one in generators:
        guards.setdefault(one.variables, []).append(one.guard)
    return terms.disj(*(terms.exists(own, terms.factored(found)) for own, found in guards.items()))


def renamed(value: Any, names: Mapping[Term, Term]) -> Any:
    """Substitute terms for the variables in a value. Nested generators have other variables, so none is captured."""
    if not names or is_atom(value):
        return value
    if isinstance(value, Term):
        return terms.substitute(value, names)
    if isinstance(value, Scalar):
        return scalar(terms.substitute(value.term, names))
    if isinstance(value, dict):
        return {key: renamed(one, names) for key, one in value.items()}
    if isinstance(value, Text):
        return text(value.parts, list(renamed(value.holes, names)))
    if isinstance(value, Value):
        return type(value)(*(renamed(getattr(value, name), names) for name in value.__match_args__))
    if type(value) is tuple:
        return tuple(renamed(one, names) for one in value)
    return value if isinstance(value, FunctionType) else Unknown("a local function inside a collection")
