"""A check that the plan asks for, and the history that says whether it is worth running."""

import math
from collections.abc import Iterator

from attrs import evolve, field, frozen

from everyway.explorer.automatic.frontier.checks.cached_checker import UNLIMITED_WIDTH
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.knowledge.bounding import FIRST_RISES, UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.doubted import with_too_many_waits
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import (
    adds_only_impossible_fault,
    open_promises,
)
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.automatic.frontier.space.novelty_schedule import Attempt
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide.metered_engines import engine_for_method
from everyway.explorer.growth.jumps import longest_jump
from everyway.explorer.growth.parts import GrowingPart, Growth
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import EverywayError, System
from everyway.language.boundary import parts_of
from everyway.language.semantics.bound import NO_BOUND, Bound

MAX_DEPTH = 200
"""A beam search visits at most its width times this many states, because some state spaces are infinite."""
SAMPLE_WIDTH, SAMPLE_WORK = 250, 0.1
"""How many states of each depth a sample expands in the first pass, and the work that is reserved for that."""
CONTINUED_WORK = 25.0
"""About the most that a continued sample takes: it has few new steps for each state, and its states are limited."""


@frozen
class Request:
    """One search of a configuration."""

    config: Configuration
    work: float
    """The work limit; for a beam search, an estimate."""
    method: Method = Method.EXPLICIT
    width: int = UNLIMITED_WIDTH
    attempt: Attempt | None = None
    """If there is one, the search is this attempt."""
    ignores_errors: bool = field(default=False, kw_only=True)
    """Whether the model may fail in it, because its parameters are far above those that it was written for."""
    omits_progress: bool = False
    """Whether the promises of progress are left to a later check."""
    is_continued: bool = False
    """Whether it repeats a sample that has stopped early, this time with a limit only on its states."""
    is_deep: bool = False
    """Whether a sample or a complete check goes on although the states seem to grow without end."""
    is_shallow: bool = field(default=False, eq=False)
    """Whether a sample stays within the bound, if there is one."""
    rises: float = UNBOUNDED
    """The level of its bound."""
    bound: Bound = NO_BOUND
    allows_jump: bool = field(default=False, eq=False)
    """Whether its level was raised to leave room for a step that makes a counter jump."""
    ignores_passes: bool = field(default=False, eq=False)
    """Whether only failures are of interest, because its bound is too low, as for a jump that a fault causes."""
    retries_waits: bool = False
    """Whether it also checks the promises whose waits were too many for an earlier check."""

    @classmethod
    def sample(cls, config: Configuration, scale: int = 1) -> Request:
        """Return a beam search. It is complete if no depth has more states than its width."""
        return cls(config, scale * SAMPLE_WORK, width=scale * SAMPLE_WIDTH)

    @property
    def is_sample(self) -> bool:
        """Whether it is a beam search."""
        return self.width < UNLIMITED_WIDTH

    @property
    def expected_work(self) -> float:
        """The work from which its safety limit is computed."""
        return CONTINUED_WORK if self.is_continued else self.work

    @property
    def takes_bound(self) -> bool:
        """Whether it gets a bound where the states grow without end. Most samples and all deep runs go beyond it."""
        if self.is_sample:
            return self.is_shallow
        if self.method is Method.REDUCED:
            return self.rises < UNBOUNDED
        return self.method in (Method.EXPLICIT, Method.AFTER_FAULTS) and not (self.attempt or self.is_deep)


Batches = Iterator[list[Request]]


class History:
    """The requests that have run, and where each method has failed."""

    def __init__(self, evidence: Evidence) -> None:
        self._evidence = evidence
        self.started: set[Request] = set()
        self.explicit: dict[Configuration, CheckResult] = {}
        """The latest result of an explicit search of each configuration; a sample counts only if it is complete."""
        self.growth: dict[Configuration, Growth] = {}
        """For the searches that did not finish: the part of the state that grew steadily, if one did."""
        self.stopped_samples: dict[Configuration, CheckResult] = {}
        """The samples that have stopped at a limit, until a search of their configuration is complete."""
        self._too_large: list[tuple[Request, float]] = []
        """The searches that a limit has ended, each with the work that was not enough."""
        self.unfinished_bounds: dict[Configuration, Bound] = {}
        """The last bound that was tried in each configuration in which no search has finished."""
        self._refused: list[tuple[Request, frozenset[str]]] = []
        """The searches with promises that their method cannot decide there, and so not in any larger configuration."""
        self.reduced_within_bound: set[Configuration] = set()
        """The configurations in which a pass of the reduced search rests on the bound."""
        self.finite: set[Configuration] = set()
        """The configurations in which an explicit search without a bound has finished."""
        self._jumps: dict[tuple[Configuration, tuple[GrowingPart, ...]], int] = {}

    def with_bound(self, request: Request) -> Request:
        """Return a request with the bound that it needs, as far as that is known now."""
        bounding = self._evidence.bounding
        if not (request.takes_bound and bounding.is_endless(request.config)):
            return request
        rises = bounding.rises if request.rises == UNBOUNDED else request.rises
        narrow = evolve(request, rises=rises, bound=self._bound_for(request, rises))
        jump = self._longest_jump(request.config)
        if not jump or rises >= FIRST_RISES + jump:
            return narrow
        wide = evolve(
            request,
            rises=FIRST_RISES + jump,
            bound=self._bound_for(request, FIRST_RISES + jump),
            allows_jump=True,
        )
        if not self.is_too_large(wide):
            return wide
        # A pass within the narrow bound says nothing about a fault whose effect lies beyond it.
        hides_fault = jump > self._longest_jump(self._evidence.space.default)
        return evolve(narrow, ignores_passes=request.ignores_passes or hides_fault)

    def _bound_for(self, request: Request, rises: float) -> Bound:
        """Return the bound of a level. The reduced search gets only its limits on nodes, and so covers more."""
        bound = self._evidence.bounding.bound(rises)
        if request.method is Method.REDUCED:
            return parts_of(self._evidence.check.system).on_nodes(bound)
        return bound

    def _longest_jump(self, config: Configuration) -> int:
        """Return the most increases that one step makes, without faults or after any one fault of a configuration."""
        evidence, space = self._evidence, self._evidence.space
        faults = [
            axis for axis in space.axes if axis.is_fault and space.level(axis.name, config) > axis.usual
        ]
        singles = [space.default, *(space.alone(axis, axis.usual + 1) for axis in faults)]
        parts = evidence.bounding.parts
        for single in singles:
            if (single, parts) not in self._jumps:
                try:
                    self._jumps[single, parts] = longest_jump(evidence.check_at(single).system, parts)
                except EverywayError:  # the model rules out this fault
                    self._jumps[single, parts] = 0
        return max(self._jumps[single, parts] for single in singles)

    def record(self, request: Request, result: CheckResult) -> None:
        """Note the result of a check."""
        evidence = self._evidence
        is_decided = request.config in evidence.complete and not open_promises(evidence, request.config)
        is_repeat = is_decided and evidence.bounding.is_endless(request.config)
        is_usual = request.method is Method.EXPLICIT and request.rises >= evidence.bounding.rises
        if is_usual and (result.is_complete or not (request.is_sample or is_repeat)):
            self.explicit[request.config] = result
        if request.is_sample and result.max_work and not result.broken:
            self.stopped_samples[request.config] = result
        elif result.is_complete and request.method is Method.EXPLICIT and not request.bound:
            self.stopped_samples.pop(request.config, None)
            self.finite.add(request.config)
        known = self.growth.get(request.config)
        if result.growth is not None and not (known and known.parts):
            self.growth[request.config] = result.growth
        elif result.is_complete and not request.bound:
            self.growth.pop(request.config, None)
        if request.method.is_reduced and request.bound:
            if result.held and result.is_pruned:
                self.reduced_within_bound.add(request.config)
        elif result.is_complete:
            self.unfinished_bounds.pop(request.config, None)
        elif request.bound and not request.ignores_passes and not is_decided:
            self.unfinished_bounds[request.config] = request.bound
        if result.irreducible:
            self._refused.append((request, result.irreducible))
        # A probe ends a search early. With room for a far jump, it finds the part that has its bound already.
        may_get_bound = bool(result.growing_parts) and not request.allows_jump
        is_partial = request.is_sample or request.ignores_passes
        if result.stopped_by == StopReason.MAX_MEMORY:
            self._too_large.append((request, math.inf))
        elif result.is_cut and not (is_partial or result.broken or may_get_bound):
            self._too_large.append((request, request.work))

    def bound_hides_steps(self) -> bool:
        """Return whether a sample has seen something happen that the complete check of its configuration has not."""
        for config, sample in self.stopped_samples.items():
            complete = self._evidence.complete.get(config)
            if complete is not None and sample.coverage is not None and sample.coverage.exceeds(complete):
                return True
        return False

    def promises_for(self, request: Request) -> set[str]:
        """Return the names of the promises that a request should check; none if it can be skipped."""
        evidence = self._evidence
        if request.attempt is not None:
            return set() if has_found_bug(evidence) else set(request.attempt.bounds.properties)
        if request in self.started or self.is_too_large(request) or self._adds_only_crashes(request):
            return set()
        has_counter = evidence.bounding.has_counter and evidence.bounding.is_endless(request.config)
        if request.method is not Method.EXPLICIT and has_counter and not (request.is_deep or request.bound):
            return set()  # it would not end
        # A pass within a bound does not answer a search that goes further.
        rises = request.rises if request.bound or request.is_sample or request.is_deep else 0
        if self.reduced_within_bound and not evidence.bounding.is_endless(request.config):
            rises = UNBOUNDED  # with these faults the model seems finite, so the bound is not needed
        names = {
            name for name in open_promises(evidence, request.config, rises) if self._applies(request, name)
        }
        if request.retries_waits:
            names |= with_too_many_waits(evidence, request.config)
        names = {name for name in names if not self._breaks_despite_restarts(name, request.config)}
        properties = [evidence.properties[name] for name in names]
        if all(map(is_implicit, properties)) and (
            request.method is Method.REDUCED or has_found_bug(evidence)
        ):
            return set()
        return set() if adds_only_impossible_fault(evidence, request.config, properties, rises) else names

    def _adds_only_crashes(self, request: Request) -> bool:
        """Return whether no node can crash, and a sample has been started without the crashes that this one allows.

        This is for samples that can only find bugs. One that may be complete is needed for its passes.
        """
        evidence, space, config = self._evidence, self._evidence.space, request.config
        if not request.is_sample or request.bound or evidence.reading_budgets:
            return False
        without = tuple(
            axis.usual if axis.name in ("crashes", "restarts") else level
            for axis, level in zip(space.axes, config, strict=True)
        )
        system = evidence.check.system
        return (
            evidence.bounding.is_endless(without)
            and evolve(request, config=without) in self.started
            and space.has_default_parameters(config)
            and isinstance(system, System)
            and not any(system.may_strike("crashes", name) for name in system.start)
            and open_promises(evidence, config, UNBOUNDED) <= open_promises(evidence, without, UNBOUNDED)
        )

    def _breaks_despite_restarts(self, name: str, config: Configuration) -> bool:
        """Return whether fewer faults break a promise although every crashed node may restart.

        That does not imply a violation with more restarts, but only the fewest faults are reported.
        """
        evidence, space = self._evidence, self._evidence.space
        return any(
            violated != config
            and evidence.includes(name, config, violated)
            and violated == space.with_all_restarts(space.restored(violated))
            for violated, violation in evidence.violations[name].items()
            if violation.path is not None
        )

    def _applies(self, request: Request, name: str) -> bool:
        """Return whether the method of a request may decide a promise."""
        check, prop = self._evidence.check, self._evidence.properties[name]
        if request.omits_progress and prop.kind in REPAIRABLE:
            return False
        if request.method is Method.REDUCED and prop.kind is PropertyKind.POSSIBLE:
            return False  # a goal is reported with the faults of its run, and this method adds needless ones
        if request.method is Method.AFTER_FAULTS:  # its conditions depend on the faults
            check = self._evidence.check_at(request.config)
        metered = engine_for_method(check, request.method)
        if metered is not None and metered.engine.obstacle(check, prop):
            return False
        return not any(name in names and self._includes(request, other) for other, names in self._refused)

    def is_too_large(self, request: Request) -> bool:
        """Return whether a search that is no harder has run out of at least as much work."""
        return any(request.work <= work and self._includes(request, other) for other, work in self._too_large)

    def _includes(self, request: Request, other: Request) -> bool:
        """Return whether a search is at least as hard as another."""
        if request.method is not other.method or request.width < other.width:
            return False
        if request.method is Method.REDUCED and bool(request.bound) != bool(other.bound):
            return False  # without a bound it may find a run that the bounded search has had to reject
        if request.omits_progress and not other.omits_progress:
            return False
        if request.rises < other.rises or len(request.bound.limits) > len(other.bound.limits):
            return False
        # With any number of duplicates the copies of a message merge, which can make an infinite state space finite.
        level = self._evidence.space.level
        merges_copies = level("duplicates", other.config) < level("duplicates", request.config) == ANY
        return is_below(other.config, request.config) and not merges_copies
