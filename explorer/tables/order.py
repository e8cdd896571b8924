"""The order in which a search expands states: breadth-first, depth-first, or a sample of each level."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np

from .arrays import GrowingArray
from .kernel import Array, Mask, Numbers
from .states import Store

DEEP_BLOCK = 32
"""Number of states expanded at once depth-first, from the top of the stack."""


class BreadthFirst:
    """One level after the other, so that the way to each state is a shortest one."""

    is_by_number = True
    """Whether all states are expanded, in the order of their numbers."""

    def __init__(self) -> None:
        self.passed = 0
        """How many states were expanded or left out: the first ones."""
        self.level = -1
        """The depth of those that are expanded now."""
        self._end = self._count = 0
        """Where this level ends, and the next one so far."""
        self._left_out = GrowingArray(np.int64, 2)
        """The stretches of numbers that were left out."""

    @property
    def depth(self) -> int:
        """The depth of the deepest state."""
        return max(0, self.level + (self._count > self._end))

    @property
    def is_waiting(self) -> bool:
        """Whether it can only go on when all states that were found have numbers."""
        return self.passed == self._end

    def add(self, store: Store) -> None:
        """Note the states that are new."""
        self._count = store.count

    def next(self, most: int) -> Numbers:
        """Return the numbers of the states to expand next, in ascending order; none if all were."""
        if self.passed == self._end < self._count:
            self.level, self._end = self.level + 1, self._count
        return np.arange(self.passed, min(self.passed + most, self._end))

    def done(self, numbers: Numbers) -> int:
        """Note that some of these were expanded; return how many before them were left out."""
        return self.pass_over(numbers, int(numbers[-1]) + 1)

    def pass_over(self, expanded: Numbers, end: int) -> int:
        """Note that of the states before one only some were expanded; return how many were left out."""
        if left_out := end - self.passed - len(expanded):
            gaps = np.stack([np.append(self.passed, expanded + 1), np.append(expanded, end)], 1)
            self._left_out.add(gaps[gaps[:, 0] < gaps[:, 1]])
        self.passed = end
        return left_out

    def is_expanded(self) -> Mask:
        """Return which states were expanded."""
        turns = np.concatenate([[0], self._left_out.items.ravel(), [self.passed, self._count]])
        return np.repeat(np.arange(len(turns) - 1) % 2 == 0, np.diff(turns))

    def nearest(self, among: Mask) -> int:
        """Return the one of some states that the shortest way leads to."""
        return int(among.argmax())

    def arrays(self) -> dict[str, Array]:
        """Return what a checkpoint keeps of it."""
        return {
            "order": np.array([self.passed, self.level, self._end, self._count]),
            "left_out": self._left_out.items,
        }

    def restore(self, arrays: Mapping[str, Array]) -> None:
        """Go back to what a checkpoint kept."""
        self.passed, self.level, self._end, self._count = arrays["order"].tolist()
        self._left_out.add(arrays["left_out"])


class Beam(BreadthFirst):
    """Breadth-first through a sample of each level.

    A mistake that shows in a large space mostly shows on many ways, and some hundred states of each level lead to one
    of them. Where no level has more, all states are visited, and the result is that of the whole search.

    Torabi Dashti & Wijs, "Pruning state spaces with extended beam search" (2007). They keep the states that a measure
    calls the best; for any promise of any model there is none, so here they are drawn.

    Args:
        width: how many states of each level are expanded at most. The same ones are drawn in every search.
    """

    is_by_number = False

    def __init__(self, width: int) -> None:
        super().__init__()
        self.first_cut: int | None = None
        """The first level of which states were left out. What is found up to the next one is found in the fewest
        steps."""
        self._width, self._random = width, np.random.default_rng(width)
        self._drawn: Numbers = np.zeros(0, np.int64)

    def next(self, most: int) -> Numbers:
        """Return the numbers of the states to expand next."""
        if not len(self._drawn):
            self._drawn = super().next(self._count)
            if len(self._drawn) > self._width:
                self.first_cut = self.level if self.first_cut is None else self.first_cut
                # One of each stretch, as neighbours are much alike.
                ends = np.arange(self._width + 1) * len(self._drawn) // self._width
                self._drawn = self._drawn[self._random.integers(ends[:-1], ends[1:])]
        return self._drawn[:most]

    def done(self, numbers: Numbers) -> int:
        """Note that the first of these were expanded; return how many were left out around them."""
        self._drawn = self._drawn[len(numbers) :]
        return self.pass_over(numbers, int(self._drawn[0]) if len(self._drawn) else self._end)


class DepthFirst:
    """The states that were found last come first. It offers what ``BreadthFirst`` does."""

    is_by_number = False
    is_waiting = True

    def __init__(self) -> None:
        self.depth = 0
        self._stack, self._depths = GrowingArray(np.int64), GrowingArray(np.int32)

    @property
    def passed(self) -> int:
        """How many states were expanded."""
        return self._depths.count - self._stack.count

    def add(self, store: Store) -> None:
        """Note the states that are new."""
        first = self._depths.count
        parents = store.read("parents", slice(first, store.count))
        depths = self._depths.read(parents) + 1 if first else np.zeros_like(parents)
        self._depths.add(depths)
        self._stack.add(np.arange(first, store.count)[::-1])
        self.depth = int(depths.max(initial=self.depth))

    def next(self, most: int) -> Numbers:
        """Return the numbers of the states to expand next."""
        top = self._stack.items[-min(most, DEEP_BLOCK) :][::-1]
        top.sort()
        return top.copy()

    def done(self, numbers: Numbers) -> int:
        """Note that the first of these were expanded; none is ever left out."""
        self._stack.count -= len(numbers)
        return 0

    def is_expanded(self) -> Mask:
        """Return which states were expanded."""
        found = np.ones(self._depths.count, np.bool_)
        found[self._stack.items] = False
        return found

    def nearest(self, among: Mask) -> int:
        """Return the one of some states that the shortest way was found to."""
        return int(np.where(among, self._depths.items, self.depth + 1).argmin())

    def arrays(self) -> dict[str, Array]:
        """Return what a checkpoint keeps of it."""
        return {"stack": self._stack.items, "depths": self._depths.items}

    def restore(self, arrays: Mapping[str, Array]) -> None:
        """Go back to what a checkpoint kept."""
        self._stack.count = self._depths.count = 0
        self._stack.add(arrays["stack"])
        self._depths.add(arrays["depths"])
        self.depth = int(self._depths.items.max(initial=0))
