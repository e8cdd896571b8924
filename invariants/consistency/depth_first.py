"""Memoised depth-first search for an order of operations (Lowe, "Testing for linearizability", CCPE 2017)."""

import math
import time
from collections.abc import Callable, Hashable, Iterator, Sequence

from attrs import frozen

Taken = tuple[int, ...]
"""The indices of the operations that take effect in one step, in order."""
_Path = tuple[Taken, "_Path"] | None
"""The steps taken so far as a linked list, last step first, so that keeping the best path needs no copy."""


@frozen
class SearchResult[Configuration: Hashable]:
    """The result of a search."""

    is_done: bool
    order: tuple[int, ...]
    """The order of operations that made the most progress."""
    last: Configuration
    """The configuration after that order."""


def depth_first[Configuration: Hashable](
    initial: Configuration,
    successors: Callable[[Configuration], Sequence[tuple[Taken, Configuration]]],
    progress: Callable[[Configuration], int],
    end: int,
    deadline: float = math.inf,
) -> SearchResult[Configuration]:
    """Search for a configuration whose progress is ``end``.

    Args:
        initial: the initial configuration.
        successors: returns the successors of a configuration, most promising first.
        progress: measures the progress of a configuration.
        end: the progress to reach.
        deadline: the value of ``time.monotonic()`` at which to raise ``TimeoutError``.
    """
    visited = {initial}
    best_path: _Path = None
    best, last = progress(initial), initial
    if best >= end:
        return SearchResult(True, (), initial)
    stack: list[tuple[Iterator[tuple[Taken, Configuration]], _Path]] = [(iter(successors(initial)), None)]
    while stack:
        check_deadline(deadline)
        steps, parent = stack[-1]
        for taken, after in steps:
            if after in visited:
                continue
            visited.add(after)
            path = (taken, parent)
            now = progress(after)
            if now >= end:
                return SearchResult(True, _flatten(path), after)
            if now > best:
                best, best_path, last = now, path, after
            stack.append((iter(successors(after)), path))
            break
        else:
            stack.pop()
    return SearchResult(False, _flatten(best_path), last)


def check_deadline(deadline: float) -> None:
    """Raise ``TimeoutError`` if ``time.monotonic()`` has reached the deadline."""
    if time.monotonic() >= deadline:
        raise TimeoutError("the consistency check reached its time limit")


def _flatten(path: _Path) -> Taken:
    steps = []
    while path is not None:
        taken, path = path
        steps.append(taken)
    return tuple(one for taken in reversed(steps) for one in taken)
