"""A client retries on a timer. The server must acknowledge a repeated request too, since a receipt may be lost."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    leads_to,
    on,
    timeout,
    volatile,
)


class Request(Message): ...


class Receipt(Message): ...


@frozen
class Client(Node):
    phase: str = volatile("idle")

    @choice
    def ask(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send("server", Request())

    @timeout
    def retry(self):
        if self.phase == "waiting":
            return self.send("server", Request())

    @on(Receipt)
    def finish(self):
        return self.become(phase="done")


@frozen
class Server(Node):
    answers_again: bool
    stored: bool = durable(False)

    @on(Request)
    def store(self, request, sender):
        if not self.stored or self.answers_again:
            return self.become(stored=True).send(sender, Receipt())


class Right(Protocol):
    answers_again = True

    def nodes(self):
        return {"client": Client(), "server": Server(self.answers_again)}


class Wrong(Right):
    answers_again = False


# Promises.


def waits(world):
    return any(client.phase == "waiting" for client in world.nodes(Client))


def is_done(world):
    return all(client.phase == "done" for client in world.nodes(Client))


promises = [leads_to(waits, is_done, name="request is answered")]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "request is answered"}
