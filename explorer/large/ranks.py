"""The processes of an MPI program, its *ranks*, and the one way in which they talk: each gives something to each.

A rank that cannot go on, as it needs the others' help or has failed, *calls* instead. The others hear that at their
next exchange, whichever it is. So nobody ever waits for a rank that will not come.
"""

from __future__ import annotations

import atexit
import os
import pickle
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, TypeVar

import numpy as np

from everyway.explorer.tables.layout import RowOverflowError
from everyway.explorer.time_limit import SearchAborted
from everyway.language.errors import EverywayError, UsageError

T = TypeVar("T")
SPIN_SECONDS, POLL_SECONDS = 0.02, 0.001
"""Seconds for which a rank keeps looking whether the others are there, and then seconds between two looks. MPI itself
would keep a core busy for ever, also one that another rank needs."""


class RankExitedError(EverywayError):
    """A rank has ended."""


class _Failed(BaseException):
    """All ranks have heard that one has failed; its argument is the error."""


class Ranks:
    """All processes that MPI has started together.

    Raises ``UsageError`` if mpi4py is not installed.
    """

    def __init__(self) -> None:
        try:
            from mpi4py import MPI  # type: ignore[import-not-found,unused-ignore]
        except (ImportError, RuntimeError):
            raise UsageError("MPI is not installed for Python: pip install mpi4py mpich.") from None
        self._mpi: Any = MPI
        self._world: Any = MPI.COMM_WORLD
        self.number: int = self._world.Get_rank()
        self.count: int = self._world.Get_size()
        self.on_calls: Callable[[list[Any]], None] = lambda calls: None
        """What every rank does when some call; it gets what they ask for."""
        self._has_ended = False
        self.here = self.all(MPI.Get_processor_name()).count(MPI.Get_processor_name())
        """How many are on this machine."""
        atexit.register(self._leave)

    @property
    def is_first(self) -> bool:
        """Whether this is the rank that leads the search, and reports."""
        return self.number == 0

    def exchange(self, parcels: Sequence[T]) -> list[T]:
        """Give each rank its parcel; return what each has for this one."""
        while True:
            came, are_calls = self._swap(parcels, is_call=False)
            if not are_calls:
                return came
            self._attend(came)

    def all(self, value: T) -> list[T]:
        """Return what each rank gives."""
        return self.exchange([value] * self.count)

    def meet(self) -> None:
        """Wait for the others, and attend to their calls."""
        self.all(None)

    def call(self, request: object) -> None:
        """Have all ranks, this one too, attend to something."""
        self._attend(self._swap([request] * self.count, is_call=True)[0])

    def run(self, work: Callable[[], T]) -> list[T]:
        """Do some work on every rank; return on the first what it gave on each. If it raises on one, it does on all."""
        try:
            try:
                parcels: list[Any] = [work(), *[None] * (self.count - 1)]
                return self.exchange(parcels)
            except (Exception, SearchAborted) as error:
                self.call(_sendable(error))
                raise
        except _Failed as failed:
            raise failed.args[0] from failed.args[0].__cause__
        except (KeyboardInterrupt, SystemExit):  # perhaps in the middle of an exchange
            self._world.Abort(130)
            raise

    def _attend(self, calls: list[Any]) -> None:
        errors = [call for call in calls if isinstance(call, BaseException)]
        self._has_ended = any(isinstance(error, RankExitedError) for error in errors)
        if errors:
            # Rows that were outgrown are written anew, and the work is done again; that mends nothing else.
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
        """Return the parcels for this rank, or the calls if there are any; and which of the two."""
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
        came = {rank: np.empty(sizes[rank], np.uint8) for rank in senders if sizes[rank]}
        requests = [self._world.Irecv(room, rank) for rank, room in came.items()]
        if me in senders:
            requests += [self._world.Isend(one, rank) for rank, one in enumerate(packed) if one]
        self._wait(requests)
        unpacked = {me: parcels[me]} | {rank: pickle.loads(one.data) for rank, one in came.items()}
        return [unpacked.get(rank) for rank in senders], any(calls)

    def _wait(self, requests: list[Any]) -> None:
        until = time.monotonic() + SPIN_SECONDS
        while not self._mpi.Request.Testall(requests):
            if time.monotonic() < until and hasattr(os, "sched_yield"):
                os.sched_yield()
            else:
                time.sleep(POLL_SECONDS)


def _sendable(error: BaseException) -> BaseException:
    """Return an error, or its words if another process could not make it again."""
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:
        return EverywayError(f"{type(error).__name__}: {error}")
    return error
