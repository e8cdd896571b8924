"""Counts, inside an actor, what it does outside the servers: mails, connections, and calls to mocks and fakes."""

import inspect
import mmap
import re
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from functools import cache, wraps
from types import CodeType, FrameType
from typing import Any

from attrs import frozen

from ..actors.source_lines import is_user_code, short_path

MAIL = "mail"
_TEST_FILE = re.compile(r"(^|/)(tests?|testing|conftest|fakes?|mocks?|stubs?|test_\w*|\w*_test)(/|\.py$)")
_WITHOUT_EFFECT = re.compile(
    r"(?i)(^|[._])(log|logger|logging|statsd|metrics|time|timezone|datetime|random|uuid\d?)(\.|$)"
    r"|(^|\.)_?(now|utcnow|today|sleep|print|json|get|retrieve|lookup|find|search|is|has|verify|validate|check|parse"
    r"|_\w+__)(?!\w*_(or|and)_)(_\w+)?$"
    r"|(^|\.)(?-i:[A-Z])\w*$"
)
"""The names of mocks that only supply, test or log a value, and of classes."""
_SUSPENDABLE = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR


@frozen(repr=False)
class CountedResult:
    """What an actor returned, with the number of its calls by name."""

    value: Any
    calls: Counter[str]

    def __repr__(self) -> str:
        return repr(self.value)


class CallCounter:
    """Wraps actors so that they return a ``CountedResult``. Create it before the actors are forked."""

    def __init__(self) -> None:
        self._shared = mmap.mmap(-1, 2)
        """Whether a hand-written fake was called, and whether the actors may stop looking for such calls."""

    def __reduce__(self) -> tuple[type[CallCounter], tuple[()]]:
        return CallCounter, ()  # in a new interpreter, it never stops looking

    def stop_profiling_if_idle(self) -> None:
        """Stop looking for hand-written fakes, which slows every call down, unless one has been called."""
        self._shared[1] = not self._shared[0]

    def wrap(self, function: Callable[[], Any]) -> Callable[[], CountedResult | Awaitable[CountedResult]]:
        """Return an actor that runs a function or an async function."""

        def run() -> CountedResult | Awaitable[CountedResult]:
            calls: Counter[str] = Counter()
            _count_mocks(calls)
            _count_connections(calls)
            if not self._shared[1]:
                self._count_fakes(calls)
            mails = _count_mails(calls)

            def finish(value: Any) -> CountedResult:
                calls[MAIL] += mails()
                return CountedResult(value, +calls)

            async def finish_later(coroutine: Awaitable[Any]) -> CountedResult:
                return finish(await coroutine)

            value = function()
            return finish_later(value) if inspect.iscoroutine(value) else finish(value)

        return run

    def _count_fakes(self, calls: Counter[str]) -> None:
        """Count the calls that lead from the application into a file of the tests."""
        running: set[FrameType] = set()  # to a profiler, a coroutine is called whenever it resumes

        def note(frame: FrameType) -> None:
            caller = frame.f_back.f_code.co_filename if frame.f_back else "<none>"
            if frame not in running and is_user_code(caller) and not is_test_file(caller):
                running.add(frame)
                name = frame.f_code.co_qualname.rpartition("<locals>.")[2]
                if frame.f_back and name == "<lambda>":
                    name = f"the fake that {frame.f_back.f_code.co_name} uses"
                calls[name] += 1
                self._shared[0] = True

        monitoring = sys.monitoring
        tool = next(one for one in (4, 3, 2) if monitoring.get_tool(one) is None)
        monitoring.use_tool_id(tool, "everyway")
        monitoring.register_callback(
            tool,
            monitoring.events.PY_START,
            lambda code, _: note(sys._getframe(1)) if _may_be_fake(code) else monitoring.DISABLE,
        )
        monitoring.set_events(tool, monitoring.events.PY_START)


@cache
def is_test_file(path: str) -> bool:
    """Return whether the name of a file of the user's, or of its folder, shows that it belongs to the tests."""
    return bool(_TEST_FILE.search(path) and is_user_code(path) and _TEST_FILE.search(short_path(path)))


def _may_be_fake(code: CodeType) -> bool:
    if not is_test_file(code.co_filename) or code.co_flags & _SUSPENDABLE:
        return False
    return not _WITHOUT_EFFECT.search(code.co_name)


def _count_mocks(calls: Counter[str]) -> None:
    for module in filter(None, map(sys.modules.get, ("unittest.mock", "mock.mock"))):
        count = module.CallableMixin._increment_mock_call

        @wraps(count)
        def counting(mock: Any, /, *arguments: Any, _count: Any = count, **keywords: Any) -> Any:
            if not _WITHOUT_EFFECT.search(name := mock._extract_mock_name()):
                calls[name] += 1
            return _count(mock, *arguments, **keywords)

        module.CallableMixin._increment_mock_call = counting


def _count_connections(calls: Counter[str]) -> None:
    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "smtplib.connect":
            calls[MAIL] += 1
        elif event == "socket.getaddrinfo" and arguments[1] in (80, 443):
            calls[f"a request to {arguments[0]}"] += 1

    sys.addaudithook(audit)


def _count_mails(calls: Counter[str]) -> Callable[[], int]:
    """Count Flask-Mail's messages, and return a function that tells how many Django's outbox has gained."""
    if flask_mail := sys.modules.get("flask_mail"):
        flask_mail.email_dispatched.connect(lambda *_, **__: calls.update([MAIL]), weak=False)

    def outbox_size() -> int:
        return len(getattr(sys.modules.get("django.core.mail"), "outbox", ()))

    before = outbox_size()
    return lambda: outbox_size() - before
