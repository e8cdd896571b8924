"""Breadth-first search of a graph that is given as arrays of edges."""

from collections.abc import Iterator

import numpy as np
from numpy.typing import ArrayLike, NDArray

Mask = NDArray[np.bool_]
Numbers = NDArray[np.int64]
UNREACHED, SEED = -2, -1
"""The predecessors that are no state numbers."""


def mask_of(numbers: ArrayLike, count: int) -> Mask:
    """Return for each of ``count`` states whether it is among some numbers."""
    mask = np.zeros(count, np.bool_)
    mask[np.asarray(numbers, np.int64)] = True
    return mask


class Reachability:
    """Searches the edges between ``count`` states. To search backwards, swap the sources and the targets."""

    def __init__(self, count: int, sources: Numbers, targets: Numbers) -> None:
        order = np.argsort(sources, kind="stable")
        self._targets = targets[order]
        self._offsets = np.searchsorted(sources[order], np.arange(count + 1))

    def predecessors(self, is_seed: Mask) -> Numbers:
        """Return each state's predecessor on a shortest path from a seed, or ``SEED``, or ``UNREACHED``."""
        found = np.where(is_seed, SEED, UNREACHED)
        for _ in self._levels(is_seed, found):
            pass
        return found

    def distances(self, is_seed: Mask) -> Numbers:
        """Return each state's number of edges from a seed; -1 if it is not reached."""
        found = np.full(len(is_seed), -1, np.int64)
        for distance, states in enumerate(self._levels(is_seed, np.where(is_seed, SEED, UNREACHED))):
            found[states] = distance
        return found

    def _levels(self, is_seed: Mask, predecessors: Numbers) -> Iterator[Numbers]:
        """Yield the states at each distance from the seeds, and fill in their ``predecessors``."""
        frontier = np.flatnonzero(is_seed)
        while len(frontier):
            yield frontier
            counts = self._offsets[frontier + 1] - self._offsets[frontier]
            shifts = self._offsets[frontier + 1] - np.cumsum(counts)
            targets = self._targets[np.arange(counts.sum()) + np.repeat(shifts, counts)]
            is_new = predecessors[targets] == UNREACHED
            predecessors[targets[is_new]] = np.repeat(frontier, counts)[is_new]
            frontier = np.unique(targets[is_new])

    def mark_from(self, state: int, is_marked: Mask) -> None:
        """Mark all that a state reaches. Whatever a marked state reaches must be marked already."""
        is_marked[state] = True
        waiting = [state]
        while waiting:
            source = waiting.pop()
            for target in self._targets[self._offsets[source] : self._offsets[source + 1]].tolist():
                if not is_marked[target]:
                    is_marked[target] = True
                    waiting.append(target)

    def closure(self, is_seed: Mask) -> Mask:
        """Return which states are reached from the seeds."""
        is_reached: Mask = self.predecessors(is_seed) != UNREACHED
        return is_reached


def trace_back(predecessors: Numbers, end: int) -> list[int]:
    """Return the states of the path from a seed to a state that was reached."""
    path = [end]
    while predecessors[path[-1]] != SEED:
        path.append(int(predecessors[path[-1]]))
    return path[::-1]
