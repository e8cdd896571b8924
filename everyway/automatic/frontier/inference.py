"""Faults that a promise need not be searched under, because its result follows from a search without them.

``docs/semantics.md`` states the rules. What a promise may read is guessed from its source, to plan the checks. A result
is extended only if the reads that the search has recorded confirm the guess.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from everyway.explorer.reads import Read
from everyway.inspection.references import names_in
from everyway.invariants.fair_runs import properties_to_evaluate
from everyway.invariants.property import Property, PropertyKind
from everyway.invariants.state_constraint import boundary_atom
from everyway.language import Network, System
from everyway.language.boundary import boundary_of
from everyway.language.node import Process
from everyway.language.purity.model_code import ModelCode
from everyway.language.transition_system import TransitionSystem

SOUND_FAULTS = frozenset(
    {
        "losses",
        "duplicates",
        "crashes",
        "restarts",
        "partitions",
        "heals",
        "suspicions",
        "premature",
        "cuts",
        "wipes",
    }
)
"""The faults in whose presence the rules of this module are known to hold."""
RELAXED_FAULTS = ("losses", "duplicates", "partitions", "premature", "cuts")
"""The faults of which a set network with early timeouts allows any number, without a budget."""
PARTITION_NAMES = frozenset(
    {"is_partitioned", "can_reach", "sides", "cut_off", "PARTITION", "HEAL", "is_fault", "is_repair"}
    | {"cut_links", "link", "CUT"}
)
"""Attributes through which a predicate or an observer can see a partition or a cut link."""
_MESSAGE_NAMES = frozenset({"in_flight", "mailboxes"})
_OTHER_NAMES = frozenset({"observer", "faults_left", "network"})
_NODE_PARTS = ("node", "up", "variable")
REPAIRABLE = (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK, PropertyKind.TEMPORAL)
"""The kinds of promises about whole runs, which a restart or another node can repair."""


def names_used(properties: Iterable[Property]) -> set[str]:
    """Return the names in the code of some properties, and in all that it calls."""
    atoms = properties_to_evaluate(list(properties))
    code = ModelCode([part for prop in atoms for part in (prop.predicate, prop.when) if part])
    return {name for function in code.functions for name in names_in(function.__code__)}


def parts_read(
    system: TransitionSystem, properties: Iterable[Property], reads_of: Callable[[Property], Iterable[Read]]
) -> dict[str, frozenset[str]]:
    """Return for each promise the parts of a world on which its verdict has depended.

    These are what its predicates and its premise have read, and what the boundary of the search has.
    """
    boundary = boundary_atom(system)
    common = [] if boundary is None else [boundary]
    return {
        prop.name: frozenset(
            read.part for atom in (*properties_to_evaluate([prop]), *common) for read in reads_of(atom)
        )
        for prop in properties
    }


def restarts_repair(prop: Property, names: Collection[str]) -> bool:
    """Return whether more restarts may remove a violation of a promise whose code has these names.

    They do so for a safety promise only if it reads messages, which are dropped while their receiver may restart.
    """
    return prop.kind in REPAIRABLE or not _MESSAGE_NAMES.isdisjoint(names)


def seems_node_invariant(prop: Property, names: Collection[str]) -> bool:
    """Return whether a promise, whose code has these names, seems to be an invariant that reads only the nodes."""
    return is_node_invariant(prop, ()) and (PARTITION_NAMES | _MESSAGE_NAMES | _OTHER_NAMES).isdisjoint(names)


def is_node_invariant(prop: Property, reads: Iterable[Read]) -> bool:
    """Return whether a promise is an invariant that has read only nodes, whether they are up, and variables."""
    is_invariant = prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER)
    return is_invariant and all(read.part in _NODE_PARTS for read in reads)


def delaying_faults(system: TransitionSystem) -> frozenset[str]:
    """Return the kinds of faults that only delay messages in a system, and so lead to no new states of its nodes."""
    if not isinstance(system, System) or system.has_late_timeouts or system.clocked or boundary_of(system):
        return frozenset()
    if system.faults.other_than(SOUND_FAULTS):
        return frozenset()
    return frozenset({"partitions", "cuts", *(["losses"] if _is_unordered(system) else [])})


def free_faults(system: TransitionSystem) -> frozenset[str]:
    """Return the kinds of faults that add no states to the reduced search, in which anything may be late anyway."""
    may_lose = isinstance(system, System) and _is_unordered(system)
    return frozenset({"partitions", "cuts", "premature", *(["losses"] if may_lose else [])})


def can_relax(system: TransitionSystem) -> bool:
    """Return whether a set network with early timeouts reaches all node states that ``RELAXED_FAULTS`` lead to."""
    if not isinstance(system, System) or system.faults.other_than(SOUND_FAULTS):
        return False
    return _is_unordered(system) and not (system.links or boundary_of(system))


def _is_unordered(system: System) -> bool:
    """Return whether there are only messages, no calls, and each may overtake any other."""
    has_calls = any(issubclass(kind, Process) for kind in system.node_classes)
    return not (has_calls or system.clocked) and system.networks <= {Network.BAG, Network.SET}
