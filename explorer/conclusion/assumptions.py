"""The assumptions that follow from the settings of a check. The searches report all others as findings."""

from collections.abc import Iterable, Iterator

from everyway.explorer.check import Check
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.connection import describe_connection
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Network, System, Timeouts
from everyway.language.fairness import Strength, declared_fairness
from everyway.language.finding import Finding, assumption
from everyway.language.handler import Occasion
from everyway.language.semantics.fairness_summary import fair_steps, fairness_remarks
from everyway.language.semantics.lasting_faults import describe_restarts
from everyway.language.transition_system import fault_budgets

EXEMPT_NODES = "nodes-exempt"
FAULTY_NETWORKS = (Network.SET, Network.AT_LEAST_ONCE)
"""These lose or repeat messages without a budget. They add runs, so the heading names them."""


def all_assumptions(check: Check, findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Return the assumptions of the settings, and then those among some findings. Each text occurs once."""
    found = (*assumptions_of_settings(check), *(one for one in findings if one.is_assumption))
    return tuple({one.text: one for one in found}.values())


def assumed_repairs(check: Check, verdicts: Iterable[Verdict]) -> Iterator[Finding]:
    """Yield the restarts and heals on which the temporal promises of a single check may rely."""
    if not any(prop.kind is PropertyKind.TEMPORAL for prop in check.properties):
        return
    faults, fairness = fault_budgets(check.system), declared_fairness(check.system)
    limit = ", as far as the budget allows"
    if faults.restarts and fairness.restarts is Strength.WEAK:
        exception = describe_restarts(check.system)
        but = f", but {exception}" if exception else ""
        yield assumption("budgeted-repairs", f"crashed nodes restart{limit}{but}")
    has_early_heal = any(verdict.early_heal for verdict in verdicts)
    if (faults.partitions or faults.cuts) and fairness.heals is Strength.WEAK and not has_early_heal:
        yield assumption("budgeted-repairs", f"partitions heal{'' if faults.heals is None else limit}")


def assumptions_of_settings(check: Check) -> Iterator[Finding]:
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
