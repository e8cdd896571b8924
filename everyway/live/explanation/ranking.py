"""Orders the candidates of a schedule by how directly they concern its failure."""

from collections.abc import Collection, Sequence

from ..events import LiveEvent
from ..search.schedule import FAULTS
from .conflict import Candidate, Pattern
from .faults import find_fault_effects
from .operations import POSTGRES, REDIS, operations_of
from .races import find_races

MAX_OPERATIONS = 250
"""Races are searched among the last operations only, because the work grows with the cube of their number."""


def find_candidates(
    steps: Sequence[LiveEvent], failed_actors: Collection[str], check_requests: Sequence[LiveEvent] = ()
) -> list[Candidate]:
    """Return the patterns of a failing schedule in the order in which they are tested, and reported if they pass.

    First comes an expired lock, which is what permits the other races. Then come those that involve a fault, which
    shrinking would have removed if it were not needed; the last request of an actor that failed; and the columns that
    the check read.
    """
    operations, checked = operations_of(steps), operations_of(check_requests)
    faults = {number for number, one in enumerate(steps, 1) if one.option.move in FAULTS}
    last = [one for one in operations if one.actor in failed_actors][-1:]

    def rank(candidate: Candidate) -> tuple[int, ...]:
        conflict = candidate.conflict
        assert conflict.pattern is not None
        reads = [one for one in checked if one.place == (conflict.server, conflict.target)]
        names = {name for one in reads for name in one.selected | one.tested}
        is_service = conflict.server not in (POSTGRES, REDIS)  # the check reads a fake without a request
        is_needed = not faults.isdisjoint(conflict.steps) or any(one.step in conflict.steps for one in last)
        is_checked = bool(reads) or is_service
        return (
            conflict.pattern is Pattern.EXPIRED_LOCK,
            is_needed,
            is_checked and ("*" in names or not names.isdisjoint(conflict.columns)),
            is_checked,
            -list(Pattern).index(conflict.pattern),
            conflict.pattern is Pattern.CHECK_THEN_INSERT and bool(conflict.columns),  # a lookup, not a count
            len(conflict.steps),
            conflict.steps[-1],
            conflict.steps[0],
        )

    candidates = [*find_fault_effects(steps, operations), *find_races(operations[-MAX_OPERATIONS:])]
    return sorted(candidates, key=rank, reverse=True)
