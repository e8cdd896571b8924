"""Sets aside the event loop and the task that run a check, as in a notebook or an async test."""

import asyncio
from asyncio import events, tasks
from typing import Any


class OuterLoop:
    """The running loop and its current task, if any.

    CPython keeps one current task for each thread, and starts no task of another loop until that one is left.
    """

    def __init__(self) -> None:
        self._loop: Any = events._get_running_loop()
        self._task = asyncio.current_task() if self._loop else None

    def replace(self, loop: Any) -> None:
        """Leave the task, and make another loop, or None, the running one."""
        if self._task is not None:
            tasks._leave_task(self._loop, self._task)
        events._set_running_loop(loop)

    def restore(self) -> None:
        """Undo ``replace``, even if that was interrupted or never called."""
        events._set_running_loop(self._loop)
        if self._task is not None and asyncio.current_task() is None:
            tasks._enter_task(self._loop, self._task)
