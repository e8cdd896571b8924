"""Two callers report one payment. A service reads the ledger, then credits. Wrong: the ledger adds each credit."""

from attrs import frozen

from everyway import Message, Process, Protocol, always, choice, durable, on


class Paid(Message): ...


class Read(Message): ...


class Credit(Message): ...


class Ok(Message): ...


class Unpaid(Message): ...


@frozen
class Caller(Process):
    workers: tuple[str, ...]
    has_called: bool = durable(False)

    @choice
    def report(self):
        if not self.has_called:
            return [self.become(has_called=True).call(worker, Paid()) for worker in self.workers]

    @on(Ok)
    def finish(self):
        return self.stay()


@frozen
class Service(Process):
    @on(Paid)
    def read(self):
        return self.call("ledger", Read())

    @on(Unpaid)
    def credit(self):
        return self.call("ledger", Credit())

    @on(Ok)
    def confirm(self):
        return self.answer(Ok())


@frozen
class Ledger(Process):
    is_idempotent: bool
    credits: int = durable(0)

    @on(Read)
    def read(self):
        return self.answer(Ok() if self.credits else Unpaid())

    @on(Credit)
    def credit(self):
        return self.become(credits=1 if self.is_idempotent else self.credits + 1).answer(Ok())


class Right(Protocol):
    is_idempotent = True
    workers = ("service",)

    def nodes(self):
        callers = dict.fromkeys(("bank", "shop"), Caller(self.workers))
        return {**callers, **dict.fromkeys(self.workers, Service()), "ledger": Ledger(self.is_idempotent)}


class Wrong(Right):
    is_idempotent = False


promises = [always(lambda world: world["ledger"].credits <= 1, name="credited once")]
