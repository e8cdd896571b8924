"""A Redis server as the scheduler uses it: the starting data, the reset between schedules, and footprints."""

import re
from collections.abc import Iterable
from functools import lru_cache

from attrs import field, frozen

from ..errors import UnsupportedError
from ..search.footprint import ANY, Access, Mode
from .resp import Command, encode, format_reply
from .scripts import ScriptCache
from .server import RedisServer

ALL_KEYS = Access("redis", ANY, Mode.EXCLUSIVE)
PUBLISH = Access("redis", "(channels)", Mode.EXCLUSIVE)
"""A message reaches a subscriber, or a subscription to a pattern changes."""
SUBSCRIBED = PUBLISH._replace(mode=Mode.READ)
"""Is part of every step that uses a channel, and of every step of a subscriber."""
_ONLY_READS = re.compile(
    rb"m?get|get(range|bit)|substr|strlen|lcs|exists|type|p?ttl|p?expiretime|dump|bit(count|pos)|watch|keys|dbsize"
    rb"|[hsz]?scan|h(m?get|getall|exists|keys|vals|len|strlen)|l(len|index|range|pos)"
    rb"|s(card|members|m?ismember|diff|inter|intercard|union)|x(len|(rev)?range|read|pending|info)"
    rb"|z(card|(lex)?count|m?score|(rev)?rank|(rev)?range(byscore|bylex)?|diff|inter|intercard|union)"
    rb"|geo(dist|hash|pos|search)"
)
"""The server's flag ``readonly`` is not enough: PFCOUNT has it, and stores its result."""


@frozen
class RedisSnapshot:
    """The starting data, as the commands that restore it."""

    commands: tuple[Command, ...] = ()
    scripts: tuple[bytes, ...] = ()
    functions: bytes = b""
    settings: dict[bytes, bytes] = field(factory=dict)
    """Those that the test has changed."""

    @property
    def announces_expiry(self) -> bool:
        """Whether the server publishes an event when a key expires."""
        return not set(self.settings.get(b"notify-keyspace-events", b"")).isdisjoint(b"xA")

    @classmethod
    def take(cls, server: RedisServer, scripts: Iterable[bytes] = ()) -> RedisSnapshot:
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
        [functions] = admin.pipeline([("FUNCTION", "DUMP")])  # an error before Redis 7
        dump = functions.value if functions.raw[:1] == b"$" else b""
        return cls(tuple(commands), tuple(scripts), dump, server.changed_settings())

    def restore(self, server: RedisServer) -> None:
        """Replace the server's settings, functions, scripts and keys."""
        server.configure(self.settings)
        server.admin.pipeline(
            [("FUNCTION", "FLUSH"), *[("FUNCTION", "RESTORE", self.functions)] * bool(self.functions)]
        )
        self.restore_data(server, with_scripts=True)

    def restore_data(self, server: RedisServer, *, with_scripts: bool) -> None:
        """Replace what actors can change."""
        commands: list[Command] = [(b"FLUSHALL",), *self.commands]
        if with_scripts:
            commands += [(b"SCRIPT", b"FLUSH"), *((b"SCRIPT", b"LOAD", script) for script in self.scripts)]
        for command, reply in zip(commands, server.admin.pipeline(commands), strict=True):
            if reply.raw[:1] == b"-" and command[0] == b"RESTORE":
                raise UnsupportedError(
                    f"the key {command[1]!r} cannot be restored: {format_reply(reply.value)}."
                )


class RedisStore:
    """One server, and what must be undone in it before the next schedule."""

    def __init__(self, server: RedisServer, snapshot: RedisSnapshot) -> None:
        self.server, self._snapshot = server, snapshot
        self.is_changed = False
        self.scripts = ScriptCache(snapshot.scripts)
        self.frozen_replies: dict[bytes, bytes] = {}
        """The first replies to commands such as INFO, which would differ in every schedule."""
        self._commands = {entry[0]: entry for entry in server.admin.call("COMMAND")}
        self.footprint = lru_cache(maxsize=1024)(self._footprint)
        snapshot.restore(server)

    def has_command(self, name: bytes) -> bool:
        """Return whether the server knows a command, given in lower case."""
        return name in self._commands

    def _footprint(self, command: Command) -> frozenset[Access]:
        """Return what a command accesses, from the server's own table of commands."""
        name = command[0].lower()
        # Under other settings, any command may publish an event or evict a key.
        if name not in self._commands or self._snapshot.settings:
            return frozenset({ALL_KEYS})
        _, _, flags, first, last, stride, *_ = self._commands[name]
        mode = Mode.READ if _ONLY_READS.fullmatch(name) else Mode.EXCLUSIVE
        if name in (b"sort", b"sort_ro"):  # their patterns name further keys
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
            self._snapshot.restore_data(self.server, with_scripts=self.scripts.is_changed)
            self.scripts = ScriptCache(self._snapshot.scripts)
        self.is_changed = False


def key_access(key: bytes, mode: Mode) -> Access:
    """Return an access to one key."""
    return Access("redis", f"key {key.decode('latin-1')}", mode)


def channel_access(channel: bytes, mode: Mode) -> Access:
    """Return an access to the list of one channel's subscribers."""
    return Access("redis", f"channel {channel.decode('latin-1')}", mode)
