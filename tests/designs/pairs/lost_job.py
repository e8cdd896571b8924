"""A worker polls for a job. A queue that hands it out only once loses it with one message."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    on,
    recoverable,
)


class Poll(Message): ...


class Job(Message): ...


class Done(Message): ...


@frozen
class Queue(Node):
    repeats: bool
    job: str = durable("open")

    @on(Poll)
    def hand_out(self, poll, sender):
        if self.job == "open" or (self.repeats and self.job == "taken"):
            return self.become(job="taken").send(sender, Job())

    @on(Done)
    def close(self):
        return self.become(job="done")


@frozen
class Worker(Node):
    @choice
    def poll(self):
        return self.send("Q", Poll())

    @on(Job)
    def work(self):
        return self.send("Q", Done())


class Right(Protocol):
    repeats = True

    def nodes(self):
        return {"Q": Queue(self.repeats), "W": Worker()}


class Wrong(Right):
    repeats = False


class WrongWithinFiveMessages(Wrong):
    def within_boundary(self, world):
        return len(world.in_flight()) <= 5


# Promises.


@recoverable
def can_finish(world):
    return not world.in_flight(Job) and world["Q"].job == "done"


promises = [can_finish]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "can finish", "WrongWithinFiveMessages": "can finish"}
