"""The variable order: which part of the state is at which level. It changes the time of a search by a factor of ten.

Saturation is fast if the parts that an event touches are close together and low in the diagram.
"""

import random
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress

import numpy as np
from numpy.typing import NDArray

from everyway.support.errors import ModelError

from .adapter import Branch, ModelAdapter

SAMPLED_STATES, WALK_LENGTH = 400, 40
"""The read and write sets of actions on shared variables are sampled in this many states, on walks of this length."""
MAX_SIFTING_PASSES, MAX_SIFTING_WORK = 8, 100_000_000
"""Bounds the passes of sifting, each of which takes the number of actions times the square of the number of cells."""

State = dict[int, int]
"""The value of each part."""
Supports = NDArray[np.bool_]
"""For each action which cells it reads or writes."""
Poll = Callable[[], object]
"""Called often; it may raise an exception to stop."""


def choose_order(model: ModelAdapter, starts: Sequence[State], poll: Poll) -> list[int]:
    """Return the parts from the top level down."""
    if model.nodes:
        return _order_protocol(model)
    return _order_cells(_sample_supports(model, starts, poll), model.cell_keys(), poll)


def _order_protocol(model: ModelAdapter) -> list[int]:
    """Order the nodes by their number of channels, and put each channel right below the lower of its two ends.

    An event of a node then begins at that node, whose value determines the rest. A hub comes first, so each spoke lies
    next to its channels. The fault budgets are at the very top, so that states with fewer faults are saturated first.
    """
    count = len(model.nodes)
    degree = [sum(node in ends for ends in model.channels) for node in range(count)]
    rank = {node: at for at, node in enumerate(sorted(range(count), key=lambda node: -degree[node]))}
    place = {part: (rank[node], -1, 0) for node, part in enumerate(model.nodes)}
    place |= {part: (max(rank[i], rank[j]), rank[j], rank[i]) for (i, j), part in model.channels.items()}
    for observer, pieces in model.pieces.items():
        place |= {piece: (rank[node], -1, observer) for node, piece in enumerate(pieces)}
    # An observer is evaluated only after all conditions of a step have been tested.
    place |= {part: (count + 1, part, 0) for part in model.observers}
    if model.budgets is not None:
        place[model.budgets] = (-1, 0, 0)
    return sorted(model.parts, key=lambda part: place.get(part, (count, part, 0)))


def _sample_supports(model: ModelAdapter, starts: Sequence[State], poll: Poll) -> Supports:
    """Return the cells that each action reads or writes on some random walks."""
    sources, rng = model.sources(), random.Random(0)
    supports = np.zeros((len(sources), len(model.cells)), np.bool_)
    touched: list[set[int]] = [set() for _ in sources]
    successors: list[State] = []
    with suppress(ModelError):  # the search reports it, with a schedule
        for step in range(SAMPLED_STATES):
            poll()
            state = rng.choice(successors if successors and step % WALK_LENGTH else starts)
            successors = [
                after
                for source, parts in zip(sources, touched, strict=True)
                for after in _successors(model, source.branch, state, parts)
            ]
    for support, parts in zip(supports, touched, strict=True):
        support[list(parts)] = True
    return supports[supports.any(1)]


def _successors(model: ModelAdapter, branch: Branch, state: State, touched: set[int]) -> Iterator[State]:
    """Yield the states that a branch leads to, and add the parts that it reads or writes to ``touched``."""
    if branch.changes or branch.updates:
        state = state | {part: after for part, _, after in branch.changes}
    for update in branch.updates:
        touched.add(update.part)
        [state[update.part]] = update.apply(state[update.part])
    if not branch.then:
        yield state
        return
    touched.add(part := model.part_of(branch.then))
    for further, afters in model.branches(branch.then, state[part]).items():
        for after in afters:
            yield from _successors(
                model, further, state if after == state[part] else state | {part: after}, touched
            )


def _order_cells(supports: Supports, keys: Sequence[Hashable | None], poll: Poll) -> list[int]:
    """Return an order of cells in which the actions span few levels.

    Cells with the same key, which mostly belong to one process, stay together: their values are correlated in ways that
    the spans do not show. Plain variables that are used together with most keys go to the top.
    """
    by_key: dict[Hashable, list[int]] = defaultdict(list)
    for cell, key in enumerate(keys):
        by_key[("cell", cell) if key is None else ("key", key)].append(cell)
    blocks = list(by_key.values())
    touches = np.stack([supports[:, block].any(1) for block in blocks], 1)
    is_keyed = np.array([keys[block[0]] is not None for block in blocks])
    is_global = ~is_keyed
    together = touches[:, ~is_keyed].T @ touches[:, is_keyed]
    is_global[~is_keyed] = 2 * together.sum(1) > is_keyed.sum()
    local = np.flatnonzero(~is_global)
    # Actions that are declared first tend to happen first, and saturation works from the bottom up.
    order = [*np.flatnonzero(is_global), *local[_minimize_spans(touches[:, local], poll)][::-1]]
    return [cell for block in order for cell in blocks[block]]


def _minimize_spans(supports: Supports, poll: Poll) -> list[int]:
    """Return an order of the columns in which the rows span few positions, by sifting (Rudell, ICCAD 1993)."""
    supports = supports[supports.sum(1) > 1]
    rows, columns = supports.shape
    order = list(dict.fromkeys([*_neighbourhood_order(supports, poll), *range(columns)]))
    for _ in range(min(MAX_SIFTING_PASSES, MAX_SIFTING_WORK // max(rows * columns * columns, 1))):
        before = order
        for column in before:
            poll()
            order = _sift(supports, order, column)
        if order == before:
            break
    return order


def _neighbourhood_order(supports: Supports, poll: Poll) -> list[int]:
    """Return a greedy order: next come the cells of the connected action that adds the fewest."""
    remaining = sorted((np.flatnonzero(support).tolist() for support in supports), key=len)
    order: dict[int, None] = {}
    while remaining:
        poll()
        best = min(
            remaining, key=lambda cells: (order.keys().isdisjoint(cells), len(set(cells) - order.keys()))
        )
        order |= dict.fromkeys(best)
        remaining = [cells for cells in remaining if not order.keys() >= set(cells)]
    return list(order)


def _sift(supports: Supports, order: list[int], cell: int) -> list[int]:
    """Return the order with one cell moved to the position with the lowest cost."""
    others = [other for other in order if other != cell]
    positions, levels = np.arange(len(order)), np.arange(len(others))
    touches = supports[:, others]
    tops = np.where(touches, levels, len(order)).min(1, initial=len(order))[:, None]
    bottoms = np.where(touches, levels, -1).max(1, initial=-1)[:, None]
    tops, bottoms = tops + (tops >= positions), bottoms + (bottoms >= positions)
    has_cell = supports[:, [cell]]
    tops = np.where(has_cell, np.minimum(tops, positions), tops)
    bottoms = np.where(has_cell, np.maximum(bottoms, positions), bottoms)
    costs = (bottoms - tops).sum(0)
    best = int(costs.argmin())
    return order if costs[best] == costs[order.index(cell)] else [*others[:best], cell, *others[best:]]
