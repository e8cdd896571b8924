"""Random protocols whose links hold many messages, with repeated ones, retries, deferrals and dead messages."""

import random

from attrs import frozen

from everyway import (
    LATER,
    Envelope,
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    on,
    possible,
    recoverable,
    suspect,
    timeout,
    volatile,
)
from everyway.explorer.engines.tables.links import arrays as link_arrays
from everyway.explorer.engines.tables.links import values as link_values


class Data(Message):
    number: int


class Ack(Message):
    number: int


@frozen
class Producer(Node):
    bursts: tuple = durable(())
    """The numbers that each of its remaining steps sends."""
    retried: tuple = durable(())
    is_acknowledged: bool = volatile(False)

    @choice
    def produce(self):
        if self.bursts:
            return sending(self.become(bursts=self.bursts[1:]), self.bursts[0])

    @timeout
    def retry(self):
        if self.retried and not self.is_acknowledged:
            return sending(self.stay(), self.retried)

    @on(Ack)
    def note(self):
        return self.become(is_acknowledged=True)

    @suspect
    def give_up(self, node):
        if node == "sink" and self.retried:
            return self.become(retried=())


def sending(step, numbers):
    for number in numbers:
        step = step.send("sink", Data(number))
    return step


@frozen
class Sink(Node):
    window: int = durable(9)
    """It defers a message that is further ahead than this."""
    highest: int = durable(0)

    @on(Data)
    def receive(self, data, sender):
        if data.number > self.highest + self.window:
            return LATER
        if data.number > self.highest:
            return self.become(highest=data.number).send(sender, Ack(data.number))


@frozen
class Traffic(Protocol):
    producers: tuple = ("A",)
    bursts: tuple = ()
    retried: tuple = ()
    window: int = 9
    waiting: tuple = ()
    """The numbers that are in flight from each producer at the start."""

    def nodes(self):
        producers = {name: Producer(self.bursts, self.retried) for name in self.producers}
        return producers | {"sink": Sink(self.window)}

    def in_flight(self):
        return [Envelope(name, "sink", Data(number)) for name in self.producers for number in self.waiting]

    def interchangeable(self):
        return [self.producers] if len(self.producers) > 1 else []

    def promises(self):
        return [
            always(lambda world: world["sink"].highest < 3, name="below three"),
            possible(lambda world: world["sink"].highest == 2, name="reaches two"),
            recoverable(lambda world: world["sink"].highest > 1, name="passes one"),
        ]


def random_traffic(rng: random.Random, *, messages: int, highest: int, producers=("A",)) -> Traffic:
    """Return a protocol in which each producer sends some messages with numbers up to ``highest``, besides retries."""
    numbers = [rng.randint(1, highest) for _ in range(messages)]
    first, second = sorted(rng.randint(0, messages) for _ in range(2))
    bursts = tuple(tuple(burst) for burst in (numbers[first:second], numbers[second:]) if burst)
    retried = tuple(rng.sample(numbers, rng.choice([0, 1, 2])))
    return Traffic(producers, bursts, retried, rng.choice([1, 2, 9]), tuple(numbers[:first]))


def set_link_limits(monkeypatch, max_short_length: int) -> None:
    """Set which links are long, and make their arrays grow often."""
    monkeypatch.setattr(link_values, "MAX_SHORT_LENGTH", max_short_length)
    monkeypatch.setattr(link_arrays, "FIRST_VALUE_ROOM", 1)
    monkeypatch.setattr(link_arrays, "FIRST_RUN_ROOM", 1)


def has_long_link(tables) -> bool:
    """Return whether the kernel keeps the values of some link."""
    return any(values.arrays is not None for values in tables.model.links.values())
