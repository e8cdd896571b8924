"""Finds the source line that is responsible for what a child is doing, and its stack."""

import inspect
import itertools
import os
import re
import sys
import threading
import traceback
from collections.abc import Iterable, Iterator
from contextvars import ContextVar
from functools import cache
from types import FrameType
from typing import Any

from attrs import evolve

from everyway.inspection.ownership import Owner, owner_of_file

from ..events import CallSite

_project = os.getcwd()
_CLIENTS = re.compile(
    r"(psycopg\w*|asyncpg|pg8000|aiopg|redis|valkey|sqlalchemy|sqlmodel|django/(db|utils)|peewee|tortoise|requests"
    r"|urllib3|httpx|httpcore|aiohttp|anyio|asgiref|async_timeout)\b"
)
"""Drivers, ORMs and what they run on. Their lines say nothing about why a request was sent."""
_latest_site: ContextVar[CallSite | None] = ContextVar("latest_site", default=None)
"""A task or thread that a driver starts has only the driver's frames, but it inherits this variable."""


def project_folder() -> str:
    """Return the folder from which the paths of the user's files are given; by default the working directory."""
    return _project


def set_project_folder(folder: os.PathLike[str]) -> None:
    """Change the ``project_folder``."""
    global _project
    _project = os.fspath(folder)
    short_path.cache_clear()


@cache
def is_user_code(path: str) -> bool:
    """Return whether a file belongs neither to Python nor to an installed package."""
    return not path.startswith("<") and owner_of_file(path) is Owner.USER


@cache
def short_path(path: str) -> str:
    """Return a file's path from the project's folder, or else from the folder that its package is in."""
    roots = [_project] if is_user_code(path) and os.sep != _project else []
    for root in [*roots, *sorted(map(str, filter(None, sys.path)), key=len, reverse=True)]:
        if path.startswith(prefix := os.path.join(root, "")):
            return path.removeprefix(prefix)
    return os.path.basename(path)


def _place(frame: FrameType, line: int) -> str:
    return f"{short_path(frame.f_code.co_filename)}:{line}"


def innermost_user_line(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Return the first frame of the user's code as ``shop/orders.py:12``, or ""."""
    return next((_place(*one) for one in frames if is_user_code(one[0].f_code.co_filename)), "")


def user_line(frame: FrameType) -> str:
    """Return a frame's place as ``shop/orders.py:12`` if it runs the user's code, and otherwise ""."""
    return innermost_user_line([(frame, frame.f_lineno)])


def user_frames() -> list[FrameType]:
    """Return the frames of the user's code in this thread or task, the innermost first."""
    frames = itertools.takewhile(_is_inside_task, _walk_stack())
    return [frame for frame, _ in frames if is_user_code(frame.f_code.co_filename)]


def is_driver_or_runtime(frame: FrameType) -> bool:
    """Return whether a frame belongs to Python, to everyway, or to a client of the servers."""
    return not _is_application(frame) or _is_client(frame)


def current_call_site() -> CallSite:
    """Return the code that is running in this thread or task."""
    frames = [one for one in itertools.takewhile(_is_inside_task, _walk_stack()) if _is_application(one[0])]
    callers = [one for one in frames if not _is_client(one[0])]
    stack = tuple(
        f"{_place(frame, number)} in {frame.f_code.co_name}"
        for is_client, group in itertools.groupby(reversed(frames), lambda one: _is_client(one[0]))
        for frame, number in itertools.islice(group, 1 if is_client else None)
    )
    if callers:
        innermost = _place(*callers[0])
        line = innermost_user_line(callers) or innermost
        return CallSite(line, innermost if innermost != line else "", stack)
    if inherited := _latest_site.get():
        return evolve(inherited, stack=(*(inherited.stack or [inherited.line]), *stack))
    return CallSite(_place(*frames[-1]) if frames else "", stack=stack)


def _is_application(frame: FrameType) -> bool:
    path = frame.f_code.co_filename
    return not path.startswith("<") and owner_of_file(path) is not Owner.RUNTIME


def _is_client(frame: FrameType) -> bool:
    path = frame.f_code.co_filename
    return not is_user_code(path) and _CLIENTS.match(short_path(path)) is not None


def _walk_stack() -> Iterator[tuple[FrameType, int]]:
    """Yield the frames from the innermost outwards, through the greenlets in which SQLAlchemy runs async code."""
    yield from traceback.walk_stack(sys._getframe())
    greenlet = sys.modules["greenlet"].getcurrent() if "greenlet" in sys.modules else None
    while greenlet is not None and (greenlet := greenlet.parent) is not None:
        if greenlet.gr_frame is not None:
            yield from traceback.walk_stack(greenlet.gr_frame)


def _is_inside_task(entry: tuple[FrameType, int]) -> bool:
    """Return false from where the stack is the event loop's, or the test's as it was at the fork.

    The same holds for a thread that runs calls for Django's async code while it waits for that code.
    """
    boundaries = ("asyncio.events", "asgiref.current_thread_executor", f"{__package__}.zygote")
    return entry[0].f_globals.get("__name__") not in boundaries


def start_tracing() -> None:
    """Note from now on each line that runs in the user's code, or in a coroutine of a library that is no client."""

    def trace_function(frame: FrameType, event: str, argument: Any) -> Any:
        if event == "line":
            _latest_site.set(CallSite(_place(frame, frame.f_lineno)))
        return trace_function

    def trace_coroutine(frame: FrameType, event: str, argument: Any) -> Any:
        if event == "line":
            _latest_site.set(current_call_site())
        return trace_coroutine

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if frame.f_code.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR):
            return trace_coroutine if _is_application(frame) and not _is_client(frame) else None
        return trace_function if is_user_code(frame.f_code.co_filename) else None

    threading.settrace(trace)
    sys.settrace(trace)
