"""A client submits job after job. Wrong: the worker waits for a lost job, and refuses all later attempts."""

from attrs import frozen

from everyway import Fairness, Message, Process, Protocol, choice, durable, leads_to, on, timeout


class Ask(Message):
    number: int


class Yes(Message): ...


class No(Message): ...


@frozen
class Client(Process):
    can_crash = False
    number: int = durable(0)
    is_waiting: bool = durable(False)

    @choice
    def submit(self):
        if not self.calls:
            return self.become(number=self.number + 1, is_waiting=True).call("worker", Ask(self.number + 1))

    @on(Yes)
    def finish(self):
        return self.become(is_waiting=False)

    @on(No)
    def lose(self):
        return self.stay()

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Worker(Process):
    can_crash = False
    fixed: bool
    last: int = durable(0)

    @on(Ask)
    def work(self, job):
        if job.number == self.last + 1 or self.fixed:
            return self.become(last=job.number).answer(Yes())
        return self.answer(No())


@leads_to(lambda world: world["client"].is_waiting)
def each_job_is_done(world):
    return not world["client"].is_waiting


class Right(Protocol):
    fixed = True
    may_be_unused = (No,)
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"client": Client(), "worker": Worker(self.fixed)}

    def promises(self):
        return [each_job_is_done]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"client.number": 3}
STALLS = "each job is done"
