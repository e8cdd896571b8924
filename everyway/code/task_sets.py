"""Sets of tasks. Python iterates over them in the order of their addresses, so a check tries every order.

This decides, for example, in which order a ``TaskGroup`` cancels its tasks.
"""

import asyncio
import itertools
import sys
from collections.abc import Iterable, Iterator
from typing import Any

from .choices import current_choices

MODULES = ("asyncio.tasks", "asyncio.taskgroups", "anyio._backends._asyncio")
"""Modules in which ``set`` means ``AnyOrderSet`` while code is checked."""
MAX_PERMUTED = 4
"""Larger sets are tried forwards and backwards only, and the verdict says so."""
_ORDER_BLIND = frozenset({"wait", "_wait", "wait.<locals>.<genexpr>", "all_tasks"})
"""The asyncio functions whose result does not depend on the order of the set."""


class AnyOrderSet(set[Any]):
    """A set whose iteration order is a nondeterministic choice."""

    __slots__ = ("_chosen_by", "_order", "is_ordered")

    def __init__(self, items: Iterable[Any] = ()) -> None:
        self._order = list(items.in_base_order() if isinstance(items, AnyOrderSet) else items)
        super().__init__(self._order)
        self.is_ordered = False
        """Whether the user's code has observed an order, which is then fixed until an item is added."""
        self._chosen_by: tuple[Any, list[Any]] = (None, [])

    def add(self, item: Any) -> None:
        """Add an item."""
        if item not in self:
            self._order = [*self.in_base_order(), item]
            self.is_ordered, self._chosen_by = False, (None, [])
            super().add(item)

    def pop(self) -> Any:
        """Remove and return any item."""
        for item in self._chosen_order(is_final=True):
            self.remove(item)
            return item
        return super().pop()

    def in_base_order(self) -> list[Any]:
        """Return the items in an order that is the same whenever a history is replayed."""
        return list(dict.fromkeys([*(item for item in self._order if item in self), *super().__iter__()]))

    def __iter__(self) -> Iterator[Any]:
        caller = sys._getframe(1)
        is_internal = caller.f_globals.get("__name__") in MODULES
        if is_internal and caller.f_code.co_qualname in _ORDER_BLIND:
            return iter(self.in_base_order())
        return iter(self._chosen_order(is_final=not is_internal))

    def _chosen_order(self, *, is_final: bool) -> list[Any]:
        """Choose an order. Unless it is final, it lasts only for the current step, so it adds no states."""
        items, choices = self.in_base_order(), current_choices()
        if self.is_ordered or len(items) < 2 or choices is None:
            return items
        if self._chosen_by[0] is choices and len(self._chosen_by[1]) >= len(items):
            items = [item for item in self._chosen_by[1] if item in self]
        else:
            orders = [items, items[::-1]]
            if len(items) <= MAX_PERMUTED:
                orders = list(map(list, itertools.permutations(items)))
            else:
                loop: Any = asyncio.get_running_loop()
                loop.report_set_order()
            items = orders[choices.choose(len(orders))]
            self._chosen_by = choices, items
        if is_final:
            self._order, self.is_ordered = items, True
        return items
