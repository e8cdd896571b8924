"""Strongly connected components of a graph: the vertices of one reach each other."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

FEW = 200_000
"""Number of edges up to which plain Python is done before SciPy is even loaded."""


def components(begins: Any, targets: Any) -> Any:
    """Return the number of each vertex's strongly connected component.

    Args:
        begins: the index of each vertex's first edge, and the number of edges at the end.
        targets: the target of each edge. No vertex may have two edges to the same target: SciPy would not terminate.
    """
    import numpy as np

    if len(targets) <= FEW:
        return np.array(_found_in_turn(begins.tolist(), targets.tolist()))
    from scipy.sparse import csr_array  # type: ignore[import-untyped]
    from scipy.sparse.csgraph import connected_components  # type: ignore[import-untyped]

    count = len(begins) - 1
    index = np.int32 if len(targets) < 1 << 31 else np.int64
    # Broadcast one weight instead of allocating an array, and share the others with SciPy.
    weights = np.broadcast_to(np.float64(1), len(targets))
    matrix = csr_array((weights, targets, begins.astype(index)), shape=(count, count), copy=False)
    return connected_components(matrix, directed=True, connection="strong")[1]


def components_of(count: int, before: Any, after: Any) -> Any:
    """Return the same, given the two ends of each edge in any order; the same edge may be there several times."""
    import numpy as np

    edges = np.sort(np.asarray(before, np.int64) * count + np.asarray(after, np.int64))
    edges = edges[np.diff(edges, prepend=-1) > 0]
    return components(np.searchsorted(edges, np.arange(count + 1) * count), edges % count)


def _found_in_turn(begins: Sequence[int], targets: Sequence[int]) -> list[int]:
    """Find them one after the other (Tarjan, "Depth-first search and linear graph algorithms", 1972, section 4)."""
    count, seen, found = len(begins) - 1, 0, 0
    rank, lowest, ahead, group = [0] * count, [0] * count, list(begins), [-1] * count
    open_ones: list[int] = []
    for start in range(count):
        way = [] if rank[start] else [start]
        while way:
            here = way[-1]
            if not rank[here]:
                seen += 1
                rank[here] = lowest[here] = seen
                open_ones.append(here)
            for edge in range(ahead[here], begins[here + 1]):
                there = targets[edge]
                if not rank[there]:
                    ahead[here] = edge  # seen again on the way back, with what it reaches
                    way.append(there)
                    break
                if group[there] < 0:
                    lowest[here] = min(lowest[here], lowest[there])
            else:
                way.pop()
                if lowest[here] == rank[here]:
                    while group[here] < 0:
                        group[open_ones.pop()] = found
                    found += 1
    return group
