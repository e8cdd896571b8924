"""Finds the periodic timers whose common start a pass under time bounds takes for granted."""

from __future__ import annotations

from collections.abc import Iterator

from everyway.explorer.engine import Explored
from everyway.language.action import Kind
from everyway.language.finding import Finding
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.semantics.timeouts.due_timeouts import timer_of
from everyway.language.world import Timer

COMMON_START = Finding(
    "timers-start-together",
    "all timers start together; with @timeout(after=...), periodic ones have any phase",
    is_assumption=True,
)


def common_start(search: Explored) -> Iterator[Finding]:
    """Yield the assumption if two nodes have a timer that runs from the start, fires, and is started again."""
    if search.timed_steps is None:
        return
    clocks, steps = search.timed_steps
    if clocks.system.time_mode is TimeMode.DURATIONS:
        return
    first = {timer for world in clocks.system.initial() for timer in clocks.running_at_nodes(world)}
    fired: set[Timer] = set()
    restarted: set[object] = set()
    for before, action, after in steps if len({timer.node for timer in first}) > 1 else ():
        if action.kind is Kind.TIMEOUT:
            fired.add(timer_of(action))
        restarted.update(timer for timer, is_reset in clocks.timers_after(before, action, after) if is_reset)
    if len({timer.node for timer in first & fired & restarted}) > 1:
        yield COMMON_START
