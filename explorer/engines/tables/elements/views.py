"""Lazy views that stand in for a split ``frozenset`` and read only the elements that an operation needs."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NoReturn

from everyway.language.purity.equality import difference_of
from everyway.support.naming import order_key

CERTAIN = -1
"""Replaces the part of an element that is in a set in every state, because the model has just added it."""
EVERY_ELEMENT = object()
"""Passed to ``Reader.depends_on`` for an operation that a new element of any value would affect."""
_EMPTY: frozenset[Any] = frozenset()


class NeedsWholeValues(BaseException):
    """A view does not support an operation, so the call must be repeated with real values.

    It is not an ``Exception``, because the model might catch that.
    """


def refuse(*_: Any, **__: Any) -> NoReturn:
    """Abandon the call, and have it repeated with real values."""
    raise NeedsWholeValues


class Reader:
    """Tells views which elements are present in the current state. Elements are identified by their parts."""

    is_speculating = False
    """Whether a filter is being evaluated on an element that may be absent. It must have no effects then."""

    def is_present(self, part: int) -> bool:
        """Return whether an element is present."""
        raise NotImplementedError

    def element_of(self, part: int) -> Any:
        """Return the element that a part stands for."""
        raise NotImplementedError

    def count(self, parts: Sequence[int]) -> int:
        """Return how many of some elements are present."""
        return sum(map(self.is_present, parts))

    def find(self, parts: Sequence[int]) -> int | None:
        """Return the one of some elements that is present, if any. They must exclude each other."""
        return next(filter(self.is_present, parts), None)

    def prefetch(self, parts: Iterable[int]) -> None:
        """Announce that some elements are about to be read."""

    def depends_on(self, cell: int, element: object) -> None:
        """Note that the result is only valid while an element has not occurred in a cell."""


class View:
    """Base of the views. Every operation that a subclass does not define falls back to real values."""

    __slots__ = ()
    __getattr__ = __hash__ = __eq__ = __repr__ = __reduce_ex__ = __getitem__ = refuse
    __or__ = __and__ = __sub__ = __xor__ = __ror__ = __rand__ = __rsub__ = __rxor__ = refuse
    __le__ = __lt__ = __ge__ = __gt__ = refuse
    __reversed__ = None

    def _items(self) -> tuple[Reader, list[tuple[Any, int]]]:
        """Return the reader, and everything that an iteration may yield, in order, each with its part."""
        raise NotImplementedError

    def __iter__(self) -> Iterator[Any]:
        reader, items = self._items()
        reader.prefetch(part for _, part in items if part != CERTAIN)
        return iter([item for item, part in items if part == CERTAIN or reader.is_present(part)])

    def __len__(self) -> int:
        reader, items = self._items()
        parts = [part for _, part in items if part != CERTAIN]
        return len(items) - len(parts) + reader.count(parts)


class SetView(View):
    """A ``frozenset``: the elements of ``base`` that are present, without ``removed``, and with ``added``.

    Args:
        reader: reads the parts.
        base: the elements that may be present, with their parts.
        cell: the cell whose elements these are, if ``base`` has all of them.
        added: the elements that the model has added.
        removed: the elements that it has removed; none of them is in ``added``.
    """

    __slots__ = ("_added", "_base", "_cell", "_reader", "_removed")

    def __init__(
        self,
        reader: Reader,
        base: Mapping[Hashable, int],
        cell: int | None = None,
        added: frozenset[Any] = _EMPTY,
        removed: frozenset[Any] = _EMPTY,
    ) -> None:
        self._reader, self._base, self._cell, self._added, self._removed = reader, base, cell, added, removed

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return frozenset

    def _items(self) -> tuple[Reader, list[tuple[Any, int]]]:
        if self._cell is not None:
            self._reader.depends_on(self._cell, EVERY_ELEMENT)
        if not self._added and not self._removed:
            return self._reader, list(self._base.items())
        changed = self._added | self._removed
        items = [item for item in self._base.items() if item[0] not in changed]
        return self._reader, items + [(element, CERTAIN) for element in sorted(self._added, key=order_key)]

    def _part(self, element: Any) -> int | None:
        """Return an element's part; ``CERTAIN`` or None if it is known to be present or absent."""
        if element in self._added:
            return CERTAIN
        if element in self._removed:
            return None
        part = self._base.get(element)
        if part is None and self._cell is not None:
            self._reader.depends_on(self._cell, element)
        return part

    def __contains__(self, element: Any) -> bool:
        part = self._part(frozenset(element) if isinstance(element, set) else element)
        return part is not None and (part == CERTAIN or self._reader.is_present(part))

    def __bool__(self) -> bool:
        return len(self) > 0

    def _overlap(self, other: SetView) -> list[Any]:
        """Return the possible elements that are in ``other`` if they are in this set."""
        is_same_state = other._reader is self._reader
        return [
            element
            for element, part in self._items()[1]
            if (is_same_state and other._part(element) == part) or element in other
        ]

    def _with(self, elements: Iterable[Any]) -> SetView:
        more, added = frozenset(elements), {element: element for element in self._added}
        for element in more:
            known = self._reader.element_of(self._base[element]) if element in self._base else element
            known = known if known == element else known[1]  # in a set inside a map; see ``maps.py``
            if difference_of(added.get(element, known), element) is not None:
                refuse()  # as with 1 and True, it would matter which of the two the set keeps
        return SetView(self._reader, self._base, self._cell, self._added | more, self._removed - more)

    def _without(self, elements: Iterable[Any]) -> SetView:
        fewer = frozenset(self._overlap(elements) if type(elements) is SetView else elements)
        return SetView(self._reader, self._base, self._cell, self._added - fewer, self._removed | fewer)

    def _within(self, elements: Iterable[Any]) -> SetView:
        if type(elements) is SetView:
            elements = self._overlap(elements)
        parts = ((element, self._part(element)) for element in sorted(frozenset(elements), key=order_key))
        return subset(self._reader, [(element, part) for element, part in parts if part is not None])

    def union(self, *others: Iterable[Any]) -> SetView:
        """Return the union with some iterables."""
        result = self
        for other in others:
            result = result._with(other)
        return result

    def difference(self, *others: Iterable[Any]) -> SetView:
        """Return the set without the elements of some iterables."""
        result = self
        for other in others:
            result = result._without(other)
        return result

    def intersection(self, *others: Iterable[Any]) -> SetView:
        """Return the intersection with some iterables."""
        result = self
        for other in others:
            result = result._within(other)
        return result

    def issuperset(self, other: Iterable[Any]) -> bool:
        """Return whether all elements of an iterable are in the set."""
        if type(other) is SetView:
            return other.issubset(self)
        return all(element in self for element in sorted(frozenset(other), key=order_key))

    def issubset(self, other: Iterable[Any]) -> bool:
        """Return whether all elements are in an iterable."""
        return not self._without(other)

    def isdisjoint(self, other: Iterable[Any]) -> bool:
        """Return whether no element of an iterable is in the set."""
        return not self._within(other)

    def __or__(self, other: Any) -> Any:
        return self._with(_as_set(other))

    def __sub__(self, other: Any) -> Any:
        return self._without(_as_set(other))

    def __and__(self, other: Any) -> Any:
        return self._within(_as_set(other))

    def __ror__(self, other: Any) -> Any:
        return self._with(other) if type(other) is frozenset else self._left_operand(other) | frozenset(self)

    def __rsub__(self, other: Any) -> Any:
        return self._left_operand(other) - frozenset(self._within(other))

    def __rand__(self, other: Any) -> Any:
        if type(other) is frozenset:
            return self._within(other)
        return self._left_operand(other) & frozenset(self._within(other))

    def _left_operand(self, other: Any) -> Any:
        """Return the left operand of a reflected operator. A ``set`` is refused, as ``|=`` must change it in place."""
        return other if type(other) is frozenset else refuse()

    def __ge__(self, other: Any) -> Any:
        return self.issuperset(_as_set(other))

    def __le__(self, other: Any) -> Any:
        return self.issubset(_as_set(other))

    def __eq__(self, other: object) -> Any:
        return other is not None and self >= other and self <= other

    __hash__ = refuse


class RightOperand(View):
    """A ``SetView`` on the right of a binary operator that is not in place, so the left operand may be a ``set``."""

    __slots__ = ("_view",)

    def __init__(self, view: SetView) -> None:
        self._view = view

    def __ror__(self, other: Any) -> Any:
        return other | (frozenset(self._view) if type(other) is set else self._view)

    def __rsub__(self, other: Any) -> Any:
        return other - (frozenset(self._view._within(other)) if type(other) is set else self._view)

    def __rand__(self, other: Any) -> Any:
        return other & (frozenset(self._view._within(other)) if type(other) is set else self._view)

    def _items(self) -> tuple[Reader, list[tuple[Any, int]]]:
        refuse()


def subset(reader: Reader, items: Sequence[tuple[Any, int]]) -> SetView:
    """Return the view of those of some elements that are present, given their parts."""
    certain = frozenset(element for element, part in items if part == CERTAIN)
    return SetView(reader, {element: part for element, part in items if part != CERTAIN}, None, certain)


def _as_set(other: Any) -> Any:
    if type(other) is RightOperand:
        return other._view
    return other if type(other) in (frozenset, set, SetView) else refuse()
