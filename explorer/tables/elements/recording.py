"""Evaluates properties on shared variables, and records the cells and elements that they read."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, TypeVar

from everyway.explorer.reads import Read
from everyway.language.shared import State
from everyway.support.errors import ModelError

from .rewriting import Instrumentation
from .variables import SplitVariables, view_of
from .views import NeedsWholeValues, Reader

T = TypeVar("T")
_ACTION = Read(0, "action")


class _StateReader(Reader):
    """Reads one of a property's states, and records each part that it reads."""

    def __init__(self, variables: SplitVariables, reads: dict[Read, None], number: int) -> None:
        self._variables, self._reads, self._number = variables, reads, number
        self._recorded: set[int] = set()
        self.values: Sequence[Any] = ()
        """The value of each part in the current state."""
        self.is_lazy = False

    def is_present(self, part: int) -> Any:
        if part not in self._recorded:
            self._recorded.add(part)
            self._reads[Read(self._number, "variable", part)] = None
        return self.values[part]

    def element_of(self, part: int) -> Any:
        return self._variables.origins[part][1]

    def read(self, cell: int) -> Any:
        """Return the value of a cell, or a view of it."""
        value = self.values[cell] if cell in self._recorded else self.is_present(cell)
        parts = self._variables.elements.get(cell)
        return value if parts is None else view_of(self, cell, value, parts, is_lazy=self.is_lazy)


class _RecordingState(State):
    """A state that reads through a ``_StateReader``, also when it is compared or hashed."""

    __slots__ = ("_read",)

    @property
    def _cells(self) -> tuple[Any, ...]:
        return tuple(map(self._read, range(len(self._layout.cells))))

    def __hash__(self) -> int:
        return hash(State(self._layout, self._cells))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, State) and self._cells == other._cells

    def __ne__(self, other: object) -> bool:
        return not self == other


class Recorder:
    """Evaluates one property many times, and records everything that it has ever read.

    Args:
        variables: the encoding of the states.
        instrumentation: returns the context in which the model's loops are instrumented.
    """

    def __init__(self, variables: SplitVariables, instrumentation: Callable[[], Instrumentation]) -> None:
        self.reads: dict[Read, None] = {}
        self._variables, self._instrumentation = variables, instrumentation
        self._readers = [_StateReader(variables, self.reads, number) for number in range(2)]
        self._states = [object.__new__(_RecordingState) for _ in self._readers]
        for state, reader in zip(self._states, self._readers, strict=True):
            object.__setattr__(state, "_layout", variables.declared)
            object.__setattr__(state, "_read", reader.read)

    def ask(self, question: Callable[..., T], states: Sequence[State], action: Any = None) -> T:
        """Call a function with some states in the extended layout, and the action between them if there is one."""
        if action is None and len(states) == 1 and not self._variables.elements:  # the common case
            self._readers[0].values = states[0]._cells
            return question(self._states[0])
        arguments: list[Any] = self._states[: len(states)]
        if action is not None:
            self.reads[_ACTION] = None
            arguments.append(action)
        is_split = bool(self._variables.elements)
        for reader, state in zip(self._readers, states, strict=False):
            reader.values, reader.is_lazy = state._cells, is_split
        if is_split:
            with suppress(NeedsWholeValues, ModelError), self._instrumentation():
                return question(*arguments)
            for reader in self._readers:
                reader.is_lazy = False
        return question(*arguments)
