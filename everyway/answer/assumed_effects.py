"""Keeps the losses and suspicions of an outage within a promise's assumptions, so that a right design passes."""

from attrs import evolve

from everyway.explorer import Check, Verdict
from everyway.language import Budget, System
from everyway.language.faults import FAULTS
from everyway.language.semantics.outage_effects import unlimited_effects


def within_assumed_effects(check: Check, run: Verdict) -> Check:
    """Return a check that finds a run again, without the effects of an outage that its promise assumes to be limited.

    An outage causes any number of them. If the run has some within that limit, they become a budget.
    The check of a run that exceeds the limit is returned as it is.
    """
    system, promise = check.system, run.property.name
    if not (isinstance(system, System) and system.has_outages and run.path):
        return check
    actions = [visit.action for visit in run.path if visit.action]
    repeated = [] if run.loop is None else actions[run.loop :]
    assumptions = system.protocol.assumes
    if not all(one.allows_outage_effects(promise, actions) for one in assumptions):
        return check
    effects, faults = system.outage_effects, system.faults
    for kind in sorted(effects - unlimited_effects(assumptions, promise)):
        steps = [action for action in actions if FAULTS[kind].occurs_in(action)]
        if any(step.by_outage for step in steps):
            if any(step.by_outage for step in repeated) or system.scope.never_fail:
                continue  # a budget neither repeats forever, nor strikes a node that cannot fail
            faults = evolve(faults, **{kind: Budget(len(steps))})
        effects -= {kind}
    if effects == system.outage_effects:
        return check
    return evolve(check, system=system.replace(outage_effects=effects, faults=faults))
