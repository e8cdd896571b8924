"""Finds out whether tied timestamps may hide a bug, such as a poller that misses a late commit, or cause a failure.

The clock stands still while requests run; otherwise no two steps would commute. If a search may have stored the time,
its first schedules are run again with a clock that ticks (``variations.py``), and so is each counterexample.
"""

from collections.abc import Sequence
from contextlib import suppress

from attrs import evolve

from everyway.language import UsageError
from everyway.live.control_links import RECORD_LABEL
from everyway.live.differences import Difference
from everyway.live.errors import EndlessError, OutOfTimeError
from everyway.live.runner import Runner
from everyway.live.scheduler import ScheduleResult
from everyway.live.search.schedule import TICK, FollowLoosely, Option
from everyway.live.shim import MILLISECOND
from everyway.live.stores import Stores
from everyway.live.time_in_requests import TIME_FUNCTIONS
from everyway.live.variation import MICROSECOND, TICKS

_SCHEMA_USES_TIME = f"""
SELECT FROM pg_attribute JOIN pg_class ON attrelid = pg_class.oid
WHERE pg_class.oid >= 16384 AND atttypid IN ('timestamp'::regtype, 'timestamptz'::regtype)
UNION SELECT FROM pg_attrdef WHERE pg_get_expr(adbin, adrelid) ~* '{TIME_FUNCTIONS}'
UNION SELECT FROM pg_proc WHERE oid >= 16384 AND prosrc ~* '{TIME_FUNCTIONS}'"""


def schema_uses_time(stores: Stores) -> bool:
    """Return whether PostgreSQL's starting data has a column, default or function for timestamps."""
    databases = stores.start.postgres or ()
    return any(stores.postgres.server.admin(name).query(_SCHEMA_USES_TIME) for name in databases)


def find_visible_tick(runner: Runner, steps: Sequence[Option], give_up: float) -> int | None:
    """Return the shortest tick that changes a request of a schedule. This finds the time in any encoding."""
    visible = None
    if Difference.READS_TIME in runner.differences:
        for tick in sorted(_possible_ticks(runner), reverse=True):
            if not changes_values(steps, _run_with_ticks(runner, steps, tick, give_up)):
                break
            visible = tick
    return visible


def note_tied_timestamps(runner: Runner, failed: ScheduleResult, give_up: float) -> None:
    """Replay a counterexample with a ticking clock, and note if it then passes."""
    if failed.ticks:
        return
    for tick in _possible_ticks(runner):
        with suppress(EndlessError, OutOfTimeError, UsageError):
            result = _run_with_ticks(runner, failed.choices, tick, give_up)
            # Longer ticks also make timers fire earlier, which has nothing to do with ties.
            if result.failure is None and (tick == MICROSECOND or changes_values(failed.choices, result)):
                runner.differences.note(
                    Difference.TIED_TIMESTAMPS,
                    f"this schedule passes if each step takes {TICKS[tick]}. It fails because the clock stands "
                    f"still, so that timestamps tie. In production that happens only to requests within the "
                    f"resolution of the clock; to be safe, add something unique to the timestamp",
                )
                return


def _possible_ticks(runner: Runner) -> list[int]:
    # A judge has learnt only what a tick of a microsecond changes, and would take a longer duration for an anomaly.
    has_long_ticks = Difference.READS_TIME in runner.differences and runner.judge is None
    return [MICROSECOND, MILLISECOND] if has_long_ticks else [MICROSECOND]


def _run_with_ticks(runner: Runner, steps: Sequence[Option], tick: int, give_up: float) -> ScheduleResult:
    with runner.varied(evolve(runner.variation, tick=tick)):
        return runner.run(FollowLoosely([TICK, *steps]), give_up, is_fresh=True)


def changes_values(steps: Sequence[Option], again: ScheduleResult) -> bool:
    """Return whether a second run of a schedule sends other values while it takes the same steps."""
    for before, after in zip(steps, (step.choice for step in again.steps), strict=False):
        if str(before) != str(after):
            return False
        if before.digest != after.digest and before.label != RECORD_LABEL:
            return True
    return False
