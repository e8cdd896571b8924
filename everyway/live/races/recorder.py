"""Watches the requests of the tests, chooses the races, and has them run after each test."""

from __future__ import annotations

import hashlib
import os
import re
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from attrs import astuple, evolve

from ..environment.session import Session
from ..postgres import sql
from ..shim import Guard
from .capture import SESSION_TABLES, read_schema_version, take_capture
from .frameworks.request import FIRST_REFUSAL, SERVER_ERROR, RecordedRequest
from .hunter import OUT_OF_TIME, Assignment, Hunter, Written, describe_error
from .isolation import Patches, without_mocks
from .ledger import MAX_ATTEMPTS, Ledger, RaceRecord, RequestTally
from .twin import Twin

MAX_RACE_SECONDS = 120
MAX_PARTNERS = 4
"""With how many of the test's latest writing requests a request is paired."""
MAX_WAITING_HUNTERS = 20
PAIRS_SHARE = 1 / 3
"""The part of the time limit that pairs may use, so that the routes of later tests are still raced."""
_TABLE = r'(?:ONLY )?(?:(?:"[^"]+"|\w+)\.)?"?(\w+)'
_WRITTEN = re.compile(
    rf"(?i)\b(?:INSERT INTO|(?<!FOR )(?<!DO )(?<!KEY )UPDATE|DELETE FROM|MERGE INTO) {_TABLE}"
)
_READ = re.compile(rf"(?i)\b(?:FROM|JOIN) {_TABLE}")
_DRIVERS = {
    "SQLite": ("django.db.backends.sqlite3.base", "sqlalchemy.dialects.sqlite", "aiosqlite"),
    "MySQL": ("MySQLdb", "pymysql", "aiomysql"),
}
_is_inside_request = ContextVar("is_inside_request", default=False)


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
        self._earlier: list[Written] = []
        self._waiting: list[tuple[Hunter, list[Assignment]]] = []
        self._failures: dict[str, RaceRecord] = {}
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
            self._session.log.update()

    def finish_test(self) -> None:
        """Run the races of a test. Since it has ended, they cannot delay it or change what it sees."""
        self._test = None
        with without_mocks():
            self._run_races()

    @contextmanager
    def watching(self, request: RecordedRequest) -> Iterator[None]:
        """See ``Listener``."""
        self._tally.counts["requests"] += 1
        token, is_alone = _is_inside_request.set(True), self._lock.acquire(blocking=False)
        try:
            if is_alone:
                yield from self._watch(request)
            else:
                yield
                self._note_overlap(request)
        finally:
            _is_inside_request.reset(token)
            if is_alone:
                self._lock.release()

    def _note_overlap(self, request: RecordedRequest) -> None:
        if request.exchange.method not in ("GET", "HEAD", "OPTIONS"):
            with without_mocks(), suppress(Exception):
                request.finish()
                for record in self._claim(_hash(request.exchange.name), request.exchange.name):
                    self._ledger.add(
                        evolve(record, reason="the test sends it while another request is running")
                    )

    def _watch(self, request: RecordedRequest) -> Iterator[None]:
        log, modules = self._session.log, set(sys.modules)
        statements: list[str] = []
        with without_mocks() as patches:
            hunter = self._fork(request, patches)
        log.statements = statements
        try:
            yield
        finally:
            with without_mocks():
                with suppress(Exception):  # its path will do
                    request.finish()
                try:
                    log.update()
                    self._plan(
                        request, hunter, statements, [one for one in [*sys.modules] if one not in modules]
                    )
                except Exception as error:  # the test must not notice
                    name = request.exchange.name
                    self._failures[name] = RaceRecord(
                        _hash(name), self._test or "", (name,), MAX_ATTEMPTS, describe_error(error)
                    )
                log.statements = None
                if isinstance(hunter, Hunter) and all(one is not hunter for one, _ in self._waiting):
                    hunter.dismiss()

    def _fork(self, request: RecordedRequest, patches: Patches) -> Hunter | str:
        """Return a hunter for a request that is about to run, or else the reason why there is none."""
        try:
            self._session.log.update()
            if self._seconds_left <= 0:
                return OUT_OF_TIME
            return Hunter(
                self._session, self._twin, request, take_capture(self._session), self._earlier, patches
            )
        except Exception as error:
            return describe_error(error)

    def _plan(
        self, request: RecordedRequest, hunter: Hunter | str, statements: list[str], imported: list[str]
    ) -> None:
        """Choose the races of a request that has run, and let its hunter wait if there are any."""
        exchange, masked = request.exchange, set(map(sql.mask, statements))
        writes = {one: tables for one in masked if (tables := set(_WRITTEN.findall(one)) - SESSION_TABLES)}
        self._tally.counts.update(using=int(bool(masked)), writing=int(bool(writes)))
        races: list[tuple[RaceRecord, int | None]] = []
        key = _hash(exchange.name, *sorted(set(map(_shape, writes))))
        if writes:
            races += [(one, None) for one in self._claim(key, exchange.name)]
        capture, problem = (None, hunter) if isinstance(hunter, str) else (hunter.capture, "")
        if exchange.status == SERVER_ERROR:
            problem = problem or f"it gets {SERVER_ERROR} in the test"
        elif problem in ("", OUT_OF_TIME):
            written = frozenset[str]().union(*writes.values())
            latest = Written(request, capture, key, written, written.union(*map(_READ.findall, masked)))
            races += self._pair(latest)
            if writes:
                self._earlier.append(latest)
        if races and isinstance(hunter, Hunter) and not (problem := problem or self._prepare_twin()):
            assignments = [Assignment(record, exchange, imported, partner) for record, partner in races]
            self._waiting.append((hunter, assignments))
            return
        for record, _ in races:
            self._ledger.add(evolve(record, reason=problem))

    def _pair(self, latest: Written) -> Iterator[tuple[RaceRecord, int]]:
        """Yield the races with earlier requests of the test."""
        for index, other in reversed(list(enumerate(self._earlier))):
            distance = len(self._earlier) - index
            if not _may_conflict(other, latest, is_next=distance == 1):
                continue
            key, names = (
                _hash(other.key, latest.key),
                (other.request.exchange.name, latest.request.exchange.name),
            )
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
            version = read_schema_version(self._session)
            if not self._twin.has_schema(version):
                self._run_races()
                self._twin.copy(version)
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
            self._waiting.pop(0)[0].dismiss()

    def _run_race(self, hunter: Hunter, assignment: Assignment) -> RaceRecord:
        if self._seconds_left <= 0:
            return evolve(assignment.record, reason=OUT_OF_TIME)
        if assignment.partner is not None and self._pair_seconds_left <= 0:
            return evolve(assignment.record, reason="pairs have used their share of the time limit")
        if self._twin.server is None:
            return evolve(assignment.record, reason="an earlier race of the same test broke off")
        try:
            with self._session.guarded(Guard.SOCKETS):  # the hunter may start Redis
                return hunter.run(assignment, min(self._seconds_left, MAX_RACE_SECONDS))
        except Exception as error:
            hunter.dismiss()
            self._twin.discard()
            return evolve(assignment.record, reason=describe_error(error))

    def close(self) -> None:
        """Publish the counts, and stop the twin."""
        loaded = [name for name, modules in _DRIVERS.items() if sys.modules.keys() & modules]
        self._tally.other_databases.update(loaded or ["SQLite"] * ("sqlite3" in sys.modules))
        for record in self._failures.values():
            self._ledger.add(record)
        self._ledger.add(self._tally)
        self._twin.discard()


def _hash(*parts: str) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]


def _shape(statement: str) -> str:
    """Return the names in a masked statement, which do not depend on its values or on its number of rows."""
    names = re.findall(r'"[^"]+"|(?<![:$])\b[A-Za-z_]\w*', statement.partition(" VALUES ")[0])
    return " ".join(dict.fromkeys(one for one in names if one.upper() not in ("NULL", "TRUE", "FALSE")))


def _may_conflict(earlier: Written, latest: Written, is_next: bool) -> bool:
    """Return whether each request writes a table that the other uses, or the first may be why the second is refused."""
    first, second = earlier.request.exchange, latest.request.exchange
    if astuple(first)[:5] == astuple(second)[:5]:
        return False
    # The page after a redirect cannot overlap it, and two pages only write such things as the last visit.
    if second.method == "GET" and (first.method == "GET" or (is_next and first.status // 100 == 3)):
        return False
    if latest.written:
        return bool(earlier.written & latest.used and latest.written & earlier.used)
    is_refused = first.status < FIRST_REFUSAL <= second.status and second.method != "GET"
    return is_refused and bool(earlier.written & latest.used or (latest.used and first.name == second.name))
