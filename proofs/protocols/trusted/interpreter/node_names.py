"""The names of a protocol's nodes, which are the strings that can range over a finite sort."""

from typing import Literal

from attrs import Factory, define, frozen

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.terms import INT, Term
from everyway.proofs.protocols.trusted.values import Scalar, Text, Value

Numbering = Literal["index", "rank", "place"]
"""An order of a family's nodes: by the number in the name, by the name as a string, or as the world lists them."""
NUMBERINGS: tuple[Numbering, ...] = ("index", "rank", "place")


@frozen
class Family:
    """The nodes of one class whose number depends on the parameters. They are named by consecutive numbers."""

    sort: str
    parts: tuple[str, ...]
    """The text before and after the number."""
    first: int

    def number(self, node: Term, numbering: Numbering = "index") -> Term:
        """Return a node's number, from 0. Nothing is known of how the numberings relate, which allows the real one."""
        return terms.apply(f"{numbering}:{self.sort}", INT, node)


@define(eq=False)
class NodeNames:
    """All nodes. No name belongs to two families, or to a family and a single node."""

    families: dict[str, Family] = Factory(dict)
    singles: list[str] = Factory(list)
    """The nodes that exist at every size."""

    def as_text(self, value: Value) -> Value:
        """Return the name of a node in a family as a ``Text``, and any other value as it is."""
        if isinstance(value, Scalar) and (family := self.families.get(value.term.sort)):
            return Text(family.parts, (family.number(value.term) + family.first,))
        return value
