"""The symbolic values of the interpreter.

Besides the classes here, a value may be an atom (see ``is_atom``), a function, a module, or a Python tuple, list or
dict of values; the keys of such a dict are atoms. No value is ever changed in place.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, KeysView, Mapping
from enum import Enum
from typing import Any

from attrs import define, evolve, frozen

from everyway.language import Map

from . import terms
from .terms import BOOL, INT, TRUE, Term

SETS = (set, frozenset, KeysView)
MAPS = (dict, Map)
SEQUENCES = (tuple, list)


class Refusal(Exception):
    """The model uses something that the prover cannot read."""

    def __init__(self, what: str, place: str = "", source: str = "") -> None:
        super().__init__(what)
        self.what, self.place, self.source = what, place, source

    def __str__(self) -> str:
        has_place = re.search(r", line \d+\)$", self.what)  # that of an unknown value
        return f"{self.what} ({self.place})" if self.place and not has_place else self.what


@frozen(eq=False)
class Scalar:
    """An integer, a truth value, or the name of a node in a family, according to the sort of its term."""

    term: Term


@frozen(eq=False)
class Text:
    """A string with integers between its literal parts. Each part after an integer ends it unambiguously."""

    parts: tuple[str, ...]
    holes: tuple[Term, ...]


@frozen(eq=False)
class Ratio:
    """The true quotient of an integer and a positive constant."""

    term: Term
    divisor: int


@frozen(eq=False)
class Stored:
    """A field of a node or an observer in the current state, not yet read. ``me`` holds the node, in a family."""

    owner: str
    name: str
    me: tuple[Term, ...]


@frozen(eq=False)
class Record:
    """An instance of an immutable class whose construction and equality are generated."""

    cls: type
    fields: Mapping[str, Any]
    is_current: bool = False
    """Whether it is a node in the current state, so that its name determines it."""


@frozen(eq=False)
class Generator:
    """The members ``value`` of a collection, one for each assignment of the variables that satisfies the guard."""

    variables: tuple[Term, ...]
    guard: Term
    value: Any
    position: Any = None
    """In a bag with a length, the member's index as a term. In one that is ``by_node``, the name of its node."""


@frozen(eq=False)
class Bag:
    """A finite collection of the Python type ``kind``.

    Its order is unknown unless it has a ``length``. The members of a map are pairs with different keys. Only the
    generators of a set may produce a member more often than it occurs.
    """

    kind: type
    generators: tuple[Generator, ...]
    length: Term | None = None
    default: Any = None
    """The value of a missing key, in a ``Map`` or a ``Counter``."""
    by_node: bool = False
    """Whether it has at most one member for each node, in the order of the world's nodes."""
    is_sorted: bool = False
    grouped: tuple[type, Any] | None = None
    """For a dict filled with ``setdefault``: the type of its values, and the pairs added so far."""


@frozen(eq=False)
class Count:
    """The number of members that generators produce."""

    generators: tuple[Generator, ...]
    with_repeats: tuple[Generator, ...] | None = None
    """If it is the size of a set: generators of the same members that may repeat them."""
    term: Term | None = None
    """The number, if it is the length of a sequence."""


@frozen(eq=False)
class Unknown:
    """Any value at all. Every test of it goes both ways."""

    why: str
    upper: Bag | None = None
    """If it is known to be a collection: a bag that contains each of its members."""


@frozen(eq=False)
class Growing(Unknown):
    """A variable within a loop over a collection of any size, with the additions of the current iteration."""

    before: Any = None
    """Its value before the loop."""
    identity: object = None
    additions: tuple[tuple[str, Any], ...] = ()


@frozen(eq=False)
class Move:
    """A ``Step``."""

    state: Any
    sends: Any
    """A list of pairs of a receiver and a message."""
    writes_last: bool = False


@define(eq=False)
class Stream:
    """An iterator, which may be consumed once, and only at the depth of nested explorations at which it was made."""

    items: Any
    depth: int
    is_used: bool = False


@frozen(eq=False)
class Native:
    """A function that the prover implements."""

    call: Callable[..., Any]
    name: str = ""
    """The name of the function to which it passes its arguments on, if that is all it does."""


@frozen(eq=False)
class Facade:
    """An object of the framework, such as the world, of which only these members are modelled."""

    name: str
    members: Mapping[str, Any]


@frozen(eq=False)
class Family:
    """The nodes of one class whose number depends on the parameters. They are named by consecutive numbers."""

    sort: str
    parts: tuple[str, ...]
    first: int

    def index(self, node: Term) -> Term:
        """Return a node's number, counted from 0."""
        return terms.apply(f"index:{self.sort}", INT, node)

    def text(self, node: Term) -> Text:
        """Return a node's name."""
        return Text(self.parts, (terms.add(self.index(node), terms.integer(self.first)),))


@frozen
class Shape:
    """A value with holes in place of its integers and node names. ``detail`` depends on the kind."""

    kind: str
    """One of "hole" (with a sort), "atom" (a type and a value), "text" (parts), "tuple", "record" (a class), "any"."""
    detail: Any = None
    parts: tuple[Shape, ...] = ()
    names: tuple[str, ...] = ()
    """The names of a record's fields."""

    @property
    def sorts(self) -> tuple[str, ...]:
        """The sorts of its holes."""
        return (self.detail,) if self.kind == "hole" else tuple(s for part in self.parts for s in part.sorts)

    @property
    def is_vague(self) -> bool:
        """Whether a part of the value is not represented."""
        return self.kind == "any" or any(part.is_vague for part in self.parts)

    def filled(self, holes: Iterator[Term]) -> Any:
        """Return the value whose holes are the next terms."""
        parts = [part.filled(holes) for part in self.parts]
        match self.kind:
            case "hole":
                return scalar(next(holes))
            case "atom":
                return self.detail[1]
            case "text":
                return text(self.detail, [term_of(part) for part in parts])
            case "tuple":
                return tuple(parts)
            case "record":
                return Record(self.detail, dict(zip(self.names, parts, strict=True)))
        return Unknown(self.detail)


def is_atom(value: Any) -> bool:
    """Return whether a value is concrete, immutable and without parts."""
    return type(value) in (type(None), bool, int, float, str) or isinstance(value, (Enum, type))


def is_concrete(value: Any) -> bool:
    """Return whether a value is an atom, or a tuple or list of concrete values."""
    return all(map(is_concrete, value)) if type(value) in SEQUENCES else is_atom(value)


def is_number(value: Any) -> bool:
    """Return whether a value is an integer; truth values are."""
    return isinstance(value, (int, Count)) or (isinstance(value, Scalar) and value.term.sort in (INT, BOOL))


def kind_of(value: Any) -> type | None:
    """Return the Python type of a value; None if it is not known."""
    match value:
        case Scalar():
            return {INT: int, BOOL: bool}.get(value.term.sort, str)
        case Record():
            return value.cls
        case Bag():
            return value.kind
        case Text() | Count():
            return str if isinstance(value, Text) else int
    return type(value) if is_atom(value) or type(value) in (tuple, list, dict) else None


def scalar(term: Term) -> Any:
    """Return the value of a term."""
    return term.name if term.op == "const" else Scalar(term)


def term_of(value: Scalar | int) -> Term:
    """Return an integer or a truth value as an integer term."""
    if not isinstance(value, Scalar):
        return terms.integer(value)
    return terms.ite(value.term, terms.ONE, terms.ZERO) if value.term.sort == BOOL else value.term


def text(parts: tuple[str, ...], holes: list[Term]) -> Any:
    """Return the string with these integers between its parts."""
    for k, hole in enumerate(holes):
        if hole.op == "const":
            joined = (*parts[:k], f"{parts[k]}{hole.name}{parts[k + 1]}", *parts[k + 2 :])
            return text(joined, holes[:k] + holes[k + 1 :])
    if "" in parts[1:-1] or any(part[:1].isdigit() for part in parts[1:]):
        return Unknown("a string in which numbers adjoin")
    return Text(parts, tuple(holes)) if holes else parts[0]


def numbers_in(parts: tuple[str, ...], string: str) -> list[int] | None:
    """Return the integers that give this string when they are put between the parts, if there are any."""
    found = re.fullmatch("(0|-?[1-9][0-9]*)".join(map(re.escape, parts)), string)
    return None if found is None else [int(group) for group in found.groups()]


def listed(kind: type, members: Any) -> Bag:
    """Return the bag of these members, in their order."""
    made = tuple(Generator((), TRUE, one, terms.integer(k)) for k, one in enumerate(members))
    return Bag(kind, made, terms.integer(len(made)))


def renamed(value: Any, names: Mapping[Term, Term]) -> Any:
    """Substitute terms for the variables in a value. Each generator's variables are unique, so none is captured."""
    if not names or is_atom(value):
        return value
    match value:
        case Term():
            return terms.substitute(value, names)
        case Scalar():
            return scalar(renamed(value.term, names))
        case Text():
            return text(value.parts, list(renamed(value.holes, names)))
        case Ratio():
            return evolve(value, term=renamed(value.term, names))
        case Stored():
            return evolve(value, me=renamed(value.me, names))
        case Record():
            return evolve(value, fields=renamed(value.fields, names))
        case Generator():
            return Generator(value.variables, *renamed((value.guard, value.value, value.position), names))
        case Bag():
            parts = renamed((value.generators, value.length, value.default), names)
            return evolve(value, generators=parts[0], length=parts[1], default=parts[2], grouped=None)
        case Count():
            return Count(*renamed((value.generators, value.with_repeats, value.term), names))
        case Move():
            return Move(renamed(value.state, names), renamed(value.sends, names), value.writes_last)
        case Unknown():
            return Unknown(value.why, renamed(value.upper, names))
        case Facade():
            return Facade(value.name, renamed(value.members, names))
        case dict():
            return {key: renamed(one, names) for key, one in value.items()}
        case tuple() | list():
            return type(value)(renamed(one, names) for one in value)
    return Unknown("a function inside a collection")
