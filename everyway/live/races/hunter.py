"""The fork of the test's process that races a request. Whatever happens in it, the tests go on."""

import gc
import importlib
import os
import signal
import socket
import sys
import threading
import time
import traceback
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import NoReturn

from attrs import evolve, frozen

from everyway.language import UsageError

from ..actors import messages
from ..actors.private_files import discard, private_files
from ..environment.session import Session
from ..errors import EndlessError, OutOfTimeError, UnsupportedError
from ..fixture import Live
from ..scenario import LiveOptions, Scenario
from ..serial.calls import CallCounter
from ..shim import load_shim
from .anomalies import ACTORS
from .capture import SESSION_TABLES, Capture
from .frameworks.caches import share_caches
from .frameworks.request import Exchange, RecordedRequest
from .isolation import Patches, ProgramGuard, apply_patches, replace_descriptors
from .ledger import RaceRecord
from .planning import SentRequest
from .race import DependentRequestError, Race
from .twin import SchemaChangedError, Twin, TwinRunner

GRACE_SECONDS = 15
"""How long after its time limit a hunter is killed."""
OUT_OF_TIME = "the time limit was reached"


@frozen
class Assignment:
    """A race that a hunter shall run."""

    record: RaceRecord
    exchange: Exchange
    """That of the request before which it was forked."""
    modules: Sequence[str]
    """Those that the request imported."""
    partner: int | None = None
    """The index of the other request among the earlier ones; None for a copy of the same."""


class HunterLostError(UnsupportedError):
    """A hunter has left the twin in an unknown state."""


def describe_error(error: BaseException) -> str:
    """Return an exception as the reason why a request was not raced."""
    text = str(error).partition("\n")[0].removesuffix(".")
    if isinstance(error, UsageError):
        return text
    place = traceback.extract_tb(error.__traceback__)[-1]
    return f"the hunt failed with {type(error).__name__} at {os.path.basename(place.filename)}:{place.lineno}: {text}"


class Hunter:
    """Forks at once. The fork waits for assignments, with the memory that the request is about to find.

    Args:
        session: the test's servers.
        twin: the server for the races.
        request: the request.
        capture: the data before it.
        earlier: the test's writing requests so far.
        patches: the test's mocks in the standard library, which are not in place at the moment.
    """

    def __init__(
        self,
        session: Session,
        twin: Twin,
        request: RecordedRequest,
        capture: Capture,
        earlier: Sequence[SentRequest],
        patches: Patches,
    ) -> None:
        self._session, self._twin, self._request, self.capture = session, twin, request, capture
        self._earlier, self._patches = earlier, patches
        self._programs, self._cache = ProgramGuard(), session.folder / "cache"
        self._imported_files = session.folder / "imports"
        self._channel, other_end = socket.socketpair()
        with other_end, warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # about threads
            self._pid = os.fork()
            if not self._pid:
                sys.call_tracing(self._serve, (other_end,))  # inside a profiler, none would work

    def run(self, assignment: Assignment, seconds: float) -> RaceRecord:
        """Have the fork run a race. Raises ``HunterLostError`` if it dies, hangs or changes the schema."""
        try:
            self._channel.settimeout(seconds + GRACE_SECONDS)
            with suppress(ConnectionError):  # it may have left a message
                self._channel.sendall(messages.encode((assignment, self._twin.catalogs, seconds)))
            record: RaceRecord | str = messages.read(self._channel)
        except TimeoutError:
            record = OUT_OF_TIME
        except EOFError, OSError:
            record = "the process that raced it has died"
        if isinstance(record, str):
            raise HunterLostError(record)
        return record

    def dismiss(self) -> None:
        """End the fork."""
        if self._channel.fileno() < 0:
            return
        self._channel.close()
        with suppress(ProcessLookupError, ChildProcessError):
            os.kill(self._pid, signal.SIGKILL)
            os.waitpid(self._pid, 0)
        self._clean_up()
        discard(self._imported_files)

    def _clean_up(self) -> None:
        self._cache.unlink(missing_ok=True)

    # In the fork.

    def _serve(self, channel: socket.socket) -> NoReturn:
        try:
            gc.disable()  # a destructor might remove a file of the test
            sys.settrace(None)
            sys.setprofile(None)
            threading.setprofile(None)
            os.setsid()
            signal.set_wakeup_fd(-1)
            inodes = replace_descriptors(channel.fileno())
            inherited = {inodes[old]: one for old, one in self.capture.inherited.items() if old in inodes}
            self.capture = evolve(self.capture, inherited=inherited)
            channel.settimeout(None)
            while True:
                assignment, self._twin.catalogs, seconds = messages.read(channel)
                channel.sendall(messages.encode(self._hunt(assignment, seconds)))
        except BaseException as error:
            channel.sendall(messages.encode(describe_error(error)))
        finally:
            os._exit(0)

    def _hunt(self, assignment: Assignment, seconds: float) -> RaceRecord:
        began, race, record = time.monotonic(), None, assignment.record
        try:
            with self._prepare(assignment, began + seconds) as race:
                race.run()
        except SchemaChangedError:
            raise
        except OutOfTimeError:
            record = record.failed(OUT_OF_TIME)
        except EndlessError:
            record = record.failed("it sends too many statements")
        except DependentRequestError as error:
            record = record.skipped(str(error))
        except UsageError as error:
            record = record.failed(str(error).removesuffix("."))
        if race is not None:
            masked = tuple(one for one in race.oracle.masked if one not in SESSION_TABLES)
            record = evolve(
                record, schedules=race.observer.schedules, masked=masked, findings=(*race.findings,)
            )
        return evolve(record, seconds=time.monotonic() - began)

    @contextmanager
    def _prepare(self, assignment: Assignment, give_up: float) -> Iterator[Race]:
        self._request.exchange, capture = assignment.exchange, self.capture
        requests = [self._request]
        if assignment.partner is not None:
            since = self._earlier[assignment.partner :]
            requests.insert(0, since[0].request)
            if since[0].capture is None:
                raise UnsupportedError("the data before the first request could not be read")
            capture = capture.before(since[0].capture, frozenset().union(*(one.written for one in since)))
        imports: list[Callable[[], object]] = [
            partial(importlib.import_module, name) for name in assignment.modules
        ]
        with private_files(self._imported_files):
            for warm_up in imports + [one.warm_up for one in requests]:
                with suppress(Exception):
                    warm_up()
        load_shim().everyway_patch()
        counter = CallCounter()
        actors = {
            name: self._make_actor(counter.wrap(one.send))
            for name, one in zip(ACTORS, (requests[0], requests[-1]), strict=True)
        }
        options = LiveOptions(cache=False, ignore_files=["/*"], ignore_threads=["*"])
        scenario = evolve(Scenario.of(actors, None, {}, options), is_recorded=True)
        with TwinRunner(self._session, scenario, self._twin, capture) as runner:
            exchanges = [request.exchange for request in requests]
            yield Race(runner, exchanges, give_up, self._clean_up, counter.stop_profiling_if_idle)

    def _make_actor(self, send: Callable[[], object]) -> Callable[[], object]:
        def act() -> object:
            Live(self._session).record("start")  # so that nothing of the request runs before its turn
            self._programs.install()
            share_caches(self._cache)
            apply_patches(self._patches)
            result = send()
            if self._programs.refusal:
                raise UsageError(self._programs.refusal)
            return result

        return act
