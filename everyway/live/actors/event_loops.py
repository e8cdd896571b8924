"""Resumes in an actor the asyncio loops that run in other threads of the test, since a fork has only one thread.

An entered Starlette ``TestClient`` has such a loop, with the pools and tasks that the application's lifespan created.
"""

import asyncio
import selectors
import sys
import threading
import traceback
from collections.abc import Iterator
from contextlib import suppress
from typing import Any


class BackgroundLoop:
    """A loop of another thread. In a fork, it gets a new thread when it is first given work."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop: Any = loop
        self._tasks = asyncio.all_tasks(loop)  # the frames that refer to them do not survive the fork
        self._lock = threading.Lock()

    def resume_on_demand(self) -> None:
        """Call this after the fork."""
        self._loop.call_soon_threadsafe = self._resume_and_call
        portal = getattr(sys.modules.get("anyio.from_thread"), "BlockingPortal", None)
        for task in self._tasks:
            for value in _local_values(task.get_coro()):
                if portal in type(value).__mro__:
                    # anyio refuses calls from its former thread, whose id a thread of the actor may get.
                    value._event_loop_thread_id = -1

    def _resume_and_call(self, *arguments: Any, **options: Any) -> Any:
        with self._lock:
            if "call_soon_threadsafe" in vars(self._loop):
                self._resume()
                del self._loop.call_soon_threadsafe
        return self._loop.call_soon_threadsafe(*arguments, **options)

    def _resume(self) -> None:
        loop = self._loop
        # The kernel shares the old selector with the test, so it must not be changed.
        inherited, loop._selector = loop._selector, selectors.DefaultSelector()
        for key in inherited.get_map().values():
            if key.fd != loop._ssock.fileno():
                loop._selector.register(key.fd, key.events, key.data)
        loop._ssock.close()
        loop._csock.close()
        loop._make_self_pipe()
        loop._thread_id = loop._default_executor = None
        threading.Thread(target=self._run, name="resumed event loop", daemon=True).start()

    def _run(self) -> None:
        self._loop._ready.appendleft(asyncio.Handle(self._forget_anyio_threads, (), self._loop))
        self._loop.run_forever()

    def _forget_anyio_threads(self) -> None:
        """Empty anyio's pool of worker threads, which have not survived either."""
        if sniffio := sys.modules.get(
            "sniffio"
        ):  # anyio asks it, and it recognises asyncio only inside a task
            sniffio.current_async_library_cvar.set("asyncio")  # in the context of this callback alone
        for pool in ("_threadpool_idle_workers", "_threadpool_workers"):
            with suppress(AttributeError, LookupError):
                getattr(sys.modules["anyio._backends._asyncio"], pool).get().clear()


def _local_values(coroutine: object) -> Iterator[Any]:
    """Yield the local variables of a suspended coroutine, and of those that it awaits."""
    while frame := getattr(coroutine, "cr_frame", None):
        yield from frame.f_locals.values()
        coroutine = getattr(coroutine, "cr_await", None)


def find_background_loops() -> list[BackgroundLoop]:
    """Return the loops that other threads are running. Call this before the fork."""
    loops = [
        frame.f_locals["self"]
        for thread, innermost in sys._current_frames().items()
        if thread != threading.get_ident()
        for frame, _ in traceback.walk_stack(innermost)
        if frame.f_code is asyncio.BaseEventLoop.run_forever.__code__
    ]
    return [BackgroundLoop(loop) for loop in loops if isinstance(loop, asyncio.SelectorEventLoop)]
