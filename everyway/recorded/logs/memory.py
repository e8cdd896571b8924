"""Refuses a log or history that does not fit into memory, before the operating system ends the process."""

import traceback
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cached_property

from everyway.explorer.control.memory import (
    DEFAULT_SHARE,
    UNCHECKED_ALLOCATION_BYTES,
    format_size,
    free_memory,
)
from everyway.language import UsageError

LINE_BYTES, KEY_BYTES = 400, 60
"""Low estimates of the memory for a record, and for each of its keys, in addition to two copies of its text."""
RECORDS_PER_CHECK = 20_000
MIN_FREE_BYTES = 64 << 20
"""Reading stops when less memory is left. It must suffice for ``RECORDS_PER_CHECK`` records."""


class InputBudget:
    """Adds up the estimated memory for some input, and raises ``MemoryError`` if it exceeds the free memory."""

    def __init__(self) -> None:
        self._needed = 0

    @cached_property
    def _limit(self) -> float:
        return DEFAULT_SHARE * free_memory()

    def add(self, more: int) -> None:
        """Count a number of bytes."""
        self._needed += more
        if self._needed > UNCHECKED_ALLOCATION_BYTES and self._needed > self._limit:
            raise MemoryError

    def add_text(self, chunk: bytes) -> None:
        """Count the records within a part of a file. An indented line continues a record."""
        lines = chunk.count(b"\n") - chunk.count(b"\n ") - chunk.count(b"\n\t")
        self.add(2 * len(chunk) + LINE_BYTES * lines + KEY_BYTES * (chunk.count(b":") + chunk.count(b"=")))


def while_memory_lasts[T](records: Iterable[T]) -> Iterator[T]:
    """Yield records, and raise ``MemoryError`` when the memory is nearly used up."""
    for count, record in enumerate(records, 1):
        if count % RECORDS_PER_CHECK == 0 and free_memory() < MIN_FREE_BYTES:
            raise MemoryError
        yield record


@contextmanager
def refusing_large_input(subject: str, advice: str) -> Iterator[None]:
    """Turn a ``MemoryError`` into a ``UsageError`` that names the input and says what to do."""
    try:
        yield
    except MemoryError as error:
        traceback.clear_frames(error.__traceback__)  # frees what has been read
        raise UsageError(
            f"{subject} is too large for the available memory ({format_size(free_memory())}). {advice}"
        ) from None
