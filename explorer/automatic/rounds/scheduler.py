"""Schedules a run in rounds, as if the network were partitioned anew for each.

Random steps rarely complete an election, because a timeout interrupts it or every node learns its result. A round
lets a part of the nodes finish one exchange undisturbed. Messages to the others stay in flight.
"""

import random

from everyway.language.message import Envelope, NodeId

from .run import LazyRun

# Each scheduler draws one probability from each of these tuples, as in swarm testing.
CRASH_RATES = (0, 0, 0.2)
"""That a node crashes before a round."""
DUPLICATE_RATES = (0, 0, 0, 0.1)
"""That a message is duplicated before its delivery."""
STALE_RATES = (0, 0.1, 0.3)
"""That an old message arrives after a hop. Half as often, a new one is delayed."""
SHORT_ROUND_RATES = (0.2, 0.5)
"""That a round ends after at most ``SHORT_HOPS``."""

RESTART_RATE, NEW_GROUP_RATE, BACKLOG_LOSS_RATE = 0.8, 0.5, 0.5
"""The probabilities that a node restarts before a round, that the group changes, and that a queue loses its backlog."""
SHORT_HOPS, MAX_HOPS = 3, 12
"""A hop delivers the messages that the previous one has sent."""
MAX_MESSAGES_PER_HOP = 25
"""Where every receiver broadcasts, their number would grow exponentially."""


class RoundScheduler:
    """Adds rounds to a run."""

    def __init__(self, run: LazyRun, rng: random.Random) -> None:
        self._run = run
        self._random = rng
        self._names = run.system.roster.names
        self._crash_rate = rng.choice(CRASH_RATES)
        self._duplicate_rate = rng.choice(DUPLICATE_RATES)
        self._stale_rate = rng.choice(STALE_RATES)
        self._short_round_rate = rng.choice(SHORT_ROUND_RATES)
        self._group: list[NodeId] = []
        """The nodes of the current round. The first one starts it."""

    def play_round(self) -> None:
        """Fire one trigger, and deliver its consequences within the group."""
        run = self._run
        messages = self._crash_and_restart()
        if not self._group or self._happens(NEW_GROUP_RATE) or not run.triggers(self._group[0]):
            self._group = self._choose_group()
        if triggers := run.triggers(self._group[0]):
            messages += run.fire(self._random.choice(triggers))
        messages = messages or self._choose_old_message()
        hops = self._random.randint(0, SHORT_HOPS) if self._happens(self._short_round_rate) else MAX_HOPS
        for _ in range(hops):
            if not messages:
                return
            messages = self._play_hop(messages)

    def _happens(self, probability: float) -> bool:
        return self._random.random() < probability

    def _crash_and_restart(self) -> list[Envelope]:
        if self._happens(self._crash_rate):
            self._run.crash(self._random.choice(self._names))
        sent = []
        for name in self._names:
            if not self._run.world.is_up(name) and self._happens(RESTART_RATE):
                sent += self._run.restart(name)
        return sent

    def _choose_group(self) -> list[NodeId]:
        """Return a node that can start a round, and at least half of the others."""
        initiator = self._random.choice(
            [name for name in self._names if self._run.triggers(name)] or self._names
        )
        others = [name for name in self._names if name != initiator]
        count = self._random.randint(len(others) // 2, len(others))
        return [initiator, *self._random.sample(others, count)]

    def _choose_old_message(self) -> list[Envelope]:
        in_flight = self._run.world.in_flight()
        return [self._random.choice(in_flight)] if in_flight else []

    def _play_hop(self, messages: list[Envelope]) -> list[Envelope]:
        """Deliver some messages in a random order, and return those that their handlers send."""
        self._random.shuffle(messages)
        sent = []
        for envelope in messages[:MAX_MESSAGES_PER_HOP]:
            if envelope.to in self._group and not self._happens(self._stale_rate / 2):
                sent += self._deliver(envelope)
        if self._happens(self._stale_rate):
            for envelope in self._choose_old_message():
                sent += self._deliver(envelope)
        return sent

    def _deliver(self, envelope: Envelope) -> list[Envelope]:
        """Deliver a message. On an ordered link, the older ones must arrive or be lost first."""
        run = self._run
        backlog = run.ahead_of(envelope)
        if backlog and self._happens(BACKLOG_LOSS_RATE):
            for older in backlog:
                run.lose(older)
        sent = []
        for older in run.ahead_of(envelope):
            sent += run.deliver(older)
        if self._happens(self._duplicate_rate):
            run.duplicate(envelope)
        return sent + run.deliver(envelope)
