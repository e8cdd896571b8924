"""The locks and semaphores of ``multiprocessing`` that actors inherit from the test.

All schedules share them with the test's process. An actor may be killed at any request, so a lock that it holds there
would stay locked, and the actors of later schedules would wait forever.
"""

from __future__ import annotations

import gc
import sys


class InheritedSemaphores:
    """Create it in the fork server."""

    def __init__(self) -> None:
        self._semaphores = []
        if module := sys.modules.get("multiprocessing.synchronize"):
            locks = [value for value in gc.get_objects() if issubclass(type(value), module.SemLock)]
            self._semaphores = [lock._semlock for lock in locks if not lock._semlock._is_mine()]

    def __bool__(self) -> bool:
        return bool(self._semaphores)

    def release_blocking(self) -> bool:
        """Release those with which this thread would block another process, and return whether there were any."""
        held = [semaphore for semaphore in self._semaphores if semaphore._is_mine() and semaphore._is_zero()]
        for semaphore in held:
            for _ in range(semaphore._count()):
                semaphore.release()
        return bool(held)
