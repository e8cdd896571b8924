"""What runs inside a child of the fork server: one actor, or the fakes and the check."""

import asyncio
import ctypes
import os
import random
import socket
import subprocess
import sys
import threading
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any, NoReturn

from .. import routes
from ..differences import Difference, Differences
from ..file_locks import LockAnnouncer, watch_inherited_filelocks
from ..postgres.libraries import find_open_pools, restart_pool
from ..scenario import CHECK, Scenario
from ..shim import Callback, Page, Role, attach, load_shim, map_page
from . import checker, messages, source_lines
from .background import BackgroundWork, take_inherited_exit_handlers
from .endings import describe_error, run_to_end, watch_coroutines
from .files import FileObserver
from .futures import DiscardedErrors, is_from_thread_pool
from .messages import Ending, Exit, Launch
from .nondeterminism import NondeterminismWatch
from .private_files import OpenFiles
from .probes import OUTPUT_NAME
from .semaphores import InheritedSemaphores
from .set_usage import watch_sets
from .shared_memory import SharedMemoryGuard
from .shared_values import InheritedValues
from .threads import MissingThread
from .user_globals import find_user_globals

_EFFECTS = frozenset(
    {"subprocess.Popen", "os.posix_spawn", "os.system", "os.exec", "sqlite3.connect"}
    | {"os.mkdir", "os.remove", "os.rename", "os.rmdir", "os.link", "os.symlink", "os.truncate"}
)
"""The audit events after which the actor's requests alone no longer describe what it did."""
_CONCURRENCY = ("os.fork", "_thread.start_new_thread", "_thread.start_joinable_thread")
MAX_OUTPUT_CHARACTERS = 2000
is_actor = False
"""Whether this process is an actor."""


class CommandFailedError(Exception):
    """A command ended with an exit code other than 0."""


class Child:
    """Everything that a child needs, prepared before the fork.

    Args:
        scenario: the actors, the fakes and the check.
        adopted: the test's open connections, each as descriptor, route and inode.
        foreign: the descriptors of the test's other sockets.
        threads: the test's other threads.
        differences: receives the ways in which the actor differs from a real process.
    """

    _control: socket.socket
    _launch: Launch
    _page: Page
    _pid: int
    _files: FileObserver
    _background: BackgroundWork | None = None

    def __init__(
        self,
        scenario: Scenario,
        adopted: Sequence[tuple[int, int, int]],
        foreign: Sequence[int],
        threads: Sequence[MissingThread],
        differences: Differences,
    ) -> None:
        self._scenario, self._adopted, self._threads = scenario, adopted, threads
        self._differences = differences
        self._nondeterminism = None
        if not scenario.is_recorded:
            namespaces = find_user_globals(scenario)
            self._nondeterminism = NondeterminismWatch(differences, namespaces, has_peers=scenario.has_peers)
        self._inherited_exit_handlers = take_inherited_exit_handlers()
        self._locks = LockAnnouncer(scenario.ignore_files)
        readers = [(CHECK, scenario.check), *((one.name, one.function) for one in threads)]
        self._guard = SharedMemoryGuard(
            readers, scenario.ignore_memory, watches_sqlite=not scenario.is_recorded
        )
        self._pools = find_open_pools()
        self._semaphores = InheritedSemaphores()
        self._values = InheritedValues()
        self._open_files = OpenFiles()
        self._on_send = Callback(self._note_request)
        self._foreign, self._sources, self._has_ended = foreign, -1, False

    def run(self, control: socket.socket) -> NoReturn:
        """Become what the scheduler asks for, report the end, and wait to be killed."""
        global is_actor
        self._control = control
        control.sendall(os.getpid().to_bytes(8))
        with suppress(EOFError, ConnectionError):
            receive = partial(messages.read, control)
            self._launch = receive()
            is_actor = self._launch.name != CHECK
            self._isolate()
            self._watch_background_errors()
            if not self._scenario.is_recorded:
                watch_inherited_filelocks(self._refuse)
            for pool in self._pools:
                restart_pool(pool)
            for thread in self._threads:
                thread.watch(partial(self._refuse_handover, thread.name))
            self._end(self._act() if is_actor else checker.serve(self._scenario, receive, self._send))
            receive()
        os._exit(0)

    def _isolate(self) -> None:
        launch, shim = self._launch, load_shim()
        self._page = map_page(launch.page)
        attach(launch.page, Role.ACTOR, launch.seed)
        shim.everyway_virtualize_pid()
        self._open_files.reopen(self._page.folder)
        random.seed(launch.seed)
        if numpy_random := sys.modules.get("numpy.random"):
            numpy_random.seed(divmod(launch.seed, 1 << 32))
        for descriptor, route, inode in self._adopted:
            shim.everyway_connect_to_proxy(descriptor, route, inode)
        if self._foreign:
            shim.everyway_connect_to_proxy(self._foreign[0], routes.FOREIGN, 0)
            for descriptor in self._foreign[1:]:
                os.dup2(self._foreign[0], descriptor, inheritable=False)
        if launch.sources is None:  # only the schedule that is shown may print
            output = os.open(os.devnull, os.O_RDWR)
            if self._guard.watches_output:  # conda's Python has no os.memfd_create
                output = ctypes.CDLL(None).memfd_create(OUTPUT_NAME.encode(), 0)
            os.dup2(output, 1)
            os.dup2(output, 2)
            for stream in (sys.stdout, sys.stderr):  # pytest's capture has descriptors of its own
                with suppress(OSError, ValueError, AttributeError):
                    os.dup2(output, stream.fileno())
        else:
            self._sources = os.open(launch.sources, os.O_WRONLY | os.O_APPEND)
            source_lines.start_tracing()
        if is_actor:
            self._values.remember()
        shares_objects = self._semaphores or self._values
        if is_actor and (launch.sources or self._guard.is_needed or self._nondeterminism or shares_objects):
            shim.everyway_watch_sends(self._on_send)
        self._files = FileObserver(
            launch.page.parent, launch.name if is_actor else "the check", is_actor=is_actor
        )
        self._files.install()
        sys.addaudithook(self._audit)

    def _watch_background_errors(self) -> None:
        """Fail on an exception that ends a thread, or a task that nobody awaits. Python would only print it."""
        self._pid, log = os.getpid(), asyncio.BaseEventLoop.default_exception_handler

        def handle(loop: asyncio.BaseEventLoop, context: dict[str, Any]) -> None:
            error = context.get("exception")
            is_pool_work = (
                not self._scenario.is_recorded and "future" in context and is_from_thread_pool(error)
            )
            if is_pool_work or isinstance(context.get("future"), asyncio.Task):
                self._fail(error)
            log(loop, context)

        threading.excepthook = lambda arguments: self._fail(arguments.exc_value)
        asyncio.BaseEventLoop.default_exception_handler = handle  # type: ignore[method-assign, assignment]

    def _fail(self, error: BaseException | None) -> None:
        declared = self._scenario.raises if is_actor else ()
        if error is not None and not isinstance(error, (SystemExit, declared)) and os.getpid() == self._pid:
            self._end(describe_error(error))

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            path, _, flags = arguments
            if (
                flags & (os.O_WRONLY | os.O_RDWR)
                and not isinstance(path, int)
                and path not in (os.devnull, self._files.log)
            ):
                self._page.has_effects = True
        elif event in _EFFECTS:
            self._page.has_effects = True
        elif event in ("fcntl.flock", "fcntl.lockf") and is_actor and not self._scenario.is_recorded:
            self._page.has_effects = True  # a cached reaction would hold no lock
            self._locks.await_turn(self._page.routes[routes.RECORDS].address, *arguments)
        elif event == "socket.gethostname" and self._nondeterminism:
            self._nondeterminism.note_host_name(sys._getframe(1))
        elif event in _CONCURRENCY:
            # On one core and without preemption on wake-up, threads and forks nearly always run in the same order.
            with suppress(OSError):
                os.sched_setaffinity(0, [ctypes.CDLL(None).sched_getcpu()])
                os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))

    def _note_request(self, descriptor: int) -> None:
        if self._sources >= 0:
            site = source_lines.current_call_site().encode()
            os.write(self._sources, f"{os.fstat(descriptor).st_ino} {site}\n".encode())
        if self._nondeterminism:
            self._nondeterminism.note_request()
        if self._background:
            self._background.note_request()
        if self._semaphores.release_blocking():
            frames = source_lines.user_frames()
            place = f" ({source_lines.user_line(frames[0])})" if frames else ""
            reason = (
                f"{self._launch.name} sends a request{place} while it holds a lock or semaphore of multiprocessing. "
                f"Waits for these cannot be scheduled. Use a lock in PostgreSQL or Redis, or fcntl.flock()."
            )
            self._end(Ending(Exit.UNSUPPORTED, reason))
        if misuse := self._shared_memory_misuse():
            self._end(misuse)

    def _shared_memory_misuse(self) -> Ending | None:
        if (change := self._guard.find_change()) is None:
            return self._shared_value_misuse()
        if change.reader not in (CHECK, ""):
            return self._describe_handover(change.reader, f" through '{change.place}'")
        memory, exemption = "a SQLite database that the test has opened", ""
        if change.place:
            variable = change.place.partition(".")[0]
            memory = f"'{variable}', which the check reads" + f" ({change.place})" * (
                change.place != variable
            )
            exemption = f" If it cannot affect the verdict, pass ignore_memory=['{change.place}']."
        return Ending(
            Exit.MISUSED,
            f"{self._launch.name} changes {memory}. Each actor is a process of its own, so the "
            f"check cannot see that. Return the value or pass it to live.record(), and read it in check(run)."
            f"{exemption}",
        )

    def _shared_value_misuse(self) -> Ending | None:
        if not self._values.has_changed():
            return None
        reason = (
            f"{self._launch.name} sees a write to a Value, Barrier or other shared memory of multiprocessing that the "
            f"test has created. Such writes cannot be scheduled, and would reach later schedules. Use a key in Redis "
            f"or a row in PostgreSQL, or pass the value to live.record()."
        )
        return Ending(Exit.UNSUPPORTED, reason)

    def _refuse(self, action: str) -> None:
        subject = self._launch.name if is_actor else "the check or a fake"
        self._end(Ending(Exit.MISUSED, f"{subject} {action}"))

    def _refuse_handover(self, thread: str) -> None:
        self._send(self._describe_handover(thread))  # also after the ending, which may have been faster

    def _describe_handover(self, thread: str, place: str = "") -> Ending:
        return Ending(
            Exit.MISUSED,
            f"{self._launch.name if is_actor else 'the check or a fake'} hands work to the thread '{thread}'{place}. "
            f"That thread was started before verify() and does not exist in an actor's process, so the work would "
            f"never run. Start the thread inside the actor, or use a ThreadPoolExecutor. If the work cannot affect "
            f"the verdict, pass ignore_threads=['{thread}'].",
        )

    def _end(self, ending: Ending) -> None:
        """Report the first ending only: the main thread goes on after another thread has failed."""
        if not self._has_ended:
            self._has_ended = True
            self._send(ending)

    def _send(self, message: Any) -> None:
        for stream in (sys.stdout, sys.stderr):
            with suppress(OSError, ValueError):
                stream.flush()
        self._control.sendall(messages.encode(message))

    # An actor.

    def _act(self) -> Ending:
        code, pid = self._scenario.actors[self._launch.name], os.getpid()
        forgotten: list[Ending] = []  # reported at the end, since an exception may be the cause
        watch_coroutines(self._end if self._launch.name in self._scenario.forever else forgotten.append)
        self._guard.watch_new_results()
        function = code if callable(code) else partial(self._run_command, code)
        background = discarded = None
        if self._nondeterminism:
            self._nondeterminism.actor = self._launch.name
            background = BackgroundWork(self._launch.name, self._scenario.run_for, self._differences)
            self._background, discarded = background, DiscardedErrors(self._fail)
            function = background.wrap(function, self._scenario.raises)
        if self._launch.watches_sets:
            watch_sets(self._differences)
        ending = run_to_end(function, self._scenario.raises)
        if os.getpid() != pid:  # a fork of the actor's has returned
            os._exit(ending.exit is Exit.FAILED)
        if ending.exit is not Exit.FAILED and background and discarded:
            background.finish(self._fail)
            discarded.finish()
            self._name_inherited_exit_handlers()
        elif ending.exit is not Exit.FAILED:
            threading._shutdown()  # type: ignore[attr-defined]  # waits for its threads, as the interpreter would
        if forgotten and ending.exit is Exit.RETURNED:
            ending = forgotten[0]
        if self._semaphores.has_signalled():
            reason = (
                f"{self._launch.name} signals through an Event, Semaphore or Queue of multiprocessing that the test "
                f"has created. Such signals cannot be scheduled, and would reach later schedules. Use a key in Redis "
                f"or a row in PostgreSQL."
            )
            return Ending(Exit.UNSUPPORTED, reason)
        return self._shared_memory_misuse() or ending

    def _name_inherited_exit_handlers(self) -> None:
        if handlers := self._inherited_exit_handlers:
            self._differences.note(
                Difference.EXIT_HANDLER,
                f"the exit handler {handlers[0]} was registered before verify(), so it belongs to the test's process "
                f"and no actor runs it. If it uses the servers, register it inside the actor",
            )

    def _run_command(self, command: Sequence[str | os.PathLike[str]]) -> str:
        done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
        if done.returncode:
            raise CommandFailedError(
                f"exit code {done.returncode}\n{done.stderr[-MAX_OUTPUT_CHARACTERS:]}".strip()
            )
        return done.stdout
