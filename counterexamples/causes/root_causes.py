"""Root causes: tests which faults, orders and lasting values a violation needs.

``blame.py`` finds the last writes of the wrong values, which are often correct steps with wrong input. A step is called
a cause only if it has passed an experiment (``experiments.py``): a fault or an early timeout (``faults.py``), one of
two steps in a race (``races.py``), or a write that undoes another (``undoing.py``) or disables a helpful step for good
(``obstacles.py``). ``origins.py`` finds where a wrong value came from, which is a fact and need not be a cause.
``ranking.py`` picks the steps that pictures mark.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import evolve, frozen

from everyway.counterexamples.trace import RootCause

from .faults import early_timeout, needed_faults
from .obstacles import obstacles
from .origins import origin
from .races import races
from .ranking import marked_steps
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
    """Return the tested causes of a violation, the facts that explain it, and the steps to inspect first."""
    if not 0 < len(run.steps) <= MAX_STEPS:
        return Diagnosis()
    found = _causes_and_facts(run)
    return evolve(found, marked=marked_steps(run, found.root_causes, (*found.obstacles, *found.origins)))


def _causes_and_facts(run: Run) -> Diagnosis:
    causes = needed_faults(run)
    if run.bounds is not None:
        # The experiments on the order of steps ignore time bounds, which may force that order.
        return Diagnosis(_in_order(causes or early_timeout(run)), origins=tuple(origin(run, [])))
    if not run.experiments.is_stuck:
        causes = causes or early_timeout(run)
        racing = races(run, has_faults=bool(causes))
        # Beside a crash that has erased a value, an ordinary reset such as the end of a lease is not to blame.
        has_erasure = any(cause.fields for cause in causes)
        causes += racing or ([] if has_erasure else undoing_write(run))
        return Diagnosis(_in_order(causes), origins=tuple(origin(run, racing)))
    blockers, facts = obstacles(run)
    if run.experiments.is_trapped and not (causes or blockers):
        causes += early_timeout(run) or races(run, has_faults=False)
    return Diagnosis(_in_order([*causes, *blockers]), obstacles=_in_order(facts))


def _in_order(found: Iterable[RootCause]) -> tuple[RootCause, ...]:
    """Return the first entry for each step, in the order of the steps."""
    first: dict[int, RootCause] = {}
    for cause in found:
        first.setdefault(cause.step, cause)
    return tuple(first[number] for number in sorted(first))
