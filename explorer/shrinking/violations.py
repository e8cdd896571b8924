"""Decides whether a run violates a property, on the reference semantics."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from typing import Any

from everyway.explorer.verdict import Visit
from everyway.invariants.machinery.fair_runs import Enabled, Letter, closes_loop, lasso_satisfies, unfairness
from everyway.invariants.machinery.property import Broken, Property, PropertyKind
from everyway.invariants.machinery.state_constraint import unless_at_a_bound
from everyway.invariants.machinery.temporal import Formula
from everyway.language.action import is_fault, is_repair
from everyway.language.boundary import boundary_of
from everyway.language.fairness import fairness_classes
from everyway.language.semantics.runs import starved_timer
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World, is_progress

SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)
"""The kinds of properties that a single state or step violates."""

MAX_TRAP_STATES = 1_000
"""How many states are expanded in all to prove that states are trapped. After that, none counts as trapped."""


def explain_violation(prop: Property, path: Sequence[Visit]) -> Broken | None:
    """Return why the last state or step of a path violates a predicate; None if it does not."""
    last = path[-1]
    if prop.kind is not PropertyKind.EVERY_STEP:
        arguments: tuple[Any, ...] = (last.state,)
    elif len(path) == 1:
        return prop.judge_start(last.state)
    else:
        arguments = path[-2].state, last.action, last.state
    return prop.judge(*arguments) if prop.is_premise_met(*arguments) else None


def is_broken_by(prop: Property, before: Any, action: Any, after: Any) -> bool:
    """Return whether a step violates a step property."""
    if prop.kind is not PropertyKind.EVERY_STEP:
        return False
    step = (before, action, after)
    return prop.is_premise_met(*step) and prop.judge(*step) is not None


class _RunIndex:
    """A growing run, with the positions at which a loop to each of its states may begin."""

    def __init__(self) -> None:
        self.run: list[tuple[Any, Any]] = []
        self._positions: defaultdict[Hashable, list[int]] = defaultdict(list)

    def extend_to(self, path: Sequence[Visit]) -> list[int]:
        """Add the new steps of a path, and return these positions for its last state, including its own."""
        for visit in path[len(self.run) :]:
            self._positions[self._key(visit.state)].append(len(self.run))
            self.run.append((visit.action, visit.state))
        return self._positions[self._key(path[-1].state)]

    @staticmethod
    def _key(state: Hashable) -> Hashable:
        # A loop may add messages to a node that is down; see ``closes_loop``.
        return state.states if isinstance(state, World) and not all(state.up) else state


class ViolationTest:
    """Tests runs of one system against one property. When in doubt, a run does not violate it."""

    def __init__(self, system: TransitionSystem, prop: Property) -> None:
        self._system, self._property = system, prop
        self._boundary = boundary_of(system)
        self._by_state: dict[Any, bool] = {}
        self._goes_on: dict[Any, bool] = {}
        self._letters: dict[Any, Letter] = {}
        self._enabled: dict[Any, Enabled] = {}
        self._trapped: set[Any] = set()
        self._expansions_left = MAX_TRAP_STATES

    @cached_property
    def _formula(self) -> Formula:
        return unless_at_a_bound(self._property.formula, self._system)

    @property
    def expansions(self) -> int:
        """How many states it has expanded."""
        return len(self._goes_on) + len(self._enabled) + MAX_TRAP_STATES - self._expansions_left

    def is_within_boundary(self, state: Any) -> bool:
        """Return whether a search may take steps from a state."""
        return self._boundary is None or self._boundary(state)

    def is_violated(self, path: Sequence[Visit]) -> bool:
        """Return whether a path ends in a violation."""
        if self._property.kind is PropertyKind.TEMPORAL:
            return self.find_loop(path) is not None
        if self._property.kind is PropertyKind.EVERY_STEP:
            return explain_violation(self._property, path) is not None
        state = path[-1].state
        if state not in self._by_state:
            self._by_state[state] = explain_violation(self._property, path) is not None and self._lasts(state)
        return self._by_state[state]

    def becomes_violated(self, paths: Iterable[Sequence[Visit]]) -> bool:
        """Return whether one of some paths ends in a violation. Each path extends the previous one."""
        if self._property.kind is not PropertyKind.TEMPORAL:
            return any(map(self.is_violated, paths))
        index = _RunIndex()
        return any(self._find_loop(index, path) is not None for path in paths)

    def find_loop(self, path: Sequence[Visit]) -> int | None:
        """Return where a fair loop begins that violates a temporal property: the last position if the run ends."""
        return self._find_loop(_RunIndex(), path)

    def _find_loop(self, index: _RunIndex, path: Sequence[Visit]) -> int | None:
        system, run = self._system, index.run
        starts = index.extend_to(path)
        if self._must_go_on(path[-1].state):  # this saves evaluating the formula on the whole run
            starts = starts[:-1]
        for loop in reversed(starts):
            if (
                closes_loop(system, self._property, run, loop)
                and not lasso_satisfies(self._formula, run, loop, self._letters)
                and not unfairness(system, run, loop, fairness_classes(system), self._enabled)
                and starved_timer(system, run[loop + 1 :]) is None
            ):
                return loop
        return None

    def _must_go_on(self, state: Any) -> bool:
        """Return whether a state is within the boundary, and no fair run ends there."""
        if state not in self._goes_on:
            self._goes_on[state] = self.is_within_boundary(state) and bool(
                unfairness(self._system, [(None, state)], 0, fairness_classes(self._system))
            )
        return self._goes_on[state]

    def ordinary_steps(self, state: Any) -> Iterator[Visit]:
        """Yield the steps that change something and that a property may rely on: no faults."""
        for action, after in self._system.steps(state) if self.is_within_boundary(state) else ():
            is_excluded = is_repair(action) and not self._property.repairs
            if after != state and not is_fault(action) and not is_excluded:
                yield Visit(action, after)

    def _lasts(self, state: Any) -> bool:
        """Return whether a state in which the predicate is false is a deadlock or a trap, if it has to be one."""
        if self._property.kind is PropertyKind.NO_DEADLOCK:
            steps = self.ordinary_steps(state)
            return self.is_within_boundary(state) and not any(
                is_progress(state, step.action, step.state) for step in steps
            )
        return self._property.kind is not PropertyKind.RECOVERABLE or self._is_trapped(state)

    def _is_trapped(self, state: Any) -> bool:
        seen, stack = {state}, [state]
        while stack:
            if not self._expansions_left:
                return False
            self._expansions_left -= 1
            for visit in self.ordinary_steps(stack.pop()):
                if visit.state not in seen and visit.state not in self._trapped:
                    if self._property.judge(visit.state) is None:
                        return False
                    seen.add(visit.state)
                    stack.append(visit.state)
        self._trapped |= seen
        return True
