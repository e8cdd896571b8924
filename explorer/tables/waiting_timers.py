"""Finds the timers that the boundary keeps waiting, on tables; see ``liveness/wait_graph.py`` for the rule.

The graph is built without symmetry, because a timer belongs to one node throughout its wait.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from everyway.explorer.liveness.wait_graph import WaitGraph
from everyway.language.action import Action
from everyway.language.semantics.due_timeouts import timer_of
from everyway.language.semantics.retry_cycles import HeldTimeout
from everyway.language.world import Timer

from .arrays import NONE, RowSet, slices
from .explored import MAX_READ_BLOCK, ExploredStates
from .kernel import Mask, Numbers, Rows
from .steps import Steps

GRAPH_BYTES_PER_EDGE = 80
"""The peak memory of building and searching a ``WaitGraph``."""
POINTER_BYTES_PER_STATE = 20
"""The peak memory of following the ``onward`` pointers."""


class WaitFinder:
    """Examines a complete search of a system with a boundary and late timeouts."""

    def __init__(self, search: ExploredStates) -> None:
        assert search.tables.is_within is not None
        self._search, self._expander = search, search.worker.expander
        self._is_within = search.tables.is_within

    def waiting_timers(self) -> frozenset[Timer]:
        """Return the timers that are kept waiting. Raises ``RowOverflowError`` if the layout is too narrow."""
        search = self._search
        search.model.sync()
        states = self._candidates()
        if not states.count:
            return frozenset()
        edge_blocks, within_blocks = [], []
        running: defaultdict[HeldTimeout, list[Numbers]] = defaultdict(list)
        firing: defaultdict[HeldTimeout, list[Numbers]] = defaultdict(list)
        done = 0
        while done < states.count:
            search.time_limit.check()
            rows = states.rows[done : done + MAX_READ_BLOCK].copy()
            steps, timeouts, fires = self._expand(rows)
            search.memory.claim(GRAPH_BYTES_PER_EDGE * len(steps))
            targets, _ = states.add(steps.rows)
            edge_blocks.append(np.column_stack([done + steps.at, targets, steps.moves]))
            within_blocks.append(self._is_within(rows))
            for timeout, is_own in self._by_timer(timeouts):
                running[timeout].append(done + timeouts.at[is_own])
                firing[timeout].append(done + timeouts.at[is_own & fires])
            done += len(rows)
        return self._graph(np.concatenate(within_blocks), edge_blocks).waiting_late_timers(
            {timeout: np.concatenate(blocks) for timeout, blocks in running.items()},
            {timeout: np.concatenate(blocks) for timeout, blocks in firing.items()},
        )

    def _candidates(self) -> RowSet:
        """Return the states within the boundary whose ``onward`` pointers lead out of it, or into a cycle.

        Any other state reaches one without a pointer. There no ordinary step makes progress and no timeout is held, so
        the wait of every timer ends. If timers can be held, such states are included, as they show which handlers help.
        """
        search, store = self._search, self._search.store
        boundary = search.worker.property_tables.boundary
        assert boundary is not None
        search.memory.claim(POINTER_BYTES_PER_STATE * store.count)
        is_within = search.marked(boundary)
        last = np.concatenate([store.read("onward", block) for block in slices(store.count)])
        has_pointer = last != NONE
        last[~has_pointer] = np.flatnonzero(~has_pointer)
        for _ in range(int(store.count).bit_length()):  # each pass doubles the length of the pointers
            search.time_limit.check()
            last = last[last]
        is_candidate = is_within & (has_pointer | ~is_within)[last]
        if any(awaited for awaited, _, _ in search.tables.awaited):
            is_candidate = is_within
        states = RowSet(search.model.layout.words)
        for block in slices(store.count):
            rows = store.read("rows", block)[is_candidate[block]]
            states.make_room(len(rows), search.memory)
            states.add(self._expander.without_due(rows))
        return states

    def _expand(self, rows: Rows) -> tuple[Steps, Steps, Mask]:
        """Return the steps out of some states that make progress, the running timeouts, and which of these fire.

        The timeouts of a state in which none is held are not followed, because every wait ends there.
        """
        expander = self._expander
        ordinary = expander.own_steps(rows)
        is_quiet = np.bincount(ordinary.at, minlength=len(rows)) == 0
        timeouts, fires, is_held = expander.livelocks.classify_timeouts(rows, is_quiet, also=True)
        if is_held.any():
            fires[is_held] = expander.retries.are_released(rows, timeouts.only(is_held))
        is_followed = fires & np.isin(timeouts.at, timeouts.at[is_held])
        steps = Steps.joined([ordinary, expander.making_progress(rows, timeouts.only(is_followed))])
        for observer in expander.tables.observer_tables:  # the boundary may read them
            observer.see(steps.rows, steps.moves)
        return steps, timeouts, fires

    def _by_timer(self, timeouts: Steps) -> Iterator[tuple[HeldTimeout, Mask]]:
        """Yield each timer of some timeouts, and which of them are its own."""
        tables, model = self._search.tables, self._search.model
        moves: defaultdict[HeldTimeout, list[int]] = defaultdict(list)
        for move in np.unique(timeouts.moves).tolist():
            awaited, listened, touched = tables.awaited[model.moves.items["awaits"][move]]
            names = frozenset(tables.names[node] for node in awaited | listened)
            moves[HeldTimeout(timer_of(model.actions[move]), names, touched)].append(move)
        for timeout, own in moves.items():
            yield timeout, np.isin(timeouts.moves, own)

    def _graph(self, is_within: Mask, edge_blocks: list[Numbers]) -> WaitGraph:
        """Return the graph of some edges that are labelled with moves."""
        search = self._search
        search.memory.claim(GRAPH_BYTES_PER_EDGE * sum(map(len, edge_blocks)))
        edges = np.concatenate(edge_blocks)
        moves, labels = np.unique(edges[:, 2], return_inverse=True)
        edges[:, 2] = labels
        actions = [search.model.actions[move] for move in moves.tolist()]
        return WaitGraph(search.system, is_within, edges, actions, self._actions_within(), search.time_limit)

    def _actions_within(self) -> Iterator[Action]:
        """Yield the actions of the steps that stay within the boundary."""
        search = self._search
        for block in slices(search.store.count, MAX_READ_BLOCK):
            search.time_limit.check()
            steps = self._expander.steps(search.store.read("rows", block))
            for move in np.unique(steps.moves[self._is_within(steps.rows)]).tolist():
                yield search.model.actions[move]
