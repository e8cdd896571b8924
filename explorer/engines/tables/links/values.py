"""The values of a bag or a queue as ``Link`` objects, which are built only when something reads them."""

from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import overload

import numpy as np

from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.engines.tables.kernel import Numbers
from everyway.language.message import Envelope
from everyway.language.network import Bag, Connection, Link, Queue

from .arrays import LinkArrays, Operator, Run

MAX_SHORT_LENGTH = 3
"""A value with more messages is *long*. Short values are few, and table entries of their own are the fastest way."""
CONTAINERS = (Bag, Queue, Connection)
"""The containers that the kernel implements."""


class LinkValues(Sequence[Link]):
    """The values of one link that never carries a call, by number.

    Args:
        empty: the value with number 0.
    """

    def __init__(self, empty: Link) -> None:
        self._empty = empty
        self.arrays: LinkArrays | None = None
        """All values, once one of them is long. A link that stays short does not pay for converting them."""
        self.built = {0: empty}
        """The values that exist as objects."""
        self._numbers = {empty: 0}

    def __len__(self) -> int:
        return len(self.built if self.arrays is None else self.arrays)

    @overload
    def __getitem__(self, at: int) -> Link: ...
    @overload
    def __getitem__(self, at: slice) -> list[Link]: ...
    def __getitem__(self, at: int | slice) -> Link | list[Link]:
        if isinstance(at, slice):
            return [self[number] for number in range(len(self))[at]]
        if (link := self.built.get(at)) is None:
            number = range(len(self))[at]  # raises ``IndexError``, which ends an iteration
            link = self.built[number] = self.built.get(number) or self._decode(number)
        return link

    def number(self, link: Link, memory: MemoryBudget) -> int:
        """Return the number of a value; a new value gets the next number."""
        if (number := self._numbers.get(link)) is not None:
            return number
        if self.arrays is None and link.count > MAX_SHORT_LENGTH:
            self.arrays = self._to_arrays(memory)
        arrays = self.arrays
        number = len(self.built) if arrays is None else arrays.number(self._encode(link, arrays), memory)
        self._numbers[link] = number
        self.built.setdefault(number, link)
        return number

    def _to_arrays(self, memory: MemoryBudget) -> LinkArrays:
        """Return arrays with the values so far. They are distinct and added in order, so they keep their numbers."""
        is_queue = isinstance(self._empty.messages, Queue)
        arrays = LinkArrays(is_queue=is_queue, max_short_length=MAX_SHORT_LENGTH)
        for link in self.built.values():
            arrays.number(self._encode(link, arrays), memory)
        return arrays

    def _encode(self, link: Link, arrays: LinkArrays) -> list[Run]:
        messages = link.messages
        assert type(messages) is type(self._empty.messages), "the arrays do not store the kind of network"
        assert link.calls == self._empty.calls, "the arrays do not store calls"
        if isinstance(messages, Bag):
            return [(arrays.message_number(envelope), copies) for envelope, copies in messages.counts]
        numbers = map(arrays.message_number, messages.content())
        return [(message, len(list(copies))) for message, copies in groupby(numbers)]

    def _decode(self, number: int) -> Link:
        assert self.arrays is not None
        envelopes, empty = self.arrays.envelopes, self._empty
        runs = [(envelopes[message], copies) for message, copies in self.arrays.runs_of(number)]
        if isinstance(empty.messages, Queue):
            content = tuple([envelope for envelope, copies in runs for _ in range(copies)])
            return Link(type(empty.messages)(content), empty.calls)
        return Link(Bag.from_sorted(runs), empty.calls)


# These take the values of a part, and build no ``Link``.


def arrays_of(values: Sequence[object]) -> LinkArrays | None:
    """Return the kernel's arrays of a link that has a long value; None for any other part."""
    return values.arrays if isinstance(values, LinkValues) else None


def lengths_of(values: Sequence[Link], numbers: Numbers) -> Numbers:
    """Return the number of messages in each of some values of a link."""
    if (arrays := arrays_of(values)) is not None:
        return arrays.lengths_of(numbers)
    return np.array([values[number].count for number in numbers.tolist()], np.int64)


def distinct_messages(values: Sequence[Link], number: int) -> Iterable[Envelope]:
    """Return the messages in a value of a link, without their further copies."""
    if (arrays := arrays_of(values)) is not None:
        return [arrays.envelopes[message] for message in arrays.visit(number, Operator.FOR_DISTINCT)]
    return dict.fromkeys(values[number].content())


def relevant_to_growth(values: Sequence[object], numbers: Numbers) -> Numbers:
    """Return the positions of those of some values that may be the first to show a size, in order.

    Reports of growth see only the length of a link, which may have millions of values. Other parts keep all positions.
    """
    if (arrays := arrays_of(values)) is not None:
        _, first = np.unique(arrays.lengths_of(numbers), return_index=True)
        return np.sort(first)
    return np.arange(len(numbers))
