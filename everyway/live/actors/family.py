"""An actor's process and its descendants: whether they are all idle, and how to kill them."""

import os
import select
import signal
from contextlib import suppress

from .. import procfs


def list_processes() -> set[int]:
    """Return the ids of all processes."""
    return {int(name) for name in os.listdir("/proc") if name.isdigit()}


class Family:
    """The process ``pid`` and its descendants, none of which is among the ``strangers`` that existed before it.

    With None for these, it is known to have no descendants, which saves listing all processes in every step.
    """

    def __init__(self, pid: int, strangers: set[int] | None) -> None:
        self.pid = pid
        self._members, self._known = {pid}, None if strangers is None else strangers | {pid}

    def _update(self) -> None:
        if self._known is None:
            return
        existing = list_processes()
        parents = {pid: procfs.parent(pid) for pid in existing - self._known}
        while children := {pid for pid, parent in parents.items() if parent in self._members} - self._members:
            self._members |= children
        self._members &= existing
        self._known = existing

    def _activity(self) -> dict[tuple[int, int], bytes] | None:
        found = {}
        for pid in self._members:
            for tid in procfs.threads(pid):
                if (activity := procfs.activity(pid, tid)) is None:
                    return None
                found[pid, tid] = activity
        return found

    def idle_threads(self) -> set[tuple[int, int]] | None:
        """Return all threads as (pid, tid) if they were all asleep at one moment, else None. It needs no timeout."""
        if (first := self._activity()) is None:
            return None
        self._update()
        return set(first) if first == self._activity() else None

    @property
    def is_alive(self) -> bool:
        """Whether the actor's own process still exists."""
        return procfs.state(self.pid) not in (b"", b"Z", b"X")

    def kill(self, *, holds_locks: bool) -> None:
        """Kill all processes. Wait for the descendants, which may write files, and for one that may hold locks."""
        self._update()
        for pid in self._members:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        awaited = self._members if holds_locks else self._members - {self.pid}
        while any(procfs.state(pid) not in (b"", b"Z", b"X") for pid in awaited):
            select.select([], [], [], 0.0002)
