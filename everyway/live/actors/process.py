"""Drives one actor's process: gives it a stimulus, waits until it is idle, and returns all that it has sent."""

import ctypes
import os
import platform
import select
import signal
import socket
import struct
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from attrs import frozen

from .. import routes
from ..differences import Difference, Differences
from ..errors import OutOfTimeError, UnsupportedError
from ..events import CallSite
from ..refusals import explain_refusal
from ..shim import TGKILL, Page, Refusal, map_page
from ..sockets import connect
from . import messages
from .family import Family, list_processes
from .private_files import schedule_folder

CONTROL = 0
"""The number of the connection on which the child reports how it ended."""
FIRST_POLL_SECONDS, MAX_POLL_SECONDS = 0.00005, 0.002
_HEADER = struct.Struct("qqq")


class Stimulus(NamedTuple):
    """The time, and what arrives on a connection at that time."""

    now: int
    connection: int | None = None
    data: bytes | None = None
    """None closes the connection."""


class Opened(NamedTuple):
    """A new connection."""

    connection: int
    route: int
    inherited: int
    """The inode of the test's connection that it replaces, or 0."""


class ActorReaction(NamedTuple):
    """What an actor did until it was idle again."""

    opened: tuple[Opened, ...]
    sent: tuple[tuple[int, bytes], ...]
    closed: tuple[int, ...]
    deadline: int | None
    """When its next timer is due."""
    is_alive: bool


@frozen
class Launcher:
    """What is the same for all processes of a search."""

    zygote: Path
    folder: Path
    session_folder: Path
    routes: list[bytes]
    boot: int
    """The virtual time at which the monotonic clock was 0."""
    differences: Differences
    redirects: bool = False
    """Whether the servers stand in for any PostgreSQL and Redis."""
    project_port: int = 0
    """A further port on which PostgreSQL then does so."""
    is_recorded: bool = False
    """See ``Scenario``."""
    watches_sets: bool = False
    """See ``set_usage.py``."""


class ActorProcess:
    """A child of the fork server. It starts to run with the first stimulus."""

    def __init__(self, launcher: Launcher, name: str, seed: int, *, finds_sources: bool) -> None:
        self._name, self._tolerates_refusals = name, launcher.is_recorded
        self._differences = launcher.differences
        strangers = None if launcher.is_recorded else list_processes()
        control = connect(launcher.zygote)
        pid = int.from_bytes(control.recv(8))
        if not pid:
            raise UnsupportedError("the process that starts actors has ended, probably for lack of memory.")
        self._family = Family(pid, strangers)
        # Paths of one length keep the children's heaps alike. Celery names a queue after the id() of an object.
        self._files = [launcher.folder / f"{pid:07}.{suffix}" for suffix in ("page", "sock", "lines")]
        page_path, socket_path, self._sources_path = self._files
        self.page = map_page(page_path)
        self.page.boot, self.page.proxy = launcher.boot, bytes(socket_path)
        self.page.folder = bytes(launcher.session_folder) + b"/"
        self.page.files = bytes(schedule_folder(launcher.folder)) + b"/"
        self.page.route_count, self.page.redirects = len(launcher.routes), launcher.redirects
        self.page.project_port = launcher.project_port
        for route, address in zip(self.page.routes, launcher.routes, strict=False):
            route.address = address
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(socket_path))
        self._listener.listen(1024)
        self._listener.setblocking(False)
        control.setblocking(False)
        self._finds_sources = finds_sources
        if finds_sources:
            self._sources_path.touch()
        self._sockets = {CONTROL: control}
        self._inodes: dict[int, int] = {}
        self._foreign: list[socket.socket] = []
        sources = self._sources_path if finds_sources else None
        launch = messages.Launch(name, seed, page_path, sources, launcher.watches_sets)
        self._unsent = {CONTROL: messages.encode(launch)}

    def react(self, stimulus: Stimulus, give_up: float) -> ActorReaction:
        """Deliver a stimulus, and then fire the timers that are due, one at a time.

        Raises ``OutOfTimeError`` if the actor is still busy at ``give_up``, a value of ``time.monotonic()``.
        """
        self._opened: list[Opened] = []
        self._received: dict[int, bytearray] = {}
        self._closed: list[int] = []
        self.page.now = stimulus.now
        if stimulus.connection in self._sockets:
            if stimulus.data is None:
                self._sockets.pop(stimulus.connection).close()
            else:
                self._unsent[stimulus.connection] = self._unsent.get(stimulus.connection, b"") + stimulus.data
        self._write()
        while (timer := self._next_timer(self._settle(give_up))) and timer[0] <= stimulus.now:
            ctypes.CDLL(None).syscall(TGKILL[platform.machine()], timer[2], timer[3], signal.SIGRTMIN + 5)
        if self._tolerates_refusals and self.page.refusal == Refusal.FOLDER:
            raise UnsupportedError("it renames a folder, of which there is no private copy")
        if self.page.has_read_time:
            self._differences.note(Difference.READS_TIME)
        if self.page.has_drawn:
            self._differences.note(Difference.DRAWS_NUMBERS)
        if not self._tolerates_refusals:
            if refusal := explain_refusal(self.page, self._name):
                raise UnsupportedError(refusal)
            self._refuse_foreign_data()
        sent = tuple((number, bytes(data)) for number, data in sorted(self._received.items()))
        deadline = timer[0] if timer else None
        return ActorReaction(
            tuple(self._opened), sent, tuple(sorted(self._closed)), deadline, self._family.is_alive
        )

    def _refuse_foreign_data(self) -> None:
        for connection in self._foreign:
            with suppress(BlockingIOError, ConnectionError):
                if connection.recv(1):
                    raise UnsupportedError(
                        f"{self._name} used a socket that the test had opened, and that does not lead to a server of "
                        f"everyway.live. If the application connects on import, set everyway_live in pytest's "
                        f"configuration. Replace other services with live.service(), and create event loops inside "
                        f"the actor."
                    )

    def _settle(self, give_up: float) -> set[tuple[int, int]]:
        """Wait until the actor is idle and all its data has been read; return its threads.

        Its sockets are read only while it is idle. Otherwise real time would decide which request comes first.
        """
        pause = FIRST_POLL_SECONDS
        while time.monotonic() < give_up:
            if (threads := self._family.idle_threads()) is None:
                select.select([], [], [], pause)
                pause = min(1.5 * pause, MAX_POLL_SECONDS)
            elif not self._read() | self._write():
                return threads
        raise OutOfTimeError(
            f"{self._name} was busy. The clock stands still until an actor sleeps, so a loop that only reads it "
            f"never ends"
        )

    def _read(self) -> bool:
        has_read = False
        with suppress(BlockingIOError):
            while True:
                connection = self._listener.accept()[0]
                connection.setblocking(False)
                has_read, number = True, len(self._inodes) + 1
                route, inherited, inode = _HEADER.unpack(connection.recv(_HEADER.size))
                if route == routes.FOREIGN:
                    connection.shutdown(socket.SHUT_WR)  # so that the actor does not wait for an answer
                    self._foreign.append(connection)
                    continue
                self._sockets[number], self._inodes[number] = connection, inode
                self._opened.append(Opened(number, routes.canonical(route), inherited))
        for number, connection in list(self._sockets.items()):
            try:
                data = connection.recv(1 << 18)
            except BlockingIOError:
                continue
            except ConnectionError:
                data = b""
            has_read = True
            if data:
                self._received.setdefault(number, bytearray()).extend(data)
            else:
                self._closed.append(number)
                self._sockets.pop(number).close()
        return has_read

    def _write(self) -> bool:
        has_written, unsent, self._unsent = False, self._unsent, {}
        for number, data in unsent.items():
            try:
                data = data[self._sockets[number].send(data) :]
                has_written = True
            except BlockingIOError:
                pass
            except ConnectionError, KeyError:
                continue
            if data:
                self._unsent[number] = data
        return has_written

    def _next_timer(self, threads: set[tuple[int, int]]) -> tuple[int, int, int, int] | None:
        """Return the earliest timer as deadline, slot, process and thread."""
        slots = enumerate(struct.iter_unpack("iiqq", memoryview(self.page).cast("B")[Page.timers.offset :]))
        return min(
            ((at, slot, pid, tid) for slot, (pid, tid, at, _) in slots if (pid, tid) in threads), default=None
        )

    def call_site(self, connection: int) -> CallSite:
        """Return the code that last sent something on a connection, if source lines are being noted."""
        if not self._finds_sources:
            return CallSite()
        lines = dict(line.split(" ", 1) for line in self._sources_path.read_text().splitlines())
        return CallSite.decode(lines.get(str(self._inodes.get(connection)), ""))

    def kill(self) -> None:
        """Kill the process and its descendants, and remove their files."""
        self._family.kill(holds_locks=Difference.FILE_LOCK in self._differences)
        for connection in (self._listener, *self._foreign, *self._sockets.values()):
            connection.close()
        for path in self._files:
            with suppress(FileNotFoundError):
                os.unlink(path)
