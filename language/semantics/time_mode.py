"""Whether a system is checked with clocks, and where their bounds come from."""

from enum import Enum, auto


class TimeMode(Enum):
    """How time restricts the runs of a system. ``System.time_mode`` decides it, and all other code asks that."""

    NONE = auto()
    """There are no clocks. Timeouts are late or early."""
    BOUNDS = auto()
    """A ``Timing`` bounds some delays and timeouts of a model without ``after=``."""
    DURATIONS = auto()
    """Each timer states its duration with ``after=``."""

    @property
    def is_timed(self) -> bool:
        """Whether there are clocks. Only a search over zones keeps to them; no random walk, beam or shrinking does."""
        return self is not TimeMode.NONE
