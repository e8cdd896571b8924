"""A follower that restarts while it fetches a snapshot never catches up, unless the leader sends it again."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    choice,
    durable,
    eventually,
    on,
    timeout,
    volatile,
)


class Snapshot(Message): ...


class Installed(Message): ...


@frozen
class Leader(Node):
    can_crash = False
    retries: bool
    transfer: str = volatile("due")

    @choice
    def begin(self):
        if self.transfer == "due":
            return self.become(transfer="running").send("follower", Snapshot())

    @timeout
    def report_failure(self):
        if self.retries and self.transfer == "running":
            return self.send("follower", Snapshot())

    @on(Installed)
    def finish(self):
        return self.become(transfer="done")


@frozen
class Follower(Node):
    is_current: bool = durable(False)
    is_fetching: bool = volatile(False)

    @on(Snapshot)
    def fetch(self):
        if self.is_current:
            return self.send("leader", Installed())
        return self.become(is_fetching=True)

    @choice
    def install(self):
        if self.is_fetching:
            return self.become(is_current=True, is_fetching=False).send("leader", Installed())


class Right(Protocol):
    fairness = Fairness(restarts="weak")
    retries = True

    def nodes(self):
        return {"leader": Leader(self.retries), "follower": Follower()}


class Wrong(Right):
    retries = False


# Promises.


@eventually
def follower_catches_up(world):
    return all(follower.is_current for follower in world.nodes(Follower))


promises = [follower_catches_up]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "follower catches up"}
