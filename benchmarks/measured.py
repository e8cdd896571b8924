"""The measurements of one run, and the errors that prevent a measurement."""

from __future__ import annotations

from attrs import frozen
from rivals import Measurement


class BenchmarkFailed(Exception):
    """A contestant failed or gave a wrong result, so its figures cannot be compared."""


class OutOfTime(BenchmarkFailed):
    """A run exceeded its time limit, and so cannot reach its target."""


@frozen
class Run:
    """One run of one contestant."""

    states: int
    transitions: int | None
    """None if the tool does not report it."""
    seconds: float
    """Time of the search alone."""
    bytes_per_state: float | None
    """As the tool reports it: see ``Measurement`` for other tools, and ``Statistics.memory`` for everyway."""
    note: str = ""
    wall: float | None = None
    """Wall time of the whole process, in seconds."""
    peak: int | None = None
    """Peak memory of the process, in bytes."""
    grown: float | None = None
    """Peak growth of the process during the search, in bytes per state."""

    @classmethod
    def of(cls, measured: Measurement) -> Run:
        """Convert another tool's measurement to a run."""
        return cls(
            measured.states, measured.transitions, measured.seconds, measured.bytes_per_state, measured.note
        )
