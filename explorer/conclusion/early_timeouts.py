"""Decides a safety promise although the boundary keeps a late timer waiting (``liveness/wait_graph.py``).

Nothing says when such a timer would fire. But if every timeout may fire at any time, the system has all runs that it
has under any rule for late ones. So a safety promise that holds within the boundary then also holds with late timeouts.
A violation under early timeouts says nothing.
"""

from collections.abc import Collection, Iterable

from attrs import evolve

from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Verdict
from everyway.inspection.references import names_in
from everyway.invariants.machinery.promise_code import names_used
from everyway.invariants.machinery.property import Property
from everyway.language import Budget, Faults, System, Timeouts
from everyway.language.purity.model_code import ModelCode
from everyway.language.transition_system import TransitionSystem

_MODE_NAMES = frozenset({"is_late", "is_false", "is_fault", "note", "faults_left", "left", "spent"})
"""The attributes through which a promise or an observer can tell a late timeout from an early one."""


def waiting_promises(system: TransitionSystem, verdicts: Iterable[Verdict]) -> list[Property]:
    """Return the promises that a waiting timer has left undecided, and that early timeouts can decide."""
    waiting = [
        verdict.property
        for verdict in verdicts
        if verdict.rests_on_boundary and verdict.property.kind in SAFETY
    ]
    return unaware_of_timeouts(system, waiting)


def unaware_of_timeouts(system: TransitionSystem, promises: Collection[Property]) -> list[Property]:
    """Return the promises that cannot tell a late timeout from an early one; none if the system has no late ones."""
    if not (promises and isinstance(system, System) and system.has_late_timeouts) or system.clocked:
        return []
    observers = ModelCode([type(observer) for observer in system.initial_observers])
    observed = {name for function in observers.functions for name in names_in(function.__code__)}
    return [prop for prop in promises if _MODE_NAMES.isdisjoint(observed | names_used([prop]))]


def with_early_timeouts(system: System) -> System:
    """Return the system in which every timeout may fire at any time."""
    return system.replace(timeouts=Timeouts.EARLY, faults=without_premature(system.faults))


def without_premature(faults: Faults) -> Faults:
    """Return the budgets under early timeouts, of which none is a fault."""
    return evolve(faults, premature=Budget(0))


def with_passes(verdicts: Iterable[Verdict], held: Collection[str]) -> tuple[Verdict, ...]:
    """Return some verdicts, with a pass for each promise that has held under early timeouts."""
    return tuple(
        Verdict(verdict.property, Outcome.HOLDS) if verdict.property.name in held else verdict
        for verdict in verdicts
    )
