"""The caveats of a result: what its verdicts assume, and which of that could change them.

A caveat is a ``Finding``. The searches report most of them. This module adds those that follow from the settings of
the check. ``language/finding_kinds.py`` says which claims each kind qualifies.
"""

from __future__ import annotations

import operator
from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from typing import TYPE_CHECKING, Any

from attrs import evolve

from everyway.explorer import Check, Finding, Outcome, Verdict
from everyway.explorer.mistakes.vacuity import FAIR_REPAIRS, assumptions
from everyway.explorer.verdict import EARLY_HEAL
from everyway.invariants.machinery.connection import describe_connection
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Network, System, Timeouts
from everyway.language.fairness import Strength, declared_fairness
from everyway.language.finding import COPY_WITHHELD, REQUESTS_MERGED, assumption
from everyway.language.finding_kinds import Claim, kind_of
from everyway.language.handler import Occasion
from everyway.language.semantics.fairness_summary import fair_steps, fairness_remarks
from everyway.language.semantics.lasting_faults import describe_restarts
from everyway.language.transition_system import fault_budgets
from everyway.support.naming import enumerated

from .record import CheckRecord, is_safety

if TYPE_CHECKING:
    from everyway.automatic.frontier.frontier import Frontier

EXEMPT_NODES = "nodes-exempt"
FAULTY_NETWORKS = (Network.SET, Network.AT_LEAST_ONCE)
"""These lose or repeat messages without a budget. They add runs, so the heading names them."""


def select(caveats: Iterable[Finding], claims: Iterable[Claim] | None) -> list[Finding]:
    """Return each caveat once, if it could change one of the claims. None selects all."""
    distinct = list({caveat.text: caveat for caveat in caveats}.values())
    if claims is None:
        return distinct
    claimed = reduce(operator.or_, claims, Claim.RUN)
    return [caveat for caveat in distinct if kind_of(caveat.code).qualifies & claimed]


def wording(caveats: Iterable[Finding], *, is_verbose: bool = False) -> list[str]:
    """Return the lines for the terminal. Unless it is verbose, they lack advice, and similar ones share a line."""
    if is_verbose:
        return [caveat.text for caveat in caveats]
    groups: dict[str, list[Finding]] = {}
    for caveat in caveats:
        is_shared = kind_of(caveat.code).plural and caveat.subject and not caveat.role
        short = evolve(caveat, text=caveat.summary or caveat.text)
        groups.setdefault(caveat.code if is_shared else short.text, []).append(short)
    return [describe_group(group) for group in groups.values()]


def describe_group(findings: Sequence[Finding]) -> str:
    """Return one line for findings of one kind and one role."""
    first, names = findings[0], list(dict.fromkeys(finding.subject for finding in findings))
    plural = kind_of(first.code).plural
    return plural.format(role=first.role, names=enumerated(names)) if plural and names[1:] else first.text


def claim_of_pass(prop: Property) -> Claim:
    """Return what is claimed by saying that a promise holds."""
    if prop.kind is PropertyKind.POSSIBLE:
        return Claim.RUN
    if prop.kind is PropertyKind.TEMPORAL:
        return Claim.PASS | Claim.LIVENESS
    return Claim.PASS | Claim.RECOVERY if prop.kind is PropertyKind.RECOVERABLE else Claim.PASS


def claim_of_verdict(verdict: Verdict) -> Claim:
    """Return what a verdict claims."""
    if verdict.outcome is Outcome.HOLDS:
        return claim_of_pass(verdict.property)
    if verdict.outcome is Outcome.UNKNOWN:
        return Claim.UNDECIDED
    if verdict.path is None:  # that a goal is never reached is a claim about all runs
        return Claim.PASS
    return Claim.RUN if is_safety(verdict) else Claim.NO_PROGRESS


def claims_of_frontier(frontier: Frontier) -> Iterator[Claim]:
    """Yield what an automatic search claims. After a bug, only a promise that is decided counts as a pass."""
    yield from (claim_of_verdict(found.verdict) for found in frontier.all_breaks)
    for standing in frontier.standings:
        if standing.outcome is Outcome.UNKNOWN and not frontier.mistakes:
            yield Claim.UNDECIDED
        is_decided = standing.outcome is Outcome.HOLDS and not frontier.scope_of(standing).undecided
        has_passed = standing.holds_without_faults or bool(standing.survived)
        if has_passed and (is_decided or not frontier.mistakes):
            yield claim_of_pass(standing.property)


def caveats_of_check(record: CheckRecord) -> Iterator[Finding]:
    """Yield all caveats of a single check."""
    check = record.check
    yield from caveats_of_settings(check)
    faults, fairness = fault_budgets(check.system), declared_fairness(check.system)
    if any(prop.kind is PropertyKind.TEMPORAL for prop in check.properties):
        limit = ", as far as the budget allows"
        if faults.restarts and fairness.restarts is Strength.WEAK:
            exception = describe_restarts(check.system)
            but = f", but {exception}" if exception else ""
            yield assumption("budgeted-repairs", f"crashed nodes restart{limit}{but}")
        has_early_heal = any(verdict.early_heal for verdict in record.verdicts)
        if (faults.partitions or faults.cuts) and fairness.heals is Strength.WEAK and not has_early_heal:
            yield assumption("budgeted-repairs", f"partitions heal{'' if faults.heals is None else limit}")
    yield from record.assumptions


def caveats_of_frontier(frontier: Frontier) -> Iterator[Finding]:
    """Yield all caveats of an automatic search. A limit on when a partition heals replaces the rule that it does."""
    repaired = [one.with_repairs for one in frontier.standings if one.with_repairs is not None]
    heals = [str(one.early_heal) for one in (*frontier.standings, *repaired) if one.early_heal]
    yield from caveats_of_settings(frontier.check)
    for finding in frontier.findings:
        is_replaced = finding.code == EARLY_HEAL or (
            bool(heals) and (finding.code, finding.subject) == (FAIR_REPAIRS, "heals")
        )
        if finding.is_assumption and not is_replaced:
            yield finding
    yield from (assumption(EARLY_HEAL, text) for text in heals)
    yield from (assumption(EXEMPT_NODES, text) for text in frontier.scope.exemptions(frontier.occurring))


def caveats_of_settings(check: Check) -> Iterator[Finding]:
    """Yield the rules of the timeouts, the network, the promises and the fairness that leave out runs."""
    system = check.system
    if isinstance(system, System):
        if system.has_handlers(Occasion.TIMEOUT) and not check.time_mode.is_timed:
            yield from _timeout_rules(system)
        if system.networks != {Network.BAG} and system.networks.isdisjoint(FAULTY_NETWORKS):
            yield assumption("network-restricted", system.network_conditions)
    notes = describe_connection(system, check.properties, names_skipped_nodes=False)
    for line in check.promise_scope:
        is_by_design = check.is_of_library_model and line not in notes
        yield assumption("library-nodes-skipped" if is_by_design else "promise-scope", line)
    if check.fairness:
        yield from _fairness_rules(check)


def _timeout_rules(system: System) -> Iterator[Finding]:
    if system.timeouts is Timeouts.NEVER:
        yield assumption("timeouts-restricted", system.timeout_conditions)
    elif system.timeouts.is_late:
        yield assumption("other-timeouts-late" if system.faults.premature else "timeouts-late")
    if system.timeouts is Timeouts.STAGGERED:
        yield assumption("timeouts-restricted", "staggered timeouts")


def _fairness_rules(check: Check) -> Iterator[Finding]:
    """Yield the fairness, worded for a reader who does not know the term."""
    system = check.system
    for strength, steps in fair_steps(system).items():
        if steps == "processes":
            text = "no process is delayed forever"
        elif strength is Strength.STRONG:
            text = f"if {steps} are possible again and again, they eventually happen"
        else:
            text = f"{steps} are not delayed forever"
        term = f"{strength.value} fairness"
        yield assumption(
            "strong-fairness" if strength is Strength.STRONG else "weak-fairness",
            f"{text} ({term})",
            summary=f"{term} of {steps}",
        )
    delays_timeouts = isinstance(system, System) and system.has_optional_steps_and_late_timeouts
    for remark in fairness_remarks(system):
        yield assumption("steps-optional" if delays_timeouts else "fairness-changed", remark)


def warned_assumptions(check: Check, findings: Iterable[Finding]) -> list[Finding]:
    """Return the assumptions for which an assertion that passes issues a warning."""
    return [
        one
        for one in assumptions(findings)
        if kind_of(one.code).warns and not _is_expected_limit(check.system, one.code)
    ]


def _is_expected_limit(system: Any, code: str) -> bool:
    """Return whether a limit on copies was chosen, or the retries are those of a protocol in the library."""
    if code not in (COPY_WITHHELD.code, REQUESTS_MERGED.code):
        return False
    if system.copies is not None:
        return code == COPY_WITHHELD.code
    bases = type(system.protocol).__mro__
    return system.protocol.merges_copies or any(
        one.__module__.startswith("everyway.models.") for one in bases
    )
