"""Designs with durations whose messages are numbered, so that a search needs a bound."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    never,
    on,
    parameter,
    timeout,
)

# A lock with a lease of 8 s. A worker asks for it every second.


class Acquire(Message):
    attempt: int


class Granted(Message): ...


class Release(Message): ...


@frozen
class Worker(Node):
    job: str
    may_cancel: bool
    attempt: int = durable(0)
    phase: str = durable("asking")

    @timeout(after="1s")
    def ask(self):
        if self.phase == "asking":
            return self.become(attempt=self.attempt + 1).send("lock", Acquire(self.attempt + 1))

    @on(Granted)
    def start(self, _):
        if self.phase == "asking":
            return self.become(phase="working")

    @timeout(after=lambda node: node.job)
    def finish(self):
        if self.phase == "working":
            return self.become(phase="done").send("lock", Release())

    @choice
    def cancel(self):
        if self.may_cancel and self.phase == "working":
            return self.become(phase="done").send("lock", Release())


@frozen
class Lock(Node):
    can_crash = False
    holder: str | None = durable(None)

    @on(Acquire)
    def grant(self, _, sender):
        if self.holder is None:
            return self.become(holder=sender).send(sender, Granted())

    @on(Release)
    def release(self, _, sender):
        if self.holder == sender:
            return self.become(holder=None)

    @timeout(after="8s", awaiting="id")
    def expire(self):
        if self.holder:
            return self.become(holder=None)


@never
def two_at_work(world):
    return sum(worker.phase == "working" for worker in world.live(Worker)) > 1


@frozen
class Job(Protocol):
    job: str = "1..12s"
    may_cancel: bool = False

    def nodes(self):
        return {
            "A": Worker(self.job, self.may_cancel),
            "lock": Lock(),
            "B": Worker(self.job, self.may_cancel),
        }

    def promises(self):
        return [two_at_work]


@frozen
class Pruned(Job):
    def within_boundary(self, world):
        return all(worker.attempt <= 3 for worker in world.live(Worker))


# An election.


@frozen
class RequestVote(Message):
    term: int


class Vote(Message): ...


@frozen
class Candidate(Node):
    term: int = durable(0)
    is_leader: bool = durable(False)

    @timeout(after="300ms")
    def campaign(self):
        if not self.is_leader:
            return self.become(term=self.term + 1).send("voter", RequestVote(self.term + 1))

    @on(Vote)
    def win(self):
        return self.become(is_leader=True)


@frozen
class Voter(Node):
    patience: int
    is_fixed: bool
    term: int = durable(0)
    is_willing: bool = durable(False)

    @on(RequestVote)
    def vote(self, request, sender):
        step = self.become(term=request.term)
        return step.send(sender, Vote()) if self.is_willing else step

    @timeout(after=lambda node: f"{node.patience}ms", since=lambda node: node.is_fixed or node.term)
    def relent(self):
        if not self.is_willing:
            return self.become(is_willing=True)


@eventually
def elected(world):
    return world["candidate"].is_leader


@frozen
class Election(Protocol):
    """Each new term restarts the voter's timer, unless the design is fixed."""

    patience: int = parameter(1000)
    fixed: bool = parameter(False)

    def nodes(self):
        return {"candidate": Candidate(), "voter": Voter(self.patience, self.fixed)}

    def promises(self):
        return [elected]


# Numbered heartbeats, and a long timer beside them.


class Beat(Message):
    number: int


@frozen
class Beater(Node):
    number: int = durable(0)

    @timeout(after="1s")
    def beat(self):
        return self.become(number=self.number + 1).send("monitor", Beat(self.number + 1))


@frozen
class Monitor(Node):
    forgets: bool
    latest: int = durable(0)
    is_cool: bool = durable(False)

    @on(Beat)
    def note(self, beat):
        return self.become(latest=beat.number)

    @timeout(after="1h", awaiting="id")
    def cool(self):
        if not self.is_cool:
            return self.become(is_cool=True, latest=0 if self.forgets else self.latest)


@always
def keeps_up(world):
    return world["monitor"].latest >= world["beater"].number - 1


@frozen
class Housekeeping(Protocol):
    """The timer of an hour matters to the promise only if the monitor forgets."""

    forgets: bool = parameter(False)

    def nodes(self):
        return {"beater": Beater(), "monitor": Monitor(self.forgets)}

    def promises(self):
        return [keeps_up]


# Numbered heartbeats, and a watchdog that they restart.


@frozen
class Watchdog(Node):
    patience: str
    has_fired: bool = durable(False)

    @on(Beat)
    def note(self):
        return self.stay()

    @timeout(after=lambda node: node.patience, awaiting=lambda node: "beater")
    def fire(self):
        if not self.has_fired:
            return self.become(has_fired=True)


@never
def false_alarm(world):
    return world["monitor"].has_fired


@frozen
class Watched(Protocol):
    """With n losses, the watchdog hears nothing for n + 1 seconds."""

    patience: str = parameter("4s")

    def nodes(self):
        return {"beater": Beater(), "monitor": Watchdog(self.patience)}

    def promises(self):
        return [false_alarm]
