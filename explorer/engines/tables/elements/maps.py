"""How a ``Map`` is split into elements, and the lazy view that stands in for it.

An *entry* ``(key, value)`` is one element. If the value is a set, each of its *members* is an element
``(key, member, None)``, and the entry holds the empty set. It is left out if that is the map's default.
"""

from collections.abc import Callable, Hashable, ItemsView, Iterable, KeysView, Mapping, ValuesView
from operator import itemgetter
from typing import Any, NamedTuple

from everyway.language.map import Map
from everyway.language.purity.equality import difference_of
from everyway.support.naming import order_key

from .views import CERTAIN, EVERY_ELEMENT, Reader, SetView, View, refuse, subset

_EMPTY: frozenset[Any] = frozenset()
_ENTRY_LENGTH, _MEMBER_LENGTH = 2, 3
_KEY, _VALUE = itemgetter(0), itemgetter(1)


def split_map(value: Map[Any, Any]) -> frozenset[Any]:
    """Return the elements of a map."""
    elements = set[Any]()
    for key, item in value.entries:
        if type(item) is not frozenset:
            elements.add((key, item))
            continue
        elements.update((key, member, None) for member in item)
        if not _is_empty_set(value.default):
            elements.add((key, _EMPTY))
    return frozenset(elements)


def join_map(elements: Iterable[Any], default: Any) -> Map[Any, Any]:
    """Return the map that has these elements."""
    entries, sets = {}, dict[Hashable, list[Any]]()
    for element in elements:
        if len(element) == _ENTRY_LENGTH:
            entries[element[0]] = element[1]
        else:
            sets.setdefault(element[0], []).append(element[1])
    return Map(entries | {key: frozenset(members) for key, members in sets.items()}, default=default)


def _is_empty_set(value: Any) -> bool:
    return type(value) is frozenset and not value


class EntryFor(NamedTuple):
    """Passed to ``Reader.depends_on`` for an operation that any new element with this key would affect."""

    key: Hashable
    tag: object = EVERY_ELEMENT
    """Makes it unequal to any element."""


class ElementParts(dict[Hashable, int]):
    """The part of each element of one cell. Elements are never removed."""

    def __init__(self, parts: Mapping[Hashable, int] | None = None) -> None:
        super().__init__(parts or {})
        self._by_key: dict[Hashable, list[Any]] = {}
        self._indexed = 0

    def elements_for(self, key: Hashable) -> list[Any]:
        """Return the elements that a map may have for a key."""
        if self._indexed < len(self):
            for element in list(self)[self._indexed :]:
                if isinstance(element, tuple) and len(element) in (_ENTRY_LENGTH, _MEMBER_LENGTH):
                    self._by_key.setdefault(element[0], []).append(element)
            self._indexed = len(self)
        return self._by_key.get(key, [])


class EntriesView(View):
    """The keys, values or items of a ``MapView``; ``project`` maps an entry to one of these."""

    __slots__ = ("_entries", "_project")

    def __init__(self, entries: SetView, project: Callable[[tuple[Any, Any]], Any]) -> None:
        self._entries, self._project = entries, project

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return ItemsView if self._project is tuple else KeysView if self._project is _KEY else ValuesView

    def _items(self) -> tuple[Reader, list[tuple[Any, int]]]:
        reader, items = self._entries._items()
        ranks = {key: order_key(key) for key in {entry[0] for entry, _ in items}}
        items.sort(key=lambda item: ranks[item[0][0]])
        return reader, [(self._project(entry), part) for entry, part in items]

    def __len__(self) -> int:
        return len(self._entries)

    def __contains__(self, wanted: object) -> bool:
        if self._project is tuple:
            refuse()  # the items of a ``Map`` contain the default for every key
        reader, items = self._items()
        return bool(
            subset(reader, [(part, part) for item, part in items if item is wanted or item == wanted])
        )


class MapView(View):
    """A ``Map``, as the set of its elements. These differ from ``Map.entries`` if a value is a set."""

    __slots__ = ("_elements", "default")

    def __init__(self, elements: SetView, default: Any) -> None:
        self._elements, self.default = elements, default

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return Map

    def _items(self) -> tuple[Reader, list[tuple[Any, int]]]:
        keys = self.keys()
        if type(keys) is EntriesView:
            return keys._items()
        return self._elements._reader, [(key, CERTAIN) for key in keys]

    def _elements_of(self, key: Any) -> list[Any]:
        """Return the elements that the map may have for a key. At most one of them is an entry that is present."""
        view = self._elements
        assert isinstance(view._base, ElementParts)
        assert view._cell is not None
        try:
            stored = view._base.elements_for(key)
        except TypeError:
            refuse()  # a ``Map`` only compares keys, so it accepts one that cannot be hashed
        view._reader.depends_on(view._cell, EntryFor(key))
        if not view._added and not view._removed:
            return stored
        kept = [element for element in stored if element not in view._added and element not in view._removed]
        return kept + [element for element in view._added if element[0] == key]

    def _part(self, element: Any) -> int:
        return CERTAIN if element in self._elements._added else self._elements._base[element]

    def _whole_if_nested(self) -> Map[Any, Any] | None:
        """Return the real map if it may hold sets, which reads all its elements; otherwise None."""
        if all(isinstance(one, tuple) and len(one) == _ENTRY_LENGTH for one, _ in self._elements._items()[1]):
            return None
        return join_map(self._elements, self.default)

    def __len__(self) -> int:
        whole = self._whole_if_nested()
        return len(self._elements if whole is None else whole)

    def get(self, key: Any, default: Any = None) -> Any:
        """Return the value of an entry, or ``default``."""
        reader, elements = self._elements._reader, self._elements_of(key)
        entries = {self._part(one): one[1] for one in elements if len(one) == _ENTRY_LENGTH}
        part = CERTAIN if CERTAIN in entries else reader.find(list(entries))
        if part is not None and not _is_empty_set(entries[part]):
            return entries[part]
        if part is None and not _is_empty_set(self.default):
            return default
        members = subset(
            reader, [(one[1], self._part(one)) for one in elements if len(one) == _MEMBER_LENGTH]
        )
        return members if part is not None or _is_empty_set(default) or members else default

    def __getitem__(self, key: Any) -> Any:
        return self.get(key, self.default)

    def __contains__(self, key: object) -> bool:
        return bool(self._elements._within(self._elements_of(key)))

    def put(self, key: Any, value: Any) -> MapView:
        """Return the map in which a key has this value."""
        old = self._elements_of(key)
        if any(element[0] is not key and difference_of(element[0], key) for element in old):
            refuse()
        if type(value) is not SetView:
            new = split_map(Map({key: value}, default=self.default))
            return MapView(self._elements._without(old)._with(new), self.default)
        if isinstance(self.default, frozenset) and not _is_empty_set(self.default):
            refuse()  # the set may equal the default
        parts = {one: self._part(one) for one in old}
        reader, items = value._items()
        members = {(key, member, None): part for member, part in items}
        stored = parts if reader is self._elements._reader else {}  # a step property has two states
        kept = {one for one, part in members.items() if part != CERTAIN and stored.get(one) == part}
        new = frozenset(one for one in members if one not in kept and one[1] in value)
        new |= split_map(Map({key: _EMPTY}, default=self.default))
        return MapView(self._elements._without(parts.keys() - kept)._with(new), self.default)

    def merged(self, other: Any) -> MapView:
        """Return the map with the entries of another one."""
        if type(other) is not MapView and not other:
            return self
        result = self
        for key, value in {**other}.items():
            result = result.put(key, value)
        return result

    def without(self, *keys: Any) -> MapView:
        """Return the map in which some keys have the default again."""
        return MapView(
            self._elements._without([one for key in keys for one in self._elements_of(key)]), self.default
        )

    def keys(self) -> Any:
        """Return the keys, in order."""
        whole = self._whole_if_nested()
        return EntriesView(self._elements, _KEY) if whole is None else whole.keys()

    def values(self) -> Any:
        """Return the values, in the order of their keys."""
        whole = self._whole_if_nested()
        return EntriesView(self._elements, _VALUE) if whole is None else whole.values()

    def items(self) -> Any:
        """Return the entries, in the order of their keys."""
        whole = self._whole_if_nested()
        return EntriesView(self._elements, tuple) if whole is None else whole.items()


Mapping.register(MapView)  # for mapping patterns in ``match``
