"""Search orders: breadth-first, depth-first, and beam search."""

import math
from bisect import bisect_left
from collections.abc import Mapping, Sequence

import numpy as np

from .arrays import GrowingArray
from .kernel import Array, Mask, Numbers
from .states import Store
from .transitions import Part

DEEP_BLOCK = 32
"""Least number of states that depth-first search takes from the top of its stack at once."""
STALLED_STATES_PER_WIDTH = 32
"""A batch may have one state for this many that were found since the search last reached a new depth."""
NARROW_DEPTH = 2_000
"""Beyond this depth, batches also grow while the search gets deeper: by one state for each level."""
SHALLOW_DEPTH, LEVELS_PER_VALUE = 200, 3
"""A search seems to follow long cycles if it is deeper than this, and has this many levels for each value of a part."""
CYCLING_BLOCK = 1_024
"""The least size of a batch from then on. This many states cost about as much as the batch itself."""


class BreadthFirst:
    """Expands level by level, so that the path to each state is a shortest one."""

    is_by_number = True
    """Whether all states are expanded in the order of their numbers, as sleep sets require."""

    def __init__(self) -> None:
        self.passed = 0
        """All states with lower numbers have been expanded or left out."""
        self.level = -1
        """The depth of the level being expanded."""
        self._end = self._count = 0
        """The end of the current level, and of the next level so far."""
        self._left_out = GrowingArray(np.int64, 2)
        """The ranges of state numbers that were left out."""

    @property
    def depth(self) -> int:
        """The depth of the deepest state."""
        return max(0, self.level + (self._count > self._end))

    @property
    def is_waiting(self) -> bool:
        """Whether the level is finished, so that the store must be flushed before the search can continue."""
        return self.passed == self._end

    def add(self, store: Store) -> None:
        """Take note of the store's new states."""
        self._count = store.count

    def next(self, limit: int) -> Numbers:
        """Return the numbers of up to ``limit`` states to expand next, in ascending order; none at the end."""
        if self.passed == self._end < self._count:
            self.level, self._end = self.level + 1, self._count
        return np.arange(self.passed, min(self.passed + limit, self._end))

    def done(self, numbers: Numbers) -> int:
        """Mark some states as expanded; return how many earlier ones were left out."""
        return self.pass_over(numbers, int(numbers[-1]) + 1)

    def pass_over(self, expanded: Numbers, end: int) -> int:
        """Advance to state ``end``; return how many states before it are not in ``expanded``."""
        if left_out := end - self.passed - len(expanded):
            gaps = np.stack([np.append(self.passed, expanded + 1), np.append(expanded, end)], 1)
            self._left_out.add(gaps[gaps[:, 0] < gaps[:, 1]])
        self.passed = end
        return left_out

    def pass_levels(self, count: int, parents: Numbers) -> None:
        """Mark the next ``count`` states as expanded, although they span several levels.

        ``parents`` holds the parent of each state that this has added. A level must have been finished before.
        """
        first, ascending = self._count, parents.tolist()
        self.passed += count
        self.level, self._end = self.level + 1, first
        while self._end < self.passed:
            self.level, self._end = self.level + 1, first + bisect_left(ascending, self._end)

    def is_expanded(self) -> Mask:
        """Return which states were expanded."""
        turns = np.concatenate([[0], self._left_out.items.ravel(), [self.passed, self._count]])
        return np.repeat(np.arange(len(turns) - 1) % 2 == 0, np.diff(turns))

    def nearest(self, among: Mask) -> int:
        """Return the selected state with the least depth."""
        return int(among.argmax())

    def arrays(self) -> dict[str, Array]:
        """Return the arrays to store in a checkpoint."""
        return {
            "order": np.array([self.passed, self.level, self._end, self._count]),
            "left_out": self._left_out.items,
        }

    def restore(self, arrays: Mapping[str, Array]) -> None:
        """Restore the order from a checkpoint's arrays."""
        self.passed, self.level, self._end, self._count = arrays["order"].tolist()
        self._left_out.add(arrays["left_out"])


class Beam(BreadthFirst):
    """Breadth-first search through a random sample of each level.

    A bug in a large state space is usually reachable on many paths, and a few hundred states per level tend to include
    one of them. If no level exceeds the width, the search is exhaustive.

    See Torabi Dashti & Wijs, "Pruning state spaces with extended beam search" (2007). They rank states by a heuristic;
    no heuristic fits every model and property, so the sample is random here.

    Args:
        width: the maximum number of states expanded per level. The sample is deterministic.
    """

    is_by_number = False

    def __init__(self, width: int) -> None:
        super().__init__()
        self.first_cut: int | None = None
        """The first level with states left out. Paths that end at most one level deeper are shortest paths."""
        self._width, self._random = width, np.random.default_rng(width)
        self._drawn: Numbers = np.zeros(0, np.int64)

    def next(self, limit: int) -> Numbers:
        """Return the numbers of the states to expand next."""
        if not len(self._drawn):
            self._drawn = super().next(self._count)
            if len(self._drawn) > self._width:
                self.first_cut = self.level if self.first_cut is None else self.first_cut
                # Stratified sampling, because states with adjacent numbers are similar.
                ends = np.arange(self._width + 1) * len(self._drawn) // self._width
                self._drawn = self._drawn[self._random.integers(ends[:-1], ends[1:])]
        return self._drawn[:limit]

    def done(self, numbers: Numbers) -> int:
        """Mark a prefix of the last ``next`` result as expanded; return how many states were left out in between."""
        self._drawn = self._drawn[len(numbers) :]
        return self.pass_over(numbers, int(self._drawn[0]) if len(self._drawn) else self._end)


class DepthFirst:
    """Expands the most recently found states first. It has the interface of ``BreadthFirst``.

    Args:
        parts: the parts of the state, which gain values during the search.
        max_depth: states at this depth are set aside until ``reopen`` puts them on the stack.
    """

    is_by_number = False
    is_waiting = True

    def __init__(self, parts: Sequence[Part], max_depth: float = math.inf) -> None:
        self._parts, self._max_depth = parts, max_depth
        self.depth = 0
        self._deepest = 0
        """The number of the first state at that depth."""
        self._stack, self.depths = GrowingArray(np.int64), GrowingArray(np.int32)
        self.at_limit = GrowingArray(np.int64)
        """The states that were set aside."""

    @property
    def passed(self) -> int:
        """The number of states that were expanded or set aside."""
        return self.depths.count - self._stack.count

    def add(self, store: Store) -> None:
        """Take note of the store's new states."""
        first = self.depths.count
        parents = store.read("parents", slice(first, store.count))
        depths = self.depths.read(parents) + 1 if first else np.zeros_like(parents)
        self.depths.add(depths)
        self._push(np.arange(first, store.count), depths < self._max_depth)
        self._note_depths(first, depths)

    def _push(self, numbers: Numbers, is_open: Mask) -> None:
        """Put the open ones of some states on the stack, with the first on top, and set the others aside."""
        self._stack.add(numbers[is_open][::-1])
        self.at_limit.add(numbers[~is_open])

    def reopen(self, is_open: Mask) -> None:
        """Push each state of ``at_limit`` for which ``is_open``, a mask over all states, is true."""
        numbers, self.at_limit = self.at_limit.items, GrowingArray(np.int64)
        self._push(numbers, is_open[numbers])

    def _note_depths(self, first: int, depths: Numbers) -> None:
        """Update the greatest depth, given the depths of the states from number ``first`` on."""
        if depths.max(initial=0) > self.depth:
            self.depth = int(depths.max())
            self._deepest = first + int(depths.argmax())

    @property
    def _width(self) -> int:
        """The size of the next batch.

        A batch descends by one level, and has the fixed cost of several hundred states. So batches are narrow while
        they reach new depths, and otherwise grow with the work done. In a graph with long cycles the depth grows
        until the end of the search. Unlike a counter on its way to a deep bug, a cycle only repeats known values.
        """
        stalled = self.depths.count - self._deepest
        width = max(DEEP_BLOCK, stalled // STALLED_STATES_PER_WIDTH, self.depth - NARROW_DEPTH)
        values = sum(len(part.values) for part in self._parts)
        is_cycling = self.depth > max(SHALLOW_DEPTH, LEVELS_PER_VALUE * values)
        return max(width, CYCLING_BLOCK) if is_cycling else width

    def next(self, limit: int) -> Numbers:
        """Return the numbers of the states to expand next."""
        top = self._stack.items[-min(limit, self._width) :][::-1]
        top.sort()
        return top.copy()

    def done(self, numbers: Numbers) -> int:
        """Mark a prefix of the last ``next`` result as expanded; return 0, as no state is left out."""
        self._stack.count -= len(numbers)
        return 0

    def is_expanded(self) -> Mask:
        """Return which states were expanded."""
        found = np.ones(self.depths.count, np.bool_)
        found[self._stack.items] = found[self.at_limit.items] = False
        return found

    def nearest(self, among: Mask) -> int:
        """Return the selected state with the shortest known path."""
        return int(np.where(among, self.depths.items, self.depth + 1).argmin())

    def arrays(self) -> dict[str, Array]:
        """Return the arrays to store in a checkpoint."""
        arrays = {"stack": self._stack.items, "depths": self.depths.items}
        return arrays if self._max_depth == math.inf else {**arrays, "at_limit": self.at_limit.items}

    def restore(self, arrays: Mapping[str, Array]) -> None:
        """Restore the order from a checkpoint's arrays."""
        self._stack.count = self.depths.count = self.at_limit.count = 0
        self.at_limit.add(arrays.get("at_limit", ()))
        self._stack.add(arrays["stack"])
        self.depths.add(arrays["depths"])
        self.depth = self._deepest = 0
        self._note_depths(0, self.depths.items)
