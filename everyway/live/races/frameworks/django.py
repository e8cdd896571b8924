"""Django, below its test client, that of the REST framework, and WebTest."""

import functools
import io
import re
import sys
from contextlib import suppress
from importlib import import_module
from typing import Any

from .request import Answer, Exchange, Listener, RecordedRequest, UnreadableRequest
from .streams import WatchedStream, watch_async_stream

_CLIENT_ATTRIBUTES = ("_dont_enforce_csrf_checks", "_force_auth_user", "_force_auth_token")
_replaced_connections: list[Any] = []
"""They must not be closed by their destructors."""


def hook(module: Any, listener: Listener) -> None:
    """Intercept ``BaseHandler``, which ``module`` defines."""
    get_response, get_response_async = module.BaseHandler.get_response, module.BaseHandler.get_response_async

    def record(handler: Any, request: Any) -> RecordedRequest | None:
        if not listener.is_listening:
            return None
        try:
            return DjangoRequest(handler, request)
        except Exception:  # such as a body that is shorter than its header says
            return UnreadableRequest(request.META)

    @functools.wraps(get_response)
    def watched(handler: Any, request: Any) -> Any:
        if (recorded := record(handler, request)) is None:
            return get_response(handler, request)
        with listener.watching(recorded):
            response = get_response(handler, request)
            recorded.exchange.status = response.status_code
        _watch_stream(response, recorded.exchange, listener)
        return response

    @functools.wraps(get_response_async)
    async def watched_async(handler: Any, request: Any) -> Any:
        if (recorded := record(None, request)) is None:
            return await get_response_async(handler, request)
        with listener.watching(recorded):
            response = await get_response_async(handler, request)
            recorded.exchange.status = response.status_code
        _watch_stream(response, recorded.exchange, listener)
        return response

    module.BaseHandler.get_response, module.BaseHandler.get_response_async = watched, watched_async


def _watch_stream(response: Any, exchange: Exchange, listener: Listener) -> None:
    """Replace the iterator itself, since to set ``streaming_content`` would also change a ``FileResponse``."""
    if response.streaming:
        watch = watch_async_stream if getattr(response, "is_async", False) else WatchedStream
        response._iterator = watch(response._iterator, exchange, listener)


class DjangoRequest(RecordedRequest):
    """A request whose body has not been read. Without a ``handler``, it is sent again through a synchronous one."""

    def __init__(self, handler: Any, request: Any) -> None:
        self._handler, self._request, self._environ = handler, request, dict(request.META)
        self._attributes = {
            name: value for name, value in vars(request).items() if name in _CLIENT_ATTRIBUTES
        }
        self._environ["PATH_INFO"] = request.path_info.encode().decode("latin-1")  # Django has decoded it
        self._scope = getattr(request, "scope", None)
        self.exchange = Exchange.of_environ(request.META, take_body(request))
        self.exchange.credentials += str(id(self._attributes.get("_force_auth_user")))

    def finish(self) -> None:
        """See ``RecordedRequest``."""
        if match := self._request.resolver_match:
            route = re.sub(r"\(\?P(<\w+>)(?:[^()]|\([^()]*\))*\)", r"\1", match.route)
            self.exchange.route = "/" + re.sub(r"\\Z|(?<=/)\?|[\\^$]", "", route)
        self.exchange.templates = [
            template.name
            for engine in import_module("django.template").engines._engines.values()
            for loader in vars(getattr(engine, "engine", engine)).get("template_loaders", ())
            for template in getattr(loader, "get_template_cache", {}).values()
            if hasattr(template, "nodelist")
        ]

    def warm_up(self) -> None:
        """See ``RecordedRequest``."""
        if self._handler is None:
            self._handler = import_module("django.core.handlers.base").BaseHandler()
            self._handler.load_middleware()
        import_module("django.urls").get_resolver().reverse_dict  # noqa: B018
        for name in self.exchange.templates:
            import_module("django.template.loader").get_template(name)

    def send(self) -> Answer:
        """See ``RecordedRequest``."""
        renew_connections()
        errors: list[Any] = []
        signal = import_module("django.core.signals").got_request_exception
        signal.connect(lambda **_: errors.append(sys.exception()), weak=False)
        body, kind = io.BytesIO(self.exchange.body), type(self._request)
        request = kind(self._scope, body) if self._scope else kind(self._environ | {"wsgi.input": body})
        vars(request).update(self._attributes)
        try:
            reload_user(self._attributes.get("_force_auth_user"))
            response = self._handler.get_response(request)
        except Exception as error:
            errors.append(error)
        return Answer.of_error(errors[0]) if errors and errors[0] else answer_of(response, self.exchange)


def take_body(request: Any) -> bytes:
    """Return the body of a request, and leave it unread."""
    body: bytes = request.body if request._read_started else request._stream.read()
    request._stream = io.BytesIO(body)
    return body


def renew_connections() -> None:
    """Prepare an actor. On a connection that ``TestCase`` has wrapped, ``on_commit`` would never run."""
    sys.settrace(None)  # in synchronous code, the stack alone gives the source line of a statement
    connections = import_module("django.db").connections
    for connection in connections.all():
        if connection.vendor == "postgresql":
            _replaced_connections.append(connection)
            connections[connection.alias] = connections.create_connection(connection.alias)


def reload_user(user: Any) -> None:
    """Read a user whom the test has attached to a request from the database, as real authentication would."""
    if getattr(user, "pk", None) is not None:
        with suppress(AttributeError, import_module("django.core.exceptions").ObjectDoesNotExist):
            user.refresh_from_db()


def answer_of(response: Any, exchange: Exchange) -> Answer:
    """Return the answer in a response. A body that is streamed, or has not been rendered, is left out."""
    has_body = not response.streaming and getattr(response, "is_rendered", True)
    cookies = [("Set-Cookie", cookie.OutputString()) for cookie in response.cookies.values()]
    body = response.content if has_body else b""
    return Answer.of_response(response.status_code, body, [*response.items(), *cookies], exchange.credentials)
