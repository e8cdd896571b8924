"""The other threads of the test's process, which do not exist in a fork.

Work that an actor hands to one must not be lost. Executors get new threads, as do event loops (``event_loops.py``) and
psycopg's pools. For every other thread, signalling something that it may wait for is an error, and so is changing
memory that its code reads (``shared_memory.py``).
"""

import asyncio
import functools
import gc
import queue
import sys
import threading
import traceback
from collections.abc import Callable, Collection, Iterator
from fnmatch import fnmatchcase
from types import FrameType, ModuleType, SimpleNamespace
from typing import Any

from attrs import frozen

from everyway.inspection.attributes import attributes_of
from everyway.inspection.classes import with_subclasses
from everyway.inspection.ownership import Owner, owner_of

from .safe_memory import is_client_class, is_harmless_module

MAX_DEPTH = 3
"""How many attributes may lie between a thread's variable and a condition, as in ``self.outbox.jobs.not_empty``."""


@frozen
class MissingThread:
    """A thread that is not replaced in a fork."""

    name: str
    tid: int | None
    signals: list[Any]
    """The conditions and simple queues that it may wait for. Queues, events and semaphores consist of conditions."""
    function: Callable[[], Any] | None
    """What it runs, if that is the user's code."""

    def watch(self, on_signal: Callable[[], None]) -> None:
        """In a fork, have ``on_signal`` called when the thread would have been woken."""
        for signal in self.signals:
            if isinstance(signal, threading.Condition):
                vars(signal)["_waiters"].appendleft(SimpleNamespace(release=on_signal))
            elif signal.empty():
                threading.Thread(target=_await_item, args=(signal, on_signal), daemon=True).start()


def _await_item(items: queue.SimpleQueue[Any], on_item: Callable[[], None]) -> None:
    items.get()
    on_item()


def find_missing_threads(ignored: Collection[str]) -> list[MissingThread]:
    """Return the threads whose names match none of the ``ignored`` patterns. Call this before the fork."""
    threads: dict[int | None, Any] = {one.ident: one for one in threading.enumerate()}
    found = []
    for ident, innermost in sys._current_frames().items():
        name = threads[ident].name if ident in threads else str(ident)
        if ident == threading.get_ident() or any(fnmatchcase(name, one) for one in ignored):
            continue
        frames = [frame for frame, _ in traceback.walk_stack(innermost)]
        if not any(map(_needs_no_watching, frames)):
            signals = {id(one): one for frame in frames for one in _signals_in(frame)}
            thread = threads.get(ident)
            tid = getattr(thread, "native_id", None)
            found.append(MissingThread(name, tid, list(signals.values()), _user_function(thread)))
    return found


def _needs_no_watching(frame: FrameType) -> bool:
    """Return whether a frame shows that its thread will be replaced in a fork, or only writes logs."""
    if frame.f_code is asyncio.BaseEventLoop.run_forever.__code__:
        return True
    if str(frame.f_globals.get("__name__")).startswith("psycopg_pool."):
        return frame.f_code.co_name in ("worker", "run")
    is_target = frame.f_back is not None and frame.f_back.f_code is threading.Thread.run.__code__
    return is_target and is_harmless_module(str(frame.f_globals.get("__name__")))


def _signals_in(frame: FrameType) -> Iterator[Any]:
    if frame.f_globals.get("__name__") == "concurrent.futures.thread":
        return
    values = list(frame.f_locals.values())
    values += [frame.f_globals[name] for name in frame.f_code.co_names if name in frame.f_globals]
    for _ in range(MAX_DEPTH + 1):
        yield from (one for one in values if issubclass(type(one), (threading.Condition, queue.SimpleQueue)))
        holders = {
            id(one): one
            for one in values
            if not issubclass(type(one), (type, ModuleType)) and not is_client_class(type(one))
        }
        values = [held for one in holders.values() for _, held in attributes_of(one)]


def _user_function(thread: Any) -> Callable[[], Any] | None:
    target: Any = getattr(thread, "_target", None) or getattr(thread, "run", None)
    namespace = getattr(target, "__globals__", None)
    if namespace is None or owner_of(namespace) is not Owner.USER:
        return None
    return functools.partial(target, *getattr(thread, "_args", ()), **getattr(thread, "_kwargs", {}))


def reset_executors() -> None:
    """Let each ``ThreadPoolExecutor`` start new threads, as if it had not been used. Call this after the fork."""
    if (module := sys.modules.get("concurrent.futures.thread")) is None:
        return
    for one in gc.get_referrers(*with_subclasses(module.ThreadPoolExecutor)):
        if issubclass(type(one), module.ThreadPoolExecutor) and hasattr(one, "_threads"):
            one._threads, one._work_queue = set(), queue.SimpleQueue()
            one._idle_semaphore, one._shutdown_lock = threading.Semaphore(0), threading.Lock()
