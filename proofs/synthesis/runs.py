"""The transition system of a strategy: every interleaving of its replicas, their clients and the network.

A client may send a request whenever it is not waiting. N1's client writes 1 once, and the others read repeatedly. Only
the first reply to a request counts. Each link holds one message, and links are independent. Sending on an occupied link
leads to an ``overflow`` state, which no strategy may reach. With partitions, the replicas may be split into two groups
at any moment, permanently, and messages between the groups never arrive.
"""

import itertools
from collections.abc import Iterator
from typing import NamedTuple

from attrs import define, field

from everyway.invariants.consistency import Call, Invoked, Linearizability, Register, Returned
from everyway.invariants.consistency.history import Happening

from .strategy import (
    NOTHING,
    READ,
    RECEIVE,
    TICK,
    WRITE,
    Cell,
    Family,
    Strategy,
    TableEntry,
    Trigger,
    name_of,
)

PARTITION = "partition"


class ReplicaStep(NamedTuple):
    """One step: a replica handles a trigger, or the network is partitioned."""

    replica: int
    trigger: Trigger
    side: int = 0
    """For a partition: the replicas on the side without N1, as bits."""

    @property
    def is_fault(self) -> bool:
        """Whether this is a fault, which fairness never forces."""
        return self.trigger.kind == PARTITION


class RunState(NamedTuple):
    """One global state."""

    states: tuple[int, ...]
    """Each replica's state."""
    links: tuple[int, ...]
    """The message on each link, or 0."""
    waiting: tuple[str, ...]
    """Each client's pending request, or "" if it has none."""
    wrote: bool
    """Whether the write has been requested."""
    history: int
    """The state of the linearizability observer, as an index into ``Histories``."""
    cut: int = 0
    """The side of the partition without N1, as a bit set; 0 if there is no partition."""
    last: tuple[int, ...] = ()
    """Each client's last reply since the write was acknowledged. Tracked only for convergence."""
    overflow: int = -1
    """The link on which a second message was sent."""


@define
class Histories:
    """Numbers the states of the linearizability observer, and caches its transitions."""

    observers: list[Linearizability] = field(factory=list)
    _numbers: dict[Linearizability, int] = field(factory=dict)
    _after: dict[tuple[int, int, str, int], int] = field(factory=dict)

    def __attrs_post_init__(self) -> None:
        self._number(Linearizability(Register(0), lambda event: ()))

    def _number(self, seen: Linearizability) -> int:
        if seen not in self._numbers:
            self._numbers[seen] = len(self.observers)
            self.observers.append(seen)
        return self._numbers[seen]

    def after(self, history: int, client: int, request: str, answer: int | None = None) -> int:
        """Return the observer state after a request, or after its reply if ``answer`` is given."""
        key = (history, client, request, NOTHING if answer is None else answer)
        if key not in self._after:
            who = name_of(client)
            happening: Happening
            if answer is None:
                happening = Invoked(Call(who, request, 1 if request == WRITE else None))
            else:
                happening = Returned(who, None if request == WRITE else answer)
            self._after[key] = self._number(self.observers[history].after(happening))
        return self._after[key]

    def broken(self, history: int) -> str:
        """Return a description of the reply that is not linearizable, or "" if there is none."""
        return self.observers[history].broken


HISTORIES = Histories()
"""Shared by all strategies, because the observer has few states and does not depend on the strategy."""


class RegisterRuns:
    """The runs of a strategy, as a transition system for the explorer.

    Args:
        strategy: the replicas' tables.
        partitions: whether a permanent partition may start at any moment.
        keeps_reading: whether fairness forces readers to keep reading. Otherwise clients may stay idle.
    """

    def __init__(self, strategy: Strategy, *, partitions: bool = False, keeps_reading: bool = False) -> None:
        self.family = strategy.family
        self.partitions = partitions
        self.keeps_reading = keeps_reading
        self.used: set[Cell] = set()
        """The cells that were looked up so far."""
        self._moves = strategy.moves
        self.links = links_of(self.family)
        self._link = {ends: number for number, ends in enumerate(self.links)}

    def initial(self) -> Iterator[RunState]:
        """Yield the single initial state."""
        count = self.family.replicas
        last = (NOTHING,) * count if self.keeps_reading else ()
        yield RunState((0,) * count, (0,) * len(self.links), ("",) * count, False, 0, last=last)

    def steps(self, state: RunState) -> Iterator[tuple[ReplicaStep, RunState]]:
        """Yield every step that can be taken."""
        if state.overflow >= 0:
            return
        for replica in range(self.family.replicas):
            for request in self.family.requests(replica):
                if not state.waiting[replica] and not (request == WRITE and state.wrote):
                    yield self._step(state, replica, Trigger(request))
            yield self._step(state, replica, Trigger(TICK))
        for (sender, to), message in zip(self.links, state.links, strict=True):
            if message and not is_cut(state.cut, sender, to):
                yield self._step(state, to, Trigger(RECEIVE, sender, message))
        if self.partitions and not state.cut:
            for side in range(2, 2**self.family.replicas, 2):
                yield ReplicaStep(-1, Trigger(PARTITION), side), state._replace(cut=side)

    def fair(self, reaction: ReplicaStep) -> object:
        """Return the step's fairness class, or None. Deliveries and ticks are fair, and reads if ``keeps_reading``."""
        kind = reaction.trigger.kind
        if kind in (TICK, RECEIVE) or (kind == READ and self.keeps_reading):
            return (reaction.replica, reaction.trigger)
        return None

    def _step(self, state: RunState, replica: int, trigger: Trigger) -> tuple[ReplicaStep, RunState]:
        cell = Cell(replica, state.states[replica], trigger)
        self.used.add(cell)
        move: TableEntry = self._moves[cell]
        links = list(state.links)
        overflow = -1
        if trigger.kind == RECEIVE:
            links[self._link[trigger.sender, replica]] = 0
        for other, message in zip(self.family.others(replica), move.sends, strict=True):
            if message:
                link = self._link[replica, other]
                if links[link]:
                    overflow = link
                links[link] = message
        waiting, wrote, history, last = state.waiting, state.wrote, state.history, state.last
        if trigger.kind in (WRITE, READ):
            waiting = _replaced(waiting, replica, trigger.kind)
            wrote = wrote or trigger.kind == WRITE
            history = HISTORIES.after(history, replica, trigger.kind)
        if move.reply != NOTHING and waiting[replica]:
            request = waiting[replica]
            history = HISTORIES.after(history, replica, request, move.reply)
            waiting = _replaced(waiting, replica, "")
            if last and request == READ and wrote and waiting[0] != WRITE:
                last = _replaced(last, replica, move.reply)
        states = _replaced(state.states, replica, move.next)
        after = RunState(states, tuple(links), waiting, wrote, history, state.cut, last, overflow)
        return ReplicaStep(replica, trigger), after

    def __str__(self) -> str:
        return f"a strategy of {self.family}"


def links_of(family: Family) -> tuple[tuple[int, int], ...]:
    """Return the links, each as its sender and its receiver."""
    return tuple(itertools.permutations(range(family.replicas), 2))


def is_cut(cut: int, sender: int, to: int) -> bool:
    """Return whether a partition separates two replicas."""
    return (cut >> sender & 1) != (cut >> to & 1)


def _replaced(items: tuple, position: int, item: object) -> tuple:  # type: ignore[type-arg]
    return (*items[:position], item, *items[position + 1 :])
