"""Liveness: decides temporal properties on the explored graph.

A run violates a property if the automaton of its negation (``invariants/machinery/automaton.py``) accepts it.
``product.py`` builds the reachable product of the state graph (``graph.py``) and the automaton. ``candidates.py``
reduces it to the vertices that may lie on cycles, ``cycles.py`` searches these for a fair accepting cycle, ``lasso.py``
extracts a stem and a loop, and ``decision.py`` returns the verdict. ``boundary.py`` qualifies one that rests on runs
that leave the boundary. ``stalls.py`` then takes the ``pending.py`` states of these runs, and follows them
``beyond.py`` it. ``held_timers.py`` withdraws a verdict that rests on a timer that never fires, and ``wait_graph.py``
finds the timers that the boundary keeps from firing.
"""
