"""Chooses the next check of the automatic search.

The ``targets.py`` come first: the cheap ones in the order of their importance, then the others by expected work. Each
gets a narrow beam search, which finds most bugs and decides a small configuration, and then complete checks with
growing work limits. Meanwhile the ``samples.py`` get a small share. When no affordable target is left, they
share the rest with the expensive targets.

A check that hits its limit is repeated, on cached responses of the model. Limits grow geometrically, so that the
repetitions take about half of the work of the last try at most.

The ``reduced_plan.py`` decides safety promises in between, and the tables get what it leaves open.

The choice depends only on the results so far and on counted work.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Literal

from attrs import evolve, frozen

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.implicit import is_implicit
from everyway.language.faults import FAULTS

from .cached_checker import UNLIMITED_WIDTH, CheckResult
from .configurations import Configuration, is_unlimited
from .diagram_policy import DIAGRAM_WIDTH, DiagramPolicy
from .engine_checks import REDUCED_WIDTH
from .evidence import Evidence
from .reduced_plan import ReducedPlan
from .samples import FIRST_CHECK_WORK, FIRST_WIDTH, URGENT, Samples
from .targets import Target, Tier, assumed_targets, beyond, combined, standard_targets
from .work import DEFAULT_WORK, WorkBudget, work_of

CHEAP_WORK = 1.0
"""Targets that are expected to take less are checked in the order of their importance."""
SMALL_WORK = 3.0
"""Targets that are expected to take less are checked before the novelty search starts."""
MIN_LIMIT, MAX_LIMIT, LIMIT_FACTOR = 0.5, 2_000.0, 3
"""The work limit of a complete check lies between these, and is this multiple of its estimate and of the last limit."""
AFFORDABLE_WORK, IMPORTANT_AFFORDABLE_WORK = 8.0, 25.0
"""The largest limit of an affordable target. The second is for the default configuration, on which the verdict depends,
and for a crash with restart, which is behind most bugs that need a fault. They grow with a budget."""
MIN_BEYOND_WORK, MAX_BEYOND_WORK = 0.3, 10.0
"""Levels beyond the sampled ones get half as much work as all other checks, within these bounds."""
MIN_SYMMETRY_STATES = 100_000
"""A check that is expected to have this many states uses symmetry. With fewer, testing it costs more than it saves."""
MAX_EXPENSIVE_RUNNING = 2
"""While this many targets are running, no other starts unless it is cheap: their results may offer a better one."""
DIAGRAM_SAVING = 2
"""Diagrams are tried if an explicit check is expected to take this multiple of their work limit."""
SAMPLE_SHARE = 0.2
"""The work of the samples relative to that of the targets, while these are affordable."""
REDUCED_SHARE = 0.7
"""The share of all checks' work up to which the reduced search goes on to larger sizes."""
TIER_WEIGHTS = {Tier.ANY_COMBINATION: 2, Tier.ONE_HIGHER: 2, Tier.FURTHER: 3, Tier.BEYOND: 3}
"""Factors on the expected work in the order of the targets, for those that matter less."""
UNLIMITED_FAILURE_FACTOR = 2
"""Factor on the expected work for each unfinished check with unlimited faults, whose states may be infinitely many."""

Role = Literal["urgent", "target", "sample", "expensive", "reduced"]
"""Why a check runs. An urgent one minimises a violation."""


@frozen
class Planned:
    """A check that was chosen."""

    config: Configuration
    width: int
    """That of a beam search, or ``UNLIMITED_WIDTH`` for a complete check, ``DIAGRAM_WIDTH`` or ``REDUCED_WIDTH``."""
    work: float
    """An estimate for a beam search; otherwise the limit."""
    role: Role
    target: Target | None = None
    skipped: frozenset[str] = frozenset()
    """The names of the promises that need not be checked."""
    symmetry: bool = False
    estimate: float = math.inf
    """The expected work of a check that has no target."""

    @property
    def expected_work(self) -> float:
        """The work that it is expected to take."""
        return min(self.work, self.estimate if self.target is None else self.target.estimate)


class Plan:
    """The checks that are still to run.

    Args:
        evidence: the results so far.
        budget: the work budget.
        max_raises: the maximum number of levels above the default in a sample.
        goals: the configurations to decide instead of the standard targets.
    """

    def __init__(
        self, evidence: Evidence, budget: WorkBudget, max_raises: float, goals: Sequence[Configuration] | None
    ) -> None:
        self._evidence, self._budget, space = evidence, budget, evidence.space
        targets = standard_targets(space) if goals is None else (Target(one, Tier.GOAL) for one in goals)
        self._targets = {one.config: one for one in targets}
        if goals is None:
            assumed = assumed_targets(space, self._default)
            self._targets |= {one.config: one for one in assumed if one.config not in self._targets}
        if goals is None and evidence.is_timed and space.smallest != space.default:
            # Zones have no narrow beam that reaches deep bugs, so the smallest instance takes its place.
            self._targets[space.smallest] = self._default.below = Target(space.smallest, Tier.DEFAULT)
        self.samples = Samples(evidence, max_raises)
        self.samples.add(space.default)
        self.samples.add(space.smallest)
        self._diagrams = DiagramPolicy(space.default)
        self._scale = max(1, budget.total / DEFAULT_WORK) if budget.total < math.inf else 1
        self.reduced = ReducedPlan(evidence, self._scale, self._beyond_allowance, is_wanted=goals is None)
        self._started: set[Configuration] = set()
        """The configurations whose first beam search was chosen."""
        self._work: defaultdict[Role, float] = defaultdict(float)
        """The work so far, with the estimates of the running samples and expensive targets."""
        self._beyond_work = 0.0
        """The part of it that targets beyond the sampled levels have taken."""
        self._running = Counter[Role]()
        self._uses_symmetry = True
        self.reduces = True
        """Whether complete checks and wide beams remove dead messages; false once a search has found none."""

    @property
    def has_affordable_targets(self) -> bool:
        """Whether a target is running or waiting that is expected to fit its limit."""
        return (
            bool(self._running["target"] or self._affordable(math.inf)) or self.reduced.has_default_sizes_left
        )

    @property
    def has_small_targets(self) -> bool:
        """Whether such a target is expected to take at most ``SMALL_WORK``."""
        return any(one.estimate <= SMALL_WORK for one in self._pending())

    @property
    def has_fault_targets(self) -> bool:
        """Whether such a target only adds faults, and is cheap if it adds several of a kind."""
        return any(
            self._evidence.space.has_default_parameters(one.config)
            and not (one.is_further and one.estimate > CHEAP_WORK)
            for one in self._pending()
        )

    def will_check(self, config: Configuration) -> bool:
        """Return whether a configuration is a target that is running, or is expected to fit its limit."""
        return config in self._targets and self._is_pending(self._targets[config])

    def _pending(self) -> list[Target]:
        return [*self._affordable(math.inf), *(one for one in self._targets.values() if one.is_running)]

    @property
    def is_finished(self) -> bool:
        """Whether no check is left."""
        return not (self.samples or self._ready()) and self.reduced.is_finished

    # Choosing a check.

    def next(self, left: float) -> Planned | None:
        """Return the next check, given the work that is left; None if there is none before another result."""
        while (planned := self._choose_reduced(left) or self._choose(left)) is not None:
            if planned.role == "reduced":
                self._start(planned)
                return planned
            config, target = planned.config, planned.target
            if planned.width == FIRST_WIDTH:
                if config in self._started and config not in self.samples.repeated:
                    continue
                self._started.add(config)
            if names := self._open_promises(config, target, is_first=planned.width == FIRST_WIDTH):
                self._start(planned)
                if planned.width == DIAGRAM_WIDTH:
                    self._diagrams.start(config)
                return evolve(planned, skipped=frozenset(self._evidence.properties.keys() - names))
            if target is not None:
                target.is_closed = True
        return None

    def _choose_reduced(self, left: float) -> Planned | None:
        """Return a check of the reduced search, if it is its turn.

        It begins after the beam searches of single faults, which find most bugs and show which faults can occur. Larger
        sizes wait until the tables are done with the default sizes, and then get their share of the work.
        """
        singles = (target for target in self._targets.values() if target.tier <= Tier.ONE_FAULT)
        if self.samples.is_urgent or any(
            self._needs_beam(target) and not target.is_closed for target in singles
        ):
            return None
        if not self._evidence.checks:
            return None
        if self._running["reduced"] >= MAX_EXPENSIVE_RUNNING or (best := self.reduced.best()) is None:
            return None
        if not self._evidence.space.has_default_parameters(best.config):
            pending = self._pending()
            if any(map(self._precedes_larger_sizes, pending)):
                return None
            if (self.samples or pending) and self._work["reduced"] > REDUCED_SHARE * sum(self._work.values()):
                return None
        if left <= 0 or best.estimate > left:
            return None
        skipped = frozenset(self._evidence.properties.keys() - best.names)
        limit = min(best.limit, left)
        return Planned(best.config, REDUCED_WIDTH, limit, "reduced", skipped=skipped, estimate=best.estimate)

    def _precedes_larger_sizes(self, target: Target) -> bool:
        """Return whether a target fills a cell of the table: a single fault, or any number if that is cheap."""
        return target.tier <= Tier.ONE_FAULT or (
            target.tier < Tier.ONE_HIGHER and target.estimate <= CHEAP_WORK
        )

    def _choose(self, left: float) -> Planned | None:
        if not self.samples.is_urgent:
            work, affordable, running = self._work, self._affordable(left), self._running["target"]
            best = min(affordable, key=self._rank, default=None)
            running += self._running["reduced"]
            is_samples_turn = bool(self.samples) and work["sample"] < SAMPLE_SHARE * (
                work["target"] + work["reduced"]
            )
            if best is not None:
                check = self._check_of(best, "target", self._max_limit(best))
                is_cheap = self._rank(best)[0] <= CHEAP_WORK
                has_room = not running or (
                    check.work <= left and (is_cheap or running < MAX_EXPENSIVE_RUNNING)
                )
                if has_room and (is_cheap or not is_samples_turn):
                    return check if check.width == FIRST_WIDTH else evolve(check, work=min(check.work, left))
            if (best is not None or running) and not is_samples_turn:
                return None
            fitting = [one for one in self._ready() if self._least_limit(one) <= left]
            if fitting and not (affordable or running):
                best = min(fitting, key=self._rank)
                if not self.samples or work["expensive"] + self._limit(best) <= work["sample"]:
                    return self._check_of(best, "expensive", left)
        if (beam := self.samples.pop({one.config for one in self._pending()})) is None:
            return None
        return Planned(beam.config, beam.width, beam.work, "urgent" if beam.priority == URGENT else "sample")

    def _check_of(self, target: Target, role: Role, max_limit: float) -> Planned:
        config, evidence = target.config, self._evidence
        if self._needs_beam(target):
            return Planned(config, FIRST_WIDTH, FIRST_CHECK_WORK, role, target)
        states = evidence.sizes[config] // 2 if target.failures and not is_unlimited(config) else 0
        work = self._diagrams.work_for(config, states, self._budget.left) if states else 0
        if 0 < DIAGRAM_SAVING * work <= target.estimate:
            return Planned(config, DIAGRAM_WIDTH, work, role, target)
        limit = self._limit(target)
        # A limit just below the largest would leave no room for another try.
        # Zones cache nothing for another try either.
        limit = max_limit if 2 * limit > max_limit or evidence.is_timed else limit
        smaller = (config,) if target.below is None else (config, target.below.config)
        symmetry = (
            self._uses_symmetry and max(evidence.sizes.get(one, 0) for one in smaller) >= MIN_SYMMETRY_STATES
        )
        return Planned(config, UNLIMITED_WIDTH, limit, role, target, symmetry=symmetry)

    def _needs_beam(self, target: Target) -> bool:
        return not (
            target.config in self._started or is_unlimited(target.config) or target.tier is Tier.BEYOND
        )

    def _is_fault_beam(self, target: Target) -> bool:
        """Return whether the next check of a target is a beam search on the tables of the default parameters."""
        return self._needs_beam(target) and self._evidence.space.has_default_parameters(target.config)

    def _ready(self) -> list[Target]:
        """Return the targets that can be checked now."""
        return [
            one
            for one in self._targets.values()
            if not (one.is_closed or one.is_running)
            if self._is_ready(one)
        ]

    def _is_ready(self, target: Target) -> bool:
        evidence, below = self._evidence, target.below
        if is_unlimited(target.config):
            if target.tier is Tier.ANY_COMBINATION:
                is_due = not any(
                    one.is_running and one.tier is Tier.ANY_NUMBER for one in self._targets.values()
                )
            else:
                is_due = target.kind in evidence.occurred_alone
            return is_due and (below is None or below.is_closed) and self._is_affordable(target)
        if below is None:
            return target.tier is Tier.DEFAULT or evidence.checks > 0
        if target.tier is Tier.BEYOND:
            return self._beyond_work < self._beyond_allowance() and self._is_affordable(target)
        if self._needs_beam(target) and not target.is_further:
            return evidence.checks > 0
        if self._is_fault_beam(target):
            return below.is_closed or below.beam_work > 0
        # A search in breadth-first order may find a bug even if it cannot finish.
        return below.is_closed or (self._is_restart(target) and not self._is_pending(self._default))

    def _beyond_allowance(self) -> float:
        """Return the work that each engine may spend on levels beyond the sampled ones."""
        others = self._work["target"] + self._work["sample"] - self._beyond_work
        return self._scale * min(max(others / 2, MIN_BEYOND_WORK), MAX_BEYOND_WORK)

    @property
    def _default(self) -> Target:
        return self._targets[self._evidence.space.default]

    def _is_pending(self, target: Target) -> bool:
        return not target.is_closed and (target.is_running or self._is_affordable(target))

    def _is_restart(self, target: Target) -> bool:
        return target.tier is Tier.ONE_FAULT and target.kind == "restarts"

    def _affordable(self, left: float) -> list[Target]:
        """Return the targets that can be checked now, within their limits and the work that is left."""
        return [one for one in self._ready() if self._is_affordable(one) and self._least_limit(one) <= left]

    def _is_affordable(self, target: Target) -> bool:
        limit = self._max_limit(target)
        if target.tier is Tier.GOAL or self._least_limit(target) > limit:
            return False
        if self._is_left_to_reduced(target):
            return False
        if self._is_restart(target) or self._is_fault_beam(target):
            return True
        is_first = not (target.is_further or target.failures)
        return (target.least_estimate if is_first else self._expected(target)) <= limit

    def _is_left_to_reduced(self, target: Target) -> bool:
        """Return whether the next check of a target is one that the reduced search will probably make unnecessary."""
        if self._needs_beam(target) or (target.estimate <= CHEAP_WORK and self._work["reduced"]):
            return False
        return self.reduced.is_better_for(target.config)

    def _max_limit(self, target: Target) -> float:
        is_important = target.tier is Tier.DEFAULT or self._is_restart(target)
        return self._scale * (IMPORTANT_AFFORDABLE_WORK if is_important else AFFORDABLE_WORK)

    def _rank(self, target: Target) -> tuple[float, int]:
        """Return the weighted work of the next check of a target, and its importance."""
        is_further = target.is_further
        is_cheap_beam = self._is_fault_beam(target) or (self._needs_beam(target) and not is_further)
        weighted = 0 if is_cheap_beam else TIER_WEIGHTS.get(target.tier, 1) * self._expected(target)
        return max((2 if is_further else 1) * CHEAP_WORK, weighted), target.tier

    def _expected(self, target: Target) -> float:
        return target.estimate * (
            UNLIMITED_FAILURE_FACTOR**target.failures if is_unlimited(target.config) else 1
        )

    def _limit(self, target: Target) -> float:
        return min(MAX_LIMIT, max(MIN_LIMIT, LIMIT_FACTOR * max(target.estimate, target.last_limit)))

    def _least_limit(self, target: Target) -> float:
        """Return the least work for which another check of a target is worth starting."""
        return 0 if self._needs_beam(target) else max(FIRST_CHECK_WORK, 1.5 * target.last_limit)

    def _open_promises(self, config: Configuration, target: Target | None, *, is_first: bool) -> set[str]:
        """Return the promises that a configuration must be checked for; if none, go on to its neighbours."""
        evidence = self._evidence
        names = evidence.open_promises(config)
        if target is not None and target.names is not None:
            names &= target.names
        properties = [evidence.properties[name] for name in names]
        is_beyond = target is not None and target.tier is Tier.BEYOND
        if all(map(is_implicit, properties)) and (is_beyond or evidence.has_found_bug):
            return set()
        if names and not evidence.adds_only_impossible_fault(config, properties):
            return names
        if is_first and names:
            self.samples.add_larger_parameters(config)
        elif is_first:
            self.samples.add_neighbours(config)
        return set()

    # Results.

    def _start(self, planned: Planned, sign: int = 1) -> None:
        self._running[planned.role] += sign
        if planned.role == "reduced":
            self.reduced.set_running(planned.config, is_running=sign > 0)
        elif planned.role in ("sample", "expensive"):
            self._work[planned.role] += sign * planned.work
        target = self._targets.get(planned.config)
        if target is not None and (planned.target is not None or planned.width == FIRST_WIDTH):
            target.is_running = sign > 0

    def discard(self, planned: Planned) -> None:
        """Record that a check has no result, and that another would not either."""
        self._start(planned, -1)
        if planned.role == "reduced":
            self.reduced.record(planned.config, None)
        elif planned.target is not None:
            planned.target.is_closed, planned.target.work = True, MAX_LIMIT

    def put_back(self, planned: Planned) -> None:
        """Record that a check was cancelled, so that it can be chosen again."""
        self._start(planned, -1)
        if planned.width == FIRST_WIDTH:
            self._started.discard(planned.config)
        if planned.target is None and planned.role != "reduced":
            self.samples.push(planned.config, planned.width, planned.work, is_urgent=planned.role == "urgent")

    def record(self, planned: Planned, result: CheckResult, work: float) -> None:
        """Record the result of a check, which the evidence has already, and the work that it took."""
        config, target = planned.config, self._targets.get(planned.config)
        self._start(planned, -1)
        self._work[planned.role] += work
        if planned.role == "reduced":
            self.reduced.record(config, result, work_of(result.effort))
            return
        self.reduces = self.reduces and not result.lacks_dead_messages
        self._uses_symmetry = self._uses_symmetry and not result.lacks_symmetry
        if planned.width == DIAGRAM_WIDTH:
            self._diagrams.record(result)
        elif planned.width != UNLIMITED_WIDTH:
            self.samples.record(config, planned.width, result, work)
        if target is None or target.is_closed:
            return
        self._beyond_work += work * (target.tier is Tier.BEYOND)
        target.work = max(target.work, work_of(result.effort))
        if planned.width == FIRST_WIDTH:
            target.beam_work = work_of(result.effort)
        if not result.is_cut:
            target.is_closed = target.is_repeated or not self._evidence.lacks_implicit(result)
            target.is_repeated = True
        elif planned.width == UNLIMITED_WIDTH:
            target.record_unfinished(result)
            target.is_closed = result.stopped_by != StopReason.MAX_STATES or planned.work >= MAX_LIMIT
        if target.tier is Tier.ANY_NUMBER and result.held:
            self._combine_unlimited()
        elif target.is_further and target.is_closed and result.is_complete:
            self._extend(target, result)

    def _extend(self, target: Target, result: CheckResult) -> None:
        """Add the next level of an axis, unless the last one has had no effect."""
        evidence, below, coverage = self._evidence, target.below, result.coverage
        if target.kind in FAULTS and evidence.space.has_default_parameters(target.config):
            has_effect = coverage is not None and target.kind in coverage.exhausted
        else:
            has_effect = below is not None and result.states != evidence.sizes.get(below.config)
        if has_effect and (higher := beyond(evidence.space, target, self._targets)) is not None:
            # More restarts might repair a violation, but the table shows only the fewest faults that cause one.
            goals = (name for name, configs in evidence.unreached.items() if target.config in configs)
            higher.names = result.held.union(goals)
            self._targets[higher.config] = higher

    def _combine_unlimited(self) -> None:
        """Replace the targets in which each promise meets all faults together that it survives in any number."""
        evidence, wanted = self._evidence, dict[Configuration, Target]()
        parts = [one for one in self._targets.values() if one.tier is Tier.ANY_NUMBER]
        for name, held in evidence.held.items():
            own = [one for one in parts if one.config in held]
            if len(own) > 1:
                target = combined(own)
                target = wanted.setdefault(target.config, target)
                target.names = frozenset({name, *(target.names or ())})
        self._targets = {
            config: one
            for config, one in self._targets.items()
            if one.tier is not Tier.ANY_COMBINATION or one.is_running or one.work
        }
        for config, target in wanted.items():
            self._targets.setdefault(config, target)
