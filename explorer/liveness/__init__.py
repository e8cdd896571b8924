"""Liveness: decides temporal properties on the explored graph.

A run violates a property if the automaton of its negation (``invariants/machinery/automaton.py``) accepts it.
``product.py`` builds the reachable product of the state graph (``graph.py``) and the automaton. ``candidates.py``
reduces it to the vertices that may lie on cycles, ``cycles.py`` searches these for a fair accepting cycle, ``lasso.py``
extracts a stem and a loop, and ``decision.py`` returns the verdict. ``recoverability.py`` decides AG EF.

The other modules find the waits that a boundary has cut off, by ``reachability.py``; ``stalls/`` follows them.
``boundary.py`` qualifies a verdict that rests on such waits, ``pending.py`` has the states in which a goal is owed, and
``wait_graph.py`` those in which a late timer waits.
"""
