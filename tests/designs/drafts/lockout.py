"""A client numbers its attempts to get a lock. Wrong: after one lost answer, the server refuses every retry."""

from attrs import frozen

from everyway import Message, Process, Protocol, choice, durable, on, recoverable, timeout, volatile


class Acquire(Message):
    attempt: int


class Granted(Message): ...


class Busy(Message): ...


@frozen
class Client(Process):
    can_crash = False
    attempt: int = volatile(0)
    has_lock: bool = volatile(False)

    @choice
    def ask(self):
        if not self.has_lock and not self.calls:
            return self.become(attempt=self.attempt + 1).call("server", Acquire(self.attempt + 1))

    @on(Granted)
    def granted(self):
        return self.become(has_lock=True)

    @on(Busy)
    def busy(self):
        return self.stay()

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Server(Process):
    can_crash = False
    owner: int | None = durable(None)

    @on(Acquire)
    def acquire(self, request):
        # The bug: a retry has another number, so it is refused forever.
        if self.owner in (None, request.attempt):
            return self.become(owner=request.attempt).answer(Granted())
        return self.answer(Busy())


@frozen
class RepairedServer(Server):
    @on(Acquire)
    def acquire(self, request):
        return self.become(owner=request.attempt).answer(Granted())


@recoverable
def the_client_can_get_the_lock(world):
    return world["client"].has_lock


class Wrong(Protocol):
    server = Server

    def nodes(self):
        return {"client": Client(), "server": self.server()}

    def promises(self):
        return [the_client_can_get_the_lock]


class Right(Wrong):
    server = RepairedServer


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"client.attempt": 3}
STALLS = "the client can get the lock"
