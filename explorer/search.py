"""Breadth-first and depth-first search of a transition system.

This is the core of an explicit-state model checker: take a state from the queue, compute its successors, and queue
those that are new. The two searches differ only in the end of the queue that they take from.

``engines/reference/exploration.py`` runs this search with a ``Visitor`` that evaluates the properties, and every other
engine is tested against the result.

>>> search = StateSearch(lambda number: [("add", (number + 1) % 8), ("double", number * 2 % 8)])
>>> search.run([1], "bfs")
>>> len(search.states), [visit.action for visit in search.path_to(search.numbers[5])]
(8, [None, 'add', 'double', 'add'])
"""

import math
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from .verdict import Path, Visit

Step = tuple[Any, Any]
"""An action and the state that it leads to."""


class Visitor:
    """Is told what a search finds. By default it does nothing, and lets the search finish."""

    def on_state(self, number: int) -> None:
        """Receive a new state."""

    def on_known_state(self, number: int, state: Any) -> None:
        """Receive a state that equals an earlier one."""

    def on_step(self, source: int, action: Any, target: int) -> None:
        """Receive a step. Each is reported once."""

    def on_expanded(self, number: int, steps: Sequence[Step]) -> None:
        """Receive a state whose steps have all been reported."""

    def should_stop(self, waiting: int) -> bool:
        """Return whether to stop, although this many states are still in the queue."""
        return False


class StateSearch:
    """The states that a search has reached, numbered from 0 in the order of their discovery.

    Args:
        steps: returns the steps that are enabled in a state. States must be hashable.
        visitor: is told what the search finds.
        max_depth: no state is added that is more steps away from an initial state.
        max_states: the search stops instead of adding more states.
    """

    def __init__(
        self,
        steps: Callable[[Any], Sequence[Step]],
        visitor: Visitor | None = None,
        max_depth: float = math.inf,
        max_states: float = math.inf,
    ) -> None:
        self._steps, self._visitor = steps, visitor or Visitor()
        self.max_depth, self.max_states = max_depth, max_states
        self.states: list[Any] = []
        self.numbers: dict[Any, int] = {}
        self.arrivals: list[tuple[int | None, Any]] = []
        """For each state, its predecessor and the action from there; None and None for an initial state."""
        self.depths: list[int] = []
        self.is_expanded: list[bool] = []
        self.is_full = False
        """Whether a state was left out because of ``max_states``."""

    def run(self, initial: Iterable[Any], order: str) -> None:
        """Visit all states that are reachable from the initial ones, in the order ``"bfs"`` or ``"dfs"``."""
        starts = self.add_initial(initial)
        waiting = deque(starts if order == "bfs" else reversed(starts))
        while waiting:
            if self.is_full or self._visitor.should_stop(len(waiting)):
                return
            if order == "bfs":  # a queue: the nearest state comes first, so every path is a shortest one
                waiting.extend(self.expand(waiting.popleft()))
            else:  # a stack: the newest state comes first, and reversing puts the first step on top
                waiting.extend(reversed(self.expand(waiting.pop())))
        # A state at the depth limit can be expanded after all if other paths have reached all its successors.
        for number, is_expanded in enumerate(self.is_expanded):
            if not is_expanded and not self.is_full:
                self.expand(number)

    def add_initial(self, initial: Iterable[Any]) -> range:
        """Add the initial states, and return their numbers."""
        for state in initial:
            if state in self.numbers:
                self._visitor.on_known_state(self.numbers[state], state)
            elif self._add(state, None, None, depth=0) is None:
                break
        return range(len(self.states))

    def expand(self, number: int) -> list[int]:
        """Take all steps out of a state, and return the numbers of the states to expand next."""
        steps = self._steps(self.states[number])
        depth, is_first_time = self.depths[number] + 1, not self.is_expanded[number]
        is_at_limit = self.depths[number] >= self.max_depth
        if is_at_limit and any(after not in self.numbers for _, after in steps):
            return []
        reached: list[int] = []
        for action, after in steps:
            target = self.numbers.get(after)
            if target is None:
                target = self._add(after, number, action, depth)
                if target is None:
                    return reached
                reached.append(target)
            else:
                self._visitor.on_known_state(target, after)
                if depth < self.depths[target] and self.max_depth < math.inf:
                    # Depth-first search found a shorter path, from which more states lie within the depth limit.
                    self.depths[target], self.arrivals[target] = depth, (number, action)
                    reached.append(target)
            if is_first_time:
                self._visitor.on_step(number, action, target)
        if is_first_time:
            self.is_expanded[number] = True
            self._visitor.on_expanded(number, steps)
        return reached

    def _add(self, state: Any, parent: int | None, action: Any, depth: int) -> int | None:
        """Add a new state and return its number; None if there is no room for it."""
        number = len(self.states)
        if number >= self.max_states:
            self.is_full = True
            return None
        self.states.append(state)
        self.numbers[state] = number
        self.arrivals.append((parent, action))
        self.depths.append(depth)
        self.is_expanded.append(False)
        self._visitor.on_state(number)
        return number

    def path_to(self, number: int) -> Path:
        """Return the path from an initial state to a state, by following the predecessors."""
        backwards = []
        current: int | None = number
        while current is not None:
            parent, action = self.arrivals[current]
            backwards.append(Visit(action, self.states[current]))
            current = parent
        return tuple(reversed(backwards))
