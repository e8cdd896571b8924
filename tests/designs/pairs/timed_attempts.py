"""A client tries every 20 s. An outage of 59 s can drop three attempts, and a loss a fourth, but not a fifth."""

from attrs import frozen

from everyway import Message, Process, Protocol, Timing, choice, durable, never, on, timeout


class Save(Message): ...


class Saved(Message): ...


@frozen
class Client(Process):
    limit: int
    attempts: int = durable(0)
    has_given_up: bool = durable(False)

    @choice
    def save(self):
        if not self.attempts:
            return self.become(attempts=1).call("S", Save())

    @timeout(after="20s", awaiting="calls")
    def try_again(self):
        if self.attempts == self.limit:
            return self.become(has_given_up=True)
        return self.become(attempts=self.attempts + 1).call("S", Save())

    @on(Saved)
    def finish(self):
        return self.stay()


@frozen
class Store(Process):
    @on(Save)
    def save(self):
        return self.answer(Saved())


class Right(Protocol):
    timing = Timing(lasting={"partitions": "59s"})
    limit = 5

    def nodes(self):
        return {"C": Client(self.limit), "S": Store()}


class Wrong(Right):
    limit = 3


# Promises.


@never
def gives_up(world):
    return world["C"].has_given_up


promises = [gives_up]

# Verdicts.

FAULTS = {"partitions": 1, "losses": 1}
BREAKS = {"Wrong": "gives up"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume", "as_test"], "it has no time bounds")
