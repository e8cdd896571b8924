"""A leader hands one task to a worker, and asks again with a new attempt number."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, always, choice, durable, eventually, on, timeout


class Assign(Message):
    attempt: int


class Done(Message):
    attempt: int


class Busy(Message):
    attempt: int


@frozen
class Leader(Node):
    phase: str = durable("idle")
    attempt: int = durable(0)

    @choice
    def assign(self):
        if self.phase == "idle":
            n = self.attempt + 1
            return self.become(phase="waiting", attempt=n).send("worker", Assign(n))

    @on(Done)
    def finish(self, done):
        if self.phase == "waiting" and done.attempt == self.attempt:
            return self.become(phase="finished")

    @on(Busy)
    def back_off(self, busy):
        if self.phase == "waiting" and busy.attempt == self.attempt:
            return self.become(phase="idle")

    @timeout
    def give_up(self):
        if self.phase == "waiting":
            return self.become(phase="idle")


@frozen
class Worker(Node):
    runs: int = durable(0)

    @on(Assign)
    def work(self, assign, leader):
        if self.runs == 0:
            return self.become(runs=1).send(leader, Done(assign.attempt))
        return self.send(leader, Busy(assign.attempt))  # the bug: it should repeat Done


@always
def runs_once(world):
    """The task runs at most once."""
    return world["worker"].runs <= 1


@eventually
def leader_finishes(world):
    """The leader learns that the task is done."""
    return world["leader"].phase == "finished"


class Dispatch(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"leader": Leader(), "worker": Worker()}

    def promises(self):
        return [runs_once, leader_finishes]
