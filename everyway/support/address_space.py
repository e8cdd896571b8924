"""Limits on the address space of this process: ``ulimit -v`` and ``ulimit -d``, as shared servers and batch queues set.

Under such a limit allocations fail, and little code survives the failure of a small one. CPython may loop forever while
it unwinds the stack, or wait forever for a thread that died at its start. z3 aborts, and OpenBLAS exits with code 1.
So work stops while some address space is left (``explorer/control/memory.py``), and a thread or a native library is
started only if it fits. Without a limit, nothing is measured.
"""

import errno
import gc
import math
import os
import sys
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import NamedTuple

from .errors import EverywayError

MIB = 1 << 20
ERROR_RESERVE_BYTES = 6 * MIB
"""What ``raising_memory_errors`` holds back for the code that handles the error."""
AMPLE_BYTES = 256 * MIB
"""Memory is not short if this much can still be allocated."""
STACK_BYTES = 8 * MIB
"""The usual size of a thread's stack."""
THREAD_MARGIN_BYTES = 2 * MIB
"""What a new thread needs besides its stack, until it has told its creator that it runs."""
LIBRARY_BYTES = {"numpy": 100 * MIB, "scipy": 130 * MIB, "z3": 40 * MIB}
"""The address space that the used parts of each library take on x86-64, rounded up, with one thread of OpenBLAS."""
BLAS_BUFFER_BYTES = 33 * MIB
"""What OpenBLAS allocates for each thread. NumPy and SciPy each have a copy of OpenBLAS."""
MAX_BLAS_THREADS = 64
_NATIVE_MESSAGES = ("out of memory", "max. memory exceeded", "bad_alloc")
"""How z3 reports a failed allocation."""
_MESSAGES_UNDER_A_LIMIT = (
    "failed to map segment",
    "cannot map zero-fill pages",
    "cannot allocate memory",
    "can't start new thread",
    "can't allocate lock",
    "without exception set",
    "without setting an exception",
)
"""How the dynamic loader and CPython report one. Without a limit, these have other causes."""
_M_ARENA_MAX = -8
"""An option of glibc's ``mallopt``."""

_has_usual_stacks = False
"""Whether ``shrink_threads`` has replaced the stack size of ``ulimit -s``."""


class NoAddressSpaceError(MemoryError):
    """A thread or a library does not fit. The message says how much it needs."""


class AddressLimit(NamedTuple):
    """A limit on the address space."""

    name: str
    """The shell command that sets it."""
    size: int
    left: int
    """The bytes that this process can still allocate."""


def address_limit() -> AddressLimit | None:
    """Return the limit under which least is left; None if there is none. Only Linux enforces these limits."""
    if sys.platform != "linux":
        return None
    import resource

    limits = []
    # The numbers are the columns of /proc/self/statm that count the pages in use.
    for name, kind, column in (("ulimit -v", resource.RLIMIT_AS, 0), ("ulimit -d", resource.RLIMIT_DATA, 5)):
        size = resource.getrlimit(kind)[0]
        if size != resource.RLIM_INFINITY:
            limits.append(AddressLimit(name, size, max(0, size - _bytes_in_use(column))))
    return min(limits, key=lambda limit: limit.left, default=None)


def _bytes_in_use(column: int) -> int:
    try:
        file = os.open("/proc/self/statm", os.O_RDONLY)
    except OSError:  # a sandbox may have no /proc
        return 0
    try:
        return int(os.read(file, 256).split()[column]) * os.sysconf("SC_PAGE_SIZE")
    finally:
        os.close(file)


def address_space_left() -> float:
    """Return the bytes that the limits on the address space still allow; infinity if there is no such limit."""
    limit = address_limit()
    return math.inf if limit is None else limit.left


def require_address_space(size: int, purpose: str) -> None:
    """Raise ``MemoryError`` unless ``size`` bytes are left. ``purpose`` is the subject of its message."""
    if address_space_left() >= size:
        return
    gc.collect()  # the tables of an earlier search have cycles
    left = address_space_left()
    if left < size:
        raise NoAddressSpaceError(
            f"{purpose} needs about {size // MIB:,} MiB, and {int(left) // MIB:,} MiB are left"
        )


def require_library(name: str) -> None:
    """Raise ``MemoryError`` unless a package of ``LIBRARY_BYTES`` is imported already, or there is room for it."""
    if name in sys.modules or address_limit() is None:
        return
    threads = _count_blas_threads(name)
    size = LIBRARY_BYTES[name] + (threads - 1) * (BLAS_BUFFER_BYTES + thread_bytes())
    remark = f" with OPENBLAS_NUM_THREADS={threads}" if threads > 1 else ""
    require_address_space(size, f"loading {name}{remark}")


class LibraryGuard:
    """A finder for ``sys.meta_path`` that finds nothing, but calls ``require_library`` before each import."""

    def find_spec(self, name: str, *_: object) -> None:
        """Raise ``MemoryError`` if the module is a known library that does not fit."""
        if name in LIBRARY_BYTES:
            require_library(name)


def _count_blas_threads(package: str) -> int:
    """Return how many threads the OpenBLAS in a package's wheel starts on import; 1 if there is no such wheel."""
    if not any(os.path.isdir(os.path.join(folder, f"{package}.libs")) for folder in sys.path):
        return 1
    cores = min(len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else 1, MAX_BLAS_THREADS)
    wanted = os.environ.get("OPENBLAS_NUM_THREADS") or os.environ.get("OMP_NUM_THREADS", "")
    return min(int(wanted) or cores, cores) if wanted.isdecimal() else cores


def thread_bytes() -> int:
    """Return the address space that a new thread needs. glibc gives it a stack as large as ``ulimit -s``."""
    stack = STACK_BYTES
    if sys.platform == "linux" and not _has_usual_stacks:
        import resource

        limit = resource.getrlimit(resource.RLIMIT_STACK)[0]
        if limit != resource.RLIM_INFINITY:
            stack = max(stack, limit)
    return stack + THREAD_MARGIN_BYTES


def start_thread(thread: threading.Thread) -> None:
    """Start a thread. Raises ``MemoryError`` if it does not fit."""
    require_address_space(thread_bytes(), "starting a thread")
    thread.start()


def shrink_threads() -> None:
    """Under a limit, make all later threads of this process take little address space. This cannot be undone.

    glibc reserves 64 MiB for the heap of each thread, and some batch queues set ``ulimit -s`` to the whole limit.
    """
    global _has_usual_stacks
    if address_limit() is None:
        return
    import ctypes

    libc = ctypes.CDLL(None)
    if not (hasattr(libc, "mallopt") and hasattr(libc, "pthread_setattr_default_np")):
        return
    libc.mallopt(_M_ARENA_MAX, 1)
    attributes = (ctypes.c_int64 * 16)()  # larger than pthread_attr_t on every platform
    libc.pthread_attr_init(attributes)
    libc.pthread_attr_setstacksize(attributes, ctypes.c_size_t(STACK_BYTES))
    _has_usual_stacks = libc.pthread_setattr_default_np(attributes) == 0


def is_lack_of_memory(error: BaseException) -> bool:
    """Return whether an error reports a failed allocation, in any library's way, or was raised from such an error."""
    if isinstance(error, MemoryError) or (isinstance(error, OSError) and error.errno == errno.ENOMEM):
        return True
    if type(error).__name__ == "Z3Exception":
        return is_solver_out_of_memory(str(error))
    if isinstance(error, ImportError | OSError | RuntimeError | SystemError) and address_limit() is not None:
        message = str(error).lower()
        if any(part in message for part in _MESSAGES_UNDER_A_LIMIT):
            return True
    cause = error.__cause__
    return cause is not None and cause is not error and is_lack_of_memory(cause) and _is_memory_short()


def describe_lack_of_memory(error: BaseException) -> str:
    """Return a clause that says that memory ran out, with the limit and what did not fit, as far as they are known."""
    limit = address_limit()
    text = (
        "memory ran out"
        if limit is None
        else f"memory ran out under {limit.name} of {limit.size // MIB:,} MiB"
    )
    return f"{text} ({error})" if isinstance(error, NoAddressSpaceError) else text


def lack_of_memory_error(error: BaseException) -> EverywayError:
    """Return the error to report for a lack of memory that has left no partial result."""
    remedy = "Free some memory" if address_limit() is None else "Raise that limit"
    return EverywayError(
        f"{describe_lack_of_memory(error)}. {remedy}, or try something smaller.", code="out-of-memory"
    )


def is_solver_out_of_memory(message: str) -> bool:
    """Return whether a message of z3 reports a failed allocation."""
    return any(part in message for part in _NATIVE_MESSAGES)


@contextmanager
def raising_memory_errors() -> Iterator[None]:
    """Raise ``MemoryError`` for any lack of memory in this block, and leave some memory for its handler."""
    try:
        with nullcontext() if address_limit() is None else _reserve(ERROR_RESERVE_BYTES):
            yield
    except Exception as error:
        if isinstance(error, MemoryError) or not is_lack_of_memory(error):
            raise
        raise MemoryError from error


def raise_if_out_of_memory(error: Exception) -> None:
    """Raise ``MemoryError`` if a lack of memory has caused an exception in the user's code, which is then not at fault.

    Without a limit, an allocation usually fails because its size is absurd. That is a mistake like any other.
    """
    if is_lack_of_memory(error) and _is_memory_short():
        raise error if isinstance(error, MemoryError) else MemoryError()


def _is_memory_short() -> bool:
    try:
        with _reserve(AMPLE_BYTES):
            return address_limit() is not None
    except OSError, MemoryError:
        return True


def _reserve(size: int) -> AbstractContextManager[object]:
    """Allocate address space. Its pages are never touched, so it takes no physical memory."""
    import mmap

    return mmap.mmap(-1, size, access=mmap.ACCESS_COPY)
