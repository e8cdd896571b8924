"""The object behind the pytest fixture ``live``."""

from __future__ import annotations  # help() then shows public signatures without internal module paths

import os
import reprlib
import socket
import warnings
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Unpack

from everyway.explorer import Outcome
from everyway.explorer.executors.local import cores
from everyway.language import EverywayError, UsageError
from everyway.testing import CounterexampleFound, NoticeWarning

from .actors import child, messages
from .environment.session import Session
from .http.apps import Fake, interface_of
from .postgres.cleanup import Baseline
from .redis.store import RedisSnapshot
from .report import LiveReport, Progress, read_schedule
from .run import pack
from .scenario import Check, Code, LiveOptions, Scenario
from .shim import Guard, Role, load_shim

_ACCEPTED_IN_A_HUNT = ("max_seconds", "max_schedules", "diverged", "skipped")


class Live:
    """Private servers for one test, and the search over the schedules of its actors."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._services: dict[str, Fake] = {}
        self.reports: list[LiveReport] = []
        """The results of the test's searches so far."""
        self.on_progress: Callable[[Progress], None] | None = None
        """The default for the option of the same name."""

    @classmethod
    @contextmanager
    def for_test(cls, session: Session) -> Iterator[Live]:
        """Start the virtual clock, and afterwards undo what the test did to the default database and to Redis."""
        if find_spec("h11") is None:
            raise UsageError("everyway.live needs its extra: pip install 'path/to/everyway[live]'.")
        load_shim().everyway_patch()
        session.log.update()
        session.page.now, session.page.sleep_advances = session.start, True
        scripts = dict(session.log.scripts)
        tables = Baseline(session.postgres)
        keys = RedisSnapshot.take(session.redis, scripts) if session.redis else RedisSnapshot()
        try:
            with session.guarded(Guard.SOCKETS_AND_PROGRAMS):
                yield cls(session)
        finally:
            session.remove_services()
            session.log.update()
            session.page.now = session.start
            try:
                if session.redis is not None:
                    keys.restore(session.redis)
                    session.log.scripts.clear()
                    session.log.scripts.update(scripts)
                if session.postgres is not None:
                    tables.restore(session.postgres, session.log.postgres_connections())
            finally:
                session.page.now = 0

    def __reduce__(self) -> tuple[Any, ...]:
        """Keep only what an actor in a new interpreter needs."""
        names = ("records_address", "database_url", "redis_port", "redis_socket")
        addresses = {name: getattr(self._session, name) for name in names}
        return Live, (SimpleNamespace(is_owner=False, **addresses),)

    @property
    def database_url(self) -> str:
        """The URL of the PostgreSQL server, which is also in ``DATABASE_URL``. Reading it starts the server."""
        if self._session.is_owner:
            self._session.start_postgres()
        return self._session.database_url

    @property
    def redis_url(self) -> str:
        """The ``redis://`` URL of the Redis server, which is also in ``REDIS_URL``. Reading it starts the server."""
        return f"redis://127.0.0.1:{self.redis_port}/0"

    @property
    def redis_port(self) -> int:
        """The port in ``redis_url``, for libraries that take a host and a port; the host is 127.0.0.1."""
        if self._session.is_owner:
            self._session.start_redis()
        return self._session.redis_port

    @property
    def redis_socket(self) -> str:
        """The unix socket of the Redis server."""
        if self._session.is_owner:
            self._session.start_redis()
        return str(self._session.redis_socket)

    def service(self, name: str, fake: Fake) -> str:
        """Register the fake of an HTTP service, and return the base URL under which actors reach it.

        Args:
            name: for traces.
            fake: a function of a ``Request``, or a WSGI or ASGI application. Each schedule begins with the state that
                it has when ``verify`` is called, and the check sees the state at the end.
        """
        interface_of(fake)
        if name in self._services:
            raise UsageError(f"there is already a service named '{name}'.")
        port = self._session.add_port()
        self._services[name] = fake
        return f"http://127.0.0.1:{port}"

    def record(self, value: Any) -> None:
        """In an actor, append a value to ``run.records``. This is a step, and no crash or rollback undoes it."""
        if not child.is_actor:
            raise UsageError("live.record() can be called only in an actor.")
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(None)
            connection.connect(self._session.records_address)
            connection.sendall(messages.encode((reprlib.repr(value), pack(value))))
            connection.recv(1)

    def explore(
        self, actors: Mapping[str, Code], check: Check | None = None, **options: Unpack[LiveOptions]
    ) -> LiveReport:
        """Search like ``verify``, but return the report whatever its outcome."""
        __tracebackhide__ = True
        return self._search(actors, check, options, None, collects=True)

    def verify(
        self,
        actors: Mapping[str, Code],
        check: Check | None = None,
        *,
        hunt: bool = False,
        **options: Unpack[LiveOptions],
    ) -> LiveReport:
        """Assert that the check passes after every schedule of the actors' requests.

        Args:
            actors: by name, functions or async functions without arguments, or commands as lists of words.
            check: runs after each schedule, and fails by raising or by returning a false value other than None. It
                may take a ``Run``.
            hunt: whether a search that finds nothing passes even if it is incomplete.
            options: faults and limits; see ``LiveOptions``.

        Raises:
            CounterexampleFound: if a schedule fails, or the search is incomplete.
            UsageError: if an argument is wrong, or an actor does something that cannot be controlled.
        """
        __tracebackhide__ = True
        return _assert_passes(self._search(actors, check, options, None), hunt=hunt)

    def verify_serializable(
        self,
        actors: Mapping[str, Code],
        *,
        hunt: bool = False,
        ignore_columns: Collection[str] = (),
        **options: Unpack[LiveOptions],
    ) -> LiveReport:
        """Assert that every schedule ends as if the actors had run one after the other, in some order.

        It compares the rows, the keys, what the actors return, and how often they send mail or call a fake or mock.
        What changes with the clock, sequences or random numbers is masked; ``LiveReport.masked`` lists its columns.

        Args:
            actors: as for ``verify``, like ``hunt`` and the options. There are no faults and no ``forever``.
            hunt: whether a search that finds nothing passes even if it is incomplete.
            ignore_columns: further columns to mask, as ``table.column``, or whole tables.
            options: the limits; see ``LiveOptions``.
        """
        __tracebackhide__ = True
        from .serial.search import search_for_anomaly

        def search() -> LiveReport:
            scenario = Scenario.of(actors, None, self._services, options)
            on_progress = options.get("on_progress", self.on_progress)
            return search_for_anomaly(self._session, scenario, ignore_columns, on_progress)

        return _assert_passes(self._run(search), hunt=hunt)

    def replay(
        self,
        schedule: str | os.PathLike[str] | Sequence[str],
        actors: Mapping[str, Code],
        check: Check | None = None,
        *,
        hunt: bool = False,
        **options: Unpack[LiveOptions],
    ) -> LiveReport:
        """Assert that one saved schedule does not fail. If the code no longer allows it, this is ``verify``.

        The fault budgets are raised to the faults in the schedule. A pause needs ``pause_for``.

        Args:
            schedule: the path of a ``.schedule`` file, or ``LiveReport.schedule``.
            actors: as for ``verify``, like the other arguments.
        """
        __tracebackhide__ = True
        lines = read_schedule(Path(schedule)) if isinstance(schedule, (str, os.PathLike)) else schedule
        if not isinstance(lines, Sequence) or not all(isinstance(line, str) for line in lines):
            raise UsageError(f"a schedule is a path or a list of steps as text, not {schedule!r}.")
        return _assert_passes(self._search(actors, check, options, lines), hunt=hunt)

    def _search(
        self,
        actors: Mapping[str, Code],
        check: Check | None,
        options: LiveOptions,
        saved: Sequence[str] | None,
        *,
        collects: bool = False,
    ) -> LiveReport:
        __tracebackhide__ = True
        from .exploration import Exploration  # it needs the extra
        from .runner import Runner

        def search() -> LiveReport:
            scenario = Scenario.of(actors, check, self._services, options, saved or ())
            with Runner(self._session, scenario, scenario.on or cores()) as runner:
                exploration = Exploration(
                    runner, options.get("on_progress", self.on_progress), collects=collects
                )
                return exploration.explore() if saved is None else exploration.replay(saved)

        return self._run(search)

    def _run(self, search: Callable[[], LiveReport]) -> LiveReport:
        """Run a search and keep its report. This is no context manager, since ``contextlib`` restores tracebacks."""
        __tracebackhide__ = True
        if self._session.page.refused and self._session.page.refused_role == Role.TEST:
            raise UsageError(self._session.take_refusal()[0])
        try:
            report = search()
        except EverywayError as error:
            raise error.with_traceback(None) from None  # the frames inside everyway would only hide the cause
        self.reports.append(report)
        return report


def _reject_hidden_failure(value: Any) -> None:
    """Object to a container of conditions, which is true even if they are false."""
    __tracebackhide__ = True
    if not isinstance(value, (tuple, list, set, frozenset, dict)):
        return
    parts = value.values() if isinstance(value, dict) else value
    if any(one is False for one in parts):
        raise UsageError(
            f"the check returned {reprlib.repr(value)}, which counts as true because it is not empty. Use assert "
            f"or all(). To collect such values, use live.explore()."
        )


def _assert_passes(report: LiveReport, *, hunt: bool) -> LiveReport:
    __tracebackhide__ = True
    if report.stopped_by == "interrupt":
        raise KeyboardInterrupt(str(report))
    may_be_accepted = report.stopped_by in _ACCEPTED_IN_A_HUNT and report.schedules > 0
    if (
        report.outcome is not Outcome.HOLDS
        and report.stopped_by != "replayed"
        and not (hunt and may_be_accepted)
    ):
        advice = " Pass hunt=True to accept an incomplete search." if may_be_accepted else ""
        raise CounterexampleFound(f"{report}{advice}", report.trace)
    for value in report.returned:
        _reject_hidden_failure(value)
    for notice in report.notices:
        warnings.warn(NoticeWarning(notice), stacklevel=3)
    return report
