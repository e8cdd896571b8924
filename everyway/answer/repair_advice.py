"""Says what a single check has found with fair restarts and heals, and how to ask for that."""

from collections.abc import Iterator

from everyway.answer.arguments import format_budget, format_fairness, system_settings
from everyway.answer.repairs import RepairedResult, outcome_of_recovery, results_with_repairs
from everyway.explorer import Outcome
from everyway.invariants import atomic_commit
from everyway.invariants.machinery.property import PropertyKind, claim_of
from everyway.language import System
from everyway.language.fairness import Strength
from everyway.language.semantics.lasting_faults import LastingFaults, staying_down
from everyway.language.world import World
from everyway.support.naming import enumerated

from .dead_nodes import advise_on_ignored_repairs, describe_repairs
from .record import CheckRecord


def advise_on_failure(report: CheckRecord, *, in_python: bool) -> Iterator[str]:
    """Yield what restarts and heals would change about the violations and stalls of a check."""
    if not isinstance(report.system, System):
        return
    yield from advise_on_ignored_repairs(report.system, report.verdicts)
    yield from describe_missing_restarts(report, in_python=in_python)
    yield from describe_results_with_repairs(report, in_python=in_python)
    if report.system.faults.restarts and not any(prop.awaits_restarts for prop in report.check.properties):
        yield from describe_recovery(report, in_python=in_python)


def describe_results_with_repairs(report: CheckRecord, *, in_python: bool = False) -> Iterator[str]:
    """Yield one line for each outcome of the promises whose counterexample lacks a restart or a heal."""
    groups: dict[Outcome, list[RepairedResult]] = {}
    for result in results_with_repairs(report):
        groups.setdefault(Outcome.UNKNOWN if result.verdict is None else result.verdict.outcome, []).append(
            result
        )
    for outcome, results in groups.items():
        given, fair = report.system.fairness, results[0].system.fairness
        repairs, waived = describe_repairs(
            restarts=fair.restarts != given.restarts, heals=fair.heals != given.heals
        )
        names = enumerated([f'"{claim_of(report[result.name].property)}"' for result in results])
        suffix = "s" if len(results) == 1 else ""
        options = _options(report, results[0], in_python=in_python)
        if outcome is Outcome.HOLDS:
            yield f"{names} hold{suffix} if {repairs}. To assume that, use {options}. {waived} no longer checked"
        elif outcome is Outcome.VIOLATED:
            yield f"{names} also fail{suffix} if {repairs}. To see that run, use {options}"
        else:
            yield f"to check {names} for the runs in which {repairs}, use {options}"


def describe_recovery(report: CheckRecord, *, in_python: bool = False) -> Iterator[str]:
    """Yield whether a restart ends the blocking of a commit protocol, if a run blocks while a node is down."""
    is_blocked = any(
        verdict.property.name == atomic_commit.non_blocking.name
        and verdict.path
        and LastingFaults.of(report.system, [verdict.path[-1].state]).down
        for verdict in report.verdicts
    )
    if is_blocked and (outcome := outcome_of_recovery(report)) is not None:
        result = {
            Outcome.HOLDS: "a restart ends the blocking",
            Outcome.VIOLATED: "blocking can outlast a restart",
            Outcome.UNKNOWN: "to check what a restart changes",
        }[outcome]
        options = '"recovery", crashes=1, restarts=1' if in_python else "--crashes 1 --restarts 1 -p recovery"
        yield f"{result}: {options}"


def _options(report: CheckRecord, result: RepairedResult, *, in_python: bool) -> str:
    system = result.system
    has_more_restarts = system.faults.restarts != report.system.faults.restarts
    restarts = format_budget(system.faults.restarts)
    if in_python:
        keywords = (
            [f"restarts={restarts if restarts.isdecimal() else repr(restarts)}"] if has_more_restarts else []
        )
        return ", ".join([*keywords, f'fairness="{format_fairness(system.fairness)}"'])
    # The model's own fairness needs no option, but the user may have to replace one.
    fairness = []
    if "fairness" in system_settings(system) | system_settings(report.system):
        fairness = ["--fairness", system_settings(system).get("fairness") or format_fairness(system.fairness)]
    return " ".join([*(["--restarts", restarts] if has_more_restarts else []), *fairness])


def describe_missing_restarts(report: CheckRecord, *, in_python: bool = False) -> Iterator[str]:
    """Yield a hint if a run is stuck with a node down that should restart, because the budget has too few restarts."""
    system = report.system
    if not isinstance(system, System) or system.faults.restarts.count >= system.faults.crashes.count:
        return
    kinds = (PropertyKind.TEMPORAL, PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK)
    are_fair = system.fairness.restarts is not Strength.NONE
    for verdict in report.verdicts:
        run = verdict if verdict.unconfirmed is None else verdict.unconfirmed.verdict
        prop, end = verdict.property, run.path[-1].state if run.path else None
        is_down = isinstance(end, World) and end.up.count(False) > len(staying_down(system, [end]))
        if is_down and prop.kind in kinds and prop.repairs and (are_fair or prop.awaits_restarts):
            reason = "restarts are fair" if are_fair else f'"{claim_of(prop)}" relies on restarts'
            limit, needed = system.faults.restarts, system.faults.crashes.limit
            option = f"restarts={needed}" if in_python else f"--restarts {needed}"
            yield f"{reason}, but with restarts ≤ {limit} a node cannot restart: use {option}"
            return
