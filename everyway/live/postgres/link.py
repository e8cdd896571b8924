"""The proxy for one connection to PostgreSQL.

The client's stream is cut into units that end with Query, Execute, Flush or Sync. A unit that runs a statement is a
step. The commit of a statement outside a transaction block is held back, so that its locks can be read; if the
statement wrote, that commit is a second step.
"""

from __future__ import annotations

import re
import signal
import zlib
from collections.abc import Generator, Iterable

from ..errors import UnsupportedError
from ..link import Client, Context, Job, Link, Step
from ..search.footprint import Access
from ..shim import MILLISECOND
from . import sql, waiting
from .locks import ALL_TABLES, LISTEN, NOTIFY, READ_ADVISORY, READ_ALL_TABLES, LockTracker
from .sql import Category
from .statements import Portal, Statements
from .wire import FLUSH, SYNC, Backend, database_of, error_text, message, simple_query, split_messages

_CANCEL_REQUEST, _ENCRYPTION_REQUESTS = 80877102, (80877103, 80877104)
_ANSWERED = b"PBCDE"
"""The client messages of the extended protocol that get exactly one of the answers in ``_FINAL``."""
_FINAL = b"123TnCsI"
_UNITS = {"ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000, "d": 86_400_000, "": 1}
_GRANTED, _VICTIM = "gets the lock", "checks for a deadlock"
_TIMED_OUT, _CANCELLED = "stops waiting for the lock", "is cancelled"

Answers = Generator[Step, None, list[bytes]]


class PostgresLink(Link):
    """One session. ``history`` is what the test sent to set it up, if the actor inherited the connection."""

    server = "PostgreSQL"
    _backend: Backend
    _locks: LockTracker

    def __init__(self, execution: Context, actor: Client, number: int, history: list[bytes]) -> None:
        super().__init__(execution, actor, number)
        self._history = history
        self._input = b""
        self._unit: list[bytes] = []
        self._statements = Statements()
        self._key = zlib.crc32(f"{actor.name} {actor.life} {number}".encode()) >> 2
        """Replaces the backend's process id, which differs between schedules."""
        self._statement_count = 0
        self._is_connected = self._is_busy = self._is_listening = self._is_cancelled = False
        self._in_block = False
        """Whether BEGIN has opened a transaction."""
        self._awaits_sync = False
        self._skips_until_sync = False
        self._has_snapshot = False
        """Whether the transaction has run a statement, which fixes its isolation level."""
        self._prepared_in_step = -1
        self._may_have_timeouts = False
        self._timeouts: dict[str, int] = {}
        self._last_active = execution.now

    # Parsing.

    def receive(self, data: bytes) -> None:
        """See ``Link``."""
        self._input += data
        if not self._is_connected and self._history:
            self._adopt()
        while not self._is_connected and len(self._input) >= (
            size := max(8, int.from_bytes(self._input[:4]))
        ):
            packet, self._input = self._input[:size], self._input[size:]
            self.add(self._start(packet))
        if not self._is_connected:
            return
        messages, self._input = split_messages(self._input)
        for index, one in enumerate(messages):
            kind = one[:1]
            if kind not in b"QEHSPBCDX":
                raise UnsupportedError(
                    f"the PostgreSQL message {kind!r} is not supported, as for large objects."
                )
            if kind != b"X":
                self._unit.append(one)
            if kind in b"QEHS":
                unit, self._unit = self._unit, []
                self.add(self._handle(unit, ends_batch=messages[index + 1 : index + 2] == [SYNC]))

    def _start(self, packet: bytes) -> Job:
        code = int.from_bytes(packet[4:8])
        if code in _ENCRYPTION_REQUESTS:
            self.reply(b"N")
        elif code == _CANCEL_REQUEST:
            yield Step("cancels a statement", "cancel")
            self.execution.touch([ALL_TABLES])
            for link in self._peers():
                link._is_cancelled |= link._is_busy and link._key == int.from_bytes(packet[8:12])
            self.execution.deliver(self, None)
        else:
            self._connect(packet)
            key = message(b"K", self._key.to_bytes(4) + bytes(4))
            self.reply(b"".join(key if one[:1] == b"K" else one for one in self._backend.greeting))

    def _connect(self, startup: bytes) -> None:
        store, database = self.execution.stores.postgres, database_of(startup)
        self._backend = store.acquire(startup)
        self._is_connected = True
        if database not in store.snapshots:
            raise UnsupportedError(f"an actor connected to the template database {database}.")
        self._locks = LockTracker(store, database, self._backend.pid)
        self._may_have_timeouts = b"_timeout" in startup or store.snapshots[database].has_timeouts
        self._backend.query(f"SET seed = {self._key / (1 << 30)}; SET deadlock_timeout = 1")

    def _adopt(self) -> None:
        startup, *settings = self._history
        self._connect(startup)
        for request in settings:
            portal = self._statements.note(split_messages(request)[0])
            answers = self._backend.exchange(request)
            if portal is not None:
                portal.note_types(answers)
            self._may_have_timeouts |= b"_timeout" in request

    # Steps.

    def _handle(self, unit: list[bytes], *, ends_batch: bool) -> Job:
        last = unit[-1][:1]
        if self._skips_until_sync and last != b"S":  # as the server does after an error
            return
        portal = None if self._skips_until_sync else self._statements.note(unit)
        category = sql.classify(portal.statement.sql) if portal else Category.LOCAL
        if portal is not None and category not in (Category.LOCAL, Category.BEGIN):
            yield from self._await_turn(portal, b"".join(unit), is_executed=last in b"QE")
            self._before_statement(category, is_last=ends_batch or last in b"QS")
        if portal is not None and "_timeout" in portal.statement.sql.lower():
            self._may_have_timeouts = True
        if last == b"Q":
            assert portal is not None
            yield from self._simple_query(unit, portal, category)
            return
        if (body := [one for one in unit if one[:1] in _ANSWERED]) and not self._skips_until_sync:
            yield from self._extended_query(body, portal, category)
        if last == b"S":
            yield from self._sync()

    def _await_turn(self, portal: Portal, content: bytes, *, is_executed: bool) -> Job:
        """Yield the step of a statement. Parsing takes locks too, so a separate Parse begins the step."""
        if self._prepared_in_step != self.execution.step_number:
            text = portal.statement.sql
            yield Step(sql.label(text), sql.summarize(text), portal.describe, content, is_request=True)
        else:
            self.execution.note(request=portal.describe)
        self._prepared_in_step = -1 if is_executed else self.execution.step_number

    def _before_statement(self, category: Category, *, is_last: bool) -> None:
        backend = self._backend
        self._statement_count += 1
        self.execution.stores.page.entropy = self._key << 32 | self._statement_count << 16 | 1
        can_ask = backend.status != b"E" and (self._in_block or not self._awaits_sync)
        if self._may_have_timeouts and can_ask:
            self._read_timeouts()
        if category is Category.OPAQUE:
            self._locks.note_opaque()
            self.execution.touch([ALL_TABLES])
        if category is Category.END or self._has_snapshot:
            return
        self._has_snapshot = True
        # Above READ COMMITTED the first statement takes the snapshot of all tables for the whole transaction.
        if self._in_block and can_ask:
            level = backend.query_aside("SHOW transaction_isolation")[0][0]
            self.execution.touch([] if level.startswith("read") else [READ_ALL_TABLES])
            self._locks.held.update([ALL_TABLES] if level == "serializable" else [])
        elif not is_last:
            self.execution.touch([READ_ALL_TABLES])

    def _read_timeouts(self) -> None:
        for name in ("lock", "statement", "idle_in_transaction_session"):
            [[setting]] = self._backend.query_aside(f"SHOW {name}_timeout")
            number, unit = re.findall(r"(\d+)(\w*)", setting)[0]
            self._timeouts[name] = int(number) * _UNITS[unit] * MILLISECOND
        idle = self.execution.now - self._last_active
        if self._in_block and 0 < self._timeouts["idle_in_transaction_session"] <= idle:
            raise UnsupportedError("idle_in_transaction_session_timeout expired, which is not supported.")

    def _simple_query(self, unit: list[bytes], portal: Portal, category: Category) -> Job:
        holds_commit = category is Category.ORDINARY and not self._in_block
        if holds_commit:
            self._backend.query("BEGIN")
        answers = yield from self._exchange(b"".join(unit))
        self._awaits_sync = False
        self._after_statement(portal, category, answers)
        if holds_commit:
            if not error_text(answers):
                yield from self._await_commit()
            ending = yield from self._exchange(simple_query("COMMIT"))
            self._note_error(ending)
            answers = answers[:-1] + [one for one in ending if one[:1] != b"C"]
        self._after_ready()
        self._answer(answers)

    def _extended_query(self, body: list[bytes], portal: Portal | None, category: Category) -> Job:
        answers = yield from self._exchange(b"".join(body) + FLUSH, count=len(body))
        self._awaits_sync = True
        if error_text(answers):
            self._skips_until_sync = True
            waiting.wait_for_state(self._backend, b"S")  # it reports the error before it drops its locks
        if portal is not None:
            self._after_statement(portal, category, answers)
        if body[-1][:1] == b"E" and category in (Category.BEGIN, Category.END) and not self._skips_until_sync:
            self._in_block = category is Category.BEGIN
            if category is Category.END:
                self._end_transaction()
        self.reply(b"".join(answers))

    def _sync(self) -> Job:
        has_executed = self._has_snapshot and self._prepared_in_step < 0
        if has_executed and not self._in_block and not self._skips_until_sync:
            yield from self._await_commit()
        answers = yield from self._exchange(SYNC)
        self._note_error(answers)
        self._awaits_sync = self._skips_until_sync = False
        self._after_ready()
        self._answer(answers)

    def _await_commit(self) -> Job:
        if self._locks.affects_others:
            yield Step("commits the statement", "autocommit", is_server_side=True)

    def _after_statement(self, portal: Portal, category: Category, answers: list[bytes]) -> None:
        portal.note_types(answers)
        self._last_active = self.execution.now
        if not self._note_error(answers) and category in (Category.ORDINARY, Category.OPAQUE):
            self.execution.touch(self._locks.after_statement())
        if category not in (Category.LOCAL, Category.BEGIN):
            self.execution.note(answer=lambda: portal.describe_answer(answers))
        self._is_listening |= message(b"C", b"LISTEN\0") in answers

    def _note_error(self, answers: list[bytes]) -> bool:
        if error := error_text(answers):
            self.execution.touch(self._locks.after_error())
            self.execution.note(answer=lambda: f"ERROR: {error}")
        return bool(error)

    def _after_ready(self) -> None:
        self._in_block = self._backend.status != b"I"
        if not self._in_block and (self._has_snapshot or self._locks.held):
            self._end_transaction()

    def _end_transaction(self) -> None:
        self.execution.touch(self._locks.after_transaction())
        self._has_snapshot = False
        for link in self._peers():
            if link._is_listening and link.is_open and link is not self:
                link._collect_notifications()

    def _answer(self, answers: list[bytes]) -> None:
        """Send answers that end with ReadyForQuery, and before them any notifications that are due."""
        if self._backend.notifications:
            self.execution.touch([NOTIFY])
        self.reply(self._take_notifications() + b"".join(answers))

    # Waiting for locks.

    def _exchange(self, data: bytes, count: int = 0) -> Answers:
        """Return the answers up to ReadyForQuery, or else those to ``count`` messages of the extended protocol."""

        def is_complete(answers: list[bytes]) -> bool:
            if not count:
                return bool(answers) and answers[-1][:1] == b"Z"
            return (
                any(one[:1] == b"E" for one in answers) or sum(one[:1] in _FINAL for one in answers) >= count
            )

        execution, began = self.execution, self.execution.now
        self._is_busy = True
        answers = yield from waiting.exchange(
            execution.stores.postgres,
            self._backend,
            data,
            is_complete,
            lambda: self._wait(began),
            execution.give_up,
        )
        self._is_busy = self._is_cancelled = False
        execution.stores.page.now = execution.now
        return answers

    def _wait(self, began: int) -> Generator[Step, None, None]:
        execution, store, pid = self.execution, self.execution.stores.postgres, self._backend.pid
        execution.stores.page.now = execution.now
        execution.touch(self._locks.after_statement())
        execution.note(answer=lambda: "waits for a lock")
        starts = {"lock": execution.now, "statement": began}
        ends = [start + self._timeouts[name] for name, start in starts.items() if self._timeouts.get(name)]
        deadline, entropy = min(ends, default=None), execution.stores.page.entropy

        def reason() -> str:
            if self._is_cancelled:
                return _CANCELLED
            if not store.blockers(pid):
                return _GRANTED
            if deadline is not None and execution.now >= deadline:
                return _TIMED_OUT
            return _VICTIM if store.is_deadlocked(pid) else ""

        waits_for = frozenset({*self._locks.held, READ_ADVISORY})
        yield Step(
            "waits", "lock", is_server_side=True, enabled_as=reason, deadline=deadline, waits_for=waits_for
        )
        execution.stores.page.entropy = entropy + (1 << 15)
        if reason() == _VICTIM:  # the server's own detector runs once deadlock_timeout has passed
            execution.touch([ALL_TABLES])
            execution.stores.page.now = execution.now + MILLISECOND
        waiting.resume(self._backend, *([signal.SIGINT] if self._is_cancelled else []))
        self._is_cancelled = False

    # Notifications.

    def subscriptions(self) -> Iterable[Access]:
        """See ``Link``."""
        return [LISTEN] if self._is_listening and self.is_open else []

    def _collect_notifications(self) -> None:
        """Find out whether another session's commit has notified this one."""
        if self._is_busy or self._in_block or self._awaits_sync or self._backend.status != b"I":
            self.execution.touch([NOTIFY])  # the server holds notifications back, so there may be some
            return
        known = len(self._backend.notifications)
        self._backend.exchange(SYNC)
        if len(self._backend.notifications) > known:
            self.execution.touch([NOTIFY])
            self.add(self._deliver_notifications())

    def _deliver_notifications(self) -> Job:
        if pending := self._backend.notifications:
            texts = [one[9:-1].replace(b"\0", b" ").decode(errors="replace").strip() for one in pending]
            yield Step("receives a notification", "notified")
            self.execution.note(answer=lambda: "; ".join(texts))
            self.reply(self._take_notifications())

    def _take_notifications(self) -> bytes:
        found, self._backend.notifications = self._backend.notifications, []
        keys = {link._backend.pid: link._key for link in self._peers()} if found else {}
        return b"".join(
            one[:5] + keys.get(int.from_bytes(one[5:9]), 0).to_bytes(4) + one[9:] for one in found
        )

    def _peers(self) -> list[PostgresLink]:
        return [
            link for link in self.execution.links if isinstance(link, PostgresLink) and link._is_connected
        ]

    # The end.

    def disconnect(self) -> Job:
        """See ``Link``."""
        if self._is_connected and (self._locks.held or self._locks.affects_others):
            yield Step("its connection to PostgreSQL closes", "disconnect", is_server_side=True)
            self._roll_back()
            self._backend.query("SELECT pg_advisory_unlock_all()")
            self.execution.touch(self._locks.after_transaction())

    def _roll_back(self) -> None:
        if self._skips_until_sync:
            self._backend.exchange(SYNC)
        self._backend.query("ROLLBACK")  # a Sync would commit an implicit transaction
        self._skips_until_sync = False

    def release(self) -> None:
        """See ``Link``."""
        if not self._is_connected:
            return
        self._is_connected = False
        if self._is_busy or self.execution.is_broken:
            self._locks.after_error()
            waiting.terminate(self._backend)
        else:
            if self._skips_until_sync:
                self._roll_back()
            self.execution.stores.postgres.release(self._backend)
