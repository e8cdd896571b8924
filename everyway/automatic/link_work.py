"""The work of the table entries for links, which the counts of states, transitions and moves do not include.

Each distinct value of a link needs entries of its own, and each entry copies its messages. In most models a link has a
few hundred values, which all states share. But n different messages on an unordered link give it 2**n values, and a
growing queue has a new one in nearly every state. These entries then take nearly all the time of a search.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from weakref import WeakKeyDictionary

import numpy as np

from everyway.explorer.engines.tables.arrays import GrowingArray, slices
from everyway.explorer.engines.tables.kernel import Numbers, Rows
from everyway.explorer.engines.tables.transitions import Part, TransitionTables
from everyway.language.network import Link

WORK_PER_MESSAGE = 1.5e-5
"""The work for each message in each distinct value of a link, in units of about a second."""
FREE_MESSAGES = 100_000
"""So many messages in the values of one link are not counted. The work of a move allows for them."""


class _Lengths:
    """The number of messages in each value of one link."""

    def __init__(self, values: Sequence[Link]) -> None:
        self._values, self._lengths = values, GrowingArray(np.int64)
        self.total = 0

    def update(self) -> None:
        """Measure the values that the tables have gained since the last call."""
        if self._lengths.count < len(self._values):
            lengths = [link.count for link in self._values[self._lengths.count :]]
            self._lengths.add(lengths)
            self.total += sum(lengths)

    def sum_of(self, numbers: Numbers) -> int:
        """Return the number of messages in some values."""
        return int(self._lengths.read(numbers).sum())


_known_lengths: WeakKeyDictionary[Part, _Lengths] = WeakKeyDictionary()
"""Hundreds of searches share the same tables, and would otherwise measure the same values."""


def _lengths_of(part: Part) -> _Lengths:
    """Return the lengths of all present values of a link."""
    if (lengths := _known_lengths.get(part)) is None:
        lengths = _known_lengths[part] = _Lengths(part.values)
    lengths.update()
    return lengths


class _Occurrences:
    """The values that one link has in the first states of a search."""

    def __init__(self) -> None:
        self.states = 0
        self.messages = 0
        self.has_occurred = GrowingArray(np.bool_)


class LinkWork:
    """Counts the work for the links of one search. It depends only on the states, not on what the tables hold already.

    Args:
        model: the tables.
        channels: the part of each link, by its ends. The tables may add further links.
        read_rows: returns some states of the search.
    """

    def __init__(
        self,
        model: TransitionTables,
        channels: Mapping[tuple[int, int], int],
        read_rows: Callable[[slice], Rows],
    ) -> None:
        self._model, self._channels, self._read_rows = model, channels, read_rows
        self._occurrences: defaultdict[int, _Occurrences] = defaultdict(_Occurrences)

    def up_to(self, states: int) -> float:
        """Return the work for the first ``states`` states. That number must not be less than in an earlier call."""
        messages = 0
        for part in self._channels.values():
            lengths = _lengths_of(self._model.parts[part])
            # The states have only values from the tables. If all of those are free, no state needs to be read.
            if lengths.total > FREE_MESSAGES:
                messages += max(0, self._count_messages(part, lengths, states) - FREE_MESSAGES)
        return WORK_PER_MESSAGE * messages

    def _count_messages(self, part: int, lengths: _Lengths, states: int) -> int:
        """Return the number of messages in the distinct values that a link has in the first states."""
        known = self._occurrences[part]
        has_occurred = known.has_occurred
        has_occurred.add(np.zeros(len(self._model.parts[part].values) - has_occurred.count, np.bool_))
        for block in slices(states, first=known.states):
            numbers = self._model.layout.column(self._read_rows(block), part)
            new = np.unique(numbers[~has_occurred.read(numbers)])
            has_occurred.write(new, True)
            known.messages += lengths.sum_of(new)
            known.states = block.stop
        return known.messages
