"""Django's views that a test calls itself, with a request from ``RequestFactory``.

No code of Django lies between the test and such a view. So from the moment at which the factory has made a request, a
profiler waits for a call that receives it. If that call returns a response, it was a view.
"""

from __future__ import annotations

import functools
import inspect
import io
import os
import sys
from contextlib import ExitStack, suppress
from importlib import import_module
from types import CellType, CodeType, FrameType, FunctionType
from typing import Any

from everyway.inspection.ownership import Owner, owner_of

from ...serial.calls import is_test_file
from .django import answer_of, reload_user, renew_connections, take_body
from .request import Answer, Exchange, Listener, RecordedRequest

MAX_DECORATORS = 20
_WRAPPED_NAMES = ("view_func", "viewfunc", "view", "func", "function", "fn", "f", "wrapped")
"""What decorators call the function that they wrap."""
_SUSPENDABLE = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_PREPARING_MODULES = (
    "django.test",
    "django.http",
    "django.core.handlers",
    "django.contrib.messages",
    "django.contrib.sessions",
    "rest_framework.test",
    "everyway",
)
"""Their functions receive a request, but are no views."""


def hook(module: Any, listener: Listener) -> None:
    """Intercept ``RequestFactory``, which ``module`` defines. The test clients do not use this method."""
    make_request, profiler = module.RequestFactory.request, _ViewProfiler(listener)

    @functools.wraps(make_request)
    def watched(factory: Any, **environ: Any) -> Any:
        request = make_request(factory, **environ)
        if listener.is_listening:
            profiler.expect(request)
        return request

    module.RequestFactory.request = watched
    listener.after_each_test(profiler.stop)


class _ViewProfiler:
    """Is installed while a request has been made, and not yet been answered."""

    def __init__(self, listener: Listener) -> None:
        self._listener = listener
        self._requests: dict[int, Any] = {}
        self._running: tuple[FrameType, ViewCall] | None = None
        self._watching = ExitStack()

    def expect(self, request: Any) -> None:
        """Wait for a request to reach a view, unless another profiler is running."""
        if sys.getprofile() in (None, self):
            self._requests[id(request)] = request
            sys.setprofile(self)

    def stop(self) -> None:
        """Forget the requests."""
        self._requests.clear()
        if sys.getprofile() is self:
            sys.setprofile(None)

    def __call__(self, frame: FrameType, event: str, result: Any) -> None:
        if self._running is not None:
            if event == "return" and frame is self._running[0]:
                self._end(self._running[1], result)
        elif event == "call" and _may_be_view(frame):
            with suppress(Exception):  # the test must not notice
                self._begin(frame)

    def _begin(self, frame: FrameType) -> None:
        arguments, options = _arguments_of(frame)
        received = (*arguments[:2], options.get("request"))  # the first may be the view's object
        request = next((value for value in received if id(value) in self._requests), None)
        if request is not None and self._listener.is_listening:
            call = ViewCall(_function_of(frame), arguments, options, request)
            self._watching.enter_context(self._listener.watching(call))
            self._running = frame, call

    def _end(self, call: ViewCall, response: Any) -> None:
        self._running = None
        call.is_request = isinstance(response, import_module("django.http.response").HttpResponseBase)
        if call.is_request:
            call.exchange.status = response.status_code
            self._requests.pop(id(call.request), None)
        elif response is not None:  # a view that raises an exception also ends with None
            _verdicts[call.view.__code__] = False
        self._watching.close()
        if not self._requests:
            self.stop()


_verdicts: dict[CodeType, bool] = {}
"""Whether a function may be a view. Each call of one that may costs a fork."""


def _may_be_view(frame: FrameType) -> bool:
    """Return False for a helper of the tests, which may assert, and for code that only prepares a request."""
    code = frame.f_code
    if code not in _verdicts:
        is_helper = is_test_file(code.co_filename) and "views" not in os.path.basename(code.co_filename)
        _verdicts[code] = not (
            is_helper
            or code.co_flags & _SUSPENDABLE
            or code.co_name in ("__init__", "__setattr__", "setup")
            or str(frame.f_globals.get("__name__")).startswith(_PREPARING_MODULES)
            or owner_of(frame.f_globals) is Owner.RUNTIME
        )
    return _verdicts[code]


def _arguments_of(frame: FrameType) -> tuple[list[Any], dict[str, Any]]:
    """Return the positional and the keyword arguments of a call that has just begun."""
    names, rest, keywords, values = inspect.getargvalues(frame)
    count = frame.f_code.co_argcount
    arguments = [*(values[name] for name in names[:count]), *(values[rest] if rest else ())]
    options = {name: values[name] for name in names[count:]}
    return arguments, options | (values[keywords] if keywords else {})


def _function_of(frame: FrameType) -> FunctionType:
    """Return a function like the one that a frame runs. A frame has the values of its closure, but not the cells."""
    values = frame.f_locals
    cells = (CellType(values[name]) if name in values else CellType() for name in frame.f_code.co_freevars)
    return FunctionType(frame.f_code, frame.f_globals, closure=tuple(cells))


def _name_view(function: FunctionType, arguments: list[Any]) -> str:
    """Return the name of the class or function behind a view and its decorators."""
    if function.__code__.co_varnames[:1] == ("self",):
        return f"{type(arguments[0]).__name__}.{function.__name__}"
    for _ in range(MAX_DECORATORS):
        values = {}
        for variable, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # an empty cell
                values[variable] = cell.cell_contents
        if isinstance(values.get("cls"), type):  # the closure of as_view()
            return str(values["cls"].__name__)
        inner = [values[name] for name in _WRAPPED_NAMES if isinstance(values.get(name), FunctionType)]
        if not inner:
            break
        function = inner[0]
    return function.__name__


class ViewCall(RecordedRequest):
    """The call of a view. It is named after the view, since the factory's path need not lead anywhere."""

    def __init__(
        self, view: FunctionType, arguments: list[Any], options: dict[str, Any], request: Any
    ) -> None:
        self.view, self._arguments, self._options, self.request = view, arguments, options, request
        body = b""
        with suppress(import_module("django.http").RawPostDataException):  # the test has parsed it
            body = take_body(request)
        self._attributes = dict(vars(request))
        self.exchange = Exchange.of_environ(request.META, body)
        self.exchange.route = f"{_name_view(view, arguments)}()"
        values = [value for value in (*arguments, *options.values()) if isinstance(value, (int, str))]
        self.exchange.credentials += repr((self.exchange.route, values, *map(id, self._users)))

    @property
    def _users(self) -> list[Any]:
        return [self._attributes[name] for name in ("user", "_force_auth_user") if name in self._attributes]

    def send(self) -> Answer:
        """See ``RecordedRequest``."""
        renew_connections()
        vars(self.request).clear()  # the first request of a pair has been used
        vars(self.request).update(self._attributes, _stream=io.BytesIO(self.exchange.body))
        handler = import_module("django.core.handlers.base").BaseHandler()
        try:
            for user in self._users:
                reload_user(user)
            response = handler.make_view_atomic(self.view)(*self._arguments, **self._options)
        except import_module("django.http").Http404:
            return Answer(404)
        except import_module("django.core.exceptions").PermissionDenied:
            return Answer(403)
        except Exception as error:
            return Answer.of_error(error)
        if hasattr(response, "accepted_renderer"):  # the REST framework's, which is rendered on demand
            with suppress(Exception):
                response.render()
        return answer_of(response)
