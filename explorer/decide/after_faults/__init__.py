"""Confirms progress under faults by a search without faults, from each state in which the network may have drained.

``docs/internals/reductions.md`` has the argument. ``conditions.py`` has what it needs, ``outages.py`` the two guards
against bugs behind a long outage, and ``search.py`` the engine. It grants passes, and never reports a violation.
"""

from .conditions import describe_obstacle
from .search import AFTER_FAULTS

__all__ = ["AFTER_FAULTS", "describe_obstacle"]
