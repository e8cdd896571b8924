"""Finds the steps of a timed run that only repeat those before them, as the rounds of a heartbeat do."""

from collections.abc import Hashable

from everyway.counterexamples.trace import Trace

MAX_ROUND_STEPS = 40
MIN_REPETITIONS, MIN_REPEATED_STEPS = 2, 3
"""Fewer further rounds, or fewer steps in them, are not worth folding."""


def equal_rounds(trace: Trace) -> dict[range, int]:
    """Return the step numbers of each series of further rounds, with the length of the round that precedes it.

    No such series has a step that the report points to, and none crosses the start of a loop.
    """
    steps = trace.steps
    if not steps or steps[0].time is None:
        return {}
    kept = {len(steps), *trace.blamed, *trace.all_marked, *trace.repeated[:1]}
    kept.update(step.number for step in steps if step.deciding)
    kinds: dict[Hashable, int] = {}
    kind_of = {step.number: kinds.setdefault((step.action, step.changes), len(kinds)) for step in steps}

    def repetitions(first: int, length: int) -> range:
        end = first + length
        while end < len(steps) and end not in kept and kind_of[end] == kind_of[end - length]:
            end += 1
        return range(first + length, end - (end - first) % length)

    found, first = {}, 1
    while first < len(steps):
        series = {length: repetitions(first, length) for length in range(1, MAX_ROUND_STEPS + 1)}
        length = max(series, key=lambda length: len(series[length]))
        if len(series[length]) >= max(MIN_REPETITIONS * length, MIN_REPEATED_STEPS):
            found[series[length]] = length
            first = series[length].stop
        else:
            first += 1
    return found
