"""A Redis server as the scheduler uses it: the starting data, the reset between schedules, and footprints."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import lru_cache

from attrs import frozen

from ..errors import UnsupportedError
from ..search.footprint import ANY, Access, Mode
from .resp import Command, encode, format_reply
from .server import RedisServer

ALL_KEYS = Access("redis", ANY, Mode.EXCLUSIVE)
PUBLISH = Access("redis", "(channels)", Mode.EXCLUSIVE)
SUBSCRIBED = PUBLISH._replace(mode=Mode.READ)
_MAY_USE_UNDECLARED_KEYS = frozenset(
    {b"eval", b"evalsha", b"eval_ro", b"evalsha_ro", b"fcall", b"fcall_ro", b"sort", b"sort_ro"}
)


@frozen
class Snapshot:
    """The starting data, as the commands that restore it."""

    commands: tuple[Command, ...] = ()
    scripts: tuple[bytes, ...] = ()
    keyspace_events: bytes = b""
    """The setting ``notify-keyspace-events``, under which any command may publish."""

    @classmethod
    def take(cls, server: RedisServer, scripts: Iterable[bytes] = ()) -> Snapshot:
        """Read all keys. The server cannot list its ``scripts``, so the caller must know them."""
        admin = server.admin
        commands: list[Command] = []
        seconds, microseconds = map(int, admin.call("TIME"))
        for database in re.findall(rb"^db(\d+):", admin.call("INFO", "keyspace"), re.M):
            admin.call("SELECT", database)
            commands.append((b"SELECT", database))
            for key in sorted(admin.call("KEYS", "*")):
                left, content = (reply.value for reply in admin.pipeline([("PTTL", key), ("DUMP", key)]))
                expiry = 0 if left < 0 else seconds * 1000 + microseconds // 1000 + left
                if content is not None:
                    commands.append((b"RESTORE", key, b"%d" % expiry, content, b"ABSTTL"))
        return cls(tuple(commands), tuple(scripts), admin.call("CONFIG", "GET", "notify-keyspace-events")[1])

    def restore(self, server: RedisServer, *, with_scripts: bool = True) -> None:
        """Replace the server's content."""
        commands: list[Command] = [(b"FLUSHALL",), *self.commands]
        if with_scripts:
            commands += [(b"SCRIPT", b"FLUSH"), *((b"SCRIPT", b"LOAD", script) for script in self.scripts)]
            commands.append((b"CONFIG", b"SET", b"notify-keyspace-events", self.keyspace_events))
        for command, reply in zip(commands, server.admin.pipeline(commands), strict=True):
            if reply.raw[:1] == b"-" and command[0] == b"RESTORE":
                raise UnsupportedError(
                    f"the key {command[1]!r} cannot be restored: {format_reply(reply.value)}."
                )


class RedisStore:
    """One server, and what must be undone in it before the next schedule."""

    def __init__(self, server: RedisServer, snapshot: Snapshot) -> None:
        self.server, self._snapshot = server, snapshot
        self.is_changed = self.has_new_scripts = True
        self.frozen_replies: dict[bytes, bytes] = {}
        """The first replies to commands such as INFO, which would differ in every schedule."""
        self._commands = {entry[0]: entry for entry in server.admin.call("COMMAND")}
        self.footprint = lru_cache(maxsize=1024)(self._footprint)
        self.reset()

    def _footprint(self, command: Command) -> frozenset[Access]:
        """Return what a command accesses, from the server's own table of commands."""
        name = command[0].lower()
        if name not in self._commands or self._snapshot.keyspace_events:
            return frozenset({ALL_KEYS})
        _, _, flags, first, last, stride, *_ = self._commands[name]
        mode = Mode.READ if b"readonly" in flags or name == b"watch" else Mode.EXCLUSIVE
        if name in _MAY_USE_UNDECLARED_KEYS:
            keys = []
        elif first > 0 and b"movablekeys" not in flags:
            keys = list(command[first : last + 1 or None : stride])
        else:
            self.server.admin.socket.sendall(encode((b"COMMAND", b"GETKEYS", *command)))
            keys = found if isinstance(found := self.server.admin.read().value, list) else []
        return frozenset(key_access(key, mode) for key in keys) or frozenset({Access("redis", ANY, mode)})

    def reset(self) -> None:
        """Restore the starting data."""
        if self.is_changed:
            self._snapshot.restore(self.server, with_scripts=self.has_new_scripts)
        self.is_changed = self.has_new_scripts = False


def key_access(key: bytes, mode: Mode) -> Access:
    """Return an access to one key."""
    return Access("redis", f"key {key.decode('latin-1')}", mode)
