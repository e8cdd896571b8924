"""``Conflict``, the result of the analysis, and ``Candidate``, a conflict that has yet to pass its test."""

from collections.abc import Iterable
from enum import StrEnum
from typing import Any

from attrs import frozen

from .operations import Operation

Swap = tuple[int, int]
"""The numbers of two steps, the earlier one first."""
NEXT_COMMIT = 0
"""In a swap, the commit of a conflict's first step, if the schedule has ended before it."""


class Pattern(StrEnum):
    """A known kind of bug. If a schedule shows several that concern the failure equally, the first is reported."""

    DEADLOCK = "deadlock"
    REPEATED_WRITE = "repeated write"
    DUAL_WRITE = "dual write"
    EXPIRED_LOCK = "expired lock"
    READ_BEFORE_COMMIT = "read before commit"
    LOST_UPDATE = "lost update"
    CHECK_THEN_INSERT = "check then insert"
    CHECK_THEN_UPDATE = "check then update"
    WRITE_SKEW = "write skew"
    STALE_CACHE = "stale cache"
    READ_SKEW = "read skew"
    CRASH_AFTER_WRITE = "crash after a write"


@frozen
class Conflict:
    """Requests of a schedule that interfere with each other, or with a fault. Steps are numbered from 1."""

    pattern: Pattern | None
    """None unless the recorded requests and answers show every part of a pattern."""
    server: str
    target: str
    """The table, the key, or the path of an HTTP request."""
    row: str
    """Such as ``id = 1``; empty if there is no single row."""
    columns: tuple[str, ...]
    description: str
    """What happened, in sentences with the values."""
    steps: tuple[int, ...]
    """The requests and faults that take part, in order."""
    culprit: int | None = None
    """The step that did the damage, if the pattern has one."""
    read: str | None = None
    """The value of the first column that the losing actor read, as SQL."""
    written: tuple[str, ...] = ()
    """The values that were written to that column, in order."""
    stale_read: int | None = None
    """The read that missed another actor's write, and on which its actor then relied."""
    experiment: str = ""
    """The replay that has confirmed it as a cause, as a sentence; empty if none has."""

    @classmethod
    def on(
        cls,
        operation: Operation,
        pattern: Pattern | None,
        description: str,
        steps: Iterable[int],
        columns: Iterable[str] = (),
        **more: Any,
    ) -> Conflict:
        """Return a conflict on the row or key of an operation."""
        place = (operation.server, operation.target, operation.row)
        return cls(pattern, *place, tuple(columns), description, tuple(sorted(set(steps))), **more)

    @property
    def title(self) -> str:
        """The pattern and the target, as in "Lost update on account"."""
        name = (self.pattern or "conflict").capitalize() if self.experiment else "Overlap"
        if not self.target:
            return "Cause" if self.experiment else name
        return f"{name} on {self.server if self.target.startswith('/') else ''}{self.target}"


@frozen
class Candidate:
    """A conflict that fits a pattern. It is a cause if each of its experiments removes the failure."""

    conflict: Conflict
    swaps: tuple[Swap, ...] = ()
    """The pairs whose order it blames. A write and its actor's crash are a pair, too."""
    fault: int | None = None
    """The fault that it blames."""
    repetition: int | None = None
    """The step that repeats a request after a crash. The failure must go away if its actor stops before it."""
