"""A decision tree of a property's results, over the values that each single call has read.

The key of a ``PropertyCache`` holds all that the property has ever read. If a call reads less, as in ``a or b``, its
result is valid for many keys. The tree finds such results, as the lookups of an action do (``shared.py``).

Invariant: the path to a result tests at least the fields that its call has read. The order of the tests affects only
the number of hits, so nothing depends on a property reading in the same order each time.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from operator import itemgetter
from typing import NamedTuple

from everyway.explorer.engines.tables.arrays import NONE

MAX_BRANCHES = 20_000
"""The size at which a tree is cleared; about 8 MB."""

Fields = tuple[int, ...]
"""The positions in a key that one read covers."""


class _Branch(NamedTuple):
    """An inner node: it tests some fields, and has a subtree or a result for each combination of their codes."""

    fields: Fields
    select: Callable[[Sequence[int]], Hashable]
    subtrees: dict[Hashable, _Branch | int]


class ResultTree:
    """The results of some calls. A key is a list with the code of each field."""

    def __init__(self) -> None:
        self.hits = 0
        """How many results were found, also before the tree was cleared."""
        self.clear()

    def clear(self) -> None:
        """Forget all results."""
        self._root: dict[Hashable, _Branch | int] = {}
        self._branches = 0

    def __bool__(self) -> bool:
        return bool(self._root)

    def find(self, key: Sequence[int]) -> int:
        """Return the result for a key; ``NONE`` if there is none."""
        node = self._root.get(None, NONE)
        while not isinstance(node, int):
            _, select, subtrees = node
            node = subtrees.get(select(key), NONE)
        if node != NONE:
            self.hits += 1
        return node

    def add(self, key: Sequence[int], reads: Iterable[Fields], result: int) -> bool:
        """Store the result of a call, given its reads in order. Return False if no other key can have it."""
        untested = dict.fromkeys(fields for fields in reads if fields)
        if sum(map(len, untested)) >= len(key):
            return False
        if self._branches >= MAX_BRANCHES:
            self.clear()
        subtrees = self._root
        codes: Hashable = None
        while (node := subtrees.get(codes)) is not None:
            if isinstance(node, int):
                return True
            untested.pop(node.fields, None)
            subtrees, codes = node.subtrees, node.select(key)
        for fields in untested:
            branch = subtrees[codes] = _Branch(fields, itemgetter(*fields), {})
            subtrees, codes = branch.subtrees, branch.select(key)
        subtrees[codes] = result
        self._branches += len(untested)
        return True
