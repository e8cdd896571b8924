"""The tools and configurations that the benchmarks compare."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from attrs import frozen
from child import in_child
from measured import Run

EVERYWAY, BARE = "everyway", "everyway, no property"


SPIN, RUMUR = "SPIN", "rumur"


@frozen
class Contestant:
    """A tool or configuration, with a function that measures one run of it."""

    name: str
    run: Callable[[], Run]


def everyway(name: str, **arguments: Any) -> Contestant:
    """Return everyway as a contestant."""
    return Contestant(name, partial(in_child, "search", **arguments))


def hash_bits(states: int) -> int:
    """Return the exponent of the power of two just above a number of states."""
    return (states - 1).bit_length()
