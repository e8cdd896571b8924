"""Which violations are bugs: those within the model's assumptions, and at its default parameters."""

from collections.abc import Iterator

from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
)
from everyway.explorer.automatic.frontier.space.inference import is_about_dead_nodes
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.faults import OUTAGES
from everyway.language.transition_system import fault_assumptions

from .doubted import open_doubts
from .evidence import Evidence
from .implications import is_held, is_implied


def needed_by_run(evidence: Evidence, name: str, config: Configuration) -> tuple[Configuration, Verdict]:
    """For a violation in a configuration, return the configuration that its run needs, and the run there."""
    lowered = evidence.lowered.get((name, config))
    return (config, evidence.violations[name][config]) if lowered is None else lowered[:2]


def needs_excused_effects(evidence: Evidence, name: str, verdict: Verdict) -> bool:
    """Return whether an outage gives the run of a verdict more losses or suspicions than the promise assumes."""
    path = (verdict.unconfirmed.verdict if verdict.unconfirmed else verdict).path
    assumptions = fault_assumptions(evidence.check.system)
    actions = [visit.action for visit in path if visit.action] if path and assumptions else []
    actions = [one for one in actions if not getattr(one, "is_timed_suspicion", False)]  # these are no faults
    has_effects = any(action.by_outage for action in actions)
    return has_effects and not all(one.allows_outage_effects(name, actions) for one in assumptions)


def excused_outages(evidence: Evidence, name: str) -> set[str]:
    """Return the kinds of outages that a promise must survive, but whose failing run ``needs_excused_effects``."""
    runs = [needed_by_run(evidence, name, config) for config in evidence.violations[name]]
    return {
        kind
        for config, verdict in (*runs, *open_doubts(evidence, name).items())
        if needs_excused_effects(evidence, name, verdict)
        and evidence.space.is_within_assumptions(name, config)
        for kind in OUTAGES
        if evidence.space.level(kind, config)
    }


def is_bug(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether the violation of a promise in a configuration needs no faults beyond the assumptions."""
    if evidence.properties[name].kind is PropertyKind.POSSIBLE and name not in evidence.reading_budgets:
        return True  # fewer faults do not reach the goal either
    needed, violation = needed_by_run(evidence, name, config)
    if needs_excused_effects(evidence, name, violation):
        return False
    faults = evidence.space.subject(needed)[1]
    assumptions = fault_assumptions(evidence.check.system)
    if evidence.relies_on_restarts(name):
        assumptions = [one for one in assumptions if not is_about_dead_nodes(one, evidence.properties[name])]
    return faults is None or all(one.allows(name, faults) for one in assumptions)


def _bugs(evidence: Evidence) -> Iterator[tuple[str, Configuration]]:
    for name, violations in evidence.violations.items():
        yield from ((name, one) for one in violations if is_bug(evidence, name, one))


def has_found_bug(evidence: Evidence) -> bool:
    """Return whether a promise has a bug, and is not known to hold with the default parameters."""
    for name, config in _bugs(evidence):
        restored = evidence.space.restored(config)
        if restored == config or (restored in evidence.sizes and not is_held(evidence, name, restored)):
            return True
    return False


def has_confirmed_bug(evidence: Evidence, *, are_faults_tried: bool) -> bool:
    """Return whether a bug needs no lowered parameter, so that no later result can withdraw it.

    A ``possible`` promise that is never satisfied counts only after the faults were tried, as it may need one.
    """
    return any(
        not evidence.space.is_lowered(config)
        and (are_faults_tried or evidence.properties[name].kind is not PropertyKind.POSSIBLE)
        for name, config in _bugs(evidence)
    )


def has_unbroken_promise(evidence: Evidence) -> bool:
    """Return whether one of the user's promises, other than a goal, has no violation."""
    return any(
        not (is_implicit(prop) or prop.kind is PropertyKind.POSSIBLE or evidence.violations[name])
        for name, prop in evidence.properties.items()
    )


def may_need_fault(evidence: Evidence, name: str) -> bool:
    """Return whether a ``possible`` promise is still undecided under some single fault."""
    excluded = ("crashes", "restarts") if evidence.undeclared is not None else ()
    axes = [axis for axis in evidence.axes if axis.is_fault and axis.name not in excluded]
    singles = (evidence.space.alone(axis, min(axis.usual + 1, axis.last_sampled)) for axis in axes)
    return not all(is_implied(evidence, name, config) for config in singles)


def has_confirmed_run(evidence: Evidence) -> bool:
    """Return whether some violation has a run, and no later result can withdraw one.

    That can happen to a goal that is not reached yet, and to a run that needs a lowered parameter.
    """
    found = [item for violations in evidence.violations.values() for item in violations.items()]
    return bool(found) and not any(
        violation.path is None or evidence.space.is_lowered(config) for config, violation in found
    )
