"""Watches the requests of the tests, chooses the races, and has them run after each test."""

import os
import re
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import NamedTuple

from attrs import evolve

from ..environment.session import Session
from ..errors import UnsupportedError
from ..postgres import sql
from ..shim import Guard
from .capture import SESSION_TABLES, Capture, ServerReader
from .frameworks.request import FIRST_REFUSAL, SERVER_ERROR, Exchange, RecordedRequest
from .hunter import OUT_OF_TIME, Assignment, Hunter, describe_error
from .isolation import Patches, without_mocks
from .ledger import MAX_ATTEMPTS, Ledger, RaceRecord, RequestTally
from .planning import (
    SentRequest,
    guess_read_tables,
    guess_written_tables,
    make_key,
    may_conflict,
    may_have_reached_limit,
)
from .sqlite.dialect import OWN_STATEMENT
from .sqlite.switch import SqliteSwitch
from .twin import Twin

MAX_RACE_SECONDS = 120
MAX_PARTNERS = 4
"""With how many of the test's latest writing requests a request is paired."""
MAX_WAITING_HUNTERS = 20
MAX_SPARE_HUNTERS = 4
PAIRS_SHARE = 1 / 3
"""The part of the time limit that pairs may use, so that the routes of later tests are still raced."""
_READING_METHODS = ("GET", "HEAD", "OPTIONS")
_ROW_SECURITY = re.compile(r"(?i)\bENABLE\s+ROW\s+LEVEL\s+SECURITY")
_DRIVERS = {
    "SQLite": ("django.db.backends.sqlite3.base", "sqlalchemy.dialects.sqlite", "aiosqlite"),
    "MySQL": ("MySQLdb", "pymysql", "aiomysql"),
}
_is_inside_request = ContextVar("is_inside_request", default=False)


class _Spare(NamedTuple):
    """A request that is raced only if its route is refused later in the test: it may have been the last one allowed."""

    hunter: Hunter | str
    """Or the reason why there is none."""
    sent: SentRequest
    imported: list[str]


class Recorder:
    """The ``Listener`` of one process.

    Args:
        session: the test's servers.
        ledger: gets the results.
        only: the name of the only race to run, or "".
        seconds: the limit on the time of all races.
    """

    def __init__(self, session: Session, ledger: Ledger, only: str, seconds: float) -> None:
        self._session, self._ledger, self._only, self._seconds_left = session, ledger, only, seconds
        self._twin, self._tally = Twin(session), RequestTally()
        self._pair_seconds_left = seconds * PAIRS_SHARE
        self._test: str | None = None
        self._earlier: list[SentRequest] = []
        self._waiting: list[tuple[Hunter, list[Assignment]]] = []
        self._spares: dict[str, _Spare] = {}
        """By route, the latest of the test."""
        self._reader = ServerReader(session)
        self._statements: set[str] | None = None
        """The SQL of the running request."""
        self._has_row_security, self._is_schema_new = False, True
        self._checked_users: set[str] = set()
        session.log.on_statement = self._note_statement
        self._failures: dict[str, RaceRecord] = {}
        self._after_test: list[Callable[[], None]] = []
        self._lock = threading.Lock()
        self.on_race: Callable[[], None] = lambda: None

    @property
    def is_listening(self) -> bool:
        """See ``Listener``."""
        with without_mocks():
            return self._test is not None and self._session.is_owner and not _is_inside_request.get()

    @contextmanager
    def during(self, test: str) -> Iterator[None]:
        """Listen while a test runs, and drop the races that ``finish_test`` has not run."""
        self._test = test
        try:
            yield
        finally:
            self._test = None
            self._earlier = []
            while self._waiting:
                self._waiting.pop()[0].dismiss()
            while self._spares:
                self._drop_spare(next(iter(self._spares)))
            self._session.log.update()

    def finish_test(self) -> None:
        """Run the races of a test. Since it has ended, they cannot delay it or change what it sees."""
        self._test = None
        for function in self._after_test:
            function()
        with without_mocks():
            self._run_races()

    def after_each_test(self, function: Callable[[], None]) -> None:
        """See ``Listener``."""
        self._after_test.append(function)

    @contextmanager
    def watching(self, request: RecordedRequest) -> Iterator[None]:
        """See ``Listener``."""
        token, is_alone = _is_inside_request.set(True), self._lock.acquire(blocking=False)
        try:
            if is_alone:
                yield from self._watch(request)
            else:
                yield
                self._note_overlap(request)
        finally:
            self._tally.counts["requests"] += request.is_request
            with suppress(ValueError):  # an async view that has not ended is abandoned from another context
                _is_inside_request.reset(token)
            if is_alone:
                self._lock.release()

    @contextmanager
    def watching_chunk(self, exchange: Exchange) -> Iterator[None]:
        """See ``Listener``."""
        if not self.is_listening or self._statements is not None:
            yield
            return
        self._update_idle_log()
        statements = self._statements = set[str]()
        try:
            yield
        finally:
            self._update_idle_log()
            if self._statements is statements:  # else a request has begun meanwhile
                self._statements = None
            if guess_written_tables([*map(sql.mask, statements)]):
                self.note_unseen(exchange.name, "it writes while its response is streamed")

    def _update_idle_log(self) -> None:
        """Read the latest statements, unless a request that is running will do that."""
        if self._lock.acquire(blocking=False):
            try:
                with without_mocks():
                    self._session.log.update()
            finally:
                self._lock.release()

    def note_unseen(self, name: str, reason: str) -> None:
        """See ``Listener``."""
        if self._only in ("", name):
            self._failures[name] = RaceRecord(make_key(name), self._test or "", (name,), MAX_ATTEMPTS, reason)

    def _note_overlap(self, request: RecordedRequest) -> None:
        if request.is_request and request.exchange.method not in _READING_METHODS:
            with without_mocks(), suppress(Exception):
                request.finish()
                for record in self._claim(make_key(request.exchange.name), request.exchange.name):
                    self._ledger.add(record.failed("the test sends it while another request is running"))

    def _note_statement(self, statement: str) -> None:
        if self._statements is not None and OWN_STATEMENT not in statement:
            self._statements.add(statement)
        if _ROW_SECURITY.search(statement) and _ROW_SECURITY.search(sql.mask(statement)):
            self._has_row_security = True

    def check_row_security(self, *, has_test_failed: bool) -> None:
        """Note the superusers among the tests' roles if a table has row-level security, which they bypass.

        Another process may have enabled it. The server is asked whenever there is a sign of that.
        """
        with without_mocks(), suppress(Exception):
            log = self._session.log
            log.update()
            if log.users and not self._has_row_security and (self._is_schema_new or has_test_failed):
                self._has_row_security, self._is_schema_new = self._reader.has_row_security(), False
            if self._has_row_security and log.users != self._checked_users:
                self._tally.bypassing_roles.update(log.users & self._reader.find_superusers())
                self._checked_users = set(log.users)

    @contextmanager
    def _counting_time(self) -> Iterator[None]:
        """Charge the time limit. Races that run meanwhile are not charged twice."""
        began, left = os.times().elapsed, self._seconds_left
        try:
            yield
        finally:
            self._seconds_left = left - (os.times().elapsed - began)

    def _watch(self, request: RecordedRequest) -> Iterator[None]:
        modules, statements = set(sys.modules), set[str]()
        with without_mocks() as patches, self._counting_time():
            hunter = self._fork(request, patches)
        self._statements = statements
        try:
            yield
        finally:
            with without_mocks(), self._counting_time():
                with suppress(Exception):  # its path will do
                    request.finish()
                try:
                    self._session.log.update()
                    if request.is_request:
                        capture = hunter.capture if isinstance(hunter, Hunter) else None
                        sent = self._describe(request, capture, frozenset(map(sql.mask, statements)))
                        self._plan(sent, hunter, [name for name in [*sys.modules] if name not in modules])
                except Exception as error:  # the test must not notice
                    self.note_unseen(request.exchange.name, describe_error(error))
                self._statements = None
                self._release(hunter)

    def _fork(self, request: RecordedRequest, patches: Patches) -> Hunter | str:
        """Return a hunter for a request that is about to run, or else the reason why there is none."""
        try:
            self._session.log.update()
            if self._seconds_left <= 0:
                return OUT_OF_TIME
            return Hunter(self._session, self._twin, request, self._reader.capture(), self._earlier, patches)
        except Exception as error:
            return describe_error(error)

    def _release(self, hunter: Hunter | str) -> None:
        """Dismiss a hunter unless it may still get a race."""
        needed = [entry[0] for entry in (*self._waiting, *self._spares.values())]
        if isinstance(hunter, Hunter) and hunter not in needed:
            hunter.dismiss()

    def _describe(
        self, request: RecordedRequest, capture: Capture | None, statements: frozenset[str]
    ) -> SentRequest:
        """Find out which tables a request has used."""
        written, used = guess_written_tables(statements), guess_read_tables(statements)
        exhausted: frozenset[str] = frozenset()
        if capture is not None and (statements or request.exchange.method not in _READING_METHODS):
            with suppress(UnsupportedError):  # the request has left the test's transaction in error
                written = self._reader.find_written_tables(capture) - SESSION_TABLES
                used = self._reader.find_used_tables(statements)
                exhausted = self._reader.find_exhausted_columns(capture)
        if written and not statements:
            request.obstacle = "its statements are not seen, as with uvloop or in another process"
        self._tally.counts.update(using=int(bool(statements or written)), writing=int(bool(written)))
        return SentRequest(
            request, capture, statements, frozenset(written), frozenset(written | used), exhausted
        )

    def _plan(self, sent: SentRequest, hunter: Hunter | str, imported: list[str]) -> None:
        """Choose the races of a request that has run, and let its hunter wait if there are any."""
        exchange = sent.request.exchange
        claimed = self._claim(sent.key, sent.name) if sent.written else []
        races = [Assignment(record, exchange, imported) for record in claimed]
        if sent.request.obstacle:
            for record in claimed:
                self._ledger.add(record.failed(sent.request.obstacle))
            return
        if exchange.status == SERVER_ERROR:
            for record in claimed:
                self._ledger.add(record.skipped(f"it gets {SERVER_ERROR} in the test"))
            return
        self._race_last_allowed(sent)
        races += [Assignment(record, exchange, imported, partner) for record, partner in self._pair(sent)]
        if sent.written:
            self._earlier.append(sent)
        self._schedule(hunter, races)
        if sent.written and exchange.status < FIRST_REFUSAL:
            self._drop_spare(sent.name)
            if not claimed and self._only in ("", sent.name):
                self._keep_spare(_Spare(hunter, sent, imported))

    def _keep_spare(self, spare: _Spare) -> None:
        """Add a spare. The oldest may lose its hunter, and is then listed as not raced if its route is refused."""
        self._spares[spare.sent.name] = spare
        forked = [kept for kept in self._spares.values() if isinstance(kept.hunter, Hunter)]
        if len(forked) > MAX_SPARE_HUNTERS:
            oldest = forked[0]
            reason = f"the test sends {MAX_SPARE_HUNTERS} or more other writing routes before it is refused"
            self._spares[oldest.sent.name] = oldest._replace(hunter=reason)
            self._release(oldest.hunter)

    def _race_last_allowed(self, latest: SentRequest) -> None:
        """If a request is refused, race the last one of its route that was not. Only there does a limit show."""
        spare = self._spares.get(latest.name)
        if spare is not None and may_have_reached_limit(spare.sent, latest):
            records = self._claim(make_key(spare.sent.key, latest.refusal_key), latest.name)
            exchange = spare.sent.request.exchange
            self._schedule(spare.hunter, [Assignment(record, exchange, spare.imported) for record in records])
            self._drop_spare(latest.name)

    def _drop_spare(self, name: str) -> None:
        if spare := self._spares.pop(name, None):
            self._release(spare.hunter)

    def _schedule(self, hunter: Hunter | str, races: list[Assignment]) -> None:
        """Let a hunter wait with its races, or list them with the reason that stands in its place."""
        if not races:
            return
        problem = self._prepare_twin() if isinstance(hunter, Hunter) else hunter
        if isinstance(hunter, Hunter) and not problem:
            self._waiting.append((hunter, races))
            return
        for race in races:
            self._ledger.add(race.record.failed(problem))

    def _pair(self, latest: SentRequest) -> Iterator[tuple[RaceRecord, int]]:
        """Yield the races with earlier requests of the test."""
        for index, other in reversed(list(enumerate(self._earlier))):
            distance = len(self._earlier) - index
            if not may_conflict(other, latest, is_next=distance == 1):
                continue
            key, names = make_key(other.key, latest.key), (other.name, latest.name)
            if distance <= MAX_PARTNERS:
                yield from ((record, index) for record in self._claim(key, *names))
            elif not self._only:  # it uses up no attempt
                reason = f"the test sends {MAX_PARTNERS} or more writing requests between them"
                self._failures[key] = RaceRecord(key, self._test or "", names, MAX_ATTEMPTS, reason)
            if not latest.written:
                return

    def _claim(self, key: str, *requests: str) -> list[RaceRecord]:
        record = RaceRecord(key, self._test or "", requests)
        self._tally.races.add(record.name)
        if self._only not in ("", record.name) or (attempt := self._ledger.claim(key)) is None:
            return []
        return [evolve(record, attempt=attempt)]

    def _prepare_twin(self) -> str:
        """Give the twin the current schema, which the test may drop before it ends. Returns why that failed."""
        try:
            version = self._reader.read_schema_version()
            if not self._twin.has_schema(version):
                self._run_races()
                self._twin.copy(version)
                self._is_schema_new = True
            elif len(self._waiting) >= MAX_WAITING_HUNTERS:
                self._run_races()
        except Exception as error:
            return describe_error(error)
        return ""

    def _run_races(self) -> None:
        while self._waiting:
            hunter, assignments = self._waiting[0]
            for one in assignments:
                began = os.times().elapsed
                self._ledger.add(self._run_race(hunter, one))
                seconds = os.times().elapsed - began
                self._seconds_left -= seconds
                self._pair_seconds_left -= seconds * (one.partner is not None)
                self.on_race()
            self._release(self._waiting.pop(0)[0])

    def _run_race(self, hunter: Hunter, assignment: Assignment) -> RaceRecord:
        if self._seconds_left <= 0:
            return assignment.record.failed(OUT_OF_TIME)
        if assignment.partner is not None and self._pair_seconds_left <= 0:
            return assignment.record.failed("pairs have used their share of the time limit")
        if self._twin.server is None:
            return assignment.record.failed("an earlier race of the same test broke off")
        try:
            with self._session.guarded(Guard.SOCKETS):  # the hunter may start Redis
                record = hunter.run(assignment, min(self._seconds_left, MAX_RACE_SECONDS))
        except Exception as error:
            hunter.dismiss()
            self._twin.discard()
            record = assignment.record.failed(describe_error(error))
        if record.reason == OUT_OF_TIME and self._seconds_left > MAX_RACE_SECONDS:
            return record.failed(f"its race does not end within {MAX_RACE_SECONDS} s")
        return record

    def close(self, switch: SqliteSwitch | None) -> None:
        """Publish the counts, and stop the twin."""
        if switch is not None and switch.is_used:
            self._tally.counts["switched"] = 1
            if switch.foreign_keys_pragma:
                self._tally.foreign_keys_pragmas.add(switch.foreign_keys_pragma)
        loaded = [name for name, modules in _DRIVERS.items() if sys.modules.keys() & modules]
        self._tally.other_databases.update(loaded or ["SQLite"] * ("sqlite3" in sys.modules))
        for record in self._failures.values():
            self._ledger.add(record)
        self._ledger.add(self._tally)
        self._twin.discard()
