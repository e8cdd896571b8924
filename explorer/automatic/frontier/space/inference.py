"""When the result of one check carries over to other fault budgets; ``docs/reference/semantics.md`` has the rules.

What a promise may read is guessed from its source, to plan the checks, and corrected by the reads that they record.
"""

from collections.abc import Callable, Collection, Iterable

from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import boundary_atom
from everyway.language import Network, System
from everyway.language.assumption import Assumption
from everyway.language.boundary import own_boundary
from everyway.language.faults import OUTAGES
from everyway.language.handler import Occasion
from everyway.language.node import Process
from everyway.language.reads import Read
from everyway.language.transition_system import TransitionSystem

_MESSAGE_NAMES = frozenset({"in_flight", "mailboxes"})
REPAIRED_FAULTS = frozenset({"crashes", "partitions", "cuts"})
"""The faults that a restart or a heal repairs."""
REPAIRABLE = (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK, PropertyKind.TEMPORAL)
"""The kinds of promises about whole runs, which a restart or another node can repair."""


def parts_read(
    system: TransitionSystem, properties: Iterable[Property], reads_of: Callable[[Property], Iterable[Read]]
) -> dict[str, frozenset[str]]:
    """Return for each promise the parts of a world on which its verdict has depended.

    These are what its predicates and its premise have read, and what the model's own boundary has. A bound does not
    count: it reads no budget, and the messages that a restart lets the network drop only keep a run within it.
    """
    boundary = None if own_boundary(system) is None else boundary_atom(system)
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


def is_about_dead_nodes(assumption: Assumption, prop: Property) -> bool:
    """Return whether an assumption of no crashes can only be meant for the nodes that stay down.

    That is so if it names a promise about recovery from crashes, which would otherwise promise nothing.
    """
    is_named = bool(assumption.promises) and assumption.applies_to(prop.name)
    return prop.awaits_restarts and is_named and assumption.at_most == (("crashes", 0),)


def free_faults(system: TransitionSystem) -> frozenset[str]:
    """Return the kinds of faults that add no states to the reduced search, in which anything may be late anyway."""
    if not isinstance(system, System):
        return frozenset()
    has_effects = system.has_handlers(Occasion.SUSPICION) or any(one.is_ordered for one in system.networks)
    return frozenset(
        {"premature", *(() if has_effects else OUTAGES), *(["losses"] if _is_unordered(system) else [])}
    )


def _is_unordered(system: System) -> bool:
    """Return whether there are only messages, no calls, and each may overtake any other."""
    has_calls = any(issubclass(kind, Process) for kind in system.node_classes)
    return not (has_calls or system.clocked) and system.networks <= {Network.BAG, Network.SET}
