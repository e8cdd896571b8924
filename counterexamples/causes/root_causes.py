"""Root causes: tests which faults, orders and lasting values a violation needs.

``blame.py`` finds the last writes of the wrong values, which are often correct steps with wrong input. A step is called
a cause only if it has passed an experiment (``experiments.py``): a fault or an early timeout (``faults.py``), one of
two steps in a race (``races.py``), or a write that undoes another (``undoing.py``) or disables a helpful step for good
(``obstacles.py``). ``origins.py`` finds where a wrong value came from, which is a fact and need not be a cause.
Safety and liveness differ only in how the outcome of an experiment is judged (``goals.py``).
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve, frozen

from everyway.counterexamples.trace import RootCause
from everyway.invariants.property import PropertyKind

from .faults import early_timeout, needed_faults
from .obstacles import disabling_writes, turning_point
from .origins import origin
from .races import races
from .run import Run
from .undoing import undoing_write

MAX_STEPS = 500
"""Longer runs are not examined, because the work grows with the square of the length."""


@frozen
class Diagnosis:
    """The fields of a ``Trace`` that say why it violates its promise."""

    root_causes: tuple[RootCause, ...] = ()
    origins: tuple[RootCause, ...] = ()
    obstacles: tuple[RootCause, ...] = ()
    marked: tuple[int, ...] = ()


def diagnose(run: Run) -> Diagnosis:
    """Return the tested causes of a violation, the facts that explain it, and the steps to mark."""
    if not 0 < len(run.steps) <= MAX_STEPS:
        return Diagnosis()
    found = _causes_and_facts(run)
    marked = {cause.step for cause in (*found.root_causes, *found.obstacles)}
    # A lasso or a deadlock ends with whatever was left to do. In any other run the last step breaks the promise.
    if run.experiments.prop.kind not in (PropertyKind.TEMPORAL, PropertyKind.NO_DEADLOCK):
        marked.add(len(run.steps))
    return evolve(found, marked=tuple(sorted(marked)))


def _causes_and_facts(run: Run) -> Diagnosis:
    is_stuck = run.experiments.is_stuck
    causes = needed_faults(run)
    if run.bounds is not None:
        # The experiments on the order of steps ignore time bounds, which may force that order.
        return Diagnosis(_in_order(causes or early_timeout(run)), origins=tuple(origin(run, [])))
    if is_stuck and not run.experiments.is_trapped:
        # The goal may be reachable even from the loop, so reaching it in another order would show nothing.
        return Diagnosis(_in_order(causes), obstacles=tuple(turning_point(run)))
    causes = causes or early_timeout(run)
    racing = races(run, has_faults=bool(causes))
    # Beside a crash that has erased a value, an ordinary write such as the end of a lease is not to blame.
    has_erasure = any(cause.fields for cause in causes)
    causes += racing
    if not (racing or has_erasure):
        causes += disabling_writes(run, causes) if is_stuck else undoing_write(run)
    if is_stuck:
        return Diagnosis(_in_order(causes), obstacles=() if causes else tuple(turning_point(run)))
    return Diagnosis(_in_order(causes), origins=tuple(origin(run, racing)))


def _in_order(found: Iterable[RootCause]) -> tuple[RootCause, ...]:
    """Return the first entry for each step, in the order of the steps."""
    first: dict[int, RootCause] = {}
    for cause in found:
        first.setdefault(cause.step, cause)
    return tuple(first[number] for number in sorted(first))
