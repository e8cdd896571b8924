"""The proxy for one connection to PostgreSQL.

The client's stream is cut into units that end with Query, Execute, Flush or Sync. A unit that runs a statement is a
step, and so is each statement of a Query that has several. The commit of statements outside a transaction block is held
back, so that their locks can be read; if they wrote, that commit is a further step.
"""

import signal
import zlib
from collections.abc import Generator, Iterable, Sequence

from ..differences import Difference, describe_choice
from ..errors import UnsupportedError
from ..link import Client, Context, Job, Link, LinkStep
from ..scenario import CHECK
from ..search.footprint import Access
from . import sql, waiting
from .catalog import leaves_lasting_state
from .history import UNREADABLE, WRAPPING_BEGIN
from .locks import ALL_TABLES, LISTEN, NOTIFY, READ_ADVISORY, READ_ALL_TABLES, LockTracker
from .row_order import LockingStatement
from .sql import Category
from .statements import Portal, Statements, count_rows
from .timeouts import SessionTimeouts
from .wire import (
    FLUSH,
    SYNC,
    Backend,
    as_extended_query,
    database_of,
    error_text,
    message,
    simple_query,
    split_messages,
)

_CANCEL_REQUEST, _ENCRYPTION_REQUESTS = 80877102, (80877103, 80877104)
_ANSWERED = b"PBCDE"
"""The client messages of the extended protocol that get exactly one of the answers in ``_FINAL``."""
_FINAL = b"123TnCsI"
_EXTENDED_ONLY = b"12n"
"""The answers that a client does not expect to a Query."""
_ALREADY_IN_TRANSACTION = b"\0C25001\0"
_GRANTED, _VICTIM = "gets the lock", "checks for a deadlock"
_TIMED_OUT, _CANCELLED = "stops waiting for the lock", "is cancelled"
_NO_STEP = (Category.LOCAL, Category.BEGIN)

Answers = Generator[LinkStep, None, list[bytes]]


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
        self._has_waited = False
        """Whether the current statement has waited for a lock."""
        self._awaits_sync = False
        self._skips_until_sync = False
        self._has_statement = False
        """Whether the transaction has run a statement that is a step."""
        self._has_snapshot = False
        """Whether one of those has taken a snapshot, which fixes the isolation level."""
        self._prepared_in_step = -1
        self._may_set_timeouts = False
        self._is_reusable = True
        self._timeouts = SessionTimeouts()
        self._idle_since = self._transaction_began = self._wait_began = execution.now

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
            if kind == b"X":
                self.add(self._terminate())
            else:
                self._unit.append(one)
            if kind in b"QEHS":
                unit, self._unit = self._unit, []
                self.add(self._handle(unit, ends_batch=messages[index + 1 : index + 2] == [SYNC]))

    def _terminate(self) -> Job:
        """Hang up after the earlier requests, as the server does. asyncpg waits for that."""
        self._flush()
        self.execution.deliver(self, None)
        self.close(drop_requests=False)
        yield from ()

    def _start(self, packet: bytes) -> Job:
        code = int.from_bytes(packet[4:8])
        if code in _ENCRYPTION_REQUESTS:
            self.reply(b"N")
        elif code == _CANCEL_REQUEST:
            yield LinkStep("cancels a statement", "cancel")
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
        self._locks = LockTracker(
            store, database, self._backend.pid, orders_writes=self.execution.stores.start.orders_writes
        )
        if database not in store.databases and not store.has_changed_schema:
            raise UnsupportedError(f"an actor connected to the template database {database}.")
        catalog = store.catalogs.get(database)
        self._may_set_timeouts = catalog is None or catalog.sets_timeouts
        self._is_reusable = catalog is not None and not catalog.has_lasting_state
        self._backend.query(f"SET seed = {self._key / (1 << 30)}")
        self._read_timeouts()

    def _adopt(self) -> None:
        if self._history == UNREADABLE:
            raise UnsupportedError(
                f"{self.actor.name} uses a connection of the test that was busy or broken when verify() was called, so "
                f"its settings are not known. Open the connection in the actor."
            )
        startup, *settings = self._history
        self._connect(startup)
        for request in settings:
            portal = self._statements.note(split_messages(request)[0])
            answers = self._backend.exchange(request)
            if portal is not None:
                portal.note_types(answers)
                self._statements.note_answer(portal, answers)
                self._note_settings(portal)
        self._in_block = self._backend.status != b"I"
        if self._may_set_timeouts:
            self._read_timeouts()

    # Steps.

    def _handle(self, unit: list[bytes], *, ends_batch: bool) -> Job:
        last = unit[-1][:1]
        if self._skips_until_sync and last != b"S":  # as the server does after an error
            return
        if last == b"Q":
            if len(unit) > 1:
                yield from self._handle([*unit[:-1], FLUSH], ends_batch=False)
            if not self._skips_until_sync:
                yield from self._simple_query(unit[-1])
            return
        portal = None if self._skips_until_sync else self._statements.note(unit)
        category = self._classify(portal) if portal else Category.LOCAL
        if portal is not None and category not in _NO_STEP:
            yield from self._await_turn(portal, b"".join(unit), is_executed=last == b"E")
            self._before_statement(portal, category, is_last=ends_batch or last == b"S")
        if portal is not None:
            self._note_settings(portal)
        if (body := [one for one in unit if one[:1] in _ANSWERED]) and not self._skips_until_sync:
            self.reply(b"".join((yield from self._extended_query(body, portal, category))))
        if last == b"S":
            self._answer((yield from self._sync()))

    def _classify(self, portal: Portal) -> Category:
        text = self._statements.full_text(portal)
        if not self._is_listening and sql.mask(text).upper().startswith(
            "UNLISTEN"
        ):  # asyncpg's pool sends it
            return Category.LOCAL
        return sql.classify(text)

    def _note_settings(self, portal: Portal) -> None:
        text = portal.statement.sql
        text = portal.describe() if portal.parameters and "set_config" in text.lower() else text
        self._may_set_timeouts |= "_timeout" in text.lower()
        self._is_reusable &= not leaves_lasting_state(text)

    def _await_turn(self, portal: Portal, content: bytes | None, *, is_executed: bool = True) -> Job:
        """Yield the step of a statement. Parsing takes locks too, so a separate Parse begins the step.

        ``content`` is the request, or None if the server has received it in an earlier step.
        """
        text = portal.statement.sql
        if self._prepared_in_step != self.execution.step_number:
            yield LinkStep(
                sql.label(text),
                sql.summarize(text),
                portal.describe,
                content or b"",
                is_request=content is not None,
                is_server_side=content is None,
            )
        else:
            self.execution.note(request=portal.describe)
        self._prepared_in_step = -1 if is_executed else self.execution.step_number
        text = self._statements.full_text(portal)
        if self._locks.may_signal_session(text):
            raise UnsupportedError(
                f"{self.actor.name} calls pg_cancel_backend() or pg_terminate_backend(), which are not supported. "
                f"To break a connection, use crashes= or losses=."
            )
        if self.actor.name != CHECK and self._locks.may_make_random_choice(text):
            place = f"in its {sql.summarize(text)}"
            self.execution.differences.note(Difference.RANDOM_CHOICE, describe_choice(self.actor.name, place))
        category = sql.classify(text)
        if category is Category.UNKNOWN or (
            category is not Category.END and self._locks.may_run_unknown_code(text)
        ):
            self._locks.note_unknown()
            self._statements.forget_preparations()
        elif category is Category.OPAQUE:
            self._locks.note_opaque()
        self.execution.touch(self._locks.held & {ALL_TABLES})

    def _before_statement(self, portal: Portal, category: Category, *, is_last: bool) -> None:
        backend = self._backend
        self._statement_count += 1
        self.execution.stores.page.entropy = self._key << 32 | self._statement_count << 16 | 1
        can_ask = backend.status != b"E" and (self._in_block or not self._awaits_sync)
        if self._may_set_timeouts and self._awaits_sync and can_ask:  # a pipeline may have a SET
            self._read_timeouts()
        if category is Category.END or self._has_snapshot:
            return
        self._has_statement = True
        if sql.takes_no_snapshot(portal.statement.sql):
            return
        self._has_snapshot = True
        # Above READ COMMITTED the first statement takes the snapshot of all tables for the whole transaction.
        if self._in_block and can_ask:
            level = backend.query_aside("SHOW transaction_isolation")[0][0]
            self.execution.touch([] if level.startswith("read") else [READ_ALL_TABLES])
            if self.execution.event:
                self.execution.event.takes_snapshot = not level.startswith("read")
            self._locks.held.update([ALL_TABLES] if level == "serializable" else [])
        elif not is_last:
            self.execution.touch([READ_ALL_TABLES])

    def _read_timeouts(self) -> None:
        if self._backend.status != b"E":
            self._timeouts = SessionTimeouts.read(self._backend, self.execution.stores.postgres.version)
            self._is_reusable &= not self._timeouts.idle_session  # the server would end it in the pool

    def refuse_expiry(self, now: float) -> None:
        """See ``Link``."""
        if not self._is_connected or not (self.is_open or self._is_busy):
            return
        starts = {}
        if self._in_block or self._awaits_sync or self._is_busy:
            starts["transaction"] = self._transaction_began
        if not self._is_busy:
            starts["idle_in_transaction_session" if self._in_block else "idle_session"] = self._idle_since
        for name, start in starts.items():
            if 0 < getattr(self._timeouts, name) <= now - start:
                raise UnsupportedError(
                    f"{name}_timeout would end a session of {self.actor.name}, which is not supported. Raise the "
                    f"setting for this test, and use crashes= or losses= to break the connection."
                )

    def _simple_query(self, query: bytes) -> Job:
        portal = self._statements.note([query])
        assert portal is not None
        statements = sql.split(query[5:-1].decode(errors="surrogateescape"))
        if len(statements) > 1 and self.execution.stores.postgres.is_script(portal.statement.sql):
            self._answer((yield from self._script(statements, query)))
            return
        if (category := self._classify(portal)) not in _NO_STEP:
            yield from self._await_turn(portal, query)
            self._before_statement(portal, category, is_last=True)
        self._note_settings(portal)
        if self._in_block or category not in (Category.ORDINARY, Category.UNKNOWN):
            answers = yield from self._query(query, portal, category)
        else:  # only the extended protocol can hold the commit back
            answers = yield from self._extended_query(as_extended_query(query), portal, category)
            answers = [one for one in answers if one[:1] not in _EXTENDED_ONLY] + (yield from self._sync())
        self._answer(answers)

    def _query(self, query: bytes, portal: Portal, category: Category) -> Answers:
        answers = yield from self._exchange(query)
        self._awaits_sync = False
        self._after_statement(portal, category, answers)
        self._after_ready()
        return answers

    def _script(self, statements: Sequence[str], request: bytes | None) -> Answers:
        """Run the statements of one Query one by one, in the implicit transaction that the server would use."""
        answers: list[bytes] = []
        is_implicit = False
        for text in statements:
            query = message(b"Q", text.encode(errors="surrogateescape") + b"\0")
            portal = self._statements.note([query])
            assert portal is not None
            if (category := self._classify(portal)) not in _NO_STEP:
                yield from self._await_turn(portal, request)
                request = None
            if is_implicit and sql.needs_block(text):
                self._backend.query("ROLLBACK")  # so that the statement fails
            elif (
                not self._in_block
                and category not in (Category.BEGIN, Category.END)
                and not sql.needs_block(text)
            ):
                self._backend.query("BEGIN")
                self._in_block = is_implicit = True
                self._transaction_began = self.execution.now
            if category not in _NO_STEP:
                self._before_statement(portal, category, is_last=True)
            self._note_settings(portal)
            found = yield from self._query(query, portal, category)
            if is_implicit and category is Category.BEGIN:  # it takes over the implicit transaction
                found = [one for one in found if one[:1] != b"N" or _ALREADY_IN_TRANSACTION not in one]
            is_implicit &= self._in_block and (category is not Category.BEGIN or bool(error_text(found)))
            answers[-1:] = found  # only the last ReadyForQuery is kept
            if error_text(found):
                break
        if is_implicit:
            if not error_text(answers):
                yield from self._await_commit()
            ending = yield from self._exchange(simple_query("COMMIT"))
            self._note_error(ending)
            self._after_ready()
            answers[-1:] = [one for one in ending if one[:1] != b"C"]
        return answers

    def _extended_query(self, body: list[bytes], portal: Portal | None, category: Category) -> Answers:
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
        return answers

    def _sync(self) -> Answers:
        has_executed = self._has_statement and self._prepared_in_step < 0
        if has_executed and not self._in_block and not self._skips_until_sync:
            yield from self._await_commit()
        answers = yield from self._exchange(SYNC)
        self._note_error(answers)
        self._awaits_sync = self._skips_until_sync = False
        self._after_ready()
        return answers

    def _await_commit(self) -> Job:
        if self._locks.affects_others:
            yield LinkStep("commits the statement", "autocommit", is_server_side=True)

    def _after_statement(self, portal: Portal, category: Category, answers: list[bytes]) -> None:
        portal.note_types(answers)
        self._statements.note_answer(portal, answers)
        self._note_error(answers)
        if category not in (
            *_NO_STEP,
            Category.END,
        ):  # after an error too: the session's advisory locks remain
            self.execution.touch(self._locks.after_statement())
            self._note_row_locks(portal, answers)
        self._has_waited = False
        if category not in _NO_STEP:
            self.execution.note(answer=lambda: portal.describe_answer(answers))
            if self.execution.event:
                self.execution.event.result = portal.result(answers)
        self._is_listening |= message(b"C", b"LISTEN\0") in answers

    def _note_row_locks(self, portal: Portal, answers: list[bytes]) -> None:
        tables, is_bulk = self._locks.tables_with_row_locks, count_rows(answers) > 1
        text = self._statements.full_text(portal)
        is_bulk = is_bulk and sql.locks_rows(text)
        if not tables or not (is_bulk or self._has_waited):
            return
        statement = LockingStatement(self.actor.name, portal.describe(), tables, is_bulk)
        if is_bulk or sql.hides_row_count(text):
            self.execution.bulk_statements.add(statement)
        if self._has_waited:
            self.execution.waiting_statements.add(statement)

    def _note_error(self, answers: list[bytes]) -> None:
        if error := error_text(answers):
            self.execution.touch(self._locks.after_error())
            self.execution.note(answer=lambda: f"ERROR: {error}")

    def _after_ready(self) -> None:
        if self._may_set_timeouts:
            self._read_timeouts()
        self._in_block = self._backend.status != b"I"
        if not self._in_block and (self._has_statement or self._locks.held):
            self._end_transaction()

    def _end_transaction(self) -> None:
        self.execution.touch(self._locks.after_transaction())
        self._has_statement = self._has_snapshot = False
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
        if not self._in_block and not self._awaits_sync:
            self._transaction_began = began
        answers = yield from waiting.exchange(
            execution.stores.postgres,
            self._backend,
            data,
            is_complete,
            lambda: self._wait(began),
            execution.give_up,
        )
        self._is_busy = self._is_cancelled = False
        self._idle_since = execution.now
        return answers

    def _wait(self, began: int) -> Generator[LinkStep]:
        execution, store, pid = self.execution, self.execution.stores.postgres, self._backend.pid
        self._wait_began = execution.now
        if store.awaits_snapshot(pid):
            self._locks.held.add(ALL_TABLES)
        execution.touch(self._locks.before_wait())
        self._has_waited = True
        execution.note(answer=lambda: "waits for a lock")
        limits = [(execution.now, self._timeouts.lock), (began, self._timeouts.statement)]
        ends = [start + timeout for start, timeout in limits if timeout]
        deadline, entropy = min(ends, default=None), execution.stores.page.entropy

        def reason() -> str:
            if self._is_cancelled:
                return _CANCELLED
            if not store.blockers(pid):
                return _GRANTED
            if deadline is not None and execution.now >= deadline:
                return _TIMED_OUT
            return _VICTIM if execution.now >= self._deadlock_check and self._finds_deadlock() else ""

        waits_for = frozenset({*self._locks.held, READ_ADVISORY})
        yield LinkStep(
            "waits", "lock", is_server_side=True, enabled_as=reason, deadline=deadline, waits_for=waits_for
        )
        execution.stores.page.entropy = entropy + (1 << 15)
        if reason() == _VICTIM:
            execution.touch([ALL_TABLES])
        waiting.resume(self._backend, *([signal.SIGINT] if self._is_cancelled else []))
        self._is_cancelled = False

    @property
    def _deadlock_check(self) -> int:
        """The time at which the server looks for a deadlock. It does so only once in each wait."""
        return self._wait_began + self._timeouts.deadlock

    def _finds_deadlock(self) -> bool:
        """Return whether the session is on a cycle of waits that all began before its check."""
        earlier = {link._backend.pid for link in self._peers() if link._wait_began <= self._deadlock_check}
        return self.execution.stores.postgres.is_deadlocked(self._backend.pid, earlier)

    def next_deadline(self) -> int | None:
        """See ``Link``."""
        deadline = super().next_deadline()
        is_waiting = self._is_connected and self._is_busy
        if is_waiting and self.execution.now < self._deadlock_check and self._finds_deadlock():
            return min(self._deadlock_check, deadline or self._deadlock_check)
        return deadline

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
            yield LinkStep("receives a notification", "notified")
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
        if self._is_connected and WRAPPING_BEGIN in self._history and self._backend.status == b"T":
            yield from self._script(["COMMIT"], None)
        if self._is_connected and (self._locks.held or self._locks.affects_others):
            yield LinkStep("its connection to PostgreSQL closes", "disconnect", is_server_side=True)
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
        elif not self._is_reusable:
            waiting.terminate(self._backend)
        else:
            if self._skips_until_sync:
                self._roll_back()
            self.execution.stores.postgres.release(self._backend)
