"""The Redis serialization protocol, versions 2 and 3, and a connection that speaks it."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from ..errors import UnsupportedError
from ..sockets import connect, receive
from ..text import format_bytes

Command = tuple[bytes, ...]


class Frame(NamedTuple):
    """One value, and the bytes that it came as. A map is a flat list, as in version 2."""

    value: Any
    raw: bytes


class ErrorReply(bytes):
    """The text of an error."""


class _IncompleteError(Exception):
    pass


def _parse(data: bytes, start: int) -> tuple[Any, int]:
    end = data.find(b"\r\n", start)
    if end < 0:
        raise _IncompleteError
    kind, head, position = data[start : start + 1], data[start + 1 : end], end + 2
    if kind == b"_" or (kind in b"$*" and head == b"-1"):
        return None, position
    if kind in b"$=!":
        if len(data) < position + int(head) + 2:
            raise _IncompleteError
        return data[position : position + int(head)], position + int(head) + 2
    if kind in b"*~>%":
        items = []
        for _ in range(int(head) * (2 if kind == b"%" else 1)):
            item, position = _parse(data, position)
            items.append(item)
        return items, position
    if kind == b"-":
        return ErrorReply(head), position
    return int(head) if kind == b":" else head, position


def split_frames(data: bytes) -> tuple[list[Frame], bytes]:
    """Return the complete values at the start of a stream, and the rest."""
    frames, start = [], 0
    try:
        while start < len(data):
            value, end = _parse(data, start)
            frames.append(Frame(value, data[start:end]))
            start = end
    except _IncompleteError:
        pass
    return frames, data[start:]


def encode(command: Sequence[bytes | str | int]) -> bytes:
    """Return a command as it is sent."""
    words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def format_reply(value: Any) -> str:
    """Return a reply for a trace."""
    if isinstance(value, list):
        return f"[{', '.join(map(format_reply, value))}]"
    return "nil" if value is None else format_bytes(value) if isinstance(value, bytes) else str(value)


class Connection:
    """A connection to the server."""

    def __init__(self, path: Path) -> None:
        self.socket = connect(path)
        self._frames: list[Frame] = []
        self._rest = b""

    def read(self) -> Frame:
        """Return the next value from the server."""
        while not self._frames:
            frames, self._rest = split_frames(self._rest + receive(self.socket, "Redis"))
            self._frames = frames[::-1]
        return self._frames.pop()

    def pipeline(self, commands: Sequence[Sequence[bytes | str | int]]) -> list[Frame]:
        """Send commands, and return a reply for each."""
        self.socket.sendall(b"".join(map(encode, commands)))
        return [self.read() for _ in commands]

    def call(self, *command: bytes | str | int) -> Any:
        """Return the value of one command. Raises ``UnsupportedError`` if the server rejects it."""
        [reply] = self.pipeline([command])
        if reply.raw[:1] == b"-":
            raise UnsupportedError(
                f"Redis rejected {command[0]!r} of everyway.live: {format_reply(reply.value)}."
            )
        return reply.value

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()
