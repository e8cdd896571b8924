"""Row layout: how the value numbers of a state's parts are packed into 64-bit words."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from .kernel import Numbers, Rows

BITS_PER_WORD = 63
"""Usable bits per word; the sign bit stays clear."""


class RowOverflowError(Exception):
    """A part is new, or has more values than its bits can hold. All rows must be converted to a wider layout."""


class RowLayout(NamedTuple):
    """The position of each part in a row: its word, shift and bit mask."""

    word: Numbers
    shift: Numbers
    mask: Numbers
    words: int

    @classmethod
    def of(cls, sizes: Sequence[int], min_words: int = 1) -> RowLayout:
        """Return a layout for parts with the given numbers of values. Spare bits are shared out, so that parts can
        grow."""
        bits = [(size - 1).bit_length() for size in sizes]
        words = [list[int]() for _ in range(min_words)]
        free = [BITS_PER_WORD] * min_words
        for part in sorted(range(len(bits)), key=lambda part: -sizes[part]):
            if max(free) < bits[part]:
                words.append([])
                free.append(BITS_PER_WORD)
            at = free.index(max(free))
            words[at].append(part)
            free[at] -= bits[part]
        word, shift = [0] * len(bits), [0] * len(bits)
        for at, parts in enumerate(words):
            for part in (3 * [part for part in parts if bits[part]] + parts)[: free[at]]:
                bits[part] += 1
            offset = 0
            for part in parts:
                word[part], shift[part] = at, offset
                offset += bits[part]
        mask = [(1 << width) - 1 for width in bits]
        return cls(np.array(word, np.int64), np.array(shift, np.int64), np.array(mask, np.int64), len(words))

    @property
    def is_sound(self) -> bool:
        """Whether every part lies within the row."""
        places = map(self.place, range(len(self.word)))
        return all(
            0 <= word < self.words and 0 <= shift <= BITS_PER_WORD and 0 <= mask << shift < 1 << BITS_PER_WORD
            for word, shift, mask in places
        )

    def place(self, part: int) -> tuple[int, int, int]:
        """Return the word, shift and mask of a part; all 0 if the part is newer than the layout."""
        if part >= len(self.mask):
            return 0, 0, 0
        return self.word.item(part), self.shift.item(part), self.mask.item(part)

    def column(self, rows: Rows, part: int) -> Numbers:
        """Return a part's value number in each row."""
        word, shift, mask = self.place(part)
        return rows[:, word] >> shift & mask

    def bits_of(self, parts: Iterable[int]) -> Rows:
        """Return a row in which exactly the bits of the given parts are set."""
        row = [0] * self.words
        for word, shift, mask in map(self.place, parts):
            row[word] |= mask << shift
        return np.array([row], np.int64)

    def unpacked(self, rows: Rows) -> list[list[int]]:
        """Return the value numbers of all parts for each row."""
        numbers: list[list[int]] = (rows.take(self.word, 1) >> self.shift & self.mask).tolist()
        return numbers

    def packed(self, numbers: Sequence[Sequence[int]]) -> Rows:
        """Return rows for lists of value numbers. Parts missing at the end of a list are 0."""
        parts = len(self.word)
        filled = np.array([[*some, *[0] * (parts - len(some))] for some in numbers], np.int64)
        shifted = filled.reshape(len(numbers), parts) << self.shift
        return np.stack([shifted[:, self.word == word].sum(1) for word in range(self.words)], 1)


class LayoutChange:
    """Converts rows from one layout to another. New parts get value number 0."""

    def __init__(self, old: RowLayout, new: RowLayout) -> None:
        self.new = new
        self._together: dict[tuple[int, int, int], int] = {}
        """Masks of bits that move together, by source word, target word and shift distance."""
        for part in range(len(old.word)):
            (word, shift, mask), (to, there, _) = old.place(part), new.place(part)
            way = word, to, there - shift
            self._together[way] = self._together.get(way, 0) | mask << shift

    def __call__(self, rows: Rows) -> Rows:
        """Return rows converted to the new layout."""
        written = np.zeros((len(rows), self.new.words), np.int64)
        for (word, to, distance), bits in self._together.items() if len(rows) else ():
            moved = rows[:, word] & bits
            written[:, to] |= moved << distance if distance >= 0 else moved >> -distance
        return written
