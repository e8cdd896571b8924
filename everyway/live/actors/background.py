"""Finishes the work that an actor leaves when it returns: tasks, threads, child processes and exit handlers.

A script's interpreter would drop some of it, but a server would go on. So the tasks and daemon threads that the user's
code has started get some time to end. Whatever remains is named, unless it belongs to a driver or a pool.

A thread from ``_thread`` or from C that still runs is dropped without a notice.
"""

import asyncio
import atexit
import inspect
import logging
import os
import queue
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
        self._timers: list[tuple[asyncio.TimerHandle, str]] = []
        """The callbacks that the user's code has passed to ``call_later``, with its line."""
        self._outlives_script = False
        self._inherited = set(threading.enumerate())
        self._log_handlers: list[Any] = vars(logging)["_handlerList"]
        self._inherited_log_handlers = list(self._log_handlers)
        self._watch_starts()

    def _watch_starts(self) -> None:
        create_task, start_thread = asyncio.BaseEventLoop.create_task, threading.Thread.start
        runners: Any = asyncio.runners
        call_later, cancel_tasks = asyncio.BaseEventLoop.call_later, runners._cancel_all_tasks

        def create(loop: asyncio.BaseEventLoop, *arguments: Any, **options: Any) -> Any:
            task = create_task(loop, *arguments, **options)
            self._origins[task] = _find_starter(sys._getframe(1))
            return task

        def start(thread: threading.Thread) -> None:
            self._origins[thread] = _find_starter(sys._getframe(1))
            start_thread(thread)

        def call(loop: asyncio.BaseEventLoop, *arguments: Any, **options: Any) -> asyncio.TimerHandle:
            timer = call_later(loop, *arguments, **options)
            if line := user_line(sys._getframe(1)):
                self._timers.append((timer, line))
            return timer

        def cancel(loop: asyncio.AbstractEventLoop) -> None:
            for task in asyncio.all_tasks(loop):
                self._name_task(task)
            cancel_tasks(loop)

        runners._cancel_all_tasks = cancel  # at the end of each asyncio.run()
        asyncio.BaseEventLoop.call_later = call  # type: ignore[method-assign, assignment]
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
        end = time.monotonic() + self._patience
        while (now := time.monotonic()) < end:
            tasks = set(filter(self._origin_of_task, asyncio.all_tasks() - {asyncio.current_task()}))
            deadlines = [timer.when() for timer, _ in self._pending_timers() if now < timer.when() <= end]
            if tasks:
                await asyncio.wait(tasks, timeout=end - now)
            elif deadlines:
                await asyncio.sleep(min(deadlines) - now)
            else:
                return

    def _pending_timers(self) -> list[tuple[asyncio.TimerHandle, str]]:
        # A loop that is closed leaves its timers marked as scheduled.
        return [(timer, line) for timer, line in self._timers if timer._scheduled and not timer.cancelled()]  # type: ignore[attr-defined]

    def _origin_of_task(self, task: asyncio.Task[Any]) -> str:
        frame = getattr(task.get_coro(), "cr_frame", None)
        return self._origins.get(task) or (user_line(frame) if frame else "")

    def _name_task(self, task: asyncio.Task[Any]) -> None:
        if task.cancelling():
            return
        frame = getattr(task.get_coro(), "cr_frame", None)
        if origin := self._origin_of_task(task):
            self._name(f"the task from {origin}")
        elif frame is not None and _may_matter(frame):
            self._name(f"a task of {short_path(frame.f_code.co_filename)}")

    def finish(self, fail: Callable[[BaseException], None]) -> None:
        """Wait for the daemon threads, and do what the interpreter does at its exit."""
        end = time.monotonic() + self._patience
        # Executors stop working at the exit, so these come first, unless an exit handler may be what stops them.
        if not (has_handlers := atexit._ncallbacks() > 0):
            self._join_daemons(end)
        threading._shutdown()  # type: ignore[attr-defined]
        if multiprocessing := sys.modules.get("multiprocessing.process"):
            for child in multiprocessing.active_children():
                if not child.daemon and child._parent_pid == os.getpid():
                    child.join()
        _run_exit_handlers(fail)
        # This is an exit handler from the import. It flushes handlers that buffer their records.
        logging.shutdown([entry for entry in self._log_handlers if entry not in self._inherited_log_handlers])
        self._join_daemons(time.monotonic() + self._patience if has_handlers else end)
        self._name_threads()
        for _, line in self._pending_timers():
            self._name(f"the timer from {line}")
        for reference in self._origins.keyrefs():  # on a loop in another thread
            work = reference()
            if isinstance(work, asyncio.Task) and not work.done() and work.get_loop().is_running():
                self._name_task(work)
        if _has_running_child():
            self._name("a child process")

    def _join_daemons(self, end: float) -> None:
        while time.monotonic() < end:
            own = [thread for thread in self._threads() if thread.daemon and self._origins.get(thread)]
            if not own:
                return
            self._outlives_script = True
            own[0].join(end - time.monotonic())
            self._outlives_script = False

    def note_request(self) -> None:
        """Name a request of a daemon thread that would have been killed by now if the actor were a script."""
        thread = threading.current_thread()
        if self._outlives_script and thread.daemon and (origin := self._origins.get(thread)):
            self._differences.note(
                Difference.LATE_DAEMON,
                f"the daemon thread from {origin} sends a request after {self._actor} has returned. It was allowed to "
                f"finish, as in a server, but a process that exits would lose this work. In that case, join it",
            )

    def _threads(self) -> list[threading.Thread]:
        return [thread for thread in threading.enumerate() if thread not in self._inherited]

    def _name_threads(self) -> None:
        innermost = sys._current_frames()
        for thread in self._threads():
            frame = innermost.get(thread.ident or 0)
            if frame and _waits_on_empty_queue(frame):
                continue
            if origin := self._origins.get(thread):
                self._name(f"the daemon thread from {origin}")
            elif frame and any(_may_matter(caller) for caller, _ in traceback.walk_stack(frame)):
                self._name(f"the daemon thread '{thread.name}'")

    def _name(self, work: str) -> None:
        self._differences.note(
            Difference.UNFINISHED_WORK,
            f"{work} was still running when {self._actor} ended, so the rest of its work was dropped. Wait for it or "
            f"stop it in the actor, raise run_for= (now {self._patience:g} s), or list the actor in forever=",
        )


def _find_starter(frame: FrameType) -> str:
    for caller, _ in traceback.walk_stack(frame):
        module = str(caller.f_globals.get("__name__"))
        if (
            module == "asyncio.events" or module.partition(".")[0] not in _STARTERS
        ):  # the first runs a callback
            return user_line(caller)
    return ""


def _waits_on_empty_queue(innermost: FrameType) -> bool:
    """Return whether a thread has no work left. After a timeout it might have some, such as flushing a batch."""
    caller = innermost.f_back
    if caller is None or caller.f_code is not queue.Queue.get.__code__:
        return False
    is_waiting = innermost.f_code is threading.Condition.wait.__code__
    return is_waiting and caller.f_locals["timeout"] is None and caller.f_locals["self"].empty()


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
