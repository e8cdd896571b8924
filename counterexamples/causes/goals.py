"""The outcome of an experiment on a run in which something never happens: whether the promise can still be kept.

A goal that is true for a moment does not satisfy ``eventually_always`` or ``always_eventually``. So a state counts as a
goal of a temporal property only if a fair run from there satisfies the whole formula.
"""

from collections import deque
from collections.abc import Callable, Hashable, Sequence
from functools import cache
from typing import Any

from everyway.invariants.machinery.fair_runs import lasso_satisfies
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import stated_formula
from everyway.invariants.machinery.temporal import Until
from everyway.language.action import is_repair
from everyway.language.fairness import fairness_classes
from everyway.language.semantics.runs import Transition
from everyway.language.transition_system import SearchedSystem, TransitionSystem
from everyway.language.world import is_progress
from everyway.support.errors import EverywayError

BREADTH_FIRST_STATES, MAX_GOAL_STATES = 60, 300
"""A search for the goal expands this many states breadth first, and goes on depth first up to the second number."""
MAX_FAIR_STEPS = 300
"""The length at which a fair run is given up, if it has neither ended nor closed a loop."""


class InconclusiveError(EverywayError):
    """An experiment has reached a limit."""


class GoalSearch:
    """Searches for the goal of one promise, by the steps on which the promise may rely.

    ``on_expansion`` is called before the steps of a state are computed, and may raise ``InconclusiveError``.
    """

    def __init__(self, system: TransitionSystem, prop: Property, on_expansion: Callable[[], None]) -> None:
        self._system, self._prop, self._on_expansion = system, prop, on_expansion
        self._reliable_steps = cache(self._find_reliable_steps)
        self.is_goal = cache(self._is_goal)

    def path_from(self, starts: Sequence[Any]) -> tuple[Transition, ...] | None:
        """Return a path from one of some states to the goal; None if there is none.

        The path begins with None and its first state. For a deadlock, a cycle is as good as a final state. Raises
        ``InconclusiveError`` if there are too many states.
        """
        paths: deque[tuple[Transition, ...]] = deque(((None, state),) for state in starts)
        seen, expanded = set(starts), 0
        while paths:
            path = paths.popleft() if expanded < BREADTH_FIRST_STATES else paths.pop()
            if self.is_goal(path[-1][1]):
                return path
            expanded += 1
            if expanded > MAX_GOAL_STATES:
                raise InconclusiveError("the search for the goal has too many states")
            for action, after in self._reliable_steps(path[-1][1]):
                if self._prop.kind is PropertyKind.NO_DEADLOCK and any(after == state for _, state in path):
                    return (*path, (action, after))
                if after not in seen:
                    seen.add(after)
                    paths.append((*path, (action, after)))
        return None

    def _is_goal(self, state: Any) -> bool:
        prop = self._prop
        if prop.judge(state) is not None:
            return False
        if prop.kind is not PropertyKind.TEMPORAL or isinstance(stated_formula(prop), Until):
            return True  # once is enough
        return lasso_satisfies(prop.formula, *self._fair_lasso(state))

    def _fair_lasso(self, state: Any) -> tuple[list[Transition], int]:
        """Return a fair run from a state, and the position at which its loop begins.

        Each step is from the fairness class that has waited longest. The loop is closed only once each class that is
        enabled in it is also taken in it, so it is strongly fair.
        """
        class_of, searched = fairness_classes(self._system), SearchedSystem(self._system)
        run: list[Transition] = [(None, state)]
        visits: dict[Any, list[int]] = {}
        last_enabled: dict[Hashable, int] = {}
        last_taken: dict[Hashable, int] = {}
        for position in range(MAX_FAIR_STEPS):
            state = run[-1][1]
            if searched.is_pruned(state) or not self._reliable_steps(state):
                return run, position
            for loop in visits.get(state, ()):
                if all(last_taken.get(key, -1) >= loop for key, at in last_enabled.items() if at >= loop):
                    return run, loop
            visits.setdefault(state, []).append(position)
            steps = {kind.key: step for step in self._reliable_steps(state) if (kind := class_of(step[0]))}
            last_enabled |= dict.fromkeys(steps, position)
            longest_waiting = min(steps, key=lambda key: last_taken.get(key, -1))
            last_taken[longest_waiting] = position
            run.append(steps[longest_waiting])
        raise InconclusiveError("a fair run is too long")

    def _find_reliable_steps(self, state: Any) -> list[Transition]:
        """Return the steps that make progress and are no faults, sorted by their text and so not by node."""
        self._on_expansion()
        steps = [step for step in self._system.steps(state) if is_progress(state, *step)]
        if self._prop.kind is PropertyKind.TEMPORAL:
            class_of = fairness_classes(self._system)
            steps = [step for step in steps if (found := class_of(step[0])) and found.is_urgent]
        elif not self._prop.repairs:
            steps = [step for step in steps if not is_repair(step[0])]
        return sorted(steps, key=lambda step: str(step[0]))
