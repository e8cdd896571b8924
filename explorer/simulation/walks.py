"""Random walks: for spaces too big to cover, many runs through the system, one enabled step after the other.

A walk is a function of its *key* and nothing else (``dice.py``): the key chooses the start, and at the n-th state which
of the steps that change something is taken. So nothing of a walk needs to be kept while it runs, and one that ends
badly is walked again under the plain semantics; and walks are the same on every machine, with any engine, and however
many of them there are. Where one comes to rest it is a whole run, and judged as such (``run_ends.py``).

Here they are walked one after the other, under the plain semantics; ``tables/walks.py`` does many at once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from attrs import frozen

from everyway.explorer.limits import Limits
from everyway.explorer.reference import Exploration, starts_of
from everyway.explorer.searching import BoundedSearch
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit
from everyway.invariants.property import Property, PropertyKind
from everyway.language.errors import EverywayError, UsageError
from everyway.language.fairness import fairness_classes
from everyway.language.faults import Faults
from everyway.language.system import System

from .rng import choose_step, key_stream, random_index, step_kind
from .run_ends import MonitoredProperty, end_conditions, per_state_properties

MAX_DISTINCT_STATES = 4_000_000
"""States are told from each other up to about so many; beyond that the set costs more memory than it tells."""


@frozen(order=True)
class WalkPosition:
    """Where a property was seen violated, or witnessed; the least one is kept."""

    length: int
    """How many steps led there."""
    walk: int
    """The number of the walk."""
    key: int
    """The walk's key."""
    ordinal: int = -1
    """For a step, which of all steps of the state before; it need not be the one that the walk took."""


class Walks(BoundedSearch):
    """Some random walks through one system: run them once, then read their verdicts and statistics.

    Steps, and how often premises were true, are counted in every state that a walk visits, as often as it is visited:
    each step that could be taken there. ``ends`` and ``cut`` are walks: those after which nothing but faults could
    happen, and those of ``steps`` steps. ``states`` and ``spent`` are of distinct states.

    Args:
        system: what is walked through.
        properties: what to look for on the way.
        walks: how many walks, 1 or more.
        steps: the most steps of a walk, 1 or more.
        seed: what the walks are drawn from, 0 or more.
        fault_rate: how likely a step is a fault where one could happen, from 0 to 1.
        max_seconds: when to stop although walks are left.
        on_progress: is called several times a second, for progress, with the number of walks still to be done.
    """

    def __init__(
        self,
        system: Any,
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
        """How many walks have set out."""
        self.done = 0
        """How many have ended, or are as long as a walk may be."""
        self.taken = 0
        """How many steps all walks took together."""
        self.found: dict[str, WalkPosition] = {}
        """By the names of the properties."""
        self.starts: list[Any] = []
        self._wrong_starts: dict[str, list[bool]] = {}
        """For each property that says something of the start, which of the starts break it."""
        self._ends = end_conditions(self.properties, system)
        self._asked = per_state_properties(self.properties, self._ends)
        self._keys = key_stream(seed)
        self._counts_distinct = True

    def _begin_at(self, starts: Iterable[Any]) -> None:
        """Take the states at which walks may begin."""
        self.starts = list(dict.fromkeys(starts))
        self.statistics.starts = len(self.starts)
        for prop in self.properties:
            if prop.refines is not None:
                self._wrong_starts[prop.name] = [prop.judge_start(start) is not None for start in self.starts]

    def _finish(self) -> None:
        # Tables number steps in the order in which batches came across them, which says nothing.
        action_counts = sorted(self.statistics.action_counts.items(), key=lambda item: str(item[0]))
        self.statistics.action_counts = Counter(dict(action_counts))
        self.statistics.spent = Counter(dict(sorted(self.statistics.spent.items())))

    @property
    def distinct(self) -> int | None:
        """How many distinct states were visited; None if they were too many to tell."""
        return self.statistics.states if self._counts_distinct else None

    def _note(self, name: str, sighting: WalkPosition) -> None:
        if name not in self.found or sighting < self.found[name]:
            self.found[name] = sighting

    # Results.

    @property
    def extent(self) -> str:
        """How much was walked, e.g. "10,000 random walks of at most 200 steps"."""
        walks = "1 random walk" if self.done == 1 else f"{self.done:,} random walks"
        under_way = f" and {self.begun - self.done:,} unfinished ones" if self.begun > self.done else ""
        return f"{walks} of at most {self.steps:,} step{'' if self.steps == 1 else 's'}{under_way}"

    @property
    def limit_description(self) -> str:
        """What kept the walks from saying more, in words."""
        early: dict[str, str] = {
            StopReason.MAX_SECONDS: f"stopped after {self.limits.max_seconds or 0:g} s, at ",
            StopReason.INTERRUPT: f"interrupted after {self.statistics.seconds:.1f} s, at ",
        }
        rate = f", fault rate {self.fault_rate:g}" if self._has_faults else ""
        return f"{early.get(self.stopped_by, '')}{self.extent}, seed {self.seed}{rate}"

    @property
    def _has_faults(self) -> bool:
        """Whether the rate of faults may matter."""
        faults = getattr(self.system, "faults", None)
        return isinstance(faults, Faults) and any(budget for _, budget in faults)

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return what is known about each property: that it is violated, that it is possible, or nothing."""
        return tuple(self._verdict(prop) for prop in self.properties)

    def _verdict(self, prop: Property) -> Verdict:
        is_possible = prop.kind is PropertyKind.POSSIBLE
        if prop.name not in self.found:
            why = f"not {'seen' if is_possible else 'violated'} in {self.extent}"
            if prop.kind in (PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL):
                why = f"not violated by any of {self.extent} that came to rest; a check can tell more"
            return Verdict(prop, Outcome.UNKNOWN, why=why)
        path = self.path_to(self.found[prop.name])
        if prop.kind is PropertyKind.TEMPORAL:
            from everyway.explorer.liveness.decision import violated

            return violated(prop, path, len(path) - 1, self.system, fairness_classes(self.system))
        last = path[-1]
        if prop.kind is not PropertyKind.EVERY_STEP:
            violation = prop.judge(last.state)
        elif len(path) == 1:
            violation = prop.judge_start(last.state)
        else:
            violation = prop.judge(path[-2].state, last.action, last.state)
        if (violation is None) is not is_possible:
            raise EverywayError(
                f"internal error: the tables and the plain semantics do not agree on '{prop.name}' in {last.state}. "
                f"Is its predicate a function of the state alone?"
            )
        outcome = Outcome.HOLDS if is_possible else Outcome.VIOLATED
        trapped = frozenset([last.state] if prop.kind is PropertyKind.RECOVERABLE else [])
        return Verdict(prop, outcome, path, violation, is_shortest=False, trapped=trapped)

    def _taken(self, key: int, step: int, actions: Sequence[Any]) -> int:
        """Return which of the steps that change something a walk takes."""
        return choose_step(key, step, [step_kind(action) for action in actions], self.fault_rate)

    def path_to(self, sighting: WalkPosition) -> Path:
        """Return the way that a walk took, walked again under the plain semantics."""
        key = sighting.key
        state = self.starts[random_index(key, 0, len(self.starts))]
        path = [Visit(None, state)]
        for at in range(1, sighting.length + 1):
            steps = list(self.system.steps(state))
            if sighting.ordinal >= 0 and at == sighting.length:
                action, state = steps[sighting.ordinal]
            else:
                moving = [step for step in steps if step[1] != state]
                action, state = moving[self._taken(key, at, [action for action, _ in moving])]
            path.append(Visit(action, state))
        return tuple(path)


class ReferenceWalks(Walks):
    """The same walks under the plain semantics, one after the other; also through plain transition systems."""

    def __init__(self, system: Any, properties: Sequence[Property] = (), **options: Any) -> None:
        super().__init__(system, properties, **options)
        self._seen: set[Any] = set()
        self._spent: Callable[[Any], Iterable[str]] = getattr(system, "spent", lambda _: ())
        self._by_kind = {kind: [p for p in self._asked if p.kind is kind] for kind in PropertyKind}
        self._left: dict[MonitoredProperty, int] = {}
        """What is left of each promise over time on the walk."""
        self._steps = Exploration(system)._steps
        """The steps of a state, and complaints if they are none."""

    def _search(self) -> None:
        self._begin_at(starts_of(self.system, self.time_limit))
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
        """Look at where a walk is; return the steps by which it may go on."""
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
        for ordinal, (action, after) in enumerate(self._steps(state)):
            self.statistics.transitions += 1
            self.statistics.count(action)
            for prop in self._by_kind[PropertyKind.EVERY_STEP]:
                if prop.is_premise_met(state, action, after):
                    self.statistics.premises[prop.name] += 1
                    if prop.judge(state, action, after) is not None:
                        self._note(prop.name, WalkPosition(here.length + 1, here.walk, here.key, ordinal))
            if after != state:
                moving.append((action, after))
                is_end = is_end and getattr(action, "is_fault", False)
        for ends in self._ends:
            if not any(ends.forces_progress(action) for action, _ in moving):
                for prop in ends.of_states:
                    if prop.is_premise_met(state) and prop.judge(state) is not None:
                        self._note(prop.name, here)
                for promise in broken:
                    if promise in ends.over_time:
                        self._note(promise.name, here)
        self.statistics.ends += is_end
        return [] if is_end else moving

    def _judge(self, state: Any, here: WalkPosition) -> None:
        if self._counts_distinct and state not in self._seen:
            self._counts_distinct = len(self._seen) < MAX_DISTINCT_STATES
            self._seen.add(state)
            self.statistics.states = len(self._seen)
            self.statistics.spent.update(self._spent(state))
        for prop in [*self._by_kind[PropertyKind.ALWAYS], *self._by_kind[PropertyKind.NEVER]]:
            is_met = prop.is_premise_met(state)
            self.statistics.premises[prop.name] += is_met  # 0 is told as well: it was asked, and never true
            if is_met and prop.judge(state) is not None:
                self._note(prop.name, here)
        for prop in self._by_kind[PropertyKind.POSSIBLE]:
            if prop.judge(state) is None:
                self._note(prop.name, here)


def walk(
    system: Any,
    properties: Sequence[Property] = (),
    *,
    engine: str = "auto",
    **options: Any,
) -> Walks:
    """Walk through a system on an engine, as ``explore`` searches it; the options are those of ``Walks``.

    Raises:
        UsageError: for a number of walks or of steps, or a rate of faults, that makes no sense.
        ModelError: if the model breaks a rule of the language.
    """
    for name, least in (("walks", 1), ("steps", 1), ("seed", 0)):
        number = options.get(name, least)
        if not isinstance(number, int) or isinstance(number, bool) or number < least:
            raise UsageError(f"{name} must be a whole number, {least} or more, not {number}.")
    rate = options["fault_rate"]
    if not isinstance(rate, (int, float)) or isinstance(rate, bool) or not 0 <= rate <= 1:
        raise UsageError(f"fault_rate must be a number from 0 to 1, not {rate}.")
    if not isinstance(system, System) or engine == "reference":
        return ReferenceWalks(system, properties, **options).run()
    from everyway.explorer.tables.walks import TableWalks

    return TableWalks(system, properties, **options).run()
