"""Transition tables: a cache of the model's transition relation, in arrays that the C kernel can read.

A state is a row of small *parts*, such as one node, or the messages in flight between two nodes. Each value of a part
gets a number. A *lookup* reads one part and has one table *entry* for each of its values. A missing entry is computed
by calling the model when the first state needs it; such a pair of a lookup and a value is a *query*. An entry is a list
of *moves*. A move changes some parts, and then either completes a step or continues with another lookup.
"""

import operator
import struct
import weakref
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.control.memory import MemoryBudget
from everyway.language.action import is_fault, is_repair, is_withheld
from everyway.language.purity.equality import refuse_difference

from .arrays import NONE, GrowingArray, RowSet, slices
from .kernel import NULL, Array
from .layout import LayoutChange, RowLayout, RowOverflowError

MAX_DENSE_ENTRIES = 1 << 18
"""Maximum size of a part's dense table (lookups times values). Larger tables are mostly empty, so they use hashing."""
QUERIES_PER_MEMORY_CHECK, BYTES_PER_ENTRY = 256, 1 << 10
"""After this many queries, memory is claimed for as many further entries."""
SPARSE = -1
"""Replaces the offset of a lookup's entries if its part is sparse."""
KNOWN_BIT = -(1 << 31)
"""Flipped in every stored entry, so that 0 means "not computed yet"."""

LOOKUP = np.dtype(
    [
        ("number", np.int32),
        ("part", np.int32),
        ("word", np.int32),  # the part's position in a row
        ("shift", np.int32),
        ("mask", np.int64),
        ("first", np.int64),  # offset of its entries, one for each value
    ],
    align=True,
)
"""The kernel's record of a lookup."""
MOVE = np.dtype(
    [
        ("run", np.int32),  # length of its list of moves
        ("then", np.int32),
        ("put", np.int32),  # offset of its puts in ``TransitionTables.puts``
        ("puts", np.int32),  # number of its puts
        ("awaits", np.int32),
        ("is_fault", np.bool_),
        ("is_repair", np.bool_),
        ("is_cut", np.bool_),
        ("writes", np.bool_),  # whether it writes a variable, even without changing it
        ("may_sleep", np.bool_),  # whether it changes the node that acts, or sends nothing
        ("is_idle", np.bool_),  # whether it is a complete step, alone in its list, that changes nothing
        ("sleeps_alone", np.bool_),  # the same for a step that may sleep; the kernel only counts both
        ("is_optional", np.bool_),  # the kernel does not read it
        ("only_continues", np.bool_),  # whether each move of its list changes nothing and has a ``then``
        ("for_each", np.bool_),
    ],
    align=True,
)
"""The kernel's record of a ``TableMove``."""
_pack_move = struct.Struct("=5i10?2x").pack
"""Returns the bytes of a ``MOVE``; much faster than NumPy's conversion of tuples."""

Query = tuple[int, int]
"""A lookup and a value number; or a negative number for a ``journaled`` function, and its argument."""


class TableMove(NamedTuple):
    """A step, or one stage of a step."""

    action: Any = None
    """The model's action; None if the move continues with another lookup."""
    changes: Sequence[tuple[int, int, int]] = ()
    """The parts that change, each with its old and new value number."""
    puts: Sequence[int] = ()
    """Lookups that update parts whose old value is not known here, such as the channel that receives a message. The
    entry of each is the part's new value number."""
    then: int = 0
    """The lookup with which the step continues; 0 if it is complete."""
    awaits: int = 0
    """For a timeout, the index of the nodes it waits for in ``ProtocolTables.awaited``."""
    is_cut: bool = False
    """Whether a crash interrupts the step."""
    is_optional: bool = False
    """Whether the step need never happen, so that it delays no late timeout."""
    written: Any = None
    """If a crash interrupts the step: the state that the handler returned, for observers."""
    for_each: bool = False
    """Whether the move stands for the entries that ``then`` has for the messages of a long link; see ``links/``.
    It is alone in its list, and the kernel follows it only as the first move of a step."""


def continue_with(lookup: int) -> int:
    """Return the entry that changes nothing and continues with another lookup."""
    return -lookup


class Part:
    """A part of the state: the values seen so far, and the location of its table entries."""

    def __init__(
        self, name: str, *, matters: bool, is_checked: bool = False, is_optional: bool = False
    ) -> None:
        self.is_optional = is_optional
        """Whether the part is only added when it is first needed, so that having value 0 equals not existing."""
        self.name = name
        self.is_checked = is_checked
        """Whether to reject a value that equals an earlier one but is distinguishable, such as 5.0 after 5. For
        protocols, ``System`` does this check."""
        self.matters = matters
        """Whether a step that changes this part delays late timeouts: true for nodes, messages and variables, false for
        budgets."""
        self.values: Sequence[Any] = []
        self.met: list[int] = []
        """For each value, the number of states visited when it was first seen."""
        self.numbers: dict[Hashable, int] = {}
        self.lookups: list[int] = []
        self.room = (0, 0, 0)
        """The offset of its dense table in ``entries``, and the table's capacity in lookups and in values."""
        self.is_sparse = False
        """Whether its entries are in the hash table ``TransitionTables.sparse_keys``."""


class TransitionTables:
    """The parts of a system and the table entries computed so far. Only queries add entries."""

    def __init__(self) -> None:
        self.parts: list[Part] = []
        self.layout = RowLayout.of([])
        self.bits_that_matter = [0]
        """For each word of a row, the bits of the parts for which ``Part.matters`` is true."""
        self.visited = 0
        """The number of states visited so far."""
        self.journal: list[tuple[int, int, int]] = []
        """Every query in order, with ``visited`` at that time. ``replay`` rebuilds the same tables from it."""
        self.evaluate_together: Callable[[list[Query]], None] | None = None
        """In an MPI search: makes all ranks evaluate some queries, so that their tables stay equal."""
        self.barrier: Callable[[], object] = lambda: None
        """In an MPI search: waits for the other ranks and serves their queries, which would otherwise wait until the
        end of the block. All ranks must call it equally often."""
        self.memory = MemoryBudget()
        self.fan_out = 4
        """The expected number of steps per state. Output buffers of this size avoid a second pass."""
        self.move_list = [TableMove()]
        """All moves; number 0 means none."""
        self.actions: list[Any] = [None]
        """The action of each move."""
        self.withheld_moves: list[int] = []
        """The moves whose action ``is_withheld``."""
        self._runs = [0]
        self._only_continues = [False]
        self._evaluators: list[Callable[[int], int]] = [lambda value: 0]
        self._part_of, self._firsts = [0], [0]
        self._journaled: list[Callable[[int], object]] = []
        self._sets: weakref.WeakSet[RowSet] = weakref.WeakSet()
        self._is_settled = False
        self._syncs = True

        # The arrays that the kernel reads; ``sync`` updates them.
        self.lookups, self.moves, self.puts = GrowingArray(LOOKUP), GrowingArray(MOVE), GrowingArray(np.int32)
        self.deltas = GrowingArray(np.int64, 1)
        """For each move, the number that it adds to each word of a row."""
        self._differences = GrowingArray(np.int64, 3)
        """The same changes independent of the layout: a move, a part, and the amount added to its value number."""
        self.entries = GrowingArray(np.int32)
        self.sparse_keys, self.sparse_entries = RowSet(1), GrowingArray(np.int32)
        """The evaluated queries about sparse parts, and their entries."""
        self.operations_address = NULL
        """The address of the records of ``links/operations.py``, if there are any."""
        self._new_sparse_entries: dict[int, int] = {}
        self._synced_lookups, self._synced_values = 0, list[int]()
        """The number of lookups, and of each part's values, at the last ``sync``. ``sparse_keys`` has no later ones."""

    # Parts.

    def part(
        self,
        name: str,
        value: Hashable,
        *,
        matters: bool = True,
        is_checked: bool = False,
        is_optional: bool = False,
    ) -> int:
        """Add a part and return its index. All existing states have ``value`` there, which gets number 0."""
        self.parts.append(Part(name, matters=matters, is_checked=is_checked, is_optional=is_optional))
        self.number(len(self.parts) - 1, value)
        return len(self.parts) - 1

    def number(self, part: int, value: Hashable) -> int:
        """Return the number of a part's value; a new value gets the next number."""
        held = self.parts[part]
        number = held.numbers.setdefault(value, len(held.values))
        if number == len(held.values):
            assert isinstance(held.values, list)
            held.values.append(value)
            self._note_new_values(held)
        elif held.is_checked:
            refuse_difference(held.values[number], value, f"the variable {held.name}")
        return number

    @property
    def kernel_values(self) -> int:
        """The number of values in the kernel's arrays, most of which have no entries; see ``links/operations.py``."""
        return 0

    def _note_new_values(self, part: Part) -> None:
        """Record when a part's newest values were seen, and make room for their entries."""
        count = len(part.values)
        self._is_settled = False
        if count > part.room[2] and part.lookups and not part.is_sparse:
            self._make_room(part)
        part.met += [self.visited] * (count - len(part.met))

    def _make_room(self, part: Part) -> None:
        """Grow a part's dense table to fit all its lookups and values, or make the part sparse."""
        first, lookups, values = part.room
        old = self.entries.read(slice(first, first + lookups * values)).reshape(lookups, values)
        more_lookups = lookups if len(part.lookups) <= lookups else max(4, 2 * lookups)
        more_values = values if len(part.values) <= values else max(4, 2 * values, len(part.values))
        begin, size = self.entries.count, more_lookups * more_values
        if self._may_stay_dense(part, size):
            new = np.zeros((more_lookups, more_values), np.int32)
            new[:lookups, :values] = old
            self.entries.add(new.ravel())
            part.room = (begin, more_lookups, more_values)
        else:
            self._make_sparse(part, old)
        for line, number in enumerate(part.lookups):
            self._firsts[number] = part.room[0] + line * part.room[2]
        self.lookups.count = min(self.lookups.count, part.lookups[0])  # ``sync`` rewrites the later records

    def _may_stay_dense(self, part: Part, size: int) -> bool:
        return size <= MAX_DENSE_ENTRIES

    def _make_sparse(self, part: Part, table: Array) -> None:
        """Move a part's entries into the hash table, given a copy of its dense table."""
        lookup, value = np.nonzero(table)
        sparse_keys = np.array(part.lookups, np.int64)[lookup] << 32 | value
        self._new_sparse_entries.update(zip(sparse_keys.tolist(), table[lookup, value].tolist(), strict=True))
        part.is_sparse, part.room = True, (SPARSE, 0, 0)

    # Lookups and moves.

    def add_lookup(self, part: int, evaluate: Callable[[int], int]) -> int:
        """Add a lookup of a part and return its number. ``evaluate`` computes the entry for a value number, with
        ``add_moves`` or ``continue_with``."""
        held, number = self.parts[part], len(self._evaluators)
        self._evaluators.append(evaluate)
        self._part_of.append(part)
        self._firsts.append(held.room[0] + len(held.lookups) * held.room[2])
        held.lookups.append(number)
        self._is_settled = False
        if len(held.lookups) > held.room[1] and not held.is_sparse:
            self._make_room(held)
        return number

    def add_moves(self, *moves: TableMove) -> int:
        """Store a list of moves and return its entry: the number of the first move, or 0 for an empty list."""
        if not moves:
            return 0
        first, count = len(self.move_list), len(moves)
        only_continues = all(move.then and not move.changes and not move.puts for move in moves)
        if count == 1 and only_continues and not moves[0].for_each:
            return continue_with(moves[0].then)
        self.move_list += moves
        for move in moves:
            if is_withheld(move.action):
                self.withheld_moves.append(len(self.actions))
            self.actions.append(move.action)
            self._runs.append(count)
            self._only_continues.append(only_continues)
        return first

    # Queries.

    def evaluate(self, queries: list[Query]) -> None:
        """Compute and store the entries for some queries.

        Raises ``RowOverflowError`` if a new value does not fit into the row layout.
        """
        if self.evaluate_together is not None:
            self.evaluate_together(queries)
        else:
            for some in slices(len(queries), QUERIES_PER_MEMORY_CHECK):
                self.replay([(*query, self.visited) for query in queries[some]])
                self.memory.claim((some.stop - some.start) * BYTES_PER_ENTRY)
        if self._syncs:
            self.sync()

    def finish_loop(self, missing: list[Query]) -> None:
        """Evaluate the queries that a loop of the kernel has found missing. Raises ``RowOverflowError``."""
        if missing:
            self.evaluate(missing)

    @contextmanager
    def unsynced(self) -> Iterator[None]:
        """Within the context, queries do not update the kernel's arrays, and so cannot overflow the row layout."""
        self._syncs = False
        try:
            yield
        finally:
            self._syncs = True

    def entry(self, lookup: int, state: Sequence[int]) -> int:
        """Return a lookup's entry for a state that is given as value numbers, evaluating it if necessary."""
        value = state[self._part_of[lookup]]
        first = self._firsts[lookup]
        stored = self._sparse_entry(lookup, value) if first == SPARSE else self.entries.item(first + value)
        return (stored or self._evaluate_entry(lookup, value)) ^ KNOWN_BIT

    def _sparse_entry(self, lookup: int, value: int) -> int:
        key, part = lookup << 32 | value, self._part_of[lookup]
        is_new = lookup >= self._synced_lookups or value >= self._synced_values[part]
        if is_new or key in self._new_sparse_entries:
            return self._new_sparse_entries.get(key, 0)
        [at] = self.sparse_keys.find(np.array([[key]])).tolist()
        return 0 if at == NONE else self.sparse_entries.item(at)

    def _evaluate_entry(self, lookup: int, value: int) -> int:
        """Compute an entry and record the query; return the entry as it is stored."""
        self._is_settled = False
        entry = self._evaluators[lookup](value) ^ KNOWN_BIT
        if (first := self._firsts[lookup]) == SPARSE:
            self._new_sparse_entries[lookup << 32 | value] = entry
        else:
            self.entries.set_item(first + value, entry)
        self.journal.append((lookup, value, self.visited))
        return entry

    def part_of(self, lookup: int) -> int:
        """Return the part that a lookup reads."""
        return self._part_of[lookup]

    def moves_of(self, entry: int) -> range:
        """Return the numbers of the moves that an entry lists."""
        return range(entry, entry + self._runs[entry])

    def journaled(self, do: Callable[[int], object]) -> Callable[..., None]:
        """Wrap a function that extends the tables without being a lookup, so that its calls are recorded in the
        journal.

        The result takes any number of integers and calls the function for each.
        """
        self._journaled.append(do)
        number = -len(self._journaled)
        return lambda *arguments: self.evaluate([(number, argument) for argument in arguments])

    def replay(self, journal: Iterable[Sequence[int]]) -> None:
        """Evaluate the queries of a journal, which rebuilds the tables of the search that wrote it.

        Raises ``LookupError`` if the model behaves differently, so that a query refers to something that does not
        exist.
        """
        for what, about, self.visited in journal:
            if what >= 0:
                self._evaluate_entry(what, about)
                continue
            self._is_settled = False
            self._journaled[-1 - what](about)
            self.journal.append((what, about, self.visited))

    # Rows.

    def row_set(self) -> RowSet:
        """Return an empty set of states whose rows are re-encoded whenever the row layout changes."""
        self._sets.add(rows := RowSet(self.layout.words))
        return rows

    def wider(self) -> LayoutChange:
        """Return the change to a layout in which every value fits. Apply it with ``change_layout``."""
        return LayoutChange(
            self.layout, RowLayout.of([len(part.values) for part in self.parts], self.layout.words)
        )

    def change_layout(self, rewritten: LayoutChange) -> None:
        """Switch to a new row layout."""
        self.layout, self._is_settled = rewritten.new, False
        mattering = [number for number, part in enumerate(self.parts) if part.matters]
        self.bits_that_matter = self.layout.bits_of(mattering)[0].tolist()
        self.lookups.count, self.deltas = 0, GrowingArray(np.int64, self.layout.words)
        for rows in self._sets:
            rows.rewrite(rewritten)

    def sync(self) -> None:
        """Update the arrays that the kernel reads.

        Raises ``RowOverflowError`` if a value does not fit into the row layout.
        """
        if self._is_settled:
            return
        sizes = [len(part.values) for part in self.parts]
        capacities = (self.layout.mask + 1).tolist()
        if len(sizes) > len(capacities) or any(map(operator.gt, sizes, capacities, strict=False)):
            raise RowOverflowError
        self._write_arrays()
        self._is_settled, self._synced_lookups, self._synced_values = True, len(self._evaluators), sizes

    def _write_arrays(self) -> None:
        word, shift, mask, _ = self.layout
        if (first := self.lookups.count) < len(self._evaluators):
            parts = np.array(self._part_of[first:])
            new = self.lookups.add_uninitialized(len(parts))
            new["number"] = np.arange(first, first + len(parts))
            new["part"], new["first"] = parts, self._firsts[first:]
            new["word"], new["shift"], new["mask"] = word[parts], shift[parts], mask[parts]
        if (first := self.deltas.count) < len(self.move_list):
            known = self._differences.count if first else 0
            self._write_moves()
            move, part, difference = self._differences.items[known:].T
            self.deltas.add_uninitialized(len(self.move_list) - first).fill(0)
            np.add.at(self.deltas.items, (move, word[part]), difference << shift[part])
        if self._new_sparse_entries:
            _, fresh = self.sparse_keys.add(np.array(list(self._new_sparse_entries))[:, None])
            self.sparse_entries.add(np.array(list(self._new_sparse_entries.values()))[fresh])
            self._new_sparse_entries = {}

    def _write_moves(self) -> None:
        """Append the kernel's records for the new moves."""
        records, all_puts, differences = [], list[int](), list[int]()
        first, first_put, previous = self.moves.count, self.puts.count, None
        for number, move in enumerate(self.move_list[first:], first):
            action, changes, puts, then, awaits, is_cut, is_optional, _, for_each = move
            run, put, is_same = self._runs[number], first_put + len(all_puts), True
            for part, before, after in changes:
                if after != before:
                    differences += number, part, after - before
                    is_same = False
            if action is None:
                flags = (False,) * 7
            else:
                if action is not previous:
                    fault_flags = is_fault(action), is_repair(action)
                    writes, previous = bool(getattr(action, "writes", ())), action
                may_sleep = not is_cut and not (is_same and puts)
                is_simple = may_sleep and run == 1 and not writes
                flags = *fault_flags, is_cut, writes, may_sleep, is_simple and is_same, is_simple
            continues = self._only_continues[number], for_each
            records.append(_pack_move(run, then, put, len(puts), awaits, *flags, is_optional, *continues))
            all_puts += puts
        # As bytes, because NumPy would copy records field by field.
        self.moves.add_uninitialized(len(records)).view(np.uint8).data[:] = b"".join(records)
        self.puts.add(all_puts)
        self._differences.add(np.array(differences, np.int64).reshape(-1, 3))
