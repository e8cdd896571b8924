"""For each claim, the mutants that change its results.

A mutant is a subclass of the claim's protocol or of one of its nodes. Each module matches one module of
claims.
"""

from functools import cache

import attrs

from everyway import Node

from . import basics, cap_and_base, paxos, raft, three_phase_commit, transactions, two_phase_commit

SYSTEMS = (basics, cap_and_base, transactions, two_phase_commit, three_phase_commit, paxos, raft)
MUTANTS = {claim: mutants for system in SYSTEMS for claim, mutants in system.MUTANTS.items()}


def mutated(subject, mutant):
    """Return a claim's model with a mutant applied and its parameters kept, or None if the mutant does not apply."""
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
    """Return a value converted to the variant's class. A parameter whose default the variant changes gets that."""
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
    """Return a class that combines the variant with the model's own class, unless one derives from the other."""
    if issubclass(variant, own) or issubclass(own, variant):
        return variant
    kind = type(variant.__name__, (variant, own), {"__doc__": variant.__doc__})
    return attrs.frozen(kind, field_transformer=required_fields_first)


def required_fields_first(_, fields):
    """Order fields as attrs requires: those without a default first."""
    return sorted(fields, key=lambda declared: declared.default is not attrs.NOTHING)
