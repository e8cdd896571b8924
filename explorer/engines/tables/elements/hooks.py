"""Called by instrumented code (``rewriting.py``). For anything but a view, each hook leaves the behaviour unchanged.

A *filter* is a copy of a loop's conditions, as a function of the element. It is evaluated speculatively, on elements
that may be absent. An element that it rejects would have no effect, so whether that is present is never read.
"""

import builtins
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import pairwise
from operator import itemgetter
from types import FunctionType
from typing import Any

from everyway.inspection.references import assigns_nonlocals, closure_of, defaults_of
from everyway.language.model import Model
from everyway.language.shared import State
from everyway.language.variables import Cells, Now

from .maps import EntriesView, MapView
from .views import CERTAIN, Reader, RightOperand, SetView, refuse, subset

Filter = Callable[[Any], object]
ANY, ALL, SUM = builtins.any, builtins.all, builtins.sum
"""For instrumented code to test that these names are not shadowed."""
_VIEWS = (SetView, MapView, EntriesView)


class Picker:
    """Base of a replacement for ``now.pick`` that accepts a ``SetView``."""


def select(items: Any, accepts: Filter, makes_calls: bool) -> Any:
    """Return what a loop iterates over, without the elements of a view that its filter rejects."""
    if type(items) not in _VIEWS or not _is_free_of_effects(accepts, makes_calls):
        return items
    reader, candidates = items._items()
    return _selected(reader, candidates, accepts)


def _selected(reader: Reader, items: list[tuple[Any, int]], accepts: Filter) -> Iterator[Any]:
    # Lazy, so that the filter sees the same local variables as the loop's own conditions.
    for item, part in items:
        if part == CERTAIN or (_speculate(reader, accepts, item) is not False and reader.is_present(part)):
            yield item


def possible(items: Any) -> Any:
    """Return all that an inner loop of a filter may iterate over in any state."""
    return [item for item, _ in items._items()[1]] if type(items) in _VIEWS else items


def apply(
    function: Any, items: Any, accepts: Filter, makes_calls: bool, kind: str, build: Callable[[Any], Any]
) -> Any:
    """Call a function with a comprehension that only filters. If possible, pass the subset as a view, unread.

    Args:
        function: the function to call.
        items: what the comprehension iterates over.
        accepts: its conditions.
        makes_calls: whether they call a function.
        kind: "collection" for a list or set, "generator" for a generator, "ones" if it yields 1 for each element.
        build: evaluates the comprehension on an iterable.
    """
    if kind == "ones":
        takes_view = function is sum
    else:
        takes_view = function is frozenset or function is keep or isinstance(function, Picker)
        takes_view |= function is len and kind == "collection"
    if takes_view and type(items) is SetView and _is_free_of_effects(accepts, makes_calls):
        reader, candidates = items._items()
        results = [_speculate(reader, accepts, element) for element, _ in candidates]
        if None not in results:
            view = subset(reader, [item for item, result in zip(candidates, results, strict=True) if result])
            return len(view) if kind == "ones" else freeze(function, view)
    return function(build(select(items, accepts, makes_calls)))


def listed(function: Any, items: Any) -> Any:
    """Call a function such as ``sorted`` on what a loop iterates over; a ``SetView`` stays a view."""
    view = _converted(function, items)
    return function(items) if view is None else view


def _converted(function: Any, items: Any) -> SetView | None:
    """Return a view that iterates like the result of ``sorted``, ``list`` or the like; None if there is none."""
    if type(items) is not SetView:
        return None
    if function in (list, tuple, set):
        return items
    if function is not sorted or items._added:
        return None
    reader, candidates = items._items()
    try:
        candidates.sort(key=itemgetter(0))
        is_total = all(one < other for (one, _), (other, _) in pairwise(candidates))
    except Exception:
        is_total = False
    # The present elements may be totally ordered although the possible ones are not.
    return subset(reader, candidates) if is_total else None


class _ConvertingPicker(Picker):
    def __init__(self, pick: Any, convert: Any) -> None:
        self._pick, self._convert = pick, convert

    def __call__(self, options: Any) -> Any:
        return self._pick(listed(self._convert, options))


def composed(pick: Any, convert: Any) -> Any:
    """Return the function for ``pick(convert(options))``, as in ``now.pick(sorted(now.msgs))``."""
    if isinstance(pick, Picker):
        return _ConvertingPicker(pick, convert)
    return lambda options: pick(convert(options))


def extended(function: Any, items: Any, more: Callable[[], list[Any]], build: Callable[[Any], Any]) -> Any:
    """Evaluate ``frozenset({*items, ...})``; ``more`` returns the other elements, and ``build`` the whole argument."""
    return items.union(more()) if function is frozenset and type(items) is SetView else function(build(items))


def keep(value: Any) -> Any:
    """Return a value; passed to ``apply`` for a comprehension that is the right operand of a set operator."""
    return value


def freeze(function: Any, value: Any) -> Any:
    """Call a function with one argument, but leave a view as it is if the function is ``frozenset``."""
    return value if function is frozenset and type(value) is SetView else function(value)


def right_operand(value: Any) -> Any:
    """Mark the right operand of a binary operator that is not in place."""
    return RightOperand(value) if type(value) is SetView else value


def concrete(value: Any) -> Any:
    """Return a value whose type or identity is about to be inspected; a view would show through."""
    return refuse() if type(value) in _VIEWS else value


def _speculate(reader: Reader, accepts: Filter, element: Any) -> bool | None:
    """Return whether a filter accepts an element; None if it raises, which matters only if the element is present."""
    before, reader.is_speculating = reader.is_speculating, True
    try:
        return bool(accepts(element))
    except Exception:
        return None
    finally:
        reader.is_speculating = before


def _is_free_of_effects(function: Any, makes_calls: bool, callers: tuple[Any, ...] = ()) -> bool:
    """Return whether a function cannot change the local variables that it refers to.

    Writes to ``now`` are refused during speculation, and the purity check forbids changes to globals.
    """
    if function in callers:
        return True
    return not assigns_nonlocals(function.__code__) and all(
        _is_safe(value, makes_calls, (*callers, function))
        for value in (*defaults_of(function).values(), *closure_of(function).values())
    )


def _is_safe(value: Any, makes_calls: bool, callers: tuple[Any, ...]) -> bool:
    kind: Any = type(value)
    if kind in (str, int, bool, type(None), *_VIEWS) or issubclass(kind, (Now, Cells, State, Model, type)):
        return True
    if kind is FunctionType:
        return _is_free_of_effects(value, True, callers)
    if issubclass(kind, (Iterator, defaultdict)) or callable(value):
        return False
    if kind is tuple or (kind in (list, set) and not makes_calls):
        return all(_is_safe(item, makes_calls, callers) for item in value)
    if kind is frozendict or (kind is dict and not makes_calls):
        return all(_is_safe(item, makes_calls, callers) for item in value.values())
    return kind.__hash__ not in (None, object.__hash__)  # compared by value, like everything in a state
