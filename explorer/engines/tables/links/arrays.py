"""Bindings for ``links.h``: the values of one bag or queue, in arrays that the kernel reads and extends.

A value is a list of *runs*: pairs of a message number and a number of copies that follow each other. So a link on which
copies pile up stays small. A queue lists its runs from the oldest to the newest. A bag has one run for each message,
sorted like ``Bag.deliverable``. Values are numbered in the order in which they occur.
"""

import ctypes
from array import array
from bisect import bisect_right
from collections.abc import Iterable
from enum import IntEnum
from itertools import chain
from typing import Any, cast

import numpy as np

from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.engines.tables.kernel import Mask, Numbers, address_of, call, library
from everyway.language.message import Envelope, envelope_order

FIRST_VALUE_ROOM, FIRST_RUN_ROOM = 1 << 10, 1 << 13
"""The initial capacities. That for values is a power of two."""
MAX_VALUE_ROOM = 1 << 30
"""Value numbers have 31 bits."""
BYTES_PER_VALUE, BYTES_PER_RUN = 28, 8
"""A value has an offset, a length, two slots of the hash table, and an item of ``Part.met``."""
NO_ROOM = -1

Run = tuple[int, int]


class Operator(IntEnum):
    """What the kernel can do with a value. All but the last two take a message, and some also an index."""

    PUT = 1
    """Add a copy."""
    TAKE = 2
    """Remove a copy from the message's run with that index. The copies of one run all give the same result."""
    REPEAT = 3
    """Add a copy to the message's run with that index."""
    BREAK = 4
    """Remove the copy with that index, and all later messages."""
    COUNT_COPIES = 5
    COUNT_RUNS = 6
    FOR_DELIVERABLE = 7
    """Visit each message that can be delivered next."""
    FOR_DISTINCT = 8
    """Visit each message at its first copy."""


class _Links(ctypes.Structure):
    """The kernel's ``Links``."""

    _fields_ = tuple(
        (name, ctypes.c_int64)
        for name in (
            *("count", "most_runs", "is_full", "limit", "is_queue", "max_short_length"),
            *("value_room", "run_room", "begins", "lengths", "runs", "slots", "ranks"),
        )
    )


class LinkArrays:
    """The values of one link, and its messages.

    Args:
        is_queue: whether the link is ordered.
        max_short_length: a value with more messages is long.
    """

    def __init__(self, *, is_queue: bool, max_short_length: int) -> None:
        self.envelopes: list[Envelope] = []
        """The messages by number."""
        self._message_numbers: dict[Envelope, int] = {}
        self._sort_keys: list[tuple[Any, ...]] = []
        """The keys of all messages, sorted."""
        self._ranks = np.zeros(0, np.int32)
        self._begins = np.zeros(1, np.int64)
        self._lengths = np.zeros(0, np.int32)
        self._runs = np.zeros((0, 2), np.int32)
        self._struct = _Links(is_queue=is_queue, max_short_length=max_short_length)
        self.address = ctypes.addressof(self._struct)
        self._resize_runs(FIRST_RUN_ROOM)
        self._resize_values(FIRST_VALUE_ROOM)

    def __len__(self) -> int:
        count: int = self._struct.count
        return count

    # Messages.

    def message_number(self, envelope: Envelope) -> int:
        """Return the number of a message; a new message gets the next number."""
        if (number := self._message_numbers.get(envelope)) is None:
            if not self._struct.is_queue:
                self._add_rank(envelope)
            number = self._message_numbers[envelope] = len(self.envelopes)
            self.envelopes.append(envelope)
        return number

    def _add_rank(self, envelope: Envelope) -> None:
        """Insert a new message into the order of a bag. The others keep their order, so all values stay sorted."""
        key = envelope_order(envelope)
        rank = bisect_right(self._sort_keys, key)
        ranks = np.append(self._ranks, np.int32(rank))
        ranks[:-1] += self._ranks >= rank
        self._sort_keys.insert(rank, key)
        self._ranks = ranks
        self._struct.ranks = address_of(ranks)

    # Values.

    def runs_of(self, value: int) -> list[Run]:
        """Return the runs of a value."""
        return cast("list[Run]", self._runs[self._begins.item(value) : self._begins.item(value + 1)].tolist())

    def applies(self, operator: Operator, value: int) -> bool:
        """Return whether the kernel applies an operator to a value: whether that is long, or ``PUT`` makes it long."""
        return bool(self._lengths.item(value) + (operator is Operator.PUT) > self._struct.max_short_length)

    def lengths_of(self, values: Numbers) -> Numbers:
        """Return the number of messages in each of some values."""
        return self._lengths.take(values)

    def are_long(self, values: Numbers) -> Mask:
        """Return which of some values are long."""
        found: Mask = self.lengths_of(values) > self._struct.max_short_length
        return found

    def visit(self, value: int, operator: Operator) -> list[int]:
        """Return the messages of a value that ``FOR_DELIVERABLE`` or ``FOR_DISTINCT`` visits, in order."""
        messages = list(dict.fromkeys(message for message, _ in self.runs_of(value)))
        return messages[:1] if self._struct.is_queue and operator is Operator.FOR_DELIVERABLE else messages

    def number(self, runs: Iterable[Run], memory: MemoryBudget) -> int:
        """Return the number of a value; a new value gets the next number. The runs of a bag may be in any order."""
        if not self._struct.is_queue:
            runs = sorted(runs, key=lambda run: self._ranks.item(run[0]))
        items = array("i", chain.from_iterable(runs))
        size = len(items) // 2
        while (number := call(library.everyway_link_number, self.address, items, size)) == NO_ROOM:
            self.make_room(memory, size)
        return int(number)

    def apply(self, value: int, operator: Operator, message: int, index: int, memory: MemoryBudget) -> int:
        """Return the number of a changed value, or a count."""
        arguments = self.address, value, operator, message, index
        while (result := call(library.everyway_link_apply, *arguments)) == NO_ROOM:
            self.make_room(memory)
        return int(result)

    def set_limit(self, limit: int) -> None:
        """Make the kernel's loops report a miss in place of a value from this number on."""
        self._struct.limit = limit

    # Memory.

    def make_room(self, memory: MemoryBudget, size: int = 0) -> None:
        """Enlarge the arrays if the kernel has found them full. Raises ``MemoryError`` beyond the budget.

        Afterwards there is room for the result of any operator, and for a value with ``size`` runs.
        """
        struct = self._struct
        if not struct.is_full:
            return
        if struct.count == struct.value_room:
            if struct.value_room == MAX_VALUE_ROOM:
                raise MemoryError
            memory.claim(2 * struct.value_room * BYTES_PER_VALUE)
            self._resize_values(2 * struct.value_room)
        size = max(size, struct.most_runs + 1)
        needed = self._begins.item(struct.count) + 2 * size + 1  # see ``link_number`` in the kernel
        if needed > struct.run_room:
            memory.claim(2 * needed * BYTES_PER_RUN)
            self._resize_runs(2 * needed)
        struct.is_full = False

    # Both methods allocate before they change anything, so that a ``MemoryError`` leaves the kernel's pointers valid.

    def _resize_values(self, room: int) -> None:
        begins = np.zeros(room + 1, np.int64)
        lengths = np.zeros(room, np.int32)
        slots = np.zeros(2 * room, np.int32)
        begins[: len(self._begins)] = self._begins
        lengths[: len(self._lengths)] = self._lengths
        self._begins, self._lengths, self._slots = begins, lengths, slots
        self._struct.begins = address_of(begins)
        self._struct.lengths = address_of(lengths)
        self._struct.slots = address_of(slots)
        self._struct.value_room = room
        call(library.everyway_link_fill, self.address)

    def _resize_runs(self, room: int) -> None:
        runs = np.zeros((room, 2), np.int32)
        runs[: len(self._runs)] = self._runs
        self._runs = runs
        self._struct.runs = address_of(runs)
        self._struct.run_room = room
