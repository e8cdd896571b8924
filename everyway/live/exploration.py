"""Drives the search: hands branches to workers until one fails, none is left, or a limit is reached."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Any, cast

from everyway.api.signals import interruptible
from everyway.explorer.executors.local import processes
from everyway.explorer.executors.pool import Job, Workers
from everyway.support.naming import counted

from .errors import DivergedError, EndlessError, OutOfTimeError
from .report import LiveReport, Progress
from .runner import Runner
from .scheduler import Result
from .search.dpor import Search, Ticket
from .search.schedule import Branch, FollowLoosely, FollowSaved, Move, Option
from .search.shrink import shrink

SOLO_SECONDS = 2.0
"""How long the search stays in this process. Copies of the servers are not worth starting for less."""
PROGRESS_SECONDS = 0.1
MAX_DIVERGENCES = 50
"""After a divergence the verdict cannot be "holds", but the search for a bug continues up to this many."""
MAX_OUTCOMES = 1000
SHRINK_SECONDS, REPLAY_SECONDS = 3.0, 60.0
REPLAY_ATTEMPTS = 3

_Task = tuple[Branch, float]
_runner: Runner | None = None
"""Workers inherit it through the fork, because actors are closures that cannot be pickled."""


def _run_task(task: _Task, report: Any = None) -> Result:
    assert _runner is not None
    return _runner.run_branch(*task)


class Exploration:
    """One search; ``on_progress`` may end it by raising ``KeyboardInterrupt``."""

    def __init__(self, runner: Runner, on_progress: Callable[[Progress], None] | None) -> None:
        self._runner, self._scenario, self._on_progress = runner, runner.scenario, on_progress
        self._search = Search(reduce=self._scenario.reduce)
        self._began = self._last_progress = time.monotonic()
        self._give_up = self._began + self._scenario.within
        self._schedules = self._longest = self._divergences = 0
        self._divergence = ""
        self._moves: set[Move] = set()
        self._outcomes: dict[bytes, None] = {}
        self._has_timers = self._has_effects = self._has_concurrency = self._used_cache = False

    def explore(self) -> LiveReport:
        """Search all schedules."""
        global _runner
        _runner = self._runner
        try:
            with interruptible() as stop_on_signal:
                poll = stop_on_signal(lambda *_: self._report_progress())
                failed = self._find_failure(lambda: cast(Any, poll)(None, 0))
        except KeyboardInterrupt:
            return self._report("interrupt", "the search was interrupted")
        except OutOfTimeError as error:
            busy = f" while {error}" if error.args and not self._schedules else ""
            return self._report(
                "max_seconds", f"the time limit of {self._scenario.within:g} s was reached{busy}"
            )
        except EndlessError as error:
            return self._report("max_steps", str(error))
        finally:
            _runner = None
        if failed is not None:
            return self._report_failure(failed, self._shrink(failed))
        if self._divergence:
            return self._report("diverged", f"an actor is not deterministic: {self._divergence}")
        if self._search.pending:
            return self._report(
                "max_schedules", f"the limit of {counted(self._schedules, 'schedule')} was reached"
            )
        return self._report()

    def replay(self, lines: Sequence[str]) -> LiveReport:
        """Run one saved schedule; if the code no longer allows it, search all schedules."""
        with suppress(OutOfTimeError, EndlessError):  # the search will report them
            result = self._runner.run(FollowSaved(lines), self._give_up, is_fresh=True)
            if result.failure is not None:
                self._count(result)
                return self._report_failure(result, result.choices)
            if len(result.steps) == len(lines) and not result.last_options:
                self._count(result)
                return self._report("replayed", "only the saved schedule was run")
        return self.explore()

    def _find_failure(self, poll: Callable[[], None]) -> Result | None:
        workers: Workers[_Task, Result] = Workers(_run_task, None, poll)
        running: deque[tuple[Ticket, Job[_Task, Result]]] = deque()
        capacity = 1
        with ExitStack() as stack:
            while self._divergences < MAX_DIVERGENCES:
                if capacity == 1 and self._is_worth_workers():
                    self._runner.stores.prepare_for_copies()
                    executor = stack.enter_context(processes(self._runner.workers, (None,)))
                    workers, capacity = Workers(_run_task, executor, poll), 3 * self._runner.workers
                limit = self._scenario.max_schedules
                room = capacity if limit is None else min(capacity, limit - self._schedules)
                while len(running) < room and (ticket := self._search.next()):
                    running.append((ticket, workers.submit((ticket.branch, self._give_up))))
                if not running:
                    break
                ticket, job = running.popleft()
                result = workers.result(job)
                self._count(result)
                if result.failure is not None:
                    return result
                self._search.report(ticket, [] if result.divergence else result.steps, result.last_options)
                if (
                    self._schedules == 1 and not self._search.pending
                ):  # no other schedule would repeat its steps
                    prefix = tuple((step.options, step.choice) for step in result.steps)
                    repeated = self._runner.run_branch(Branch(prefix), self._give_up)
                    self._divergence = repeated.divergence
                    if repeated.failure is not None:
                        return repeated
        return None

    def _is_worth_workers(self) -> bool:
        is_late = time.monotonic() - self._began >= SOLO_SECONDS
        return is_late and self._runner.workers > 1 and self._search.pending > 1

    def _count(self, result: Result) -> None:
        self._schedules += 1
        self._longest = max(self._longest, len(result.steps))
        self._moves.update(step.choice.move for step in result.steps)
        self._has_timers |= result.has_timers
        self._has_effects |= result.has_effects
        self._has_concurrency |= result.has_concurrency
        self._used_cache |= result.used_cache
        self._divergences += bool(result.divergence)
        self._divergence = self._divergence or result.divergence
        if result.returned is not None and len(self._outcomes) < MAX_OUTCOMES:
            self._outcomes[result.returned] = None

    def _report_progress(self) -> None:
        now = time.monotonic()
        if self._on_progress is not None and (
            now - self._last_progress >= PROGRESS_SECONDS or not self._schedules
        ):
            self._last_progress = now
            self._on_progress(Progress(self._schedules, self._search.pending, now - self._began))

    # A counterexample.

    def _shrink(self, failed: Result) -> list[Option]:
        failure, stop = failed.failure, time.monotonic() + SHRINK_SECONDS
        assert failure is not None

        def attempt(steps: list[Option]) -> list[Option] | None:
            if time.monotonic() < stop:
                with suppress(DivergedError, EndlessError, OutOfTimeError):
                    result = self._runner.run(FollowLoosely(steps), stop + REPLAY_SECONDS)
                    return result.choices if failure.is_like(result.failure) else None
            return None

        return shrink(failed.choices, attempt)

    def _report_failure(self, failed: Result, shrunk: list[Option]) -> LiveReport:
        """Replay a failure with new processes. Only one that happens again is reported as a counterexample."""
        assert failed.failure is not None
        for steps in [shrunk] + [failed.choices] * (REPLAY_ATTEMPTS - 1):
            with suppress(EndlessError, OutOfTimeError):
                give_up = time.monotonic() + REPLAY_SECONDS
                replayed = self._runner.run(FollowLoosely(steps), give_up, is_fresh=True, is_recording=True)
                if failed.failure.is_like(replayed.failure):
                    return self._report("decided", counterexample=replayed)
        message = failed.failure.message.partition("\n")[0]
        return self._report("not_reproduced", f"a schedule failed ({message}), but not when it was replayed")

    def _report(
        self, stopped_by: str = "", why: str = "", counterexample: Result | None = None
    ) -> LiveReport:
        return LiveReport(
            self._scenario,
            schedules=self._schedules,
            longest=self._longest,
            seconds=time.monotonic() - self._began,
            stopped_by=stopped_by,
            why=why,
            failure=counterexample.failure if counterexample else None,
            steps=tuple(counterexample.events) if counterexample else (),
            moves=frozenset(self._moves),
            has_timers=self._has_timers,
            has_effects=self._has_effects,
            has_concurrency=self._has_concurrency,
            used_cache=self._used_cache,
            packed_outcomes=tuple(self._outcomes),
        )
