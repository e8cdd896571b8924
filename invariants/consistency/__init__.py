"""Consistency models of replicated objects.

``history.py`` defines operations and histories, ``objects.py`` the sequential specifications. ``checker.py`` decides
linearizability and sequential consistency of one recorded history, ``sessions.py`` session guarantees. ``observers.py``
checks all histories of a protocol during the search.
"""

from .checker import Judgement, linearizable, sequentially_consistent
from .history import Call, Gone, Happening, History, Invoked, Operation, Returned
from .objects import KeyValue, Lock, Queue, Register, SequentialObject
from .observers import (
    EverSeen,
    Linearizability,
    Recording,
    converged,
    has_pending_call,
    is_linearizable,
    is_sequentially_consistent,
    keeps_guarantee,
)
from .sessions import (
    monotonic_reads,
    monotonic_writes,
    read_your_writes,
    writes_follow_reads,
)

__all__ = [
    "Call",
    "EverSeen",
    "Gone",
    "Happening",
    "History",
    "Invoked",
    "Judgement",
    "KeyValue",
    "Linearizability",
    "Lock",
    "Operation",
    "Queue",
    "Recording",
    "Register",
    "Returned",
    "SequentialObject",
    "converged",
    "has_pending_call",
    "is_linearizable",
    "is_sequentially_consistent",
    "keeps_guarantee",
    "linearizable",
    "monotonic_reads",
    "monotonic_writes",
    "read_your_writes",
    "sequentially_consistent",
    "writes_follow_reads",
]
