"""Explores the reachable states of a system and decides its properties.

``check.py`` defines a check: the system, the properties and the options of the search; ``implicit.py`` adds the
properties that nodes promise by themselves.
``engine.py`` chooses an engine: ``reference.py``, a plain search, or ``tables/``, the fast engine, which must agree
with it on everything. Both work within ``limits.py`` and ``time_limit.py``, and return ``verdict.py`` and
``statistics.py``. ``large/`` lets a search on tables use a disk, and several processes.

``recoverability.py`` decides AG EF, ``liveness/`` promises over time, ``timed/`` time bounds, and ``probability.py``
(with ``decision_process.py``) the probability of a goal. ``frontier/`` chooses the bounds itself, check by check, and
``danger.py`` tells how near each state is to breaking a promise. ``vacuity.py`` reports what never happened,
``growth.py`` which part of the state keeps growing, and ``purity.py`` impure predicates. ``conformance.py`` makes
unit tests for an implementation, ``reconstruction.py`` finds the run behind recorded logs. ``recording.py`` (with
``reads.py``) records which parts of a state a predicate reads.
"""

from .check import Check, CheckOptions, Engine, Search
from .engine import Explored, explore
from .growth import Growth, fastest_growing
from .limits import DEFAULT_MAX_STATES, Limits
from .recoverability import Edge, trapped_states
from .reference import Exploration, TransitionSystem
from .statistics import CountedAction, Statistics
from .time_limit import ProgressCallback
from .vacuity import Finding, vacuity
from .verdict import Outcome, Path, Verdict, Visit

__all__ = [
    "DEFAULT_MAX_STATES",
    "Check",
    "CheckOptions",
    "CountedAction",
    "Edge",
    "Engine",
    "Exploration",
    "Explored",
    "Finding",
    "Growth",
    "Limits",
    "Outcome",
    "Path",
    "ProgressCallback",
    "Search",
    "Statistics",
    "TransitionSystem",
    "Verdict",
    "Visit",
    "explore",
    "fastest_growing",
    "trapped_states",
    "vacuity",
]
