"""Liveness: decides temporal properties on the explored graph.

A run violates a property if the automaton of its negation (``invariants/machinery/automaton.py``) accepts it.
``product.py`` builds the reachable product of the state graph (``graph.py``) and the automaton. ``candidates.py``
reduces it to the vertices that may lie on cycles, ``cycles.py`` searches these for a fair accepting cycle, ``lasso.py``
extracts a stem and a loop, and ``decision.py`` returns the verdict. ``boundary.py`` qualifies one that rests on runs
that leave the model's boundary, and ``held_timers.py`` one that rests on a timer that never fires.
``wait_graph.py`` finds the timers that the boundary keeps from firing.
"""
