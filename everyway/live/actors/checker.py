"""The process of the fakes and the check: it answers HTTP requests, and at the end judges the check's answer."""

import gc
import inspect
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from attrs import evolve

from everyway.inspection.references import closure_of, defaults_of, names_in
from everyway.language import UsageError

from ..http.apps import Response, call_fake
from ..run import Run, unpack
from ..scenario import Check, Scenario
from . import source_lines
from .endings import describe_error, describe_result, format_traceback, run_to_end, watch_coroutines
from .messages import CallService, Ending, Exit, RunCheck


def serve(scenario: Scenario, receive: Callable[[], Any], send: Callable[[Response], None]) -> Ending:
    """Answer the scheduler's orders until a fake fails or the check has run."""
    forgotten: list[Ending] = []
    watch_coroutines(forgotten.append)
    while isinstance(order := receive(), CallService):
        answer = _call_fake(scenario, order)
        if isinstance(answer, Ending):
            return answer
        send(answer)
    assert scenario.check is not None
    ending = _run_check(scenario.check, order if scenario.check_takes_run else None)
    gc.collect()  # a coroutine reports itself when it is destroyed
    if forgotten and ending.exit is Exit.RETURNED:
        return forgotten[0]
    return ending


def _call_fake(scenario: Scenario, order: CallService) -> Response | Ending:
    try:
        with _noting_assertions() as failed:
            response = call_fake(scenario.services[order.service], order.request)
    except BaseException as error:
        if isinstance(error, AssertionError) or not isinstance(error, Exception):  # as from pytest.fail()
            return describe_error(error)
        return Ending(
            Exit.MISUSED, f"the fake {order.service} raised an exception:\n{format_traceback(error)}"
        )
    # A web framework turns a failed assertion into this status.
    return describe_error(failed[-1]) if failed and response.status == 500 else response


@contextmanager
def _noting_assertions() -> Iterator[list[AssertionError]]:
    """Collect the assertions that fail in the user's code, even if they are caught."""
    failed: list[AssertionError] = []

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if event == "exception" and isinstance(argument[1], AssertionError):
            failed.append(argument[1])
        frame.f_trace_lines = False
        return trace if source_lines.is_user_code(frame.f_code.co_filename) else None

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        yield failed
    finally:
        sys.settrace(previous)


class _WatchedRun(Run):
    """Notes whether it is used. A process runs one check only."""

    __slots__ = ()
    was_read = False

    def __getattribute__(self, name: str) -> Any:
        _WatchedRun.was_read = True
        return super().__getattribute__(name)

    def __reduce_ex__(self, protocol: Any) -> Any:
        return Run, (self.results, self.errors, self.records, self.crashed)


def _run_check(check: Check, order: RunCheck | None) -> Ending:
    arguments = []
    if order is not None:
        arguments.append(
            _WatchedRun(
                {name: unpack(value) for name, value in order.results},
                {name: unpack(value) for name, value in order.errors},
                [unpack(value) for value in order.records],
                order.crashed,
            )
        )
    _WatchedRun.was_read = False
    ending = run_to_end(lambda: check(*arguments), describe=_describe_answer)
    return evolve(ending, is_blind=not _WatchedRun.was_read and not _is_empty(check))


def _describe_answer(answer: Any) -> Ending:
    if inspect.isgenerator(answer) or inspect.isasyncgen(answer):
        raise UsageError(
            "the check returned a generator, so its code never ran. Use assert instead of yield."
        )
    if isinstance(answer, Iterator) and type(answer).__module__ in ("builtins", "itertools"):
        raise UsageError(
            f"the check returned an iterator ({type(answer).__name__}), which is true whatever it would yield. "
            f"Pass it to all(), or use assert."
        )
    if inspect.isroutine(answer):
        raise UsageError(f"the check returned the function {answer.__name__}, which counts as true. Call it.")
    if isinstance(answer, BaseException):
        raise UsageError(f"the check returned {answer!r}, which counts as true. Raise it instead.")
    return describe_result(answer, Exit.RETURNED if answer is None or answer else Exit.REJECTED)


def _is_empty(check: Check) -> bool:
    """Return whether a check refers to nothing at all, like ``lambda: None``."""
    function = getattr(check, "__func__", check)
    return inspect.isfunction(function) and not (
        names_in(function.__code__) or closure_of(function) or defaults_of(function)
    )
