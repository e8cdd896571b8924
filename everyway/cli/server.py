"""The HTTP server of ``everyway explore``: serves the run page, and expands states when the page requests them.

It listens on loopback and requires a token, because a page of another site can send requests to local ports. The Host
header is checked against DNS rebinding.
"""

import queue
import secrets
import socket
import sys
import threading
from concurrent.futures import Future
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer
from pathlib import Path
from socketserver import TCPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

from attrs import evolve

from everyway.api.report import Report
from everyway.api.schedules import replay_schedule, spell_exactly
from everyway.api.views.regression import source
from everyway.api.views.run_page import page_data
from everyway.counterexamples.page import Space, as_html, as_json
from everyway.language import EverywayError, UsageError
from everyway.support.printable import printable_lines

HOST = "127.0.0.1"
IDLE_TIMEOUT_SECONDS = 60

Answer = tuple[str, str] | None
"""A content type and a body; None if nothing is at the requested path."""


class PageBackend:
    """Answers the requests of a page, in any number of tabs. It remembers nothing about them.

    Args:
        report: the report to show.
        command: the command line of the check, shown on the page.
    """

    def __init__(self, report: Report, command: str = "") -> None:
        self._report = report
        self.token = secrets.token_urlsafe(16)
        data, self._space = page_data(report, command=command, is_served=True)
        self._page = as_html({**data, "live": self.token}, is_served=True)

    def answer(self, path: str, query: dict[str, str]) -> Answer:
        """Return the content type and body for a request, or None for an unknown path."""
        if path == "/":
            return "text/html", self._page
        if (
            path == "/more"
            and query.get("state", "").isdigit()
            and int(query["state"]) < len(self._space.states)
        ):
            return "application/json", as_json(self._expand(int(query["state"]), query.get("known", "")))
        if path == "/test":
            tab, start = int(query.get("tab", "")), int(query.get("start", ""))
            return "text/plain", self._test(tab, start, query.get("way", ""))
        return None

    def _expand(self, number: int, known: str) -> dict[str, Any]:
        """Expand a state, and return it, its successors, and the rows of the lookup tables that the page lacks.

        ``known`` has the dot-separated lengths of the page's tables: those of ``Space.TABLES``, then one for each node.
        """
        space = self._space
        targets = [after for _, after in space.expand(number)]
        # Another tab may have expanded a successor. Its steps would lead to states that this page lacks.
        states = dict(zip(targets, space.rows(targets, with_steps=False), strict=True))
        (states[number],) = space.rows([number])
        lengths = (int(length) for length in known.split(".") if length)
        return {
            "states": states,
            **{name: list(getattr(space, name))[next(lengths, 0) :] for name in Space.TABLES},
            "locals": [space.told(place, next(lengths, 0)) for place in range(len(space.locals))],
        }

    def _test(self, tab: int, start: int, way: str) -> str:
        """Return a test of a tab's promise on a path: its initial state, and the dot-separated indices of its steps."""
        if not self._report.verdicts:
            raise UsageError("the model has no promises, so a test would have nothing to assert.")
        number, steps = start, []
        for edge in filter(None, way.split(".")):
            before, enabled = self._space.states[number], self._space.expand(number)
            action, number = enabled[int(edge)]
            steps.append(spell_exactly(action, before, (other for other, _ in enabled)))
        check, prop = self._report.check, self._report.verdicts[tab].property
        replay = replay_schedule(evolve(check, properties=[prop]), steps, None)
        is_decided = replay.is_conclusive or replay.violation is not None
        comment = "" if is_decided else "These steps cannot decide the promise, so this test checks all runs."
        return source(self._report.system, prop.name, steps, comment, check=check, folder=Path.cwd())


class _Server(ThreadingHTTPServer):
    """Reads each connection in a thread of its own, because browsers open connections in advance and leave them idle.

    The model runs only in the thread that calls ``serve_forever``, one request at a time: it may hold objects that
    belong to that thread, such as SQLite connections.
    """

    allow_reuse_address = sys.platform != "win32"  # there it would allow binding a port that is in use
    request_queue_size = 64

    def __init__(self, backend: PageBackend, port: int) -> None:
        self.backend = backend
        self._requests: queue.SimpleQueue[tuple[str, dict[str, str], Future[Answer]]] = queue.SimpleQueue()
        super().__init__((HOST, port), _Handler)

    def server_bind(self) -> None:
        """Bind the socket without the base class's reverse DNS lookup, which can take many seconds on macOS."""
        TCPServer.server_bind(self)
        self.server_name, self.server_port = HOST, self.socket.getsockname()[1]

    def serve_forever(self, poll_interval: float = 0.1) -> None:
        """Answer requests until ``shutdown`` is called or an exception, such as Ctrl-C, ends the loop."""
        listener = threading.Thread(target=super().serve_forever, args=(poll_interval,), daemon=True)
        listener.start()
        try:
            while listener.is_alive():
                with suppress(queue.Empty):
                    self._compute(*self._requests.get(timeout=poll_interval))
        finally:
            self.shutdown()

    def _compute(self, path: str, query: dict[str, str], answer: Future[Answer]) -> None:
        try:
            answer.set_result(self.backend.answer(path, query))
        except Exception as error:
            answer.set_exception(error)

    def answer(self, path: str, query: dict[str, str]) -> Answer:
        """Return the backend's answer. Called from a connection's thread."""
        answer: Future[Answer] = Future()
        self._requests.put((path, query, answer))
        return answer.result()

    def handle_error(self, request: socket.socket | tuple[bytes, socket.socket], client_address: Any) -> None:
        """Print the current exception, unless the browser only closed a connection."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)


class _Handler(BaseHTTPRequestHandler):
    server: _Server
    timeout = IDLE_TIMEOUT_SECONDS

    def do_GET(self) -> None:
        """Answer a request of the page."""
        url = urlsplit(self.path)
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        hosts = {f"{host}:{self.server.server_port}" for host in (HOST, "localhost")}
        if self.headers.get("Host") not in hosts or not secrets.compare_digest(
            query.get("token", "").encode(), self.server.backend.token.encode()
        ):
            self.send_error(403)
            return
        try:
            answer = self.server.answer(url.path, query)
        except EverywayError as error:  # in a state that the check did not reach, or no test can be written
            print(f"error: {printable_lines(str(error))}", file=sys.stderr)
            self._send(500, "text/plain", str(error))
            return
        except ValueError, IndexError:
            answer = None
        if answer is None:
            self.send_error(404)
        else:
            self._send(200, *answer)

    def _send(self, status: int, content_type: str, text: str) -> None:
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Type", f"{content_type}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.send_header("Referrer-Policy", "no-referrer")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Do not log requests."""


def create_server(backend: PageBackend, port: int = 0) -> HTTPServer:
    """Return a server for a page, bound to loopback; port 0 takes a free one."""
    try:
        return _Server(backend, port)
    except OSError as error:
        raise UsageError(
            f"port {port} cannot be used: {error.strerror}. Leave out --port to take a free one."
        ) from None


def page_url(backend: PageBackend, server: HTTPServer) -> str:
    """Return the page's URL, including its token."""
    return f"http://{HOST}:{server.server_port}/?token={backend.token}"
