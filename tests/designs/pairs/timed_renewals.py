"""A holder renews its lease by a call every 4 s. It must step down before the lease of 10 s ends at the store."""

from attrs import frozen

from everyway import Message, Process, Protocol, durable, never, on, timeout, volatile


class Renew(Message): ...


class Renewed(Message): ...


@frozen
class Holder(Process):
    attempts: int
    failures: int = volatile(0)

    @property
    def holds(self):
        return self.failures < self.attempts

    @timeout(after="4s")
    def renew(self):
        if self.holds:
            return self.call("S", Renew())

    @on(Renewed)
    def forget_failures(self):
        return self.become(failures=0)

    @timeout(after="1s", awaiting="calls")
    def count_failure(self):
        return self.become(failures=self.failures + 1)


@frozen
class Store(Process):
    holder: str | None = durable("H")

    @on(Renew)
    def extend(self):
        if self.holder:
            return self.stay().answer(Renewed())

    @timeout(after="10s", awaiting="holder")
    def expire(self):
        if self.holder:
            return self.become(holder=None)


class Right(Protocol):
    attempts = 2

    def nodes(self):
        return {"H": Holder(self.attempts), "S": Store()}


class Wrong(Right):
    attempts = 3


# Promises.


@never
def held_after_expiry(world):
    return world["H"].holds and world["S"].holder is None


promises = [held_after_expiry]

# Verdicts.

FAULTS = {"partitions": 1}
BREAKS = {"Wrong": "held after expiry"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
