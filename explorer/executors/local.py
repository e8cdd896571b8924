"""Processes for a climb: one for each core, which have the model as this one has it."""

from __future__ import annotations

import ctypes
import math
import os
import pickle
import signal
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import contextmanager, suppress
from multiprocessing import get_all_start_methods, get_context
from pathlib import Path
from typing import Any

from everyway.language.declaration import call_declaration
from everyway.language.errors import EverywayError

from .cancellation import set_cancel_condition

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
    visible = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min([visible, *(math.ceil(quota) for quota in _cpu_quotas(root))])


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


@contextmanager
def processes(number: int, shared: Any) -> Iterator[Executor | None]:
    """Yield where checks can run at the same time; None if they had better run here, one after the other.

    The processes are forks of this one, so they know a model however it was imported.

    Args:
        number: how many processes.
        shared: what every task holds; if it cannot be sent to another process, as a class that was defined within a
            function, there are none.
    """
    if number < 2 or "fork" not in get_all_start_methods() or not can_be_sent(shared):
        yield None
        return
    context = get_context("fork")
    ended = context.RawValue(ctypes.c_bool, False)  # no lock, which a killed worker could leave held
    pool = ProcessPoolExecutor(number, context, _begin, (ended, os.getpid()))
    workers: list[Any] = []
    try:
        others = set(context.active_children())
        started = pool.submit(int)  # starts all of them, before this process has threads of its own
        workers += set(context.active_children()) - others
        started.result()
        yield pool
    finally:
        ended.value = True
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


def can_be_sent(shared: Any) -> bool:
    """Return whether another process could read what this one has, the model first, and send back states of it."""
    model = shared[0]
    try:
        # The nodes may hold production code, which is sent by its name.
        return bool(
            pickle.dumps((shared, call_declaration(model, "nodes") if hasattr(model, "nodes") else ()))
        )
    except (pickle.PicklingError, AttributeError, TypeError, EverywayError):
        return False


def _begin(ended: Any, parent: int) -> None:
    """Leave Ctrl-C to the process that started this one; it ends all checks."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    set_cancel_condition(lambda: bool(ended.value))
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
