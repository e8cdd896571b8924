"""The messages between the scheduler and its child processes."""

import pickle
import socket
from enum import Enum, auto
from pathlib import Path
from typing import Any

from attrs import frozen


@frozen
class Launch:
    """Tells a new child what to be."""

    name: str
    seed: int
    page: Path
    sources: Path | None
    """In the replay that is shown: the file to which the child appends the source line of each request."""
    watches_sets: bool
    """See ``set_usage.py``."""


class Exit(Enum):
    """How an actor or the check ended."""

    RETURNED = auto()
    RAISED = auto()
    """With an exception that the test has declared."""
    REJECTED = auto()
    """The check returned a false value other than None."""
    FAILED = auto()
    MISUSED = auto()
    """It used everyway.live wrongly."""
    UNSUPPORTED = auto()
    """It did something that cannot be scheduled."""


@frozen
class Ending:
    """The last message of an actor or of the check."""

    exit: Exit
    text: str
    value: bytes = b""
    """The result or the exception, packed."""
    source: str = ""
    traceback: str = ""
    is_blind: bool = False
    """Whether a check that is not empty ended without having read the run."""


@frozen
class CallService:
    """Asks the check's process to answer an HTTP request with a fake."""

    service: str
    request: Any


@frozen
class RunCheck:
    """Asks the check's process to run the check; the values are packed."""

    results: tuple[tuple[str, bytes], ...] = ()
    errors: tuple[tuple[str, bytes], ...] = ()
    records: tuple[bytes, ...] = ()
    crashed: tuple[str, ...] = ()


def encode(message: Any) -> bytes:
    """Return a message with its length."""
    content = pickle.dumps(message)
    return len(content).to_bytes(8) + content


def decode(data: bytes) -> tuple[list[Any], bytes]:
    """Return the complete messages at the start of a stream, and the rest."""
    found = []
    while len(data) >= (end := 8 + int.from_bytes(data[:8])):
        found.append(pickle.loads(data[8:end]))
        data = data[end:]
    return found, data


def read(connection: socket.socket) -> Any:
    """Wait for one message. Raises ``EOFError`` if the other end has gone."""
    return pickle.loads(_read_exactly(connection, int.from_bytes(_read_exactly(connection, 8))))


def _read_exactly(connection: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        if not (more := connection.recv(size - len(data))):
            raise EOFError
        data += more
    return data
