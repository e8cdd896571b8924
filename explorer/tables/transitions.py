"""What a model has answered so far, as tables: the one idea of this engine.

A state is a row of small *parts*, such as a node, or what is in flight from one node to another. Every value that a
part takes gets a number. Whatever can happen is found by *looking* at one part after the other: for each value of the
part there is one answer, and the model is asked for it when the first state needs it. An answer is a list of *moves*,
each of which changes some parts; then it is done, or there is another look.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.memory import MemoryBudget
from everyway.language.equality import refuse_difference

from .arrays import GrowingArray, RowSet, slices
from .layout import LayoutChange, RowLayout, RowOverflowError

MAX_DENSE_ENTRIES = 1 << 18
"""For so many pairs of a look and a value of one part there is room at most; with more, most pairs never come up."""
QUERIES_PER_MEMORY_CHECK, BYTES_PER_ENTRY = 256, 1 << 10
"""After so many questions it is seen whether there is memory for as many answers again."""
SPARSE = -1
"""Where the answers to a look at a sparse part begin."""
KNOWN_BIT = -(1 << 31)
"""The bit that is flipped in answers that are stored, so that 0 stands for none yet."""

LOOKUP = np.dtype(
    [
        ("number", np.int32),
        ("part", np.int32),
        ("word", np.int32),  # where the part lies in a row
        ("shift", np.int32),
        ("mask", np.int64),
        ("first", np.int64),  # where its answers begin, one for each value
    ],
    align=True,
)
"""A look at a part, as the kernel reads it."""
MOVE = np.dtype(
    [
        ("run", np.int32),  # how many moves there are in its list
        ("then", np.int32),
        ("put", np.int32),  # where in ``TransitionTables.puts`` its puts begin
        ("puts", np.int32),  # how many these are
        ("awaits", np.int32),
        ("is_fault", np.bool_),
        ("is_repair", np.bool_),
        ("is_cut", np.bool_),
        ("writes", np.bool_),  # whether it writes a variable, be it the value that was there
        ("may_sleep", np.bool_),  # whether it changes the node that acts, or sends nothing
        ("is_idle", np.bool_),  # whether it is a whole step, alone in its list, and changes nothing
        ("sleeps_alone", np.bool_),  # the same, but it may sleep; the kernel skips both without making them
    ],
    align=True,
)
"""A ``TableMove``, as the kernel reads it."""

Query = tuple[int, int]
"""A look and a value of its part; or below 0 a function that is ``journaled``, and its argument."""


class TableMove(NamedTuple):
    """A step, or a stage of one."""

    action: Any = None
    """What it is in terms of the model; None if it goes on with another look."""
    changes: Sequence[tuple[int, int, int]] = ()
    """The parts that it changes, from which value and to which."""
    puts: Sequence[int] = ()
    """Looks at parts whose value is not known beforehand, such as the channel that a message is put into; the answer of
    each is the part's new value."""
    then: int = 0
    """The look that decides how it goes on; 0 if it is done."""
    awaits: int = 0
    """Which set of nodes a timeout waits for."""
    is_cut: bool = False
    """Whether it is a crash in the middle of a step."""


def continue_with(lookup: int) -> int:
    """Return the answer that changes nothing, and leaves it to another look what can happen."""
    return -lookup


class Part:
    """A part of the state, the values that it took so far, and the answers to all looks at it."""

    def __init__(self, name: str, *, matters: bool, is_checked: bool = False) -> None:
        self.name = name
        self.is_checked = is_checked
        """Whether to refuse a value that equals an earlier one but can be told from it, such as 5.0 after 5. The
        ``System`` of a protocol has done that already."""
        self.matters = matters
        """Whether a change of it keeps late timeouts from firing: that of a node, a message or a variable, not of a
        budget."""
        self.values: list[Any] = []
        self.met: list[int] = []
        """How many states had been visited when each value was first seen."""
        self.numbers: dict[Hashable, int] = {}
        self.lookups: list[int] = []
        self.room = (0, 0, 0)
        """Where the answers to all looks at it begin, and for how many looks and values there is room."""
        self.is_sparse = False
        """Whether there are so many looks and values that a dense table is mostly empty; see ``TransitionTables.pairs``."""


class TransitionTables:
    """The parts of a system, and its answers so far. Only ``ask`` adds to them."""

    def __init__(self) -> None:
        self.parts: list[Part] = []
        self.layout = RowLayout.of([])
        self.visited = 0
        """How many states were visited so far."""
        self.journal: list[tuple[int, int, int]] = []
        """Every question, in order, with how many states were visited then. ``replay`` makes the same tables of it."""
        self.evaluate_together: Callable[[list[Query]], None] | None = None
        """Where several processes need the same tables: has them all ask some questions, this one too."""
        self.barrier: Callable[[], object] = lambda: None
        """Where several processes search: waits until all have come as far, and answers their questions meanwhile.
        Otherwise these would wait for the end of the block. All must call this equally often."""
        self.memory = MemoryBudget()
        self.fan_out = 4
        """For so many steps out of each state there is room from the start, as nothing is done twice then."""
        self.move_list = [TableMove()]
        """All moves; 0 stands for none."""
        self.actions: list[Any] = [None]
        """The action of each."""
        self._runs = [0]
        self._evaluators: list[Callable[[int], int]] = [lambda value: 0]
        self._part_of, self._firsts = [0], [0]
        self._journaled: list[Callable[[int], object]] = []
        self._sets: weakref.WeakSet[RowSet] = weakref.WeakSet()
        self._is_settled = False

        # What the kernel reads; ``settle`` brings it up to date.
        self.lookups, self.moves, self.puts = GrowingArray(LOOKUP), GrowingArray(MOVE), GrowingArray(np.int32)
        self.deltas = GrowingArray(np.int64, 1)
        """What each move adds to a row."""
        self._differences = GrowingArray(np.int64, 3)
        """The same in any layout: a move, a part, and what is added to its number."""
        self.entries = GrowingArray(np.int32)
        self.sparse_keys, self.sparse_entries = RowSet(1), GrowingArray(np.int32)
        """The questions about sparse parts that have an answer, and these answers."""
        self._new_sparse_entries: dict[int, int] = {}

    # Parts.

    def part(self, name: str, value: Hashable, *, matters: bool = True, is_checked: bool = False) -> int:
        """Add a part; in all states so far it has this value, which is number 0."""
        self.parts.append(Part(name, matters=matters, is_checked=is_checked))
        self.number(len(self.parts) - 1, value)
        return len(self.parts) - 1

    def number(self, part: int, value: Hashable) -> int:
        """Return the number of a part's value, a new one if it has none."""
        held = self.parts[part]
        number = held.numbers.setdefault(value, len(held.values))
        if number == len(held.values):
            held.values.append(value)
            held.met.append(self.visited)
            self._is_settled = False
            if number >= held.room[2] and held.lookups and not held.is_sparse:
                self._make_room(held)
        elif held.is_checked:
            refuse_difference(held.values[number], value, f"the variable {held.name}")
        return number

    def _make_room(self, part: Part) -> None:
        """See that there is room for an answer to every look at a part, for each of its values."""
        first, lookups, values = part.room
        old = self.entries.read(slice(first, first + lookups * values)).reshape(lookups, values)
        more_looks = lookups if len(part.lookups) <= lookups else max(4, 2 * lookups)
        more_values = values if len(part.values) <= values else max(4, 2 * values, len(part.values))
        begin, size = self.entries.count, more_looks * more_values
        if size > MAX_DENSE_ENTRIES:
            lookup, value = np.nonzero(old)
            sparse_keys = np.array(part.lookups, np.int64)[lookup] << 32 | value
            self._new_sparse_entries.update(
                zip(sparse_keys.tolist(), old[lookup, value].tolist(), strict=True)
            )
            part.is_sparse, part.room = True, (SPARSE, 0, 0)
        else:
            new = np.zeros((more_looks, more_values), np.int32)
            new[:lookups, :values] = old
            self.entries.add(new.ravel())
            part.room = (begin, more_looks, more_values)
        for line, number in enumerate(part.lookups):
            self._firsts[number] = part.room[0] + line * part.room[2]
        self.lookups.count = min(self.lookups.count, part.lookups[0])  # the others are written anew

    # Looks and moves.

    def add_lookup(self, part: int, evaluate: Callable[[int], int]) -> int:
        """Return a look at a part; ``ask`` answers for one of its values, by ``offer`` or ``continue_with``."""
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
        """Return the answer that these moves can be made: the number of the first, or 0 if there are none."""
        if not moves:
            return 0
        if len(moves) == 1 and moves[0].then and not moves[0].changes and not moves[0].puts:
            return continue_with(moves[0].then)
        self.move_list += moves
        self.actions += [move.action for move in moves]
        self._runs += [len(moves)] * len(moves)
        return len(self.move_list) - len(moves)

    # Questions.

    def evaluate(self, questions: list[Query]) -> None:
        """Ask the model some questions, and keep its answers.

        Raises ``RowOverflowError`` if a value that is new has no room in a row.
        """
        if self.evaluate_together is not None:
            self.evaluate_together(questions)
        else:
            for some in slices(len(questions), QUERIES_PER_MEMORY_CHECK):
                self.replay([(*question, self.visited) for question in questions[some]])
                self.memory.claim((some.stop - some.start) * BYTES_PER_ENTRY)
        self.sync()

    def journaled(self, do: Callable[[int], object]) -> Callable[..., None]:
        """Return a function that does the same for each of its arguments, as questions: for whatever adds to the tables
        and is no look."""
        self._journaled.append(do)
        number = -len(self._journaled)
        return lambda *arguments: self.evaluate([(number, argument) for argument in arguments])

    def replay(self, journal: Iterable[Sequence[int]]) -> None:
        """Ask the questions of a journal, so that this model has the same tables as the one that wrote it.

        Raises ``LookupError`` if the protocol does not answer as it did then.
        """
        for what, about, self.visited in journal:
            self._is_settled = False
            if what < 0:
                self._journaled[-1 - what](about)
            else:
                answer = self._evaluators[what](about) ^ KNOWN_BIT
                if self._firsts[what] == SPARSE:
                    self._new_sparse_entries[what << 32 | about] = answer
                else:
                    self.entries.items[self._firsts[what] + about] = answer
            self.journal.append((what, about, self.visited))

    # Rows.

    def row_set(self) -> RowSet:
        """Return an empty set of states that is rewritten whenever the layout changes."""
        self._sets.add(rows := RowSet(self.layout.words))
        return rows

    def wider(self) -> LayoutChange:
        """Return the way to a layout in which every value has room; ``change_layout`` takes it."""
        return LayoutChange(
            self.layout, RowLayout.of([len(part.values) for part in self.parts], self.layout.words)
        )

    def change_layout(self, rewritten: LayoutChange) -> None:
        """Change to another layout."""
        self.layout, self._is_settled = rewritten.new, False
        self.lookups.count, self.deltas = 0, GrowingArray(np.int64, self.layout.words)
        for rows in self._sets:
            rows.rewrite(rewritten)

    def sync(self) -> None:
        """Bring what the kernel reads up to date.

        Raises ``RowOverflowError`` if a value has no room in a row.
        """
        if self._is_settled:
            return
        word, shift, mask, words = self.layout
        if len(self.parts) > len(mask) or (mask + 1 < [len(part.values) for part in self.parts]).any():
            raise RowOverflowError
        if (first := self.lookups.count) < len(self._evaluators):
            parts = np.array(self._part_of[first:])
            new = np.zeros(len(parts), LOOKUP)
            new["number"], new["part"], new["first"] = (
                first + np.arange(len(parts)),
                parts,
                self._firsts[first:],
            )
            new["word"], new["shift"], new["mask"] = word[parts], shift[parts], mask[parts]
            self.lookups.add(new)
        if (first := self.deltas.count) < len(self.move_list):
            known = self._differences.count if first else 0
            self._write_moves()
            move, part, difference = self._differences.items[known:].T
            self.deltas.add(np.zeros((len(self.move_list) - first, words), np.int64))
            np.add.at(self.deltas.items, (move, word[part]), difference << shift[part])
        if self._new_sparse_entries:
            _, fresh = self.sparse_keys.add(np.array(list(self._new_sparse_entries))[:, None])
            self.sparse_entries.add(np.array(list(self._new_sparse_entries.values()))[fresh])
            self._new_sparse_entries = {}
        self._is_settled = True

    def _write_moves(self) -> None:
        """Write the records of the moves that are new."""
        records, all_puts, differences = [], list[int](), []
        for number in range(self.moves.count, len(self.move_list)):
            action, changes, puts, then, awaits, is_cut = self.move_list[number]
            own = [(number, part, after - before) for part, before, after in changes if after != before]
            run, put = self._runs[number], self.puts.count + len(all_puts)
            if action is None:
                flags = (False,) * 7
            else:
                is_fault, is_repair = getattr(action, "is_fault", False), getattr(action, "is_repair", False)
                writes, may_sleep = bool(getattr(action, "writes", ())), not is_cut and bool(own or not puts)
                is_simple = may_sleep and run == 1 and not writes
                flags = is_fault, is_repair, is_cut, writes, may_sleep, is_simple and not own, is_simple
            records.append((run, then, put, len(puts), awaits, *flags))
            all_puts += puts
            differences += own
        self.moves.add(np.array(records, MOVE))
        self.puts.add(all_puts)
        self._differences.add(np.array(differences, np.int64).reshape(-1, 3))
