"""Renaming: applies a permutation of node names to a value, and serialises values with names replaced.

Every string equal to a node's name counts as that name, at any depth of tuples, frozen sets and attrs classes. Strings
that are equal by chance are renamed too, which is harmless, as it happens in all states.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Hashable, Mapping
from enum import Enum
from functools import cache, partial
from operator import is_not
from typing import Any

import attrs

from everyway.language.equality import difference_of

MAX_CACHED_VALUES = 10_000
"""Number of serialised values that are remembered."""
_ATOMS = (bool, int, float, type(None), bytes)
_ADDRESS = re.compile(" at 0x[0-9a-fA-F]+")


def rename_nodes(value: Any, names: Mapping[str, str], part: Callable[[Any], Any] | None = None) -> Any:
    """Return a value with names replaced; ``part`` does so with what it is made of."""
    if isinstance(value, str):
        return value if isinstance(value, Enum) else names.get(value, value)
    if isinstance(value, (*_ATOMS, Enum)):
        return value
    part = part or partial(rename_nodes, names=names)
    if isinstance(value, tuple):
        items = list(map(part, value))
        if not any(map(is_not, items, value)):
            return value
        return type(value)(*items) if hasattr(value, "_fields") else tuple(items)
    if isinstance(value, frozenset):
        others = frozenset(map(part, value))
        return value if others == value else others
    if attrs.has(type(value)):
        changes = {}
        for name, alias in _fields_of(value):
            before = getattr(value, name)
            if type(before) not in _ATOMS and (after := part(before)) is not before:
                changes[alias] = after
        return attrs.evolve(value, **changes) if changes else value
    return value


IDENTITY: Mapping[str, str] = {}
"""The names that nodes have."""


class RenamingCache:
    """Values under other names. Equal ones are given back as one object, so they compare quickly; and what a value is
    made of is renamed once, also if others are made of it.

    Args:
        is_exact: whether to keep equal values apart that can be distinguished, such as 1 and True.
    """

    def __init__(self, *, is_exact: bool = False) -> None:
        self._is_exact = is_exact
        self._known: dict[tuple[Hashable, Any], Any] = {}
        self._ids: set[int] = set()
        self._whole: dict[tuple[int, int], Any] = {}
        self._renamed: dict[tuple[int, int], tuple[Any, Any, Mapping[str, str]]] = {}
        """By the identities of a value and of names, which are kept beside the result so that no others get these."""

    def __len__(self) -> int:
        return len(self._known) + len(self._renamed)

    def of(self, value: Any, names: Mapping[str, str] = IDENTITY, owner: str = "") -> Any:
        """Return a value under other names; ``owner`` keeps values apart that are equal but behave differently."""
        if id(value) not in self._ids:
            given, variant = value, 0
            value = self._known.setdefault((owner, given), given)
            while self._is_exact and difference_of(value, given) is not None:
                variant += 1
                value = self._known.setdefault(((owner, variant), given), given)
            self._ids.add(id(value))
        if names is IDENTITY:
            return value
        found = self._whole.get((id(value), id(names)))
        if found is None:
            found = self._whole[id(value), id(names)] = self.of(self.under(names, value), owner=owner)
        return found

    def under(self, names: Mapping[str, str], value: Any) -> Any:
        """Return a value under other names, as an object of its own."""
        kind = type(value)
        if kind is str:
            return names.get(value, value)
        if kind in _ATOMS:
            return value
        found = self._renamed.get((id(value), id(names)))
        if found is None:
            after = rename_nodes(value, names, partial(self.under, names))
            found = self._renamed[id(value), id(names)] = after, value, names
        return found[0]


class CachingSerializer:
    """Does what ``serialize`` does under some names, but only once for an object that many values are made of."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self.names = names
        self._known: dict[int, tuple[bytes, Any]] = {}
        """By the identity of a value, which is kept beside the result so that no other gets it."""

    def __call__(self, value: Any) -> bytes:
        """Serialise a value."""
        found = self._known.get(id(value))
        if found is None:
            if len(self._known) > MAX_CACHED_VALUES:
                self._known.clear()
            found = self._known[id(value)] = serialize(value, self.names, self), value
        return found[0]


def serialize(value: Any, names: Mapping[str, str], part: Callable[[Any], bytes] | None = None) -> bytes:
    """Serialise a value with names replaced; equal values give equal bytes in every process.

    So may functions of the same name, and others that only their address tells apart. That is no mistake: some states
    that differ only in names are then not found to be the same.
    """
    if isinstance(value, Enum):
        return f"e{type(value).__qualname__}.{value.name};".encode()
    if isinstance(value, str):
        return f"n{names[value]};".encode() if value in names else f"s{len(value)}:{value};".encode()
    if isinstance(value, (int, float)):
        # Equal numbers of different types must give equal bytes: 1 == 1.0 == True.
        is_whole = isinstance(value, int) or value.is_integer()  # infinity is not, nor is what is no number
        return f"i{int(value)};".encode() if is_whole else f"f{value!r};".encode()
    if value is None or isinstance(value, bytes):
        return f"a{value!r};".encode()
    part = part or partial(serialize, names=names)
    if isinstance(value, tuple):
        return b"(" + b"".join(map(part, value)) + b")"
    if isinstance(value, frozenset):
        return b"{" + b"".join(sorted(map(part, value))) + b"}"
    kind = type(value)
    if attrs.has(kind):
        parts = b"".join([part(getattr(value, name)) for name, _ in _fields_of(value)])
        return f"<{kind.__qualname__} ".encode() + parts + b">"
    return f"o{kind.__qualname__} {_ADDRESS.sub('', repr(value))};".encode()


def digest(*parts: bytes) -> int:
    """Return a 61-bit hash of some bytes that is the same in every process."""
    return int.from_bytes(hashlib.blake2b(b"|".join(parts), digest_size=8).digest(), "big") >> 3


def _fields_of(value: Any) -> tuple[tuple[str, str], ...]:
    kind: Any = type(value)
    return _fields(kind)


@cache
def _fields(kind: Any) -> tuple[tuple[str, str], ...]:
    """Return the compared fields of an attrs class, each with its constructor argument."""
    return tuple(
        (declared.name, declared.alias or declared.name)
        for declared in attrs.fields(kind)
        if declared.init and declared.eq
    )
