"""The product of the state graph and an automaton, explored breadth-first."""

from collections.abc import Callable
from typing import Any

import numpy as np

from everyway.invariants.machinery.automaton import Automaton

from .graph import BLOCK_SIZE, StateGraph

BYTES_PER_PLACE = 24
"""Peak memory per place for the product and a search through it."""


class Product:
    """The reachable places of the product.

    A place is a number: automaton state * number of graph states + graph state.

    Args:
        graph: the state graph.
        automaton: the automaton.
        letters: for each atom of the automaton, whether it is true in each graph state.
        claim: reserves a number of bytes, or raises ``MemoryError``.
    """

    def __init__(
        self, graph: StateGraph, automaton: Automaton, letters: list[Any], claim: Callable[[int], None]
    ) -> None:
        self.graph, self.automaton, self.claim = graph, automaton, claim
        count = graph.states * len(automaton.states)
        claim(BYTES_PER_PLACE * count)
        letters = [
            np.asarray(letter, np.bool_) for letter in letters
        ]  # NumPy would convert an empty list to floats
        self.rests = graph.may_rest()
        self.allowed = []
        """For each automaton state, whether it allows each graph state."""
        for state in automaton.states:
            mask = np.ones(graph.states, np.bool_)
            for k, letter in enumerate(letters):
                if k in state.required:
                    mask &= letter
                if k in state.forbidden:
                    mask &= ~letter
            self.allowed.append(mask)
        self.distance = np.full(count, -1, np.int32)
        """Each place's distance from an initial place; -1 if unreachable."""
        self.parents = np.full(count, -1, np.int32 if count < 1 << 31 else np.int64)
        """Each place's predecessor on a shortest path; -1 for initial places."""
        self._reach()

    def split(self, places: Any) -> tuple[Any, Any]:
        """Return the automaton states and the graph states of some places."""
        return places // self.graph.states, places % self.graph.states

    def _reach(self) -> None:
        states = self.graph.states
        begin = [q * states + self.graph.starts for q in sorted(self.automaton.starts)]
        frontier = np.sort(np.concatenate([np.zeros(0, np.int64), *begin]))
        q, s = self.split(frontier)
        frontier = frontier[self._are_allowed(q, s)]
        self.distance[frontier] = 0
        stamp = np.zeros(len(self.distance), np.int32)
        depth = 0
        while len(frontier):
            depth += 1
            found = []
            for first in range(0, len(frontier), BLOCK_SIZE):
                for source, place in self._successors(frontier[first : first + BLOCK_SIZE]):
                    new = (self.distance[place] < 0).nonzero()[0]
                    if not len(new):
                        continue
                    place, source = place[new], source[new]
                    # NumPy keeps the last assignment, so reverse the order to keep the first step to each place.
                    number = np.arange(len(place), dtype=np.int32)
                    stamp[place[::-1]] = number[::-1]
                    is_first = stamp[place] == number
                    place, source = place[is_first], source[is_first]
                    self.distance[place] = depth
                    self.parents[place] = source
                    found.append(place)
            frontier = np.concatenate(found) if found else np.zeros(0, np.int64)

    def _are_allowed(self, q: Any, s: Any) -> Any:
        is_allowed = np.zeros(len(q), np.bool_)
        for number, mask in enumerate(self.allowed):
            here = q == number
            is_allowed[here] = mask[s[here]]
        return is_allowed

    def _successors(self, places: Any) -> Any:
        """Yield arrays of predecessors and successors."""
        q, s = self.split(places)
        for number, state in enumerate(self.automaton.states):
            here = np.flatnonzero(q == number)
            if not len(here):
                continue
            steps, positions = self.graph.steps_of(s[here])
            target, source = self.graph.targets[steps].astype(np.int64), places[here][positions]
            resting = here[self.rests[s[here]]]
            for after in sorted(state.successors):
                mask = self.allowed[after]
                fits = mask[target]
                yield source[fits], after * self.graph.states + target[fits]
                if len(resting):
                    stays = resting[mask[s[resting]]]
                    yield places[stays], after * self.graph.states + s[stays]
