"""Finds the Django views that a test calls itself, with a request that it has made.

No code of Django lies between the test and such a view. So from the moment at which a request exists, a profiler waits
for a call that receives it. If that call returns a response, it was a view.

The test must make a new request for the call, and the view must not be a function in a file of tests. A view counts as
not raced if it raises, runs under another profiler, or does not receive the request, as ``form_valid`` does not.
"""

import dis
import functools
import inspect
import os
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from types import CodeType, CoroutineType, FrameType
from typing import Any

from everyway.inspection.ownership import Owner, owner_of

from ...actors.source_lines import is_user_code
from ...serial.calls import is_test_file
from .request import Listener
from .view_call import ViewCall, arguments_of, function_of

_GENERATOR = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
_PREPARING_MODULES = (
    "django.test",
    "django.http",
    "django.core.handlers",
    "django.contrib.messages",
    "django.contrib.sessions",
    "rest_framework.request",
    "rest_framework.test",
    "everyway",
)
"""Their functions receive a request, but are no views."""


def hook(module: Any, listener: Listener) -> None:
    """Intercept the request factories, which ``module`` defines, and ``HttpRequest()``. The clients use neither."""
    profiler = _ViewProfiler(listener)
    listener.after_each_test(profiler.stop)

    def watch_factory(make_request: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(make_request)
        def watched(factory: Any, **environ: Any) -> Any:
            request = make_request(factory, **environ)
            profiler.expect(request)
            return request

        return watched

    for factory in (module.RequestFactory, module.AsyncRequestFactory):
        factory.request = watch_factory(factory.request)
    initialize = module.HttpRequest.__init__

    @functools.wraps(initialize)
    def watched_initialize(request: Any) -> None:
        initialize(request)
        if is_user_code(sys._getframe(1).f_code.co_filename):  # the clients make one to log in
            profiler.expect(request)

    module.HttpRequest.__init__ = watched_initialize


class _ViewProfiler:
    """Is installed while a request has been made, and not yet been answered."""

    def __init__(self, listener: Listener) -> None:
        self._listener = listener
        self._requests: dict[int, Any] = {}
        """Those that no running call has received."""
        self._running: dict[FrameType, tuple[ViewCall, ExitStack]] = {}

    def expect(self, request: Any) -> None:
        """Wait for a request to reach a view, also in a new thread, as in Django's async tests."""
        if not self._listener.is_listening:
            return
        if sys.getprofile() not in (None, self):
            self._listener.note_unseen("Views that tests call themselves", "another profiler is running")
            return
        self._requests[id(request)] = request
        sys.setprofile(self)
        if threading.getprofile() is None:
            threading.setprofile(self)

    def stop(self) -> None:
        """Forget the requests. Other threads remove the profiler at their next event."""
        for frame in list(self._running):
            self._running[frame][0].obstacle = "the view has not returned when the test ends"
            self._finish(frame)
        self._requests.clear()
        self._uninstall()

    def _uninstall(self) -> None:
        if sys.getprofile() is self:
            sys.setprofile(None)
        if threading.getprofile() is self:
            threading.setprofile(None)

    def __call__(self, frame: FrameType, event: str, result: Any) -> None:
        if frame in self._running:
            if event == "return":
                self._note_return(frame, result)
        elif self._requests:
            if event == "call" and _may_be_view(frame):
                with suppress(Exception):  # the test must not notice
                    self._begin(frame)
        elif not self._running:
            self._uninstall()

    def _find_request(self, *values: Any) -> Any:
        """Return the expected request that one of the values is, or wraps as the REST framework's does."""
        for value in values:
            is_wrapper = _is_instance(value, "rest_framework.request", "Request")
            request = vars(value).get("_request") if is_wrapper else value
            if id(request) in self._requests:
                return request
        return None

    def _begin(self, frame: FrameType) -> None:
        arguments, options = arguments_of(frame)
        # The first argument may be the view's object.
        request, obstacle = self._find_request(*arguments[:2], options.get("request")), ""
        if request is None and arguments and _is_instance(arguments[0], "django.views.generic.base", "View"):
            request = self._find_request(vars(arguments[0]).get("request"))
            obstacle = "the test calls only a part of the view, which does not receive the request"
        if request is not None and self._listener.is_listening:
            call, watching = ViewCall(function_of(frame), arguments, options, request), ExitStack()
            call.obstacle = obstacle
            watching.enter_context(self._listener.watching(call))
            self._running[frame] = call, watching
            del self._requests[id(request)]

    def _note_return(self, frame: FrameType, result: Any) -> None:
        """A profiler gets this event also for an ``await`` and for an exception. The instruction tells them apart."""
        call = self._running[frame][0]
        instruction = dis.opname[frame.f_code.co_code[frame.f_lasti]]
        if call.is_async and instruction in ("YIELD_VALUE", "RESUME"):
            return
        if _is_instance(result, "django.http.response", "HttpResponseBase"):
            call.exchange.status = result.status_code
        elif not instruction.startswith("RETURN_"):
            call.obstacle = "the view raises an exception in the test"
            self._requests[id(call.request)] = call.request
        else:
            call.is_request = False
            self._requests[id(call.request)] = call.request
            # All class-based views share their outer functions, which return a coroutine if the view is async.
            if result is not None and type(result) is not CoroutineType:
                _verdicts[frame.f_code] = False
        self._finish(frame)

    def _finish(self, frame: FrameType) -> None:
        self._running.pop(frame)[1].close()


def _is_instance(value: object, module: str, name: str) -> bool:
    """Unlike ``isinstance``, this imports nothing, and does not evaluate a lazy object."""
    base = getattr(sys.modules.get(module), name, None)
    return base is not None and issubclass(type(value), base)


_verdicts: dict[CodeType, bool] = {}
"""Whether a function may be a view. Each call of one that may costs a fork."""


def _may_be_view(frame: FrameType) -> bool:
    """Return False for a helper of the tests, which may assert, and for code that only prepares a request."""
    code = frame.f_code
    if code not in _verdicts:
        is_helper = is_test_file(code.co_filename) and "views" not in os.path.basename(code.co_filename)
        _verdicts[code] = not (
            is_helper
            or code.co_flags & _GENERATOR
            or code.co_name in ("__init__", "__setattr__", "setup")
            or str(frame.f_globals.get("__name__")).startswith(_PREPARING_MODULES)
            or owner_of(frame.f_globals) is Owner.RUNTIME
        )
    return _verdicts[code]
