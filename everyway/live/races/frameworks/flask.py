"""Flask, below its test client and WebTest."""

import functools
import io
import sys
from contextlib import suppress
from typing import Any

from .request import SERVER_ERROR, Answer, Exchange, Listener, RecordedRequest, UnreadableRequest
from .sqlalchemy import SessionReset
from .streams import WatchedStream

_CLIENT_KEYS = ("werkzeug.request", "werkzeug.debug.preserve_context", "flask._preserve_context")


def hook(module: Any, listener: Listener) -> None:
    """Intercept ``Flask``, which ``module`` defines."""
    call = module.Flask.__call__

    @functools.wraps(call)
    def watched(app: Any, environ: dict[str, Any], start_response: Any) -> Any:
        if not listener.is_listening:
            return call(app, environ, start_response)
        recorded, is_streamed = _record(app, environ), False

        def start(status: str, headers: list[tuple[str, str]], *arguments: Any) -> Any:
            nonlocal is_streamed
            recorded.exchange.status = int(status[:3])
            is_streamed = all(name.lower() != "content-length" for name, _ in headers)
            return start_response(status, headers, *arguments)

        with listener.watching(recorded):
            chunks = call(app, environ, start)
        return WatchedStream(chunks, recorded.exchange, listener) if is_streamed else chunks

    module.Flask.__call__ = watched


def _record(app: Any, environ: dict[str, Any]) -> RecordedRequest:
    """Copy a request, and leave its body unread."""
    length = str(environ.get("CONTENT_LENGTH") or 0)
    if not length.isdecimal():
        return UnreadableRequest(environ)
    body = environ["wsgi.input"].read(int(length))
    if body:
        environ["wsgi.input"] = io.BytesIO(body)
    return FlaskRequest(app, environ, body)


class FlaskRequest(RecordedRequest):
    """A request to a Flask application."""

    def __init__(self, app: Any, environ: dict[str, Any], body: bytes) -> None:
        self._app = app
        self._environ = {name: value for name, value in environ.items() if name not in _CLIENT_KEYS}
        self.exchange = Exchange.of_environ(environ, body)

    def finish(self) -> None:
        """See ``RecordedRequest``."""
        with suppress(Exception):  # no route matches
            urls = self._app.url_map.bind_to_environ(self._environ)
            self.exchange.route = urls.match(return_rule=True)[0].rule
        if "jinja_env" in vars(self._app):
            self.exchange.templates = [name for _, name in self._app.jinja_env.cache or ()]

    def warm_up(self) -> None:
        """See ``RecordedRequest``."""
        for name in self.exchange.templates:
            self._app.jinja_env.get_template(name)

    def send(self) -> Answer:
        """See ``RecordedRequest``."""
        sys.settrace(None)  # in synchronous code, the stack alone gives the source line of a statement
        sessions, statuses, errors = SessionReset(), [], []
        response_headers: list[tuple[str, str]] = []

        def start(status: str, headers: list[tuple[str, str]], *_: Any) -> None:
            statuses.append(int(status[:3]))
            response_headers[:] = headers

        with suppress(RuntimeError):  # before Flask 2.3, signals are optional
            signal = sys.modules["flask.signals"].got_request_exception
            signal.connect(lambda _, exception, **__: errors.append(exception), weak=False)
        environ = self._environ | {"wsgi.input": io.BytesIO(self.exchange.body)}
        try:
            response = self._app(environ, start)
            body = b"".join(response)
            getattr(response, "close", lambda: None)()
            for session in sessions.left_uncommitted(statuses[-1]):
                session.commit()
        except Exception as error:
            return Answer.of_error(error)
        if errors and statuses[-1] == SERVER_ERROR:
            return Answer.of_error(errors[0])
        return Answer.of_response(statuses[-1], body, response_headers, self.exchange.credentials)
