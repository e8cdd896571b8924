"""The ``TypeError`` of a value that cannot be hashed.

Python hashes the members of sets and the keys of dicts, and everyway hashes states and messages. The checks here record
the exception and do not branch: the path goes on as if there were none, which only adds executions.
"""

from collections.abc import Iterable

from everyway.proofs.protocols.trusted.paths import Paths
from everyway.proofs.protocols.trusted.values import (
    Generator,
    Unknown,
    Value,
    hashed_parts,
    is_hashable,
    kind_of,
    listed,
)


def check_hashable(paths: Paths, value: Value) -> None:
    """Record the exception, if any, of hashing a value."""
    check_members_hashable(paths, listed([value]).generators)


def check_members_hashable(paths: Paths, members: Iterable[Generator]) -> None:
    """Record the exceptions of hashing each member of a collection."""
    for source in paths.opened(source for source in members if not is_hashable(source.value)):
        paths.explore(_hash, paths, source.value, given=source.guard)


def _hash(paths: Paths, value: Value) -> None:
    if isinstance(value, Unknown):
        paths.may_raise(value)
    elif kind_of(value).__hash__ is None:
        paths.fail("TypeError for an unhashable value")
    else:
        check_members_hashable(paths, hashed_parts(value))
