"""Blocking connections from the scheduler to its servers."""

import socket
from contextlib import suppress
from pathlib import Path

from .errors import UnsupportedError

ANSWER_SECONDS = 60
"""Real time after which a server that neither answers nor waits for a lock is given up."""


def connect(path: Path) -> socket.socket:
    """Return a connection to a unix socket."""
    connection = socket.socket(socket.AF_UNIX)
    try:
        connection.settimeout(ANSWER_SECONDS)
        connection.connect(str(path))
    except OSError:
        connection.close()
        raise
    return connection


def send(connection: socket.socket, data: bytes) -> None:
    """Send bytes to a server. If it has closed the connection, the next ``receive`` says so."""
    with suppress(ConnectionError):
        connection.sendall(data)


def receive(connection: socket.socket, server: str) -> bytes:
    """Return the next bytes from a server. Raises ``UnsupportedError`` if none will come."""
    try:
        data = connection.recv(1 << 16)
    except TimeoutError:
        raise UnsupportedError(f"{server} did not answer within {ANSWER_SECONDS} s.") from None
    except ConnectionError:
        data = b""
    if not data:
        raise UnsupportedError(f"{server} closed a connection, which everyway.live cannot reproduce.")
    return data
