"""Overdue timers on tables. ``language/semantics/overdue_timers.py`` has the rule, and gets its graph from here."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from everyway.language.action import Action
from everyway.language.semantics.due_timeouts import timer_of
from everyway.language.semantics.livelocks import LookaheadLimitError
from everyway.language.semantics.overdue_timers import OverdueTimers, Vertex
from everyway.language.semantics.retry_cycles import HeldTimeout, PendingTimeout

from .kernel import Mask, Rows
from .livelocks import BLOCK_SIZE
from .steps import Steps
from .timeouts import TimeoutFinder

MAX_OVERDUE_STATES = 200_000
"""The number of states that one search may expand for this rule. Each takes about two kilobytes."""
STATES_PER_EXPANSION = 3
"""This many states take as long as one in the look-ahead of the reference semantics."""


class OverdueTable:
    """Numbers the states for the rule, and expands them in blocks.

    Args:
        finder: finds the running timeouts.
        steps_of: returns the ordinary steps of some states, and the late timeouts that fire without this rule.
    """

    def __init__(self, finder: TimeoutFinder, steps_of: Callable[[Rows], Steps]) -> None:
        self._finder = finder
        self._steps_of = steps_of
        self._states = finder.model.row_set()
        self._vertices: dict[int, Vertex[int]] = {}
        self._reachable: dict[int, None] = {}
        """The unexpanded states that are known to be reachable. The target of a pending timeout need not be."""
        system = finder.tables.system
        self._rule = OverdueTimers(system, self._vertex, next(system.initial()))

    @property
    def expansions(self) -> int:
        """The work so far, in the units of the reference semantics."""
        return len(self._vertices) // STATES_PER_EXPANSION

    def are_overdue(self, rows: Rows, timeouts: Steps) -> Mask:
        """Return which of some timeouts out of some states are overdue. Raises ``LookaheadLimitError``."""
        states = self._states.add(self._finder.protocol_states(rows.take(timeouts.at, 0)))[0].tolist()
        self._note_reachable(states)
        overdue = self._rule.of(states)
        actions = [self._finder.model.actions[move] for move in timeouts.moves.tolist()]
        return np.array(
            [
                timer_of(action) in overdue.get(state, ())
                for state, action in zip(states, actions, strict=True)
            ],
            np.bool_,
        )

    def _note_reachable(self, states: list[int]) -> None:
        self._reachable |= {state: None for state in states if state not in self._vertices}

    def _vertex(self, state: int) -> Vertex[int]:
        if state not in self._vertices:
            if len(self._vertices) >= MAX_OVERDUE_STATES:
                raise LookaheadLimitError
            self._finder.tables.time_limit.check()
            others = [other for other in self._reachable if other != state]
            self._expand([state, *others[:BLOCK_SIZE]])
        return self._vertices[state]

    def _expand(self, states: list[int]) -> None:
        finder, actions = self._finder, self._finder.model.actions
        rows = self._states.rows[states]
        steps = self._steps_of(rows)
        timeouts = finder.making_progress(rows, finder.timeouts(rows, finder.tables.late))
        targets = self._states.add(finder.protocol_states(steps.rows))[0].tolist()
        enabled: list[list[tuple[Action, int]]] = [[] for _ in states]
        for at, move, target in zip(steps.at.tolist(), steps.moves.tolist(), targets, strict=True):
            enabled[at].append((actions[move], target))
        fired = {
            (at, timer_of(action)) for at, own in enumerate(enabled) for action, _ in own if action.is_late
        }
        pending: list[dict[HeldTimeout, PendingTimeout[int]]] = [{} for _ in states]
        held = {move: finder.held_timeout(move) for move in np.unique(timeouts.moves).tolist()}
        waiters, positions = finder.waiters(rows, timeouts)
        columns = timeouts.at, timeouts.moves, positions, self._states.add(timeouts.rows)[0]
        for at, move, position, target in np.column_stack(columns).tolist():
            if (at, held[move].timer) not in fired:
                outcomes = pending[at].setdefault(held[move], PendingTimeout(set(), []))
                outcomes.waiters.add(waiters[position])
                outcomes.steps.append((actions[move], target))
        for at, state in enumerate(states):
            self._vertices[state] = Vertex(enabled[at], pending[at])
            self._reachable.pop(state, None)
        # The rule follows only the steps of states with a pending timer.
        self._note_reachable([target for at, own in enumerate(enabled) if pending[at] for _, target in own])
