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
from everyway.support.duration import Interval, format_time

from .spans import Span, find_spans


def with_dated_deadlines(clocks: Clocks, run: Run, times: Sequence[Fraction]) -> list[tuple[Any, Any]]:
    """Return an equal run whose deadlines read like timestamps: "12 s (lease from 2 s)"."""
    spans = find_spans(clocks, run)

    def dated(number: int, running: Deadline) -> Deadline:
        timer = timer_of_deadline(running)
        own = [span for span in spans if span.clock == timer and span.first <= number <= span.last]
        if not own:  # a crash has erased it in the step that made it
            return running
        due = _describe_end(own[-1], times, clocks.bounds.timing.drift)
        return labelled(running, f"{due} ({running.name} from {format_time(times[own[-1].first])})")

    found = []
    for number, (action, world) in enumerate(run):
        action, states, cells = with_deadlines((action, world.states, world.cells), partial(dated, number))
        found.append((action, evolve(world, states=states, cells=cells)))
    return found


def _describe_end(span: Span, times: Sequence[Fraction], drift: Fraction) -> str:
    """Return when a deadline passes in the run, or else when it would have."""
    if span.least is not None:
        return format_time(times[span.last])
    start, takes = times[span.first], span.rule.takes.drifting(drift)
    return str(Interval(start + takes.low, None if takes.high is None else start + takes.high))
