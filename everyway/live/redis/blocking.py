"""Blocking commands. They wait in the proxy, and run inside MULTI, where they do not block, once they would succeed."""

import sys
from collections.abc import Callable
from typing import Any

from attrs import frozen

from ..shim import MILLISECOND, SECOND
from .resp import Command

Call = Callable[..., Any]
"""Runs a command on the actor's own connection, and returns the value of the reply."""


@frozen
class Blocking:
    """A command that waits for data in some keys."""

    command: Command
    keys: Command
    timeout: int
    """In nanoseconds; 0 means none."""

    @classmethod
    def parse(cls, command: Command) -> Blocking | None:
        """Return the wait in a command; None if it does not block, or is malformed and so fails at once."""
        name, words = command[0].lower(), [word.lower() for word in command]
        try:
            if name in (b"blpop", b"brpop", b"bzpopmin", b"bzpopmax"):
                keys, timeout = command[1:-1], float(command[-1]) * SECOND
            elif name in (b"blmove", b"brpoplpush"):
                keys, timeout = command[1:2], float(command[-1]) * SECOND
            elif name in (b"blmpop", b"bzmpop"):
                keys, timeout = command[3 : 3 + int(command[2])], float(command[1]) * SECOND
            elif name in (b"xread", b"xreadgroup"):
                first_option = 4 if name == b"xreadgroup" else 1
                streams = words.index(b"streams", first_option) + 1
                timeout = int(command[words.index(b"block", first_option, streams) + 1]) * MILLISECOND
                keys = command[streams : (streams + len(command)) // 2]
            else:
                return None
            return cls(command, keys, round(timeout)) if keys and timeout >= 0 else None
        except ValueError, IndexError, OverflowError:
            return None

    @property
    def reads_from_now(self) -> bool:
        """Whether it is an XREAD from ``$``, whose result depends on when the command arrives."""
        return self.command[0].lower() == b"xread" and b"$" in self.command[-len(self.keys) :]

    def with_current_ids(self, call: Call) -> Blocking:
        """Return the command with each ``$`` replaced by the last id of its stream."""
        ids = [
            (_entries(call("XREVRANGE", key, "+", "-", "COUNT", 1)) or [[b"0-0"]])[0][0]
            if start == b"$"
            else start
            for key, start in self._streams()
        ]
        return Blocking((*self.command[: -len(ids)], *ids), self.keys, self.timeout)

    def would_answer(self, call: Call, *, is_blocked: bool) -> bool:
        """Return whether the server would answer now, with data or with an error.

        A key of another type is an error when the command arrives, but does not wake a client that ``is_blocked``.
        """
        name = self.command[0].lower()
        if name == b"xread":
            replies = (call("XREAD", "COUNT", 1, "STREAMS", key, start) for key, start in self._streams())
            return any(isinstance(reply, list) if is_blocked else reply is not None for reply in replies)
        if name == b"xreadgroup":
            if self.time_until_claim(call) == 0:
                return True
            return any(start != b">" or self._has_undelivered(key, call) for key, start in self._streams())
        if is_blocked:
            return any(
                call("TYPE", key) == (b"zset" if name.startswith(b"bz") else b"list") for key in self.keys
            )
        return bool(call("EXISTS", *self.keys))

    def time_until_claim(self, call: Call) -> int | None:
        """For XREADGROUP with CLAIM, return the nanoseconds until a pending entry has been idle for long enough."""
        options = [word.lower() for word in self.command[4 : -2 * len(self.keys)]]
        if self.command[0].lower() != b"xreadgroup" or b"claim" not in options:
            return None
        if not (minimum := options[options.index(b"claim") + 1]).isdigit():
            return 0  # the server answers with an error
        idle = [
            entry[2]
            for key in self.keys
            for entry in _entries(call("XPENDING", key, self.command[2], "-", "+", sys.maxsize))
        ]
        return max(0, int(minimum) - max(idle)) * MILLISECOND if idle else None

    def _streams(self) -> list[tuple[bytes, bytes]]:
        return list(zip(self.keys, self.command[-len(self.keys) :], strict=True))

    def _has_undelivered(self, key: bytes, call: Call) -> bool:
        for entry in _entries(call("XINFO", "GROUPS", key)):
            group = dict(zip(entry[::2], entry[1::2], strict=True))
            if group[b"name"] == self.command[2]:
                return bool(call("XRANGE", key, b"(" + group[b"last-delivered-id"], "+", "COUNT", 1))
        return True  # there is no such group, which is an error


def _entries(reply: Any) -> list[Any]:
    return reply if isinstance(reply, list) else []
