"""An API reads the stock and then decrements it. Unless the database checks again, two buyers get the last item."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on


class Buy(Message): ...


class Select(Message): ...


class Decrement(Message): ...


class Left(Message):
    count: int


class Done(Message): ...


@frozen
class Buyer(Process):
    has_asked: bool = durable(False)

    @choice
    def buy(self):
        if not self.has_asked:
            return self.become(has_asked=True).call("api", Buy())

    @on(Done)
    def leave(self):
        return self.stay()


@frozen
class Api(Process):
    @on(Buy)
    def begin(self):
        return self.call("db", Select())

    @on(Left)
    def decide(self, left):
        return self.call("db", Decrement()) if left.count else self.answer(Done())

    @on(Done)
    def confirm(self):
        return self.answer(Done())


@frozen
class Database(Process):
    checks: bool
    count: int = durable(1)

    @on(Select)
    def select(self):
        return self.answer(Left(self.count))

    @on(Decrement)
    def decrement(self):
        is_refused = self.checks and not self.count
        return self.become(count=self.count if is_refused else self.count - 1).answer(Done())


class Right(Protocol):
    checks = True

    def nodes(self):
        return {"ann": Buyer(), "bob": Buyer(), "api": Api(), "db": Database(self.checks)}


class Wrong(Right):
    checks = False


# Promises.


@always
def not_oversold(world):
    return world["db"].count >= 0


promises = [not_oversold]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "not oversold"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "it has no calls")
