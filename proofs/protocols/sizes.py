"""A protocol and its promises at other values of the parameters."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from attrs import frozen

from everyway.invariants import Property
from everyway.language import Protocol
from everyway.language.arguments import with_parameters
from everyway.language.copying import constructor_values

from .trusted.translation.declarations import Range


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

    Only the ``recomputed`` fields follow the new values: a translation takes all others for constants.
    Returns None if the protocol rejects these parameters, or does not list one of the promises for them.
    """
    sizes = {}
    for allowed in ranges:
        value = max(values.get(allowed.name, getattr(protocol, allowed.name)) + extra, allowed.least)
        sizes[allowed.name] = value if allowed.most is None else min(value, allowed.most)
    kept = constructor_values(protocol).keys() - recomputed
    try:
        other = with_parameters(protocol, sizes, kept)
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
