"""Checks of one model under different fault budgets, on shared transition tables.

A small check spends nearly all its time calling the model. A node's response depends only on its state and the message,
and the remaining fault budget is an ordinary part of the state. So one set of tables, built with every kind of fault
enabled, serves all budgets: each check just starts from a state with another budget.
"""

import math
import time
from typing import Any

from attrs import asdict, evolve

from everyway.explorer.automatic.frontier.space.inference import parts_read
from everyway.explorer.automatic.frontier.space.novelty_schedule import Attempt, ByRounds
from everyway.explorer.automatic.novelty.search import NoveltySearch
from everyway.explorer.automatic.novelty.strategy import Strategy
from everyway.explorer.automatic.rounds.search import RoundSearch
from everyway.explorer.check import Check
from everyway.explorer.conclusion.bound_trial import unless_traffic_ends
from everyway.explorer.conclusion.early_timeouts import (
    waiting_promises,
    with_early_timeouts,
    without_premature,
)
from everyway.explorer.control.check_limits import CheckLimits
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.control.time_limit import ProgressCallback
from everyway.explorer.decide import AuditExtent, Decision, decide
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.reference.sample import MAX_FIRST_STATES, MAX_WALK_STATES
from everyway.explorer.engines.tables.properties import PropertyTables
from everyway.explorer.growth.probe import KnownParts
from everyway.explorer.safeguards.audit import has_short_audit
from everyway.explorer.verdict import Path, Visit
from everyway.inspection import monitoring
from everyway.invariants.machinery.property import PropertyKind
from everyway.invariants.machinery.state_constraint import apply_boundary, without_boundary
from everyway.language import Faults, ModelError, System
from everyway.language.boundary import bound_of
from everyway.language.faults import FAULTS, NO_FAULTS
from everyway.language.semantics.bound import Bound
from everyway.language.semantics.definition import MAX_PARTITIONED_NODES
from everyway.language.semantics.lasting_faults import with_fair_repairs
from everyway.language.semantics.resending import forget_withheld
from everyway.language.transition_system import TransitionSystem, with_bound

from .coverage import with_budgets
from .result import AttemptResult, CheckResult
from .shared_tables import SharedTableEngine, SharedTableSearch, initial_states
from .work import NO_CODE_LIMIT, CodeLimit, Effort

UNLIMITED_WIDTH = 1 << 40
"""A beam width that no level reaches."""
MAX_EARLY_WORK = 20.0
"""A search with early timeouts gets the work limit of the check that needs it, up to this."""


class CachedChecker:
    """Runs the checks of one model with fixed parameters, and caches the model's responses between them.

    Args:
        check: the system and the properties. Its fault budgets are replaced in each run.
        tests_purity: whether to verify that the model's responses depend only on the state.
    """

    def __init__(self, check: Check, *, tests_purity: bool = True) -> None:
        self.properties = self._unbounded = check.properties
        self._timing = check.timing
        self.time_mode = check.time_mode
        """The tables cannot keep to time bounds, so ``engine_checks.py`` runs the timed checks."""
        self._system = _with_every_fault(check.system) if isinstance(check.system, System) else check.system
        self._given_bound = check.bound
        self._fairness = check.system.fairness if isinstance(check.system, System) else None
        self._worker: Any = None
        self._early: CachedChecker | None = None
        """The checker with early timeouts, once a waiting timer has needed it."""
        self._tests_purity = tests_purity
        self.sampled: set[tuple[str, bool]] = set()
        """Each promise that a check has tested for purity and slips, and whether nodes could crash. Many conditions
        are evaluated only once a node is down. Handlers are tested after every check."""

    @reduced_gc()
    @monitoring.kept_on()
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
        code_limit: CodeLimit = NO_CODE_LIMIT,
        known_parts: KnownParts | None = None,
        finds_growth: bool = True,
        searches_waits: bool = True,
    ) -> CheckResult:
        """Search until every promise that is not skipped is decided.

        Args:
            faults: the fault budgets.
            skipped: the names of the promises that are not checked.
            width: the maximum number of states expanded at each depth; see ``Beam``.
            limits: the limits of the search.
            on_progress: called several times a second.
            reduces: whether to remove dead messages, where that is exact.
            symmetry: whether to use symmetry reduction, if it can be verified completely.
            counts_evaluations: whether to count the calls of predicates. Their cached results are then discarded, as
                the count must not depend on earlier checks.
            samples_predicates: whether to test the predicates for purity, unless an earlier check did. A check
                that is unfinished and finds no violation leaves that to a later one.
            max_work: the work after which the search stops.
            known_moves: how many moves count as cached in that.
            code_limit: a further limit, if the model runs production code.
            known_parts: unless this is None, the search ends if a part of the state seems to grow without end.
            finds_growth: whether a search that runs out of work names the part that has grown.
            searches_waits: see ``Allowance``.

        Raises ``ModelError`` if the model raises an exception or is impure, and ``NotSymmetricError``.
        """
        self.allow(faults)
        if counts_evaluations and self._worker is not None:
            self._worker.property_tables = PropertyTables(self._worker.tables)
        properties = [prop for prop in self.properties if prop.name not in skipped]
        system = with_budgets(self._system, faults)
        check = Check(system, properties, limits=limits or Limits(), symmetry=symmetry, reduce=reduces)
        tested = {(prop.name, bool(faults.crashes)) for prop in properties}
        check_limits = CheckLimits.of(check.limits, time.monotonic())
        allowance = Allowance(
            max_work,
            on_progress=on_progress,
            searches_waits=searches_waits,
            is_bound_guessed=bound_of(system) != self._given_bound,
        )
        decision = decide(
            check,
            SharedTableEngine(
                self._system,
                faults,
                self._worker,
                width,
                known_moves,
                counts_evaluations,
                known_parts,
                code_limit,
            ),
            allowance,
            audit_extent=self._audit_extent(tested, samples_predicates=samples_predicates),
            starts=initial_states(self._system, faults),
            is_engine_metered=True,
        )
        if allowance.is_bound_guessed:  # it may hide the end of a long finite job
            with check_limits.applied():
                verdicts = [unless_traffic_ends(check, verdict) for verdict in decision.verdicts]
            decision = decision.with_verdicts(verdicts)
        # Later checks must neither go on testing a symmetry, nor inherit a cap or further timeouts.
        search = decision.search
        if search.tables.symmetry is None and not (search.is_capped or search.has_further_timeouts):
            self._worker = search.worker
        if decision.is_fully_audited:
            self.sampled |= tested
        result = self._result(check, decision, samples_predicates=samples_predicates)
        if finds_growth and result.max_work and result.growth is None:
            result = evolve(result, growth=decision.search.steady_growth())
        if names := {prop.name for prop in waiting_promises(system, decision.verdicts)}:
            early = self._run_early(faults, names, limits, on_progress, max_work, known_parts)
            result = result.with_early_timeouts(early)
        return result

    def _run_early(
        self,
        faults: Faults,
        names: set[str],
        limits: Limits | None,
        on_progress: ProgressCallback | None,
        max_work: float,
        known_parts: KnownParts | None,
    ) -> CheckResult:
        """Check some promises with early timeouts; see ``explorer/conclusion/early_timeouts.py``."""
        if self._early is None:
            check = Check(with_early_timeouts(with_bound(self._system, self._given_bound)), self._unbounded)
            self._early = CachedChecker(check, tests_purity=self._tests_purity)
        self._early.set_bound(bound_of(self._system))
        try:
            return self._early.run(
                without_premature(faults),
                frozenset(prop.name for prop in self.properties) - names,
                limits=evolve(limits or Limits(), max_states=None),
                on_progress=on_progress,
                reduces=True,
                samples_predicates=False,
                max_work=min(max_work, MAX_EARLY_WORK),
                known_parts=known_parts,
            )
        except ModelError:  # the model need not be written for early timeouts
            return CheckResult.aborted(StopReason.MAX_STATES)

    def set_bound(self, bound: Bound) -> None:
        """Prune the following checks by a bound, besides the given one. The responses of the model stay cached."""
        if (bound := self._given_bound | bound) == bound_of(self._system):
            return
        self._system = with_bound(self._system, bound)
        self.properties = tuple(apply_boundary(map(without_boundary, self._unbounded), self._system))
        if self._worker is not None:
            self._worker.tables.system = self._system
            self._worker.property_tables = PropertyTables(self._worker.tables)

    def set_fair_repairs(self, *, are_fair: bool) -> None:
        """Decide the following checks with fair restarts and heals, or with the fairness of the first check."""
        if isinstance(self._system, System) and self._fairness is not None:
            fairness = with_fair_repairs(self._fairness) if are_fair else self._fairness
            self._system = self._system.replace(fairness=fairness)

    def _audit_extent(self, tested: set[tuple[str, bool]], *, samples_predicates: bool) -> AuditExtent:
        if not self._tests_purity:
            return AuditExtent.NONE
        is_due = samples_predicates and not tested <= self.sampled
        return AuditExtent.FULL_IF_CONCLUSIVE if is_due else AuditExtent.SMALL

    def _result(
        self, check: Check, decision: Decision[SharedTableSearch], *, samples_predicates: bool
    ) -> CheckResult:
        search, effort = decision.search, decision.search.final_effort
        actions = [search.model.actions[move] for move in search.tally.moves.nonzero()[0].tolist()]
        result = CheckResult.of(check, decision, actions)
        needed = {prop.name for prop in check.properties if prop.kind is not PropertyKind.POSSIBLE}
        answered = {verdict.property.name for verdict in result.verdicts}
        if result.is_complete and not needed <= answered:
            reason = search.time_limit.reason or StopReason.MAX_MEMORY
            result = evolve(
                result, is_complete=False, is_cut=reason != StopReason.INTERRUPT, stopped_by=reason
            )
        # The purity test is charged even if this process has done it before, as work must not depend on a cache.
        is_tested = samples_predicates and decision.has_user_code and (search.is_complete or result.broken)
        if is_tested and not has_short_audit(check.system, decision.verdicts):
            sample_size = min(search.statistics.states, MAX_FIRST_STATES + MAX_WALK_STATES)
            effort = evolve(effort, purity_cases=sample_size * len(check.properties))
        effort = effort.with_extra_work(search.probing_work + decision.work_beyond)
        effort = evolve(effort, overhead=search.fruitless_work)
        is_out_of_work = result.stopped_by == StopReason.MAX_STATES and search.max_work < math.inf
        return evolve(
            result,
            effort=effort,
            is_reduced=effort.is_reduced,
            max_work=search.max_work if is_out_of_work else 0,
            waiting=search.store.count - search.order.passed,
            growth=search.endless,
            largest_sizes=dict(search.largest_sizes),
            lacks_dead_messages=search.lacks_dead_messages,
            parts_read=parts_read(self._system, check.properties, search.worker.property_tables.reads_of),
        )

    @reduced_gc()
    @monitoring.kept_on()
    def run_attempt(
        self, attempt: Attempt, faults: Faults, limits: Limits, on_progress: ProgressCallback | None = None
    ) -> CheckResult:
        """Run a search by rounds, or a novelty search on the same tables. Raises ``ModelError`` as ``run`` does."""
        self.allow(faults)
        properties = [prop for prop in self.properties if prop.name in attempt.bounds.properties]
        if isinstance(attempt.strategy, ByRounds):
            # On the shared system, the next check would repeat all its handler calls to test their purity.
            system = with_budgets(self._system, faults).again()
            rounds = RoundSearch(
                system,
                properties,
                attempt.seed,
                attempt.strategy.base_work,
                attempt.work,
                limits,
                on_progress,
            )
            return _attempt_result(attempt, rounds.run())
        search = NoveltySearch(
            self._system,
            properties,
            attempt.strategy,
            attempt.seed,
            starts=list(initial_states(self._system, faults)) if isinstance(self._system, System) else None,
            known=self._worker,
            limits=limits,
            on_progress=on_progress,
        )
        self._worker = search.advance(attempt.work).worker
        return _attempt_result(attempt, search, search.effective_strategy if search.is_exhausted else None)

    def check_under(self, faults: Faults) -> Check:
        """Return the check under some faults. Its system shares the cached answers of the handlers, and the polls."""
        self.allow(faults)
        if isinstance(self._system, System) and self.time_mode.is_timed:
            forget_withheld(self._system)  # each search over zones records its own withheld copies
        return Check(with_budgets(self._system, faults), self.properties, timing=self._timing)

    def allow(self, faults: Faults) -> None:
        """Start new tables if the present ones lack a kind of fault. Raises ``UsageError`` if the system refuses it."""
        system = self._system
        if isinstance(system, System) and any(
            getattr(faults, kind) and not getattr(system.faults, kind) for kind in _optional_faults(system)
        ):
            self._system, self._worker = _with_every_fault(system, faults), None


def _attempt_result(
    attempt: Attempt, search: NoveltySearch | RoundSearch, exhausted: Strategy | None = None
) -> CheckResult:
    result = evolve(
        CheckResult.aborted(search.stopped_by),
        states=search.statistics.states,
        effort=Effort(engine_work=search.work),
        max_work=attempt.work,
    )
    if search.sample is None and exhausted is None:
        return result
    return AttemptResult(**asdict(result, recurse=False), sample=search.sample, exhausted=exhausted)


def _with_every_fault(system: System, requested: Faults = NO_FAULTS) -> System:
    """Return the system with a budget of at least 1 for every applicable fault, keeping the restrictions."""
    optional = _optional_faults(system)
    faults = {
        kind: evolve(budget, count=max(1, budget.count))
        for kind, budget in system.faults
        if kind != "heals" and (kind != "premature" or system.timeouts.is_late)
        if kind not in optional
    }
    faults |= {kind: budget for kind, budget in requested if budget and kind in optional}
    return system.replace(faults=evolve(system.faults, **faults))


def _optional_faults(system: System) -> list[str]:
    """Return the kinds of faults that the tables include only once a check asks for them."""
    kinds = [name for name, kind in FAULTS.items() if kind.is_on_request]
    if len(system.roster.names) > MAX_PARTITIONED_NODES:
        kinds.append("partitions")  # the system may refuse them, which must not prevent the other checks
    return kinds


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
