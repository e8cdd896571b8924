"""The call of a Django view, taken from its frame so that it can be repeated."""

import asyncio
import inspect
import io
from contextlib import suppress
from importlib import import_module
from types import CellType, FrameType, FunctionType
from typing import Any

from .django import answer_of, reload_user, renew_connections, take_body
from .request import Answer, Exchange, RecordedRequest

MAX_DECORATORS = 20
_WRAPPED_NAMES = ("view_func", "viewfunc", "view", "func", "function", "fn", "f", "wrapped")
"""What decorators call the function that they wrap."""


def arguments_of(frame: FrameType) -> tuple[list[Any], dict[str, Any]]:
    """Return the positional and the keyword arguments of a call that has just begun."""
    names, rest, keywords, values = inspect.getargvalues(frame)
    count = frame.f_code.co_argcount
    arguments = [*(values[name] for name in names[:count]), *(values[rest] if rest else ())]
    options = {name: values[name] for name in names[count:]}
    return arguments, options | (values[keywords] if keywords else {})


def function_of(frame: FrameType) -> FunctionType:
    """Return a function like the one that a frame runs. A frame has the values of its closure, but not the cells."""
    values = frame.f_locals
    cells = (CellType(values[name]) if name in values else CellType() for name in frame.f_code.co_freevars)
    return FunctionType(frame.f_code, frame.f_globals, closure=tuple(cells))


def _name_view(function: FunctionType, arguments: list[Any], method: str) -> str:
    """Return the name of the class or function behind a view and its decorators."""
    if function.__code__.co_varnames[:1] == ("self",):
        if function.__module__ != "asgiref.sync":
            return f"{type(arguments[0]).__name__}.{function.__name__}"
        adapted = vars(arguments[0]).get("func") or arguments[0].awaitable
        if not isinstance(adapted, FunctionType):
            return str(getattr(adapted, "__qualname__", type(adapted).__name__))
        function = adapted
    for _ in range(MAX_DECORATORS):
        values = {}
        for variable, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # an empty cell
                values[variable] = cell.cell_contents
        if isinstance(values.get("cls"), type):  # the closure of as_view()
            action = values.get("actions", {}).get(method.lower())  # of a viewset
            return f"{values['cls'].__name__}.{action}" if action else str(values["cls"].__name__)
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
        self.is_async = inspect.iscoroutinefunction(view)
        body = b""
        # The test has parsed the body, or made a request without one.
        with suppress(import_module("django.http").RawPostDataException, AttributeError):
            body = take_body(request)
        self._attributes = dict(vars(request))
        self.exchange = Exchange.of_environ(request.META, body)
        self.exchange.method = request.method or "GET"
        self.exchange.route = f"{_name_view(view, arguments, self.exchange.method)}()"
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
        if self.is_async:
            asyncio._set_running_loop(None)
            view = import_module("asgiref.sync").async_to_sync(self.view)
        else:
            view = import_module("django.core.handlers.base").BaseHandler().make_view_atomic(self.view)
        try:
            for user in self._users:
                reload_user(user)
            response = view(*self._arguments, **self._options)
        except import_module("django.http").Http404:
            return Answer(404)
        except import_module("django.core.exceptions").PermissionDenied:
            return Answer(403)
        except Exception as error:
            return Answer.of_error(error)
        if hasattr(response, "accepted_renderer"):  # the REST framework's, which is rendered on demand
            with suppress(Exception):
                response.render()
        return answer_of(response, self.exchange)
