"""Implicit promises: properties that every check of a system decides without being requested.

Nodes name them in ``Node._implicit_promises``. They are reported only when they are violated.
"""

from collections.abc import Iterable, Sequence
from typing import Any

import attrs
from attrs import frozen

from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property
from everyway.language.transition_system import TransitionSystem, initial_nodes


@frozen
class ImplicitPromise(Property):
    """A property that is checked alongside the requested ones. It does not keep a search from stopping early."""


def promises_of_nodes(system: TransitionSystem) -> list[Property]:
    """Return the properties that the nodes of a system promise implicitly."""
    nodes = initial_nodes(system).values()
    return list(dict.fromkeys(prop for node in nodes for prop in node._implicit_promises()))


def implicit_promises(system: TransitionSystem, asked: Sequence[Property]) -> tuple[ImplicitPromise, ...]:
    """Return the implicit promises of a system, except those that were also requested explicitly."""
    taken = {prop.name for prop in asked}
    found = []
    for prop in promises_of_nodes(system):
        if not any(other.predicate is prop.predicate for other in asked):
            name = f"{prop.name} (implicit)" if prop.name in taken else prop.name
            fields: dict[str, Any] = {**attrs.asdict(prop, recurse=False), "name": name}
            found.append(ImplicitPromise(**fields))
    return tuple(found)


def is_implicit(prop: Property) -> bool:
    """Return whether a property is an implicit promise."""
    return isinstance(prop, ImplicitPromise)


def reported(verdicts: Iterable[Verdict]) -> tuple[Verdict, ...]:
    """Return the verdicts on the requested properties, and on the implicit promises that were seen broken."""
    return tuple(
        verdict
        for verdict in verdicts
        if verdict.outcome is Outcome.VIOLATED or verdict.is_doubted or not is_implicit(verdict.property)
    )
