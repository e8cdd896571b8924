"""A client sends one request to its servers and needs a majority of answers. Each model gives another result."""

from attrs import frozen

from everyway import Message, Node, Protocol, assume, choice, durable, eventually, on, recoverable


class Put(Message): ...


class Stored(Message): ...


@frozen
class Client(Node):
    can_crash = False
    servers: tuple
    has_sent: bool = durable(False)
    answers: frozenset = durable(frozenset())

    @choice
    def put(self):
        if not self.has_sent:
            return self.become(has_sent=True).send(self.servers, Put())

    @on(Stored)
    def count(self, _, sender):
        return self.become(answers=self.answers | {sender})


@frozen
class Server(Node):
    @on(Put)
    def store(self, _, sender):
        return self.send(sender, Stored())


def finishes(world):
    return 2 * len(world["client"].answers) > len(world["client"].servers)


class NoRetry(Protocol):
    """The shortest counterexample is the death of the server, but a loss is enough."""

    servers = ("A",)

    def nodes(self):
        return {"client": Client(self.servers)} | {name: Server() for name in self.servers}

    def promises(self):
        return [recoverable(finishes)]


class Quorum(NoRetry):
    """Right, unless most servers die."""

    servers = ("A", "B", "C")
    assumes = (assume(losses=0, duplicates=0, partitions=0, restarts=0),)


@frozen
class BlinkingServer(Server):
    is_lit: bool = durable(False)

    @choice
    def blink(self):
        return self.become(is_lit=not self.is_lit)


class Looping(Protocol):
    def nodes(self):
        return {"client": Client(("A",)), "A": BlinkingServer()}

    def promises(self):
        return [eventually(finishes)]
