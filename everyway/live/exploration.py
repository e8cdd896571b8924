"""Drives the search: hands branches to workers until one fails, none is left, or a limit is reached."""

import time
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from typing import Any

from attrs import evolve

from everyway.explorer.control.interrupts import interruptible, raise_if_interrupted
from everyway.explorer.executors.local import processes
from everyway.explorer.executors.pool import Job, Workers
from everyway.support.naming import counted, truncate

from .audits.divergence import explain_divergence
from .audits.interpreters import note_interpreters, require_controls, run_in_interpreters
from .audits.reduction import is_unpredicted, run_random_schedules
from .audits.timestamps import note_tied_timestamps, schema_uses_time
from .audits.variations import run_variations
from .differences import MAY_CAUSE_FAILURE, MAY_HIDE_BUG, NEEDS_INTERPRETERS, SKIPS_WORK, Difference
from .errors import DivergedError, EndlessError, NoInterpreterError, OutOfTimeError
from .explanation.diagnosis import diagnose
from .report import LiveReport, Progress
from .runner import Runner
from .scheduler import ScheduleResult
from .search.dpor import Search, Ticket
from .search.schedule import Branch, FollowLoosely, FollowSaved, Option
from .search.shrink import shrink
from .tally import Tally
from .variation import Variation, split_variations

SOLO_SECONDS = 2.0
"""How long the search stays in this process. Copies of the servers are not worth starting for less."""
PROGRESS_SECONDS = 0.1
MAX_DIVERGENCES = 50
"""After a divergence the verdict cannot be "holds", but the search for a bug continues up to this many."""
SHRINK_SECONDS, REPLAY_SECONDS = 3.0, 60.0
REPLAY_ATTEMPTS = 3
MAX_SCHEDULE_CHARACTERS = 400

_Task = tuple[Branch, float]
_runner: Runner | None = None
"""Workers inherit it through the fork, because actors are closures that cannot be pickled."""


def _run_task(task: _Task, report: Any = None) -> ScheduleResult:
    assert _runner is not None
    return _runner.run_branch(*task)


class Exploration:
    """One search.

    Args:
        runner: runs the schedules.
        on_progress: may end the search by raising ``KeyboardInterrupt``.
        collects: whether to go on after the check has returned 0 or the like, so that all its values are reported.
    """

    def __init__(
        self, runner: Runner, on_progress: Callable[[Progress], None] | None, *, collects: bool = False
    ) -> None:
        self._runner, self._scenario, self._on_progress = runner, runner.scenario, on_progress
        self._collects = collects
        self._search = Search(reduce=self._scenario.reduce)
        self._began = self._last_progress = time.monotonic()
        self._give_up = self._began + self._scenario.within
        self._tally = Tally()
        self._failed: ScheduleResult | None = None
        self._diverged: list[ScheduleResult] = []
        self._unpredicted: ScheduleResult | None = None

    def explore(self) -> LiveReport:
        """Search all schedules."""
        global _runner
        _runner = self._runner
        stopped_by = why = ""

        def poll() -> None:
            raise_if_interrupted()
            self._report_progress()

        try:
            with interruptible():
                while self._find_failure(poll):
                    self._search = Search(reduce=self._scenario.reduce)
                if not (self._failed or self._diverged or self._search.pending):
                    self._challenge_pass(poll)
                raise_if_interrupted()  # the signal may have arrived after the last poll
        except KeyboardInterrupt:
            return self._report("interrupt", "the search was interrupted")
        except OutOfTimeError as error:
            busy = f" while {error}" if error.args and not self._tally.schedules else ""
            stopped_by, why = (
                "max_seconds",
                f"the time limit of {self._scenario.within:g} s was reached{busy}",
            )
        except EndlessError as error:
            stopped_by, why = "max_steps", str(error)
        finally:
            _runner = None
        if self._failed is not None:
            with self._runner.varied(self._failed.variation):
                return self._report_failure(self._failed, self._shrink(self._failed))
        return self._report(stopped_by, why) if stopped_by else self._report_without_failure()

    def replay(self, lines: Sequence[str]) -> LiveReport:
        """Run one saved schedule; if the code no longer allows it, search all schedules."""
        variations, lines = split_variations(lines)
        for variation in variations:
            # The search will report these errors.
            with suppress(OutOfTimeError, EndlessError, NoInterpreterError), self._runner.varied(variation):
                self._runner.start_interpreters(variation.interpreters, self._give_up)
                result = self._runner.run(FollowSaved(lines), self._give_up, is_fresh=True)
                if result.failure is not None:
                    require_controls(self._runner, result, self._give_up)
                    self._tally.add(result)
                    return self._report_failure(result, result.choices)
                if len(result.choices) == len(lines) and not result.last_options:
                    self._tally.add(result)
                    return self._report("replayed", "only the saved schedule was run")
        return evolve(self.explore(), replaces_replay=True)

    def _find_failure(self, poll: Callable[[], None]) -> bool:
        """Run the search. Returns True if it must start again, because an assumption has turned out wrong."""
        workers: Workers[_Task, ScheduleResult] = Workers(_run_task, None, poll)
        running: deque[tuple[Ticket, Job[_Task, ScheduleResult]]] = deque()
        capacity, tally = 1, self._tally
        with ExitStack() as stack:
            while len(self._diverged) < MAX_DIVERGENCES:
                if capacity == 1 and self._is_worth_workers():
                    self._runner.stores.prepare_for_copies()
                    executor = stack.enter_context(processes(self._runner.workers, (None,)))
                    workers, capacity = Workers(_run_task, executor, poll), 3 * self._runner.workers
                limit = self._scenario.max_schedules
                room = capacity if limit is None else min(capacity, limit - tally.schedules)
                while len(running) < room and (ticket := self._search.next()):
                    running.append((ticket, workers.submit((ticket.branch, self._give_up))))
                if not running:
                    break
                ticket, job = running.popleft()
                result = workers.result(job)
                if capacity > 1 and Difference.FILE_LOCK in self._runner.differences:
                    self._diverged.clear()  # the workers' actors have met at the same files
                    return True
                tally.add(result)
                if self._is_decisive(result):
                    break
                stores = self._runner.stores
                if result.may_have_read_ids and self._scenario.reduce and not stores.start.orders_writes:
                    stores.start = evolve(stores.start, orders_writes=True)
                    return True
                self._search.report(ticket, [] if result.divergence else result.steps, result.last_options)
                if ticket.node is None and not self._search.pending:
                    # No other schedule would repeat its steps.
                    prefix = tuple((step.options, step.choice) for step in result.steps)
                    self._is_decisive(self._runner.run_branch(Branch(prefix), self._give_up))
        return False

    def _is_decisive(self, result: ScheduleResult) -> bool:
        """Keep a schedule if it has failed or diverged, and return whether it ends the search."""
        if result.divergence:
            self._diverged.append(result)
        if result.failure is not None:
            self._failed = self._failed or result
        return result.failure is not None and not (self._collects and result.is_false_value)

    def _challenge_pass(self, poll: Callable[[], None]) -> None:
        """After a complete search, run schedules that it has left out, as long as the time limit allows."""
        tally, runner = self._tally, self._runner
        if risk := tally.describe_deadlock_risk():
            runner.differences.note(Difference.ROW_ORDER, risk)
        tally.uses_time = tally.uses_time or (tally.uses_postgres and schema_uses_time(runner.stores))
        with suppress(OutOfTimeError):
            if tally.used_cache or (self._scenario.reduce and tally.has_choices):
                for result in run_random_schedules(runner, tally, self._give_up):
                    tally.audited += 1
                    if self._is_decisive(result) or result.divergence:
                        return
                    if is_unpredicted(runner, result, tally.outcomes, self._give_up):
                        self._unpredicted = result
                        return
                    poll()
            self._take_sample(run_variations(runner, tally, self._give_up), poll)
        if self._failed is None:
            try:
                self._take_sample(run_in_interpreters(runner, tally, self._give_up), poll)
            except NoInterpreterError as error:
                tally.why_no_interpreters = str(error)

    def _take_sample(self, results: Iterable[ScheduleResult], poll: Callable[[], None]) -> None:
        """Count varied schedules, up to the first that fails."""
        for result in results:
            self._tally.varied += 1
            self._tally.variations |= dict.fromkeys(result.variation.list_names(ticks=result.ticks))
            if result.failure is not None:
                self._failed = result
                return
            poll()

    def _is_worth_workers(self) -> bool:
        if Difference.FILE_LOCK in self._runner.differences:
            return False
        is_late = time.monotonic() - self._began >= SOLO_SECONDS
        return is_late and self._runner.workers > 1 and self._search.pending > 1

    def _report_progress(self) -> None:
        now = time.monotonic()
        if self._on_progress is not None and (
            now - self._last_progress >= PROGRESS_SECONDS or not self._tally.schedules
        ):
            self._last_progress = now
            self._on_progress(Progress(self._tally.schedules, self._search.pending, now - self._began))

    # A counterexample.

    def _shrink(self, failed: ScheduleResult) -> list[Option]:
        failure, stop = failed.failure, time.monotonic() + SHRINK_SECONDS
        assert failure is not None

        def attempt(steps: list[Option]) -> list[Option] | None:
            if time.monotonic() < stop:
                with suppress(DivergedError, EndlessError, OutOfTimeError):
                    result = self._runner.run(FollowLoosely(steps), stop + REPLAY_SECONDS)
                    return result.choices if failure.is_like(result.failure) else None
            return None

        return shrink(failed.choices, attempt)

    def _report_failure(self, failed: ScheduleResult, shrunk: list[Option]) -> LiveReport:
        """Replay a failure with new processes. Only one that happens again is reported as a counterexample."""
        assert failed.failure is not None
        for steps in [shrunk] + [failed.choices] * (REPLAY_ATTEMPTS - 1):
            with suppress(EndlessError, OutOfTimeError):
                give_up = time.monotonic() + REPLAY_SECONDS
                self._runner.differences.forget(MAY_CAUSE_FAILURE)
                replayed = self._runner.run(FollowLoosely(steps), give_up, is_fresh=True, is_recording=True)
                if failed.failure.is_like(replayed.failure):
                    note_tied_timestamps(self._runner, replayed, give_up)
                    note_interpreters(self._runner, replayed, give_up)
                    report = self._report("decided", counterexample=replayed)
                    return evolve(report, conflicts=diagnose(self._runner, replayed))
        message = failed.failure.message.partition("\n")[0]
        return self._report("not_reproduced", f"a schedule failed ({message}), but not when it was replayed")

    def _report_without_failure(self) -> LiveReport:
        if self._diverged:
            first = self._diverged[0]
            difference = explain_divergence(self._runner, first.choices, time.monotonic() + REPLAY_SECONDS)
            return self._report(
                "diverged", f"an actor is not deterministic: {difference or first.divergence}"
            )
        if self._unpredicted is not None:
            steps = truncate("; ".join(map(str, self._unpredicted.choices)), MAX_SCHEDULE_CHARACTERS)
            return self._report(
                "audit",
                f"a random schedule ({steps}) had an outcome that the search did not see, so the reduction or the "
                f"cache is wrong for this code. Pass reduce=False, cache=False",
            )
        if self._search.pending:
            limit = counted(self._tally.schedules, "schedule")
            return self._report("max_schedules", f"the limit of {limit} was reached")
        if skipped := self._describe_skipped_work():
            return self._report("skipped", ". Also, ".join(skipped))
        return self._report()

    def _describe_skipped_work(self) -> list[str]:
        differences = self._runner.differences
        skipped, risks = list(differences.describe(SKIPS_WORK)), differences.describe(NEEDS_INTERPRETERS)
        if (why := self._tally.why_no_interpreters) and (risks or self._scenario.interpreters):
            skipped += [*risks, f"the sample in new interpreters was not completed, since {why}"]
        return skipped

    def _report(
        self, stopped_by: str = "", why: str = "", counterexample: ScheduleResult | None = None
    ) -> LiveReport:
        tally = self._tally
        return LiveReport(
            self._scenario,
            schedules=tally.schedules,
            longest=tally.longest,
            seconds=time.monotonic() - self._began,
            stopped_by=stopped_by,
            why=why,
            failure=counterexample.failure if counterexample else None,
            steps=tuple(counterexample.events) if counterexample else (),
            check_requests=tuple(counterexample.check_requests) if counterexample else (),
            audited=tally.audited,
            varied=tally.varied,
            variations=tuple(tally.variations),
            why_no_interpreters=tally.why_no_interpreters,
            variation=counterexample.variation if counterexample else Variation(),
            differences=self._runner.differences.describe(
                MAY_CAUSE_FAILURE if counterexample else MAY_HIDE_BUG
            ),
            moves=frozenset(tally.moves),
            has_timers=tally.has_timers,
            has_effects=tally.has_effects,
            has_concurrency=tally.has_concurrency,
            used_cache=tally.used_cache,
            packed_outcomes=tuple(tally.returned),
            uses_time=tally.uses_time,
            independent=tally.independent_actors(),
        )
