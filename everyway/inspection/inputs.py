"""Records the files and environment variables that a model's code reads, so that a later change is noticed.

An audit hook (PEP 578) sees files being opened and folders being listed. Python cannot remove such a hook, so it is
installed only when the first recording starts. Environment variables raise no audit event; ``os.environ`` is patched
while a recording lasts.
"""

from __future__ import annotations

import functools
import hashlib
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any

from everyway.inspection.ownership import (
    Owner,
    owner_of,
    owner_of_file,
)

Inputs = dict[str, str]
"""The digest of each input, by its path as it was opened, or by ``$NAME`` for an environment variable."""

ABSENT, UNSTABLE = "absent", "changed during the search"
_EVENTS = frozenset({"open", "os.listdir", "os.scandir", "sqlite3.connect", "exec"})
_MODEL_CALLERS = (
    "everyway.inspection.",
    "everyway.language.",
    "everyway.invariants.",
    "everyway.code.",
    "everyway.cli.target",
)
"""The modules of everyway that call a model's code. Progress callbacks are called from elsewhere."""

_recordings: list[Inputs] = []
_created: set[str] = set()
"""Files that the model wrote from scratch during the recordings; reading them back is not an input."""


@contextmanager
def recording_inputs(*, enabled: bool = True) -> Iterator[Inputs]:
    """Yield a mapping that collects the model's inputs, starting with those of any enclosing recording."""
    if not enabled:
        yield {}
        return
    _install_audit_hook()
    inputs = dict(_recordings[-1]) if _recordings else {}
    if not _recordings:
        _Environment.__getitem__ = _recorded_getenv
    _recordings.append(inputs)
    try:
        yield inputs
    finally:
        _recordings[:] = [other for other in _recordings if other is not inputs]
        if not _recordings:
            _Environment.__getitem__ = _getenv
            _created.clear()


def merge_inputs(inputs: Inputs, more: Mapping[str, str]) -> None:
    """Merge ``more`` into ``inputs``. An input seen with two different digests is marked ``UNSTABLE``."""
    for name, digest in more.items():
        inputs[name] = digest if inputs.get(name, digest) == digest else UNSTABLE


def digest_input(name: str) -> str:
    """Return the digest of an environment variable, a file, or the names of the files in a folder."""
    try:
        if name.startswith("$"):
            return _digest_text(_getenv(os.environ, name[1:]))
        if os.path.isdir(name):
            return _digest_text("\0".join(sorted(one.name for one in Path(name).iterdir() if one.is_file())))
        if not os.path.isfile(name):
            return ABSENT
        with open(name, "rb") as file:
            return hashlib.file_digest(file, "blake2b").hexdigest()
    except (KeyError, OSError, ValueError):
        return ABSENT


def _digest_text(text: str) -> str:
    return hashlib.blake2b(text.encode(errors="surrogatepass"), digest_size=16).hexdigest()


_Environment: Any = type(os.environ)
_getenv = _Environment.__getitem__


def _recorded_getenv(environment: Any, name: Any) -> Any:
    caller = sys._getframe(1)
    # A copy of the whole environment says nothing about which variables matter, and some differ in every shell.
    if caller.f_code.co_name not in ("__iter__", "copy") and is_model_reading(caller):
        _record(f"${os.fsdecode(name)}")
    return _getenv(environment, name)


@functools.cache
def _install_audit_hook() -> None:
    owner_of_file(__file__)  # now, because the first call lists a folder and would recurse within a hook
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in _EVENTS or not _recordings:
        return
    caller, target = sys._getframe(1), arguments[0]
    if caller.f_globals is globals():
        return
    if target is None:  # as in os.listdir()
        target = os.curdir
    if event == "exec":  # a module that is imported by a computed name, or run by its path
        file = getattr(target, "co_filename", "")
        is_module = file.endswith(".py") and owner_of_file(file) is Owner.USER
        if is_module and is_model_reading(caller, through_imports=True):
            _record(file)
    elif isinstance(target, (str, bytes, os.PathLike)):
        path = os.fsdecode(target)
        flags = arguments[2] if event == "open" else 0
        if flags & (os.O_TRUNC | os.O_EXCL) and is_model_reading(caller):
            _created.add(path)
        if flags & (os.O_WRONLY | os.O_TRUNC | os.O_APPEND) or path in _created:
            return
        is_quoted = caller.f_globals.get("__name__") == "tokenize"  # for a warning or a traceback
        if is_quoted or path.endswith(".pyc") or path.startswith(("/dev/", "/proc/", "/sys/", ":memory:")):
            return
        if path.lower().endswith(".sql") or is_model_reading(caller):  # everyway opens schemas for the model
            _record(os.path.join(os.curdir, path) if path.startswith("$") else path)


def is_model_reading(frame: FrameType | None, *, through_imports: bool = False) -> bool:
    """Return whether a frame runs on behalf of the model's code, rather than of everyway or of a library's import."""
    has_user_frame = has_library_frame = False
    while frame is not None:
        module, file = str(frame.f_globals.get("__name__")), frame.f_code.co_filename
        if module.startswith("everyway."):
            return (has_user_frame or has_library_frame) and module.startswith(_MODEL_CALLERS)
        if file.startswith("<frozen importlib") and not (has_user_frame or through_imports):
            return False
        owner = owner_of(frame.f_globals)
        has_user_frame |= owner is Owner.USER
        has_library_frame |= owner is Owner.LIBRARY
        frame = frame.f_back
    return False


def _record(name: str) -> None:
    try:
        status = os.stat(name)
        digest = _digest_version(name, status.st_ino, status.st_size, status.st_ctime_ns, status.st_mtime_ns)
    except (OSError, ValueError):
        digest = digest_input(name)
    for inputs in _recordings:
        merge_inputs(inputs, {name: digest})


@functools.lru_cache(maxsize=256)
def _digest_version(name: str, *version: int) -> str:
    """Digest a file once per version, because a handler may open it on every call."""
    return digest_input(name)
