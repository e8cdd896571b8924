"""The table engine: encoding."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from attrs import frozen

NOBODY = -1


@frozen
class Source:
    """Where steps come from: all those that begin with the same look."""

    lookup: int
    actor: int = NOBODY
    """The node that acts, if its steps may sleep, or put others to sleep (``expansion.py``); else ``NOBODY``."""
    sender: int = NOBODY
    """The node whose messages it delivers, if any."""


def attribute(name: str) -> Callable[[Any], Hashable]:
    """Return what gives an attribute of a value, None of None; without a name, the value."""
    return lambda value: getattr(value, name) if name and value is not None else value
