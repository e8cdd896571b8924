"""Finishes the work that an actor leaves when it returns: tasks, threads, child processes and exit handlers.

A script's interpreter would drop some of it, but a server would go on. So the tasks and daemon threads that the user's
code has started get some time to end. Whatever remains is named, unless it belongs to a driver or a pool.
"""

from __future__ import annotations

import asyncio
import atexit
import inspect
import os
import sys
import threading
import time
import traceback
import weakref
from collections.abc import Awaitable, Callable
from contextlib import suppress
from types import CodeType, FrameType
from typing import Any

from ..differences import Difference, Differences
from .safe_memory import is_harmless_module
from .source_lines import is_driver_or_runtime, is_user_code, short_path, user_line

_STARTERS = ("asyncio", "threading", "multiprocessing")
"""The packages that start tasks and threads on behalf of their callers."""


def take_inherited_exit_handlers() -> list[str]:
    """Remove the test's exit handlers from a fork, where they would remove its files. Return those of the user's."""
    handlers: list[Any] = []

    class Collector:
        """``atexit`` cannot list its handlers, but it compares each with the one that is to be unregistered."""

        __hash__ = object.__hash__

        def __eq__(self, handler: object) -> bool:
            handlers.append(handler)
            return False

    atexit.unregister(Collector())  # type: ignore[arg-type]
    atexit._clear()
    finalizers: Any = weakref.finalize
    for finalizer in list(finalizers._registry):
        finalizer.atexit = False
    finalizers._registered_with_atexit = False
    codes = [getattr(getattr(handler, "func", handler), "__code__", None) for handler in handlers]
    return [
        f"{code.co_name} ({short_path(code.co_filename)}:{code.co_firstlineno})"
        for code in codes
        if isinstance(code, CodeType) and is_user_code(code.co_filename)
        if os.path.basename(code.co_filename) != "conftest.py"
    ]


class BackgroundWork:
    """The work of one actor, from now on.

    Args:
        actor: its name.
        patience: how many seconds of virtual time its tasks get, and then its daemon threads.
        differences: receives what remains.
    """

    def __init__(self, actor: str, patience: float, differences: Differences) -> None:
        self._actor, self._patience, self._differences = actor, patience, differences
        self._origins: weakref.WeakKeyDictionary[Any, str] = weakref.WeakKeyDictionary()
        """The user's line that has started a task or thread."""
        self._inherited = set(threading.enumerate())
        self._watch_starts()

    def _watch_starts(self) -> None:
        create_task, start_thread = asyncio.BaseEventLoop.create_task, threading.Thread.start

        def create(loop: asyncio.BaseEventLoop, *arguments: Any, **options: Any) -> Any:
            task = create_task(loop, *arguments, **options)
            self._origins[task] = _find_starter(sys._getframe(1))
            return task

        def start(thread: threading.Thread) -> None:
            self._origins[thread] = _find_starter(sys._getframe(1))
            start_thread(thread)

        asyncio.BaseEventLoop.create_task = create  # type: ignore[method-assign, assignment]
        threading.Thread.start = start  # type: ignore[method-assign, assignment]

    def wrap(self, actor: Callable[[], Any], declared: tuple[type[BaseException], ...]) -> Callable[[], Any]:
        """Return an actor that also awaits its remaining tasks, unless it raises an error that is not ``declared``."""

        def run() -> Any:
            result = actor()
            return self._await_with_tasks(result, declared) if inspect.isawaitable(result) else result

        return run

    async def _await_with_tasks(
        self, awaitable: Awaitable[Any], declared: tuple[type[BaseException], ...]
    ) -> Any:
        try:
            result = await awaitable
        except declared:
            await self._finish_tasks()
            raise
        await self._finish_tasks()
        return result

    async def _finish_tasks(self) -> None:
        def remaining() -> set[asyncio.Task[Any]]:
            return asyncio.all_tasks() - {asyncio.current_task()}

        end = time.monotonic() + self._patience
        while (own := set(filter(self._origin_of_task, remaining()))) and time.monotonic() < end:
            await asyncio.wait(own, timeout=end - time.monotonic())
        for task in remaining():
            self._name_task(task)

    def _origin_of_task(self, task: asyncio.Task[Any]) -> str:
        frame = getattr(task.get_coro(), "cr_frame", None)
        return self._origins.get(task) or (user_line(frame) if frame else "")

    def _name_task(self, task: asyncio.Task[Any]) -> None:
        frame = getattr(task.get_coro(), "cr_frame", None)
        if origin := self._origin_of_task(task):
            self._name(f"the task from {origin}")
        elif frame is not None and _may_matter(frame) and not task.cancelling():
            self._name(f"a task of {short_path(frame.f_code.co_filename)}")

    def finish(self, fail: Callable[[BaseException], None]) -> None:
        """Do what the interpreter does at its exit, and then wait for the daemon threads."""
        threading._shutdown()  # type: ignore[attr-defined]
        if multiprocessing := sys.modules.get("multiprocessing.process"):
            for child in multiprocessing.active_children():
                if not child.daemon and child._parent_pid == os.getpid():
                    child.join()
        _run_exit_handlers(fail)
        end = time.monotonic() + self._patience
        while (own := list(filter(self._origins.get, self._threads()))) and time.monotonic() < end:
            own[0].join(end - time.monotonic())
        self._name_threads()
        for work in list(self._origins):  # on a loop in another thread
            if isinstance(work, asyncio.Task) and not work.done() and work.get_loop().is_running():
                self._name_task(work)
        if _has_running_child():
            self._name("a child process")

    def _threads(self) -> list[threading.Thread]:
        return [thread for thread in threading.enumerate() if thread not in self._inherited]

    def _name_threads(self) -> None:
        innermost = sys._current_frames()
        for thread in self._threads():
            frame = innermost.get(thread.ident or 0)
            if origin := self._origins.get(thread):
                self._name(f"the daemon thread from {origin}")
            elif frame and any(_may_matter(caller) for caller, _ in traceback.walk_stack(frame)):
                self._name(f"the daemon thread '{thread.name}'")

    def _name(self, work: str) -> None:
        self._differences.note(
            Difference.UNFINISHED_WORK,
            f"{work} was still running when {self._actor} ended, so the rest of its work was dropped. Wait for it or "
            f"stop it in the actor, or list the actor in forever=",
        )


def _find_starter(frame: FrameType) -> str:
    for caller, _ in traceback.walk_stack(frame):
        module = str(caller.f_globals.get("__name__"))
        if (
            module == "asyncio.events" or module.partition(".")[0] not in _STARTERS
        ):  # the first runs a callback
            return user_line(caller)
    return ""


def _may_matter(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return not is_driver_or_runtime(frame) and not is_harmless_module(module)


def _run_exit_handlers(fail: Callable[[BaseException], None]) -> None:
    previous = sys.unraisablehook

    def report(unraisable: Any) -> None:
        if "atexit callback" in (unraisable.err_msg or ""):
            fail(unraisable.exc_value)
        else:
            previous(unraisable)

    sys.unraisablehook = report
    atexit._run_exitfuncs()
    sys.unraisablehook = previous


def _has_running_child() -> bool:
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
        return True
    return False
