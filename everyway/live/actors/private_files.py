"""The private copies to which ``shim.c`` leads all changes of files, so that no actor ever writes a real one.

The shim sees only paths. This module redirects what an actor inherits already open, and tells the scheduler what a
schedule has changed.
"""

import ctypes
import fcntl
import mmap
import os
import re
import shutil
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from ..shim import load_shim

_MAP_FIXED = 0x10


def schedule_folder(search_folder: Path) -> Path:
    """Return the folder for the copies of the schedule that this process is running."""
    return search_folder / f"copies-{os.getpid():07}"


@contextmanager
def private_files(folder: Path) -> Iterator[None]:
    """For a while, lead the changes of this process, which is no actor, to copies in a folder of the session."""
    load_shim().everyway_keep_files_private(bytes(folder) + b"/")
    try:
        yield
    finally:
        load_shim().everyway_keep_files_private(b"")


def list_changes(folder: Path) -> Iterator[tuple[str, str | None]]:
    """Yield each real path that the copies in a folder change, with its copy, or with None if it is removed."""
    with suppress(FileNotFoundError):
        for mark in (folder / "removed").iterdir():
            yield os.readlink(mark), None
    root = str(folder / "copies")
    for parent, folders, files in os.walk(root):
        for name in (*folders, *files):
            copy = os.path.join(parent, name)
            path = copy.removeprefix(root)
            if _identify(copy) != _identify(path):
                yield path, copy


def original_path(path: str) -> str:
    """Return the real path for which a copy stands, and any other path unchanged."""
    return re.sub(r"^.*/copies-\d+/copies(?=/)", "", path)


def _identify(path: str) -> tuple[int, ...]:
    """Return what a copy shares with its original until it is changed."""
    try:
        status = os.lstat(path)
    except OSError:
        return ()
    if stat.S_ISDIR(status.st_mode):
        return (stat.S_IFDIR,)
    return status.st_mode, status.st_size, status.st_mtime_ns


def discard(folder: Path) -> None:
    """Remove the copies in a folder, after the processes that used them have ended."""
    shutil.rmtree(folder, ignore_errors=True)
    if folder.exists():  # an actor has taken the permissions from one of its folders
        for parent, folders, _ in os.walk(folder):
            for path in (Path(parent, name) for name in folders):
                if not path.is_symlink():
                    path.chmod(0o700)
        shutil.rmtree(folder, ignore_errors=True)


class _Mapping(NamedTuple):
    address: int
    length: int
    offset: int
    path: str


class OpenFiles:
    """The real files that this process can write without opening them: its descriptors and shared memory maps."""

    def __init__(self) -> None:
        output = {1, 2}
        for stream in (sys.stdout, sys.stderr):
            with suppress(OSError, ValueError, AttributeError):
                output.add(stream.fileno())
        self._descriptors: dict[int, str] = {}
        for descriptor in {*map(int, os.listdir("/proc/self/fd"))} - output:
            with suppress(OSError):
                is_writable = fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY
                if is_writable and os.path.isfile(path := os.readlink(f"/proc/self/fd/{descriptor}")):
                    self._descriptors[descriptor] = path
        self._mappings: list[_Mapping] = []
        for line in os.fsdecode(Path("/proc/self/maps").read_bytes()).splitlines():
            addresses, permissions, offset, *rest = line.split(maxsplit=5)
            if permissions == "rw-s" and os.path.isfile(rest[-1]):
                start, end = (int(address, 16) for address in addresses.split("-"))
                self._mappings.append(_Mapping(start, end - start, int(offset, 16), rest[-1]))

    def reopen(self, session_folder: bytes) -> None:
        """In a fork with private files, replace each by its copy. The files of the session stay shared."""
        shared = os.fsdecode(session_folder)
        for descriptor, path in self._descriptors.items():
            if path.startswith(shared):
                continue
            flags = fcntl.fcntl(descriptor, fcntl.F_GETFL)
            access = flags & os.O_ACCMODE
            try:
                # O_APPEND tells the shim that it need not copy a long log.
                copy = os.open(path, access | os.O_APPEND)
            except OSError:  # another actor has removed it
                copy = os.open(os.devnull, access)
            fcntl.fcntl(copy, fcntl.F_SETFL, flags)
            os.lseek(copy, os.lseek(descriptor, 0, os.SEEK_CUR), os.SEEK_SET)
            os.dup2(copy, descriptor, os.get_inheritable(descriptor))
            os.close(copy)
        for mapping in self._mappings:
            if not mapping.path.startswith(shared):
                _map_copy(mapping)


def _map_copy(mapping: _Mapping) -> None:
    map_memory = ctypes.CDLL(None).mmap
    map_memory.restype = ctypes.c_void_p
    map_memory.argtypes = (ctypes.c_void_p, ctypes.c_size_t, *[ctypes.c_int] * 3, ctypes.c_int64)
    copy = os.open(mapping.path, os.O_RDWR)
    protection, flags = mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED | _MAP_FIXED
    address = map_memory(mapping.address, mapping.length, protection, flags, copy, mapping.offset)
    os.close(copy)
    if address != mapping.address:
        raise OSError(f"cannot map a copy of {mapping.path}")
