"""The syntax of first-order logic: sorts, terms, relations, functions and formulas, and their text.

These classes share a module because they are mutually recursive: comparing terms or applying a relation builds a
formula, and formulas contain terms and relations. ``builders.py`` has the functions that combine formulas.

In Python, ``&`` and ``|`` bind more tightly than ``==`` and ``<``, so comparisons inside them need parentheses.
"""

from typing import Any, ClassVar, NoReturn

from attrs import field, frozen

from everyway.support.errors import ModelError
from everyway.support.glyphs import with_ascii_symbols
from everyway.support.naming import spaced


class Sort:
    """Base class of sorts: unbounded sets of elements, such as all acceptors.

    ``class Acceptor(Sort)`` declares a sort. Its instances are terms: ``Acceptor("a")`` is a variable that ranges over
    it. A type checker can therefore detect a ballot that is passed where an acceptor is expected. Comparing two terms
    with ``==`` or ``!=`` builds a formula.
    """

    plural: ClassVar[str] = ""
    """The plural noun for the elements; by default the singular plus "s"."""
    letter: ClassVar[str] = ""
    """The prefix of element names in counterexamples, such as "a" in "a1"; by default the first letter."""
    is_ordered: ClassVar[bool] = False
    is_auxiliary: ClassVar[bool] = False
    """Whether the sort only serves the encoding, as quorums do. Reports omit it from "for any number of ..."."""

    __slots__ = ("arguments", "function", "name")

    def __init__(
        self, name: str, function: Function[Any] | None = None, arguments: tuple[Sort, ...] = ()
    ) -> None:
        self.name = name
        """The variable's name, or the function's."""
        self.function = function
        """The applied function, or None for a variable."""
        self.arguments = arguments

    @classmethod
    def word(cls) -> str:
        """Return the singular noun for an element, such as "acceptor"."""
        return spaced(cls.__name__)

    @classmethod
    def words(cls) -> str:
        """Return the plural noun for the elements, such as "acceptors"."""
        return cls.plural or f"{cls.word()}s"

    @classmethod
    def initial(cls) -> str:
        """Return the prefix of element names in counterexamples."""
        return cls.letter or cls.word()[0]

    def __eq__(self, other: object) -> Formula:  # type: ignore[override]
        return Equal(self, self._require_same_sort(other))

    def __ne__(self, other: object) -> Formula:  # type: ignore[override]
        return ~(self == other)

    __hash__ = object.__hash__

    def _require_same_sort(self, other: object) -> Sort:
        if not isinstance(other, Sort) or type(other) is not type(self):
            text = type(other).word() if isinstance(other, Sort) else repr(other)
            raise ModelError(
                f"{self} is a {type(self).word()} and cannot be compared with {other} ({text}): both terms must "
                f"have the same sort."
            )
        return other

    def __bool__(self) -> NoReturn:
        raise ModelError(f"{self} is a term and neither true nor false; compare it, as in {self} == other.")

    def __str__(self) -> str:
        if self.function is None or not self.arguments:
            return self.name
        return f"{self.name}({', '.join(map(str, self.arguments))})"

    def __repr__(self) -> str:
        return f"<{type(self).word()} {self}>"


class Ordered(Sort):
    """Base class of totally ordered sorts, such as ballots. ``<``, ``<=``, ``>`` and ``>=`` build formulas."""

    is_ordered = True
    __slots__ = ()

    def __lt__(self, other: Ordered) -> Formula:
        return Less(self, self._require_same_sort(other))

    def __gt__(self, other: Ordered) -> Formula:
        return Less(self._require_same_sort(other), self)

    def __le__(self, other: Ordered) -> Formula:
        return ~(self > other)

    def __ge__(self, other: Ordered) -> Formula:
        return ~(self < other)


class Quorum(Sort):
    """Base class of sorts whose elements are sets of nodes. Axioms state their properties, such as intersection."""

    is_auxiliary = True
    __slots__ = ()


class Relation:
    """A relation over sorts, as in ``voted = Relation(Acceptor, Ballot, Value)``. Without sorts it is a flag.

    ``self.voted(a, b, v)`` builds the formula that it holds for these terms. A ``fixed`` relation never changes.
    """

    def __init__(self, *sorts: type[Sort], fixed: bool = False) -> None:
        self.name = ""
        self.sorts = _sorts(sorts)
        self.is_fixed = fixed

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = self.name or name

    def __call__(self, *arguments: Sort) -> Formula:
        """Return the formula that the relation holds for these terms."""
        return Atom(self, _check_arguments(self, arguments))

    def __repr__(self) -> str:
        return f"{self.name}({', '.join(kind.word() for kind in self.sorts)})"


class Function[S: Sort]:
    """A total function, as in ``term = Function(Server, to=Term)``. ``self.term(s)`` builds a term for its value.

    A ``fixed`` function never changes. Prefer a relation where possible, because functions between sorts can take a
    theory out of the fragment that z3 decides.
    """

    def __init__(self, *sorts: type[Sort], to: type[S], fixed: bool = False) -> None:
        self.name = ""
        self.sorts = _sorts(sorts)
        self.to = to
        self.is_fixed = fixed

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = self.name or name

    def __call__(self, *arguments: Sort) -> S:
        """Return the term for the function's value at these arguments."""
        return self.to(self.name, self, _check_arguments(self, arguments))

    def __repr__(self) -> str:
        return f"{self.name}({', '.join(kind.word() for kind in self.sorts)}): {self.to.word()}"


def constant[S: Sort](sort: type[S]) -> Function[S]:
    """Declare a fixed element: ``writer = constant(Node)``; ``self.writer()`` is the term."""
    return Function(to=sort, fixed=True)


def _sorts(sorts: tuple[Any, ...]) -> tuple[type[Sort], ...]:
    for kind in sorts:
        if not (isinstance(kind, type) and issubclass(kind, Sort)):
            raise ModelError(
                f"a relation or function is declared on sorts (subclasses of Sort), not on {kind!r}."
            )
    return sorts


def _check_arguments(symbol: Relation | Function[Any], arguments: tuple[Any, ...]) -> tuple[Sort, ...]:
    fits = len(arguments) == len(symbol.sorts) and all(
        type(argument) is kind for argument, kind in zip(arguments, symbol.sorts, strict=True)
    )
    if not fits:
        got = ", ".join(
            f"{argument} ({type(argument).word()})" if isinstance(argument, Sort) else repr(argument)
            for argument in arguments
        )
        raise ModelError(f"{symbol!r} was applied to ({got}).")
    return arguments


class Formula:
    """Base of all formulas."""

    __slots__ = ()

    def __and__(self, other: Formula) -> Formula:
        return And((*operands(self, And), *operands(require_formula(other), And)))

    def __or__(self, other: Formula) -> Formula:
        return Or((*operands(self, Or), *operands(require_formula(other), Or)))

    def __invert__(self) -> Formula:
        return self.body if isinstance(self, Not) else Not(self)

    def implies(self, conclusion: Formula) -> Formula:
        """Return the implication from this formula to ``conclusion``."""
        return Implies(self, require_formula(conclusion))

    def iff(self, other: Formula) -> Formula:
        """Return the equivalence of this formula and ``other``."""
        return Iff(self, require_formula(other))

    def __bool__(self) -> NoReturn:
        raise ModelError(
            f"the formula '{self}' has no Python truth value: write &, | and ~ instead of and, or and not, write "
            f"a < b < c as (a < b) & (b < c), and do not use a formula in an if statement."
        )

    def __str__(self) -> str:
        return format_formula(self)


@frozen(eq=False, str=False)
class Truth(Formula):
    """The constant true or false."""

    value: bool


@frozen(eq=False, str=False)
class Atom(Formula):
    """A relation applied to terms."""

    relation: Relation
    arguments: tuple[Sort, ...]


@frozen(eq=False, str=False)
class Defined(Formula):
    """A derived relation applied to terms, with its expanded definition as ``body``."""

    name: str
    arguments: tuple[Sort, ...]
    body: Formula


@frozen(eq=False, str=False)
class Equal(Formula):
    """Two terms are the same element."""

    left: Sort
    right: Sort


@frozen(eq=False, str=False)
class Less(Formula):
    """One term comes before another in the order of their sort."""

    left: Sort
    right: Sort


@frozen(eq=False, str=False)
class Not(Formula):
    """The body does not hold."""

    body: Formula


@frozen(eq=False, str=False)
class And(Formula):
    """All parts hold."""

    parts: tuple[Formula, ...]


@frozen(eq=False, str=False)
class Or(Formula):
    """At least one part holds."""

    parts: tuple[Formula, ...]


@frozen(eq=False, str=False)
class Implies(Formula):
    """If the premise holds, so does the conclusion."""

    premise: Formula
    conclusion: Formula


@frozen(eq=False, str=False)
class Iff(Formula):
    """The equivalence of two formulas."""

    left: Formula
    right: Formula


@frozen(eq=False, str=False)
class ForAll(Formula):
    """Universal quantification."""

    variables: tuple[Sort, ...] = field()
    body: Formula = field()


@frozen(eq=False, str=False)
class Exists(Formula):
    """Existential quantification."""

    variables: tuple[Sort, ...] = field()
    body: Formula = field()


TRUE = Truth(True)
FALSE = Truth(False)


def require_formula(formula: Any) -> Formula:
    """Return the argument, or raise ``ModelError`` if it is not a formula."""
    if not isinstance(formula, Formula):
        raise ModelError(
            f"a formula is needed, not {formula!r}. Call a relation, as in self.voted(a, b, v). For constants, use "
            f"TRUE or FALSE from everyway.proofs.language, not Python's True or False."
        )
    return formula


def operands(formula: Formula, kind: type[And] | type[Or]) -> tuple[Formula, ...]:
    """Return the parts of a conjunction or disjunction of this kind, or else the formula alone."""
    return formula.parts if isinstance(formula, kind) else (formula,)


def format_formula(formula: Formula, *, ascii_only: bool = False) -> str:
    """Return a formula in standard logical notation, with words for the symbols if ``ascii_only`` is set."""
    text = _text(formula, 0)
    return with_ascii_symbols(text) if ascii_only else text


# Precedence levels, lowest first. A formula inside one of higher precedence needs parentheses.
_QUANTIFIED, _IFF, _IMPLIES, _OR, _AND, _NOT = range(6)


def _text(formula: Formula, outside: int) -> str:
    match formula:
        case Truth():
            return "true" if formula.value else "false"
        case Atom():
            return _applied(formula.relation.name, formula.arguments)
        case Defined():
            return _applied(formula.name, formula.arguments)
        case Equal():
            return f"{formula.left} = {formula.right}"
        case Less():
            return f"{formula.left} < {formula.right}"
        case Not(body=Equal() as same):
            return f"{same.left} ≠ {same.right}"
        case Not(body=Less() as less):
            return f"{less.right} ≤ {less.left}"
        case Not():
            return f"¬{_text(formula.body, _NOT)}"
        case And():
            return _bracketed(" ∧ ".join(_text(part, _AND) for part in formula.parts), _AND, outside)
        case Or():
            return _bracketed(" ∨ ".join(_text(part, _OR + 1) for part in formula.parts), _OR, outside)
        case Implies():
            words = f"{_text(formula.premise, _OR)} ⇒ {_text(formula.conclusion, _IMPLIES)}"
            return _bracketed(words, _IMPLIES, outside)
        case Iff():
            words = f"{_text(formula.left, _IMPLIES)} ⇔ {_text(formula.right, _IMPLIES)}"
            return _bracketed(words, _IFF, outside)
        case ForAll() | Exists():
            sign = "∀" if isinstance(formula, ForAll) else "∃"
            words = f"{sign} {declared(formula.variables)}: {_text(formula.body, _QUANTIFIED)}"
            return _bracketed(words, _QUANTIFIED, outside)
    raise TypeError(f"not a formula: {formula!r}")


def declared(variables: tuple[Sort, ...]) -> str:
    """Return variables with their sorts, e.g. "ballot b, value v, w"."""
    words = []
    for before, variable in zip((None, *variables), variables, strict=False):
        words.append(
            variable.name if type(before) is type(variable) else f"{type(variable).word()} {variable.name}"
        )
    return ", ".join(words)


def _applied(name: str, arguments: tuple[Sort, ...]) -> str:
    return f"{name}({', '.join(map(str, arguments))})" if arguments else name


def _bracketed(words: str, inside: int, outside: int) -> str:
    return f"({words})" if inside < outside else words
