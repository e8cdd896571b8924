"""Runs one request on a backend. A wait for a lock becomes a step of its own.

When a lock is released, the server would wake its waiters in an order that depends on real time. So a backend that
waits is suspended with SIGSTOP, and the scheduler decides when it continues.
"""

import os
import select
import signal
import time
from collections.abc import Callable, Generator
from contextlib import suppress

from .. import procfs
from ..errors import OutOfTimeError, UnsupportedError
from ..link import LinkStep
from ..sockets import send
from .store import PostgresStore
from .wire import Backend

FIRST_POLL_SECONDS, MAX_POLL_SECONDS = 0.001, 0.05


def exchange(
    store: PostgresStore,
    backend: Backend,
    data: bytes,
    is_complete: Callable[[list[bytes]], bool],
    wait: Callable[[], Generator[LinkStep]],
    give_up: float,
) -> Generator[LinkStep, None, list[bytes]]:
    """Send messages and return the answers.

    Args:
        store: the server.
        backend: the session.
        data: the messages.
        is_complete: says whether the answers so far are all.
        wait: yields the step that ends a wait, and resumes the backend.
        give_up: the time limit, as a value of ``time.monotonic()``.
    """
    send(backend.socket, data)
    answers: list[bytes] = []
    patience = FIRST_POLL_SECONDS
    while not is_complete(answers):
        if _is_readable(backend, patience):
            answers += backend.read()
            if any(one[:1] in b"GW" for one in answers[-2:]):
                raise UnsupportedError("COPY FROM STDIN is not supported in an actor. Use INSERT.")
        elif procfs.state(backend.pid) != b"S" and time.monotonic() < give_up:
            continue
        elif (
            store.blockers(backend.pid) and procfs.state(backend.pid) == b"S" and not _is_readable(backend, 0)
        ):
            os.kill(backend.pid, signal.SIGSTOP)
            wait_for_state(backend, b"T")
            yield from wait()
            patience = FIRST_POLL_SECONDS
        elif time.monotonic() >= give_up:
            raise OutOfTimeError
        elif patience == MAX_POLL_SECONDS and store.is_sleeping(backend.pid):
            raise UnsupportedError("pg_sleep() is not supported. Remove it, or sleep in the actor.")
        else:
            patience = min(2 * patience, MAX_POLL_SECONDS)
    return answers


def resume(backend: Backend, *signals: int) -> None:
    """Let a suspended backend continue. SIGALRM makes it compare its timeouts with the virtual clock."""
    for number in (*signals, signal.SIGALRM, signal.SIGCONT):
        os.kill(backend.pid, number)


def wait_for_state(backend: Backend, state: bytes) -> None:
    """Wait until a backend is asleep (``S``), suspended (``T``) or gone."""
    while procfs.state(backend.pid) not in (state, b"Z", b""):
        select.select([], [], [], 0.0001)


def terminate(backend: Backend) -> None:
    """End a session in the middle of a statement, and wait until its locks are gone."""
    with suppress(ProcessLookupError, ConnectionError):
        os.kill(backend.pid, signal.SIGTERM)
        os.kill(backend.pid, signal.SIGCONT)
        while backend.socket.recv(1 << 16):
            pass
    backend.close()
    wait_for_state(backend, b"")


def _is_readable(backend: Backend, seconds: float) -> bool:
    poller = select.poll()  # select() fails on descriptors above 1023
    poller.register(backend.socket, select.POLLIN)
    return bool(poller.poll(seconds * 1000))
