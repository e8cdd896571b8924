"""A used token works for a grace period, so that a client can retry. The period must outlast the retries."""

from attrs import frozen

from everyway import Message, Process, Protocol, choice, durable, eventually, never, on, timeout


class Redeem(Message): ...


class Accepted(Message): ...


@frozen
class Client(Process):
    is_done: bool = durable(False)

    @choice
    def redeem(self):
        if not self.is_done and not self.calls:
            return self.call("S", Redeem())

    @timeout(after="5s", awaiting="calls")
    def retry(self):
        return self.call("S", Redeem())

    @on(Accepted)
    def finish(self):
        return self.become(is_done=True)


@frozen
class Server(Process):
    workers = 1  # a revoked token gets no answer, so a retry may find the server busy
    grace: str
    token: str = durable("fresh")

    @on(Redeem)
    def accept(self):
        if self.token == "fresh":
            return self.become(token="in grace").answer(Accepted())
        if self.token == "in grace":
            return self.answer(Accepted())
        return self.become(token="revoked")

    @timeout(after=lambda server: server.grace, awaiting="id")
    def end_grace(self):
        if self.token == "in grace":
            return self.become(token="used")


class Right(Protocol):
    grace = "11s"

    def nodes(self):
        return {"C": Client(), "S": Server(self.grace)}


class Wrong(Right):
    grace = "9s"


# Promises.


@never
def revoked(world):
    return world["S"].token == "revoked"


@eventually
def client_is_done(world):
    return world["C"].is_done


promises = [revoked, client_is_done]

# Verdicts.

FAULTS = {"losses": 2}
BREAKS = {"Wrong": "revoked"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
