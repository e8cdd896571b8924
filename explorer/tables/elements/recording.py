"""Evaluates properties on shared variables, and records the cells and elements that they read."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import repeat
from typing import Any, TypeVar

from everyway.language.reads import Read
from everyway.language.shared import State
from everyway.support.errors import ModelError

from .rewriting import Instrumentation
from .variables import SplitVariables, view_of
from .views import NeedsWholeValues, Reader

T = TypeVar("T")
_ACTION = Read(0, "action")
_put = object.__setattr__


class _PartsRead(dict[int, int]):
    """Maps each part to itself, and records the first lookup as a read of a property's state with this number."""

    def __init__(self, reads: dict[Read, None], number: int) -> None:
        super().__init__()
        self._reads, self._number = reads, number

    def __missing__(self, part: int) -> int:
        self._reads[Read(self._number, "variable", part)] = None
        return self.setdefault(part, part)


class _StateReader(Reader):
    """Reads one state, and records each part that it reads.

    Args:
        variables: the encoding of the state.
        values: the value of each part.
        is_lazy: whether split cells are read as views.
        record: records the parts that are read.
    """

    __slots__ = ("_is_lazy", "_record", "_values", "_variables")

    def __init__(
        self, variables: SplitVariables, values: Sequence[Any], is_lazy: bool, record: _PartsRead
    ) -> None:
        self._variables, self._values, self._is_lazy, self._record = variables, values, is_lazy, record

    def is_present(self, part: int) -> Any:
        return self._values[self._record[part]]

    def element_of(self, part: int) -> Any:
        return self._variables.origins[part][1]

    def read(self, cell: int) -> Any:
        """Return the value of a cell, or a view of it."""
        value, parts = self._values[self._record[cell]], self._variables.elements.get(cell)
        return value if parts is None else view_of(self, cell, value, parts, is_lazy=self._is_lazy)


class _RecordingState(State):
    """A state that reads through a ``_StateReader``, also when it is compared or hashed.

    Each evaluation gets a new one, because ``functools.cache`` may keep it as a key. It stores its cells when it is
    hashed, so it stays valid after the encoding has changed.
    """

    __slots__ = ("_read", "_whole")

    @property
    def _cells(self) -> tuple[Any, ...]:
        return getattr(self, "_whole", None) or tuple(map(self._read, range(len(self._layout.cells))))

    def __hash__(self) -> int:
        cells = self._cells
        found = hash(State(self._layout, cells))  # a view refuses this
        _put(self, "_whole", cells)
        return found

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
        self._parts_read = [_PartsRead(self.reads, number) for number in range(2)]

    def ask(self, question: Callable[..., T], states: Sequence[State], action: Any = None) -> T:
        """Call a function with some states in the extended layout, and the action between them if there is one."""
        if action is None and len(states) == 1 and not self._variables.elements:  # the common case
            return question(self._recording(states[0], self._parts_read[0]))
        actions = [] if action is None else [action]
        if actions:
            self.reads[_ACTION] = None
        if self._variables.elements:
            with suppress(NeedsWholeValues, ModelError), self._instrumentation():
                return question(*map(self._recording, states, self._parts_read, repeat(True)), *actions)
        return question(*map(self._recording, states, self._parts_read), *actions)

    def _recording(self, state: State, parts_read: _PartsRead, is_lazy: bool = False) -> State:
        copy = object.__new__(_RecordingState)
        _put(copy, "_layout", self._variables.declared)
        _put(copy, "_read", _StateReader(self._variables, state._cells, is_lazy, parts_read).read)
        return copy
