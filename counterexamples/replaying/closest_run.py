"""The run that is shown for a goal that is never reached.

Every run misses the goal, so any of them is a true example. This module chooses an instructive one from a sample.
"""

from collections.abc import Collection, Iterable
from functools import cache, partial

from everyway.counterexamples.conditions.calls import HandlerCall, probing, progress_towards, taken_branches
from everyway.counterexamples.conditions.recorders import Branch
from everyway.counterexamples.runs.sample_runs import sample_runs
from everyway.counterexamples.trace import Trace
from everyway.invariants.machinery.property import Property
from everyway.language.action import is_fault
from everyway.language.time.timing import Timing
from everyway.language.transition_system import TransitionSystem

from .replay import replayed_miss


def closest_run(system: TransitionSystem, goal: Property, timing: Timing | None = None) -> Trace:
    """Return a run to where the system stops or circles, as close to an unreachable goal as any that was tried.

    Among equally close runs, it has the fewest faults, comes closest to the code that never runs, and is shortest.
    """
    runs = list(sample_runs(system, timing))
    with probing(system, goal.predicate) as prober:
        progress = cache(partial(progress_towards, goal.predicate))
        closeness = [max(progress(state) for _, state in run.schedule) for run in runs]
        calls = [prober.along(run.schedule) for run in runs]
    all_calls = list(dict.fromkeys(call for own in calls for call in own))
    taken = taken_branches(all_calls)

    def merit(index: int) -> tuple[float, ...]:
        schedule = runs[index].schedule
        faults = sum(is_fault(action) for action, _ in schedule)
        return closeness[index], -faults, _approach_to_dead_code(calls[index], taken), -len(schedule)

    return replayed_miss(system, goal, runs[max(range(len(runs)), key=merit)], timing, all_calls)


def _approach_to_dead_code(calls: Iterable[HandlerCall], taken: Collection[Branch]) -> float:
    """Return the sum of the best progress that some calls make towards each branch that is not ``taken``."""
    best: dict[Branch, float] = {}
    for call in calls:
        for evaluation in call.evaluations:
            if evaluation.skipped and evaluation.skipped not in taken:
                best[evaluation.skipped] = max(best.get(evaluation.skipped, 0), call.progress)
    return sum(sorted(best.values()))  # sorted, so that rounding does not depend on the order of the steps
