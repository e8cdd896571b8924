"""Measures available and used memory, and enforces the memory limit of a search."""

import ctypes
import gc
import itertools
import math
import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache, cached_property
from pathlib import Path
from typing import Any

from everyway.support.address_space import address_limit, address_space_left

from .check_limits import current_limits

DEFAULT_SHARE = 0.8
"""Default memory budget of a search, as a share of the memory available when it starts."""
AMPLE_BYTES, AMPLE_SECONDS = 1 << 30, 0.02
"""If this much is left under a given limit, small allocations are not measured for this long."""
UNCHECKED_ALLOCATION_BYTES = 16 << 20
"""Without an explicit limit, memory use is measured only after this many bytes were claimed. Small checks never measure
it."""
RESERVE_BYTES = 8 << 20
"""The part of a limit set aside for untracked allocations: the model's own objects, traces and the report."""
OVERRUN_BYTES = 32 << 20
"""Work that does not stop by itself is aborted this far above the limit, or above its start if that is higher."""
ADDRESS_RESERVE_BYTES = 48 << 20
"""The address space that a search leaves under ``ulimit -v``, for its checkpoint, the audit, threads and the report."""
LAST_ADDRESS_RESERVE_BYTES = 16 << 20
"""The address space that all other work leaves."""
MEASURE_SECONDS = 0.01
"""Interval between measurements during a search. A model can fill about 10 MiB in this time."""
UNMEASURED_SECONDS = 0.8
"""Without a given limit, measuring begins this much later, so that a small check need not load psutil."""
REUSED_BYTES = 12 << 20
"""About the size of the temporary arrays of one batch."""
GC_THRESHOLD = 1_000_000
"""Threshold of the youngest garbage collection generation during a search."""
GC_THRESHOLD_BETWEEN_SEARCHES = 150_000
"""The number of new objects at which a search first collects the garbage of earlier ones, which holds large arrays."""
_CONTROL_GROUPS = {
    "": (("memory.max", "memory.high"), "memory.current", ""),
    "memory": (("memory.limit_in_bytes",), "memory.usage_in_bytes", "total_"),
}
"""For Linux cgroups v2 and v1: the limit files, the usage file, and the prefix of the ``memory.stat`` entries that
include subgroups. Above ``memory.high`` the kernel throttles the process."""


def available_memory(root: Path = Path("/")) -> int:
    """Return the bytes available without swapping, capped by the cgroup limits of a container or batch job.

    Args:
        root: the folder that contains ``proc`` and ``sys``.
    """
    import psutil

    return min([int(psutil.virtual_memory().available), *_left_in_cgroups(root)])


def free_memory() -> int:
    """Return the bytes that this process can still allocate, also under ``ulimit -v``."""
    return int(max(0, min(available_memory(), address_space_left())))


def is_address_space_used_up() -> bool:
    """Return whether all work must end, because a limit such as ``ulimit -v`` is nearly reached."""
    return address_space_left() < LAST_ADDRESS_RESERVE_BYTES


def limiting_setting(wanted: int | None) -> str:
    """Return what a user must raise to give a search more memory: "--memory", or a limit such as "ulimit -v".

    Args:
        wanted: the memory limit of the search, if one was given.
    """
    limit = address_limit()
    if limit is None:
        return "--memory"
    left = available_memory() if wanted is None else wanted - in_use() + ADDRESS_RESERVE_BYTES
    return limit.name if limit.left < left else "--memory"


def _left_in_cgroups(root: Path) -> Iterator[int]:
    """Yield the bytes left in each cgroup that contains this process. The page cache counts as free."""
    try:
        groups = dict(line.split(":", 2)[1:] for line in (root / "proc/self/cgroup").read_text().splitlines())
    except OSError, ValueError:
        return
    for controller, (limits, usage, prefix) in _CONTROL_GROUPS.items():
        own = Path(groups.get(controller, "").lstrip("/"))
        for group, limit in itertools.product((own, *own.parents), limits):
            folder = root / "sys/fs/cgroup" / controller / group
            with suppress(OSError, ValueError):  # not visible in a container, or the limit is "max"
                left = int((folder / limit).read_text()) - int((folder / usage).read_text())
                used = dict(line.split() for line in (folder / "memory.stat").read_text().splitlines())
                yield left + sum(int(used.get(f"{prefix}{age}_file", 0)) for age in ("active", "inactive"))


def in_use() -> int:
    """Return the memory used by this process, in bytes."""
    return int(_process(os.getpid()).memory_info().rss)


@cache
def _process(number: int) -> Any:
    """Return the ``psutil.Process`` for a pid. Cached, because the lookup takes longer than a small search step."""
    import psutil

    return psutil.Process(number)


def peak() -> int:
    """Return the peak memory of this process, in bytes."""
    try:
        import resource
    except ImportError:  # Windows
        import psutil

        return int(psutil.Process().memory_info().peak_wset)
    most = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return most if sys.platform == "darwin" else most << 10


def release_freed_memory() -> None:
    """Return freed memory to the operating system. glibc would otherwise keep much of it, and it would count as
    used."""
    if sys.platform == "linux" and hasattr(library := ctypes.CDLL(None), "malloc_trim"):
        library.malloc_trim(0)


@cache
def reuse_freed_memory() -> None:
    """Make glibc keep the temporary arrays of one batch for the next, which saves a third of the page faults.

    When a large block is freed, glibc raises its thresholds for mapping and trimming to that block's size, and twice
    that (see ``M_MMAP_THRESHOLD`` in mallopt(3)). The block's pages are never touched.
    """
    bytes(REUSED_BYTES)


class MemoryBudget:
    """The memory limit of this process during a search.

    It applies to resident memory. Under ``ulimit -v``, a search also leaves a reserve of address space, whatever limit
    was wanted.

    Args:
        wanted: the limit in bytes. The default is that of the running check, or else ``DEFAULT_SHARE`` of the
            available memory.
        among: the number of processes that share the available memory.
    """

    def __init__(self, wanted: int | None = None, among: int = 1) -> None:
        if wanted is None:
            wanted = current_limits().max_memory
        self._wanted, self._among, self._claimed = wanted, among, 0
        self._ample_until = 0.0
        """Until when small allocations need no measurement, by ``time.monotonic()``."""
        address_space = address_space_left()
        self._is_capped = address_space < math.inf
        self._address_reserve = min(ADDRESS_RESERVE_BYTES, address_space / 2)
        self._next_measurement = time.monotonic() + MEASURE_SECONDS
        if wanted is None and not self._is_capped:
            self._next_measurement += UNMEASURED_SECONDS

    @cached_property
    def limit(self) -> int:
        """The limit, in bytes."""
        if self._wanted is None:
            # Processes share the memory, but each has its own address space.
            return in_use() + int(DEFAULT_SHARE * min(available_memory() / self._among, address_space_left()))
        return int(min(self._wanted, in_use() + address_space_left()))

    @property
    def left(self) -> int:
        """The bytes left before the reserve is reached; may be negative."""
        left = self.limit - RESERVE_BYTES - in_use()
        return int(min(left, address_space_left() - self._address_reserve)) if self._is_capped else left

    def is_reached(self) -> bool:
        """Return whether the search must stop. Call it often, where the search can stop without losing work."""
        return self._is_due(delay=0.0) and self.left < 0

    def raise_if_exceeded(self, *, is_searching: bool) -> None:
        """Raise ``MemoryError`` if even the reserve is used up. Call it before each call of the model.

        One batch of a search may call the model thousands of times, and each result may be large. After a search,
        this tests only the address space, and ``MemoryOverrun`` applies the limit.
        """
        if not self._is_due(delay=MEASURE_SECONDS):  # the delay lets ``is_reached`` measure first
            return
        if self.left < -RESERVE_BYTES if is_searching else is_address_space_used_up():
            raise MemoryError

    def _is_due(self, delay: float) -> bool:
        """Return whether it is time for a measurement, and if so schedule the next."""
        now = time.monotonic()
        if now < self._next_measurement + delay:
            return False
        self._next_measurement = now + MEASURE_SECONDS
        return True

    def allows(self, more: int) -> bool:
        """Return whether the process may allocate ``more`` bytes."""
        self._claimed += more
        is_ample = (self._wanted is None and not self._is_capped) or time.monotonic() < self._ample_until
        if is_ample and self._claimed < UNCHECKED_ALLOCATION_BYTES:
            return True
        self._claimed = 0
        left = self.left
        self._ample_until = time.monotonic() + AMPLE_SECONDS if left - more > AMPLE_BYTES else 0.0
        return more <= left

    def claim(self, more: int) -> None:
        """Raise ``MemoryError`` unless the process may allocate ``more`` bytes."""
        if not self.allows(more):
            raise MemoryError


class MemoryOverrun:
    """Tells a watchdog when work that begins now must be aborted for its memory.

    The work may always allocate ``OVERRUN_BYTES``, so that a search which has stopped at its limit is still reported.

    Args:
        wanted: the limit in bytes, if one was given.
    """

    def __init__(self, wanted: int | None) -> None:
        self._ceiling = None if wanted is None else max(wanted, in_use()) + OVERRUN_BYTES
        self._cpu_started = time.process_time()
        self._next_measurement = 0.0

    def has_occurred(self) -> bool:
        """Return whether the process uses too much memory. It may be called often."""
        now = time.monotonic()
        if now < self._next_measurement:
            return False
        if self._ceiling is None:
            if time.process_time() < self._cpu_started + UNMEASURED_SECONDS:
                return False
            self._ceiling = in_use() + int(DEFAULT_SHARE * available_memory()) + OVERRUN_BYTES
        if in_use() > self._ceiling:
            return True
        self._next_measurement = now + MEASURE_SECONDS
        return False


class DiskFullError(MemoryError):
    """There is no room for more states on the disk."""


@contextmanager
def reduced_gc() -> Iterator[None]:
    """Run Python's cyclic garbage collector less often.

    Nearly all objects of a search stay alive, and scanning them repeatedly would take a sixth of the time spent in the
    model. Objects outside of cycles are still freed at once.
    """
    before = gc.get_threshold()
    young, middle, old = gc.get_count()
    if before[0] and young > GC_THRESHOLD_BETWEEN_SEARCHES and gc.isenabled():  # 0 means that it is disabled
        gc.collect(2 if old > before[2] > 0 else 1 if middle > before[1] else 0)
    # A search that finds the threshold raised must not restore that value: a search in another thread may end first.
    is_raised_here = 0 < before[0] < GC_THRESHOLD
    if is_raised_here:
        gc.set_threshold(GC_THRESHOLD, *before[1:])
    try:
        yield
    finally:
        if is_raised_here:
            gc.set_threshold(*before)


def format_size(amount: float) -> str:
    """Format a number of bytes, e.g. "1.5 GiB"."""
    for unit in ("bytes", "KiB", "MiB", "GiB"):
        if amount < 1024 or unit == "GiB":
            break
        amount /= 1024
    return f"{amount:,.0f} {unit}" if amount >= 100 or unit == "bytes" else f"{amount:,.1f} {unit}"
