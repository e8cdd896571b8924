"""Lassos: extracts a short counterexample from a fair component, as a stem and a fair accepting loop."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import numpy as np
from attrs import define, frozen

from everyway.language.fairness import Strength

from .cycles import Component
from .graph import NO_CLASS
from .product import Product

MAX_DETOURS = 50
"""Number of steps of a component through which ``lassos_of`` leads a loop. One of each class comes first."""
STAYS = -2
"""Replaces the fairness class where a run that has ended stays in its state."""


@define
class Lasso:
    """An infinite run by state numbers: a stem, followed by a loop."""

    stem: list[int]
    """The states up to the first one of the loop."""
    loop: list[tuple[int, int]]
    """The fairness class and target of each step in the loop; empty if the run ends."""


def lassos_of(component: Component) -> Iterator[Lasso]:
    """Yield a short lasso through a component, then lassos with one detour each, and last one with all detours."""
    shortest = _lasso(component, [])
    yield shortest
    arena, is_member = component.arena, component.is_member
    is_inside = np.repeat(is_member, np.diff(arena.begins)) & is_member[arena.targets]
    steps = np.flatnonzero(is_inside & (arena.classes != NO_CLASS))
    _, first_of_class = np.unique(arena.classes[steps], return_index=True)
    detours = np.concatenate([steps[first_of_class], np.delete(steps, first_of_class)])[:MAX_DETOURS].tolist()
    yield from (lasso for step in detours if (lasso := _lasso(component, [step])) != shortest)
    yield _lasso(component, detours)


def _lasso(component: Component, detours: list[int]) -> Lasso:
    product = component.arena.product
    stem = _stem(product, int(component.arena.places[component.entry]))
    states = product.graph.states
    steps = [(cls, state) for cls, state in _LoopSearch(component).walk(detours) if cls != STAYS]
    return Lasso(_without_repeats([place % states for place in stem]), steps)


def _stem(product: Product, place: int) -> list[int]:
    path = [place]
    while product.parents[path[-1]] >= 0:
        path.append(int(product.parents[path[-1]]))
    return path[::-1]


def _without_repeats(states: list[int]) -> list[int]:
    """Return the states without consecutive repetitions."""
    return [state for k, state in enumerate(states) if k == 0 or state != states[k - 1]]


class _LoopSearch:
    """Finds a fair accepting loop in a component; places are given by their position in the candidate graph."""

    def __init__(self, component: Component) -> None:
        self.arena, self._is_member, self.entry = component.arena, component.is_member, component.entry
        self.product = self.arena.product
        self._arrivals = np.full(len(self.arena), -1, np.int64)
        """The step by which the current search reached each place; all -1 between searches."""
        self._enabled: dict[int, frozenset[int]] = {}

    def walk(self, detours: list[int]) -> list[tuple[int, int]]:
        """Return the steps of a fair accepting loop via some steps, each as fairness class and target state."""
        here = self.entry
        path: list[tuple[int, int]] = []
        for step in detours:
            source = int(np.searchsorted(self.arena.begins, step, side="right")) - 1
            if here != source:
                path += self._shortest(here, Goal(is_met=partial(np.equal, source)))
            here = int(self.arena.targets[step])
            path.append((int(self.arena.classes[step]), here))
        while not path or here != self.entry or self._next_goal(path) is not None:
            goal = self._next_goal(path) or Goal(is_met=lambda positions: positions == self.entry)
            path += self._shortest(here, goal)
            here = path[-1][1]
        return [(cls, int(self.arena.states(position))) for cls, position in path]

    def _next_goal(self, path: list[tuple[int, int]]) -> Goal | None:
        """Return the next goal that makes the loop fair and accepting; None if it is already."""
        automaton, states, places = self.product.automaton, self.product.graph.states, self.arena.places
        met = list(dict.fromkeys([self.entry, *(position for _, position in path)]))
        for one in range(automaton.acceptance_sets):
            accepts = np.array([one in state.accepting for state in automaton.states], np.bool_)
            if not accepts[places[met] // states].any():
                return Goal(is_met=lambda positions: accepts[places[positions] // states])  # noqa: B023  called before the next iteration
        taken = {cls for cls, _ in path}
        for cls in sorted(frozenset().union(*map(self._enabled_at, met)) - taken):
            strength = self.product.graph.kinds[cls].strength
            if strength is Strength.STRONG:
                return Goal(taking=cls)
            if strength is Strength.WEAK and all(cls in self._enabled_at(position) for position in met):
                return Goal(is_met=lambda positions: ~self._enable(positions, cls), taking=cls)  # noqa: B023
        return None

    def _enabled_at(self, position: int) -> frozenset[int]:
        """Return the fairness classes enabled at a place."""
        if position not in self._enabled:
            graph = self.product.graph
            state = int(self.arena.states(position))
            classes = graph.classes[graph.begins[state] : graph.begins[state + 1]]
            self._enabled[position] = frozenset(classes.tolist()) - {NO_CLASS}
        return self._enabled[position]

    def _enable(self, positions: Any, cls: int) -> Any:
        """Return whether a fairness class is enabled at each of some places."""
        graph = self.product.graph
        steps, origins = graph.steps_of(self.arena.states(positions))
        is_enabling = np.zeros(len(positions), np.bool_)
        is_enabling[origins[graph.classes[steps] == cls]] = True
        return is_enabling

    def _shortest(self, start: int, goal: Goal) -> list[tuple[int, int]]:
        """Return a shortest path of at least one step to a goal, by breadth-first search."""
        begins, targets, arrivals = self.arena.begins, self.arena.targets, self._arrivals
        frontier = np.array([start])
        met: list[Any] = []
        while len(frontier):
            counts = begins[frontier + 1] - begins[frontier]
            ends = np.cumsum(counts)
            steps = np.arange(int(ends[-1])) + np.repeat(begins[frontier] - (ends - counts), counts)
            steps = steps[self._is_member[targets[steps]]]
            reached = targets[steps]
            hits = self.arena.classes[steps] == goal.taking
            if goal.is_met is not None:
                hits |= goal.is_met(reached)
            if hits.any():
                path = self._path_ending_with(start, int(steps[np.argmax(hits)]))
                arrivals[np.concatenate([frontier, *met])] = -1
                return path
            is_new = (arrivals[reached] < 0) & (reached != start)
            steps, reached = steps[is_new], reached[is_new]
            # NumPy keeps the last assignment, so reverse the order to keep the first step to each place.
            arrivals[reached[::-1]] = steps[::-1]
            met.append(reached)
            frontier = reached[arrivals[reached] == steps]
        raise AssertionError("every place of a strongly connected component is reachable")

    def _path_ending_with(self, start: int, step: int) -> list[tuple[int, int]]:
        """Return the path from ``start`` whose last step is ``step``, as classes and positions."""
        path: list[tuple[int, int]] = []
        while True:
            source = int(np.searchsorted(self.arena.begins, step, side="right")) - 1
            target = int(self.arena.targets[step])
            cls = int(self.arena.classes[step])
            # In a reduced graph a real step may lead to the same state, and fairness may require it.
            stays = cls == NO_CLASS and self.arena.states(source) == self.arena.states(target)
            path.append((STAYS if stays else cls, target))
            if source == start:
                return path[::-1]
            step = int(self._arrivals[source])


@frozen(eq=False)
class Goal:
    """The goal of a path search: one of some places, or a step of a fairness class."""

    is_met: Callable[[Any], Any] | None = None
    """Returns whether each position is a goal; None if only steps count."""
    taking: int = STAYS - 1
    """The fairness class; by default a number that no class has."""
