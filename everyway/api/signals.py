"""Adapts ``control/interrupts.py`` for callers that still stop a search through its progress callback."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from everyway.explorer.control import interrupts


def last_signal_time() -> float:
    """Return a value that changes with each signal."""
    return interrupts._signals.count


@contextmanager
def interruptible() -> Iterator[Callable[[Any], Any]]:
    """Yield a function that wraps a progress callback so that it stops the search after a signal."""

    def stop_on_signal(on_progress: Any) -> Any:
        def watch(*arguments: Any) -> None:
            interrupts.raise_if_interrupted()
            if on_progress is not None:
                on_progress(*arguments)

        return watch

    with interrupts.interruptible():
        yield stop_on_signal
