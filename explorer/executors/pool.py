"""Runs independent tasks in this process, in local workers (``local.py``) or on a cluster (``cluster.py``)."""

import math
import pickle
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import BrokenExecutor, Executor, Future, ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

from attrs import frozen

from everyway.explorer.control.deadline import AbortedError
from everyway.explorer.control.memory import ADDRESS_RESERVE_BYTES, DEFAULT_SHARE, available_memory, in_use
from everyway.inspection.search_path import model_folders, searching
from everyway.language import UsageError
from everyway.support.address_space import address_space_left, thread_bytes

from .cluster import RemoteExecutor, connect, has_killed_workers

PROGRESS_INTERVAL_SECONDS = 0.1
"""The interval of progress callbacks while waiting for a worker."""
QUEUE_DEPTH = 64
"""How many tasks to submit to an executor before waiting for the first result."""
MIN_WORKER_BYTES = 256 << 20
"""Under a memory limit, fewer processes are started so that each has at least this much."""
POOL_THREADS = 3
"""A pool waits forever if one of its threads cannot start, so under ``ulimit -v`` it needs room for them."""

Place = Executor | str | int | None
"""Where tasks run: a number of local processes (None for the default), an executor, or the address of a cluster.

An address is ``"dask://host:8786"`` or ``"mpi"``.
"""


def plan_workers(place: Place, max_memory: int | None) -> tuple[Place, int | None]:
    """Return where tasks run, and the memory limit of each process in bytes.

    Local processes share the limit, which defaults to most of the free memory. Each worker of any other executor gets
    the whole limit.
    """
    from .local import default_workers

    if isinstance(place, Executor | str):
        return place, max_memory
    number = default_workers() if place is None else max(1, place)
    if address_space_left() < ADDRESS_RESERVE_BYTES + POOL_THREADS * thread_bytes():
        number = 1
    if max_memory is None:
        return number, in_use() + int(DEFAULT_SHARE * available_memory() / number)
    number = max(1, min(number, (max_memory - in_use()) // MIN_WORKER_BYTES))
    return number, max_memory if number == 1 else (max_memory - in_use()) // number


@contextmanager
def executor_at(place: Place, shared: Any) -> Iterator[Executor | None]:
    """Yield the executor for a place; None if the tasks run in this process, one at a time.

    Args:
        place: where the tasks run.
        shared: the data in every task, the model first.

    Raises ``UsageError`` if the cluster is unreachable, or the model cannot be sent to it.
    """
    from .local import default_workers, is_picklable, processes

    if isinstance(place, ThreadPoolExecutor | ProcessPoolExecutor):  # on this machine, with the same modules
        with searching([], model_folders):  # a worker that is spawned copies the path, to import the model
            yield place
        return
    kind = type(shared[0])
    if isinstance(place, Executor | str) and (kind.__module__ == "__main__" or not is_picklable(shared)):
        raise UsageError(
            f"{kind.__name__} cannot be sent to other machines: define it in a module of its own, not in the program "
            f"that is run or within a function, and name its promises."
        )
    if isinstance(place, Executor):
        yield RemoteExecutor(place, shared[0])
    elif isinstance(place, str):
        with connect(place) as executor:
            yield RemoteExecutor(executor, shared[0])
    else:
        with processes(default_workers() if place is None else place, shared) as executor:
            yield executor


@frozen(eq=False)
class Job[Task, Result]:
    """A submitted task and the future of its result."""

    task: Task
    future: Future[Result]
    is_deferred: bool = False
    """Whether the task has no worker, and runs in this process when its result is requested."""

    @classmethod
    def done(cls, task: Task, result: Result) -> Job[Task, Result]:
        """Return a job whose result is already known."""
        future: Future[Result] = Future()
        future.set_result(result)
        return cls(task, future)

    def result_if_ready(self) -> Result | None:
        """Return the result without waiting; None if there is none yet, or the task failed."""
        is_ready = self.future.done() and not self.future.cancelled() and self.future.exception() is None
        return self.future.result() if is_ready else None


class Workers[Task, Result]:
    """Applies a function to tasks, on an executor or in this process.

    Args:
        work: the function. In this process it gets ``report`` as a second argument.
        executor: runs the tasks; with None, each runs in this process when its result is requested.
        report: called several times a second; it may stop the work by raising ``KeyboardInterrupt``.
    """

    def __init__(
        self, work: Callable[..., Result], executor: Executor | None, report: Callable[..., None]
    ) -> None:
        self._work, self._executor, self._report = work, executor, report

    @property
    def queue_depth(self) -> int:
        """How many tasks to submit before waiting for the first result."""
        return 1 if self._executor is None else QUEUE_DEPTH

    def worker_deadline(self, deadline: float) -> float:
        """Return a deadline that the workers can use: infinity for remote ones, whose clocks differ."""
        return math.inf if isinstance(self._executor, RemoteExecutor) else deadline

    def submit(self, task: Task) -> Job[Task, Result]:
        """Start a task."""
        if self._executor is not None:
            with suppress(BrokenExecutor):
                return Job(task, self._executor.submit(self._work, task))
            self._executor = None
        return Job(task, Future(), is_deferred=True)

    def cancel(self, jobs: Iterable[Job[Task, Result]]) -> None:
        """Cancel all unfinished jobs, which must be given. Only local workers also stop those that have started."""
        from .local import ForkPool

        for job in jobs:
            job.future.cancel()
        if isinstance(self._executor, ForkPool):
            self._executor.cancel_submitted()

    def result(self, job: Job[Task, Result], deadline: float = math.inf) -> Result:
        """Wait for the result of a job. Run the task here if its local worker died, or cannot send the result.

        Raises ``AbortedError`` if there is no result by the deadline, a value of ``time.monotonic()``.
        """
        while True:
            self._report()
            if job.is_deferred:
                return self._work(job.task, self._report)
            try:
                return job.future.result(max(0, min(PROGRESS_INTERVAL_SECONDS, deadline - time.monotonic())))
            except TimeoutError:
                if time.monotonic() >= deadline:
                    raise AbortedError from None
                if isinstance(self._executor, RemoteExecutor):
                    self._executor.raise_if_disconnected()
            except BrokenExecutor:
                self._executor = None
                return self._work(job.task, self._report)
            except pickle.PicklingError, AttributeError, TypeError:
                # What pickle raises for a result with a lambda or a local class, as in a counterexample's observer.
                # If the task itself raised the error, it does so again.
                return self._work(job.task, self._report)
            except Exception as error:
                if has_killed_workers(error):
                    raise UsageError(
                        "a check killed every worker that ran it, probably by using too much memory. Give the workers "
                        "more memory, or run it on this machine, without --on."
                    ) from error
                raise
