"""The symbolic values of the interpreter. No value is ever changed in place.

A value stands for one Python value for each assignment to the symbols and variables in its terms. ``Unknown`` stands
for any value, and a ``maybe`` in a collection for any number of members.
"""

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, KeysView, Mapping
from enum import Enum
from types import FunctionType, ModuleType
from typing import Any, Literal

from attrs import evolve, field, frozen

from everyway.invariants import Property
from everyway.language import Map

from . import terms
from .terms import BOOL, FALSE, INT, TRUE, Term

SETS, MAPS, SEQUENCES = (set, frozenset, KeysView), (dict, Map, Counter), (tuple, list, range)


class Symbolic:
    """The base of the values that may contain terms."""

    __match_args__: tuple[str, ...]


class Opaque:
    """The base of the interpreter's own objects that are passed around as values, such as local functions."""


type Atom = bool | int | float | str | Enum | type | None
"""A value that is concrete, immutable and without parts."""
type Function = Callable[..., Any]
"""A Python function, which is interpreted, or a ``functools.partial`` of one that the prover implements."""
type Value = "Atom | Symbolic | tuple[Value, ...] | Function | Opaque | ModuleType | Property | slice"


@frozen(eq=False)
class Scalar(Symbolic):
    """An integer, a truth value, or the name of a node in a family, according to the sort of its term."""

    term: Term


@frozen(eq=False)
class Size(Scalar):
    """The size of a set that was made of ``total`` items, with the condition that two of these are equal."""

    total: Term
    has_repeats: Term


@frozen(eq=False)
class Ratio(Symbolic):
    """The true quotient of an integer and a positive constant. That floats round is left out of the theorem."""

    term: Term
    divisor: int


@frozen(eq=False)
class Text(Symbolic):
    """A string with integers between its literal parts.

    No part after an integer begins with a digit, so two texts with the same parts are equal only if their integers are.
    """

    parts: tuple[str, ...]
    holes: tuple[Term, ...]


@frozen
class Stored(Symbolic):
    """A field of a node or an observer in the current state, not yet read. ``me`` holds the node, in a family."""

    owner: str
    name: str
    me: tuple[Term, ...]


@frozen(eq=False)
class Record(Symbolic):
    """An instance of an immutable class. A node in the current state ``is_current``: its name determines it."""

    cls: Any
    fields: dict[str, Value]
    is_current: bool = False


@frozen(eq=False)
class Generator(Symbolic):
    """Some members of a collection: ``value`` once for each solution of the guard; any number where it is ``maybe``.

    The results of paths are generators too. Internally, ``value`` may be anything that contains the variables.
    """

    variables: tuple[Term, ...]
    guard: Term
    value: Any
    position: Any = None
    """The member's index as a term if the bag has a length, or else its key."""

    def where(self, condition: Term) -> Generator:
        """Return a generator of the members that satisfy a condition."""
        return Generator(self.variables, self.guard & condition, self.value, self.position)

    def of(self, value: Any) -> Generator:
        """Return a generator of another value for each member."""
        return Generator(self.variables, self.guard, value, self.position)

    def simplified(self) -> Generator:
        """Return a generator of the same members, without the variables that the guard fixes."""
        variables, guard, values = terms.solve(self.variables, self.guard)
        return Generator(variables, guard, renamed(self.value, values), renamed(self.position, values))

    @property
    def is_certain(self) -> bool:
        """Whether it gives exactly one member in all executions of this path."""
        return not self.variables and self.guard is TRUE


@frozen(eq=False)
class Bag(Symbolic):
    """A finite collection of the Python type ``kind``. Its order is unknown unless it has a ``length``.

    The members of a map are pairs with different keys. The generators of a set may repeat a member.
    """

    kind: Any
    generators: tuple[Generator, ...]
    length: Term | None = None
    default: Value = None
    """The value of missing keys. Only a ``Map`` and a ``Counter`` have one."""
    is_keyed: bool = False
    """Whether it is ordered by keys, which are indexes in another list, or names of nodes."""

    @property
    def fixed(self) -> list[Any] | None:
        """The members, if they and their order are the same in all executions of this path."""
        if self.length is None and len(self.generators) > 1:
            return None
        for index, generator in enumerate(self.generators):
            is_misplaced = self.length is not None and generator.position is not terms.constant(index)
            if is_misplaced or not generator.is_certain:
                return None
        return [generator.value for generator in self.generators]

    def each(self, change: Callable[[Any], Any]) -> Bag:
        """Return the list of a function's results for the members. The function must not branch."""
        return Bag(
            list, tuple(generator.of(change(generator.value)) for generator in self.generators), self.length
        )

    def as_kind(self, kind: Any) -> Bag:
        """Return the same members as a collection of another type, which has no default."""
        return evolve(self, kind=kind, default=None)


@frozen(eq=False)
class Unknown(Symbolic):
    """Any value at all. Every test of it goes both ways."""

    why: str
    known_type: type | None = field(default=None, kw_only=True)
    """``int``, ``bool``, ``str`` or ``Hashable``, if it is certainly one. This serves only to exclude exceptions."""


@frozen(eq=False)
class Unbound(Unknown):
    """A local variable that only a loop or a comprehension assigns, so that reading it may raise."""


@frozen(eq=False)
class Growing(Unknown):
    """A variable of the type ``kind`` in a loop, with the operands that this iteration has combined it with.

    To everything but those operations it is ``Unknown``. ``identity`` tells it from the other variables.
    """

    kind: Any
    identity: str
    operation: str
    operands: Bag


@frozen(cache_hash=True)
class Shape:
    """A value with holes in place of its integers and node names."""

    kind: Literal["hole", "atom", "text", "tuple", "record", "any"]
    detail: Any = None
    """Of a hole its sort, of an atom its type and value, of a text its parts, of a record its class, of "any" why."""
    parts: tuple[Shape, ...] = ()
    """Of a text, a tuple or a record."""
    names: tuple[str, ...] = ()
    """Of a record's fields."""

    @property
    def sorts(self) -> tuple[str, ...]:
        """The sorts of its holes."""
        if self.kind == "hole":
            return (self.detail,)
        return tuple(sort for part in self.parts for sort in part.sorts)

    @property
    def doubt(self) -> str:
        """Why a part of the value is not represented, if one is not."""
        if self.kind == "any":
            return str(self.detail)
        return next((part.doubt for part in self.parts if part.doubt), "")

    def filled(self, holes: Iterator[Term]) -> Any:
        """Return the value whose holes are the next terms."""
        match self.kind:
            case "hole":
                return scalar(next(holes))
            case "atom":
                return self.detail[1]
            case "any":
                return Unknown(self.detail, known_type=Hashable)  # as is everything in a state
            case "text":
                return text(self.detail, [next(holes) for _ in self.parts])
        parts = tuple(part.filled(holes) for part in self.parts)
        return (
            parts if self.kind == "tuple" else Record(self.detail, dict(zip(self.names, parts, strict=True)))
        )

    def format(self, holes: Iterator[str]) -> str:
        """Return the value as it would be written, with the next strings in its holes."""
        parts = [part.format(holes) for part in self.parts]
        match self.kind:
            case "hole":
                return next(holes)
            case "atom":
                value = self.detail[1]
                return str(value.name) if isinstance(value, Enum) else repr(value)
            case "any":
                return "?"
            case "text":
                numbers = [part if part.lstrip("-").isdigit() else f"{{{part}}}" for part in parts]
                return repr("".join(map(str.__add__, self.detail, [*numbers, ""], strict=False)))
        name = self.detail.__name__ if self.kind == "record" else ""
        return f"{name}({', '.join(parts)})"


INTEGER, NOTHING = Shape("hole", INT), Shape("tuple")
_PLAIN_ATOMS = (type(None), bool, int, float, str)


def is_atom(value: object) -> bool:
    """Return whether a value is an ``Atom``."""
    return type(value) in _PLAIN_ATOMS or isinstance(value, (Enum, type))


def is_concrete(*values: object) -> bool:
    """Return whether values are atoms, or tuples of concrete values."""
    return all(is_concrete(*value) if type(value) is tuple else is_atom(value) for value in values)


def is_number(value: Value) -> bool:
    """Return whether a value is an integer that has a term. Truth values are integers."""
    if isinstance(value, Scalar):
        return value.term.sort in (INT, BOOL) and not value.term.doubt
    return isinstance(value, int)


def kind_of(value: object) -> Any:
    """Return the Python type of a value, or an abstract base of it; None if it is not known."""
    if isinstance(value, Scalar):
        return {INT: int, BOOL: bool}.get(value.term.sort, str)
    if isinstance(value, Record):
        return value.cls
    if isinstance(value, Bag):
        return value.kind
    if isinstance(value, Symbolic):
        return {Text: str, Ratio: float}.get(type(value))
    return type(value) if is_atom(value) or type(value) is tuple else Callable


def known_type(value: object) -> Any:
    """Like ``kind_of``, but also for an unknown value whose type is certain."""
    return value.known_type if isinstance(value, Unknown) else kind_of(value)


def are_integers(*values: object) -> bool:
    """Return whether some values, known or not, are certainly integers."""
    return all(known_type(value) in (int, bool) for value in values)


def are_strings(*values: object) -> bool:
    """Return whether some values, known or not, are certainly strings."""
    return all(known_type(value) is str for value in values)


def hashed_parts(value: Value) -> tuple[Generator, ...]:
    """Return the parts that are hashed with a value. Those of a frozenset or a ``Map`` were hashed when it was made."""
    if isinstance(value, Record):
        return listed(value.fields.values()).generators
    if isinstance(value, Bag) and value.kind is tuple:
        return value.generators
    return listed(value).generators if type(value) is tuple else ()


def is_hashable(value: Value) -> bool:
    """Return whether a value can certainly be hashed."""
    if isinstance(value, Stored):
        return True
    kind = known_type(value)
    if kind is None or kind.__hash__ is None:
        return False
    return all(is_hashable(part.value) for part in hashed_parts(value))


def common_type(*options: Value) -> type | None:
    """Return the ``known_type`` of a value that is one of these."""
    if are_integers(*options):
        return int
    if are_strings(*options):
        return str
    return Hashable if all(map(is_hashable, options)) else None


def expect[T](cls: type[T], value: object) -> T:
    """Return a value that must be of a class. If it is not, the interpreter's ``TypeError`` becomes a refusal."""
    if not isinstance(value, cls):
        raise TypeError(f"expected a {cls.__name__}")
    return value


def scalar(term: Term) -> Value:
    """Return the value of a term."""
    if term.op != "const":
        return Scalar(term)
    number: int = term.name
    return number


def term_of(number: Value) -> Term:
    """Return an integer or a truth value as an integer term, and a node of a family as its term."""
    if not isinstance(number, Scalar):
        return terms.constant(int(expect(int, number)))
    return terms.ite(number.term, terms.ONE, terms.ZERO) if number.term.sort == BOOL else number.term


def as_tuple(value: Value) -> Value:
    """Return a named tuple as a plain one, and any other value as it is."""
    if isinstance(value, Record) and issubclass(value.cls, tuple):
        return tuple(value.fields.values())
    return value


def text(parts: tuple[str, ...], holes: list[Term]) -> Value:
    """Return the string with these integers between its parts."""
    for index, hole in enumerate(holes):
        if hole.op == "const":
            joined = f"{parts[index]}{hole.name}{parts[index + 1]}"
            return text((*parts[:index], joined, *parts[index + 2 :]), holes[:index] + holes[index + 1 :])
    if "" in parts[1:-1] or any(part[:1].isdigit() for part in parts[1:]):
        return Unknown("a string in which numbers adjoin", known_type=str)
    return Text(parts, tuple(holes)) if holes else parts[0]


def numbers_in(parts: tuple[str, ...], string: str) -> list[int] | None:
    """Return the integers that give this string when they are put between the parts, if there are any."""
    found = re.fullmatch("(0|-?[1-9][0-9]*)".join(map(re.escape, parts)), string)
    return None if found is None else [int(group) for group in found.groups()]


def listed(members: Iterable[Any], kind: Any = list) -> Bag:
    """Return the collection of these members, in this order."""
    generators = tuple(
        Generator((), TRUE, member, terms.constant(index)) for index, member in enumerate(members)
    )
    return Bag(kind, generators, terms.constant(len(generators)))


def unordered(generators: Iterable[Generator], kind: Any = list) -> Bag:
    """Return a collection whose order is not known."""
    return Bag(kind, tuple(generator for generator in generators if generator.guard is not FALSE))


def any_of(generators: Iterable[Generator]) -> Term:
    """Return the condition that generators produce a member."""
    guards: dict[tuple[Term, ...], list[Term]] = {}
    for generator in generators:
        guards.setdefault(generator.variables, []).append(generator.guard)
    return terms.disj(*(terms.exists(variables, terms.factored(own)) for variables, own in guards.items()))


def renamed(value: Any, names: Mapping[Term, Term]) -> Any:
    """Substitute terms for the variables in a value. Nested generators have other variables, so none is captured."""
    return _copied(value, names) if names else value


def without_local_functions(value: Any) -> Any:
    """Return a value that may outlive the current values of the local variables."""
    return _copied(value, {})


def _copied(value: Any, names: Mapping[Term, Term]) -> Any:
    if is_atom(value) or isinstance(value, FunctionType):
        return value
    if isinstance(value, Term):
        return terms.substitute(value, names)
    if isinstance(value, Scalar):
        return scalar(terms.substitute(value.term, names))
    if isinstance(value, Text):
        return text(value.parts, [terms.substitute(hole, names) for hole in value.holes])
    if type(value) is Unknown:
        return evolve(value)
    if isinstance(value, Symbolic):
        return type(value)(*(_copied(getattr(value, name), names) for name in value.__match_args__))
    if isinstance(value, dict):
        return {key: _copied(part, names) for key, part in value.items()}
    if type(value) is tuple:
        return tuple(_copied(part, names) for part in value)
    # The frame of a local function holds variables that cannot be renamed, and that the model may assign again.
    return Unknown("a local function inside a collection")
