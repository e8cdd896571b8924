"""Checks of one model under different fault budgets, on shared transition tables.

A small check spends nearly all its time calling the model. A node's response depends only on its state and the message,
and the remaining fault budget is an ordinary part of the state. So one set of tables, built with every kind of fault
enabled, serves all budgets: each check just starts from a state with another budget.
"""

from __future__ import annotations

import math
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from fractions import Fraction
from functools import partial
from typing import Any

import numpy as np
from attrs import evolve, field, frozen

from everyway.automatic.novelty.search import NoveltySearch, Sample
from everyway.automatic.novelty.strategy import Strategy
from everyway.explorer.audit import Audit, audit
from everyway.explorer.check import Check
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.dead_messages.applicability import reducible_networks
from everyway.explorer.dead_messages.search import DeadMessageSearch
from everyway.explorer.purity import Purity
from everyway.explorer.sample import MAX_FIRST_STATES, MAX_WALK_STATES
from everyway.explorer.statistics import Statistics
from everyway.explorer.tables.order import Beam
from everyway.explorer.tables.properties import PropertyTables
from everyway.explorer.tables.search import TableSearch
from everyway.explorer.tables.symmetry.symmetry import MAX_FULL_PROPERTY_GROUP, interchangeable
from everyway.explorer.tables.verdicts import decide_temporal, trapped, violation_in_trap
from everyway.explorer.time_limit import ProgressCallback, SearchAborted
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit
from everyway.invariants.property import Property, PropertyKind
from everyway.language import FAULT_KINDS, Budget, Faults, System, Timeouts
from everyway.language.faults import FAULTS, NO_FAULTS
from everyway.language.shared import Shared
from everyway.language.transition_system import TransitionSystem

from .coverage import Coverage, measure_coverage, with_budgets
from .inference import parts_read
from .novelty_schedule import Attempt
from .work import WORK_AFTER_BUG, Effort, work_of

UNLIMITED_WIDTH = 1 << 40
"""A beam width that no level reaches."""
WORK_FACTOR_AFTER_VIOLATION = 2
"""A check with a work limit stops at this multiple of the work up to its first violation, so that this is reported."""
MAX_CONFIRMED_TRAP_STATES = 100
"""Each of the many checks confirms this much of a trap. The replay of one that is shown confirms more."""
MIN_AUDIT_WORK = 60
"""The least work of the audit of one check. The final claims get a larger one; see ``final_audit.py``."""


@frozen
class Violation:
    """A run that breaks a promise."""

    path: Path | None
    """None for a ``possible`` promise that is never satisfied."""
    loop: int | None = None
    """For a liveness property: the position in the path at which the loop starts."""
    is_shortest: bool = True
    is_shrunk: bool = False
    times: tuple[Fraction, ...] | None = None
    """Under time bounds: the time of each state of the path, in seconds."""

    @property
    def length(self) -> int:
        """The number of steps."""
        return 0 if self.path is None else len(self.path) - 1


def _load_coverage(stored: Coverage | Mapping[str, Any] | None) -> Coverage | None:
    return Coverage(**stored) if isinstance(stored, Mapping) else stored


def _load_sets(stored: Mapping[str, Iterable[str]]) -> dict[str, frozenset[str]]:
    return {name: frozenset(kinds) for name, kinds in stored.items()}


def _load_effort(stored: Effort | Mapping[str, Any]) -> Effort:
    return Effort(**stored) if isinstance(stored, Mapping) else stored


def _names(names: Iterable[str]) -> frozenset[str]:
    return frozenset(names)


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
    broken: dict[str, Violation]
    """The promises that are broken, by name."""
    held: frozenset[str]
    """The names of the promises that hold in all states."""
    coverage: Coverage | None = field(default=None, converter=_load_coverage, eq=False)
    """The coverage of the check; None if it comes from a journal that does not record it."""
    inputs: Mapping[str, str] = field(factory=dict, eq=False)
    """Digests of the files and environment variables that the model read."""
    stuck_call: str = field(default="", eq=False)
    """Says which function of the model did not return before the time limit; empty if all did."""
    effort: Effort = field(factory=Effort, converter=_load_effort, eq=False)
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
    lacks_dead_messages: bool = field(default=False, eq=False)
    """Whether a complete search that removes dead messages has found none."""
    lacks_symmetry: bool = field(default=False, eq=False)
    """Whether the declared symmetry has turned out not to hold."""
    parts_read: Mapping[str, frozenset[str]] = field(factory=dict, converter=_load_sets, eq=False)
    """For each promise, the parts of a world that it has read, such as "node" and "left"."""
    is_from_reduced_search: bool = False
    """Whether ``reduced_checks.py`` ran it. Its states are then no measure of size, and it knows of no spent budget."""
    irreducible: frozenset[str] = field(default=frozenset(), converter=_names)
    """The names of the promises that the reduced search cannot decide, however long it runs."""

    def revised(self, audited: Audit) -> CheckResult:
        """Return the result with what an audit has refuted, and without any claim if that found a difference."""
        if not audited.difference:
            return self
        broken = violations_in(audited.verdicts)
        return evolve(self, is_complete=False, broken=broken, held=frozenset(), difference=audited.difference)

    @classmethod
    def aborted(cls, stopped_by: str) -> CheckResult:
        """Return the result of a check that a limit ended before it had any results."""
        return cls(0, False, True, stopped_by, {}, frozenset())


@frozen
class AttemptResult(CheckResult):
    """The result of an attempt of the novelty search. It decides no promise, and is not stored in a journal."""

    work: float = 0.0
    sample: Sample | None = None
    """The violation that it found, which has not been replayed yet."""
    exhausted: Strategy | None = None
    """If it ran out of states, the restrictions that had an effect."""


class _Search(TableSearch):
    """A search that starts with the given fault budget instead of the system's, and may have a work limit."""

    order: Beam
    discarded = Statistics()
    max_work, known_moves, counts_evaluations = math.inf, 0, False

    def __init__(self, budget: tuple[int, ...] | None, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._budget = budget

    @property
    def effort(self) -> Effort:
        """The counts of the search so far."""
        return Effort(
            self.store.count + self.discarded.states,
            self.tally.transitions + self.discarded.transitions,
            self.order.depth + self.discarded.depth + 1,
            int(np.count_nonzero(self.tally.moves)),
            sum(prop.kind is PropertyKind.TEMPORAL for prop in self.properties),
            is_reduced=isinstance(self, DeadMessageSearch),
            is_symmetric=self.symmetry is not None,
            evaluations=self.worker.property_tables.evaluations if self.counts_evaluations else 0,
        )

    def _must_stop(self, frontier: int = 0) -> bool:
        is_limited = self.max_work < math.inf and not self.stopped_by and self.order.passed < self.store.count
        if is_limited:
            work = work_of(self.effort, self.known_moves)
            if self._has_counterexample():
                self.max_work = min(self.max_work, WORK_FACTOR_AFTER_VIOLATION * max(work, WORK_AFTER_BUG))
            if work > self.max_work:
                self.stopped_by = StopReason.MAX_STATES
        return super()._must_stop(frontier)

    def _expand_narrow_levels(self) -> bool:
        # How many levels that expands depends on the cached tables, and where the work limit strikes must not.
        return self.max_work == math.inf and super()._expand_narrow_levels()

    def _initial(self) -> Iterator[Any]:
        for state in super()._initial():
            yield state if self._budget is None else evolve(state, left=self._budget)


class _DeadMessageSearch(_Search, DeadMessageSearch):
    """The same without dead messages."""

    @property
    def has_removed_messages(self) -> bool:
        """Whether any message was dead."""
        return bool(self._dead.removed_at)


class CachedChecker:
    """Runs the checks of one model with fixed parameters, and caches the model's responses between them.

    Args:
        check: the system and the properties. Its fault budgets are replaced in each run.
        tests_purity: whether to verify that the model's responses depend only on the state.
    """

    def __init__(self, check: Check, *, tests_purity: bool = True) -> None:
        self.properties = check.properties
        self.is_timed = check.timing is not None
        """Whether the check has time bounds, which the tables cannot keep to; see ``timed_checks.py``."""
        self._system = _with_every_fault(check.system) if isinstance(check.system, System) else check.system
        self._worker: Any = None
        self._tests_purity = tests_purity
        self._sampled: set[bool] = set()
        """Whether nodes could crash, for each check that tested the predicates for purity and slips. Many conditions
        are evaluated only once a node is down. Handlers are tested after every check."""

    @reduced_gc()
    def run(
        self,
        faults: Faults,
        skipped: frozenset[str] = frozenset(),
        width: int = UNLIMITED_WIDTH,
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
        *,
        reduces: bool = False,
        symmetry: bool = False,
        counts_evaluations: bool = False,
        samples_predicates: bool = True,
        max_work: float = math.inf,
        known_moves: int = 0,
    ) -> CheckResult:
        """Search until every promise that is not skipped is decided.

        Args:
            faults: the fault budgets.
            skipped: the names of the promises that are not checked.
            width: the maximum number of states expanded at each depth; see ``Beam``.
            limits: the limits of the search.
            on_progress: called several times a second.
            reduces: whether to remove dead messages, where that is exact.
            symmetry: whether to use symmetry reduction otherwise, if it can be verified completely.
            counts_evaluations: whether to count the calls of predicates. Their cached results are then discarded, as
                the count must not depend on earlier checks.
            samples_predicates: whether to test the predicates for purity, unless an earlier check did. A check
                that is unfinished and finds no violation leaves that to a later one.
            max_work: the work after which the search stops.
            known_moves: how many moves count as cached in that.

        Raises ``ModelError`` if the model raises an exception or is impure, and ``NotSymmetricError``.
        """
        self._allow(faults)
        if counts_evaluations and self._worker is not None:
            self._worker.property_tables = PropertyTables(self._worker.tables)
        properties = [prop for prop in self.properties if prop.name not in skipped]
        system = with_budgets(self._system, faults)
        purity = Purity(system, properties) if self._tests_purity else None
        is_reduced = reduces and bool(reducible_networks(self._system, properties, faults)[0])
        symmetry = symmetry and not is_reduced and _can_use_symmetry(self._system, properties)
        kind = partial(_DeadMessageSearch, faults=faults) if is_reduced else _Search
        search = kind(
            budget_of(faults) if isinstance(self._system, System) else None,
            self._system,
            properties,
            width=width,
            limits=limits,
            on_progress=on_progress,
            stop_when_decided=True,
            symmetry=symmetry,
            known=None if symmetry else self._worker,  # symmetry is verified while the tables are filled
        )
        search.max_work, search.known_moves = max_work, known_moves
        search.counts_evaluations = counts_evaluations
        search.run()
        if not symmetry:
            self._worker = search.worker
        broken: dict[str, Violation] = {}
        held: set[str] = set()
        with search.time_limit.replaying(), suppress(SearchAborted, MemoryError):
            for prop in properties:
                found = _decide(search, prop)
                if isinstance(found, Violation):
                    if isinstance(search, DeadMessageSearch) and not search.has_exact_lengths:
                        found = evolve(found, is_shortest=False)
                    broken[prop.name] = found
                elif found is Outcome.HOLDS:
                    held.add(prop.name)
        audited, effort = Audit(()), search.effort
        if purity is not None:
            is_due = samples_predicates and purity.has_user_code and bool(search.is_complete or broken)
            sample_size = min(search.statistics.states, MAX_FIRST_STATES + MAX_WALK_STATES)
            effort = evolve(effort, purity_cases=is_due * sample_size * len(properties))
            is_sampled = is_due and bool(faults.crashes) not in self._sampled
            audited = audit(
                system,
                search,
                verdicts_of(properties, broken, held),
                purity,
                starts=search._initial(),
                min_work=None if is_sampled else MIN_AUDIT_WORK,
            )
            if is_sampled and audited.is_finished:
                self._sampled.add(bool(faults.crashes))
        is_pure = audited.is_finished
        stopped_by = search.stopped_by
        needed = {prop.name for prop in properties if prop.kind is not PropertyKind.POSSIBLE}
        if not is_pure or (search.is_complete and not needed <= {*held, *broken}):
            stopped_by = stopped_by or search.time_limit.reason or StopReason.MAX_MEMORY
        actions = [search.model.actions[move] for move in search.tally.moves.nonzero()[0].tolist()]
        reads_of, is_at_limit = search.worker.property_tables.reads_of, stopped_by == StopReason.MAX_STATES
        result = CheckResult(
            search.statistics.states,
            search.is_complete and not stopped_by,
            bool(search.statistics.cut) or stopped_by.startswith("max_"),
            stopped_by,
            broken,
            frozenset(held if is_pure else ()),
            measure_coverage(
                system, properties, search.statistics, actions, audited.findings if is_pure else ()
            ),
            stuck_call=search.time_limit.stuck_call,
            effort=effort,
            is_reduced=is_reduced,
            max_work=search.max_work if is_at_limit and max_work < math.inf else 0,
            waiting=search.store.count - search.order.passed,
            lacks_dead_messages=isinstance(search, _DeadMessageSearch)
            and search.is_complete
            and not search.has_removed_messages,
            parts_read=parts_read(self._system, properties, reads_of),
        )
        return result.revised(audited)

    @reduced_gc()
    def run_attempt(
        self, attempt: Attempt, faults: Faults, limits: Limits, on_progress: ProgressCallback | None = None
    ) -> AttemptResult:
        """Run an attempt of the novelty search on the same tables. Raises ``ModelError`` as ``run`` does."""
        self._allow(faults)
        starts = list(self._system.initial())
        search = NoveltySearch(
            self._system,
            [prop for prop in self.properties if prop.name in attempt.bounds.properties],
            attempt.strategy,
            attempt.seed,
            starts=[evolve(one, left=budget_of(faults)) for one in starts]
            if isinstance(self._system, System)
            else None,
            known=self._worker,
            limits=limits,
            on_progress=on_progress,
        )
        self._worker = search.advance(attempt.work).worker
        return AttemptResult(
            *(search.statistics.states, False, True, search.stopped_by, {}, frozenset()),
            work=search.work,
            sample=search.sample,
            exhausted=search.effective_strategy if search.is_exhausted else None,
        )

    def system_under(self, faults: Faults) -> System:
        """Return the protocol under some faults, as a view that shares the cached answers of its handlers."""
        self._allow(faults)
        system: System = with_budgets(self._system, faults)
        return system

    def _allow(self, faults: Faults) -> None:
        """Start new tables if the present ones lack a kind of fault, which is included only on request."""
        if isinstance(self._system, System) and any(
            budget and FAULTS[kind].is_on_request and not getattr(self._system.faults, kind)
            for kind, budget in faults
        ):
            self._system, self._worker = _with_every_fault(self._system, faults), None


def _can_use_symmetry(system: System | Shared, properties: Sequence[Property]) -> bool:
    """Return whether there are interchangeable nodes, and so few that every permutation is tested."""
    permutations = math.prod(math.factorial(len(group)) for group in interchangeable(system))
    has_liveness = any(prop.kind is PropertyKind.TEMPORAL for prop in properties)
    return 1 < permutations <= MAX_FULL_PROPERTY_GROUP and not has_liveness


def verdicts_of(
    properties: Iterable[Property], broken: Mapping[str, Violation], held: Container[str]
) -> Iterator[Verdict]:
    """Yield the verdicts on the properties that are broken or held."""
    for prop in properties:
        if (violation := broken.get(prop.name)) is not None:
            yield Verdict(
                prop, Outcome.VIOLATED, violation.path, is_shortest=violation.is_shortest, loop=violation.loop
            )
        elif prop.name in held:
            yield Verdict(prop, Outcome.HOLDS)


def violations_in(verdicts: Iterable[Verdict]) -> dict[str, Violation]:
    """Return the violations among some verdicts, by the name of the promise."""
    return {
        one.property.name: Violation(one.path, one.loop, one.is_shortest, times=one.times)
        for one in verdicts
        if one.outcome is Outcome.VIOLATED
    }


def budget_of(faults: Faults) -> tuple[int, ...]:
    """Return the fault budgets in the form of ``World.left``."""
    budgets: Sequence[Budget | None] = [getattr(faults, kind) for kind in FAULT_KINDS]
    return tuple(0 if budget is None else budget.count for budget in budgets)


def _with_every_fault(system: System, requested: Faults = NO_FAULTS) -> System:
    """Return the system with a budget of at least 1 for every applicable fault, keeping the restrictions."""
    faults = {
        kind: evolve(budget, count=max(1, budget.count))
        for kind, budget in system.faults
        if kind != "heals" and (kind != "premature" or system.timeouts is Timeouts.LATE)
        if not FAULTS[kind].is_on_request
    }
    faults |= {kind: budget for kind, budget in requested if budget and FAULTS[kind].is_on_request}
    return System(
        system.protocol,
        evolve(system.faults, **faults),
        timeouts=system.timeouts,
        network=system.network,
        fairness=system.fairness,
    )


def _decide(search: _Search, prop: Property) -> Violation | Outcome:
    """Return the violation of a promise; without one, whether the promise holds or is unknown."""
    if prop.kind is PropertyKind.TEMPORAL:
        verdict = decide_temporal(search, prop, [])
        is_broken = verdict.outcome is Outcome.VIOLATED
        return Violation(verdict.path, verdict.loop, is_shortest=False) if is_broken else verdict.outcome
    holds = prop in search.found if prop.kind is PropertyKind.POSSIBLE else search.is_complete
    return _non_temporal_violation(search, prop) or (Outcome.HOLDS if holds else Outcome.UNKNOWN)


def _non_temporal_violation(search: _Search, prop: Property) -> Violation | None:
    """Return the violation of a promise that is not temporal, if there is one."""
    if prop.kind is PropertyKind.POSSIBLE:
        is_exhaustive = search.is_complete and not search.statistics.pruned
        return Violation(None) if is_exhaustive and prop not in search.found else None
    if prop.kind is PropertyKind.RECOVERABLE:
        is_trapped = trapped(search, prop)
        if not is_trapped.any():
            return None
        path = search.path_to(search.order.nearest(is_trapped))
        violation_in_trap(search, prop, path[-1].state, MAX_CONFIRMED_TRAP_STATES)
        return Violation(path, is_shortest=search.is_complete)
    if prop not in search.found:
        return None
    number, is_step = search.found[prop]
    path = search.path_to(number, prop if is_step else None)
    return Violation(
        path, is_shortest=search.order.first_cut is None or len(path) <= search.order.first_cut + 2
    )


def normalize_path(system: TransitionSystem, path: Path) -> Path:
    """Convert a path on the shared tables to a path of the system with the check's own fault budgets.

    A system whose nodes are never reset does not record which initial state a run started from.
    """
    if not isinstance(system, System) or system.faults.resets_nodes:
        return path
    worlds: list[Any] = [visit.state for visit in path]
    return tuple(
        Visit(visit.action, evolve(world, start=0)) for visit, world in zip(path, worlds, strict=True)
    )
