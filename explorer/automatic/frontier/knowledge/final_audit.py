"""Audits the final claims of an automatic search: the largest configurations in which each promise holds.

Each check has had a small audit of its own. This one is larger, and uses a new system with the configuration's own
fault budgets, so it shares no cache with the checks. It does share their polls, which define the steps.
"""

from everyway.explorer.automatic.frontier.checks.work import WorkBudget
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below, is_unlimited
from everyway.explorer.control import prices
from everyway.explorer.control.deadline import try_until
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.safeguards.audit import compare
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.semantics.bound import Bound

from .evidence import Evidence
from .implications import stated_bound, stated_level
from .recording import add_difference, add_violation
from .shrunk_violations import add_with_numbers

MIN_TOTAL_WORK, WORK_PER_SEARCH_WORK = 1_500, 150
"""The work for all claims, in the units of ``Sample``: a minimum, plus about 2.5 % of the work of the search."""
MIN_CLAIM_WORK = 150
"""Each configuration gets at least this much. If there are too many, those with the most states are audited."""
OVERTIME_SECONDS = 0.15
"""The audit may exceed the time limit of the search by this much."""


def audit_final_claims(evidence: Evidence, budget: WorkBudget, deadline: float) -> None:
    """Record the violations that samples of the final claims contain. Raises ``ModelError`` if the model fails."""
    claims = {} if evidence.time_mode.is_timed else _final_claims(evidence)
    total = MIN_TOTAL_WORK + WORK_PER_SEARCH_WORK * budget.used
    # Those of the reduced search have no size, and come last: their own audits have used a system with the same faults.
    by_size = sorted(claims, key=lambda config: (-evidence.sizes.get(config, 0), config))
    largest = by_size[: int(total / MIN_CLAIM_WORK)]

    def audit_each() -> None:
        for config in largest:
            check = evidence.check_at(config).with_added_bound(
                _claimed_bound(evidence, config, claims[config])
            )
            properties = [prop for prop in check.properties if prop.name in claims[config]]
            sample = Sample(check.system, properties).draw(total / len(largest))
            budget.overhead += prices.AUDIT_STEP * sample.work
            audited = compare(sample, [Verdict(prop, Outcome.HOLDS) for prop in properties])
            add_difference(evidence, audited.difference)
            for violation in audited.verdicts:
                name = violation.property.name
                if violation.outcome is not Outcome.VIOLATED:
                    continue
                if is_unlimited(config):
                    add_with_numbers(evidence, config, name, violation, deadline)
                else:
                    add_violation(evidence, name, config, violation)

    try_until(deadline + OVERTIME_SECONDS, audit_each)


def _claimed_bound(evidence: Evidence, config: Configuration, names: set[str]) -> Bound:
    """Return the stated bound, or the wider one that the report names for these passes."""
    bounding = evidence.bounding
    is_wider = all(bounding.level(name, config) >= bounding.rises > stated_level(evidence) for name in names)
    return bounding.bound(bounding.rises) if is_wider else stated_bound(evidence)


def _final_claims(evidence: Evidence) -> dict[Configuration, set[str]]:
    """Return the maximal configurations in which promises hold, each with the names of all that hold there."""
    held = {
        name: configs
        for name, configs in evidence.held.items()
        if evidence.properties[name].kind is not PropertyKind.POSSIBLE
    }
    return {
        config: {name for name in held if config in held[name]}
        for configs in {frozenset(configs) for configs in held.values()}
        for config in configs
        if not any(other != config and is_below(config, other) for other in configs)
    }
