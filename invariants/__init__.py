"""Properties: safety (``property.py``), liveness (``temporal.py``) and refinement (``refinement.py``).

``automaton.py`` translates a temporal formula into a Büchi automaton, ``progression.py`` evaluates it along a run, and
``fair_runs.py`` checks whether a lasso is fair and satisfies it. ``traps.py`` confirms that a goal is unreachable.
``atomic_commit.py`` has the properties of transaction commit, ``consistency/`` those of replicated objects.
``unused.py`` finds promises that nothing uses.
"""

from .property import (
    Broken,
    Property,
    PropertyKind,
    always,
    broken,
    every_step,
    never,
    no_deadlock,
    possible,
    recoverable,
)
from .refinement import implements
from .temporal import (
    always_eventually,
    eventually,
    eventually_always,
    leads_to,
    never_again,
    stabilises,
    until,
)

__all__ = [
    "Broken",
    "Property",
    "PropertyKind",
    "always",
    "always_eventually",
    "broken",
    "eventually",
    "eventually_always",
    "every_step",
    "implements",
    "leads_to",
    "never",
    "never_again",
    "no_deadlock",
    "possible",
    "recoverable",
    "stabilises",
    "until",
]
