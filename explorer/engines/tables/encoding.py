"""Definitions shared by the encodings of protocols (``protocol.py``) and of shared variables (``shared.py``)."""

from collections.abc import Callable, Hashable
from typing import Any, NamedTuple

NOBODY = -1


class Source(NamedTuple):
    """A source of steps: all steps that begin with the same lookup."""

    lookup: int
    actor: int = NOBODY
    """The acting node, if its steps take part in sleep sets (``steps.py``); otherwise ``NOBODY``."""
    sender: int = NOBODY
    """The node whose messages it delivers, if any."""


def attribute(name: str) -> Callable[[Any], Hashable]:
    """Return a getter for an attribute. It maps None to None, and is the identity if ``name`` is empty."""
    return lambda value: getattr(value, name) if name and value is not None else value
