"""The processes of an MPI program, its *ranks*, and their only way to communicate: an all-to-all exchange.

A rank that needs the others' help, or has failed, sends a *call* instead of its data. The others receive it in their
next exchange, whichever that is. So no rank waits for one that will never arrive.
"""

import atexit
import os
import pickle
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

import numpy as np

from everyway.explorer.control.time_limit import SearchAborted
from everyway.explorer.engines.tables.layout import RowOverflowError
from everyway.support.errors import EverywayError, UsageError
from everyway.support.shell import install_command

SPIN_SECONDS, POLL_SECONDS = 0.02, 0.001
"""A waiting rank spins for the first duration, then polls at the second interval. MPI's own wait would occupy a core
indefinitely, even one that another rank needs."""


class RankExitedError(EverywayError):
    """A rank has exited."""


class _Failed(BaseException):
    """Raised on all ranks after one has failed; its argument is the error."""


class Ranks:
    """The processes of one MPI program.

    Raises ``UsageError`` if mpi4py is not installed.
    """

    def __init__(self) -> None:
        try:
            from mpi4py import MPI  # type: ignore[import-not-found,unused-ignore]
        except ImportError, RuntimeError:
            raise UsageError(
                f"MPI is not installed for Python: {install_command('mpi4py', 'mpich')}."
            ) from None
        self._mpi: Any = MPI
        self._world: Any = MPI.COMM_WORLD
        self.number: int = self._world.Get_rank()
        self.count: int = self._world.Get_size()
        self.on_calls: Callable[[list[Any]], None] = lambda calls: None
        """Runs on every rank when some ranks call; it receives their requests."""
        self._has_ended = False
        self.here = self.all(MPI.Get_processor_name()).count(MPI.Get_processor_name())
        """The number of ranks on this machine."""
        atexit.register(self._leave)

    @property
    def is_first(self) -> bool:
        """Whether this is rank 0, which leads the search and reports."""
        return self.number == 0

    def exchange[T](self, parcels: Sequence[T]) -> list[T]:
        """Send one parcel to each rank; return the parcel from each rank."""
        while True:
            received, are_calls = self._swap(parcels, is_call=False)
            if not are_calls:
                return received
            self._serve_calls(received)

    def all[T](self, value: T) -> list[T]:
        """Send a value to all ranks; return the value from each rank."""
        return self.exchange([value] * self.count)

    def meet(self) -> None:
        """Wait for the other ranks, serving their calls."""
        self.all(None)

    def call(self, request: object) -> None:
        """Make all ranks, including this one, serve a request."""
        self._serve_calls(self._swap([request] * self.count, is_call=True)[0])

    def run[T](self, work: Callable[[], T]) -> list[T]:
        """Run a function on every rank; on rank 0, return all results. An exception on one rank is raised on all."""
        try:
            try:
                parcels: list[Any] = [work(), *[None] * (self.count - 1)]
                return self.exchange(parcels)
            except (Exception, SearchAborted) as error:
                self.call(_sendable(error))
                raise
        except _Failed as failed:
            raise failed.args[0] from failed.args[0].__cause__
        except KeyboardInterrupt, SystemExit:  # perhaps in the middle of an exchange
            self._world.Abort(130)
            raise

    def _serve_calls(self, calls: list[Any]) -> None:
        errors = [call for call in calls if isinstance(call, BaseException)]
        self._has_ended = any(isinstance(error, RankExitedError) for error in errors)
        if errors:
            # A row overflow only causes a retry, so any other error takes precedence.
            raise _Failed(
                min(
                    errors,
                    key=lambda one: isinstance(one, RowOverflowError) - isinstance(one, RankExitedError),
                )
            )
        self.on_calls(calls)

    def _leave(self) -> None:
        if not self._has_ended:
            where = f"process {self.number} on {self._mpi.Get_processor_name()}"
            with suppress(_Failed):
                self.call(
                    RankExitedError(f"{where} has ended too soon. Does the same check run there without MPI?")
                )

    def _swap(self, parcels: Sequence[Any], *, is_call: bool) -> tuple[list[Any], bool]:
        """Do one exchange. Return the calls if any rank made one, else the parcels; and whether they are calls."""
        me, everyone = self.number, range(self.count)
        packed = [
            b"" if rank == me or one is None else pickle.dumps(one, 5) for rank, one in enumerate(parcels)
        ]
        mine, heads = (
            np.array([(len(one), is_call) for one in packed], np.int64),
            np.empty((self.count, 2), np.int64),
        )
        self._wait([self._world.Ialltoall(mine, heads)])
        sizes, calls = heads.T.tolist()
        senders = [rank for rank in everyone if calls[rank]] or everyone
        received = {rank: np.empty(sizes[rank], np.uint8) for rank in senders if sizes[rank]}
        requests = [self._world.Irecv(room, rank) for rank, room in received.items()]
        if me in senders:
            requests += [self._world.Isend(one, rank) for rank, one in enumerate(packed) if one]
        self._wait(requests)
        unpacked = {me: parcels[me]} | {rank: pickle.loads(one.data) for rank, one in received.items()}
        return [unpacked.get(rank) for rank in senders], any(calls)

    def _wait(self, requests: list[Any]) -> None:
        until = time.monotonic() + SPIN_SECONDS
        while not self._mpi.Request.Testall(requests):
            if time.monotonic() < until and hasattr(os, "sched_yield"):
                os.sched_yield()
            else:
                time.sleep(POLL_SECONDS)


def _sendable(error: BaseException) -> BaseException:
    """Return an error, or an ``EverywayError`` with its text if it does not survive pickling."""
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:
        return EverywayError(f"{type(error).__name__}: {error}")
    return error
