"""Two transactions deadlock if they take two locks in opposite orders."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    on,
    possible,
    volatile,
)


class Acquire(Message): ...


class Granted(Message): ...


class Release(Message): ...


@frozen
class Row(Node):
    queue: tuple[str, ...] = volatile(())

    @on(Acquire)
    def enqueue(self, acquire, sender):
        step = self.become(queue=(*self.queue, sender))
        return step if self.queue else step.send(sender, Granted())

    @on(Release)
    def release(self):
        return self.become(queue=self.queue[1:]).send(self.queue[1:2], Granted())


@frozen
class Transaction(Node):
    rows: tuple[str, str]
    phase: str = volatile("new")

    @choice
    def begin(self):
        if self.phase == "new":
            return self.become(phase="first").send(self.rows[0], Acquire())

    @on(Granted)
    def proceed(self):
        if self.phase == "first":
            return self.become(phase="second").send(self.rows[1], Acquire())
        if self.phase == "second":
            return self.become(phase="done").send(self.rows, Release())


class Right(Protocol):
    order = ("x", "y")

    def nodes(self):
        return {"S": Transaction(("x", "y")), "T": Transaction(self.order), "x": Row(), "y": Row()}

    def is_final(self, world):
        return all(transaction.phase == "done" for transaction in world.nodes(Transaction))


class Wrong(Right):
    order = ("y", "x")


# Promises.


@possible
def one_commits(world):
    return any(transaction.phase == "done" for transaction in world.nodes(Transaction))


promises = [one_commits]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "no deadlock"}
SENSITIVE_TO = {"heartbeat": "a system in which some node can take a step has no deadlock"}
