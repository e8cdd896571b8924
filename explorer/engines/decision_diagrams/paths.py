"""Counterexamples and witnesses: paths from an initial state into a set of states.

Saturation keeps no distances, so paths are found by a symbolic breadth-first search. Its layers can be far larger than
the diagram of all states. If they are, one target state with few faults is chosen, and the search is confined to the
states that lead to it. That path may be longer than the shortest.
"""

import math
from collections.abc import Sequence
from contextlib import suppress

import numpy as np

from everyway.explorer.verdict import Path, as_path
from everyway.language.semantics.runs import (
    ends_in,
    follow,
)

from .adapter import UnsupportedError
from .mdd import StateSet, Vector, WorkLimitError
from .space import StateSpace


class PathFinder:
    """Finds paths among the states that were reached so far.

    Args:
        space: the state space.
        work: how much work all searches for shortest paths may take together.
    """

    def __init__(self, space: StateSpace, work: float) -> None:
        self._space, self._manager, self._work = space, space.manager, work
        self._transitions = space.transitions()
        self._layers, self._visited = [space.initial], space.initial
        """The breadth-first layers that are known, and their union."""

    def path_to(self, target: StateSet) -> tuple[Path, bool]:
        """Return a path into a non-empty set of reached states, and whether none among these states is shorter.

        Raises ``UnsupportedError`` if the reference semantics does not have its steps.
        """
        self._search_all(target)
        if self._visited & target:
            return self._replay(self._trace_back(self._layers, target)), True
        chosen = self._manager.set_of([self._with_fewest_faults(target).first()])
        cone = self._transitions.reaching(chosen, self._space.reached)
        layers = [self._space.initial & cone]
        while layers[-1] and not layers[-1] & target:
            cone -= layers[-1]
            layers.append(self._transitions.successors(layers[-1]) & cone)
        vectors = self._trace_back(layers, target)
        # No target lies in the known layers, so a path that ends in the next one is a shortest one after all.
        return self._replay(vectors), len(vectors) == len(self._layers) + 1

    def _search_all(self, target: StateSet) -> None:
        """Add layers until one meets the target or the work is used up."""
        begun = self._manager.work
        with suppress(WorkLimitError), self._manager.work_limit(self._work):
            while self._manager.work - begun < self._work and self._layers[-1] and not self._visited & target:
                layer = (self._transitions.successors(self._layers[-1]) & self._space.reached) - self._visited
                self._layers.append(layer)
                self._visited |= layer
        self._work -= self._manager.work - begun

    def _with_fewest_faults(self, states: StateSet) -> StateSet:
        model = self._space.model
        if model.budgets is None:
            return states
        level = self._space.events.level[model.budgets]
        values = np.unique(states.edges()[level].values).tolist()
        best = max(values, key=lambda value: sum(filter(math.isfinite, model.faults_left(value).values())))
        return states.image(self._manager.chain([(level, best, best)]))

    def _trace_back(self, layers: Sequence[StateSet], target: StateSet) -> list[Vector]:
        length = next((length for length, layer in enumerate(layers) if layer & target), None)
        if length is None:
            raise UnsupportedError("no path leads to a state that saturation has found")
        vectors = [self._with_fewest_faults(layers[length] & target).first()]
        for layer in reversed(layers[:length]):
            vectors.append(self._transitions.predecessors(layer, self._manager.set_of(vectors[-1:])).first())
        return vectors[::-1]

    def _replay(self, vectors: Sequence[Vector]) -> Path:
        """Return the path through some states, with the actions of the reference semantics."""
        model, worlds = self._space.model, [self._space.world(vector) for vector in vectors]
        with model.time_limit:
            run = follow(model.system, worlds[0], worlds[1:], ends_in)
        if len(run) < len(worlds):
            raise UnsupportedError("the reference semantics lacks a step that saturation has taken")
        return as_path(run)
