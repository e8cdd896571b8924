"""Analyses a failing schedule: which requests conflict, on which row or key, and whether that is a known pattern.

``find_conflicts(operations_of(steps), ...)`` returns plain data, and needs no server. ``operations.py`` turns requests
into reads and writes, ``races.py`` and ``faults.py`` find the patterns, and ``ranking.py`` orders them.

The analysis reads the text of requests, so it does not see what triggers, views and functions do. It affects no
verdict. What it cannot establish from the recorded values, it leaves out.
"""

from .conflict import Conflict, Pattern
from .operations import Operation, operations_of
from .ranking import find_conflicts

__all__ = ["Conflict", "Operation", "Pattern", "find_conflicts", "operations_of"]
