"""Refuses a search in which a file carries state from one process to another.

Each schedule changes only private copies of files (``private_files.py``), but the order of those changes is not
explored. So each process notes the files that it looks at, and none of those may change during the search, whatever
changes it. Three uses are known to be safe: a file that is only written, a file that the process has itself created or
truncated, and what logging and imports look at.
"""

import fcntl
import itertools
import json
import os
import re
import stat
import sys
import traceback
from collections.abc import Callable, Collection
from contextlib import suppress
from fnmatch import fnmatch
from pathlib import Path
from typing import Any, Literal, NamedTuple, get_args
from urllib.parse import unquote, urlsplit

from everyway.inspection.interception import replacement_of
from everyway.inspection.ownership import Owner, owner_of

from ..errors import UnsupportedError
from . import private_files, source_lines

LOG_NAME = "files"
_LOGGERS = frozenset({"logging", "loguru"})
_HARMLESS_PACKAGES = frozenset({"importlib", "zipimport", "pkgutil", "linecache", "py_compile", "tempfile"})
_HARMLESS_FUNCTIONS = frozenset({"makedirs", "mkdir", "realpath", "resolve"})
"""Functions of the standard library whose effect does not depend on what an earlier schedule has left."""
_NATIVE_LOCKS = frozenset({"filelock._unix", "filelock._native._unix"})
"""They look at a lock file only to create or open it for ``flock``, which is a step."""
_SOFT_LOCKS = "filelock._soft"
"""For these, the existence of the file is the lock."""
_TEMPORARY = re.compile(r"/tmp\w{8}(\.log|\.txt)?$")
_stat = os.stat

Aspect = Literal["all", "file", "content"]
"""What was looked at: ``file`` takes a folder for absent, and ``content`` an empty file as well."""


class Observation(NamedTuple):
    """A look at a path."""

    path: str
    aspect: Aspect
    version: int | None
    """When the path had last changed, in nanoseconds of real time; None if it was absent. A copy keeps that time."""
    reader: str


def _version(path: str, aspect: Aspect) -> int | None:
    try:
        status = _stat(path)
    except OSError, ValueError:
        return None
    if stat.S_ISREG(status.st_mode):
        return status.st_mtime_ns if status.st_size or aspect != "content" else None
    return status.st_mtime_ns if stat.S_ISDIR(status.st_mode) and aspect == "all" else None


def _is_virtual(path: str) -> bool:
    return path.startswith(("/proc/", "/sys/")) or "/__pycache__" in path


class FileLedger:
    """The scheduler's side: collects the observations of all processes in ``folder``, and compares them."""

    def __init__(self, folder: Path, ignored: Collection[str], own_folder: Path) -> None:
        self._log = folder / LOG_NAME
        self._ignored = [os.path.abspath(one) for one in (*ignored, str(own_folder))]
        self._offset = 0
        self._changed: set[tuple[str, Aspect]] = set()
        self._observations: dict[tuple[str, Aspect, int | None], Observation] = {}
        self._log.touch()
        earlier = self._began = self._log.stat().st_ctime_ns
        while self._began == earlier:  # the file system's clock is coarse
            self._log.touch()
            self._began = self._log.stat().st_ctime_ns
        for path in _open_for_reading():
            self._add(Observation(path, "content", _version(path, "content"), "the test has opened"))

    def _add(self, observation: Observation) -> None:
        path = observation.path
        if not any(fnmatch(path, one) or path.startswith(one + os.sep) for one in self._ignored):
            self._observations.setdefault(observation[:3], observation)

    def end_schedule(self) -> None:
        """Note what the processes of a schedule have changed in their private files, and discard those."""
        folder = private_files.schedule_folder(self._log.parent)
        for path, copy in private_files.list_changes(folder):
            for aspect in get_args(Aspect):
                if _version(path, aspect) != (copy and _version(copy, aspect)):
                    self._changed.add((path, aspect))
            if copy is None or not os.path.lexists(path):
                self._changed.add((os.path.dirname(path), "all"))
        private_files.discard(folder)

    def verify(self) -> None:
        """Raise ``UnsupportedError`` if a path that was looked at has changed since the search began."""
        with self._log.open("rb") as file:
            file.seek(self._offset)
            lines = file.read().split(b"\n")[:-1]
            latest = os.fstat(file.fileno()).st_ctime_ns  # a later version is from another machine's clock
        for line in lines:
            self._offset += len(line) + 1
            self._add(Observation(*json.loads(line)))
        for path, aspect, version, reader in self._observations.values():
            has_changed = self._began <= (version or 0) <= latest or version != _version(path, aspect)
            if has_changed or (self._changed and (os.path.realpath(path), aspect) in self._changed):
                raise UnsupportedError(
                    f"{reader} {path}, which changes during the search. The order of accesses to files and "
                    f"SQLite is not explored. Keep this state in PostgreSQL, Redis or a "
                    f"service, or pass it to live.record(). If it cannot affect the verdict, list it in ignore_files=."
                )


def _open_for_reading() -> list[str]:
    """Return the files that actors inherit and can read without opening them, such as a database.

    Logs and temporary files are left out. If the check reads their file objects, ``shared_memory.py`` notices.
    """
    paths = []
    for descriptor in map(int, os.listdir("/proc/self/fd")):
        with suppress(OSError):
            flags = fcntl.fcntl(descriptor, fcntl.F_GETFL)
            if descriptor > 2 and flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_APPEND:
                paths.append(os.readlink(f"/proc/self/fd/{descriptor}"))
    return [
        path for path in paths if os.path.isabs(path) and not (_is_virtual(path) or _TEMPORARY.search(path))
    ]


class FileObserver:
    """The side of an actor or of the check, named ``reader``: notes what its Python code looks at."""

    def __init__(self, folder: Path, reader: str, *, is_actor: bool) -> None:
        self.log = str(folder / LOG_NAME)
        self._reader = reader
        # Applications create their folders on first use, so an actor may ask whether one exists.
        self._stat_aspect: Aspect = "file" if is_actor else "all"
        self._noted: set[tuple[str, Aspect]] = set()
        self._own_files: set[str] = set()
        self._own_folders: tuple[str, ...] = ()

    def install(self) -> None:
        """Observe from now on."""
        for name in ("stat", "lstat", "access"):  # they have no audit event
            original = getattr(os, name)
            setattr(os, name, wrapper := self._wrap(original))
            for supported in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
                supported.update([wrapper] if original in supported else [])
        sys.addaudithook(self._audit)

    def _wrap(self, function: Callable[..., Any]) -> Callable[..., Any]:
        def wrapper(path: Any, *arguments: Any, **options: Any) -> Any:
            if (
                not _is_called_by_shutil()
            ):  # it inspects the target of a copy; what it opens is still observed
                self._observe(_absolute(path), self._stat_aspect)
            return function(path, *arguments, **options)

        return replacement_of(function, wrapper)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            path, flags = _absolute(arguments[0]), arguments[2]
            if flags & os.O_EXCL or (flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_TRUNC):
                self._observe(path, "file")
            if flags & (os.O_EXCL | os.O_TRUNC):
                self._own_files.add(path)
        elif event in ("os.listdir", "os.scandir"):
            self._observe(_absolute(arguments[0] or "."), "all")
        elif event in ("os.remove", "os.rename", "shutil.rmtree"):
            path = _absolute(arguments[0])
            self._observe(path, "all")
            if event == "os.rename" and self._owns(path):
                self._own_files.add(_absolute(arguments[1]))
        elif event == "os.mkdir":
            if (path := _absolute(arguments[0])) and _version(path, "all") is None:
                self._own_folders += (path + os.sep,)
        elif event == "sqlite3.connect" and (path := _database_path(arguments[0])) and not self._owns(path):
            self._observe(path, "content")
            self._observe(f"{path}-wal", "content")

    def _owns(self, path: str) -> bool:
        return path in self._own_files or (path + os.sep).startswith(self._own_folders)

    def _observe(self, path: str, aspect: Aspect) -> None:
        if (
            not path
            or (path, aspect) in self._noted
            or self._owns(path)
            or _is_virtual(path)
            or _is_harmless()
        ):
            return
        self._noted.add((path, aspect))
        line = source_lines.current_call_site().line
        reader = f"{self._reader}, at {line}, uses" if line else f"{self._reader} uses"
        entry = json.dumps(Observation(path, aspect, _version(path, aspect), reader))
        descriptor = os.open(self.log, os.O_WRONLY | os.O_APPEND)  # a daemon closes what it inherits
        os.write(descriptor, f"{entry}\n".encode())
        os.close(descriptor)


def _absolute(path: Any) -> str:
    """Return "" for a descriptor, or for something that is no path."""
    try:
        return os.path.abspath(os.fsdecode(path))
    except TypeError, ValueError, OSError:
        return ""


def _database_path(database: Any) -> str:
    name = os.fsdecode(database) if isinstance(database, (str, bytes, os.PathLike)) else ""
    name = unquote(urlsplit(name).path) if name.startswith("file:") else name
    return "" if name in ("", ":memory:") else _absolute(name)


def _is_called_by_shutil() -> bool:
    callers = itertools.islice(traceback.walk_stack(sys._getframe(2)), 2)  # also through os.path
    return any(frame.f_globals.get("__name__") == "shutil" for frame, _ in callers)


def _is_harmless() -> bool:
    """Return whether the code that is looking at a file is known not to pass on what it finds."""
    is_direct = True
    for frame, _ in traceback.walk_stack(sys._getframe()):
        module = str(frame.f_globals.get("__name__"))
        package = module.partition(".")[0]
        if package == "everyway" and module != __name__:  # further out is pytest, from before the fork
            break
        owner = owner_of(frame.f_globals)
        is_direct &= owner is not Owner.USER and not module.startswith(_SOFT_LOCKS)
        if is_direct and module in _NATIVE_LOCKS:
            return True
        is_standard = owner is Owner.RUNTIME and frame.f_code.co_name in _HARMLESS_FUNCTIONS
        if package in _LOGGERS or (is_direct and (is_standard or package in _HARMLESS_PACKAGES)):
            return True
    return False
