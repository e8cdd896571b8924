"""The locks, semaphores and events of ``multiprocessing`` that actors inherit from the test.

All schedules share them with the test's process. An actor may be killed at any request, so a lock that it holds there
would stay locked, and the actors of later schedules would wait forever. A signal, such as ``Event.set()``, would reach
all later schedules.
"""

import gc
import sys
from typing import Any


class InheritedSemaphores:
    """Create it in the fork server."""

    def __init__(self) -> None:
        self._counts: dict[Any, int] = {}
        """For each semaphore, how much more often this process has acquired it than released it."""
        self._flags: set[Any] = set()
        """The semaphores that store whether an event is set."""
        if not (module := sys.modules.get("multiprocessing.synchronize")):
            return
        kinds = (module.SemLock, module.Condition, module.Event)
        queues: set[Any] = set()  # the semaphores with which conditions count and wake their waiters
        for value in [value for value in gc.get_objects() if issubclass(type(value), kinds)]:
            if isinstance(value, module.Event):
                self._flags.add(value._flag._semlock)
            elif isinstance(value, module.Condition):
                queues |= {value._sleeping_count._semlock, value._woken_count._semlock}
                queues.add(value._wait_semaphore._semlock)
            elif not value._semlock._is_mine():
                self._counts[value._semlock] = value._semlock._count()
        self._counts = {
            semaphore: count for semaphore, count in self._counts.items() if semaphore not in queues
        }

    def __bool__(self) -> bool:
        return bool(self._counts)

    def has_signalled(self) -> bool:
        """Return whether this process has changed an event, or released a semaphore that it had not acquired."""
        return any(
            semaphore._count() != count if semaphore in self._flags else semaphore._count() < count
            for semaphore, count in self._counts.items()
        )

    def release_blocking(self) -> bool:
        """Release those with which this thread would block another process, and return whether there were any."""
        locks = self._counts.keys() - self._flags
        held = [semaphore for semaphore in locks if semaphore._is_mine() and semaphore._is_zero()]
        for semaphore in held:
            for _ in range(semaphore._count()):
                semaphore.release()
        return bool(held)
