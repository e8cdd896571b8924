"""An immutable, hashable replacement for ``dict`` that can be part of a state."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache
from typing import Any, overload

from attrs import field, frozen

from everyway.support.naming import order_key, shown

MAX_SCANNED_ENTRIES = 16
"""Up to this size, scanning the entries is faster than building a dict."""
_ABSENT = object()
_dropped_keys: ContextVar[list[object] | None] = ContextVar("dropped_keys", default=None)


@contextmanager
def recording_dropped_keys() -> Iterator[list[object]]:
    """Yield a list of the new keys that ``put`` and ``merged`` do not store, because value and default are None."""
    keys: list[object] = []
    token = _dropped_keys.set(keys)
    try:
        yield keys
    finally:
        _dropped_keys.reset(token)


def _entries(content: Any) -> frozenset[tuple[Any, Any]]:
    if isinstance(content, frozenset):
        return content
    return frozenset(dict(content).items())


def _unordered[K, V](entries: frozenset[tuple[K, V]]) -> frozenset[tuple[K, V]]:
    """Return the entries for a loop whose result is the same in any order, provided that the keys are distinct.

    The purity test passes a subclass of ``frozenset``, and repeats each handler that iterates over one in two more
    orders. Copying it does not count as iterating.
    """
    if type(entries) is frozenset:
        return entries
    plain = frozenset(entries)
    return plain if len(dict(plain)) == len(plain) else entries


@lru_cache(maxsize=16)
def _index(_identity: int, entries: frozenset[tuple[Any, Any]]) -> dict[Any, Any]:
    """Return the entries as a dict. Only the latest maps have one, so that stored states take no more memory.

    The cache key includes ``id(entries)``, because equal entries may still differ, as 1 and True do.
    """
    return dict(_unordered(entries))


@frozen(eq=False, repr=False)
class Map[K, V](Mapping[K, V]):
    """An immutable, hashable map with a default value. Each update returns a new map.

    Entries equal to the default are not stored, so maps with the same contents are the same state. Iteration is in
    sorted key order, regardless of insertion order.

    Args:
        entries: the initial entries, as a mapping or as pairs.
        default: the value of all other keys.

    >>> clock = Map(default=0).put("A", 2).put("B", 1)
    >>> clock["A"], clock["C"], clock.put("B", 0) == Map({"A": 2}, default=0)
    (2, 0, True)
    """

    entries: frozenset[tuple[K, V]] = field(default=frozenset(), converter=_entries)
    default: V | None = field(default=None, kw_only=True)

    def __attrs_post_init__(self) -> None:
        if self.default in [value for _, value in _unordered(self.entries)]:
            kept = frozenset(entry for entry in self.entries if entry[1] != self.default)
            object.__setattr__(self, "entries", kept)

    @overload
    def __getitem__(self, key: K) -> V: ...
    @overload
    def __getitem__(self, key: Any) -> Any: ...
    def __getitem__(self, key: Any) -> Any:
        return self.get(key, self.default)

    @overload
    def get(self, key: K) -> V | None: ...
    @overload
    def get[D](self, key: K, default: V | D) -> V | D: ...
    def get(self, key: Any, default: Any = None) -> Any:
        """Return the value stored for ``key``, or else the ``default`` argument (not the map's own default)."""
        if len(self.entries) > MAX_SCANNED_ENTRIES:
            with suppress(TypeError):  # an unhashable key may equal a stored one, as a set equals a frozenset
                return _index(id(self.entries), self.entries).get(key, default)
        for one, value in _unordered(self.entries):
            if one == key:
                return value
        return default

    def __iter__(self) -> Iterator[K]:
        keys = [key for key, _ in self.entries]
        return iter(sorted(keys, key=order_key) if len(keys) > 1 else keys)

    def __len__(self) -> int:
        return len(self.entries)

    def __contains__(self, key: object) -> bool:
        untyped: Map[Any, Any] = self
        return Map.get(untyped, key, _ABSENT) is not _ABSENT

    def put(self, key: K, value: V) -> Map[K, V]:
        """Return a copy in which ``key`` has this value. A value equal to the default, even None, is not stored."""
        return self.merged({key: value})

    def merged(self, other: Mapping[K, V]) -> Map[K, V]:
        """Return a copy updated with the entries of ``other``, which take precedence."""
        if not other:
            return self
        if self.default is None and (dropped := _dropped_keys.get()) is not None:
            dropped.extend(key for key in other if other[key] is None and key not in self)
        merged = {**dict(_unordered(self.entries)), **other}
        return Map(frozenset(merged.items()), default=self.default)

    def without(self, *keys: K) -> Map[K, V]:
        """Return a copy in which these keys are reset to the default."""
        kept = {key: value for key, value in _unordered(self.entries) if key not in keys}
        return Map(kept, default=self.default)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Map):
            return self.entries == other.entries and self.default == other.default
        return dict(self.entries) == other if isinstance(other, Mapping) else NotImplemented

    def __hash__(self) -> int:
        return hash((self.entries, self.default))

    def __str__(self) -> str:
        return "{" + ", ".join(f"{shown(key)}: {shown(self[key])}" for key in self) + "}"

    def __repr__(self) -> str:
        content = "{" + ", ".join(f"{key!r}: {self[key]!r}" for key in self) + "}"
        return f"Map({content}, default={self.default!r})"
