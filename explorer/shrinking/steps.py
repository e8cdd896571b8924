"""Deletes steps and faults from a counterexample, by delta debugging (Zeller & Hildebrandt, 2002)."""

import math
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations, groupby

from attrs import evolve

from everyway.explorer.control import prices
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.machinery.property import Property
from everyway.language.action import Action, is_fault
from everyway.language.semantics.runs import has_overdue_timeout, ignored_fields, trigger_of
from everyway.language.transition_system import TransitionSystem, runs_code

from .replayer import Replayer

MAX_PAIR_WORK = 5_000
"""Pairs of steps are deleted only until this many steps have been replayed."""
MAX_REPETITIONS = 7
"""Up to this many successive steps with the same trigger are deleted together."""
MAX_FRUITLESS_STEPS = 100_000
"""Shrinking ends once the runs that were tested since the last success have this many steps in all. Deleting each step
of a run takes quadratic time, and a run that has to count to a thousand loses none."""
MAX_WORK_WITH_CODE = 1.5
"""With production code, whose steps are slow and whose runs are long, shrinking ends after this much work."""

_Edit = tuple[int, Sequence[Visit]]
"""How many states of a path are kept, and the steps that follow them."""


def _size(path: Path) -> tuple[int, int]:
    faults = (is_fault(visit.action) for visit in path)
    return len(path), sum(faults)


def shrink_path(
    system: TransitionSystem, prop: Property, path: Path, should_stop: Callable[[], bool] = bool
) -> Path:
    """Return a counterexample from which no step can be deleted, and no fault removed, without losing the violation.

    In a run of hundreds of steps, not every deletion may be tried; see ``MAX_FRUITLESS_STEPS``. The same holds for
    production code; see ``MAX_WORK_WITH_CODE``.

    Args:
        system: a system, a model with shared variables, or a plain transition system.
        prop: the violated property.
        path: a counterexample. For a temporal property, ``ViolationTest.find_loop`` finds the loop of the result.
        should_stop: if it returns true, the smallest counterexample so far is returned.
    """
    actions = [visit.action for visit in path]
    if ignored_fields(actions) or has_overdue_timeout(actions):
        return (
            path  # the timeouts of another run would not be confirmed, or would each need a long look-ahead
        )
    replayer = Replayer(system, prop, system, path)
    fruitless_steps = 0
    max_steps = (
        MAX_WORK_WITH_CODE / (prices.CODE_FACTOR * prices.SHRINKING_STEP) if runs_code(system) else math.inf
    )

    def improve(edits: Iterator[_Edit]) -> bool:
        nonlocal path, fruitless_steps
        for kept, steps in edits:
            is_out_of_work = replayer.work + replayer.test.expansions > max_steps
            if is_out_of_work or fruitless_steps > MAX_FRUITLESS_STEPS or should_stop():
                break
            smaller = replayer.replay(path[:kept], steps, len(path))
            if smaller is not None and _size(smaller) < _size(path):
                path, fruitless_steps = smaller, 0
                return True
            fruitless_steps += len(path)
        return False

    def delete_chunks(size: int) -> bool:
        """Try to delete each chunk of steps, from the end of the path."""
        before = len(path)
        for first in reversed(range(1, len(path), size)):
            if first < len(path):
                improve(iter([(first, path[first + size :])]))
        return len(path) < before

    improve(iter([(1, path[1:])]))  # the property may be violated earlier
    for power in reversed(range(1, len(path).bit_length() - 1)):
        delete_chunks(1 << power)
    while (
        delete_chunks(1)
        or improve(_without_cycles(path))
        or improve(_without_repetitions(path))
        or improve(_without_faults(path))
        or improve(_without_pairs(path, replayer))
    ):
        pass
    return path


def _without_cycles(path: Path) -> Iterator[_Edit]:
    last = {visit.state: at for at, visit in enumerate(path)}
    for at, visit in enumerate(path):
        if last[visit.state] > at:
            yield at + 1, path[last[visit.state] + 1 :]


def _without_repetitions(path: Path) -> Iterator[_Edit]:
    """Yield the path without some successive steps that have the same trigger.

    If the leader of a view is its number modulo three, a node must skip three views or none.
    """
    first = 1
    for _, steps in groupby(path[1:], key=lambda visit: trigger_of(visit.action)):
        count = len(list(steps))
        for deleted in range(2, min(count, MAX_REPETITIONS) + 1):
            yield first, path[first + deleted :]
        first += count


def _without_faults(path: Path) -> Iterator[_Edit]:
    """Yield the path with a step that is no longer interrupted by a crash, or no longer premature."""
    for at, visit in enumerate(path):
        action = visit.action
        if isinstance(action, Action) and (action.crashed or action.is_false):
            whole = evolve(action, crashed=False, is_false=False, sent=action.sent + action.unsent, unsent=())
            yield at, [Visit(whole, None), *path[at + 1 :]]


def _without_pairs(path: Path, replayer: Replayer) -> Iterator[_Edit]:
    for second, first in combinations(reversed(range(1, len(path))), 2):
        if replayer.work > MAX_PAIR_WORK:
            return
        yield first, path[first + 1 : second] + path[second + 1 :]
