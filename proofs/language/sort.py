"""A sort: an unbounded set of elements, e.g. all acceptors; its instances are terms, what stands for one element."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, NoReturn

from everyway.language.errors import ModelError
from everyway.language.naming import spaced

if TYPE_CHECKING:
    from .formula import Formula
    from .symbol import Function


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
        from .formula import Equal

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
        from .formula import Less

        return Less(self, self._require_same_sort(other))

    def __gt__(self, other: Ordered) -> Formula:
        from .formula import Less

        return Less(self._require_same_sort(other), self)

    def __le__(self, other: Ordered) -> Formula:
        return ~(self > other)

    def __ge__(self, other: Ordered) -> Formula:
        return ~(self < other)


class Quorum(Sort):
    """Base class of sorts whose elements are sets of nodes. Axioms state their properties, such as intersection."""

    is_auxiliary = True
    __slots__ = ()
