"""Root causes: tests which faults, orders and lasting values a violation needs.

``blame.py`` finds the last writes of the wrong values, which are often correct steps with wrong input. A step is called
a cause only if it has passed an experiment (``experiments.py``): a fault or an early timeout (``faults.py``), one of
two steps in a race (``races.py``), or a write that undoes another (``undoing.py``) or disables a helpful step for good
(``obstacles.py``). ``origins.py`` finds where a wrong value came from, which is a fact and need not be a cause.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from everyway.counterexamples.trace import RootCause

from .faults import early_timeout, needed_faults
from .obstacles import obstacles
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


def diagnose(run: Run) -> Diagnosis:
    """Return the tested causes of a violation, and the facts that explain it."""
    if not 0 < len(run.steps) <= MAX_STEPS:
        return Diagnosis()
    causes = needed_faults(run)
    if not run.experiments.is_stuck:
        causes = causes or early_timeout(run)
        causes += races(run, has_faults=bool(causes)) or undoing_write(run)
        has_order = any(
            cause.after for cause in causes
        )  # then the steps after that pair only pass on its result
        return Diagnosis(_in_order(causes), origins=tuple(origin(run, with_trigger=not has_order)))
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
