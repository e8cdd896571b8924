"""Which nodes read a deadline. ``time/skew.py`` draws the conclusions."""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from everyway.language.message import NodeId

from .value import Deadline

_Origin = tuple[NodeId, str, NodeId]
"""The maker, the name and the reader of a deadline."""


class DeadlineReaders:
    """Records which nodes read the running deadlines of one system.

    Deadlines that differ only in their slots count as one. A promise that reads a deadline stands for each node that
    stores it.
    """

    def __init__(self) -> None:
        self._acting: NodeId | None = None
        """The node whose handler is running."""
        self._readers: defaultdict[_Origin, set[NodeId | None]] = defaultdict(set)
        self._holders: defaultdict[_Origin, set[NodeId]] = defaultdict(set)

    @contextmanager
    def acting_as(self, node: NodeId) -> Iterator[None]:
        """Count the reads within the context as those of a node."""
        self._acting = node
        try:
            yield
        finally:
            self._acting = None

    def watch(self, new: Deadline) -> None:
        """Have a deadline report its reads."""
        object.__setattr__(new, "_readers", self)

    def note_read(self, read: Deadline) -> None:
        """Record that the acting node, or else a promise, has read a deadline."""
        self._readers[read.maker, read.name, read.reader].add(self._acting)

    def note_holder(self, held: Deadline, node: NodeId) -> None:
        """Record that a node stores a deadline in a field."""
        self._holders[held.maker, held.name, held.reader].add(node)

    def by_deadline(self) -> list[tuple[Deadline, list[NodeId]]]:
        """Return each deadline that was read, without its slot, and its readers."""
        found = []
        for key, readers in sorted(self._readers.items()):
            maker, name, reader = key
            nodes = readers | self._holders[key] if None in readers else readers
            found.append((Deadline(name, maker, reader), sorted(filter(None, nodes))))
        return found
