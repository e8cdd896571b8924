"""The horizontal rules that mark where time advances in a picture of a timed run."""

from __future__ import annotations

from collections.abc import Container, Sequence
from typing import NamedTuple

from everyway.counterexamples.trace import Bar, Trace
from everyway.support.duration import format_time

BAR_WIDTHS = {"stop": 12, "wait": 22, "near": 16}
"""By tone, in pixels. They differ because bars may share a lifeline."""
LABEL_HEIGHT = 16
LONG_GAP_FACTOR = 10
"""A gap is long if it is at least so many times the shortest gap of its run."""


class TimeRule(NamedTuple):
    """A rule above a step, or below the last one."""

    time: str
    """E.g. "4 s", or "25 h (24 h later)" after a long gap."""
    is_long: bool
    bars: list[Bar]
    """The bars whose labels stand on this rule, because it is the first that they cross."""

    @property
    def height(self) -> int:
        """The pixels that it needs, with a line for each label."""
        return 8 + LABEL_HEIGHT * max(1, len(self.bars))


def time_rules(trace: Trace, times: Sequence[str], hidden: Container[int] = ()) -> dict[int, TimeRule]:
    """Return the rules by the numbers of the steps below them. ``times`` is the result of ``format_times``."""
    numbers = [number for number, time in enumerate(times, 1) if time and number not in hidden]
    gaps = {number: trace.times[number] - trace.times[number - 1] for number in numbers}
    shortest = min(filter(None, gaps.values()), default=0)
    rules = {}
    for number, gap in gaps.items():
        is_long = gap >= LONG_GAP_FACTOR * shortest > 0
        later = f" ({format_time(gap)} later)" if is_long else ""
        rules[number] = TimeRule(times[number - 1] + later, is_long, [])
    for bar in trace.bars:
        if bar.due:
            rules[bar.last] = TimeRule(bar.due, False, [])
        if crossed := [number for number in rules if bar.first < number <= bar.last]:
            rules[crossed[0]].bars.append(bar)
    return rules
