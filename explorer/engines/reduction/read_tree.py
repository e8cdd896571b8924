"""A cache of the results of a pure function, as a decision tree over what it reads.

Each call reads only a few of the fields that the function can read, and which ones depends on the values so far. All
arguments that agree with a call on its reads give the same result.
"""

from collections.abc import Callable, Hashable, Sequence

from everyway.language.reads import Read


class ReadTree[R]:
    """A node of the tree: a leaf with a result, or a read with a subtree for each value. It starts as neither."""

    __slots__ = ("_children", "_read", "_result")

    def __init__(self) -> None:
        self._result: R | None = None
        self._read: Read | None = None
        self._children: dict[Hashable, ReadTree[R]] = {}

    def find(self, value_of: Callable[[Read], Hashable]) -> R | None:
        """Return the result for the arguments whose reads have these values; None if it is not known."""
        node: ReadTree[R] | None = self
        while node is not None and node._read is not None:
            node = node._children.get(value_of(node._read))
        return None if node is None else node._result

    def add(self, reads: Sequence[tuple[Read, Hashable]], result: R) -> None:
        """Add a call, given its reads in order, each with its value."""
        node = self
        for read, value in reads:
            if node._read is None:
                node._read = read
            elif node._read != read:  # the order can vary, for example with that of a set
                return
            if value not in node._children:
                node._children[value] = ReadTree()
            node = node._children[value]
        node._result = result
