"""A check that the plan asks for, and the history that says whether it is worth running."""

from __future__ import annotations

import math
from collections.abc import Iterator

from attrs import frozen

from everyway.automatic.frontier.checks.cached_checker import UNLIMITED_WIDTH
from everyway.automatic.frontier.checks.result import CheckResult
from everyway.automatic.frontier.knowledge.evidence import Evidence
from everyway.automatic.frontier.space.axes import ANY
from everyway.automatic.frontier.space.configurations import Configuration, is_below
from everyway.automatic.frontier.space.novelty_schedule import Attempt
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.growth import Growth
from everyway.explorer.implicit import is_implicit
from everyway.explorer.portfolio.methods import Method, engine_for_method
from everyway.invariants.machinery.property import PropertyKind

SAMPLE_WIDTH, SAMPLE_WORK = 250, 0.1
"""How many states of each depth a sample expands in the first pass, and the work that is reserved for that."""


@frozen
class Request:
    """One search of a configuration."""

    config: Configuration
    work: float
    """The work limit; for a beam search, an estimate."""
    method: Method = Method.EXPLICIT
    width: int = UNLIMITED_WIDTH
    attempt: Attempt | None = None
    """If there is one, the search is this attempt of the novelty search."""
    ignores_violations: bool = False
    """Whether only the promises that hold are of interest, as in an instance that may be too small to work."""
    is_continued: bool = False
    """Whether it repeats a sample that has stopped early, this time with no limit on work."""

    @classmethod
    def sample(cls, config: Configuration, scale: int = 1) -> Request:
        """Return a beam search. It is complete if no depth has more states than its width."""
        return cls(config, scale * SAMPLE_WORK, width=scale * SAMPLE_WIDTH)

    @property
    def is_sample(self) -> bool:
        """Whether it is a beam search."""
        return self.width < UNLIMITED_WIDTH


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
        self._refused: list[tuple[Request, frozenset[str]]] = []
        """The searches with promises that their method cannot decide there, and so not in any larger configuration."""

    def record(self, request: Request, result: CheckResult) -> None:
        """Note the result of a check."""
        if request.method is Method.EXPLICIT and (result.is_complete or not request.is_sample):
            self.explicit[request.config] = result
        if request.is_sample and result.max_work and not result.broken:
            self.stopped_samples[request.config] = result
        elif result.is_complete and request.method is Method.EXPLICIT:
            self.stopped_samples.pop(request.config, None)
        if result.growth is not None:
            self.growth[request.config] = result.growth
        elif result.is_complete:
            self.growth.pop(request.config, None)
        if result.irreducible:
            self._refused.append((request, result.irreducible))
        if result.stopped_by == StopReason.MAX_MEMORY:
            self._too_large.append((request, math.inf))
        elif result.is_cut and not (request.is_sample or result.broken):
            self._too_large.append((request, request.work))

    def promises_for(self, request: Request) -> set[str]:
        """Return the names of the promises that a request should check; none if it can be skipped."""
        evidence = self._evidence
        if request.attempt is not None:
            return set() if evidence.has_found_bug else set(request.attempt.bounds.properties)
        if request in self.started or self._is_too_large(request):
            return set()
        names = {name for name in evidence.open_promises(request.config) if self._applies(request, name)}
        names = {name for name in names if not self._breaks_despite_restarts(name, request.config)}
        properties = [evidence.properties[name] for name in names]
        if all(map(is_implicit, properties)) and (request.method is Method.REDUCED or evidence.has_found_bug):
            return set()
        return set() if evidence.adds_only_impossible_fault(request.config, properties) else names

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
        if request.method is Method.REDUCED and prop.kind is PropertyKind.POSSIBLE:
            return False  # a goal is reported with the faults of its run, and this method adds needless ones
        metered = engine_for_method(check, request.method)
        if metered is not None and metered.engine.obstacle(check, prop):
            return False
        return not any(name in names and self._includes(request, other) for other, names in self._refused)

    def _is_too_large(self, request: Request) -> bool:
        return any(request.work <= work and self._includes(request, other) for other, work in self._too_large)

    def _includes(self, request: Request, other: Request) -> bool:
        """Return whether a search is at least as hard as another."""
        if request.method is not other.method or request.width < other.width:
            return False
        # With any number of duplicates the copies of a message merge, which can make an infinite state space finite.
        level = self._evidence.space.level
        merges_copies = level("duplicates", other.config) < level("duplicates", request.config) == ANY
        return is_below(other.config, request.config) and not merges_copies
