"""The result of one check, in a form that a worker process can return."""

from collections.abc import Iterable, Mapping
from typing import Any, NoReturn

from attrs import evolve, field, frozen

from everyway.explorer.automatic.novelty.search import Sample
from everyway.explorer.automatic.novelty.strategy import Strategy
from everyway.explorer.check import Check
from everyway.explorer.conclusion.early_timeouts import with_passes
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import Decision
from everyway.explorer.engine import Explored
from everyway.explorer.growth.parts import GrowingPart, Growth
from everyway.explorer.mistakes.vacuity import SEARCH_BOUNDED, SEARCH_PRUNED, constraint_assumptions, notices
from everyway.explorer.safeguards.copies import needs_copies
from everyway.explorer.verdict import Outcome, Path, UndecidedBy, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import System
from everyway.language.faults import FAULTS
from everyway.language.semantics.time_mode import TimeMode

from .coverage import Coverage, measure_coverage
from .work import Effort, work_of


def _not_available(*_: object) -> NoReturn:
    raise AssertionError("the result of a check knows only the name of its promise")


def named(name: str) -> Property:
    """Return a placeholder for a promise. The real one holds the user's functions, which cannot be pickled."""
    return Property(name, PropertyKind.ALWAYS, _not_available)


def _portable(verdict: Verdict) -> Verdict:
    """Return a verdict without its references to the user's functions and to the search, and without a witness."""
    unconfirmed = verdict.unconfirmed
    if unconfirmed is not None:
        unconfirmed = evolve(unconfirmed, verdict=_portable(unconfirmed.verdict))
    path = None if verdict.outcome is Outcome.HOLDS else verdict.path
    prop = named(verdict.property.name)
    worst = verdict.worst_case and evolve(verdict.worst_case, find_run=None)
    return evolve(
        verdict, property=prop, path=path, trapped=frozenset(), unconfirmed=unconfirmed, worst_case=worst
    )


def _is_informative(verdict: Verdict) -> bool:
    return bool(verdict.outcome is not Outcome.UNKNOWN or verdict.rests_on_boundary or verdict.unconfirmed)


def _informative(verdicts: Iterable[Verdict]) -> tuple[Verdict, ...]:
    return tuple(map(_portable, filter(_is_informative, verdicts)))


def _obstacles[Search: Explored](check: Check, decision: Decision[Search]) -> dict[str, str]:
    if check.time_mode is not TimeMode.DURATIONS:
        return {}
    if not decision.search.is_complete:
        advice = decision.search.statistics.advice_on_size
        return {prop.name: advice for prop in check.properties if advice}
    undecided = (verdict for verdict in decision.verdicts if not _is_informative(verdict))
    return {one.property.name: one.why for one in undecided if one.undecided_by is not UndecidedBy.LIMIT}


def _count_faults(path: Path) -> dict[str, int]:
    actions = [visit.action for visit in path[1:]]
    counts = {name: sum(map(kind.is_spent_by, actions)) for name, kind in FAULTS.items()}
    return {name: count for name, count in counts.items() if count}


@frozen
class CheckResult:
    """The result of one check."""

    states: int
    is_complete: bool
    """Whether every state was visited."""
    is_cut: bool
    """Whether the beam width or a limit left states unexplored; false if the search ended as all was decided."""
    stopped_by: str
    """What stopped the search, as in ``Report.stopped_by``."""
    verdicts: tuple[Verdict, ...] = field(default=(), converter=_informative)
    """The verdicts, except on promises that a limit has left undecided. Each promise is only ``named``."""
    coverage: Coverage | None = field(default=None, eq=False)
    """The coverage of the check; None if it comes from a journal that does not record it."""
    inputs: Mapping[str, str] = field(factory=dict, eq=False)
    """Digests of the files and environment variables that the model read."""
    stuck_call: str = field(default="", eq=False)
    """Says which function of the model did not return before the time limit; empty if all did."""
    effort: Effort = field(factory=Effort, eq=False)
    """The counts from which its work is computed; all 0 if it comes from a journal that does not record them."""
    cpu_seconds: float = field(default=0.0, eq=False)
    is_reduced: bool = field(default=False, eq=False)
    """Whether the search was a ``DeadMessageSearch``, which counts fewer states."""
    difference: str = ""
    """How the search differs from the reference semantics, if the audit found that it does."""
    max_work: float = field(default=0.0, eq=False)
    """The work limit, if the search has hit it."""
    waiting: int = field(default=0, eq=False)
    """How many states were found but not expanded by then."""
    growth: Growth | None = field(default=None, eq=False, kw_only=True)
    """The part of the state that grew steadily until the search gave up."""
    largest_sizes: Mapping[str, float] = field(factory=dict, eq=False, kw_only=True)
    """How far each part of the state has grown in a probe that found no endless one."""
    obstacles: Mapping[str, str] = field(factory=dict, eq=False, kw_only=True)
    """By name, why a search with durations or after the last fault has left a promise undecided."""
    lacks_dead_messages: bool = field(default=False, eq=False)
    """Whether a complete search that removes dead messages has found none."""
    lacks_symmetry: bool = field(default=False, eq=False)
    """Whether the declared symmetry has turned out not to hold."""
    parts_read: Mapping[str, frozenset[str]] = field(factory=dict, eq=False)
    """For each promise, the parts of a world that it has read, such as "node" and "left"."""
    is_from_reduced_search: bool = False
    """Whether a reduced search ran it. Its states are then no measure of size, and it knows of no spent budget."""
    irreducible: frozenset[str] = frozenset()
    """The names of the promises that the reduced search cannot decide, however long it runs."""
    witness_faults: Mapping[str, Mapping[str, int]] = field(factory=dict, eq=False)
    """For each ``possible`` promise that was reached, how many faults of each kind the run to it has."""

    @property
    def broken(self) -> dict[str, Verdict]:
        """The violations, by the name of the promise. A goal that is never reached has no path."""
        return {
            verdict.property.name: verdict for verdict in self.verdicts if verdict.outcome is Outcome.VIOLATED
        }

    @property
    def held(self) -> frozenset[str]:
        """The names of the promises that hold."""
        return frozenset(
            verdict.property.name for verdict in self.verdicts if verdict.outcome is Outcome.HOLDS
        )

    @property
    def growing_parts(self) -> tuple[GrowingPart, ...]:
        """The parts that a probe has found to grow without end."""
        return () if self.growth is None else self.growth.parts

    @property
    def needs_copies(self) -> bool:
        """Whether the bound on the copies of a message has left a promise undecided."""
        return any(map(needs_copies, self.verdicts))

    @property
    def has_withheld_copy(self) -> bool:
        """Whether the search has reached that bound."""
        return self.coverage is not None and self.coverage.has_withheld_copy

    @property
    def is_pruned(self) -> bool:
        """Whether some run may have left the boundary."""
        codes = (SEARCH_PRUNED, SEARCH_BOUNDED)
        return self.coverage is None or any(rule.code in codes for rule in self.coverage.findings)

    def with_early_timeouts(self, early: CheckResult) -> CheckResult:
        """Add the search with early timeouts of the promises that a waiting timer has left undecided."""
        coverage = self.coverage
        if coverage is not None and early.coverage is not None:
            # The waiting timers would send messages, and only that search has seen faults strike these.
            coverage = coverage.with_faults_of(early.coverage)
        result = evolve(
            self,
            verdicts=with_passes(self.verdicts, early.held),
            coverage=coverage,
            effort=self.effort.with_extra_work(work_of(early.effort)),
            growth=early.growth,
        )
        if early.is_cut and not early.broken:  # more work or a smaller bound may decide them
            return evolve(result, is_complete=False, is_cut=True, stopped_by=early.stopped_by)
        return result

    def without_passes(self) -> CheckResult:
        """Return a result in which nothing holds, for a search that cannot be trusted."""
        verdicts = (
            evolve(verdict, outcome=Outcome.UNKNOWN) if verdict.outcome is Outcome.HOLDS else verdict
            for verdict in self.verdicts
        )
        return evolve(self, verdicts=verdicts, is_complete=False)

    @classmethod
    def of[Search: Explored](
        cls, check: Check, decision: Decision[Search], actions: Iterable[Any] = ()
    ) -> CheckResult:
        """Return what every engine knows about a check. ``actions`` are the distinct ones that it has taken.

        No promise counts as held unless the audit has finished without a difference.
        """
        search, audited = decision.search, decision.audit
        stopped_by = search.stopped_by
        if not audited.is_finished:
            stopped_by = stopped_by or search.time_limit.reason or StopReason.MAX_MEMORY
        findings = audited.findings if audited.is_finished else ()
        findings += constraint_assumptions(check.system, decision.verdicts)
        findings += notices(sorted(decision.applied_rules, key=str))
        result = cls(
            states=search.statistics.states,
            is_complete=search.is_complete,
            is_cut=bool(search.statistics.cut) or stopped_by.startswith("max_"),
            stopped_by=stopped_by,
            verdicts=decision.verdicts,
            coverage=measure_coverage(check.system, check.properties, search.statistics, actions, findings),
            stuck_call=search.time_limit.stuck_call,
            difference=audited.difference,
            irreducible=frozenset(prop.name for prop in check.properties if search.obstacle_to(prop)),
            obstacles=_obstacles(check, decision),
            witness_faults={
                verdict.property.name: _count_faults(verdict.path)
                for verdict in decision.verdicts
                if verdict.outcome is Outcome.HOLDS and verdict.path and isinstance(check.system, System)
            },
        )
        return result if audited.is_finished and not audited.difference else result.without_passes()

    @classmethod
    def aborted(cls, stopped_by: str) -> CheckResult:
        """Return the result of a check that a limit ended before it had any results."""
        return cls(0, False, True, stopped_by)


@frozen
class AttemptResult(CheckResult):
    """The result of a novelty search that has found a violation or run out of states. No journal stores it."""

    sample: Sample | None = None
    """The violation that it found, which has not been replayed yet."""
    exhausted: Strategy | None = None
    """If it ran out of states, the restrictions that had an effect."""
