"""The work for the distinct values of links, which the counts of states, transitions and moves do not include.

In most models a link has a few hundred values, which all states share. But n different messages on an unordered link
give it 2**n values, and a growing queue has a new one in nearly every state. Each value then costs time in proportion
to its messages: little if the kernel computes its steps (``links/operations.py``), and much if Python does.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from weakref import WeakKeyDictionary

import numpy as np

from everyway.explorer.control import prices
from everyway.explorer.engines.tables.arrays import GrowingArray, distinct, slices
from everyway.explorer.engines.tables.kernel import Rows
from everyway.explorer.engines.tables.links.arrays import LinkArrays
from everyway.explorer.engines.tables.links.values import arrays_of, lengths_of
from everyway.explorer.engines.tables.transitions import Part, TransitionTables

_totals: WeakKeyDictionary[Part, tuple[int, int]] = WeakKeyDictionary()
"""The number of a link's values that have been measured, and of their messages. Hundreds of searches share them."""


def _messages_in_tables(part: Part) -> int:
    """Return the number of messages in all present values of a link."""
    measured, total = _totals.get(part, (0, 0))
    if measured < len(part.values):
        total += int(lengths_of(part.values, np.arange(measured, len(part.values))).sum())
        _totals[part] = len(part.values), total
    return total


class _Occurrences:
    """The values that one link has in the first states of a search."""

    def __init__(self) -> None:
        self.states = 0
        self.python_messages = 0
        self.kernel_messages = 0
        self.has_occurred = GrowingArray(np.bool_)


class LinkWork:
    """Counts the work for the links of one search. It depends only on the states, not on what the tables hold already.

    Args:
        model: the tables.
        channels: the part of each link, by its ends. The tables may add further links.
        read_rows: returns some states of the search.
        is_symmetric: whether the search uses symmetry, for which Python renames long values too.
    """

    def __init__(
        self,
        model: TransitionTables,
        channels: Mapping[tuple[int, int], int],
        read_rows: Callable[[slice], Rows],
        *,
        is_symmetric: bool = False,
    ) -> None:
        self._model, self._channels, self._read_rows = model, channels, read_rows
        self._is_symmetric = is_symmetric
        self._occurrences: defaultdict[int, _Occurrences] = defaultdict(_Occurrences)

    def up_to(self, states: int) -> float:
        """Return the work for the first ``states`` states. That number must not be less than in an earlier call."""
        python_messages = kernel_messages = 0
        for part in self._channels.values():
            held = self._model.parts[part]
            # The states have only values from the tables. If all of those are free, no state needs to be read.
            if self._arrays_of(held) is not None or _messages_in_tables(held) > prices.FREE_LINK_MESSAGES:
                known = self._count_messages(part, states)
                python_messages += max(0, known.python_messages - prices.FREE_LINK_MESSAGES)
                kernel_messages += known.kernel_messages
        return prices.LINK_MESSAGE * python_messages + prices.LINK_KERNEL_MESSAGE * kernel_messages

    def _arrays_of(self, part: Part) -> LinkArrays | None:
        """Return the kernel's arrays, if they spare Python the long values of a link."""
        return None if self._is_symmetric else arrays_of(part.values)

    def _count_messages(self, part: int, states: int) -> _Occurrences:
        """Count the messages in the distinct values that a link has in the first states."""
        known, held = self._occurrences[part], self._model.parts[part]
        has_occurred, arrays = known.has_occurred, self._arrays_of(held)
        for block in slices(states, first=known.states):
            has_occurred.add(np.zeros(len(held.values) - has_occurred.count, np.bool_))
            numbers = self._model.layout.column(self._read_rows(block), part)
            numbers = numbers[~has_occurred.read(numbers)]
            known.states = block.stop
            if not len(numbers):
                continue
            new = numbers[distinct(numbers[:, None])[1]]
            has_occurred.write(new, True)
            lengths = lengths_of(held.values, new)
            kernel_messages = 0 if arrays is None else int(lengths[arrays.are_long(new)].sum())
            known.kernel_messages += kernel_messages
            known.python_messages += int(lengths.sum()) - kernel_messages
        return known
