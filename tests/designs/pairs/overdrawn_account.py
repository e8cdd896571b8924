"""An API with two workers checks a balance and then debits it. Each request must keep its own amount."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on, volatile


class Transfer(Message):
    amount: int


class Read(Message): ...


class Balance(Message):
    cents: int


class Debit(Message):
    amount: int


class Done(Message):
    amount: int


@frozen
class Customer(Process):
    amount: int
    has_asked: bool = durable(False)
    sent: int = durable(0)

    @choice
    def pay(self):
        if not self.has_asked:
            return self.become(has_asked=True).call("api", Transfer(self.amount))

    @on(Done)
    def learn(self, done):
        return self.become(sent=done.amount)


@frozen
class Api(Process):
    workers = 2
    amount: int = volatile(0)

    @on(Transfer)
    def begin(self, transfer):
        return self.become(amount=transfer.amount).call("db", Read())

    @on(Balance)
    def decide(self, balance):
        if balance.cents < self.amount:
            return self.become(amount=0).answer(Done(0))
        return self.call("db", Debit(self.amount))

    @on(Done)
    def confirm(self, done):
        return self.become(amount=0).answer(done)


@frozen
class ApiWithGlobal(Api):
    amount: int = volatile(0, shared=True)


@frozen
class Database(Process):
    checks: bool
    cents: int = durable(100)

    @on(Read)
    def read(self):
        return self.answer(Balance(self.cents))

    @on(Debit)
    def debit(self, debit):
        amount = 0 if self.checks and debit.amount > self.cents else debit.amount
        return self.become(cents=self.cents - amount).answer(Done(amount))


class Right(Protocol):
    api, checks = Api, True

    def nodes(self):
        return {"ann": Customer(60), "bob": Customer(70), "api": self.api(), "db": Database(self.checks)}


class ChecksOnlyInApi(Right):
    checks = False


class SharesAmount(Right):
    api = ApiWithGlobal


# Promises.


@always
def not_overdrawn(world):
    return world["db"].cents >= 0


@always
def own_amount(world):
    return all(customer.sent in (0, customer.amount) for customer in world.nodes(Customer))


promises = [not_overdrawn, own_amount]

# Verdicts.

FAULTS = {}
BREAKS = {"ChecksOnlyInApi": "not overdrawn", "SharesAmount": "own amount"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "it has no calls")
SENSITIVE_TO = {"durable": "all requests share a durable field"}
