"""Transition tables in which the kernel computes the steps of long links.

n different messages give a bag 2**n values, and a growing queue has a new value in nearly every state. Table entries
for each of them would take nearly all the time of a search. So a lookup of a link may have an *operation*, which
replaces its entries for the long values. The kernel either computes the changed value itself, or reduces the value to
*keys*, such as its messages. Python is then asked once for each key.

Whether a value is long depends only on that value. So the moves that a state takes, which count as work, do not depend
on what earlier searches have left in the tables.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from everyway.explorer.engines.tables.arrays import GrowingArray
from everyway.explorer.engines.tables.kernel import Array
from everyway.explorer.engines.tables.transitions import KNOWN_BIT, Part, Query, TableMove, TransitionTables
from everyway.language.message import Envelope
from everyway.language.network import Link

from .arrays import MAX_VALUE_ROOM, LinkArrays, Operator
from .values import LinkValues, arrays_of

KEY_BIT = 1 << 31
"""Marks a query about a key instead of a value. Its entry is stored with those of the sparse parts."""
ROOM_QUERY = (0, 0)
"""What the kernel reports as missing if it has no room for a new value."""
DENSE_TABLE_FACTOR = 4
"""The dense table of a link with long values may exceed ``MAX_DENSE_ENTRIES`` by this factor. Unlike other large tables
it fills up, and a cached change is several times as fast as a computed one."""
BYTES_PER_DENSE_ENTRY = 12
"""While a table grows, it exists up to three times."""
OPERATION_WORDS = 4
"""The size of the kernel's ``Operation``."""


class Operation(NamedTuple):
    """What a lookup does with a long value."""

    operator: Operator
    envelope: Envelope | None = None
    argument: int = 0
    """The index of a run or a copy. If the operator visits messages: the move with ``for_each``."""
    evaluate: Callable[[int], int] | None = None
    """Computes the entry for a key: a count, or a message number. None if the operator changes the value."""


class LongLinkTables(TransitionTables):
    """Tables whose links may have operations. Long values are not in the journal, so ``replay`` cannot rebuild them."""

    def __init__(self) -> None:
        super().__init__()
        self.links: dict[int, LinkValues] = {}
        """The values of the parts that ``allow_operations`` has been called for."""
        self._arrays: dict[int, LinkArrays] = {}
        """The arrays of those that have a long value."""
        self._operations: dict[int, Operation] = {}
        self._key_entries: dict[Query, int] = {}
        self._records = GrowingArray(np.int64, OPERATION_WORDS)
        self._unwritten: defaultdict[int, list[int]] = defaultdict(list)
        """For each part, the lookups whose operations are not in ``_records`` yet."""

    # Values.

    def allow_operations(self, part: int) -> None:
        """Prepare a new part for operations. It must be an empty bag or queue that never carries a call."""
        held = self.parts[part]
        held.values = self.links[part] = LinkValues(held.values[0])

    def number(self, part: int, value: Hashable) -> int:  # noqa: D102
        if (links := self.links.get(part)) is None:
            return super().number(part, value)
        assert isinstance(value, Link)
        number = links.number(value, self.memory)
        if links.arrays is not None:
            self._arrays[part] = links.arrays
        if number >= len(self.parts[part].met):
            self._note_new_values(self.parts[part])
        return number

    @property
    def kernel_values(self) -> int:  # noqa: D102
        return sum(map(len, self._arrays.values()))

    def finish_loop(self, missing: list[Query]) -> None:
        """Also take in the values that the loop has added, and make room for further ones."""
        for part, arrays in self._arrays.items():
            if len(arrays) > len(self.parts[part].met):
                self._note_new_values(self.parts[part])
        if missing:
            for arrays in self._arrays.values():
                arrays.make_room(self.memory)
            self.evaluate([query for query in missing if query != ROOM_QUERY])

    # Operations. These methods do nothing for a part that does not allow them.

    def change_long_values(self, lookup: int, operator: Operator, envelope: Envelope, index: int = 0) -> None:
        """Make the kernel compute the entries of a put for long values."""
        self._add_operation(lookup, Operation(operator, envelope, index))

    def count_in_long_values(
        self, lookup: int, operator: Operator, envelope: Envelope, evaluate: Callable[[int], int]
    ) -> None:
        """Make a lookup's entry for a long value depend only on a count, from which ``evaluate`` computes it."""
        self._add_operation(lookup, Operation(operator, envelope, evaluate=evaluate))

    def visit_long_values(self, lookup: int, operator: Operator, evaluate: Callable[[Envelope], int]) -> None:
        """Make a lookup offer, for a long value, the entries that ``evaluate`` computes for its messages, in turn.

        A source must lead to the lookup without any move; see ``TableMove.for_each``.
        """
        if (part := self.part_of(lookup)) not in self.links:
            return

        def evaluate_number(message: int) -> int:
            return evaluate(self._arrays[part].envelopes[message])

        move = self.add_moves(TableMove(then=lookup, for_each=True))
        self._add_operation(lookup, Operation(operator, None, move, evaluate_number))

    def _add_operation(self, lookup: int, operation: Operation) -> None:
        if (part := self.part_of(lookup)) in self.links:
            self._operations[lookup] = operation
            self._unwritten[part].append(lookup)
            self._is_settled = False

    # Entries.

    def entry(self, lookup: int, state: Sequence[int]) -> int:
        """Return a lookup's entry for a state, like ``long_entry`` in the kernel if it has an operation."""
        part = self._part_of[lookup]
        if part not in self._arrays or lookup not in self._operations:
            return super().entry(lookup, state)
        arrays = self._arrays[part]
        operator, envelope, argument, evaluate = self._operations[lookup]
        if not arrays.applies(operator, state[part]):
            return super().entry(lookup, state)
        if envelope is None:
            return argument
        result = arrays.apply(state[part], operator, arrays.message_number(envelope), argument, self.memory)
        if evaluate is not None:
            return self._key_entry(lookup, result)
        if result >= len(self.parts[part].met):
            self._note_new_values(self.parts[part])
        return result

    def entries_by_message(self, lookup: int, state: Sequence[int]) -> Iterator[int]:
        """Yield the entries that a move with ``for_each`` stands for, like ``take_each`` in the kernel."""
        part = self._part_of[lookup]
        for message in self._arrays[part].visit(state[part], self._operations[lookup].operator):
            yield self._key_entry(lookup, message)

    def _key_entry(self, lookup: int, key: int) -> int:
        query = lookup, KEY_BIT | key
        return (self._key_entries.get(query) or self._evaluate_entry(*query)) ^ KNOWN_BIT

    def _evaluate_entry(self, lookup: int, value: int) -> int:
        if value < KEY_BIT:
            return super()._evaluate_entry(lookup, value)
        evaluate = self._operations[lookup].evaluate
        assert evaluate is not None
        self._is_settled = False
        entry = evaluate(value - KEY_BIT) ^ KNOWN_BIT
        self._key_entries[lookup, value] = entry
        self._new_sparse_entries[lookup << 32 | value] = entry
        self.journal.append((lookup, value, self.visited))
        return entry

    # Dense tables, in which the kernel caches the changed values.

    def _may_stay_dense(self, part: Part, size: int) -> bool:
        if super()._may_stay_dense(part, size):
            return True
        return (
            arrays_of(part.values) is not None
            and super()._may_stay_dense(part, size // DENSE_TABLE_FACTOR)
            and self.memory.allows(size * BYTES_PER_DENSE_ENTRY)
        )

    def _make_sparse(self, part: Part, table: Array) -> None:
        """Drop what the kernel has cached, because it never looks for that in the hash table."""
        if (arrays := arrays_of(part.values)) is not None:
            numbers = np.arange(min(len(arrays), table.shape[1]))
            long_values = numbers[arrays.are_long(numbers)]
            for entries, lookup in zip(table, part.lookups, strict=False):
                if lookup in self._operations:
                    entries[long_values] = 0
        super()._make_sparse(part, table)

    # The kernel's arrays.

    def _write_arrays(self) -> None:
        super()._write_arrays()
        if self._arrays:
            self._write_operations()
        for part, arrays in self._arrays.items():
            held = self.parts[part]
            _, _, mask = self.layout.place(part)
            arrays.set_limit(min(mask + 1, MAX_VALUE_ROOM if held.is_sparse else held.room[2]))

    def _write_operations(self) -> None:
        """Give each lookup a record. It stays 0 without an operation, and while the link has no long value."""
        self._records.add_uninitialized(len(self._part_of) - self._records.count).fill(0)
        self.operations_address = self._records.address
        for part, arrays in self._arrays.items():
            for lookup in self._unwritten.pop(part, ()):
                operator, envelope, argument, _ = self._operations[lookup]
                message = 0 if envelope is None else arrays.message_number(envelope)
                self._records.items[lookup] = arrays.address, operator, message, argument
