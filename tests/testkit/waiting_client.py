"""A client that waits for a busy server, with an observer."""

from attrs import evolve, frozen

from everyway import (
    Message,
    Network,
    Node,
    Observer,
    Protocol,
    choice,
    on,
    volatile,
)


class Busy(Message): ...


@frozen
class Server(Node):
    has_answered: bool = volatile(False)

    @choice
    def refuse(self):
        if not self.has_answered:
            return self.become(has_answered=True).send("client", Busy())


@frozen
class Client(Node):
    @on(Busy)
    def keep_waiting(self):
        return self.stay()

    @choice
    def idle(self):
        return self.stay()


@frozen
class Steps(Observer):
    count: int = 0

    def observe(self, event):
        return evolve(self, count=(self.count + 1) % 3)


@frozen
class Waiting(Protocol):
    network = Network.SET

    def nodes(self):
        return {"server": Server(), "client": Client()}

    def observers(self):
        return {"steps": Steps()}

    def is_final(self, world):
        return False
