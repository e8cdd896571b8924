"""Finds the timers that are kept waiting until a run leaves ``within_boundary``.

A late timeout fires once the other steps end or cycle. Numbered pings or retries do neither: they go on until the
boundary ends the run. The search then lacks the timeout, and all that follows it.

It is not enough that a timer runs when a run leaves the boundary. That is also true of a timer that the next heartbeat
would reset. So the wait must last for a whole round of the steps that lead out of the boundary. The terms are:

- The *future* of a state is all that it reaches by steps that make progress, without faults and repairs.
- An *exit* is a step that leaves the boundary. Two steps are *alike* if they have the same node, handler and sender.
- A state *has a full round* if each exit in its future is like a step of that future that stays within the boundary.
  A handler that never stays within the boundary is exempt, as no state could show more of its round.
- A timer's wait *ends* in a state in which it fires or is reset. It also ends in a state that has a full round, and in
  whose future the timer never runs.

A timer is *kept waiting* if some state has a full round, and its future has an exit, but no end of the wait. Such a
future is what a livelock or a retry cycle looks like once its rounds are numbered.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence

import numpy as np
from numpy.typing import ArrayLike, NDArray

from everyway.explorer.time_limit import TimeLimit
from everyway.language.action import Action
from everyway.language.semantics.livelocks import BottomComponent
from everyway.language.semantics.retry_cycles import HeldTimeout
from everyway.language.system import System
from everyway.language.world import Timer

Mask = NDArray[np.bool_]
Numbers = NDArray[np.int64]


class WaitGraph:
    """Some states of a search, numbered from 0, with their whole futures.

    Args:
        system: the system that was searched.
        is_within: for each state, whether it is within the boundary.
        edges: for each step, a row with its source, its target, and its position in ``actions``.
        actions: the actions of the steps.
        actions_within: the actions of the whole search that stay within the boundary. They are read only as needed.
        time_limit: the time limit of the search.
    """

    def __init__(
        self,
        system: System,
        is_within: ArrayLike,
        edges: ArrayLike,
        actions: Sequence[Action],
        actions_within: Iterable[Action],
        time_limit: TimeLimit,
    ) -> None:
        self._system, self._actions, self._time_limit = system, actions, time_limit
        self._is_within = np.asarray(is_within, np.bool_)
        rows = np.asarray(edges, np.int64).reshape(-1, 3)
        self._sources, targets, self._labels = rows[np.argsort(rows[:, 1])].T
        self._offsets = np.searchsorted(targets, np.arange(len(self._is_within) + 1))
        """The position of the first edge into each state, followed by the number of edges."""
        self._is_exit = ~self._is_within[targets]
        self._can_exit = self._reaching(self._sources[self._is_exit])
        self._has_full_round = self._find_full_rounds(actions_within)

    def waiting_states(self, running: ArrayLike, ends: ArrayLike) -> Mask:
        """Return in which states a timer is kept waiting, given those where it runs, and where it fires or is reset."""
        has_stopped = self._has_full_round & ~self._reaching(running)
        can_end = self._reaching(np.append(np.flatnonzero(has_stopped), ends))
        return self._has_full_round & self._can_exit & ~can_end

    def waiting_late_timers(
        self, running: Mapping[HeldTimeout, ArrayLike], firing: Mapping[HeldTimeout, ArrayLike]
    ) -> frozenset[Timer]:
        """Return the late timers that are kept waiting, given the states in which each runs, and in which it fires."""
        has_timeout = self._mask([])
        for states in firing.values():
            has_timeout |= self._mask(states)
        leads_to_timeout = self._reaching(np.flatnonzero(has_timeout))
        start = next(self._system.initial())
        activities = [BottomComponent.of([start], [action]) for action in self._actions]
        found = set()
        for timeout, states in running.items():
            node = timeout.timer.node
            ends = self._mask(firing.get(timeout, []))
            # The rules of retry cycles: the timer must run wherever timeouts fire, and a mere reply resets it.
            ends |= has_timeout & ~self._mask(states)
            ends |= leads_to_timeout & self._enabling(map(timeout.is_reset_in, activities))
            # The rule of livelocks: a sign of life resets any timer but those of code.
            if node not in self._system.clocked:
                ends |= self._enabling(
                    activity.is_heard(node, timeout.awaited, timeout.touched) for activity in activities
                )
            if self.waiting_states(states, np.flatnonzero(ends)).any():
                found.add(timeout.timer)
        return frozenset(found)

    def _find_full_rounds(self, actions_within: Iterable[Action]) -> Mask:
        """Return which states have a full round."""
        exits = [self._actions[label] for label in np.unique(self._labels[self._is_exit]).tolist()]
        exempt = self._handlers_never_within(exits, actions_within)
        labels: defaultdict[Hashable, list[int]] = defaultdict(list)
        for label, action in enumerate(self._actions):
            labels[likeness(action)].append(label)
        has_full_round = self._is_within.copy()
        for key in {likeness(action) for action in exits if self._handler_of(action) not in exempt}:
            is_alike = np.isin(self._labels, labels[key])
            can_exit = self._reaching(self._sources[is_alike & self._is_exit])
            can_stay = self._reaching(self._sources[is_alike & ~self._is_exit])
            has_full_round &= can_stay | ~can_exit
        return has_full_round

    def _handlers_never_within(self, exits: Iterable[Action], within: Iterable[Action]) -> set[Hashable]:
        """Return the handlers of some exits that stay within the boundary in no step other than a fault."""
        handlers = set(map(self._handler_of, exits))
        for action in within:
            if not action.is_fault:
                handlers.discard(self._handler_of(action))
            if not handlers:
                break
        return handlers

    def _handler_of(self, action: Action) -> Hashable:
        """Interchangeable nodes count as one, because a search with symmetry may take a step for only one of them."""
        groups = (group for group in self._system.interchangeable if action.node in group)
        return tuple(next(groups, [action.node])), action.handler

    def _mask(self, states: ArrayLike) -> Mask:
        mask = np.zeros(len(self._is_within), np.bool_)
        mask[np.asarray(states, np.int64)] = True
        return mask

    def _enabling(self, is_chosen: Iterable[bool]) -> Mask:
        """Return which states have a step with a chosen action, given for each action whether it is chosen."""
        return self._mask(self._sources[np.fromiter(is_chosen, np.bool_)[self._labels]])

    def _reaching(self, states: ArrayLike) -> Mask:
        """Return which states have one of the given states in their future, by a backward breadth-first search."""
        is_found = self._mask(states)
        frontier = np.flatnonzero(is_found)
        while len(frontier):
            self._time_limit.check()
            sources = self._sources[_ranges(self._offsets[frontier], self._offsets[frontier + 1])]
            frontier = np.unique(sources[~is_found[sources]])
            is_found[frontier] = True
        return is_found


def likeness(action: Action) -> Hashable:
    """Return what is equal in steps that are alike."""
    return action.node, action.handler, action.envelope.sender if action.envelope else None


def _ranges(starts: Numbers, stops: Numbers) -> Numbers:
    """Return the concatenation of some ranges."""
    lengths = stops - starts
    positions = np.cumsum(lengths) - lengths
    numbers: Numbers = np.repeat(starts - positions, lengths) + np.arange(lengths.sum())
    return numbers
