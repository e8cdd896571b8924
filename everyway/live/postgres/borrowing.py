"""Runs queries on a connection of the test, behind the back of its driver."""

import os
import select
import socket
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress

from ..sockets import ANSWER_SECONDS
from .history import PostgresHistory
from .wire import READING_SETTINGS, SYNC, Backend

Connections = Sequence[tuple[int, PostgresHistory]]
"""The test's open connections, each with its descriptor."""
EMPTY_TRANSACTION = "ROLLBACK AND CHAIN /* by everyway.live */"
"""Starts a transaction that has neither locks nor a snapshot. The comment identifies it in ``pg_stat_activity``."""


@contextmanager
def borrow(descriptor: int) -> Iterator[Backend | None]:
    """Yield the session behind a descriptor with its current status, or None if it is busy or broken."""
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    if poller.poll(0):
        yield None
        return
    with ExitStack() as stack:
        was_blocking, is_inheritable = os.get_blocking(descriptor), os.get_inheritable(descriptor)
        connection = stack.enter_context(socket.socket(fileno=os.dup(descriptor)))
        # Meanwhile the descriptor is a silent socket, so that an event loop in another thread cannot take the answers.
        silent, other_end = map(stack.enter_context, socket.socketpair())
        silent.setblocking(False)
        stack.callback(os.set_blocking, descriptor, was_blocking)
        stack.callback(_forward, other_end, connection)
        stack.callback(os.dup2, connection.fileno(), descriptor, is_inheritable)
        os.dup2(silent.fileno(), descriptor, is_inheritable)
        connection.settimeout(ANSWER_SECONDS)
        session = Backend(connection)
        session.exchange(SYNC)
        yield session


def _forward(source: socket.socket, target: socket.socket) -> None:
    """Send on what another thread has written to a connection while it was borrowed."""
    with suppress(BlockingIOError):
        target.sendall(source.recv(1 << 20, socket.MSG_DONTWAIT))


@contextmanager
def reading_aside(session: Backend, role: str = "none") -> Iterator[None]:
    """Let a session that is in a transaction read like the scheduler's own, without leaving a trace."""
    settings = [f"SET LOCAL {name} = '{value}'" for name, value in READING_SETTINGS.items()]
    try:
        session.query("SAVEPOINT everyway", "; ".join([f"SET LOCAL role = {role}", *settings]))
        yield
    finally:
        session.query("ROLLBACK TO everyway", "RELEASE everyway")
