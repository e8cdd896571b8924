"""Evaluates properties on split variables, so that ``language/recording.py`` records each element as a cell."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import repeat
from typing import Any

from everyway.language.reads import Read
from everyway.language.recording import CellsRead, watched_state
from everyway.language.shared import State
from everyway.support.errors import ModelError

from .rewriting import Instrumentation
from .variables import SplitVariables, view_of
from .views import NeedsWholeValues, Reader

_ACTION = Read(0, "action")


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
        self, variables: SplitVariables, values: Sequence[Any], is_lazy: bool, record: CellsRead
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


class PropertyEvaluator:
    """Evaluates one property many times, and records everything that it has ever read.

    Args:
        variables: the encoding of the states.
        instrumentation: returns the context in which the model's loops are instrumented.
    """

    def __init__(self, variables: SplitVariables, instrumentation: Callable[[], Instrumentation]) -> None:
        self.reads: dict[Read, None] = {}
        self._variables, self._instrumentation = variables, instrumentation
        self._parts_read = [CellsRead(self.reads, number) for number in range(2)]

    def ask[T](self, question: Callable[..., T], states: Sequence[State], action: Any = None) -> T:
        """Call a function with some states in the extended layout, and the action between them if there is one."""
        if action is None and len(states) == 1 and not self._variables.elements:  # the common case
            return question(self._recording(states[0], self._parts_read[0]))
        actions = [] if action is None else [action]
        if actions:
            self.reads[_ACTION] = None
        if self._variables.elements:
            with suppress(NeedsWholeValues, ModelError), self._instrumentation():
                return question(*map(self._recording, states, self._parts_read, repeat(True)), *actions)
        return question(*map(self._recording, states, self._parts_read, strict=False), *actions)

    def _recording(self, state: State, parts_read: CellsRead, is_lazy: bool = False) -> State:
        reader = _StateReader(self._variables, state._cells, is_lazy, parts_read)
        return watched_state(self._variables.declared, reader.read)
