"""Makes ``flock`` and ``lockf`` steps. An actor asks before it takes a lock, and waits in the proxy until it is free.

The kernel still holds the locks. It releases them without notice, as when a file is closed, so all later steps of an
actor that has asked for one conflict with those of the others that have.
"""

import fcntl
import os
import re
import socket
import sys
import traceback
from collections.abc import Callable, Collection
from contextlib import suppress
from fnmatch import fnmatch
from typing import Any

from attrs import frozen

from . import procfs
from .actors import messages
from .actors.private_files import original_path
from .actors.safe_memory import is_harmless_module
from .errors import UnsupportedError
from .search.footprint import Access, Mode

FILE_LOCKS = Access("file locks", "", Mode.EXCLUSIVE)
_UNNAMED = re.compile(r"/#\d+ \(deleted\)$")
"""How /proc shows a file from ``O_TMPFILE``, which no other actor can open."""


@frozen
class LockRequest:
    """A lock that an actor is about to take."""

    path: str
    mode: int
    """``LOCK_SH`` or ``LOCK_EX``."""
    region: tuple[int, int] | None
    """For ``lockf``, the length and the start."""
    waits: bool

    def inode(self) -> int | None:
        """Return the number of the file that the path leads to now, if any."""
        try:
            return os.stat(self.path).st_ino
        except OSError:
            return None

    def is_free(self) -> bool:
        """Return whether a process that holds no lock would get this one now."""
        needs_writing = self.region is not None and self.mode == fcntl.LOCK_EX
        try:
            descriptor = os.open(self.path, (os.O_WRONLY if needs_writing else os.O_RDONLY) | os.O_NONBLOCK)
        except OSError:  # an actor has removed it, which is refused at the end of the schedule
            return True
        try:
            if self.region is None:
                fcntl.flock(descriptor, self.mode | fcntl.LOCK_NB)
            else:
                fcntl.lockf(descriptor, self.mode | fcntl.LOCK_NB, *self.region)
        except BlockingIOError, PermissionError:
            return False
        finally:
            os.close(descriptor)
        return True


class LockAnnouncer:
    """The actor's side. Create it before the fork; locks on ``ignored`` files, folders and patterns are no steps."""

    def __init__(self, ignored: Collection[str]) -> None:
        self._ignored = list(map(os.path.abspath, ignored))
        self._inherited = {int(name): _path_of(int(name)) for name in os.listdir("/proc/self/fd")}

    def await_turn(self, address: bytes, descriptor: int, operation: int, *region: Any) -> None:
        """Return when the scheduler at ``address`` allows a lock. The rest are the arguments of an audit event."""
        path = _path_of(descriptor)
        if not path or operation & fcntl.LOCK_UN or self._is_exempt(path):
            return
        if not region and self._inherited.get(descriptor) == path:
            raise UnsupportedError(
                f"an actor locks {path} through a file that was opened before verify(). All actors share that, so "
                f"the lock would exclude none of them. Open the file in the actor."
            )
        is_holder = b"\nlock:" in procfs.read(f"/proc/self/fdinfo/{descriptor}")
        waits = not operation & fcntl.LOCK_NB and not is_holder
        span = (region[0] or 0, region[1] or 0) if region else None
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(None)
            connection.connect(address)
            connection.sendall(messages.encode(LockRequest(path, operation & ~fcntl.LOCK_NB, span, waits)))
            connection.recv(1)

    def _is_exempt(self, path: str) -> bool:
        if _UNNAMED.search(path):
            return True
        path = original_path(path)
        if any(fnmatch(path, ignored) or path.startswith(ignored + os.sep) for ignored in self._ignored):
            return True
        frames = traceback.walk_stack(sys._getframe())
        return any(is_harmless_module(str(frame.f_globals.get("__name__"))) for frame, _ in frames)


def watch_inherited_filelocks(refuse: Callable[[str], None]) -> None:
    """Call ``refuse`` when ``filelock`` rejects a lock from before this fork. The application may catch its error."""
    base: Any = getattr(sys.modules.get("filelock"), "BaseFileLock", None)
    if (check := getattr(base, "_raise_if_inherited", None)) is None:  # older versions allow such a lock
        return
    pid = os.getpid()

    def check_or_refuse(lock: Any) -> None:
        try:
            check(lock)
        except RuntimeError:
            if os.getpid() == pid:  # in the actor's own forks, the error is the application's
                refuse(
                    f"uses a {type(lock).__name__} on {lock.lock_file} that was made on import or before verify(). "
                    f"everyway runs it in a fork of the test, and filelock rejects a lock from before a fork. Make "
                    f"the lock where it is used, or replace it inside the actor."
                )
            raise

    base._raise_if_inherited = check_or_refuse


def _path_of(descriptor: int) -> str:
    with suppress(OSError):
        return os.readlink(f"/proc/self/fd/{descriptor}")
    return ""
