"""Measures a wait in rounds of fairness, as k-liveness does (Claessen & Sörensson, FMCAD 2012).

A *round* is a stretch of a run in which each weakly fair class is taken or disabled. It also has a state without the
goal, and one without each excuse. A strongly fair class must be taken in it if the run refuses that class afterwards.
A fair run that violates the promise has infinitely many rounds, and an unfair one has few, however many steps it has.

Rounds are counted backwards, so that each state gets the longest wait that *begins* there. One maximum for the whole
graph would let a long wait that ends hide another that grows.

What a round needs is a set of bits: one for each class, followed by one for the goal and for each excuse.
"""

import heapq
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from everyway.explorer.control import prices
from everyway.explorer.liveness.graph import StateGraph
from everyway.explorer.liveness.reachability import Mask
from everyway.language.fairness import Strength
from everyway.support.components import components_of


class Wait(NamedTuple):
    """A run in which the goal stays owed."""

    rounds: int
    due: int
    """What earlier steps must do to complete another round."""
    state: int
    """The first state."""
    step: int
    """The position of the first step in the graph, unless ``rest`` is None."""
    rest: Wait | None

    def suffixes(self) -> Iterator[Wait]:
        """Yield the run from each of its states on."""
        wait: Wait | None = self
        while wait is not None:
            yield wait
            wait = wait.rest


class Rounds:
    """Counts the rounds among the expanded states of a graph, which has no fair cycle that violates the promise.

    Args:
        graph: the states in which the goal is owed, with all their steps.
        escapes: for the goal and for each excuse, the states in which it is true.
        is_far: the states that only the latest bound has added.
    """

    def __init__(self, graph: StateGraph, escapes: Sequence[Mask], is_far: Mask) -> None:
        states = np.flatnonzero(graph.is_expanded).tolist()
        sources = np.repeat(np.arange(graph.states), np.diff(graph.begins))
        self._component: list[int] = components_of(graph.states, sources, graph.targets).tolist()
        bits = [
            0 if kind.strength is Strength.NONE else 1 << number for number, kind in enumerate(graph.kinds)
        ]
        bits.append(0)  # for NO_CLASS, which is -1
        self._enabled = dict.fromkeys(states, 0)
        self._arrivals: dict[int, list[tuple[int, int, int]]] = {state: [] for state in states}
        """The position, the source and the class of each step into a state."""
        columns = sources.tolist(), graph.targets.tolist(), graph.classes.tolist()
        for step, (source, target, number) in enumerate(zip(*columns, strict=True)):
            self._enabled[source] |= bits[number]
            if target in self._arrivals:
                self._arrivals[target].append((step, source, bits[number]))

        self._all_escapes, self._true_escapes = 0, dict.fromkeys(states, 0)
        for number, is_true in enumerate(escapes, len(graph.kinds)):
            self._all_escapes |= 1 << number
            for state in np.flatnonzero(is_true & graph.is_expanded).tolist():
                self._true_escapes[state] |= 1 << number

        strong = sum(bits[number] for number in np.flatnonzero(graph.strengths(Strength.STRONG)).tolist())
        self._strong = strong & self._interrupted_classes() if strong else 0
        far = sum(bits[number] for number in np.unique(graph.classes[is_far[sources]]).tolist())
        self._recurring = self._strong & far
        """The other strong classes are due only within a cycle, since a fair run may refuse ever new classes."""

    def _interrupted_classes(self) -> int:
        """Return the classes that another step disables. For the others, strong fairness is the same as weak."""
        found = 0
        for target, arrivals in self._arrivals.items():
            for _, source, taken in arrivals:
                found |= self._enabled[source] & ~self._enabled[target] & ~taken
        return found

    def longest_waits(self, spend: Callable[[float], None], *, pools: bool) -> dict[int, Wait]:
        """Return for each state the wait with the most rounds that begins there.

        With ``pools``, waits with equal rounds pool what they have done. That may count too many rounds, but never too
        few, and avoids a search of all subsets of the classes. Otherwise the count is that of a real run.
        """
        enabled, component = self._enabled, self._component
        waits = {  # by state, and by the strong classes that the run refuses before it takes them
            state: {classes & self._strong: Wait(0, classes | self._all_escapes, state, 0, None)}
            for state, classes in enabled.items()
        }
        # SCCs are numbered from the sinks. In this order, only a state on a cycle is visited more than once.
        queue, queued = sorted((component[state], state) for state in waits), set(waits)
        while queue:
            _, state = heapq.heappop(queue)
            queued.remove(state)
            spend(prices.WAIT_ROUND_STEP * (1 + len(self._arrivals[state])) * (1 + len(waits[state])))
            for step, source, taken in self._arrivals[state]:
                strong = self._strong if component[source] == component[state] else self._recurring
                stays_due = (enabled[source] | strong | self._true_escapes[source]) & ~taken
                for refused_later, rest in waits[state].items():
                    refused = (refused_later | enabled[source]) & strong & ~taken
                    rounds, due = rest.rounds, rest.due & stays_due
                    if not due:
                        rounds, due = rounds + 1, enabled[source] | refused | self._all_escapes
                    known = waits[source].get(refused)
                    if known is not None and known.rounds >= rounds:
                        due = due & known.due if pools else due
                        if known.rounds > rounds or due.bit_count() >= known.due.bit_count():
                            continue
                    waits[source][refused] = Wait(rounds, due, source, step, rest)
                    if source not in queued:
                        queued.add(source)
                        heapq.heappush(queue, (component[source], source))
        return {state: max(some.values(), key=lambda wait: wait.rounds) for state, some in waits.items()}
