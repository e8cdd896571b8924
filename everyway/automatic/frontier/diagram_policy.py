"""Decision diagrams in the automatic search: a second way to search a large configuration completely.

Saturation is orders of magnitude faster than enumeration on some protocols, and slower on others. So it is tried with a
small, fixed amount of work before an expensive check is continued, and abandoned for a model on which it keeps failing.
"""

from __future__ import annotations

from attrs import define, field

from .cached_checker import CheckResult
from .configurations import Configuration

MIN_STATES = 100_000
"""Diagrams are tried only after a check that visited at least this many states without finishing."""
STATES_PER_WORK = 200_000
"""The typical speed of an explicit search. A try counts as a success only if it was faster."""
DIAGRAM_WORK, DEFAULT_CONFIGURATION_WORK = 2.0, 5.0
"""The work limit of one try. The default configuration gets more, because the verdict depends on it."""
MAX_BUDGET_SHARE = 0.25
"""A try may take at most this share of the remaining budget."""
DIAGRAM_WIDTH = 0
"""Stands for the beam width in the journal's key of a check with diagrams."""
SPARE_FAILURES = 2
"""Diagrams are abandoned when their failures exceed their successes by this number."""


@define
class DiagramPolicy:
    """Decides which configurations are tried with diagrams. Each is tried at most once."""

    default: Configuration
    _tried: set[Configuration] = field(factory=set, init=False)
    _credit: int = field(default=SPARE_FAILURES, init=False)
    """A try costs 1 when it starts, and a success earns 2."""

    def work_for(self, config: Configuration, states: int, work_left: float) -> float:
        """Return the work limit of a try before the next explicit check of a configuration; 0 for no try."""
        is_default = config == self.default
        work = DEFAULT_CONFIGURATION_WORK if is_default else DIAGRAM_WORK
        if config in self._tried or states < MIN_STATES or work > MAX_BUDGET_SHARE * work_left:
            return 0
        return work if self._credit > 0 or is_default else 0

    def start(self, config: Configuration) -> None:
        """Record that a try has started."""
        self._tried.add(config)
        self._credit -= 1

    def record(self, result: CheckResult) -> None:
        """Record the result of a try."""
        if result.is_complete and result.states >= STATES_PER_WORK * result.effort.diagram_work:
            self._credit += 2
