"""The engine: lists the drained states, searches without faults from all of them, and runs the guards."""

import time
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, override

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control import prices
from everyway.explorer.control.statistics import describe_limit
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide.audited_search import AuditExtent
from everyway.explorer.decide.decision import Decision
from everyway.explorer.decide.procedure import decide
from everyway.explorer.engine import Allowance, Explored, Recalled, SearchEngine, stopping_at_work
from everyway.explorer.portfolio.adapters.reduced import MAX_REPEATS
from everyway.explorer.portfolio.adapters.tables import TABLES
from everyway.explorer.portfolio.routes import explicit_work
from everyway.explorer.verdict import EarlyHeal, Outcome, UndecidedBy, Verdict, with_early_heal
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.invariants.machinery.state_constraint import apply_boundary, without_boundary
from everyway.language.boundary import parts_of
from everyway.language.fairness import Strength
from everyway.language.faults import NO_FAULTS
from everyway.language.network import Mailbox
from everyway.language.system import System
from everyway.support.errors import ModelError
lazy from everyway.explorer.engines.reduction.bursts import Traffic
lazy from everyway.explorer.engines.reduction.drained import DrainSearch
lazy from everyway.explorer.safeguards.regions.region import OutOfWorkError

from .conditions import bounded_on_nodes, lemmas_of, obstacle_for_check, obstacle_for_promise
lazy from .outages import LongOutages, checks_with_one_outage

MAX_WORK = 60.0
"""The limit of each search if the caller has none, in units of about a second."""
WORK_PER_DRAINED_STATE = 1e-4
"""The work of building one drained state and of storing it in the tables."""
SAMPLING_WORK, WAITS_WORK = 30.0, 8.0
"""The limit of all sampled outages together, and the most that a further check may spend on its waits."""
LONG_OUTAGE = "it may fail after a long outage"


class AfterFaultsSearch(Explored):
    """One use of the method: call ``run`` once. Each of its searches gets ``allowance.max_work``.

    Each step removes the promises that it cannot confirm, and records why.
    """

    def __init__(self, check: Check, allowance: Allowance) -> None:
        assert isinstance(check.system, System)
        self._check, self._system, self._allowance = check, check.system, allowance
        self._max_work = min(allowance.max_work, MAX_WORK)
        self._began = time.monotonic() - allowance.spent_seconds
        self._list = DrainSearch(
            bounded_on_nodes(self._system),
            [lemma for prop in check.properties for lemma in lemmas_of(prop) or ()],
            limits=check.limits,
            on_progress=allowance.on_progress,
            symmetry=check.symmetry,
            max_work=self._max_work / prices.REDUCED_OPERATION,
            max_repeats=MAX_REPEATS,
        )
        self.statistics, self.time_limit, self.stopped_by = self._list.statistics, self._list.time_limit, ""
        self._passes = {prop.name: Verdict(prop, Outcome.HOLDS) for prop in check.properties}
        """By name, the promises that every step so far has confirmed."""
        self._reasons: dict[str, str] = {}
        """By name, why each other promise has no pass."""
        self._work_after_list = 0.0

    def run(self) -> None:
        """Take the steps of the method, while some promise is left."""
        for step in (self._list_states, self._search_from_list, self._sample_outages, self._check_outages):
            if self._passes:
                step()
        if self._passes:
            self._system.applied_rules.update(self._list.system.applied_rules)
        self.statistics.seconds = time.monotonic() - self._began - self._allowance.spent_seconds

    def _withhold(self, reason: str, names: Sequence[str] | None = None, stopped_by: str = "") -> None:
        """Withhold the passes of some promises, or of all. ``stopped_by`` is the limit, if that is the reason."""
        for name in list(self._passes) if names is None else names:
            if self._passes.pop(name, None) is not None:
                self._reasons[name] = reason
        self.stopped_by = self.stopped_by or stopped_by

    def _list_states(self) -> None:
        listed = self._list.run(self._allowance.spent_seconds)
        if listed.found or listed.obstacles:
            self._withhold(
                "the premise of a leads_to may end before its goal", None, StopReason.NOT_REDUCIBLE
            )
        elif listed.obstacle:
            self._withhold(listed.obstacle, None, StopReason.NOT_REDUCIBLE)
        elif not listed.is_complete:
            self._withhold("the nodes have too many states", None, listed.stopped_by)
        elif WORK_PER_DRAINED_STATE * listed.drained_count > self._max_work:
            self._withhold("the nodes have too many states", None, StopReason.MAX_WORK)
        elif listed.traffic is Traffic.HEARTBEATS and self._system.fairness.deliveries is Strength.NONE:
            self._withhold("heartbeats may delay a message forever", None, StopReason.NOT_REDUCIBLE)

    def _search_from_list(self) -> None:
        calm = bounded_on_nodes(self._system).again().replace(faults=NO_FAULTS)
        first = next(calm.initial())
        starts = list(self._list.drained(evolve(first, mailboxes=(Mailbox(),) * len(first))))
        self._work_after_list += WORK_PER_DRAINED_STATE * len(starts)
        calm = calm.replace(bound=parts_of(calm).widen(calm.bound, starts)).starting_also_in(starts)
        promises = apply_boundary(map(without_boundary, self._check.properties), calm)
        decision = self._decide(evolve(self._check, system=calm, properties=promises))
        if decision is None:
            return
        self.statistics.states += decision.search.statistics.states
        for verdict in decision.verdicts:
            name = verdict.property.name
            if verdict.undecided_by in (UndecidedBy.LIMIT, UndecidedBy.TOO_MANY_WAITS):
                self._withhold("the runs without faults have too many states", [name], StopReason.MAX_WORK)
            elif verdict.outcome is not Outcome.HOLDS or verdict.is_partial:
                self._withhold("it may fail from a state that is perhaps unreachable", [name])
            elif reason := next(self._unsound_reads(decision.search, verdict.property), ""):
                self._withhold(reason, [name])
            elif self.statistics.pruned:
                scope = EarlyHeal(self._list.system.bound, is_drained=True)
                self._passes[name] = with_early_heal(
                    evolve(verdict, property=self._passes[name].property), scope
                )
        if self._passes:
            self._system.applied_rules.update(decision.applied_rules, decision.audit.findings)

    def _unsound_reads(self, search: Any, prop: Property) -> Iterator[str]:
        """Yield the reasons why a promise can tell the end of a real run from a run that starts in the list."""
        parts = {
            read.part
            for atom in properties_to_evaluate([prop])
            for read in search.worker.property_tables.reads_of(atom)
        }
        if "left" in parts:
            yield "the promise reads the fault budgets"
        if "messages" in parts and self._list.traffic is Traffic.HEARTBEATS:
            yield "the promise reads the messages in flight, and heartbeats never end"

    def _sample_outages(self) -> None:
        outages = LongOutages(self._system, SAMPLING_WORK)
        for name, verdict in list(self._passes.items()) if self.statistics.pruned else ():
            try:
                stalls = self.time_limit.try_call(partial(outages.stalls, verdict.property))
            except OutOfWorkError:
                self._withhold("long outages were too slow to sample", [name], StopReason.MAX_WORK)
            except ModelError:
                self._withhold(LONG_OUTAGE, [name])
            else:
                if stalls is None:
                    self._withhold("long outages were not sampled", None, self._interruption(self))
                elif stalls:
                    self._withhold(LONG_OUTAGE, [name])
        self._work_after_list += outages.work

    def _check_outages(self) -> None:
        for check in checks_with_one_outage(self._check) if self.statistics.pruned else ():
            promises = [prop for prop in check.properties if prop.name in self._passes]
            decision = self._decide(evolve(check, properties=promises)) if promises else None
            for verdict in decision.verdicts if decision is not None else ():
                name = verdict.property.name
                if verdict.outcome is Outcome.VIOLATED or verdict.unconfirmed is not None:
                    self._withhold(LONG_OUTAGE, [name])
                elif verdict.outcome is not Outcome.HOLDS or verdict.is_partial:
                    self._withhold("even one outage has too many states", [name], StopReason.MAX_WORK)

    def _decide(self, check: Check) -> Decision[Explored] | None:
        """Run an ordinary check. Return None, and withhold all passes, if its result cannot be used."""
        check = evolve(check, search="bfs", spill=None, reduce=True, stop_when_decided=True)
        allowance = Allowance(
            min(self._max_work, WAITS_WORK),
            spent_seconds=time.monotonic() - self._began,
            reason_to_stop=stopping_at_work(self._max_work),
            is_one_of_many=True,
        )
        try:
            decision: Decision[Explored] = decide(check, TABLES, allowance, audit_extent=AuditExtent.SMALL)
        except ModelError as error:
            if error.code == "assignment":  # it has changed a cached value, so no engine can go on
                raise
            self._withhold("the model raises an error in a state that is perhaps unreachable")
            return None
        self._work_after_list += explicit_work(decision.search) + decision.work_beyond
        self.difference = self.difference or decision.audit.difference
        if self.difference or decision.search.time_limit.reason or not decision.audit.is_finished:
            self._withhold("a further search did not finish", None, self._interruption(decision.search))
            return None
        return decision

    @staticmethod
    def _interruption(search: Explored) -> str:
        return search.time_limit.reason or StopReason.MAX_MEMORY

    @override
    def verdicts(self) -> tuple[Verdict, ...]:
        return tuple(
            self.undecided(prop, self._reasons[prop.name])
            if prop.name in self._reasons
            else self._passes[prop.name]
            for prop in self._check.properties
        )

    @property
    @override
    def limit_description(self) -> str:
        if self.stopped_by in (StopReason.NOT_REDUCIBLE, StopReason.MAX_WORK):
            return next(iter(self._reasons.values()))
        return describe_limit(self.stopped_by, self._check.limits, self.statistics)

    @override
    def obstacle_to(self, prop: Property) -> str:
        return self._reasons.get(prop.name, "") if self.stopped_by in ("", StopReason.NOT_REDUCIBLE) else ""

    @property
    @override
    def is_over_approximation(self) -> bool:
        return self._list.is_over_approximation

    @property
    @override
    def operations(self) -> int:
        return self._list.operations + int(self._work_after_list / prices.REDUCED_OPERATION)

    @property
    @override
    def covers_all_states(self) -> bool:
        return bool(self._passes)

    @override
    def recall(self, states: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        return self._list.recall(states, atoms)


class AfterFaultsEngine(SearchEngine[AfterFaultsSearch]):
    """Confirms promises of progress for any number of faults, without storing the messages that are in flight."""

    name = "the search after the last fault"

    @override
    def obstacle(self, check: Check, prop: Property | None = None) -> str:
        if (obstacle := obstacle_for_check(check)) or prop is None:
            return obstacle
        assert isinstance(check.system, System)
        return obstacle_for_promise(check.system, prop)

    @override
    def search(self, check: Check, allowance: Allowance) -> AfterFaultsSearch:
        search = AfterFaultsSearch(check, allowance)
        search.run()
        return search


AFTER_FAULTS = AfterFaultsEngine()
