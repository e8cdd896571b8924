"""Finds the timers that are kept waiting until a run leaves ``within_boundary``.

A late timeout fires once the other steps end or cycle. Numbered pings or retries do neither: they go on until the
boundary ends the run. The search then lacks the timeout, and all that follows it.

It is not enough that a timer runs when a run leaves the boundary. That is also true of a timer that the next heartbeat
would reset. So the rounds within the boundary must show what a further round would do. The terms are:

- The *future* of a state is all that it reaches by steps that make progress, without faults and repairs.
- An *exit* is a step that leaves the boundary. Two steps are *alike* if they have the same node, handler and sender.
- A state *has a full round* if each exit in its future is like a step of that future that stays within the boundary.
  An exit is exempt if no step like it ever stays within the boundary, as no state could show more of its round.
- A timer's wait *ends* in a state in which it fires or is reset. It also ends in a state that has a full round, and in
  whose future the timer never runs.

A timer is *kept waiting* if some state has a full round, and its future has an exit, but no end of the wait. Such a
future is what a livelock or a retry cycle looks like once its rounds are numbered.

A late timer may also begin to wait in the last round. That wait is judged by the other rounds:

- A state is *busy* if ordinary steps go on throughout its future, and no timeout fires there.
- A handler is *endless* if it has an exit in the future of a busy state that has a full round.
- Take the handlers whose exits cut off a wait of the timer. One *helps* the timer if, in some state, its step lowers
  the number of their steps that the wait needs to end. For a wait in a busy state, only busy states count: a ping that
  a crash has made the last one says nothing about pings that go on.

The timer is kept waiting too if it runs throughout a future in which its wait does not end and no exit helps it,
provided that it is held there or an exit is endless.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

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
        self._sources, self._targets, self._labels = rows[np.argsort(rows[:, 1])].T
        self._offsets = np.searchsorted(self._targets, np.arange(len(self._is_within) + 1))
        """The position of the first edge into each state, followed by the number of edges."""
        self._is_exit = ~self._is_within[self._targets]
        self._can_exit = self._reaching(self._sources[self._is_exit])
        handlers: dict[Hashable, int] = {}
        numbers = [handlers.setdefault(self._handler_of(action), len(handlers)) for action in actions]
        self._handlers = np.array(numbers, np.int64)[self._labels]
        """The number of each edge's handler."""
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
        waits: dict[HeldTimeout, Mask] = {}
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
            waits[timeout] = self._mask(states) & ~ends
        return frozenset(found.union(self._waiting_in_last_round(waits, leads_to_timeout)))

    def _waiting_in_last_round(
        self, waits: Mapping[HeldTimeout, Mask], leads_to_timeout: Mask
    ) -> Iterator[Timer]:
        """Yield the timers that no further round would help, given where each runs and its wait does not end."""
        is_quiet = self._is_within & ~self._mask(self._sources)
        is_busy = ~leads_to_timeout & ~self._reaching(np.flatnonzero(is_quiet))
        endless = [
            handler
            for handler in np.unique(self._handlers[self._is_exit]).tolist()
            if (self._can_exit_by([handler]) & is_busy & self._has_full_round).any()
        ]
        goes_on = is_busy & self._can_exit_by(endless)
        helping: defaultdict[Hashable, list[Numbers]] = defaultdict(list)
        is_stuck = {}
        for timeout, is_waiting in waits.items():
            can_end, edges = self._ways_to(self._is_within & ~is_waiting)
            is_stuck[timeout] = self._can_exit & ~can_end
            helping[self._handler_of(timeout.timer)].append(edges)
        for timeout in waits:
            edges = np.concatenate(helping[self._handler_of(timeout.timer)])
            busy_edges = edges[is_busy[self._sources[edges]]]
            stays_held = leads_to_timeout & ~self._can_exit_by(self._handlers[edges])
            stays_busy = goes_on & ~self._can_exit_by(self._handlers[busy_edges])
            if (is_stuck[timeout] & (stays_held | stays_busy)).any():
                yield timeout.timer

    def _ways_to(self, is_end: Mask) -> tuple[Mask, Numbers]:
        """Return which states reach an end, and the positions of the edges that help.

        Each pass adds the states that need one more step by a handler whose exit cuts off a wait.
        """
        is_stuck = ~self._reaching(np.flatnonzero(is_end))
        is_free = ~np.isin(self._handlers, self._handlers[self._is_exit & is_stuck[self._sources]])
        can_end, helping = is_end, []
        while True:
            can_end = self._reaching(np.flatnonzero(can_end), along=is_free)
            edges = np.flatnonzero(can_end[self._targets] & ~can_end[self._sources])
            helping.append(edges)
            if not len(edges):
                return can_end, np.concatenate(helping)
            can_end[self._sources[edges]] = True

    def _can_exit_by(self, handlers: ArrayLike) -> Mask:
        """Return which states have an exit by one of some handlers in their future."""
        return self._reaching(self._sources[self._is_exit & np.isin(self._handlers, handlers)])

    def _find_full_rounds(self, actions_within: Iterable[Action]) -> Mask:
        """Return which states have a full round."""
        exits = [self._actions[label] for label in np.unique(self._labels[self._is_exit]).tolist()]
        exempt = self._never_within(exits, actions_within)
        labels: defaultdict[Hashable, list[int]] = defaultdict(list)
        for label, action in enumerate(self._actions):
            labels[likeness(action)].append(label)
        has_full_round = self._is_within.copy()
        for key in {likeness(action) for action in exits if self._kind_of(action) not in exempt}:
            is_alike = np.isin(self._labels, labels[key])
            can_exit = self._reaching(self._sources[is_alike & self._is_exit])
            can_stay = self._reaching(self._sources[is_alike & ~self._is_exit])
            has_full_round &= can_stay | ~can_exit
        return has_full_round

    def _never_within(self, exits: Iterable[Action], within: Iterable[Action]) -> set[Hashable]:
        """Return the kinds of some exits that stay within the boundary in no step other than a fault."""
        kinds = set(map(self._kind_of, exits))
        for action in within:
            if not action.is_fault:
                kinds.discard(self._kind_of(action))
            if not kinds:
                break
        return kinds

    def _kind_of(self, action: Action) -> Hashable:
        """Return ``likeness`` up to symmetry."""
        return self._handler_of(action), self._group_of(action.envelope.sender if action.envelope else None)

    def _handler_of(self, action: Action | Timer) -> Hashable:
        return self._group_of(action.node), action.handler

    def _group_of(self, node: str | None) -> Hashable:
        """Interchangeable nodes count as one, because a search with symmetry may take a step for only one of them."""
        for group in self._system.interchangeable:
            if node in group:
                return tuple(group)
        return node

    def _mask(self, states: ArrayLike) -> Mask:
        mask = np.zeros(len(self._is_within), np.bool_)
        mask[np.asarray(states, np.int64)] = True
        return mask

    def _enabling(self, is_chosen: Iterable[bool]) -> Mask:
        """Return which states have a step with a chosen action, given for each action whether it is chosen."""
        return self._mask(self._sources[np.fromiter(is_chosen, np.bool_)[self._labels]])

    def _reaching(self, states: ArrayLike, along: Mask | None = None) -> Mask:
        """Return which states reach one of the given states, along all edges or the chosen ones."""
        is_found = self._mask(states)
        frontier = np.flatnonzero(is_found)
        while len(frontier):
            self._time_limit.check()
            edges = _ranges(self._offsets[frontier], self._offsets[frontier + 1])
            sources = self._sources[edges if along is None else edges[along[edges]]]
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
