"""Memoised depth-first search for an order of operations (Lowe, "Testing for linearizability", CCPE 2017)."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Generic, TypeVar

from attrs import frozen

Configuration = TypeVar("Configuration", bound=Hashable)
Taken = tuple[int, ...]
"""The indices of the operations that take effect in one step, in order."""


@frozen
class SearchResult(Generic[Configuration]):
    """The result of a search."""

    is_done: bool
    order: tuple[int, ...]
    """The order of operations that made the most progress."""
    last: Configuration
    """The configuration after that order."""


def depth_first(
    initial: Configuration,
    successors: Callable[[Configuration], Sequence[tuple[Taken, Configuration]]],
    progress: Callable[[Configuration], int],
    end: int,
) -> SearchResult[Configuration]:
    """Search for a configuration whose progress is ``end``.

    Args:
        initial: the initial configuration.
        successors: returns the successors of a configuration, most promising first.
        progress: measures the progress of a configuration.
        end: the progress to reach.
    """
    visited = {initial}
    order: list[Taken] = []
    best, best_order, last = progress(initial), list(order), initial
    if best >= end:
        return SearchResult(True, (), initial)
    stack = [iter(successors(initial))]
    while stack:
        for taken, after in stack[-1]:
            if after in visited:
                continue
            visited.add(after)
            order.append(taken)
            now = progress(after)
            if now >= end:
                return SearchResult(True, _flatten(order), after)
            if now > best:
                best, best_order, last = now, list(order), after
            stack.append(iter(successors(after)))
            break
        else:
            stack.pop()
            if order:
                order.pop()
    return SearchResult(False, _flatten(best_order), last)


def _flatten(order: Sequence[Taken]) -> Taken:
    return tuple(one for some in order for one in some)
