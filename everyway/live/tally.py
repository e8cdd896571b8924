"""Adds up what the schedules of a search did."""

from collections import defaultdict

from .postgres.row_order import LockingStatement, describe_deadlock_risk
from .scheduler import ScheduleResult
from .search.footprint import Access, conflict
from .search.schedule import CLOCK, Move, Option

MAX_RETURNED_VALUES = 1000
MAX_STATEMENTS = 10_000
_BOOKKEEPING = ("budget", "scripts")
"""The domains of footprints that are not the application's data."""


class Tally:
    """Sums, unions and disjunctions of the fields of ``ScheduleResult``."""

    def __init__(self) -> None:
        self.schedules = self.longest = self.work = self.audited = self.varied = 0
        self.variations: dict[str, None] = {}
        """The names of what the audit has varied."""
        self.why_no_interpreters = ""
        self.longest_steps: list[Option] = []
        self.moves: set[Move] = set()
        self.returned: dict[bytes, None] = {}
        self.outcomes: set[int | None] = set()
        self.has_timers = self.has_effects = self.has_concurrency = self.used_cache = False
        self.uses_time = self.uses_postgres = self.has_choices = False
        self._bulk_statements: set[LockingStatement] = set()
        self._waiting_statements: set[LockingStatement] = set()
        self._accesses: defaultdict[str, set[Access]] = defaultdict(set)

    def add(self, result: ScheduleResult) -> None:
        """Count a schedule."""
        self.schedules += 1
        if len(result.steps) > self.longest:
            self.longest, self.longest_steps = len(result.steps), result.choices
        self.work += result.work
        self.outcomes.add(result.outcome)
        for step in result.steps:
            self.moves.add(step.choice.move)
            self.has_choices |= len(step.options) > 1
            if step.choice.actor != CLOCK:
                self._accesses[step.choice.actor] |= step.footprint
        if len(self._bulk_statements) + len(self._waiting_statements) < MAX_STATEMENTS:
            self._bulk_statements |= result.bulk_statements
            self._waiting_statements |= result.waiting_statements
        self.has_timers |= result.has_timers
        self.has_effects |= result.has_effects
        self.has_concurrency |= result.has_concurrency
        self.used_cache |= result.used_cache
        self.uses_time |= result.mentions_time
        self.uses_postgres |= result.uses_postgres
        if result.returned is not None and len(self.returned) < MAX_RETURNED_VALUES:
            self.returned[result.returned] = None

    def describe_deadlock_risk(self) -> str:
        """Return a warning if two statements may deadlock in each other's rows, and otherwise ""."""
        return describe_deadlock_risk(self._bulk_statements & self._waiting_statements)

    def independent_actors(self) -> tuple[str, ...]:
        """Return those of several actors whose steps commute with all steps of the others."""
        data = {
            actor: frozenset(one for one in accesses if one.domain not in _BOOKKEEPING)
            for actor, accesses in self._accesses.items()
        }
        return tuple(
            actor
            for actor in data
            if len(data) > 1
            and not any(conflict(data[actor], data[other]) for other in data if other != actor)
        )
