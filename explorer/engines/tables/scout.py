"""Lookahead for deep, narrow state spaces.

A batch has a fixed cost of several hundred microseconds, which dominates if every level has only a few states. The
scout follows the tables in plain Python instead, and predicts the states that breadth-first search will expand next,
across many levels. The search expands them as one batch and keeps the prefix that was predicted correctly. So a wrong
prediction costs time, but cannot change a result.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress

import numpy as np

from everyway.language.boundary import boundary_of
from everyway.support.errors import ModelError

from .arrays import NONE
from .encoding import Source
from .protocol import ProtocolTables
from .states import Store
from .symmetry.symmetry import Symmetry
from .transitions import continue_with

MAX_QUEUE = 64
"""The scout stops when this many states are waiting; from there on, ordinary batches are faster."""

Values = tuple[int, ...]
"""A state, as the value numbers of its parts."""


class _NewPartError(Exception):
    """The state has gained a part, so the scout's states are too short."""


class Scout:
    """Predicts the next states of a breadth-first search.

    Args:
        tables: the encoded system.
        store: the visited states.
        symmetry: the symmetry reduction in use, if any.
    """

    def __init__(self, tables: ProtocolTables, store: Store, symmetry: Symmetry | None) -> None:
        self._tables, self._model, self._store = tables, tables.model, store
        self._canonicalizer = None if symmetry is None else symmetry.canonicalizer
        self._boundary = boundary_of(tables.system)
        self._sizes = [len(part.values) for part in self._model.parts]
        """The number of values of each part so far. No stored state has a newer value."""
        layout = self._model.layout
        self._places = list(zip(layout.word.tolist(), layout.shift.tolist(), strict=True))

    def predict(self, first: int, max_states: int, max_levels: float, max_queue: int) -> list[Values]:
        """Return the states to expand next, in order, beginning with the stored states from number ``first`` on."""
        model = self._model
        stored = self._store.read("rows", slice(first, self._store.count))
        queue: list[Values] = list(map(tuple, model.layout.unpacked(stored)))
        seen, done, level, level_end = set(queue), 0, 0, len(queue)
        # An error of the model is raised again, with its schedule, if the search gets that far.
        with model.unsynced(), suppress(ModelError, _NewPartError):
            while done < min(len(queue), max_states) and len(queue) - done <= max_queue:
                if done == level_end:
                    level, level_end = level + 1, len(queue)
                if level >= max_levels or (successors := self._successors(queue[done])) is None:
                    break
                for state in successors:
                    if state not in seen:
                        seen.add(state)
                        if not self._is_stored(state):
                            queue.append(state)
                done += 1
                model.visited = first + len(queue)
        return queue[:done]

    def _is_stored(self, state: Values) -> bool:
        if any(map(int.__ge__, state, self._sizes, strict=False)):
            return False
        row = [0] * self._model.layout.words
        for (word, shift), number in zip(self._places, state, strict=True):
            row[word] |= number << shift
        return bool(self._store.find(np.array([row], np.int64))[0] != NONE)

    def _successors(self, state: Values) -> list[Values] | None:
        """Return the targets of all steps out of a state, in order; None if that is left to the search."""
        tables = self._tables
        if self._boundary is not None and not self._is_within(state):
            return []
        if tables.due is not None and state[tables.due]:
            return None
        steps = self._steps(state, tables.ordinary)
        if tables.late:
            if any(self._is_progress(state, *step) for step in steps):
                steps += self._steps(state, tables.premature)
            else:
                late = self._steps(state, tables.late)
                if sum(not self._model.move_list[move].is_cut for move, _ in late) > 1:
                    return None  # they may wait for each other
                steps += late
        if tables.others:
            steps += self._steps(state, tables.others)
        for observer in tables.observer_tables:
            for move, after in steps:
                after[observer.part] = observer.next_value(after[observer.part], move)
        if self._canonicalizer is None:
            return [tuple(after) for _, after in steps]
        targets = []
        for _, after in steps:
            if (canonical := self._canonicalizer.canonical_values(after, self._entry)) is None:
                return None
            targets.append(tuple(canonical))
        return targets

    def _is_within(self, state: Values) -> bool:
        assert self._boundary is not None
        [world] = self._tables.worlds_from([state])
        with self._tables.time_limit:
            return bool(self._boundary(self._tables.decode(world)))

    def _is_progress(self, before: Values, move: int, after: Sequence[int]) -> bool:
        """Return whether a step delays late timeouts."""
        made = self._model.move_list[move]
        changes = (
            part.matters and old != new
            for part, old, new in zip(self._model.parts, before, after, strict=False)
        )
        return not (made.is_cut or made.is_optional) and (bool(made.action.writes) or any(changes))

    def _steps(self, state: Values, sources: Iterable[Source]) -> list[tuple[int, list[int]]]:
        steps: list[tuple[int, list[int]]] = []
        for source in sources:
            self._follow(continue_with(source.lookup), state, steps)
        return steps

    def _follow(self, entry: int, state: Sequence[int], steps: list[tuple[int, list[int]]]) -> None:
        """Append the move and the target of each step that an entry leads to, like ``follow`` in the kernel."""
        model = self._model
        while entry < 0:
            entry = self._entry(-entry, state)
        if model.move_list[entry].for_each:
            for of_message in model.entries_by_message(model.move_list[entry].then, state):
                self._follow(of_message, state, steps)
            return
        for number in model.moves_of(entry):
            _, changes, puts, then, *_ = model.move_list[number]
            after = list(state)
            for part, old, new in changes:
                after[part] += new - old
            for put in puts:
                after[model.part_of(put)] = self._entry(put, after)
            if then:
                self._follow(continue_with(then), after, steps)
            else:
                steps.append((number, after))

    def _entry(self, lookup: int, state: Sequence[int]) -> int:
        model = self._model
        entry = model.entry(lookup, state)
        if len(model.parts) > len(state):
            raise _NewPartError
        return entry
