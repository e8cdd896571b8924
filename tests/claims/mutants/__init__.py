"""Mistakes in models that change what comes out of claims: for each claim the classes that make them.

A mutant is a variant of the claim's protocol, or of one of its nodes. One file holds those of one file of claims.
"""

from __future__ import annotations

from functools import cache

import attrs

from everyway import Node

from . import basics, cap_and_base, paxos, raft, three_phase_commit, transactions, two_phase_commit

SYSTEMS = (basics, cap_and_base, transactions, two_phase_commit, three_phase_commit, paxos, raft)
MUTANTS = {claim: mutants for system in SYSTEMS for claim, mutants in system.MUTANTS.items()}


def mutated(subject, mutant):
    """Return a claim's model with a mistake in it, under its own parameters; None if that makes no other model."""
    if type(subject) is mutant:
        return None
    if isinstance(subject, mutant.__bases__[0]):
        return varied(subject, mutant)
    if not issubclass(mutant, Node):
        return None

    class Mutated(type(subject)):
        def nodes(self):
            return {
                name: varied(node, mutant) if isinstance(node, mutant.__bases__[0]) else node
                for name, node in super().nodes().items()
            }

    return varied(subject, Mutated)


def varied(value, variant):
    """Return a value as one of the variant's class; a protocol's parameter that has another default there gets that."""
    own = type(value)
    kind = mixed(variant, own)
    defaults = {declared.name: declared.default for declared in attrs.fields(kind)}
    same = [
        declared
        for declared in attrs.fields(own)
        if declared.name in defaults
        and (issubclass(variant, Node) or defaults[declared.name] == declared.default)
    ]
    return kind(**{declared.alias: getattr(value, declared.name) for declared in same})


@cache
def mixed(variant, own):
    """Return the variant, with what a model's own class changes, unless the variant is what that deviates from."""
    if issubclass(variant, own) or issubclass(own, variant):
        return variant
    kind = type(variant.__name__, (variant, own), {"__doc__": variant.__doc__})
    return attrs.frozen(kind, field_transformer=those_without_a_default_first)


def those_without_a_default_first(_, fields):
    """Return fields in an order in which a class may have them."""
    return sorted(fields, key=lambda declared: declared.default is not attrs.NOTHING)
