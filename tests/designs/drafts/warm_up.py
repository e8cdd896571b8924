"""A server refuses the first 30 requests, far more than any bound. Wrong: each refusal resets its warm-up."""

from attrs import frozen

from everyway import Fairness, Message, Process, Protocol, choice, durable, eventually, on, timeout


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
    can_crash = False
    fixed: bool
    refusals: int = durable(0)

    @on(Ask)
    def serve(self):
        if self.refusals == 30:
            return self.answer(Yes())
        return self.become(refusals=self.refusals + 1 if self.fixed else 1).answer(No())


@eventually
def the_client_is_served(world):
    return world["client"].won


class Right(Protocol):
    fixed = True
    may_be_unused = (Yes,)
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"client": Client(), "server": Server(self.fixed)}

    def promises(self):
        return [the_client_is_served]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"client.number": 3}
STALLS = "the client is served"
