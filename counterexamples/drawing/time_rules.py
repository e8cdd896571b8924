"""The horizontal rules that mark where time advances in a picture of a timed run."""

from collections.abc import Container, Sequence
from typing import NamedTuple

from everyway.counterexamples.trace import Trace

BAR_WIDTHS = {"wait": 22, "near": 14}
"""The width in pixels of a bar of each colour. The widths differ so that overlapping bars stay visible."""
LABEL_HEIGHT, RULE_HEIGHT, BAR_GAP = 16, 24, 8
LONG_GAP_FACTOR = 10
"""A gap is long if it is at least so many times the shortest gap of its run."""


class TimeRule(NamedTuple):
    """A rule above a step."""

    time: str
    """E.g. "4 s", or "25 h (24 h later)" after a long gap."""
    is_long: bool


def time_rules(trace: Trace, times: Sequence[str], hidden: Container[int] = ()) -> dict[int, TimeRule]:
    """Return the rules by the numbers of the steps below them. ``times`` is the result of ``format_times``."""
    numbers = [number for number, time in enumerate(times, 1) if time and number not in hidden]
    gaps = {number: trace.times[number] - trace.times[number - 1] for number in numbers}
    shortest = min(filter(None, gaps.values()), default=0)
    rules = {}
    for number, gap in gaps.items():
        is_long = gap >= LONG_GAP_FACTOR * shortest > 0
        later = f" ({trace.time_format(gap)} later)" if is_long else ""
        rules[number] = TimeRule(times[number - 1] + later, is_long)
    return rules
