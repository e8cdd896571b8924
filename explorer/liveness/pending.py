"""The states of a pruned search in which a progress promise still waits for its goal."""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Any, Protocol

import numpy as np
from attrs import evolve, frozen

from everyway.explorer.verdict import Path, as_path
from everyway.invariants.machinery.fair_runs import premises_of
from everyway.invariants.machinery.property import Predicate, Property, PropertyKind
from everyway.invariants.machinery.state_constraint import judged_at_boundary, without_boundary
from everyway.invariants.machinery.temporal import Atom, Both, Constant, Either, Formula, Release, Until
from everyway.language.action import Kind
from everyway.language.semantics.runs import Transition, follow
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

from .reachability import UNREACHED, Mask, Numbers, Reachability, mask_of, trace_back


class StoredGraph(Protocol):
    """What a search with ``has_edges`` offers. Its states are numbered in the order of their discovery."""

    def expanded_numbers(self) -> Any: ...  # noqa: D102
    def edges(self, numbers: Any) -> Any: ...  # noqa: D102
    def marked(self, prop: Property) -> Any: ...  # noqa: D102
    def world(self, number: int) -> Any: ...  # noqa: D102
    def numbers_of(self, states: Any) -> list[int]: ...  # noqa: D102
    def path_to(self, number: int) -> Path: ...  # noqa: D102


@frozen
class Obligation:
    """What a progress promise asks for, and from when. Both formulas are about single states."""

    goal: Formula
    trigger: Formula | None
    """The states from which the goal is owed; None for the initial states."""
    must_last: bool = False
    """Whether the goal must also stay true, as for ``eventually_always``."""
    excuses: tuple[Formula, ...] = ()
    """The goal is not owed on a run on which one of these is true from some point on."""

    @classmethod
    def all_of(cls, prop: Property) -> list[Obligation] | None:
        """Return the obligations of a ``recoverable`` or temporal promise; None if some part has another form."""
        if prop.kind is PropertyKind.RECOVERABLE:
            premise = next((Atom(atom) for atom in premises_of(prop)), Constant(True))
            unbounded = judged_at_boundary(prop)
            return [cls(Atom(prop if unbounded is None else unbounded), premise)]
        return cls._split(without_boundary(prop).formula)

    @classmethod
    def _split(cls, formula: Formula) -> list[Obligation] | None:
        if not _has_goal(formula):
            return []
        if not isinstance(formula, Both | Either):
            return None if (single := cls._single(formula)) is None else [single]
        left, right = cls._split(formula.left), cls._split(formula.right)
        if left is None or right is None:
            return None
        if isinstance(formula, Both):
            return left + right
        if not _has_only_goals(formula):
            return None  # one side may have failed within the boundary, so that the other is owed
        for side, other in ((formula.left, right), (formula.right, left)):
            if excuses := _lasting_alternatives(side):
                return [evolve(one, excuses=(*one.excuses, *excuses)) for one in other]
        return None

    @classmethod
    def _single(cls, formula: Formula) -> Obligation | None:
        match formula:
            case Until(Constant(True), Release(Constant(False), goal)) if _is_about_states(goal):
                return cls(goal, Constant(True), must_last=True)
            case Until(before, goal) if _is_about_states(before) and _is_about_states(goal):
                return cls(goal, None)
            case Release(Constant(False), Until(Constant(True), goal)) if _is_about_states(goal):
                return cls(goal, Constant(True))
            case Release(Constant(False), Either(Atom() as excuse, Until(Constant(True), goal))):
                trigger = evolve(excuse, is_negated=not excuse.is_negated)
                return cls(goal, trigger) if _is_about_states(goal) else None
        return None

    @property
    def predicate(self) -> Predicate:
        """The goal as a predicate: the user's own if there is one, because reports quote its source."""
        is_plain = isinstance(self.goal, Atom) and not self.goal.is_negated
        return next(self.goal.atoms()).predicate if is_plain else self.is_met

    def is_met(self, state: Any) -> bool:
        """Return whether the goal is true in a state. Beyond the boundary it may be undefined, and is then false."""
        try:
            return bool(_truth(self.goal, lambda atom: np.bool_(atom.judge(state) is None)))
        except ModelError:
            return False

    def owed_from(self, states: Sequence[Any]) -> int:
        """Return the position in a run from which the goal stays owed, without an excuse; at most the last one."""
        endings = self.excuses if self.must_last else (self.goal, *self.excuses)
        position = len(states) - 1
        for earlier in reversed(range(len(states))):
            if any(Obligation(ending, None).is_met(states[earlier]) for ending in endings):
                break
            if self.trigger is None or Obligation(self.trigger, None).is_met(states[earlier]):
                position = earlier
        return position


def _has_goal(formula: Formula) -> bool:
    return isinstance(formula, Until) or any(map(_has_goal, formula.parts()))


def _has_only_goals(formula: Formula) -> bool:
    if isinstance(formula, Both | Either):
        return all(map(_has_only_goals, formula.parts()))
    return formula.left == Constant(True) if isinstance(formula, Until) else _has_goal(formula)


def _lasting_alternatives(formula: Formula) -> list[Formula]:
    """For "eventually always a, or eventually always b, ...", return a, b, ...; otherwise nothing."""
    match formula:
        case Until(Constant(True), Release(Constant(False), goal)) if _is_about_states(goal):
            return [goal]
        case Either(left, right):
            first, second = _lasting_alternatives(left), _lasting_alternatives(right)
            return first + second if first and second else []
    return []


def _is_about_states(formula: Formula) -> bool:
    return not isinstance(formula, Until | Release) and all(map(_is_about_states, formula.parts()))


def _truth(formula: Formula, truth_of: Any) -> Any:
    """Evaluate a formula about states, given the truth of each atom as a NumPy Boolean or an array of them."""
    match formula:
        case Atom(atom, is_negated):
            return truth_of(atom) ^ is_negated
        case Both(left, right):
            return _truth(left, truth_of) & _truth(right, truth_of)
        case Either(left, right):
            return _truth(left, truth_of) | _truth(right, truth_of)
    return np.bool_(formula == Constant(True))


class StuckStates:
    """The pending states from which no way to the goal is known yet."""

    def __init__(self, is_pending: Mask, is_goal: Mask, backwards: Reachability) -> None:
        self._backwards = backwards
        self._reaches_goal = backwards.closure(is_goal)
        self.numbers: list[int] = np.flatnonzero(is_pending & ~self._reaches_goal).tolist()
        """Those that reach no goal within the boundary, in the order of the search."""

    def is_open(self, number: int) -> bool:
        """Return whether no way from a state to the goal is known."""
        return not self._reaches_goal[number]

    def resolve(self, number: int) -> None:
        """Record that a state reaches the goal, and so every state that leads to it does."""
        self._backwards.mark_from(number, self._reaches_goal)


class PendingStates:
    """The states of a complete search in which a goal is owed and not met.

    Args:
        graph: the search.
        starts: the number of its initial states.
        obligation: what the promise asks for.
        is_temporal: whether the goal stays owed along a run. ``recoverable`` asks for it only where its premise holds.
        is_within: a narrower boundary, if the search is to be treated as if it had had that one.
    """

    def __init__(
        self,
        graph: StoredGraph,
        starts: int,
        obligation: Obligation,
        *,
        is_temporal: bool,
        is_within: Callable[[Any], bool] | None = None,
    ) -> None:
        self._graph, self._is_temporal = graph, is_temporal
        self._is_goal: Mask = _truth(obligation.goal, self._marked)
        self._is_seed = np.arange(len(self._is_goal)) < starts
        if obligation.trigger is not None:
            self._is_seed[:] = _truth(obligation.trigger, self._marked)
        expanded = np.asarray(graph.expanded_numbers(), np.int64)
        if is_within is not None:
            expanded, is_reached = self._narrowed(starts, expanded, is_within)
            self._is_seed &= is_reached
        self._is_inside = np.isin(np.arange(len(self._is_goal)), expanded)
        # A goal that must last is still owed where a run leaves the boundary.
        self._is_seed &= ~self._is_goal | (obligation.must_last & ~self._is_inside)
        blocks = [np.array(block, np.int64) for block in graph.edges(expanded[~self._is_goal[expanded]])]
        self._sources, self._targets, is_fault, is_repair = np.concatenate(
            [np.zeros((4, 0), np.int64), *blocks], 1
        )
        self._is_fault, self._is_repair = is_fault > 0, is_repair > 0

    def _narrowed(
        self, starts: int, expanded: Numbers, is_within: Callable[[Any], bool]
    ) -> tuple[Numbers, Mask]:
        """Return the states that a search within a narrower boundary would expand, and those that it would reach."""
        was_expanded = mask_of(expanded, len(self._is_goal))
        is_reached = np.zeros_like(was_expanded)
        inside: list[int] = []
        frontier = np.arange(starts)
        while len(frontier):
            is_reached[frontier] = True
            candidates = frontier[was_expanded[frontier]].tolist()
            level = [number for number in candidates if is_within(self._graph.world(number))]
            inside += level
            is_target = np.zeros_like(is_reached)
            for _, targets, _, _ in self._graph.edges(np.array(level, np.int64)):
                is_target[np.asarray(targets, np.int64)] = True
            frontier = np.flatnonzero(is_target & ~is_reached)
        return np.array(sorted(inside), np.int64), is_reached

    def _marked(self, atom: Property) -> Mask:
        return np.asarray(self._graph.marked(atom), np.bool_)

    @cached_property
    def _arrivals(self) -> Numbers:
        """For each pending state, the pending state before it, or ``SEED``."""
        is_followed = ~self._is_goal[self._targets] & self._is_temporal
        forwards = Reachability(len(self._is_seed), self._sources[is_followed], self._targets[is_followed])
        return forwards.predecessors(self._is_seed)

    def stuck(self, *, repairs: bool) -> StuckStates:
        """Return the pending states within the boundary that reach no goal there without a fault."""
        is_followed = ~self._is_fault & (repairs | ~self._is_repair)
        backwards = Reachability(len(self._is_goal), self._targets[is_followed], self._sources[is_followed])
        return StuckStates((self._arrivals != UNREACHED) & self._is_inside, self._is_goal, backwards)

    def outside(self) -> list[int]:
        """Return the pending states outside the boundary."""
        numbers: list[int] = np.flatnonzero((self._arrivals != UNREACHED) & ~self._is_inside).tolist()
        return numbers

    def run_to(self, number: int, system: TransitionSystem) -> Path | None:
        """Return a run after which the goal is owed in a pending state; None if a reduction has hidden its steps."""
        current, *numbers = trace_back(self._arrivals, number)
        path = list(self._graph.path_to(current))

        def leads_to(step: Transition, wanted: int) -> bool:
            return self._graph.numbers_of([step[1]]) == [wanted]

        def removes_dead_message(step: Transition, wanted: int) -> bool:
            is_new = all(visit.state != step[1] for visit in path)
            return is_new and step[0].kind in (Kind.DELIVERY, Kind.DROP) and leads_to(step, wanted)

        for wanted in numbers:
            while not (steps := follow(system, path[-1].state, [wanted], leads_to)[1:]):
                if not (steps := follow(system, path[-1].state, [current], removes_dead_message)[1:]):
                    return None
                path += as_path(steps)
            path += as_path(steps)
            current = wanted
        return tuple(path)
