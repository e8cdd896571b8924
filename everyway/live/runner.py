"""Owns what the schedules of one search share: the fork server, the servers and the cache of reactions."""

import os
import select
import shutil
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from copy import copy
from pathlib import Path
from types import TracebackType

from attrs import evolve

from .actor import Actor
from .actors.cache import CachedProcess, ReactionCache
from .actors.files import FileLedger
from .actors.process import Launcher
from .actors.shared_ids import find_shared_ids
from .actors.zygote import Zygote
from .connection_log import Inherited
from .differences import Differences
from .environment.session import Session
from .errors import DivergedError, LongWaitError, NeedsCopyError, UnsupportedError
from .execution import Execution
from .interpreters.pool import InterpreterPool
from .postgres.libraries import outside_test_transactions
from .scenario import CHECK, Scenario
from .scheduler import Scheduler, ScheduleResult
from .search.schedule import TICK, Branch, FollowBranch, FollowLoosely, Policy
from .shim import SECOND
from .stores import StartingData, Stores
from .variation import Variation

UPTIME_SECONDS = 1 << 20
"""The monotonic clock of actors starts at a multiple of this, and at least this far ahead of the real one. Waits that
the shim does not replace, such as that for the interpreter lock, then never time out."""
COPY_EXIT_SECONDS = 10
STEPS_PER_FORK = 20
"""About how many steps take as long as starting a process."""


class Runner:
    """A context manager that runs schedules. In a forked worker it switches to copies of the servers."""

    judge: Callable[[Execution], str] | None = None
    """See ``Execution``."""
    variation = Variation()
    execution: Execution
    """The schedule that is running, or that ran last."""

    def __init__(self, session: Session, scenario: Scenario, workers: int) -> None:
        self._session, self.scenario, self.workers = session, scenario, workers
        self._cache = ReactionCache(is_enabled=scenario.cache)
        self.differences = Differences()
        self._pid = os.getpid()

    def __enter__(self) -> Runner:
        session = self._session
        with ExitStack() as stack:
            folder = Path(tempfile.mkdtemp(prefix="search-", dir=session.folder))
            folder.chmod(0o711)
            stack.callback(_remove_folder, folder)
            self.stores, self._inherited = self._take_over_servers(stack)
            stack.callback(self.stores.close)
            self._shared_ids = (
                [] if self.scenario.is_recorded else find_shared_ids(self.scenario, self.stores.start)
            )
            actors = folder / "actors"
            actors.mkdir(mode=0o700)
            self._files = FileLedger(actors, self.scenario.ignore_files, session.folder)
            zygote = Zygote(actors / "zygote", self.scenario, self._inherited, self.workers, self.differences)
            stack.callback(zygote.stop)
            self._threads, session.page.sender_tid = zygote.missing_threads, 0
            uptime = (int(time.monotonic()) // UPTIME_SECONDS + 2) * UPTIME_SECONDS
            addresses = [route.address for route in session.page.routes[: session.page.route_count]]
            boot, redirects = self.stores.start.now - uptime * SECOND, bool(session.page.redirects)
            self._launcher = Launcher(
                zygote.address,
                actors,
                session.folder,
                addresses,
                boot,
                self.differences,
                redirects,
                session.page.project_port,
                self.scenario.is_recorded,
            )
            self._interpreters = InterpreterPool(
                self.scenario, actors, session.folder, self.stores.start.now, boot
            )
            stack.callback(self._interpreters.stop)
            self._folder, self._cleanup = folder, stack.pop_all()
        return self

    def _take_over_servers(self, stack: ExitStack) -> tuple[Stores, dict[int, Inherited]]:
        """Return the servers at the starting data, and the test's connections to them by their inodes."""
        session = self._session
        stack.enter_context(session.exploring())
        start = StartingData.take(session, stack.enter_context(outside_test_transactions()))
        return Stores(session, start), session.log.inherited()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        self._cleanup.close()

    @contextmanager
    def varied(self, variation: Variation) -> Iterator[None]:
        """Run schedules with a variation."""
        previous, self.variation = self.variation, variation
        try:
            yield
        finally:
            self.variation = previous

    @contextmanager
    def watching_sets(self) -> Iterator[None]:
        """Have the actors that really run note ``Difference.USES_SET``."""
        previous, self._launcher = self._launcher, evolve(self._launcher, watches_sets=True)
        try:
            yield
        finally:
            self._launcher = previous

    def start_interpreters(self, numbers: Iterable[int], give_up: float) -> None:
        """Start those that a variation names. Raises ``NoInterpreterError`` if the actors cannot run in them."""
        self._interpreters.start(numbers, give_up)

    def _launcher_for(self, actor: Actor) -> Launcher:
        numbers, names = self.variation.interpreters, list(self.scenario.actors)
        if not numbers or actor.name == CHECK:
            return self._launcher
        turn = names.index(actor.name) + len(names) * (actor.life - self.variation.seed - 1)
        return evolve(self._launcher, zygote=self._interpreters.address(numbers[turn % len(numbers)]))

    def run(
        self,
        policy: Policy,
        give_up: float,
        *,
        is_fresh: bool = False,
        reuses: bool = True,
        is_recording: bool = False,
    ) -> ScheduleResult:
        """Run one schedule from the starting data.

        Args:
            policy: chooses the steps.
            give_up: the time limit, as a value of ``time.monotonic()``.
            is_fresh: whether every actor must really run, without regard to the cache.
            reuses: if false, every actor really runs, and is compared with the cache.
            is_recording: whether to describe the steps; if ``is_fresh`` too, with source lines.
        """
        if os.getpid() != self._pid:
            self._switch_to_copies()

        def fork(actor: Actor) -> CachedProcess:
            return CachedProcess(
                self._cache,
                self._launcher_for(actor),
                actor.name,
                actor.seed,
                is_fresh=is_fresh,
                reuses=reuses,
                finds_sources=is_fresh and is_recording,
            )

        forks = self._cache.forks
        result, probes_waits = None, True
        while result is None:
            try:
                result = self._execute(copy(policy), fork, give_up, is_recording, probes_waits)
            except NeedsCopyError:
                self.stores.switch_to_postgres_copy()
            except LongWaitError:
                probes_waits = False
        self._files.verify()
        self._refuse_requests_of_threads()
        result.may_have_read_ids = self.stores.may_have_read_ids
        result.work = len(result.steps) + STEPS_PER_FORK * (self._cache.forks - forks)
        result.has_effects, result.used_cache = self._cache.saw_effects, self._cache.was_used
        return result

    def _refuse_requests_of_threads(self) -> None:
        """Refuse a thread of the test that uses the servers during the search, since nothing schedules it."""
        for thread in self._threads:
            if thread.tid == self._session.page.sender_tid:
                raise UnsupportedError(
                    f"the thread '{thread.name}', which was started before verify(), uses PostgreSQL or Redis "
                    f"during the search, at moments that cannot be controlled. Run its work as an actor, listed in "
                    f"forever= if it is a loop. If it cannot affect the verdict, pass "
                    f"ignore_threads=['{thread.name}']."
                )

    def _execute(
        self,
        policy: Policy,
        fork: Callable[[Actor], CachedProcess],
        give_up: float,
        is_recording: bool,
        probes_waits: bool,
    ) -> ScheduleResult:
        """Run a schedule and reset the servers."""
        execution = Execution(
            self.scenario, self.stores, self._inherited, fork, give_up, self.differences, self._shared_ids
        )
        self.execution, execution.judge = execution, self.judge
        try:
            execution.vary(self.variation)
            result = Scheduler(execution, is_recording=is_recording, probes_waits=probes_waits).run(policy)
        except BaseException:
            execution.is_broken = True
            execution.close()
            self._files.end_schedule()
            with suppress(UnsupportedError):  # the first error is the one to report
                self.stores.reset()
            raise
        execution.close()
        self._files.end_schedule()
        self.stores.reset()
        return result

    def run_branch(self, branch: Branch, give_up: float) -> ScheduleResult:
        """Run a branch of the search. If it diverges, a similar schedule is run, which may still find a bug."""
        try:
            return self.run(FollowBranch(branch), give_up)
        except DivergedError as error:
            steps = [TICK] * branch.ticks + [choice for _, choice in branch.prefix]
            result = self.run(FollowLoosely(steps), give_up, is_fresh=True)
            result.divergence = str(error)
            return result

    def _switch_to_copies(self) -> None:
        self._pid = os.getpid()
        folder = self._folder / f"worker-{self._pid}"
        folder.mkdir()
        folder.chmod(0o711)
        self.stores = Stores(self._session, self.stores.start, folder)


def _remove_folder(folder: Path) -> None:
    """Remove a search's files, after the servers of its workers have noticed the end and removed theirs."""
    give_up = time.monotonic() + COPY_EXIT_SECONDS
    while any(folder.glob("worker-*/*/log")) and time.monotonic() < give_up:
        select.select([], [], [], 0.01)
    shutil.rmtree(folder, ignore_errors=True)
