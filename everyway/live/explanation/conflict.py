"""``Conflict``: the result of the analysis."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum
from typing import Any

from attrs import frozen

from .operations import Operation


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
        name = (self.pattern or "conflict").capitalize()
        return f"{name} on {self.server if self.target.startswith('/') else ''}{self.target}"
