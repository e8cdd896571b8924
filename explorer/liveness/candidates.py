"""The candidate graph: the part of the product that may contain accepting cycles."""

from typing import Any

import numpy as np
from attrs import define

from everyway.support.components import FEW, components

from .graph import BLOCK_SIZE, NO_CLASS, StateGraph
from .product import Product

MIN_DROPPED = 20
"""Sweeping stops once a sweep drops less than 1/20 of the remaining states."""
BYTES_PER_STEP, BYTES_PER_PLACE = 22, 80
"""An upper estimate of the memory for a candidate graph and the search for a fair cycle in it."""
BYTES_IN_PYTHON = 200
"""Extra memory per step in small graphs, whose components are found with Python lists; it also covers loading SciPy."""


@define(eq=False)
class CandidateGraph:
    """A subgraph of the product in compressed sparse row format; places are addressed by position.

    Ten million places may have a hundred million steps, so only targets and classes are stored, and all passes work on
    blocks of places to limit temporary memory.
    """

    product: Product
    places: Any
    begins: Any
    """The index of each place's first step, and the number of steps at the end."""
    targets: Any
    """The position of each step's target (int32)."""
    classes: Any
    """Each step's fairness class; ``NO_CLASS`` for staying in a state where a run may end."""

    def __len__(self) -> int:
        return len(self.places)

    def states(self, positions: Any) -> Any:
        """Return the graph states at some positions."""
        return self.places[positions] % self.product.graph.states

    def blocks(self) -> Any:
        """Yield blocks of places: the first position, the end position, and the source of each step."""
        for first in range(0, len(self), BLOCK_SIZE):
            last = min(first + BLOCK_SIZE, len(self))
            counts = np.diff(self.begins[first : last + 1])
            yield first, last, np.repeat(np.arange(first, last), counts)

    def steps(self, first: int, last: int) -> slice:
        """Return the slice of the steps of a block of places."""
        return slice(int(self.begins[first]), int(self.begins[last]))

    def components(self) -> Any:
        """Return the number of each place's strongly connected component."""
        counts, targets = [np.zeros(1, np.int64)], []
        for first, last, sources in self.blocks():
            keys = np.sort((sources - first) * len(self) + self.targets[self.steps(first, last)])
            keys = keys[np.diff(keys, prepend=-1) > 0]
            targets.append((keys % len(self)).astype(np.int32))
            counts.append(np.bincount(keys // len(self), minlength=last - first))
        return components(np.cumsum(np.concatenate(counts)), _concatenated(targets))

    def only(self, keep: Any, labels: Any) -> CandidateGraph:
        """Return the subgraph of the places in ``keep``, with the steps between places of equal label."""
        position = np.cumsum(keep, dtype=np.int32) - 1
        counts, targets, classes = [np.zeros(1, np.int64)], [], []
        for first, last, sources in self.blocks():
            steps = self.steps(first, last)
            ends = self.targets[steps]
            stays = keep[sources] & keep[ends] & (labels[sources] == labels[ends])
            targets.append(position[ends[stays]])
            classes.append(self.classes[steps][stays])
            left = np.bincount(sources[stays] - first, minlength=last - first)
            counts.append(left[keep[first:last]])
        return CandidateGraph(
            self.product,
            self.places[keep],
            np.cumsum(np.concatenate(counts)),
            _concatenated(targets),
            _concatenated(classes),
        )


def candidate_graph(product: Product, group: list[int], has_faults: bool = False) -> CandidateGraph:
    """Return the places that may lie on a cycle within a group of automaton states, with the steps between them."""
    graph, states = product.graph, product.graph.states
    is_reached = np.array([product.distance[q * states : (q + 1) * states] >= 0 for q in group])
    # A cycle of the product projects to a cycle of the graph, or to a state where a run may end.
    is_member = is_reached & (_may_cycle(graph, is_reached.any(0)) | product.rests)
    successor_lists = [sorted(product.automaton.states[q].successors & frozenset(group)) for q in group]
    product.claim(_bytes_of(graph, is_member, successor_lists))
    members = [q * states + np.flatnonzero(mine) for q, mine in zip(group, is_member, strict=True)]
    places = np.concatenate(members)
    position = np.full(states * len(product.automaton.states), -1, np.int32)
    position[places] = np.arange(len(places), dtype=np.int32)
    counts, targets, classes = [np.zeros(1, np.int64)], [], []
    for q, mine, successors in zip(group, members, successor_lists, strict=True):
        for first in range(0, len(mine), BLOCK_SIZE):
            state = mine[first : first + BLOCK_SIZE] - q * states
            steps, origins = graph.steps_of(state)
            if has_faults:
                may_repeat = graph.classes[steps] != NO_CLASS
                steps, origins = steps[may_repeat], origins[may_repeat]
            resting = np.flatnonzero(product.rests[state])
            found = []
            for after in successors:
                to = position[after * states + graph.targets[steps]]
                fits = to >= 0
                found.append((origins[fits], to[fits], graph.classes[steps[fits]]))
                to = position[after * states + state[resting]]
                fits = to >= 0
                none = np.full(int(fits.sum()), NO_CLASS, graph.classes.dtype)
                found.append((resting[fits], to[fits], none))
            source, target, cls = map(np.concatenate, zip(*found, strict=True))
            order = np.argsort(source, kind="stable")
            targets.append(target[order])
            classes.append(cls[order])
            counts.append(np.bincount(source, minlength=len(state)))
    return CandidateGraph(
        product, places, np.cumsum(np.concatenate(counts)), _concatenated(targets), _concatenated(classes)
    )


def _concatenated(parts: list[Any]) -> Any:
    """Concatenate some arrays and clear the list, to free their memory."""
    whole = np.concatenate(parts) if parts else np.zeros(0, np.int32)
    parts.clear()
    return whole


def _bytes_of(graph: StateGraph, is_member: Any, successor_lists: list[list[int]]) -> int:
    """Estimate the memory of a candidate graph, given each automaton state's graph states and successors."""
    degrees = np.diff(graph.begins)
    steps = sum(
        len(successors) * int(degrees.sum(where=mine) + mine.sum())
        for mine, successors in zip(is_member, successor_lists, strict=True)
    )
    return BYTES_PER_STEP * steps + BYTES_IN_PYTHON * min(steps, FEW) + BYTES_PER_PLACE * int(is_member.sum())


def _may_cycle(graph: StateGraph, among: Any) -> Any:
    """Return for each state whether it may lie on a cycle among some.

    Repeatedly drops states without a remaining successor, in reverse order, as later states rarely lead to earlier
    ones. For acyclic protocols nothing remains, so no steps need to be stored.
    """
    is_left, left = among.copy(), int(among.sum())
    while left:
        for first in reversed(range(0, graph.states, BLOCK_SIZE)):
            block = is_left[first : first + BLOCK_SIZE]
            steps, positions = graph.steps_of(first + (mine := np.flatnonzero(block)))
            sources, targets = mine[positions], graph.targets[steps]
            while True:
                block[:] = False
                block[sources] = True
                if (stays := is_left[targets]).all():
                    break
                sources, targets = sources[stays], targets[stays]
        before, left = left, int(is_left.sum())
        if (before - left) * MIN_DROPPED <= before:
            break
    return is_left
