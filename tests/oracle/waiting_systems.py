"""Seeded random systems of nodes that wait for each other on timers, and retry."""

import random
from typing import NamedTuple

from attrs import frozen

from everyway import Message, Node, Protocol, durable, on, timeout

NAMES = "ABC"
PHASES = 2


class Note(Message):
    phase: int


class Wait(NamedTuple):
    """The timeout of one phase. A retry stays in its phase."""

    awaited: tuple[str, ...]
    receivers: tuple[str, ...]
    is_retry: bool


@frozen
class Waiter(Node):
    waits: tuple[Wait, ...]
    heeded: frozenset[tuple[int, str, int]]
    """The notes that end a phase, as (own phase, sender, the sender's phase). Others are ignored."""
    history: str = durable("")
    """What ended each phase: "t" for its timeout, or the name of a sender."""

    @property
    def wait(self):
        return self.waits[len(self.history)] if len(self.history) < len(self.waits) else None

    @timeout(awaiting=lambda self: self.wait and self.wait.awaited)
    def expire(self):
        if self.wait:
            step = self.stay() if self.wait.is_retry else self.become(history=self.history + "t")
            return step.send(self.wait.receivers, Note(len(self.history)))

    @on(Note)
    def hear(self, note, sender):
        if (len(self.history), sender, note.phase) in self.heeded:
            return self.become(history=self.history + sender)


@frozen
class Waiters(Protocol):
    """Each timeout may await any other node."""

    seed: int

    def nodes(self):
        rng = random.Random(self.seed)
        return {name: self.draw_node(rng, name) for name in NAMES}

    def draw_awaited(self, rng, name, others):
        return (rng.choice(others),) if rng.random() < 0.6 else ()

    def draw_node(self, rng, name):
        others = [other for other in NAMES if other != name]
        waits = tuple(
            Wait(
                self.draw_awaited(rng, name, others),
                tuple(rng.sample(others, rng.randint(1, len(others)))),
                rng.random() < 0.3,
            )
            for _ in range(PHASES)
        )
        notes = [
            (own, other, theirs) for own in range(PHASES) for other in others for theirs in range(PHASES)
        ]
        return Waiter(waits, frozenset(note for note in notes if rng.random() < 0.5))
