"""Answers an HTTP request with a fake: a plain function, a WSGI application or an ASGI application."""

import asyncio
import inspect
import io
import json
import sys
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qsl, unquote

from attrs import frozen

from everyway.inspection.type_hints import signature_of
from everyway.language import UsageError

Fake = Callable[..., Any]


@frozen
class Request:
    """What a fake that is a plain function receives."""

    method: str
    target: str
    """The path with its query string."""
    headers: dict[str, str]
    """With lower-case names."""
    body: bytes

    @property
    def path(self) -> str:
        """The path without the query string."""
        return unquote(self.target.partition("?")[0])

    @property
    def query(self) -> dict[str, str]:
        """The parameters in the query string."""
        return dict(parse_qsl(self.target.partition("?")[2], keep_blank_values=True))

    def json(self) -> Any:
        """Return the body, parsed as JSON."""
        return json.loads(self.body)


@frozen
class Response:
    """The answer of a fake."""

    status: int
    headers: list[tuple[str, str]]
    body: bytes


def interface_of(fake: Fake) -> Callable[[Fake, Request], Response]:
    """Return how to call a fake, by its number of parameters. Raises ``UsageError`` if it fits none."""
    for count, interface in ((1, _call_function), (2, _call_wsgi), (3, _call_asgi)):
        try:
            signature_of(fake).bind(*[None] * count)
        except TypeError, ValueError:
            continue
        return interface
    raise UsageError(
        f"a fake must be a function of the request, or a WSGI or ASGI application, not {fake!r}."
    )


def call_fake(fake: Fake, request: Request) -> Response:
    """Return a fake's response."""
    return interface_of(fake)(fake, request)


def _call_function(fake: Fake, request: Request) -> Response:
    result = fake(request)
    if inspect.iscoroutine(result):
        result = asyncio.run(result)
    status, content = result if isinstance(result, tuple) else (200, result)
    if content is None or isinstance(content, bytes):
        return Response(int(status), [], content or b"")
    if isinstance(content, str):
        return Response(int(status), [("content-type", "text/plain; charset=utf-8")], content.encode())
    return Response(int(status), [("content-type", "application/json")], json.dumps(content).encode())


def _call_wsgi(app: Fake, request: Request) -> Response:
    environ: dict[str, Any] = {
        **{f"HTTP_{name.upper().replace('-', '_')}": value for name, value in request.headers.items()},
        "REQUEST_METHOD": request.method,
        "SCRIPT_NAME": "",
        "PATH_INFO": request.path.encode().decode("latin-1"),
        "QUERY_STRING": request.target.partition("?")[2],
        "CONTENT_TYPE": request.headers.get("content-type", ""),
        "CONTENT_LENGTH": str(len(request.body)),
        "SERVER_NAME": "127.0.0.1",
        "SERVER_PORT": "80",
        "SERVER_PROTOCOL": "HTTP/1.1",
        "wsgi.version": (1, 0),
        "wsgi.url_scheme": "http",
        "wsgi.input": io.BytesIO(request.body),
        "wsgi.errors": sys.stderr,
        **dict.fromkeys(("wsgi.multithread", "wsgi.multiprocess", "wsgi.run_once"), False),
    }
    started: list[tuple[str, list[tuple[str, str]]]] = []
    body = io.BytesIO()

    def start_response(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Any:
        started.append((status, headers))
        return body.write

    chunks = app(environ, start_response)
    body.writelines(chunks)
    if hasattr(chunks, "close"):
        chunks.close()
    status, headers = started[-1]
    return Response(int(status.split()[0]), list(headers), body.getvalue())


def _call_asgi(app: Fake, request: Request) -> Response:
    raw_path, _, query = request.target.encode("latin-1").partition(b"?")
    scope = {
        "type": "http",
        "asgi": {"version": "3.0"},
        "http_version": "1.1",
        "method": request.method,
        "scheme": "http",
        "path": request.path,
        "raw_path": raw_path,
        "root_path": "",
        "query_string": query,
        "headers": [
            (name.encode("latin-1"), value.encode("latin-1")) for name, value in request.headers.items()
        ],
        "server": ("127.0.0.1", 80),
        "client": ("127.0.0.1", 0),
    }
    sent: list[dict[str, Any]] = []

    async def serve() -> None:
        incoming: asyncio.Queue[dict[str, Any]] = asyncio.Queue()
        incoming.put_nowait({"type": "http.request", "body": request.body})

        async def send(message: dict[str, Any]) -> None:
            sent.append(message)
            if message["type"] == "http.response.body" and not message.get("more_body"):
                incoming.put_nowait({"type": "http.disconnect"})

        await app(scope, incoming.get, send)

    asyncio.run(serve())
    start, *parts = sent
    headers = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in start.get("headers", ())]
    return Response(start["status"], headers, b"".join(part.get("body", b"") for part in parts))
