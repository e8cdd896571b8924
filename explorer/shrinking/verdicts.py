"""Shrinks the counterexamples in the verdicts of a simulation."""

from collections.abc import Callable, Iterable
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check, promised
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.verdict import Outcome, Path, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.fairness import fairness_classes
from everyway.language.faults import Faults
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem

from .bounds import Counterexample, describe_lower_bounds
from .steps import shrink_path
from .violations import ViolationTest, explain_violation


def shrink_verdicts(check: Check, verdicts: Iterable[Verdict], time_limit: TimeLimit) -> list[Verdict]:
    """Return the verdicts with shrunk counterexamples, as far as the time limit allows.

    A counterexample stays a run of the system that was checked. If its steps also violate the property under lower
    bounds, the verdict's ``why`` names the lowest.
    """
    shrunk = list(verdicts)

    def shrink_all() -> None:
        for at, verdict in enumerate(shrunk):
            if verdict.outcome is Outcome.VIOLATED and verdict.path is not None and not verdict.is_shortest:
                shrunk[at] = _with_shrunk_path(check.system, verdict)
        for at, verdict in enumerate(shrunk):
            if verdict.outcome is Outcome.VIOLATED and verdict.path is not None and not verdict.why:
                shrunk[at] = evolve(verdict, why=_describe_lower_bounds(check, verdict))

    time_limit.try_call(shrink_all)
    return shrunk


def _with_shrunk_path(system: TransitionSystem, verdict: Verdict) -> Verdict:
    assert verdict.path is not None
    path = shrink_path(system, verdict.property, verdict.path)
    return verdict if path is verdict.path else with_path(system, verdict, path)


def with_path(system: TransitionSystem, verdict: Verdict, path: Path) -> Verdict:
    """Return a violation with another run, which ``ViolationTest`` has accepted."""
    prop = verdict.property
    if prop.kind is PropertyKind.TEMPORAL:
        from everyway.explorer.liveness.decision import violated  # it imports SciPy

        loop = ViolationTest(system, prop).find_loop(path)
        assert loop is not None
        return violated(prop, path, loop, system, fairness_classes(system))
    trapped = frozenset([path[-1].state] if prop.kind is PropertyKind.RECOVERABLE else [])
    return evolve(verdict, path=path, broken=explain_violation(prop, path), trapped=trapped)


def _describe_lower_bounds(check: Check, verdict: Verdict) -> str:
    assert verdict.path is not None
    found = Counterexample(check.system, verdict.property, verdict.path)
    return describe_lower_bounds(found, _check_factory(check, verdict))


def _check_factory(check: Check, verdict: Verdict) -> Callable[[Any, Faults | None], Check]:
    prop, system = verdict.property, check.system
    settings: Any = {}
    if isinstance(system, System):
        settings = {name: getattr(system, name) for name in ("timeouts", "network", "fairness", "copies")}
        settings["outage_effects"] = system.given_outage_effects
    # A promise may depend on the model's parameters, so it is looked up again.
    request: list[Property] | None = [prop]
    if is_implicit(prop) or prop.kind is PropertyKind.NO_DEADLOCK:
        request = None if promised(system) else []
    elif any(one.name == prop.name and _same_code(one.predicate, prop.predicate) for one in promised(system)):
        request = None

    def make_check(model: Any, faults: Faults | None) -> Check:
        deadlock = prop.kind is PropertyKind.NO_DEADLOCK
        if faults is not None and model is system.protocol:
            return Check(system.replace(faults=faults), [prop])
        asked = Check.of(model, request, faults=faults, deadlock=deadlock, **settings)
        return asked.with_implicit_promises()

    return make_check


def _same_code(one: Any, other: Any) -> bool:
    return bool(getattr(one, "__code__", one) == getattr(other, "__code__", other))
