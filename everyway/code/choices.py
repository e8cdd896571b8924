"""Nondeterministic choices inside code, which is run once for each combination of results."""

import random
import threading
from collections.abc import Callable, Iterator

from everyway.language import UsageError


class Choices:
    """The choices of one execution: it follows a given prefix, and then always takes the first option."""

    def __init__(self, prefix: tuple[int, ...] = ()) -> None:
        self._prefix = prefix
        self._counts: list[int] = []

    def choose(self, count: int) -> int:
        """Return the index of one of ``count`` options."""
        position = len(self._counts)
        self._counts.append(count)
        return self._prefix[position] if position < len(self._prefix) else 0

    def restart(self) -> None:
        """Start the execution again."""
        self._counts.clear()

    @property
    def made(self) -> tuple[int, ...]:
        """The choices so far."""
        return (*self._prefix, *[0] * len(self._counts))[: len(self._counts)]

    def alternatives(self) -> Iterator[tuple[int, ...]]:
        """Yield the prefixes that first differ from this execution after its own prefix, in reverse order."""
        made = self.made
        for position in range(len(self._prefix), len(made)):
            for option in reversed(range(1, self._counts[position])):
                yield (*made[:position], option)


_state = threading.local()


def current_choices() -> Choices | None:
    """Return the choices of the code that is being checked in this thread, if any."""
    return getattr(_state, "choices", None)


def use_choices(choices: Choices | None) -> None:
    """Make ``pick`` in this thread use these choices, until the sandbox is left."""
    _state.choices = choices


def each_execution[T](execute: Callable[[Choices], T]) -> Iterator[T]:
    """Yield the result of a function for each combination of choices, in lexicographic order."""
    waiting: list[tuple[int, ...]] = [()]
    while waiting:
        choices = Choices(waiting.pop())
        yield execute(choices)
        waiting += choices.alternatives()


def pick[T](*options: T) -> T:
    """Choose one of ``options`` nondeterministically.

    A check explores every option. Outside a check, one is drawn at random. Raises ``UsageError`` if there are none.

    >>> pick("accepted")
    'accepted'
    """
    if not options:
        raise UsageError("pick() needs at least one option, such as pick(200, 402).")
    choices = current_choices()
    return random.choice(options) if choices is None else options[choices.choose(len(options))]
