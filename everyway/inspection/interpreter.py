"""Self-tests of what everyway assumes about CPython's frames, bytecode and garbage collector.

The language guarantees little of this, and a release may change it. An analysis would then overlook a write or a call
without failing, and a wrong model could pass. So everyway refuses to run if a self-test fails.

``tests/inspection/test_interpreter_assumptions.py`` lists each module that relies on an assumption. ``frames.py`` has
its own self-test, because its callers can do without it.
"""

import dis
import gc
import importlib
import itertools
import os
import sys
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from functools import lru_cache, partial
from types import BuiltinFunctionType, FrameType, MappingProxyType, coroutine
from typing import Any
lazy import asyncio

from everyway.support.errors import InstallationError

from .attributes import cache_entries
from .references import (
    assigns_nonlocals,
    closure_of,
    except_clauses_in,
    imports_in,
    instructions_of,
    nested_codes,
    numbers_in,
    references_of,
)
lazy from .monitoring import reported_to
lazy from .outer_loop import OuterLoop

_BYTECODE_SAMPLE = """
def sample(item, other):
    global written
    from json import decoder
    written = read, os.sep, 7, -1, 1000
    item.field, item[0] = other.field, item
    for one in {other, item}:
        assert one
    def inner():
        nonlocal decoder
        decoder = None
"""
_MONITORING_SAMPLE = """
def sample():
    try:
        yield [].copy()
        yield
    except KeyError:
        divmod(1, 0)
"""


def _has_call_stack() -> bool:
    def outer(captured: int) -> bool:
        def inner() -> bool:
            caller = sys._getframe(1)
            return caller.f_code is outer.__code__ and caller.f_locals["captured"] is captured

        return partial(inner)()  # a partial has no frame

    importer = vars(importlib)["_bootstrap"]._find_and_load.__code__
    return outer(1) and (importer.co_name, importer.co_varnames[0]) == ("_find_and_load", "name")


def _has_suspended_frames() -> bool:
    @coroutine
    def pause() -> Any:
        yield

    async def inner(argument: str) -> None:
        await pause()
        await pause()

    async def outer() -> None:
        await inner("given")

    running: Any = outer()
    stops = []
    for _ in range(2):
        running.send(None)
        frame = running.cr_await.cr_frame
        stops.append(
            (frame.f_lasti, frame.f_lineno - inner.__code__.co_firstlineno, frame.f_locals["argument"])
        )
    running.close()
    first, second = stops
    return first[0] != second[0] and (first[1:], second[1:]) == ((1, "given"), (2, "given"))


def _has_source_positions() -> bool:
    code = compile("first.field, second", "<sample>", "eval", dont_inherit=True)
    offset = next(one.offset for one in dis.get_instructions(code) if one.argval == "second")
    return list(code.co_positions())[offset // 2] == (1, 1, 13, 19)


def _has_known_bytecode() -> bool:
    namespace: dict[str, Any] = {"read": None, "os": os}
    exec(compile(_BYTECODE_SAMPLE, "<sample>", "exec", dont_inherit=True, optimize=0), namespace)
    function = namespace["sample"]
    code = function.__code__
    references = [(one.name, one.is_written) for one in references_of(function, lambda *_: False)]
    instructions = instructions_of(code)
    owners = [
        load.argval
        for load, use in itertools.pairwise(instructions)
        if load.opname.startswith("LOAD_FAST") and use.opname in ("LOAD_ATTR", "STORE_ATTR")
    ]
    return (
        references == [("read", False), ("sep", False), ("written", True)]
        and owners == ["other", "item"]
        and {"STORE_SUBSCR", "BUILD_SET", "FOR_ITER"} <= {one.opname for one in instructions}
        and dis.opmap["RAISE_VARARGS"] in code.co_code[::2]
        and {7, -1, 1000} <= set(numbers_in(code))
        and "json.decoder" in imports_in(code, None)
        and [one.co_name for one in nested_codes(code)] == ["sample", "inner"]
        and assigns_nonlocals(code)
    )


def _shows_referents() -> bool:
    class Slotted:
        __slots__ = ("value",)
        value: object

    slotted, table, items = Slotted(), {1: 2}, {1, 2}
    slotted.value, source = table, iter(items)
    holders: list[tuple[Any, Any]] = [
        (slotted, table),
        (slotted, Slotted),
        (source, items),
        (table.keys(), table),
        (MappingProxyType(table), table),
        (slice(table), table),
        (itertools.islice(source, 1), source),
        (ContextVar("sample", default=source), source),
    ]
    # Only a tracked object appears in gc.get_objects() and gc.get_referrers().
    return all(map(gc.is_tracked, (slotted, source))) and all(
        any(one is held for one in gc.get_referents(holder)) for holder, held in holders
    )


def _shows_cache_entries() -> bool:
    caches = [lru_cache(size)(lambda key: [key]) for size in (None, 2)]
    for cached in caches:
        cached(1)
    return all(cache_entries(cached) == [1, [1]] for cached in caches)


def _can_leave_task() -> bool:
    async def inner() -> bool:
        return asyncio.current_task() is not None

    async def outer() -> bool:
        before = asyncio.get_running_loop(), asyncio.current_task()
        return (
            _run_beside_current_task(inner) and (asyncio.get_running_loop(), asyncio.current_task()) == before
        )

    return _run_beside_current_task(outer)


def _shows_exception_handlers() -> bool:
    async def sample() -> bool:
        task: Any = asyncio.create_task(asyncio.sleep(0))
        gathered = asyncio.gather(task, return_exceptions=True)
        [(callback, _)] = task._callbacks
        is_awaited = task._asyncio_awaited_by == {asyncio.current_task()}
        await gathered
        return is_awaited and closure_of(callback)["return_exceptions"] is True

    def guarded(function: Callable[[], None]) -> None:
        try:
            function()
        except KeyError, os.error:  # noqa: UP024
            pass
        except:  # noqa: E722
            return

    with ExitStack() as stack:
        stack.enter_context(suppress(KeyError))
        [(_, exit_method)] = vars(stack)["_exit_callbacks"]
    return (
        vars(exit_method.__self__)["_exceptions"] == (KeyError,)
        and [text for _, text in except_clauses_in(guarded.__code__)]
        == ["KeyError, os.error", "BaseException"]
        and _run_beside_current_task(sample)
    )


def _run_beside_current_task(function: Callable[[], Any]) -> bool:
    """Return the result of an ``async`` function without timers, run on a loop that opens no socket."""
    ready: list[Callable[[], object]] = []

    class Loop(asyncio.BaseEventLoop):
        def call_soon(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
            ready.append(partial(callback, *args))

    outer, loop = OuterLoop(), Loop()
    try:
        outer.replace(loop)
        task = loop.create_task(function())
        for callback in ready:
            callback()
        return bool(task.result())
    finally:
        outer.restore()
        loop.close()


def _reports_events() -> bool:
    def sample() -> None:
        with suppress(ZeroDivisionError):
            divmod(1, 0)

    events = set()

    def note(frame: FrameType, event: str, argument: Any) -> Any:
        if frame.f_code is not sample.__code__:
            return None
        frame.f_trace_opcodes = True
        events.add(event)
        if event == "return":
            events.add(dis.opname[frame.f_code.co_code[frame.f_lasti]])
        return note

    trace, profile = sys.gettrace(), sys.getprofile()
    can_profile = profile is None or callable(profile)  # a native profiler could not be restored

    def run() -> None:
        sys.settrace(note)
        if can_profile:
            sys.setprofile(note)
        try:
            sample()
        finally:
            if can_profile:
                sys.setprofile(profile)
            sys.settrace(trace)

    sys.call_tracing(run, ())  # this works at a debugger's prompt too
    has_native_calls = "c_call" in events or not can_profile
    return has_native_calls and {"call", "line", "opcode", "exception", "RETURN_VALUE"} <= events


class _EventLog:
    """A listener of ``monitoring.py`` that records the events of the function ``sample``."""

    def __init__(self) -> None:
        self.events: list[object] = []

    def on_call(self, frame: FrameType) -> None:
        if frame.f_code.co_name == "sample":
            self.events.append("call")

    def on_native_call(self, frame: FrameType, function: BuiltinFunctionType) -> None:
        if frame.f_code.co_name == "sample":
            self.events.append(function.__name__)

    def on_exception(self, frame: FrameType, error: BaseException) -> None:
        if error.__traceback__ is not None and error.__traceback__.tb_frame is frame:
            self.events.append(type(error))


def _monitors_events() -> bool:
    namespace: dict[str, Any] = {"__name__": "sample"}
    exec(_MONITORING_SAMPLE, namespace)
    log, generator = _EventLog(), namespace["sample"]()

    def run() -> None:
        with reported_to(log), suppress(ZeroDivisionError):
            next(generator)
            next(generator)
            generator.throw(KeyError)

    sys.call_tracing(run, ())
    return log.events == ["call", "copy", "call", "call", KeyError, "divmod", ZeroDivisionError]


SelfTests = Mapping[str, Callable[[], bool]]
"""Assumptions, each with a function that returns whether it holds."""

FOR_ALL_CHECKS: SelfTests = {
    "a function can read the frame of its caller": _has_call_stack,
    "a suspended coroutine shows its position and its variables": _has_suspended_frames,
    "code has column numbers (PYTHONNODEBUGRANGES and -X no_debug_ranges remove them)": _has_source_positions,
    "the bytecode for variables, attributes, imports and asserts is that of CPython 3.15": _has_known_bytecode,
    "the garbage collector shows what built-in objects hold": _shows_referents,
    "the garbage collector shows the entries of a functools cache": _shows_cache_entries,
}
FOR_TRACING: SelfTests = {
    "trace and profile functions see each call, instruction and exception": _reports_events,
}
"""Only the parts that trace code run these tests, because a debugger may object to them."""
FOR_MONITORING: SelfTests = {
    "sys.monitoring reports each call and exception of a function that has just started": _monitors_events,
}
"""Only ``everyway.code`` runs this test."""
FOR_ASYNCIO: SelfTests = {
    "asyncio's current task can be left for a task of another loop, and entered again": _can_leave_task,
    "tasks and context managers show what would handle an exception": _shows_exception_handlers,
}
"""Only ``everyway.code`` runs these tests."""


def require(tests: SelfTests) -> None:
    """Raise ``InstallationError`` unless all these assumptions hold."""
    for assumption, test in tests.items():
        with suppress(AttributeError, LookupError, RuntimeError, StopIteration, TypeError, ValueError):
            if test():
                continue
        raise InstallationError(
            f"this Python ({sys.version.split()[0]}) breaks an assumption of everyway: {assumption}.\n"
            f"Use CPython 3.15 with its default options, or a newer release of everyway."
        )
