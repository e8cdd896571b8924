"""The variable order: which part of the state is at which level."""

from __future__ import annotations

import os

from .adapter import ModelAdapter


def choose_order(model: ModelAdapter) -> list[int]:
    """Return the parts from the top level down."""
    if not model.nodes:
        import re
        owner = {p: int(f[0]) if (f := re.findall(r"\d+", model.name(p))) else 1 << 30 for p in model.parts}
        return sorted(model.parts, key=lambda part: -owner[part])
    n = len(model.nodes)
    degree = [sum(i in ends for ends in model.channels) for i in range(n)]
    nodes = sorted(range(n), key=lambda i: -degree[i])
    if os.environ.get("REV"): nodes.reverse()
    rank = {i: r for r, i in enumerate(nodes)}
    place = {part: (rank[i], -1, 0) for i, part in enumerate(model.nodes)}
    place |= {part: (max(rank[i], rank[j]), rank[j], rank[i]) for (i, j), part in model.channels.items()}
    place |= {piece: (rank[i], -1, 1 + o) for o, pieces in model.pieces.items() for i, piece in enumerate(pieces)}
    place |= {part: (n + 1, part, 0) for part in model.observers}
    if os.environ.get("TOP"): place[model.budgets] = (-1, 0, 0)
    return sorted(model.parts, key=lambda part: place.get(part, (n, part, 0)))
