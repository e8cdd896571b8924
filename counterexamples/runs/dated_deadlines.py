"""Labels each ``Deadline`` in a timed run with the times at which it passes and was made."""

from collections.abc import Sequence
from fractions import Fraction
from functools import partial
from typing import Any

from attrs import evolve

from everyway.language.deadlines import Deadline, labelled, timer_of_deadline
from everyway.language.semantics.deadline_slots import with_deadlines
from everyway.language.time.clocks import Clocks
from everyway.language.time.timed_system import Run
from everyway.support.duration import TimeFormat

from .spans import Span, find_spans


def with_dated_deadlines(clocks: Clocks, run: Run, times: Sequence[Fraction]) -> list[tuple[Any, Any]]:
    """Return an equal run whose deadlines read like timestamps: "12 s (lease from 2 s)"."""
    spans = find_spans(clocks, run)
    time_format = TimeFormat.of(times)

    def dated(number: int, running: Deadline) -> Deadline:
        timer = timer_of_deadline(running)
        own = [span for span in spans if span.clock == timer and span.first <= number <= span.last]
        if not own:  # a crash has erased it in the step that made it
            return running
        due = _describe_end(own[-1], times, clocks.bounds.timing.drift, time_format)
        return labelled(running, f"{due} ({running.name} from {time_format(times[own[-1].first])})")

    found = []
    for number, (action, world) in enumerate(run):
        action, states, cells = with_deadlines((action, world.states, world.cells), partial(dated, number))
        found.append((action, evolve(world, states=states, cells=cells)))
    return found


def _describe_end(span: Span, times: Sequence[Fraction], drift: Fraction, time_format: TimeFormat) -> str:
    """Return when a deadline passes in the run, or else when it would have."""
    if span.least is not None:
        return time_format(times[span.last])
    start, takes = times[span.first], span.rule.takes.drifting(drift)
    earliest = time_format(start + takes.low)
    if takes.high is None:
        return f"at least {earliest}"
    return earliest if takes.low == takes.high else f"{earliest}..{time_format(start + takes.high)}"
