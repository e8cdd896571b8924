"""The state graph: the target and fairness class of every explored step."""

from collections.abc import Callable, Hashable
from typing import Any

import numpy as np
from attrs import define, field

from everyway.language.fairness import FairnessClass, Strength

NO_CLASS = -1
BLOCK_SIZE = 1 << 13
"""Number of states or places processed per block."""
MAX_INT16_CLASSES = 1 << 15
"""Up to this many fairness classes, class numbers are stored as int16."""


@define(eq=False)
class StateGraph:
    """The explored states and the steps between them, in compressed sparse row format.

    Steps that change nothing are left out, unless they only withhold a copy. A state that was not expanded has no
    steps here, but may have some in the system.
    """

    begins: Any
    """The index of each state's first step, and the number of steps at the end (int64)."""
    targets: Any
    """The target of each step (int32)."""
    classes: Any
    """The fairness class of each step, or ``NO_CLASS`` (int16 or int32)."""
    kinds: list[FairnessClass]
    """The fairness classes."""
    is_expanded: Any
    """Whether each state's steps are known."""
    starts: Any
    """The numbers of the initial states."""

    @property
    def states(self) -> int:
        """The number of states."""
        return len(self.is_expanded)

    def strengths(self, strength: Strength) -> Any:
        """Return whether each fairness class has this strength."""
        return np.array([kind.strength is strength for kind in self.kinds], np.bool_)

    def may_rest(self) -> Any:
        """Return whether a run may end in each state: it was expanded, and no urgent class is enabled."""
        urges = np.array([kind.is_urgent for kind in self.kinds] + [False], np.bool_)
        rests: Any = self.is_expanded.copy()
        for first in range(0, self.states, BLOCK_SIZE):
            begins = self.begins[first : first + BLOCK_SIZE + 1]
            # NO_CLASS is -1 and selects the last entry, False.
            urging = urges[self.classes[begins[0] : begins[-1]]]
            sums = np.concatenate([[0], np.cumsum(urging)])[begins - begins[0]]
            rests[first : first + BLOCK_SIZE] &= sums[1:] == sums[:-1]
        return rests

    def steps_of(self, states: Any) -> tuple[Any, Any]:
        """Return the indices of all steps of some states, and for each the position of its source in ``states``."""
        counts = self.begins[states + 1] - self.begins[states]
        ends = np.cumsum(counts)
        positions = np.repeat(np.arange(len(states)), counts)
        steps = (
            np.arange(int(ends[-1]) if len(ends) else 0)
            - (ends - counts)[positions]
            + self.begins[states][positions]
        )
        return steps, positions


@define(eq=False)
class GraphBuilder:
    """Builds a graph from batches of states, added in the order of their numbers."""

    class_of: Callable[[Any], FairnessClass | None]
    """Returns the fairness class of an action."""
    _numbers: dict[Hashable, int] = field(factory=dict)
    _kinds: list[FairnessClass] = field(factory=list)
    _counts: list[Any] = field(factory=list)
    _targets: list[Any] = field(factory=list)
    _classes: list[Any] = field(factory=list)

    def number_of(self, action: Any) -> int:
        """Return the number of an action's fairness class, or ``NO_CLASS``."""
        kind = self.class_of(action)
        if kind is None:
            return NO_CLASS
        number = self._numbers.setdefault(kind.key, len(self._numbers))
        if number == len(self._kinds):
            self._kinds.append(kind)
        return number

    def add(self, counts: Any, targets: Any, classes: Any) -> None:
        """Add the steps of the next states: the number of steps per state, and the target and class of each step."""
        self._counts.append(np.asarray(counts, np.int64))
        self._targets.append(np.asarray(targets, np.int32))
        self._classes.append(
            np.asarray(classes, np.int16 if len(self._kinds) < MAX_INT16_CLASSES else np.int32)
        )

    def graph(self, is_expanded: Any, starts: Any) -> StateGraph:
        """Return the graph; the builder is empty afterwards."""
        counts = np.concatenate([np.zeros(1, np.int64), *self._counts])
        targets = np.concatenate([np.zeros(0, np.int32), *self._targets])
        self._targets.clear()
        classes = np.concatenate([np.zeros(0, np.int16), *self._classes])
        self._classes.clear()
        return StateGraph(
            np.cumsum(counts),
            targets,
            classes,
            self._kinds,
            np.asarray(is_expanded, np.bool_),
            np.asarray(starts, np.int64),
        )
