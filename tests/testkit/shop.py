"""A shop with two workers, whose requests for two buyers race for the last item."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, volatile


class Buy(Message): ...


class ReadStock(Message): ...


@frozen
class Stock(Message):
    left: int


@frozen
class WriteStock(Message):
    left: int


class Written(Message): ...


@frozen
class Receipt(Message):
    is_sold: bool


@frozen
class Buyer(Process):
    phase: str = durable("browsing")

    @choice
    def buy(self):
        if self.phase == "browsing":
            return self.become(phase="waiting").call("shop", Buy())

    @on(Receipt)
    def learn(self, receipt):
        return self.become(phase="bought" if receipt.is_sold else "refused")


@frozen
class Shop(Process):
    workers = 2
    first: str = durable("")
    winner: str = durable("")
    doing: str = volatile("")

    @on(Buy)
    def begin(self):
        return self.become(doing="read", first=self.first or self.caller).call("db", ReadStock())

    @on(Stock)
    def decide(self, stock):
        if stock.left:
            writing = self.become(doing="write", winner=self.winner or self.caller)
            return writing.call("db", WriteStock(stock.left - 1))
        return self.become(doing="").answer(Receipt(is_sold=False))

    @on(Written)
    def confirm(self):
        return self.become(doing="").answer(Receipt(is_sold=True))


@frozen
class Database(Process):
    left: int = durable(1)

    @on(ReadStock)
    def read(self):
        return self.answer(Stock(self.left))

    @on(WriteStock)
    def write(self, write):
        return self.become(left=write.left).answer(Written())


@always
def first_is_not_refused(world):
    first = world["shop"].first
    return not first or world[first].phase != "refused"


@always
def first_wins(world):
    return world["shop"].winner in ("", world["shop"].first)


class Store(Protocol):
    def nodes(self):
        return {"ann": Buyer(), "bob": Buyer(), "shop": Shop(), "db": Database()}

    def promises(self):
        return [first_is_not_refused, first_wins]
