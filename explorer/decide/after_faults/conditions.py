"""The conditions under which a promise holds if it holds from each drained state, as far as they are known early."""

from everyway.explorer.check import Check
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import constraint_of, without_boundary
from everyway.invariants.machinery.temporal import Both, Constant, Either, Formula, Release, Until
from everyway.language.boundary import parts_of
from everyway.language.fairness import Strength
from everyway.language.faults import Timeouts
from everyway.language.network import Network
from everyway.language.system import System
from everyway.language.world import World
lazy from everyway.explorer.engines.reduction.conditions import obstacle_for_system
lazy from everyway.explorer.liveness.pending import Obligation


def obstacle_for_check(check: Check) -> str:
    """Return why the runs of a system need not come to a listed state after their last fault; otherwise ""."""
    system = check.system
    if not isinstance(system, System):
        return "the model has no messages"
    if obstacle := obstacle_for_system(bounded_on_nodes(system), check.limits):
        return obstacle
    obstacles = {
        "there are no faults": not any(budget for kind, budget in system.faults if kind != "heals"),
        "timeouts are early": system.timeouts is Timeouts.EARLY or bool(system.clocked),
        "a set network keeps its messages": Network.SET in system.networks,
        "the model has a state_constraint": constraint_of(system) is not None,
        "a strict check must know what never happens": check.strict,
        "the reference engine was asked for": check.engine == "reference",
    }
    return next((obstacle for obstacle, applies in obstacles.items() if applies), "")


def obstacle_for_promise(system: System, prop: Property) -> str:
    """Return why a promise may depend on more than what follows the last restart and heal; otherwise ""."""
    faults, fairness = system.faults, system.fairness

    def may_rely_on(strength: Strength) -> bool:
        return prop.repairs and (strength is not Strength.NONE or prop.kind is not PropertyKind.TEMPORAL)

    are_all_allowed = faults.restarts.count >= faults.crashes.count and not faults.restarts.only
    always_restarts = are_all_allowed and not system.optional_restarts
    always_heals = faults.heals is None
    if lemmas_of(prop) is None:
        return "the promise is not only about the end of a run"
    if faults.crashes and not (always_restarts and may_rely_on(fairness.restarts)):
        return "a crashed node may stay down"
    if (faults.partitions or faults.cuts) and not (always_heals and may_rely_on(fairness.heals)):
        return "a partition may last forever"
    return ""


def lemmas_of(prop: Property) -> list[Property] | None:
    """Return the step promises under which a run keeps a promise if its end does; None if there are none."""
    prop = without_boundary(prop)
    if prop.kind is not PropertyKind.TEMPORAL:
        has_no_premise = prop.kind is PropertyKind.RECOVERABLE and prop.when is None
        return [] if has_no_premise or prop.kind is PropertyKind.NO_DEADLOCK else None
    if _is_about_the_end(prop.formula):
        return []
    match prop.formula, Obligation.all_of(prop):
        case Release(), [Obligation(goal, trigger)] if trigger is not None:  # leads_to
            is_due, is_met = Obligation(trigger, None).is_met, Obligation(goal, None).is_met

            def stays_due(before: World, _: object, after: World) -> bool:
                return not is_due(before) or is_met(before) or is_due(after) or is_met(after)

            return [Property(f"{prop.name} stays due", PropertyKind.EVERY_STEP, stays_due)]
    return None


def _is_about_the_end(formula: Formula) -> bool:
    """Return whether a formula is true of a run if it is true of some suffix."""
    match formula:
        case Until(Constant(True), _) | Release(Constant(False), Until(Constant(True), _)):
            return True
        case Both() | Either():
            return all(map(_is_about_the_end, formula.parts()))
    return False


def bounded_on_nodes(system: System) -> System:
    """Return a system without the limits of its bound on messages, which the list does not need."""
    return system.replace(bound=parts_of(system).on_nodes(system.bound))


def describe_obstacle(why: str) -> str:
    """Return the clause of a report on why this method has not confirmed a promise."""
    return f"not confirmed after the last fault either, as {why}"
