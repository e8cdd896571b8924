"""Local worker processes, forked from this one so that they inherit the imported model."""

import ctypes
import io
import math
import mmap
import os
import pickle
import signal
import sys
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from multiprocessing import current_process, get_all_start_methods, get_context
from pathlib import Path
from typing import Any, NoReturn

from everyway.explorer.control.interrupts import become_worker
from everyway.language.declaration import call_declaration
from everyway.support.errors import EverywayError, NoTerminalError

SHUTDOWN_SECONDS = 0.3
"""How long workers may take to exit before they are killed."""
PARENT_POLL_SECONDS = 0.2
PR_SET_PDEATHSIG = 1
"""The ``prctl`` option of Linux that signals a process when its parent dies."""


def cores(root: Path = Path("/")) -> int:
    """Return how many cores this process may use, under its affinity and the CPU quotas of its control groups.

    Args:
        root: the folder that has ``proc`` and ``sys``.
    """
    visible = os.process_cpu_count() or 1
    return min([visible, *(math.ceil(quota) for quota in _cpu_quotas(root))])


def default_workers() -> int:
    """Return how many processes to use if the user has not said: one for each core, or one if other threads run.

    A forked worker would inherit the locks that those threads hold, as in a notebook or under pytest-xdist.
    """
    # threading.active_count() misses the threads that were started with _thread, such as that of pytest-xdist.
    return 1 if len(sys._current_frames()) > 1 else cores()


def _cpu_quotas(root: Path) -> Iterator[float]:
    """Yield the quota, in cores, of each control group of version 1 or 2 around this process."""
    try:
        groups = [line.split(":", 2)[1:] for line in (root / "proc/self/cgroup").read_text().splitlines()]
    except OSError:
        return
    for controllers, path in (group for group in groups if len(group) == 2):
        if controllers and "cpu" not in controllers.split(","):
            continue
        files = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
        own = Path(path.lstrip("/"))
        for mount in {controllers, "cpu"} if controllers else {""}:
            for group in (own, *own.parents):
                folder = root / "sys/fs/cgroup" / mount / group
                with suppress(OSError, ValueError):  # it is hidden from a container, or its quota is "max"
                    quota, period = map(int, " ".join((folder / one).read_text() for one in files).split())
                    if quota > 0 and period > 0:
                        yield quota / period


class ForkPool(ProcessPoolExecutor):
    """A pool of forked workers whose tasks can be cancelled while they run; see ``control/interrupts.py``."""

    def __init__(self, workers: int) -> None:
        context = get_context("fork")
        self._submitted = 0
        # Anonymous shared memory has no lock, which a killed worker could leave held, and no file that stays open.
        self._cancelled = ctypes.c_int64.from_buffer(mmap.mmap(-1, ctypes.sizeof(ctypes.c_int64)))
        """The tasks up to this number are cancelled."""
        super().__init__(workers, context, _init_worker, (self._cancelled, os.getpid()))

    def submit[Result](self, fn: Callable[..., Result], /, *args: Any, **kwargs: Any) -> Future[Result]:
        """Run a function in a worker."""
        self._submitted += 1
        return super().submit(_run_numbered, self._submitted, partial(fn, *args, **kwargs))

    def cancel_submitted(self) -> None:
        """Ask all tasks that were submitted so far to stop. Later ones run as usual."""
        self._cancelled.value = self._submitted


@contextmanager
def processes(number: int, shared: Any) -> Iterator[Executor | None]:
    """Yield a process pool, or None if the tasks must run in this process.

    The workers are forked, so they have the model however it was imported.

    Args:
        number: the number of workers.
        shared: the data in every task, the model first. If it cannot be pickled, like a class defined in a function,
            there is no pool.
    """
    pool = None
    # A daemonic process, such as a worker of multiprocessing.Pool, may have no children.
    can_fork = "fork" in get_all_start_methods() and not current_process().daemon
    if number >= 2 and can_fork and is_picklable(shared):
        with suppress(OSError, NotImplementedError):  # a sandbox may have no shared memory or semaphores
            pool = ForkPool(number)
    if pool is None:
        yield None
        return
    context = get_context("fork")
    workers: list[Any] = []
    try:
        others = set(context.active_children())
        started = None
        with suppress(OSError), warnings.catch_warnings():  # the number of processes may be limited
            # As an error, this warning is raised after the fork, and the worker is lost. See default_workers.
            warnings.filterwarnings("ignore", ".* is multi-threaded", DeprecationWarning)
            started = pool.submit(int)  # starts all of them, before this process has threads of its own
        workers += set(context.active_children()) - others
        if started is None:
            _kill(workers)
            yield None
            return
        started.result()
        yield pool
    finally:
        pool.cancel_submitted()
        # A worker may be blocked where it cannot be aborted, as in a system call.
        killer = threading.Timer(SHUTDOWN_SECONDS, _kill, (workers,))
        killer.start()
        try:
            pool.shutdown(cancel_futures=True)
        finally:
            killer.cancel()
            killer.join()


def _kill(workers: list[Any]) -> None:
    for worker in workers:
        with suppress(ValueError):  # it has been closed
            worker.kill()


def is_picklable(shared: Any) -> bool:
    """Return whether ``shared``, whose first item is the model, and the states of that model can be pickled."""
    model = shared[0]
    try:
        # The nodes may hold production code, which is sent by its name.
        return bool(
            pickle.dumps((shared, call_declaration(model, "nodes") if hasattr(model, "nodes") else ()))
        )
    except pickle.PicklingError, AttributeError, TypeError, EverywayError:
        return False


_task_number = 0
"""In a worker: the number of the running task."""


def _run_numbered[Result](number: int, task: Callable[[], Result]) -> Result:
    global _task_number
    _task_number = number
    return task()


class _NoTerminal(io.TextIOBase):
    """The standard input of a worker. A debugger would take an empty one for the command to quit."""

    def readline(self, size: int | None = -1, /) -> NoReturn:
        raise NoTerminalError(
            "a debugger or input() cannot read the terminal in a worker process.\n"
            "Run the check in one process: --on 1, or workers=1 in Python."
        )


def _init_worker(cancelled: Any, parent: int) -> None:
    sys.stdin = _NoTerminal()
    become_worker(lambda: _task_number <= cancelled.value)
    exit_with_parent(parent)


def exit_with_parent(parent: int) -> None:
    """End this process as soon as the process with this id, its parent, has ended, even by SIGKILL."""
    if sys.platform == "linux":  # this works even while C code holds the interpreter lock
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))

    def watch() -> None:
        while os.getppid() == parent:
            time.sleep(PARENT_POLL_SECONDS)
        os._exit(1)

    threading.Thread(target=watch, name="parent", daemon=True).start()
