"""Hints for the models of the library whose proofs the search does not find. They are proved again each time."""

from __future__ import annotations

from importlib import import_module

from everyway.invariants import Property
from everyway.language import Protocol

_MODULES = {"everyway.models.paxos.Paxos": "everyway.proofs.hints.paxos"}
"""For a protocol's class, the module whose ``HINTS`` has the hints of each promise. Variants get none."""


def supplied_hints(protocol: Protocol, promise: Property) -> list[Property]:
    """Return the hints that come with the library for a promise, if any."""
    cls = type(protocol)
    module = _MODULES.get(f"{cls.__module__}.{cls.__qualname__}")
    return list(import_module(module).HINTS.get(promise.name, ())) if module else []
