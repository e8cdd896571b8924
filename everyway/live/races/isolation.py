"""Keeps a hunt and the tests apart: their mocks, their descriptors and their processes."""

import builtins
import fcntl
import os
import select
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

MAX_COPIED_BYTES = 1 << 20
_NEEDED = {
    builtins: "open",
    os: "fork getpid kill listdir mkdir remove stat unlink",
    select: "select",
    shutil: "copy copy2 rmtree which",
    socket: "socket socketpair",
    subprocess: "Popen run",
    tempfile: "mkdtemp mkstemp",
    time: "monotonic sleep time",
}
Patches = dict[tuple[Any, str], Any]
_ORIGINALS = {
    (module, name): getattr(module, name) for module, names in _NEEDED.items() for name in names.split()
}
_PROGRAM_EVENTS = ("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn")


def apply_patches(patches: Patches) -> None:
    """Set attributes of modules."""
    for (module, name), value in patches.items():
        setattr(module, name, value)


@contextmanager
def without_mocks() -> Iterator[Patches]:
    """Restore the functions of the standard library that a hunt needs, and yield what the test has put there."""
    patches = {place: value for place, one in _ORIGINALS.items() if (value := getattr(*place)) is not one}
    apply_patches({place: _ORIGINALS[place] for place in patches})
    try:
        yield patches
    finally:
        apply_patches(patches)


def replace_descriptors(kept: int) -> dict[int, int]:
    """In a fork, let go of all that it shares with the test. Returns for each socket's inode that of its stand-in.

    The fork could otherwise move the offset of a file, write to a connection, or keep a pipe from ending.
    """
    inodes = {}
    for descriptor in {*map(int, os.listdir("/proc/self/fd"))} - {kept}:
        with suppress(OSError):
            status, flags = os.fstat(descriptor), fcntl.fcntl(descriptor, fcntl.F_GETFL)
            if stat.S_ISSOCK(status.st_mode):
                stand_in = socket.socket(socket.AF_UNIX).detach()
                inodes[status.st_ino] = os.fstat(stand_in).st_ino
                os.set_blocking(stand_in, not flags & os.O_NONBLOCK)
            elif stat.S_ISREG(status.st_mode) and flags & os.O_ACCMODE != os.O_WRONLY:
                stand_in = _reopen(descriptor, status.st_size, flags)
            elif stat.S_ISDIR(status.st_mode):
                continue
            else:
                stand_in = os.open(os.devnull, os.O_RDWR)
            os.dup2(stand_in, descriptor, os.get_inheritable(descriptor))
            os.close(stand_in)
    return inodes


def _reopen(descriptor: int, size: int, flags: int) -> int:
    if flags & os.O_ACCMODE == os.O_RDONLY:
        copy = os.open(f"/proc/self/fd/{descriptor}", os.O_RDONLY)
    else:
        copy, path = tempfile.mkstemp()
        os.unlink(path)
        os.write(copy, os.pread(descriptor, min(size, MAX_COPIED_BYTES), 0))
    os.lseek(copy, os.lseek(descriptor, 0, os.SEEK_CUR), os.SEEK_SET)
    return copy


class ProgramGuard:
    """Keeps an actor from starting programs. Unlike files and connections, their signals would reach real processes."""

    refusal = ""
    """What the actor has tried."""

    def install(self) -> None:
        """In an actor, refuse them from now on."""
        sys.addaudithook(self._audit)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in _PROGRAM_EVENTS:
            self._refuse(f"it starts the program {os.fsdecode(arguments[0])}")
        elif event in ("os.fork", "os.forkpty"):
            self._refuse("it starts a process")

    def _refuse(self, what: str) -> None:
        self.refusal = f"{what}, which could not be undone"
        raise PermissionError(self.refusal)
