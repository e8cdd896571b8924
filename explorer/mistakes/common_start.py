"""Finds the periodic timers whose common start a pass under time bounds takes for granted."""

from collections.abc import Iterator

from everyway.explorer.engine import Explored
from everyway.language.finding import Finding, assumption
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.world import Timer

COMMON_START = assumption("timers-start-together")


def common_start(search: Explored) -> Iterator[Finding]:
    """Yield the assumption if two nodes have a timer that runs from the start, fires, and is started again."""
    steps = search.timed_steps
    if steps is None or steps.clocks.system.time_mode is TimeMode.DURATIONS:
        return
    running = {timer for world in steps.clocks.system.initial() for timer in steps.clocks.running(world)}
    first = [timer for timer in running if isinstance(timer, Timer)]
    if (
        len({timer.node for timer in first}) > 1
        and len({one.node for one in first if steps.is_periodic(one)}) > 1
    ):
        yield COMMON_START
