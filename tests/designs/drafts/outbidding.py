"""Two proposers need two phases without a higher ballot between. Wrong: neither gives way, so they may duel."""

from attrs import frozen

from everyway import Message, Process, Protocol, assume, choice, durable, eventually, on


class Prepare(Message):
    ballot: int


class Accept(Message):
    ballot: int


class Promised(Message): ...


class Accepted(Message): ...


class Refused(Message):
    ballot: int


@frozen
class Proposer(Process):
    can_crash = False
    gives_way: bool
    ballot: int = durable(1)

    @choice
    def prepare(self):
        if self.ballot and not self.calls:
            return self.call("acceptor", Prepare(self.ballot))

    @on(Promised)
    def propose(self):
        return self.call("acceptor", Accept(self.ballot))

    @on(Accepted)
    def stop(self):
        return self.become(ballot=0)

    @on(Refused)
    def outbid(self, refusal):
        return self.become(ballot=0 if self.gives_way else refusal.ballot + 1)


@frozen
class Acceptor(Process):
    can_crash = False
    promised: int = durable(0)
    has_accepted: bool = durable(False)

    @on(Prepare)
    def promise(self, request):
        if request.ballot > self.promised:
            return self.become(promised=request.ballot).answer(Promised())
        return self.answer(Refused(self.promised))

    @on(Accept)
    def accept(self, request):
        if request.ballot == self.promised:
            return self.become(has_accepted=True).answer(Accepted())
        return self.answer(Refused(self.promised))


@eventually
def a_value_is_accepted(world):
    return world["acceptor"].has_accepted


class Right(Protocol):
    fixed = True
    assumes = (assume(losses=0, partitions=0),)

    def nodes(self):
        return {"p": Proposer(False), "q": Proposer(self.fixed), "acceptor": Acceptor()}

    def promises(self):
        return [a_value_is_accepted]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"Proposer.ballot": 4}
STALLS = "a value is accepted"
