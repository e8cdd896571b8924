"""The servers of one test process, and the addresses under which the application finds them."""

import atexit
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from everyway.language import UsageError
from everyway.live import routes
from everyway.live.connection_log import ConnectionLog
from everyway.live.postgres import server as postgres
from everyway.live.postgres.server import PostgresServer
from everyway.live.redis import server as redis
from everyway.live.redis.expiry import advance_clock
from everyway.live.redis.server import RedisServer
from everyway.live.refusals import explain_refusal
from everyway.live.shim import (
    EPOCH,
    LIBRARY_PATH,
    MAX_ROUTES,
    Callback,
    Guard,
    Role,
    SleepCallback,
    attach,
    load_shim,
    map_page,
)

_OVERRIDING_VARIABLES = ("PGHOSTADDR", "PGSERVICE", "PGSSLMODE", "PGGSSENCMODE")
"""They would lead libpq to another server, or make it refuse ours."""


class Session:
    """Sets the environment variables at once, and starts each server at the first connection to it.

    Raises ``UsageError`` on an unsupported platform.
    """

    def __init__(self) -> None:
        shim = load_shim()
        _leave_outer_session()
        # Not where TMPDIR says: a socket's path has at most 107 bytes, and PostgreSQL's user must get there.
        self.folder = Path(tempfile.mkdtemp(prefix="everyway-live-", dir="/tmp"))
        self.folder.chmod(0o711)
        # Removes the folder even if this process is killed, which ends the pipe.
        self._janitor = subprocess.Popen(
            ["/bin/sh", "-c", 'read -r _; rm -rf "$0" || { sleep 1; rm -rf "$0"; }', self.folder],
            env={"PATH": os.defpath},
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self.page_path = self.folder / "page"
        self.page = map_page(self.page_path)
        self.page.folder, self.page.test_pid = bytes(self.folder) + b"/", os.getpid()
        self.start = EPOCH
        """The virtual time at which a test begins."""
        self.log = ConnectionLog(self.folder / "log")
        self.postgres: PostgresServer | None = None
        self.redis: RedisServer | None = None
        self.start_error: BaseException | None = None
        """Why a server could not be started for a connection, which itself can only be refused."""
        self._pid = os.getpid()
        self._ports: dict[int, socket.socket] = {}
        self._aliases: dict[Path, Path] = {}
        self._forwarders: list[subprocess.Popen[bytes]] = []
        self._is_exploring = self._is_closed = False

        self.redis_socket = self.folder / redis.SOCKET_NAME
        self.add_route(str(self.folder / postgres.SOCKET_NAME))
        postgres_port = self.add_port()
        self.redis_port = self.add_port()
        self.add_route(str(self.redis_socket))
        self.records_address = str(self.folder / "records")
        self.add_route(self.records_address)
        self.database_url = f"postgresql://postgres@127.0.0.1:{postgres_port}/{postgres.DEFAULT_DATABASE}"
        self.redis_url = f"redis://127.0.0.1:{self.redis_port}/0"

        library = LIBRARY_PATH  # it outlives the folder, and so can the programs that load it
        if re.search(r"[\s:]", str(library)):  # LD_PRELOAD cannot name such a path
            library = self.folder / LIBRARY_PATH.name
            library.symlink_to(LIBRARY_PATH)
        shim.everyway_name_library(bytes(library))
        attach(self.page_path, Role.TEST)
        self._callback = Callback(self._start_for_route)
        shim.everyway_watch_connections(self._callback, self.log.descriptor)
        self._sleep_callback = SleepCallback(self._sleep_until)
        shim.everyway_watch_sleeps(self._sleep_callback)
        self.replaced_environment = self._set_environment()
        """The variables that were set or removed, with their earlier values."""
        atexit.register(self._exit)

    @property
    def is_owner(self) -> bool:
        """Whether this is the process that created the session, and not a fork of it."""
        return os.getpid() == self._pid

    def _set_environment(self) -> dict[str, str | None]:
        variables = {
            "PGHOST": str(self.folder),
            "PGPORT": "5432",
            "PGUSER": "postgres",
            "PGDATABASE": postgres.DEFAULT_DATABASE,
            "DATABASE_URL": self.database_url,
            "REDIS_URL": self.redis_url,
        }
        saved = {name: os.environ.pop(name, None) for name in (*variables, *_OVERRIDING_VARIABLES)}
        os.environ.update(variables)
        return saved

    @contextmanager
    def guarded(self, level: Guard) -> Iterator[None]:
        """Set for a while what the shim keeps away from other servers."""
        before, self.page.guard = self.page.guard, level
        try:
            yield
        finally:
            self.page.guard = before

    def take_refusal(self) -> tuple[str, bool]:
        """Return and forget the message about a refusal by the guard, and whether it concerned a subprocess."""
        is_helper = self.page.refused_role == Role.HELPER
        who = "A program that the test started" if is_helper else "The test"
        for thread in threading.enumerate():
            if thread.native_id == self.page.refused_tid and thread is not threading.current_thread():
                who = f"While the test ran, the thread '{thread.name}'"
        message = explain_refusal(self.page, who)
        self.page.refused = b""
        return message, is_helper

    def add_route(self, address: str) -> None:
        """Let actors connect to an address."""
        if self.page.route_count == MAX_ROUTES:
            raise UsageError(f"a test can have at most {MAX_ROUTES - routes.FIRST_SERVICE} services.")
        self.page.routes[self.page.route_count].address = address.encode()
        self.page.route_count += 1

    def add_port(self) -> int:
        """Add a route for a loopback port, and return the port. It is reserved, but nothing listens on it yet."""
        reserved = socket.socket()
        reserved.bind(("127.0.0.1", 0))
        port: int = reserved.getsockname()[1]
        self._ports[self.page.route_count] = reserved
        self.add_route(f"127.0.0.1:{port}")
        return port

    def remove_services(self) -> None:
        """Remove the routes that a test has added."""
        self.page.route_count = routes.FIRST_SERVICE
        for route in [route for route in self._ports if route >= routes.FIRST_SERVICE]:
            self._ports.pop(route).close()

    def start_postgres(self) -> PostgresServer:
        """Return the PostgreSQL server, and start it if necessary."""
        if self.postgres is None:
            with self._starting(self.folder / "postgres") as folder:
                self.postgres = PostgresServer(folder, self.page_path)
            self._publish(self.postgres.socket_path, routes.POSTGRES_PORT, routes.POSTGRES)
        return self.postgres

    def start_redis(self) -> RedisServer:
        """Return the Redis server, and start it if necessary."""
        if self.redis is None:
            with self._starting(self.folder / "redis") as folder:
                self.redis = RedisServer(folder, self.page_path)
            self._publish(self.redis.socket_path, routes.REDIS_PORT, routes.REDIS_SOCKET)
        return self.redis

    @contextmanager
    def _starting(self, folder: Path) -> Iterator[Path]:
        if not self.is_owner:
            raise UsageError("a child process of the test needs a server that is not running.")
        shutil.rmtree(folder, ignore_errors=True)  # left by an attempt that failed
        sleep_advances, self.page.sleep_advances = self.page.sleep_advances, False
        try:
            with self.guarded(Guard.SOCKETS):
                yield folder
        finally:
            self.page.sleep_advances = sleep_advances

    def _start_for_route(self, route: int) -> None:
        try:
            if routes.canonical(route) == routes.POSTGRES:
                self.start_postgres()
            elif route in (routes.REDIS_PORT, routes.REDIS_SOCKET):
                self.start_redis()
            else:
                raise UsageError(
                    "only actors can call a service. In the test itself, call the fake directly."
                )
        except BaseException as error:  # C code is calling
            self.start_error = error

    def _sleep_until(self, end: int) -> None:
        """Delete what expires in Redis while the test sleeps. The test's own requests pass no proxy that could."""
        try:
            if self.redis is not None and self.is_owner:
                advance_clock(self.redis.admin, self.page, end)
        except BaseException as error:  # C code is calling
            self.start_error = error

    def _publish(self, path: Path, port_route: int, socket_route: int) -> None:
        for index in (port_route, socket_route):
            self.page.routes[index].path = bytes(path)
        alias = self.folder / path.name  # for subprocesses of the test, whose connections are not redirected
        self._aliases[alias] = path
        if not self._is_exploring:
            alias.symlink_to(path)
        self._forward(self._ports[port_route], alias)

    def _forward(self, port: socket.socket, alias: Path) -> None:
        port.listen(128)
        script = Path(__file__).with_name("forwarder.py")
        with self.guarded(Guard.SOCKETS):
            forwarder = subprocess.Popen(
                [sys.executable, "-I", "-S", script, str(port.fileno()), alias],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                pass_fds=[port.fileno()],
                start_new_session=True,  # Ctrl-C is not meant for it
            )
        self._forwarders.append(forwarder)

    @contextmanager
    def exploring(self) -> Iterator[None]:
        """Hand the clock to the scheduler, and remove the aliases, so that no program can bypass the proxy."""
        now, self._is_exploring, self.page.sleep_advances = self.page.now, True, False
        for alias in self._aliases:
            alias.unlink(missing_ok=True)
        try:
            with self.guarded(Guard.SOCKETS):
                yield
        finally:
            self.page.now, self.page.entropy = now, 0
            self._is_exploring, self.page.sleep_advances = False, True
            for alias, path in self._aliases.items():
                alias.symlink_to(path)

    def close(self) -> None:
        """Stop the servers and remove their files. Unless the guard is on, restore the environment too."""
        if self._is_closed or not self.is_owner:
            return
        self._is_closed = True
        load_shim().everyway_watch_connections(None, -1)
        load_shim().everyway_watch_sleeps(None)
        self.page.now = self.page.route_count = 0
        for route in self.page.routes:
            route.path = b""
        for server in (self.postgres, self.redis):
            if server is not None:
                server.stop()
        for forwarder in self._forwarders:
            forwarder.communicate(b"\n")
        for reserved in self._ports.values():
            reserved.close()
        self.log.close()
        self._janitor.communicate(b"\n")
        if self.page.guard != Guard.OFF:  # the earlier values name the servers that it protects
            return
        for name, value in self.replaced_environment.items():
            os.environ.pop(name, None)
            if value is not None:
                os.environ[name] = value

    def guard_exit_handlers(self) -> None:
        """Switch the guard on when the process exits, before the handlers that have been registered so far."""
        atexit.register(setattr, self.page, "guard", Guard.SOCKETS_AND_PROGRAMS)

    def _exit(self) -> None:
        """Close the session after the project's exit handlers, and report a refusal that belongs to no test."""
        if self.is_owner and not self._is_closed:
            self.close()
            if message := explain_refusal(self.page, "Code outside the tests"):
                print(message, file=sys.stderr)


def _leave_outer_session() -> None:
    """In a guarded program such as a worker of pytest-xdist, keep the other session's variables from our programs."""
    if os.environ.pop("EVERYWAY_LIVE_HELPER", None):
        del os.environ["EVERYWAY_LIVE_PAGE"]
