"""Deadlines: what ``now() + 30 s`` is in real code. Nodes store them, send them and test ``has_passed``.

A running deadline is a *slot* of the node that has made it, and each slot is a timer of that node. When the timer
expires, every occurrence of the deadline in the world becomes ``PASSED``. So the slot is free again at once, no stale
copy can come back to life, and ``has_passed`` reads nothing but the value. ``semantics/deadline_slots.py`` does that.

All deadlines that have passed are equal in the model, unlike real timestamps. So a model must not compare them.
"""

from .declaration import DeadlineDeclaration, deadline
from .readers import DeadlineReaders
from .value import (
    ONLY_HAS_PASSED,
    PASSED,
    TESTED,
    Deadline,
    answering_tests,
    expiry_of,
    label_of,
    labelled,
    timer_of_deadline,
)

__all__ = [
    "ONLY_HAS_PASSED",
    "PASSED",
    "TESTED",
    "Deadline",
    "DeadlineDeclaration",
    "DeadlineReaders",
    "answering_tests",
    "deadline",
    "expiry_of",
    "label_of",
    "labelled",
    "timer_of_deadline",
]
