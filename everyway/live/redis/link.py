"""The proxy for one connection to Redis. Each command is a step, also in a pipeline; MULTI to EXEC is one step."""

import re
import zlib
from collections.abc import Iterable
from contextlib import ExitStack
from functools import cached_property
from typing import Any

from ..differences import Difference, describe_choice
from ..errors import UnsupportedError
from ..events import RedisCall
from ..link import Client, Context, Job, Link, LinkStep
from ..scenario import CHECK
from ..search.footprint import Access, Mode
from ..text import format_bytes, format_comparable
from .blocking import Blocking
from .expiry import remove_expired_keys
from .resp import Command, Connection, ErrorReply, Frame, encode, format_reply, split_frames
from .scripts import RUNS_SCRIPT, monitoring
from .store import PUBLISH, SUBSCRIBED, channel_access, key_access

_WITH_SUBCOMMAND = frozenset(
    {"CLIENT", "CONFIG", "FUNCTION", "SCRIPT", "XGROUP", "XINFO", "OBJECT", "PUBSUB"}
)
_LOCAL = re.compile(
    r"AUTH|HELLO|SELECT|PING|ECHO|TIME|COMMAND|UNWATCH|MULTI|DISCARD|READONLY|READWRITE|CONFIG GET"
    r"|CLIENT (SETNAME|GETNAME|SETINFO|ID|NO-EVICT|NO-TOUCH|MAINT_NOTIFICATIONS)"
)
"""Commands that no other connection can observe or influence. They are no steps."""
_UNSUPPORTED = re.compile(
    r"MONITOR|DEBUG|SHUTDOWN|P?SYNC|REPLICAOF|SLAVEOF|FAILOVER|MIGRATE|MODULE|ACL|WAIT(AOF)?|RESET|SWAPDB"
    r"|CONFIG (?!GET).*|FUNCTION (?!LIST).*|CLIENT (KILL|PAUSE|REPLY|TRACKING|UNBLOCK)"
)
_SUBSCRIPTION = re.compile(r"[PS]?(UN)?SUBSCRIBE")
_BARRIER = b"everyway-barrier"
_POP_NOTHING = (b"BLPOP", _BARRIER, b"0")
"""Gets the reply of a timeout, in the connection's version of the protocol."""
_SECTIONS_WITH_KEYS = frozenset({b"keyspace", b"default", b"all", b"everything"})
_KEYSPACE = re.compile(rb"# Keyspace\r\n(?:db.*\n)*")
_CLIENT_ID = re.compile(rb"(\$2\r\nid\r\n:)\d+")


def _name(command: Command) -> str:
    name = command[0].decode(errors="replace").upper()
    return (
        f"{name} {command[1].decode(errors='replace').upper()}"
        if name in _WITH_SUBCOMMAND and command[1:]
        else name
    )


def _is_about_scripts(name: str) -> bool:
    return name.startswith("SCRIPT") or RUNS_SCRIPT.fullmatch(name) is not None


def _counts_keys(info: Command) -> bool:
    return not info[1:] or not _SECTIONS_WITH_KEYS.isdisjoint(map(bytes.lower, info[1:]))


def _describe(commands: Iterable[Command]) -> str:
    return "; ".join(" ".join(map(format_bytes, command)) for command in commands)


def _format_item(value: Any) -> str:
    if isinstance(value, ErrorReply):
        return f"ERROR: {format_bytes(value)}"
    return format_comparable(value) if isinstance(value, bytes) else format_reply(value)


class RedisLink(Link):
    """One connection. ``history`` is what the test sent to set it up, if the actor inherited it."""

    server = "Redis"
    _random_scripts = 0

    def __init__(self, execution: Context, actor: Client, number: int, history: list[bytes]) -> None:
        super().__init__(execution, actor, number)
        self._history = history
        self._input = b""
        self._queued: list[Command] | None = None
        """The commands since MULTI."""
        self._watched: frozenset[Access] = frozenset()
        self._is_subscribed = False
        self._channels = {SUBSCRIBED}
        """The footprint of a change of its subscriptions, with all channels that it has ever named."""
        self._messages: list[Frame] = []
        """Published messages that the actor has not received yet."""
        self._blocking: Blocking | None = None

    @cached_property
    def _connection(self) -> Connection:
        connection = Connection(self.execution.stores.redis.server.socket_path)
        for request in self._history:
            connection.socket.sendall(request)
            connection.read()
        return connection

    def receive(self, data: bytes) -> None:
        """See ``Link``."""
        frames, self._input = split_frames(self._input + data)
        for frame in frames:
            if frame.raw[:1] != b"*" or not frame.value:
                raise UnsupportedError(
                    f"an actor sent Redis something that is not a command: {frame.raw[:40]!r}."
                )
            self.add(self._handle(tuple(frame.value)))

    def _handle(self, command: Command) -> Job:
        name = _name(command)
        if _UNSUPPORTED.fullmatch(name) or (self._queued is not None and _SUBSCRIPTION.fullmatch(name)):
            raise UnsupportedError(f"the Redis command {name} is not supported in an actor.")
        if self._queued is not None and name not in ("EXEC", "DISCARD", "MULTI", "WATCH"):
            self._queued.append(command)
            self._answer(self._call(command).raw)
        elif name == "QUIT":
            self._answer(b"+OK\r\n")
        elif _LOCAL.fullmatch(name) or (name == "INFO" and not _counts_keys(command)):
            self.actor.has_requested |= name == "PING"  # no step, but the actor did reach this server
            self._answer(self._run_local(name, command))
        elif _SUBSCRIPTION.fullmatch(name):
            yield from self._subscribe(command)
        elif blocking := Blocking.parse(command):
            yield from self._block(blocking)
        else:
            yield from self._run(name, command)

    def _run_local(self, name: str, command: Command) -> bytes:
        if name == "MULTI" and self._queued is None:
            self._queued = []
        elif name in ("DISCARD", "UNWATCH"):
            self._queued, self._watched = None, frozenset()
        if name == "INFO":
            return self._info(command).raw
        reply = self._call(command).raw
        if name == "CLIENT ID":  # the real one would differ in every schedule
            return b":%d\r\n" % self.number
        return _CLIENT_ID.sub(rb"\g<1>%d" % self.number, reply) if name == "HELLO" else reply

    def _info(self, command: Command) -> Frame:
        """Return the reply to INFO with the current keyspace. The other statistics keep their first values."""
        reply = self._call(command)
        if isinstance(reply.value, ErrorReply):
            return reply
        kind = reply.raw[:1]
        text = self.execution.stores.redis.frozen_replies.setdefault(kind + encode(command), reply.value)
        if keyspace := _KEYSPACE.search(reply.value):
            text = _KEYSPACE.sub(keyspace[0], text)
        return Frame(text, b"%s%d\r\n%s\r\n" % (kind, len(text), text))

    def _run(self, name: str, command: Command) -> Job:
        execution, store, actor = self.execution, self.execution.stores.redis, self.actor.name
        commands = [command]
        if name == "EXEC" and self._queued is not None:
            commands = [(b"MULTI",), *self._queued, command]
        is_merged = execution.may_merge_requests(self) and store.scripts.continues_step(
            actor, execution.step_number, name, command, execution.footprint
        )
        if is_merged:
            execution.differences.note(Difference.MERGED_SCRIPT)
        else:
            yield self._step(commands)
        store.is_changed = True
        names = list(map(_name, commands))
        if "DBSIZE" in names or "INFO" in names:
            remove_expired_keys(store.server.admin)
        if name == "EXEC":
            self._queued = None
        if actor != CHECK and any(map(store.scripts.makes_random_choice, names, commands, strict=True)):
            self._seed_scripts()
        # A script may use keys that it does not declare, so the server is asked what it did.
        with ExitStack() as stack:
            is_script = any(map(RUNS_SCRIPT.fullmatch, names))
            observed = stack.enter_context(monitoring(store.server.socket_path)) if is_script else []
            reply = self._info(command) if name == "INFO" else self._call(command)
        footprint = frozenset(access for one in (*commands, *observed) for access in self._footprint(one))
        for one, full in zip(names, commands, strict=True):
            if _is_about_scripts(one):
                has_failed = reply.raw[:1] == b"-" or name == "EXEC"
                footprint |= store.scripts.footprint(actor, one, full, has_failed=has_failed)
        if reply.raw.startswith(b"-NOSCRIPT"):
            store.scripts.note_miss(actor, execution.step_number, command)
            if any(link.actor is self.actor and link.is_open and link.step for link in execution.links):
                execution.differences.note(Difference.UNMERGED_SCRIPT)
        if name == "WATCH":
            self._watched |= footprint
        elif name == "EXEC":
            footprint, self._watched = footprint | self._watched, frozenset()
        if name != "EXEC":
            self._record([(command, reply.value)], observed)
        elif isinstance(reply.value, list):
            self._record(zip(commands[1:-1], reply.value, strict=False), observed)
        self._finish(reply, footprint)

    def _seed_scripts(self) -> None:
        """Make Lua's random numbers depend only on this connection, since all scripts share one generator."""
        self._random_scripts += 1
        place = f"{self.actor.name} {self.life} {self.number} {self._random_scripts}"
        admin = self.execution.stores.redis.server.admin
        admin.call("EVAL", "math.randomseed(ARGV[1])", 0, zlib.crc32(place.encode()) >> 1)
        self.execution.differences.note(
            Difference.RANDOM_CHOICE, describe_choice(self.actor.name, "in a Lua script")
        )

    def _record(self, replies: Iterable[tuple[Command, Any]], scripted: Iterable[Command] = ()) -> None:
        """Note for a counterexample the commands of a step with their replies, and those that its scripts ran."""

        def call(command: Command, reply: tuple[str, ...] | None) -> RedisCall:
            accesses = self._footprint(command)
            keys = [word for word in command[1:] if {key_access(word, mode) for mode in Mode} & accesses]
            may_write = any(access.mode is not Mode.READ for access in accesses)
            words = (_name(command), *map(format_comparable, command[1:]))
            return RedisCall(words, tuple(map(format_bytes, dict.fromkeys(keys))), may_write, reply)

        if event := self.execution.event:
            event.calls = (
                *(
                    call(command, tuple(map(_format_item, value if isinstance(value, list) else [value])))
                    for command, value in replies
                ),
                *(call(command, None) for command in scripted),
            )

    def _footprint(self, command: Command) -> frozenset[Access]:
        name = _name(command)
        if name == "EXEC" or _LOCAL.fullmatch(name) or _is_about_scripts(name):
            return frozenset()
        if name == "CLIENT INFO":  # it describes only this connection
            return frozenset()
        if name in ("PUBLISH", "SPUBLISH"):  # if the message reaches anyone, collect_messages() adds more
            return frozenset({SUBSCRIBED, *(channel_access(channel, Mode.READ) for channel in command[1:2])})
        return self.execution.stores.redis.footprint(command)

    def _step(self, commands: list[Command], **waiting: Any) -> LinkStep:
        first = commands[0]
        return LinkStep(
            " ".join(map(_name, commands)),
            f"{_name(first)} {format_bytes(first[1])}"
            if first[1:] and " " not in _name(first)
            else _name(first),
            lambda: _describe(commands),
            b"".join(map(encode, commands)),
            is_request=True,
            **waiting,
        )

    def _finish(self, reply: Frame, footprint: frozenset[Access]) -> None:
        self.execution.touch(footprint)
        self.execution.note(
            answer=lambda: ("ERROR: " if reply.raw[:1] == b"-" else "") + format_reply(reply.value)
        )
        self.execution.stores.redis.is_changed = True  # even a read deletes a key that has expired
        self._answer(reply.raw)
        for link in self._subscribers():
            if link is not self:
                link.collect_messages()

    def _block(self, blocking: Blocking) -> Job:
        execution = self.execution
        deadline = execution.now + blocking.timeout if blocking.timeout else None
        waits_for = frozenset(key_access(key, Mode.READ) for key in blocking.keys)

        def call(*command: Any) -> Any:
            return self._call(command).value

        def would_answer() -> bool:
            return blocking.would_answer(call, is_blocked=self.blocked_since is not None)

        def label() -> str:
            is_over = not self.is_open or (deadline is not None and execution.now >= deadline)
            return _name(blocking.command) if is_over or would_answer() else ""

        if blocking.reads_from_now:
            yield LinkStep("starts to wait for a stream", "XREAD")
            execution.touch(waits_for)
            blocking = blocking.with_current_ids(call)
        self._blocking = blocking
        yield self._step([blocking.command], enabled_as=label, deadline=deadline, waits_for=waits_for)
        if self.is_open:
            has_timed_out = not would_answer()
            reply = self._call_without_blocking(blocking.command)
            if has_timed_out and reply.raw.startswith(b"-WRONGTYPE"):
                reply = self._call_without_blocking(_POP_NOTHING)
            self._record([(blocking.command, reply.value)])
            self._finish(reply, self._footprint(blocking.command))
        self._blocking = self.blocked_since = None

    def _call_without_blocking(self, command: Command) -> Frame:
        self._call((b"MULTI",))
        self._call(command)
        result = self._call((b"EXEC",))
        return Frame(result.value[0], result.raw[4:]) if result.raw.startswith(b"*1\r\n") else result

    def next_deadline(self) -> int | None:
        """See ``Link``."""
        deadline = super().next_deadline()
        if self._blocking is None or self.step is None or not self.is_open:
            return deadline
        if not (wait := self._blocking.time_until_claim(lambda *command: self._call(command).value)):
            return deadline
        return min(self.execution.now + wait, deadline or self.execution.now + wait)

    def note_arrival(self) -> None:
        """See ``Link``."""
        if self._blocking and self.blocked_since is None:
            self.blocked_since = self.execution.now

    # Publish and subscribe.

    def _subscribe(self, command: Command) -> Job:
        yield self._step([command])
        self._connection.socket.sendall(encode(command))
        replies = self._read_until_barrier()
        self._is_subscribed = True
        if _name(command).startswith("P"):
            self._channels.add(PUBLISH)
        else:
            self._channels.update(channel_access(channel, Mode.EXCLUSIVE) for channel in command[1:])
        self.execution.touch(self._channels)
        self._answer(b"".join(reply.raw for reply in replies))

    def _read_until_barrier(self) -> list[Frame]:
        """Return all that the server has sent so far. It answers a PING only after that."""
        self._connection.socket.sendall(encode((b"PING", _BARRIER)))
        frames = []
        while (frame := self._connection.read()).value not in (_BARRIER, [b"pong", _BARRIER]):
            frames.append(frame)
        return frames

    def collect_messages(self) -> None:
        """Find out whether something has been published to this connection."""
        if self._is_subscribed and (messages := self._read_until_barrier()):
            self._messages += messages
            self.execution.touch([PUBLISH])
            self.add(self._deliver_messages())

    def _deliver_messages(self) -> Job:
        if self._messages:
            yield LinkStep("receives a message", "message")
            messages = self._messages
            self.execution.note(answer=lambda: "; ".join(format_reply(one.value[-2:]) for one in messages))
            self._answer(b"")

    def _subscribers(self) -> list[RedisLink]:
        return [link for link in self.execution.links if isinstance(link, RedisLink) and link._is_subscribed]

    def subscriptions(self) -> Iterable[Access]:
        """See ``Link``."""
        return [SUBSCRIBED] if self._is_subscribed else []

    # The connection.

    def _call(self, command: tuple[Any, ...]) -> Frame:
        self._connection.socket.sendall(encode(command))
        while (reply := self._connection.read()).raw[
            :1
        ] == b">":  # in RESP3 a subscriber may publish to itself
            self._messages.append(reply)
        if self._is_subscribed:
            self._messages += self._read_until_barrier() if self._queued is None else []
        return reply

    def _answer(self, data: bytes) -> None:
        messages, self._messages = self._messages, []
        self.reply(b"".join(one.raw for one in messages) + data)

    def disconnect(self) -> Job:
        """See ``Link``."""
        if self._is_subscribed:
            yield LinkStep("its subscription ends", "disconnect", is_server_side=True)
            self.execution.touch(self._channels)
        self.release()

    def release(self) -> None:
        """See ``Link``."""
        if connection := vars(self).pop("_connection", None):
            if self._is_subscribed and not self.execution.is_broken:  # the next PUBLISH must not count it
                connection.socket.sendall(encode((b"QUIT",)))
                while connection.socket.recv(1 << 16):
                    pass
            connection.close()
        self._is_subscribed = False
