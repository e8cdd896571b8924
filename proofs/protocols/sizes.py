"""A protocol and its promises at other values of the parameters."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from attrs import NOTHING, evolve, fields_dict, frozen

from everyway.invariants import Property
from everyway.language import Protocol

from .trusted.translation.declarations import Range, computed_defaults


@frozen
class Resized:
    """A protocol with other parameters, and the promises as it lists them."""

    protocol: Protocol
    promises: list[Property]
    values: dict[str, int]


def is_listed(promise: Property, protocol: Protocol) -> bool:
    """Return whether a protocol lists a promise. ``promises()`` may make a new closure at each call."""

    def identity(candidate: Property) -> Any:
        function = candidate.predicate
        for wrapper in ("relation", "func", "__func__", "__code__"):
            function = getattr(function, wrapper, function)
        return candidate.name, candidate.kind, function

    return identity(promise) in map(identity, protocol.promises())


def resized(
    protocol: Protocol,
    promises: Sequence[Property],
    ranges: Collection[Range],
    values: Mapping[str, int],
    extra: int = 0,
    recomputed: Collection[str] = (),
) -> Resized | None:
    """Return the protocol with some ``values``, and ``extra`` added to all, each within its range.

    The fields in ``recomputed`` get their defaults for the new values.
    Returns None if the protocol rejects these parameters, or does not list one of the promises for them.
    """
    sizes = {}
    for allowed in ranges:
        value = max(values.get(allowed.name, getattr(protocol, allowed.name)) + extra, allowed.least)
        sizes[allowed.name] = value if allowed.most is None else min(value, allowed.most)
    try:
        other = evolve(protocol, **sizes, **dict.fromkeys(recomputed, NOTHING))
        other.nodes()
    except Exception:  # the theorem leaves out the parameters for which the model's code fails
        return None
    listed = {promise.name: promise for promise in other.promises()}
    own = []
    for promise in promises:
        if not is_listed(promise, protocol):
            own.append(promise)
        elif promise.name in listed:
            own.append(listed[promise.name])
        else:
            return None
    return Resized(other, own, sizes)


def fields_at_computed_default(protocol: Protocol, fixed: Collection[str]) -> list[str]:
    """Return the arguments of a protocol that follow its other parameters, because no other value was given."""
    fields = fields_dict(type(protocol))
    return [
        fields[name].alias or name
        for name, factory in computed_defaults(protocol, fixed).items()
        if fields[name].init and getattr(protocol, name) == factory(protocol)
    ]


def changes_nodes(protocol: Protocol, allowed: Range) -> bool:
    """Return whether the number of nodes may depend on a parameter."""
    counts = set()
    for extra in (0, 4):
        found = resized(protocol, (), [allowed], {}, extra)
        nodes = found.protocol.nodes() if found else None
        if not isinstance(nodes, Mapping):
            return True
        counts.add(len(nodes))
    return len(counts) > 1
