"""Root causes: tests which faults and orders a violation needs.

``blame.py`` finds the last writes of the wrong values, which are often correct steps with wrong input. A step is called
a cause only if it has passed an experiment (``experiments.py``): a fault or an early timeout (``faults.py``), or one of
two steps in a race (``races.py``). Safety and liveness differ only in how the outcome of an experiment is judged
(``goals.py``).
"""

from everyway.counterexamples.trace import RootCause

from .faults import early_timeout, needed_faults
from .races import find_race
from .run import Run

MAX_STEPS = 500
"""Longer runs are not examined, because the work grows with the square of the length. The exception are the faults of a
timed run, which may need thousands of steps to outlast a timer."""


def root_causes(run: Run) -> tuple[RootCause, ...]:
    """Return the tested causes of a violation in the order of their steps, at most one for each step."""
    if not run.steps or (len(run.steps) > MAX_STEPS and run.bounds is None):
        return ()
    first: dict[int, RootCause] = {}
    for cause in _tested_causes(run):
        first.setdefault(cause.step, cause)
    return tuple(first[number] for number in sorted(first))


def _tested_causes(run: Run) -> list[RootCause]:
    faults = needed_faults(run)
    if run.bounds is not None:
        # The experiments on the order of steps ignore time bounds, which may force that order.
        return faults if faults or len(run.steps) > MAX_STEPS else early_timeout(run)
    if run.experiments.is_stuck and not run.experiments.is_trapped:
        # The goal may be reachable even from the loop, so reaching it in another order would show nothing.
        return faults
    faults = faults or early_timeout(run)
    race = find_race(run)
    return faults if race is None else [*faults, race]
