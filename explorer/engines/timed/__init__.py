"""Decides properties under time bounds.

- ``zone.py`` defines sets of clock values (difference-bound matrices), and ``location.py`` worlds with their clocks.
- ``search.py`` is the breadth-first search over both. ``covering.py`` reduces it; ``hulls.py`` over-approximates it.
- ``loops.py`` decides temporal promises on a ``fair_graph.py``, and ``traps.py`` decides ``recoverable``.
  ``zero_time.py`` withholds a pass if messages stop time. ``beyond_bound.py`` follows waits that leave the bound.
- ``series.py`` runs these searches for one check; read it first.
- ``schedule.py`` computes the times of a counterexample's steps.

See ``language/time/timed_system.py`` for the semantics.

The search terminates on a finite untimed system, because each clock is bounded by a deadline or dropped once it exceeds
every bound. All bounds are closed, so digital clocks are equivalent (Henzinger, Manna & Pnueli 1992); they are the
reference semantics for replay and the oracle tests.
"""
