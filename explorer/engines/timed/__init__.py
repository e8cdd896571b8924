"""Decides properties under time bounds.

``zone.py`` defines sets of clock values (difference-bound matrices), ``location.py`` worlds with their running
clocks, and ``search.py`` the breadth-first search over both. ``covering.py`` reduces it.
``schedule.py`` computes the times of a counterexample's steps. See
``language/time/timed_system.py`` for the semantics.

The search terminates on a finite untimed system, because each clock is bounded by a deadline or dropped once it exceeds
every bound. All bounds are closed, so digital clocks are equivalent (Henzinger, Manna & Pnueli 1992); they are the
reference semantics for replay and the oracle tests.
"""
