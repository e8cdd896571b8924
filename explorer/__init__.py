"""Explores the reachable states of a system and decides its properties.

``check.py`` defines a check: the system, the properties and the search options. ``decide.py`` decides it: the
``portfolio/`` chooses among the ``engines/``, which implement the interface of ``engine.py``. The searches must agree.
They respect ``control/`` and ``time_limit.py``, and return the types of ``verdict.py`` and ``statistics.py``.
``resolvers/`` finds the model and the promises that a name stands for.

- ``search.py``: the plain search over Python states. Read it first. ``reference.py`` adds the properties and their
  verdicts to it, and ``reference_graph.py`` the queries on its graph.
- ``tables/``: the fast search over rows of integers. ``large/`` runs it on disk and on several processes.
- ``diagrams/``: the search over sets of states, with decision diagrams.
- ``reduction/``: the search for promises about nodes, with exact reductions.

``dead_messages/`` and ``renaming.py`` (symmetry) let the table engine visit fewer states. ``audit.py`` repeats a
``sample.py`` of each search without any shortcut, before "holds" is reported. ``copies/`` repeats a violation with
every copy of a message sent. ``conclusion/`` turns the searches of any command into its verdicts and notices.
``undeliverable/`` makes a check finite in which messages pile up at a node that can never restart.

Other kinds of search:

- ``recoverability.py``, ``liveness/``, ``timed/``, ``mdp/``: AG EF, temporal properties, time bounds, probabilities.
- ``stalls/``: follows the waits that a bound has cut off, through the ``regions/`` beyond it.
- ``simulation/``: random walks. ``shrinking/``: shortens a counterexample that was found by sampling.

Analyses around a search:

- ``mistakes/``: examines the model for vacuous promises, slips and impure code.
- ``growth.py``, ``bottleneck.py``: the part of the state that kept growing in a search, or that made it slow.
- ``growth_probe.py``: finds what grows without end, by the random runs of ``weighted_runs.py``.
- ``growth_jumps.py``: finds the steps that raise such a part by much, for which a bound must leave room.
- ``distance.py``: each state's distance to a violation.
- ``provenance/``: whether a stored search is still valid.

The searches that choose their own checks, such as the novelty search, are in ``everyway/automatic/``.
"""

from everyway.language.transition_system import TransitionSystem

from .check import Check, CheckOptions, Engine, Search
from .control.limits import DEFAULT_MAX_STATES, Limits
from .deprecated import install as _install_deprecated
from .engine import Explored
from .growth import Growth, fastest_growing
from .mistakes.vacuity import Finding, vacuity
from .portfolio import explore
from .recoverability import Edge, trapped_states
from .reference import Exploration
from .statistics import CountedAction, Statistics
from .time_limit import ProgressCallback
from .verdict import Outcome, Path, Verdict, Visit, Waits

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
    "Waits",
    "explore",
    "fastest_growing",
    "trapped_states",
    "vacuity",
]

_install_deprecated(globals())
