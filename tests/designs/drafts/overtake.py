"""A bidder must count up past a rival's round. Wrong: it may never win once the rival has bid."""

from attrs import frozen

from everyway import Message, Node, Process, Protocol, assume, choice, durable, on, recoverable


class Ask(Message):
    number: int


class Yes(Message): ...


class No(Message): ...


class Raise(Message):
    number: int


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


@frozen
class Rival(Node):
    can_crash = False
    number: int = durable(0)

    @choice
    def bid(self):
        return self.become(number=self.number + 1).send("server", Raise(self.number + 1))


@frozen
class Judge(Process):
    can_crash = False
    fixed: bool
    highest: int = durable(0)

    @on(Raise)
    def note(self, bid):
        return self.become(highest=max(self.highest, bid.number))

    @on(Ask)
    def judge(self, bid):
        may_win = self.fixed or not self.highest
        return self.answer(Yes() if may_win and bid.number > self.highest else No())


@recoverable
def the_client_can_win(world):
    return world["client"].won


class Right(Protocol):
    fixed = True
    assumes = (assume(losses=0),)

    def nodes(self):
        return {"rival": Rival(), "client": Client(), "server": Judge(self.fixed)}

    def promises(self):
        return [the_client_can_win]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"rival.number": 2, "client.number": 2}
STALLS = "the client can win"
