"""Keeps a hunt and the tests apart: their mocks, their descriptors and their files."""

from __future__ import annotations

import builtins
import fcntl
import json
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
from pathlib import Path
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
_PATH_ARGUMENTS: dict[str, list[tuple[int, int | None]]] = {
    "os.mkdir": [(0, 2)],
    "os.remove": [(0, 1)],
    "os.rmdir": [(0, 1)],
    "os.rename": [(0, 2), (1, 3)],
    "os.link": [(1, 3)],
    "os.symlink": [(1, 2)],
    "os.chmod": [(0, 2)],
    "os.truncate": [(0, None)],
    "sqlite3.connect": [(0, None)],
}
"""For each audit event that changes files: the positions of each path and of the descriptor of its folder."""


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


class FileJournal:
    """Saves each file in ``folder`` before an actor's Python code changes it, so that the change can be undone."""

    def __init__(self, folder: Path) -> None:
        self._folder, self._log = folder, folder / "log"
        self._seen: set[str] = set()
        self.refusal = ""
        """In an actor, what it was not allowed to do because that could not be undone."""

    def install(self) -> None:
        """In an actor, keep the journal from now on."""
        sys.addaudithook(self._audit)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            if arguments[2] & (os.O_WRONLY | os.O_RDWR):
                self._save(arguments[0], None)
        elif event in _PATH_ARGUMENTS:
            if event == "os.rename" and os.path.isdir(arguments[0]):
                self._refuse("it renames a folder")
            for path, folder in _PATH_ARGUMENTS[event]:
                self._save(arguments[path], None if folder is None else arguments[folder])
        elif event in _PROGRAM_EVENTS:
            self._refuse(f"it starts the program {os.fsdecode(arguments[0])}")
        elif event in ("os.fork", "os.forkpty"):
            self._refuse("it starts a process")

    def _refuse(self, what: str) -> None:
        self.refusal = f"{what}, which could not be undone"
        raise PermissionError(self.refusal)

    def _save(self, name: Any, folder: int | None) -> None:
        if not isinstance(name, (str, bytes, os.PathLike)):
            return
        start = os.getcwd() if folder is None or folder < 0 else os.readlink(f"/proc/self/fd/{folder}")
        path = os.path.normpath(os.path.join(start, os.fsdecode(name)))
        if path in self._seen or path.startswith(("/dev/", "/proc/", str(self._folder.parent))):
            return
        self._seen.add(path)
        with without_mocks():
            self._folder.mkdir(exist_ok=True)
            copy = self._folder / str(len(os.listdir(self._folder)))
            if os.path.islink(path) or os.path.isfile(path):
                shutil.copy2(path, copy, follow_symlinks=False)
            elif os.path.isdir(path):
                copy.mkdir()
            elif os.path.lexists(path):
                return
            with self._log.open("a") as log:
                print(json.dumps([path, str(copy) if os.path.lexists(copy) else None]), file=log)
        if os.path.islink(path):
            self._save(os.path.realpath(path), None)

    def undo(self) -> None:
        """Restore the files, after the actors have ended."""
        entries = self._log.read_text().splitlines() if self._log.exists() else []
        for path, copy in map(json.loads, reversed(entries)):
            with suppress(OSError):
                if copy is None:
                    (os.rmdir if os.path.isdir(path) and not os.path.islink(path) else os.unlink)(path)
                elif os.path.isdir(copy) and not os.path.islink(copy):
                    os.makedirs(path, exist_ok=True)
                else:
                    if os.path.lexists(path) and (os.path.islink(path) or os.path.islink(copy)):
                        os.unlink(path)
                    shutil.copy2(copy, path, follow_symlinks=False)
        shutil.rmtree(self._folder, ignore_errors=True)
