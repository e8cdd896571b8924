"""A producer retries a refused write. A broker that remembers the failed attempt refuses all others.

Progress is judged as the notice about ``within_boundary`` advises: the counter has a cap, and a constraint well below.
"""

from attrs import frozen

from everyway import Envelope, Message, Node, Protocol, durable, on, recoverable


class Send(Message):
    attempt: int


class Refused(Message): ...


@frozen
class Producer(Node):
    attempt: int = durable(0)

    @on(Refused)
    def retry(self):
        if self.attempt < 4:
            return self.become(attempt=self.attempt + 1).send("broker", Send(self.attempt + 1))


@frozen
class Broker(Node):
    forgets_failures: bool
    pushed: bool = durable(False)
    stored: bool = durable(False)

    @on(Send)
    def write(self):
        if not self.pushed:
            yield self.become(pushed=True, stored=True)
        yield self.become(pushed=not self.forgets_failures).send("producer", Refused())


class Right(Protocol):
    forgets_failures = True

    def nodes(self):
        return {"producer": Producer(), "broker": Broker(self.forgets_failures)}

    def in_flight(self):
        return [Envelope("producer", "broker", Send(0))]

    def state_constraint(self, world):
        return world["producer"].attempt <= 1


class Wrong(Right):
    forgets_failures = False


# Promises.


@recoverable
def can_be_stored(world):
    return world["broker"].stored


promises = [can_be_stored]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "can be stored"}
