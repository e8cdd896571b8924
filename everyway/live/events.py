"""What is kept of a schedule for the reader: its steps with their values, and how it failed."""

from __future__ import annotations

from attrs import define, frozen

from .search.schedule import Option


@define
class LiveEvent:
    """One step of a counterexample."""

    option: Option
    time: int
    """Virtual nanoseconds since the start, before the step."""
    request: str
    """The SQL, command or HTTP request with its values, or else what happened."""
    summary: str = ""
    server: str = ""
    source: str = ""
    """The line of the user's code, as ``file.py:12``."""
    answer: str = ""
    ending: str = ""
    """How the actor ended in this step, if it did."""


@frozen
class ScheduleFailure:
    """Why a schedule is a counterexample."""

    kind: str
    """``check``, ``exception`` in an actor, or ``stuck``."""
    message: str
    actors: tuple[str, ...] = ()
    source: str = ""
    exception: str = ""
    traceback: str = ""
    service: str = ""
    """The fake in which an assertion failed; the kind is then ``check``."""

    def is_like(self, other: ScheduleFailure | None) -> bool:
        """Return whether another schedule fails at the same place, if perhaps with other values."""
        return other is not None and self._place == other._place

    @property
    def _place(self) -> tuple[str, str, str]:
        return self.kind, self.source, self.exception
