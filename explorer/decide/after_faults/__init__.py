"""Confirms progress under faults by a search without faults, from each state in which the network may have drained.

1. The reduced search lists these drained states. A bound limits only its timeouts and faults.
2. Its tables must show that deliveries alone end, and that only finitely many steps change a node or an observer until
   a timeout fires. Heartbeats that are a ``@choice`` may go on.
3. An ordinary check without faults starts from all drained states.

After its last fault and repair, a fair run reaches a drained state, or one that heartbeats lead to from there. So its
end is a run of step 3. For ``leads_to``, step 1 also checks that the premise stays true until the goal is. The audit
looks up each sampled state in the list. ``docs/internals/reductions.md`` says what a pass covers.

``conditions.py`` has what the argument needs, ``outages.py`` the two guards against bugs behind a long outage, and
``search.py`` the engine. It grants passes, and never reports a violation.
"""

from .conditions import describe_obstacle
from .search import AFTER_FAULTS

__all__ = ["AFTER_FAULTS", "describe_obstacle"]
