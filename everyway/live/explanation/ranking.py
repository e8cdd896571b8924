"""Orders the conflicts of a schedule by how directly they concern its failure."""

from __future__ import annotations

from collections.abc import Sequence

from ..events import LiveEvent, ScheduleFailure
from ..search.schedule import FAULTS
from .conflict import Conflict, Pattern
from .faults import find_fault_effects
from .operations import POSTGRES, REDIS, operations_of
from .races import find_races, find_rereads

MAX_OPERATIONS = 250
"""Races are searched among the last operations only, because the work grows with the cube of their number."""


def find_conflicts(
    steps: Sequence[LiveEvent], failure: ScheduleFailure, check_requests: Sequence[LiveEvent] = ()
) -> tuple[Conflict, ...]:
    """Return the conflicts of a failing schedule, the most relevant first: one for each table or key, and a dual write.

    A schedule may contain harmless races too. Relevant are those that involve a fault, which shrinking would have
    removed if it were not needed; the last request of an actor that failed; and the columns that the check read.
    """
    operations, checked = operations_of(steps), operations_of(check_requests)
    faults = {number for number, one in enumerate(steps, 1) if one.option.move in FAULTS}
    last = [one for one in operations if one.actor in failure.actors][-1:]
    order = [*Pattern, None]

    def rank(conflict: Conflict) -> tuple[int, ...]:
        reads = [one for one in checked if one.place == (conflict.server, conflict.target)]
        names = {name for one in reads for name in one.selected | one.tested}
        is_service = conflict.server not in (POSTGRES, REDIS)  # the check reads a fake without a request
        is_named = conflict.pattern is not None
        is_needed = not faults.isdisjoint(conflict.steps) or any(one.step in conflict.steps for one in last)
        is_checked = bool(reads) or is_service
        return (
            is_needed and is_named,
            is_named and is_checked and ("*" in names or not names.isdisjoint(conflict.columns)),
            is_named and is_checked,
            is_needed,
            is_named,
            is_checked,
            -order.index(conflict.pattern),
            conflict.pattern is Pattern.CHECK_THEN_INSERT and bool(conflict.columns),  # a lookup, not a count
            len(conflict.steps),
            conflict.steps[-1],
            conflict.steps[0],
        )

    found: dict[tuple[str, str, bool], Conflict] = {}
    candidates = [*find_fault_effects(steps, operations), *find_races(operations[-MAX_OPERATIONS:], last)]
    candidates = candidates or list(find_rereads(operations[-MAX_OPERATIONS:], checked))
    for conflict in sorted(candidates, key=rank, reverse=True):
        found.setdefault((conflict.server, conflict.target, conflict.pattern is Pattern.DUAL_WRITE), conflict)
    return tuple(found.values())
