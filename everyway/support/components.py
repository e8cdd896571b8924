"""Reachability and strongly connected components (SCCs) in a directed graph."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from .address_space import require_library

FEW = 200_000
"""Up to this number of edges, pure Python finishes in less time than importing SciPy takes."""


def reachable_from[Vertex](
    starts: Iterable[Vertex], successors: Callable[[Vertex], Iterable[Vertex]]
) -> set[Vertex]:
    """Return the vertices to which a path leads from one of ``starts``, including these."""
    found = set(starts)
    waiting = list(found)
    while waiting:
        for vertex in successors(waiting.pop()):
            if vertex not in found:
                found.add(vertex)
                waiting.append(vertex)
    return found


def components(begins: Any, targets: Any) -> Any:
    """Return the SCC number of each vertex of a graph in compressed sparse row form.

    Args:
        begins: the index of each vertex's first edge, followed by the number of edges.
        targets: the target of each edge. Parallel edges are not allowed: SciPy would not terminate.
    """
    import numpy as np

    if len(targets) <= FEW:
        return np.array(_tarjan(begins.tolist(), targets.tolist()))
    require_library("scipy")
    from scipy.sparse import csr_array  # type: ignore[import-untyped]
    from scipy.sparse.csgraph import connected_components  # type: ignore[import-untyped]

    count = len(begins) - 1
    index = np.int32 if len(targets) < 1 << 31 else np.int64
    # Broadcast one weight instead of allocating an array, and let SciPy use the other arrays without copying.
    weights = np.broadcast_to(np.float64(1), len(targets))
    matrix = csr_array((weights, targets, begins.astype(index)), shape=(count, count), copy=False)
    return connected_components(matrix, directed=True, connection="strong")[1]


def components_of(count: int, before: Any, after: Any) -> Any:
    """Return the SCC number of each of ``count`` vertices, given the edges' sources and targets; edges may repeat."""
    import numpy as np

    edges = np.sort(np.asarray(before, np.int64) * count + np.asarray(after, np.int64))
    edges = edges[np.diff(edges, prepend=-1) > 0]
    return components(np.searchsorted(edges, np.arange(count + 1) * count), edges % count)


def cyclic_components[Vertex, Label](
    edges: Sequence[tuple[Vertex, Label, Vertex]],
) -> list[list[tuple[Vertex, Label, Vertex]]]:
    """Return the edges within each SCC that has any. An edge is a source, a label and a target."""
    if not edges:
        return []
    numbers: dict[Vertex, int] = {}
    sources = [numbers.setdefault(source, len(numbers)) for source, _, _ in edges]
    targets = [numbers.setdefault(target, len(numbers)) for _, _, target in edges]
    component = components_of(len(numbers), sources, targets).tolist()
    inside: dict[int, list[tuple[Vertex, Label, Vertex]]] = {}
    for source, target, edge in zip(sources, targets, edges, strict=True):
        if component[source] == component[target]:
            inside.setdefault(component[source], []).append(edge)
    return list(inside.values())


def _tarjan(begins: Sequence[int], targets: Sequence[int]) -> list[int]:
    """Iterative version of Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972, section 4)."""
    count, seen, found = len(begins) - 1, 0, 0
    rank, lowlink, next_edge, group = [0] * count, [0] * count, list(begins), [-1] * count
    stack: list[int] = []
    for start in range(count):
        path = [] if rank[start] else [start]
        while path:
            vertex = path[-1]
            if not rank[vertex]:
                seen += 1
                rank[vertex] = lowlink[vertex] = seen
                stack.append(vertex)
            for edge in range(next_edge[vertex], begins[vertex + 1]):
                target = targets[edge]
                if not rank[target]:
                    next_edge[vertex] = edge  # revisit this edge on return, to update the lowlink
                    path.append(target)
                    break
                if group[target] < 0:
                    lowlink[vertex] = min(lowlink[vertex], lowlink[target])
            else:
                path.pop()
                if lowlink[vertex] == rank[vertex]:
                    while group[vertex] < 0:
                        group[stack.pop()] = found
                    found += 1
    return group
