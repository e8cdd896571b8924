"""After a failover, a client counts up to the server's epoch. Wrong: each refusal raises that epoch too."""

from attrs import frozen

from everyway import Message, Process, Protocol, choice, durable, on, recoverable, restart, timeout


class Ask(Message):
    number: int


class Yes(Message): ...


class No(Message): ...


@frozen
class Client(Process):
    can_crash = False
    number: int = durable(0)
    won: bool = durable(False)

    @choice
    def ask(self):
        if not self.calls and not self.won:
            return self.become(number=self.number + 1).call("server", Ask(self.number + 1))

    @on(Yes)
    def win(self):
        return self.become(won=True)

    @on(No)
    def lose(self):
        return self.stay()

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Server(Process):
    fixed: bool
    epoch: int = durable(0)

    @restart
    def fence(self):
        return self.become(epoch=self.epoch + 6)

    @on(Ask)
    def serve(self, request):
        if request.number > self.epoch:
            return self.answer(Yes())
        return self.become(epoch=self.epoch if self.fixed else self.epoch + 1).answer(No())


@recoverable
def the_client_can_write(world):
    return world["client"].won or not world.is_up("server")


class Right(Protocol):
    fixed = True

    def nodes(self):
        return {"client": Client(), "server": Server(self.fixed)}

    def promises(self):
        return [the_client_can_write]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 1, "restarts": 1}
BOUND = {"client.number": 3}
STALLS = "the client can write"
