"""The second answer of a single check: whether a liveness promise holds if nodes restart and partitions heal."""

from collections.abc import Sequence
from typing import NamedTuple

from attrs import evolve, frozen

from everyway.answer.follow_up import decide_further, skipping_unfit_checks
from everyway.explorer import Check, Limits, Outcome, Verdict
from everyway.explorer.engine import Allowance, Explored, SearchEngine
from everyway.explorer.resolvers.promises import extra_promises
from everyway.invariants import atomic_commit
from everyway.language import Budget, Faults, System, World
from everyway.language.semantics.lasting_faults import LastingFaults, with_fair_repairs

from .awaited_nodes import is_restart_advised
from .record import CheckRecord
from .shown_breaks import lasting_faults

MAX_STATES = 50_000
"""The limit of a new search. The states of the first one are used again whatever their number."""


class RepairedResult(NamedTuple):
    """The result for a promise whose counterexample lacks a restart or a heal."""

    name: str
    lasting: LastingFaults
    system: System
    """The system in which these repairs are fair, with a restart for each crash."""
    verdict: Verdict | None
    """The verdict in that system; None if that search would not be small."""


@frozen
class _FinishedSearch(SearchEngine[Explored]):
    """Returns a search that has run already."""

    name = "the first search"
    finished: Explored

    def search(self, check: Check, allowance: Allowance) -> Explored:
        return self.finished


def results_with_repairs(report: CheckRecord) -> list[RepairedResult]:
    """Return the second answer for each violated or stalled promise that needs one."""
    system = report.system
    if not isinstance(system, System):
        return []
    lasting = {verdict.property: _missing_repairs(report.check, verdict) for verdict in report.verdicts}
    promises = [prop for prop, faults in lasting.items() if faults]
    if not promises:
        return []
    fair = _with_fair_repairs(system, needs_restarts=any(faults.down for faults in lasting.values()))
    known = report._with_repairs
    if not known:
        known.update(dict.fromkeys(prop.name for prop in promises))
        check = evolve(report.check, system=fair, properties=promises)
        known.update((verdict.property.name, verdict) for verdict in _decide(report, check))
    return [RepairedResult(prop.name, lasting[prop], fair, known[prop.name]) for prop in promises]


def outcome_of_recovery(report: CheckRecord) -> Outcome | None:
    """Return whether the model's extra promise ``recovery`` survives one crash with restart; None if it has none."""
    system = report.system
    if not isinstance(system, System) or atomic_commit.recovery not in extra_promises(system):
        return None
    restarting = system.replace(faults=Faults(crashes=Budget(1), restarts=Budget(1)))
    check = Check.of(restarting, atomic_commit.recovery, deadlock=False, timing=report.check.timing)
    verdicts = _decide(evolve(report, search=None), evolve(check, limits=report.check.limits))
    return verdicts[0].outcome if verdicts else Outcome.UNKNOWN


def _missing_repairs(check: Check, verdict: Verdict) -> LastingFaults:
    """Return the faults that last in the run of a verdict, and whose repair is worth assuming."""
    system, prop = check.system, verdict.property
    run = verdict if verdict.unconfirmed is None else verdict.unconfirmed.verdict
    end = run.path[-1].state if run.path else None
    if not isinstance(end, World) or not (verdict.outcome is Outcome.VIOLATED or verdict.has_stalled):
        return LastingFaults()
    lacks_restart = not (end.faults_left("restarts") or prop.awaits_restarts)
    lasting = lasting_faults(system, run, lacks_restart=lacks_restart)
    down = tuple(name for name in lasting.down if system.may_strike("restarts", name))
    if not (system.faults.restarts or is_restart_advised(check, run, down)):
        down = ()
    return LastingFaults(down, lasting.repairable(system, end).is_split)


def _with_fair_repairs(system: System, *, needs_restarts: bool) -> System:
    """Make all repairs fair that have a budget, because otherwise the next counterexample would lack another one."""
    faults = system.faults
    may_restart = needs_restarts or bool(faults.restarts)
    may_heal = bool(faults.partitions or faults.cuts) and (faults.heals is None or bool(faults.heals))
    fairness = with_fair_repairs(system.fairness, restarts=may_restart, heals=may_heal)
    if may_restart and faults.restarts.count < faults.crashes.count:
        system = system.replace(
            faults=evolve(faults, restarts=evolve(faults.restarts, count=faults.crashes.count))
        )
    return system.replace(fairness=fairness)


def _decide(report: CheckRecord, check: Check) -> list[Verdict]:
    """Return the verdicts that are decided or have stalled. If only the fairness differs, no search is repeated."""
    graph = None if report.search is None else report.search.with_graph
    again = None
    if graph is not None and check.system.faults == report.system.faults:
        again = graph.with_fairness(check.system)
    verdicts: Sequence[Verdict] = ()
    with skipping_unfit_checks():
        if again is None:
            limits = Limits(check.limits.max_depth, MAX_STATES, report.patience, check.limits.max_memory)
            verdicts = decide_further(check, limits).verdicts
        else:
            verdicts = decide_further(check, check.limits, _FinishedSearch(again)).verdicts
    return [verdict for verdict in verdicts if verdict.outcome is not Outcome.UNKNOWN or verdict.has_stalled]
