"""Footprints: what a step accessed. Two steps whose footprints do not conflict commute."""

from enum import StrEnum
from functools import lru_cache
from typing import NamedTuple

ANY = "*"
"""Matches every domain or name."""


class Mode(StrEnum):
    """How something is accessed."""

    READ = "read"
    """Reads what is committed."""
    WRITE = "write"
    """Writes or locks rows, invisibly to readers until the commit."""
    COMMIT = "commit"
    """Ends a transaction that wrote."""
    RELEASE = "release"
    """Ends a transaction that only read."""
    EXCLUSIVE = "exclusive"
    """Makes a change that is visible at once."""


class Access(NamedTuple):
    """One item of a footprint, such as reading a table or changing a key."""

    domain: str
    name: str
    mode: Mode


Footprint = frozenset[Access]
EVERYTHING = Access(ANY, ANY, Mode.EXCLUSIVE)

_COMMUTING = {
    frozenset({Mode.READ}),
    frozenset({Mode.READ, Mode.WRITE}),
    frozenset({Mode.COMMIT}),
    *(frozenset({Mode.RELEASE, other}) for other in Mode if other is not Mode.EXCLUSIVE),
}


@lru_cache(maxsize=1 << 14)
def conflict(first: Footprint, second: Footprint) -> bool:
    """Return whether the order of two steps can matter."""
    return any(
        (a.domain == b.domain or ANY in (a.domain, b.domain))
        and (a.name == b.name or ANY in (a.name, b.name))
        and frozenset((a.mode, b.mode)) not in _COMMUTING
        for a in first
        for b in second
    )
