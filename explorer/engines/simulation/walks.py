"""Random walks, for state spaces that are too large to enumerate.

A walk depends only on its *key* (``rng.py``), which selects the initial state and each state-changing step. So walks
need not be stored: one that finds a violation is replayed under the Python semantics. They are also the same on every
machine and engine, and for any number of walks. A walk that terminates is judged as a complete run (``run_ends.py``).

This module runs walks one at a time. ``table_walks.py`` runs many at once.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from attrs import frozen

from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.control.time_limit import NOT_REPLAYED, ProgressCallback, SearchAborted
from everyway.explorer.engines.bounded_search import BoundedSearch
from everyway.explorer.engines.disagreement import disagreement
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import is_fault
from everyway.language.fairness import fairness_classes
from everyway.language.transition_system import SearchedSystem, TransitionSystem, fault_budgets
from everyway.language.world import is_progress
from everyway.support.naming import counted

from .rng import choose_step, key_stream, random_index, step_kind
from .run_ends import MonitoredProperty, end_conditions, per_state_properties

MAX_DISTINCT_STATES = 4_000_000
"""Distinct states are counted up to about this number, to limit the memory of the set."""


@frozen(order=True)
class WalkPosition:
    """The point of a walk at which a violation or witness was found. Ordered so that the shortest sorts first."""

    length: int
    """The number of steps from the initial state."""
    walk: int
    """The number of the walk."""
    key: int
    """The walk's key."""
    ordinal: int = -1
    """For a violating step: its index among all steps of the previous state. The walk itself may have taken another."""


class Walks(BoundedSearch):
    """Random walks through one system. Call ``run`` once, then read the verdicts and statistics.

    Enabled steps and true premises are counted on every visit to a state. ``ends`` counts the walks that ended with
    only faults enabled, and ``cut`` those that reached the maximum length. ``states`` and ``spent`` count distinct
    states.

    Args:
        system: the transition system.
        properties: the properties to check.
        walks: the number of walks, at least 1.
        steps: the maximum length of a walk, at least 1.
        seed: the random seed, at least 0.
        fault_rate: the probability of choosing a fault when one is enabled.
        max_seconds: the time limit.
        on_progress: progress callback, called several times a second with the number of remaining walks.
    """

    def __init__(
        self,
        system: TransitionSystem,
        properties: Sequence[Property] = (),
        *,
        walks: int,
        steps: int,
        seed: int = 0,
        fault_rate: float,
        max_seconds: float | None = None,
        on_progress: ProgressCallback | None = None,
    ) -> None:
        super().__init__(properties, Limits(max_seconds=max_seconds), on_progress)
        self.system = system
        self.walks, self.steps, self.seed, self.fault_rate = walks, steps, seed, fault_rate
        self.begun = 0
        """The number of walks started."""
        self.done = 0
        """The number of walks that terminated or reached the maximum length."""
        self.taken = 0
        """The total number of steps of all walks."""
        self.found: dict[str, WalkPosition] = {}
        """The shortest violation or witness of each property, by name."""
        self.starts: list[Any] = []
        self._wrong_starts: dict[str, list[bool]] = {}
        """For each refinement property, a mask of the initial states that violate it."""
        self._ends = end_conditions(self.properties, system)
        self._asked = per_state_properties(self.properties, self._ends)
        self._keys = key_stream(seed)
        self._counts_distinct = True

    def _begin_at(self, starts: Iterable[Any]) -> None:
        """Set the initial states, and check refinement properties on them."""
        self.starts = list(dict.fromkeys(starts))
        self.statistics.starts = len(self.starts)
        for prop in self.properties:
            if prop.refines is not None:
                self._wrong_starts[prop.name] = [prop.judge_start(start) is not None for start in self.starts]

    def _finish(self) -> None:
        # The table engine numbers steps in order of discovery. Sort them so that both engines report the same order.
        action_counts = sorted(self.statistics.action_counts.items(), key=lambda item: str(item[0]))
        self.statistics.action_counts = Counter(dict(action_counts))
        self.statistics.spent = Counter(dict(sorted(self.statistics.spent.items())))

    @property
    def distinct(self) -> int | None:
        """The number of distinct states visited, or None if there were too many to count."""
        return self.statistics.states if self._counts_distinct else None

    def _note(self, name: str, position: WalkPosition) -> None:
        if name not in self.found or position < self.found[name]:
            self.found[name] = position

    # Results.

    @property
    def extent(self) -> str:
        """The number and length of the walks as text, e.g. "10,000 random walks of at most 200 steps"."""
        walks = counted(self.done, "random walk")
        under_way = f" and {self.begun - self.done:,} unfinished ones" if self.begun > self.done else ""
        return f"{walks} of at most {counted(self.steps, 'step')}{under_way}"

    @property
    def limit_description(self) -> str:
        """The extent of the simulation, its seed, and the reason if it stopped early, as text."""
        early: dict[str, str] = {
            StopReason.MAX_SECONDS: f"stopped after {self.limits.max_seconds or 0:g} s, at ",
            StopReason.MAX_MEMORY: "stopped at the memory limit, at ",
            StopReason.INTERRUPT: f"interrupted after {self.statistics.seconds:.1f} s, at ",
        }
        rate = f", fault rate {self.fault_rate:g}" if self._has_faults else ""
        place = f": an allocation failed in {self._failed_allocation}" if self._failed_allocation else ""
        return f"{early.get(self.stopped_by, '')}{self.extent}, seed {self.seed}{rate}{place}"

    @property
    def _has_faults(self) -> bool:
        """Whether the system has any fault budget."""
        return any(budget for _, budget in fault_budgets(self.system))

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdicts. Walks can find violations and witnesses; everything else is unknown."""
        return tuple(self._verdict(prop) for prop in self.properties)

    def _verdict(self, prop: Property) -> Verdict:
        is_possible = prop.kind is PropertyKind.POSSIBLE
        if prop.name not in self.found:
            why = f"not {'seen' if is_possible else 'violated'} in {self.extent}"
            if prop.kind in (PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL):
                why = f"not violated by any of {self.extent} that terminated; `everyway check` can decide it"
            return Verdict(prop, Outcome.UNKNOWN, why=why)
        try:
            with self.time_limit.replaying(), self.time_limit:
                path = self.path_to(self.found[prop.name])
        except SearchAborted:
            return Verdict(prop, Outcome.UNKNOWN, why=NOT_REPLAYED)
        if prop.kind is PropertyKind.TEMPORAL:
            from everyway.explorer.liveness.decision import violated

            return violated(prop, path, len(path) - 1, self.system, fairness_classes(self.system))
        last = path[-1]
        evaluated: list[tuple[Any, ...]] = [(last.state,)]
        if prop.kind is PropertyKind.EVERY_STEP:
            evaluated = [(path[-2].state, last.action, last.state)] if len(path) > 1 else []
        violation = prop.judge(*evaluated[0]) if evaluated else prop.judge_start(last.state)
        if (violation is None) is not is_possible:
            raise disagreement(
                prop,
                evaluated,
                f"the tables and the plain semantics do not agree on '{prop.name}' in {last.state}. "
                f"Is its predicate a function of the state alone?",
            )
        outcome = Outcome.HOLDS if is_possible else Outcome.VIOLATED
        trapped = frozenset([last.state] if prop.kind is PropertyKind.RECOVERABLE else [])
        return Verdict(prop, outcome, path, violation, is_shortest=False, trapped=trapped)

    def _taken(self, key: int, step: int, actions: Sequence[Any]) -> int:
        """Return the index of the state-changing action that a walk takes."""
        return choose_step(key, step, [step_kind(action) for action in actions], self.fault_rate)

    def path_to(self, position: WalkPosition) -> Path:
        """Return the path of a walk up to a position, by replaying it under the Python semantics."""
        key = position.key
        state = self.starts[random_index(key, 0, len(self.starts))]
        path = [Visit(None, state)]
        for at in range(1, position.length + 1):
            steps = self._steps_to_replay(state)
            if position.ordinal >= 0 and at == position.length:
                action, state = steps[position.ordinal]
            else:
                moving = [step for step in steps if step[1] != state]
                action, state = moving[self._taken(key, at, [action for action, _ in moving])]
            path.append(Visit(action, state))
        return tuple(path)

    def _steps_to_replay(self, state: Any) -> list[tuple[Any, Any]]:
        """Return the steps of the Python semantics from a state that a walk has visited."""
        return list(self.system.steps(state))


class ReferenceWalks(Walks):
    """Runs walks one at a time under the Python semantics. Also works for plain transition systems."""

    def __init__(self, system: TransitionSystem, properties: Sequence[Property] = (), **options: Any) -> None:
        super().__init__(system, properties, **options)
        self._seen: set[Any] = set()
        self._searched = SearchedSystem(system)
        self._by_kind = {kind: [p for p in self._asked if p.kind is kind] for kind in PropertyKind}
        self._left: dict[MonitoredProperty, int] = {}
        """The progression state of each temporal property on the current walk."""

    def _search(self) -> None:
        self._begin_at(self.time_limit.each(self._searched.initial))
        while self.starts and self.begun < self.walks:
            key = int(self._keys(1)[0])
            self.begun += 1
            start, length = random_index(key, 0, len(self.starts)), 0
            state = self.starts[start]
            for name, wrong in self._wrong_starts.items():
                if wrong[start]:
                    self._note(name, WalkPosition(0, self.begun - 1, key))
            self._left = {promise: 0 for ends in self._ends for promise in ends.over_time}
            while True:
                if self._must_stop(self.walks - self.done):
                    return
                with self.time_limit:
                    moving = self._visit(state, WalkPosition(length, self.begun - 1, key))
                if not moving:
                    break
                length += 1
                self.taken += 1
                _, state = moving[self._taken(key, length, [action for action, _ in moving])]
            self.done += 1
            self.statistics.depth = max(self.statistics.depth, length)

    def _visit(self, state: Any, here: WalkPosition) -> list[tuple[Any, Any]]:
        """Check the properties at the current state, and return the steps by which the walk may continue."""
        self._judge(state, here)
        true = frozenset(atom for atom in self._by_kind[PropertyKind.ATOM] if atom.judge(state) is None)
        broken = []
        for promise, left in self._left.items():
            self._left[promise], is_kept = promise.progression.step(left, true)
            broken += [] if is_kept else [promise]
        if here.length >= self.steps:
            self.statistics.cut += 1
            return []
        moving, is_end = [], True
        for ordinal, (action, after) in enumerate(self._searched.steps(state)):
            self.statistics.transitions += 1
            self.statistics.count(action)
            for prop in self._by_kind[PropertyKind.EVERY_STEP]:
                if prop.is_premise_met(state, action, after):
                    self.statistics.premises[prop.name] += 1
                    if prop.judge(state, action, after) is not None:
                        self._note(prop.name, WalkPosition(here.length + 1, here.walk, here.key, ordinal))
            if after != state:
                moving.append((action, after))
                is_end = is_end and is_fault(action)
        for ends in self._ends:
            counted = (step for step in moving if not ends.ignores_observers or is_progress(state, *step))
            if not any(ends.forces_progress(action) for action, _ in counted):
                for prop in ends.of_states:
                    if prop.is_premise_met(state) and prop.judge(state) is not None:
                        self._note(prop.name, here)
                for promise in broken:
                    if promise in ends.over_time:
                        self._note(promise.name, here)
        if moving and here.length == 0 and self.fault_rate > 0:
            is_end = False  # a system that is idle from the start, such as a failover, needs a fault
        self.statistics.ends += is_end
        return [] if is_end else moving

    def _judge(self, state: Any, here: WalkPosition) -> None:
        if self._counts_distinct and state not in self._seen:
            self._counts_distinct = len(self._seen) < MAX_DISTINCT_STATES
            self._seen.add(state)
            self.statistics.states = len(self._seen)
            self.statistics.spent.update(self._searched.spent(state))
        for prop in [*self._by_kind[PropertyKind.ALWAYS], *self._by_kind[PropertyKind.NEVER]]:
            is_met = prop.is_premise_met(state)
            self.statistics.premises[prop.name] += (
                is_met  # a count of 0 records that the premise was evaluated
            )
            if is_met and prop.judge(state) is not None:
                self._note(prop.name, here)
        for prop in self._by_kind[PropertyKind.POSSIBLE]:
            if prop.judge(state) is None:
                self._note(prop.name, here)
