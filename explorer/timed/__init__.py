"""Decides properties under time bounds.

``zone.py`` defines sets of clock values (difference-bound matrices), ``location.py`` worlds with their running
clocks, and ``search.py`` the breadth-first search over both. ``covering.py`` reduces it.
``schedule.py`` computes the times of a counterexample's steps. See
``language/time/timed_system.py`` for the semantics, and ``docs/how-to/time.md`` for why zones decide it.
"""
