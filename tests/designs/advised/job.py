"""Each worker claims its job once, and then does it. Wrong: a restart loses the job, but not the claim."""

from attrs import frozen

from everyway import Node, Protocol, choice, durable, eventually, volatile


@frozen
class Worker(Node):
    has_claimed: bool = durable(False)
    has_job: bool = durable(False)
    is_done: bool = durable(False)

    @choice
    def claim(self):
        if not self.has_claimed:
            return self.become(has_claimed=True, has_job=True)

    @choice
    def work(self):
        if self.has_job:
            return self.become(has_job=False, is_done=True)


@frozen
class ForgetfulWorker(Worker):
    has_job: bool = volatile(False)


@frozen
class IdleWorker(Worker):
    def work(self):
        return None


class Right(Protocol):
    worker = Worker

    def nodes(self):
        return {"A": self.worker()}


class Wrong(Right):
    worker = ForgetfulWorker


class RightWithSpare(Protocol):
    def nodes(self):
        return {"A": Worker(), "B": Worker()}


class WrongWithSpare(Protocol):
    def nodes(self):
        return {"A": Worker(), "B": IdleWorker()}


class WrongAfterRestarts(Protocol):
    def nodes(self):
        return {"A": ForgetfulWorker(), "B": ForgetfulWorker()}


def done(world):
    return any(worker.is_done for worker in world)


promises = [eventually(done)]
