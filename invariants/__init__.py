"""Invariant modules: the promises of classic problems, for any model.

Each module in ``MODULES`` is one problem, and ``consistency/`` has the consistency models of replicated objects.
``quantified.py`` has promises about every node or pair. ``machinery/`` has what all are built from; this package
exports its public names. ``README.md`` says where to start.
"""

from .machinery.attribute_fields import durable_fields
from .machinery.cold_restart import can_recover
from .machinery.needs import NODE_DOWN, PARTITIONED, Attribute, Excuse, Observed, ScopeNote, needs, vacuous_if
from .machinery.property import (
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
from .machinery.refinement import implements
from .machinery.sufficient_condition import true_if
from .machinery.temporal import (
    always_eventually,
    both,
    eventually,
    eventually_always,
    leads_to,
    never_again,
    stabilises,
    until,
)

MODULES = {
    "atomic_commit": "All commit or all abort, and nobody blocks.",
    "consensus": "All decide on one of the proposed values.",
    "leader_election": "At most one node leads in a term.",
    "replicated_log": "All replicas commit the same entries in the same order.",
    "mutual_exclusion": "At most one node holds the lock, and waiting nodes get it.",
    "delivery": "Every item arrives exactly once, and in order.",
}
"""The modules that ``--invariant`` can apply as a whole, with their lines in ``everyway list``."""

__all__ = [
    "NODE_DOWN",
    "PARTITIONED",
    "Attribute",
    "Broken",
    "Excuse",
    "Observed",
    "Property",
    "PropertyKind",
    "ScopeNote",
    "always",
    "always_eventually",
    "both",
    "broken",
    "can_recover",
    "durable_fields",
    "eventually",
    "eventually_always",
    "every_step",
    "implements",
    "leads_to",
    "needs",
    "never",
    "never_again",
    "no_deadlock",
    "possible",
    "recoverable",
    "stabilises",
    "true_if",
    "until",
    "vacuous_if",
]
