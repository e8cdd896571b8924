"""A dead worker has left a row locked. A client retries until the lock expires, or it may cancel its order."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, eventually, on, timeout


class Claim(Message): ...


class Locked(Message): ...


class Granted(Message): ...


@frozen
class Client(Node):
    state: str = durable("ready")

    @choice
    def claim_or_cancel(self):
        if self.state == "ready":
            return [self.become(state="waiting").send("table", Claim()), self.become(state="done")]

    @on(Locked)
    def try_again(self):
        return self.become(state="ready")

    @on(Granted)
    def finish(self):
        return self.become(state="done")


@frozen
class Table(Node):
    after_expiry: str | None
    lock: str = durable("held")

    @on(Claim)
    def answer(self):
        return self.send("client", Granted() if self.lock == "free" else Locked())

    @timeout(awaiting="id")
    def expire(self):
        if self.after_expiry and self.lock == "held":
            return self.become(lock=self.after_expiry)


class Right(Protocol):
    after_expiry = "free"

    def nodes(self):
        return {"client": Client(), "table": Table(self.after_expiry)}


class NeverExpires(Right):
    after_expiry = None


class OnlyMarksTheLock(Right):
    """Its counterexample needs the timeout while the client is still retrying."""

    after_expiry = "stale"


# Promises.


@eventually
def client_is_done(world):
    return world["client"].state == "done"


promises = [client_is_done]

# Verdicts.

FAULTS = {}
BREAKS = {"NeverExpires": "client is done", "OnlyMarksTheLock": "client is done"}
