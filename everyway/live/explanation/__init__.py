"""Finds the cause of a failing schedule. A cause is named only if an experiment has confirmed it.

``operations.py`` turns requests into reads and writes. From these, ``races.py`` and ``faults.py`` propose candidates
that fit known patterns, and ``ranking.py`` orders them. ``causes.py`` tests each with ``experiments.py``, which replays
the schedule with two steps swapped or a fault removed. If none passes, the experiments search for a pair themselves,
and ``unnamed.py`` describes it. ``diagnosis.py`` does all this for a live test, and ``request_log.py`` prepares the
result for the reader. None of it affects a verdict.
"""

from .conflict import Conflict, Pattern
from .operations import Operation, operations_of

__all__ = ["Conflict", "Operation", "Pattern", "operations_of"]
