"""Records the files and environment variables that a model's code reads, so that a later change is noticed."""

import glob
import hashlib
import io
import os
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import lru_cache, partial
from importlib.machinery import SourceFileLoader
from pathlib import Path
from traceback import walk_stack
from types import FrameType
from typing import Any

from everyway.inspection.interception import Intercepted, intercepting
from everyway.inspection.ownership import Owner, owner_of, owner_of_file

Inputs = dict[str, str]
"""The digest of each input, by its path as it was opened, or by ``$NAME`` for an environment variable."""
Queries = dict[str, Callable[[], object]]
"""Functions that repeat what an import has read or asked, such as whether a file exists, by their descriptions."""

ABSENT, UNSTABLE = "absent", "changed during the search"
_TEST_VARIABLE = "PYTEST_CURRENT_TEST"  # no input, because pytest changes it for each test
_FLAGS_OF_MODES = {"w": os.O_TRUNC, "x": os.O_EXCL, "a": os.O_WRONLY}
_IMPORT_SYSTEM = ("importlib._bootstrap", "_frozen_importlib", "importlib.metadata", "importlib_metadata")
_PATH_QUERIES = {
    os: "getcwd access readlink",
    os.path: "realpath getsize getmtime exists lexists islink isfile isdir",
    Path: "resolve stat exists is_file is_dir",
}
_MODEL_CALLERS = (
    "everyway.inspection.",
    "everyway.language.",
    "everyway.invariants.",
    "everyway.code.",
    "everyway.cli.target",
)
"""The modules of everyway that call a model's code. Progress callbacks are called from elsewhere."""

_recordings: list[Inputs] = []
running_imports: list[Queries] = []
"""The queries of each import that is being recorded, the innermost last."""
_interception = ExitStack()
_created: set[str] = set()
"""Files that the model wrote from scratch during the recordings; reading them back is not an input."""
_locks: dict[int, threading.RLock] = {}


def loading_lock() -> threading.RLock:
    """Return the lock for changes of ``sys.path`` and of intercepted functions. A forked process gets its own."""
    return _locks.setdefault(os.getpid(), threading.RLock())


@contextmanager
def recording_inputs(*, enabled: bool = True) -> Iterator[Inputs]:
    """Yield a mapping that collects the model's inputs, starting with those of any enclosing recording."""
    if not enabled:
        yield {}
        return
    with loading_lock():
        inputs = dict(_recordings[-1]) if _recordings else {}
        if not _recordings:
            _intercept_reads()
        _recordings.append(inputs)
    try:
        yield inputs
    finally:
        with loading_lock():
            _recordings[:] = [other for other in _recordings if other is not inputs]
            if not _recordings:
                _interception.close()
                _created.clear()


def record_query(description: str, query: Callable[[], object]) -> None:
    """Make the module that is being imported depend on the answer to a query."""
    if running_imports:
        running_imports[-1][description] = query


def merge_inputs(inputs: Inputs, more: Mapping[str, str]) -> None:
    """Merge ``more`` into ``inputs``. An input seen with two different digests is marked ``UNSTABLE``."""
    for name, digest in more.items():
        inputs[name] = digest if inputs.get(name, digest) == digest else UNSTABLE


def digest_input(name: str) -> str:
    """Return the digest of an environment variable, a file, or the names of the files in a folder."""
    try:
        if name.startswith("$"):
            return _digest_text(os.environ[name[1:]])
        if os.path.isdir(name):
            return _digest_text("\0".join(sorted(one.name for one in Path(name).iterdir() if one.is_file())))
        if not os.path.isfile(name):
            return ABSENT
        with open(name, "rb") as file:
            return hashlib.file_digest(file, "blake2b").hexdigest()
    except KeyError, OSError, ValueError:
        return ABSENT


def _digest_text(text: str) -> str:
    return hashlib.blake2b(text.encode(errors="surrogatepass"), digest_size=16).hexdigest()


def _intercept_reads() -> None:
    queries = [getattr(owner, name) for owner, names in _PATH_QUERIES.items() for name in names.split()]
    listeners: dict[Any, Callable[..., None]] = {
        **{function: partial(_on_query, function) for function in queries},
        **dict.fromkeys([os.open, os.listdir, os.scandir, io.open_code], _on_path),
        **dict.fromkeys([open, io.open], _on_open),
        os._Environ.__getitem__: _on_variable,
        os._Environ.__iter__: _on_environment,
        SourceFileLoader.get_code: _on_import,
    }
    classes: list[type] = [Path, os._Environ, SourceFileLoader]
    with suppress(ImportError):
        import sqlite3

        listeners[sqlite3.connect] = lambda caller, database, *_, **__: _on_path(caller, database)
    # NumPy's loadtxt keeps ``open`` in a table, and Path.glob keeps its functions in a class.
    if numpy_files := sys.modules.get("numpy.lib._datasource"):
        listeners[numpy_files.open] = _on_open
    if globber := vars(glob).get("_StringGlobber"):
        listeners[vars(globber)["scandir"]] = _on_path
        for name in vars(globber).keys() & {"lexists", "lstat"}:  # for a name without a wildcard
            listeners[vars(globber)[name]] = partial(_on_query, os.path.lexists)
        classes.append(globber)
    _interception.enter_context(intercepting(listeners, classes))


def _on_query(function: Any, caller: FrameType, /, *arguments: object, **named: object) -> None:
    # Only the outermost call counts: Path.exists calls Path.stat, but does not depend on the size of the file.
    callers = (frame.f_globals.get("__name__") for frame, _ in walk_stack(caller))
    if running_imports and is_model_reading(caller) and Intercepted.__module__ not in callers:
        call = f"{function.__name__}({', '.join(map(str, [*arguments, *named.values()]))})"
        record_query(f"the result of {call}", partial(function, *arguments, **named))


def _on_environment(caller: FrameType, environment: Mapping[str, str]) -> None:
    # Each HTTP client lists the names to find those of proxies. The values that it then reads are recorded.
    is_for_proxies = any(frame.f_code.co_name == "getproxies_environment" for frame, _ in walk_stack(caller))
    if running_imports and not is_for_proxies and is_model_reading(caller):
        record_environment()


def record_environment() -> None:
    """Make the module that is being imported depend on all environment variables."""
    record_query(
        "$", lambda: {f"${name}": text for name, text in os.environ.items() if name != _TEST_VARIABLE}
    )


def _on_variable(caller: FrameType, environment: object, key: str | bytes) -> None:
    # A copy of the whole environment says nothing about which variables matter, and some differ in every shell.
    is_copied = caller.f_code.co_name in ("__iter__", "copy")
    if not is_copied and key != _TEST_VARIABLE and is_model_reading(caller):
        _record(f"${os.fsdecode(key)}")


def _on_import(caller: FrameType, loader: SourceFileLoader, fullname: str | None) -> None:
    is_users = owner_of_file(loader.path, loader.name) is Owner.USER
    if is_users and is_model_reading(caller, through_imports=True):
        _record(loader.path)  # the name of the module may be computed


def _on_open(caller: FrameType, file: object, mode: str = "r", *_: object, **__: object) -> None:
    flags = sum(_FLAGS_OF_MODES.get(letter, 0) for letter in mode)
    _on_path(caller, file, flags & ~os.O_WRONLY if "+" in mode else flags)


def _on_path(caller: FrameType, path: object = None, flags: int = 0, *_: object, **__: object) -> None:
    is_own = caller.f_globals is globals()
    if is_own or not _recordings or not isinstance(path, str | bytes | os.PathLike | None):
        return
    name = os.fsdecode(path or os.curdir)
    if flags & (os.O_TRUNC | os.O_EXCL) and is_model_reading(caller):
        _created.add(name)
    if flags & (os.O_WRONLY | os.O_TRUNC) or name in _created:
        return
    # linecache calls tokenize.open, to quote a line in a warning or a traceback.
    is_quoted = (caller.f_back or caller).f_globals.get("__name__") == "linecache"
    if is_quoted or name.endswith(".pyc") or name.startswith(("/dev/", "/proc/", "/sys/", ":memory:")):
        return
    if name.lower().endswith(".sql") or is_model_reading(caller):  # everyway opens schemas for the model
        _record(os.path.join(os.curdir, name) if name.startswith("$") else name)


def is_model_reading(frame: FrameType | None, *, through_imports: bool = False) -> bool:
    """Return whether a frame runs on behalf of the model's code, rather than of everyway or of a library's import."""
    has_user_frame = has_library_frame = False
    while frame is not None:
        module = str(frame.f_globals.get("__name__"))
        if module.startswith("everyway.") and module != Intercepted.__module__:
            return (has_user_frame or has_library_frame) and module.startswith(_MODEL_CALLERS)
        is_importing = (
            module.startswith(_IMPORT_SYSTEM) and frame.f_code.co_name != "get_data"
        )  # as in pkgutil
        if is_importing and not (has_user_frame or through_imports):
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
    except OSError, ValueError:
        digest = digest_input(name)
    for inputs in _recordings:
        merge_inputs(inputs, {name: digest})


@lru_cache(maxsize=256)
def _digest_version(name: str, *version: int) -> str:
    """Digest a file once per version, because a handler may open it on every call."""
    return digest_input(name)
