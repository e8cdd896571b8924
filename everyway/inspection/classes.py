"""Finds the subclasses of a class."""

import sys
from collections.abc import Iterator
from typing import Any


def with_subclasses(*kinds: type) -> Iterator[type[Any]]:
    """Yield each class and all its direct and indirect subclasses, depth-first in order of definition."""
    for kind in kinds:
        yield kind
        yield from with_subclasses(*type.__subclasses__(kind))


def is_superseded(kind: type) -> bool:
    """Return whether a class's module has something else under its name.

    attrs replaces a slotted class by a new one; the old class stays in ``__subclasses__`` until it is freed.
    """
    return getattr(sys.modules.get(kind.__module__), kind.__name__, kind) is not kind
