"""Renaming: applies a permutation of node names to a value, and serialises values with names replaced.

Every string equal to a node's name counts as that name, at any depth of tuples, frozen sets, attrs classes and
dataclasses. Strings that are equal by chance are renamed too, which is harmless, as it happens in all
states.
"""

import dataclasses
import hashlib
import re
from collections.abc import Callable, Hashable, Mapping
from enum import Enum
from functools import cache, partial
from operator import is_not
from typing import Any

import attrs

from everyway.inspection.type_hints import signature_of
from everyway.language.copying import with_fields
from everyway.language.purity.equality import difference_of

MAX_CACHED_VALUES = 10_000
"""Maximum number of serialised values in a cache."""
_ATOMS: frozenset[type] = frozenset({bool, int, float, type(None), bytes})
_ADDRESS = re.compile(" at 0x[0-9a-fA-F]+")


def rename_nodes(value: Any, names: Mapping[str, str], part: Callable[[Any], Any] | None = None) -> Any:
    """Return a value with node names replaced. ``part`` renames its components; the default is this function."""
    kind: Any = type(value)
    if kind is str:
        return names.get(value, value)
    if kind in _ATOMS:
        return value
    return _renamer(kind)(value, names, part or partial(rename_nodes, names=names))


Renamer = Callable[[Any, Mapping[str, str], Callable[[Any], Any]], Any]
"""``rename_nodes`` for the values of one class."""


@cache
def _renamer(kind: Any) -> Renamer:
    if issubclass(kind, (*_ATOMS, Enum)):
        return _unchanged
    if issubclass(kind, str):
        return lambda value, names, _: names.get(value, value)
    if issubclass(kind, tuple):
        return _rename_tuple
    if issubclass(kind, frozenset):
        return _rename_set
    return _rename_fields if _is_record(kind) else _unchanged


def _unchanged(value: Any, *_: Any) -> Any:
    return value


def _rename_tuple(value: Any, _: Mapping[str, str], part: Callable[[Any], Any]) -> Any:
    items = list(map(part, value))
    if not any(map(is_not, items, value, strict=True)):
        return value
    return type(value)(*items) if hasattr(value, "_fields") else tuple(items)


def _rename_set(value: Any, _: Mapping[str, str], part: Callable[[Any], Any]) -> Any:
    others = frozenset(map(part, value))
    return value if others == value else others


def _rename_fields(value: Any, _: Mapping[str, str], part: Callable[[Any], Any]) -> Any:
    changes = {}
    for name in _fields_of(value):
        before = getattr(value, name)
        if type(before) not in _ATOMS and (after := part(before)) is not before:
            changes[name] = after
    if not changes:
        return value
    return with_fields(value, changes) if attrs.has(type(value)) else dataclasses.replace(value, **changes)


IDENTITY: Mapping[str, str] = {}
"""The identity permutation."""


class RenamingCache:
    """Renames values and interns the results.

    Equal results are one object, so they compare quickly. A component shared by several values is renamed once.

    Args:
        is_exact: whether to keep apart values that are equal but distinguishable, such as 1 and True.
    """

    def __init__(self, *, is_exact: bool = False) -> None:
        self._is_exact = is_exact
        self._known: dict[tuple[Hashable, Any], Any] = {}
        self._ids: set[int] = set()
        self._whole: dict[tuple[int, int], Any] = {}
        self._renamed: dict[tuple[int, int], tuple[Any, Any, Mapping[str, str]]] = {}
        """Results by ``id()`` of the value and the permutation. Both are kept alive so that their ids are not
        reused."""

    def __len__(self) -> int:
        return len(self._known) + len(self._renamed)

    def of(self, value: Any, names: Mapping[str, str] = IDENTITY, owner: str = "") -> Any:
        """Return the interned, renamed value. ``owner`` separates values that are equal but behave differently."""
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
        """Return the renamed value without interning it."""
        kind: Any = type(value)
        if kind is str:
            return names.get(value, value)
        if kind in _ATOMS:
            return value
        found = self._renamed.get((id(value), id(names)))
        if found is None:
            after = _renamer(kind)(value, names, partial(self.under, names))
            found = self._renamed[id(value), id(names)] = after, value, names
        return found[0]


class CachingSerializer:
    """``serialize`` for one permutation, with a cache for components that many values share."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self.names = names
        self._known: dict[int, tuple[bytes, Any]] = {}
        """Results by ``id()``. Each value is kept alive so that its id is not reused."""

    def __call__(self, value: Any) -> bytes:
        """Serialise a value."""
        found = self._known.get(id(value))
        if found is None:
            if len(self._known) > MAX_CACHED_VALUES:
                self._known.clear()
            found = self._known[id(value)] = serialize(value, self.names, self), value
        return found[0]


def serialize(value: Any, names: Mapping[str, str], part: Callable[[Any], bytes] | None = None) -> bytes:
    """Serialise a value with node names replaced. Equal values give equal bytes in every process.

    Functions with the same name, and objects that differ only in their address, may also give equal bytes. That is
    safe: symmetry reduction then merely fails to merge some equivalent states.
    """
    if isinstance(value, Enum):
        return f"e{type(value).__qualname__}.{value.name};".encode()
    if isinstance(value, str):
        return f"n{names[value]};".encode() if value in names else f"s{len(value)}:{value};".encode()
    if isinstance(value, (int, float)):
        # Equal numbers of different types must give equal bytes: 1 == 1.0 == True.
        is_whole = isinstance(value, int) or value.is_integer()  # false for infinity and NaN
        return f"i{int(value)};".encode() if is_whole else f"f{value!r};".encode()
    if value is None or isinstance(value, bytes):
        return f"a{value!r};".encode()
    part = part or partial(serialize, names=names)
    if isinstance(value, tuple):
        return b"(" + b"".join(map(part, value)) + b")"
    if isinstance(value, frozenset):
        return b"{" + b"".join(sorted(map(part, value))) + b"}"
    kind = type(value)
    if _is_record(kind):
        parts = b"".join([part(getattr(value, name)) for name in _fields_of(value)])
        return f"<{kind.__qualname__} ".encode() + parts + b">"
    return f"o{kind.__qualname__} {_ADDRESS.sub('', repr(value))};".encode()


def digest(*parts: bytes) -> int:
    """Return a 61-bit hash of some bytes that is the same in every process."""
    return int.from_bytes(hashlib.blake2b(b"|".join(parts), digest_size=8).digest(), "big") >> 3


def _is_record(kind: type) -> bool:
    """Return whether a class is an attrs class, or a dataclass whose constructor takes exactly its ``init`` fields."""
    return attrs.has(kind) or (dataclasses.is_dataclass(kind) and _has_plain_constructor(kind))


@cache
def _has_plain_constructor(kind: Any) -> bool:
    taken = {declared.name for declared in dataclasses.fields(kind) if declared.init}
    return signature_of(kind).parameters.keys() == taken


def _fields_of(value: Any) -> tuple[str, ...]:
    kind: Any = type(value)
    return _fields(kind)


@cache
def _fields(kind: Any) -> tuple[str, ...]:
    """Return the compared fields of a record that its constructor takes."""
    if not attrs.has(kind):
        return tuple(
            declared.name for declared in dataclasses.fields(kind) if declared.init and declared.compare
        )
    return tuple(declared.name for declared in attrs.fields(kind) if declared.init and declared.eq)
