"""Loads ``shim.c``, and maps the page of shared memory through which the scheduler controls it."""

import ctypes
import mmap
import platform
import sys
import zlib
from enum import IntEnum
from functools import cache
from pathlib import Path

from everyway.language import UsageError

SECOND = 1_000_000_000
"""Virtual time is counted in nanoseconds since 1970."""
MILLISECOND = SECOND // 1000
EPOCH = 2_208_988_800 * SECOND
"""2040-01-01 00:00 UTC, when every test begins. Waits that the shim does not replace must not find it in the past."""
MAX_ROUTES = 64
LIBRARY_PATH = Path(__file__).with_name("_shim.so")
TGKILL = {"x86_64": 234, "aarch64": 131}
"""The number of the system call that signals one thread, for each supported processor."""
Callback = ctypes.CFUNCTYPE(None, ctypes.c_int)
SleepCallback = ctypes.CFUNCTYPE(None, ctypes.c_int64)


class Role(IntEnum):
    """The roles of processes; see ``shim.c``."""

    SERVER = 1
    TEST = 2
    ACTOR = 3
    HELPER = 4


class Guard(IntEnum):
    """What the shim keeps away from other PostgreSQL and Redis servers."""

    OFF = 0
    SOCKETS = 1
    """The sockets of the test's process, but not the programs that it starts, since those are everyway's own."""
    SOCKETS_AND_PROGRAMS = 2


class Refusal(IntEnum):
    """Why the shim has refused an address or a program."""

    ADDRESS = 1
    PROGRAM = 2
    URL = 3
    """A program that cannot be guarded was given the URL of another server."""
    POSTGRES = 4
    REDIS = 5
    ENCRYPTED = 6
    TIMER = 7
    FOLDER = 8
    """An actor tried to rename a real folder."""


class _Route(ctypes.Structure):
    _fields_ = (("address", ctypes.c_char * 108), ("path", ctypes.c_char * 108))


class _Timer(ctypes.Structure):
    _fields_ = (
        ("pid", ctypes.c_int32),
        ("tid", ctypes.c_int32),
        ("deadline", ctypes.c_int64),
        ("interval", ctypes.c_int64),
    )


class Page(ctypes.Structure):
    """``struct page`` of ``shim.c``, which documents the fields."""

    _fields_ = (
        ("now", ctypes.c_int64),
        ("boot", ctypes.c_int64),
        ("entropy", ctypes.c_uint64),
        ("attached", ctypes.c_int32),
        ("sleep_advances", ctypes.c_int32),
        ("has_effects", ctypes.c_int32),
        ("has_read_time", ctypes.c_int32),
        ("has_drawn", ctypes.c_int32),
        ("route_count", ctypes.c_int32),
        ("guard", ctypes.c_int32),
        ("has_helpers", ctypes.c_int32),
        ("test_pid", ctypes.c_int32),
        ("refusal", ctypes.c_int32),
        ("refused_role", ctypes.c_int32),
        ("refused_tid", ctypes.c_int32),
        ("sender_tid", ctypes.c_int32),
        ("redirects", ctypes.c_int32),
        ("project_port", ctypes.c_int32),
        ("first_pid", ctypes.c_int32),
        ("pid_count", ctypes.c_int32),
        ("pids", ctypes.c_int32 * 1024),
        ("refused", ctypes.c_char * 256),
        ("folder", ctypes.c_char * 108),
        ("proxy", ctypes.c_char * 108),
        ("files", ctypes.c_char * 108),
        ("routes", _Route * MAX_ROUTES),
        ("timers", _Timer * 256),
    )


def map_page(path: Path) -> Page:
    """Map the page in a file, which is created if it does not exist."""
    with path.open("a+b") as file:
        file.truncate(ctypes.sizeof(Page))
        return Page.from_buffer(mmap.mmap(file.fileno(), ctypes.sizeof(Page)))


def copy_addresses(source: Page, target: Page) -> None:
    """Let the servers that use one page recognise the addresses of the session that owns another."""
    target.folder, target.redirects, target.route_count = source.folder, source.redirects, source.route_count
    target.project_port = source.project_port
    for index in range(source.route_count):
        target.routes[index].address = source.routes[index].address


def preload_environment(library: Path, page: Path) -> dict[str, str]:
    """Return the environment variables that load the shim into a program."""
    return {"LD_PRELOAD": str(library), "EVERYWAY_LIVE_PAGE": str(page)}


@cache
def load_shim() -> ctypes.PyDLL:
    """Return the compiled library. Its functions run with the interpreter lock held.

    Raises ``UsageError`` on an unsupported platform, or if the library is missing or stale.
    """
    if sys.platform != "linux" or platform.machine() not in TGKILL or platform.libc_ver()[0] != "glibc":
        raise UsageError(
            f"everyway.live needs Linux with glibc on x86-64 or ARM64, and this is {platform.platform()}. "
            f"Run these tests in a Debian or Ubuntu container."
        )
    advice = "Install everyway again, with a C compiler; in a clone: pip install -e ."
    try:
        library = ctypes.PyDLL(str(LIBRARY_PATH))
    except OSError as error:
        raise UsageError(f"the C library of everyway.live cannot be loaded ({error}). {advice}") from None
    library.everyway_source.restype = ctypes.c_int64
    source = LIBRARY_PATH.with_name("shim.c")  # a wheel may not include it
    if source.exists() and library.everyway_source() != zlib.crc32(source.read_bytes()):
        raise UsageError(f"{source.name} has changed since it was compiled. {advice}")
    library.everyway_attach.argtypes = (ctypes.c_char_p, ctypes.c_int, ctypes.c_uint64)
    library.everyway_connect_to_proxy.argtypes = (ctypes.c_int, ctypes.c_int, ctypes.c_int64)
    return library


def attach(page: Path, role: Role, seed: int = 0) -> None:
    """Install the hooks in this process, and let them read a page."""
    library = load_shim()
    if library.everyway_attach(bytes(page), role, seed):
        raise OSError(f"cannot map {page}")
    library.everyway_patch()
