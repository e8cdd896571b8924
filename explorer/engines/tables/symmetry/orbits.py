"""Orbits under the permutations of interchangeable nodes.

A function is symmetric on an orbit if it commutes with each generator of the group at every member. That takes two
renamings per member and group, however many permutations there are.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any, NamedTuple

from everyway.language.faults import FAULT_KINDS
from everyway.language.reads import Parts, Read, messages_of

Names = Mapping[str, str]


class Orbit[T](NamedTuple):
    """The members of an orbit, the given one first, and how they are connected."""

    members: dict[Hashable, T]
    """By their keys, in the order of discovery."""
    edges: list[tuple[Hashable, Names, Hashable]]
    """The key of a member, a generator, and the key of the renamed member."""


def generators_of(groups: Sequence[Sequence[str]]) -> list[dict[str, str]]:
    """Return generators of the symmetry group: for each set of nodes a swap, and a rotation if it has more than two."""
    found = [{one: other, other: one} for one, other, *_ in groups]
    return found + [
        dict(zip(group, [*group[1:], group[0]], strict=True)) for group in groups if len(group) > 2
    ]


def find_orbit[T](
    first: T,
    generators: Sequence[Names],
    rename: Callable[[T, Names], Sequence[T]],
    key_of: Callable[[T], Hashable],
    max_size: float,
) -> Orbit[T] | None:
    """Return the orbit of a value; None if it has more than ``max_size`` members.

    Args:
        first: the value.
        generators: the permutations to apply.
        rename: returns the forms that a value has under a permutation; usually one.
        key_of: identifies a member. Values with equal keys must have equal keys after renaming.
        max_size: the limit on the number of members.
    """
    orbit = Orbit({key_of(first): first}, [])
    waiting = list(orbit.members.items())
    for key, member in waiting:
        if len(waiting) > max_size:
            return None
        for names in generators:
            for other in rename(member, names):
                orbit.edges.append((key, names, there := key_of(other)))
                if there not in orbit.members:
                    orbit.members[there] = other
                    waiting.append((there, other))
    return orbit


def find_orbit_by_swaps[T](
    first: T, swaps: Sequence[Names], rename: Callable[[T, Names], T], key_of: Callable[[T], Hashable]
) -> Orbit[T]:
    """Like ``find_orbit``, without a limit. A swap is its own inverse, so each edge is listed in one direction only."""
    orbit = Orbit({key_of(first): first}, [])
    waiting, reached = list(orbit.members.items()), set[tuple[Hashable, int]]()
    for key, member in waiting:
        for number, names in enumerate(swaps):
            if (key, number) not in reached:
                there = key_of(other := rename(member, names))
                orbit.edges.append((key, names, there))
                reached.add((there, number))
                if there not in orbit.members:
                    orbit.members[there] = other
                    waiting.append((there, other))
    return orbit


def view_of(reads: Sequence[Read], worlds: Sequence[Any], action: Any) -> Hashable:
    """Return the values of some reads in a state, or in the states before and after an action."""
    values = [_value(read, action if read.part == "action" else worlds[read.world]) for read in reads]
    return (*values, *map(type, values))


def _value(read: Read, source: Any) -> Any:
    """Return the value of a read in an action, the parts of a world, or a state of shared variables."""
    match read.part:
        case "node":
            seen = source.states[read.position]
        case "observer":
            seen = source.memory[read.position]
        case "action":
            seen = source
        case "variable":
            return (source.cells if isinstance(source, Parts) else source._cells)[read.position]
        case "up":
            return source.up[read.position]
        case "messages":
            mailbox = source.mailboxes()[read.position]
            return messages_of(read.field, mailbox) if read.field else mailbox
        case "left" if read.field:
            return source.left[FAULT_KINDS.index(read.field)]
        case _:
            return getattr(source, read.part)
    # Nodes of one group may be of different classes, so a field that was read of one may be missing in another.
    return getattr(seen, read.field, None) if read.field else seen
