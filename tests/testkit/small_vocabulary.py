"""Sorts, symbols and variables for tests of formulas."""

from everyway.proofs.language import (
    Ordered,
    Relation,
    Sort,
    Structure,
)


class Node(Sort):
    """A node."""


class Rank(Ordered):
    """A rank."""


likes = Relation(Node, Node)
has = Relation(Node, Rank)
done = Relation()
n, m = Node("n"), Node("m")
a, b, c = Rank("a"), Rank("b"), Rank("c")


WORLD = Structure(
    {Node: ("x", "y"), Rank: (3, 5, 7)},
    {
        "likes": frozenset([("x", "y"), ("y", "y")]),
        "has": frozenset([("x", 3), ("x", 7)]),
        "done": frozenset(),
    },
)
