"""Starlette and FastAPI, below ``TestClient`` and httpx's ``ASGITransport``."""

import asyncio
import functools
from contextlib import suppress
from typing import Any

from everyway.live.actors.event_loops import BackgroundLoop

from .request import SERVER_ERROR, Answer, Exchange, Listener, RecordedRequest
from .sqlalchemy import SessionReset, commit_in_loop

Message = dict[str, Any]


def hook(module: Any, listener: Listener) -> None:
    """Intercept ``Starlette``, which ``module`` defines."""
    call = module.Starlette.__call__

    @functools.wraps(call)
    async def watched(app: Any, scope: Message, receive: Any, send: Any) -> None:
        if scope["type"] != "http" or not listener.is_listening:
            await call(app, scope, receive, send)
            return
        recorded = StarletteRequest(app, scope)

        async def watched_receive() -> Any:
            message = await receive()
            recorded.exchange.body += message.get("body", b"")
            return message

        async def watched_send(message: Message) -> None:
            if message["type"] == "http.response.start":
                recorded.exchange.status = int(message["status"])
            await send(message)

        with listener.watching(recorded):
            await call(app, scope, watched_receive, watched_send)

    module.Starlette.__call__ = watched


class StarletteRequest(RecordedRequest):
    """A request to a Starlette application."""

    _latest_task: asyncio.Task[Any] | None = None
    """In a fork, the task in which it was made. Its loop owns the application's pools, so all requests run there."""

    def __init__(self, app: Any, scope: Message) -> None:
        self._app, self._routed_scope = app, scope
        self._scope = scope | {"state": dict(scope.get("state", {}))}
        query = scope.get("query_string", b"").decode("latin-1")
        self.exchange = Exchange(
            scope["method"], scope["path"], query, credentials=repr(scope.get("headers"))
        )
        with suppress(RuntimeError):  # trio
            StarletteRequest._latest_task = asyncio.current_task()

    def finish(self) -> None:
        """See ``RecordedRequest``."""
        StarletteRequest._latest_task = None
        route = f"{self.exchange.path}/"
        for name, value in reversed(self._routed_scope.get("path_params", {}).items()):
            before, found, after = route.rpartition(f"/{value}/")
            route = f"{before}/{{{name}}}/{after}" if found else route
        self.exchange.route = route[:-1]

    def send(self) -> Answer:
        """See ``RecordedRequest``."""
        task = self._latest_task
        loop: Any = task and task.get_loop()
        asyncio._set_running_loop(None)
        if task is None or not isinstance(loop, asyncio.SelectorEventLoop):
            return asyncio.run(self._send())
        with suppress(RuntimeError):  # newer versions of Python do it after a fork
            asyncio._leave_task(loop, task)
        for pending in ("_ready", "_scheduled"):  # the work of the test, and the timers of background jobs
            getattr(loop, pending).clear()
        BackgroundLoop(loop).resume_on_demand()
        return asyncio.run_coroutine_threadsafe(self._send(), loop).result()

    async def _send(self) -> Answer:
        sessions, status, is_answered = SessionReset(), SERVER_ERROR, asyncio.Event()
        body = bytearray()
        headers: list[tuple[str, str]] = []
        messages = [{"type": "http.request", "body": self.exchange.body, "more_body": False}]

        async def receive() -> Message:
            if messages:
                return messages.pop()
            await is_answered.wait()
            return {"type": "http.disconnect"}

        async def send(message: Message) -> None:
            nonlocal status
            if message["type"] == "http.response.start":
                status = int(message["status"])
                for name, value in message.get("headers", ()):
                    headers.append((name.decode("latin-1"), value.decode("latin-1")))
            elif message["type"] == "http.response.body":
                body.extend(message.get("body", b""))
                if not message.get("more_body"):
                    is_answered.set()

        try:
            await self._app(self._scope, receive, send)
            for session in sessions.left_uncommitted(status):
                await commit_in_loop(session)
        except Exception as error:
            return Answer.of_error(error)
        return Answer.of_response(status, bytes(body), headers, self.exchange.credentials)
