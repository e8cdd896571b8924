"""Designs whose verdict under an outage depends on whether it drops messages and causes suspicions."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    Timing,
    choice,
    durable,
    eventually,
    never,
    on,
    suspect,
    timeout,
)


class Beat(Message): ...


@frozen
class Leader(Node):
    can_crash = False

    @timeout(after="2s")
    def beat(self):
        return self.send("backup", Beat())


@frozen
class Backup(Node):
    can_crash = False
    has_taken_over: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(after="5s", awaiting=lambda node: "leader")
    def take_over(self):
        if not self.has_taken_over:
            return self.become(has_taken_over=True)


@never
def false_failover(world):
    return world["backup"].has_taken_over


class Heartbeats(Protocol):
    """Survives an outage below 3 s if it delays messages, and below 2 s if it drops them."""

    def nodes(self):
        return {"leader": Leader(), "backup": Backup()}

    def promises(self):
        return [false_failover]


class ShortOutages(Heartbeats):
    timing = Timing(lasting={"partitions": "2s"})


@frozen
class Sender(Node):
    has_sent: bool = durable(False)

    @choice
    def tell(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("B", Beat())


@frozen
class Receiver(Node):
    has_heard: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.become(has_heard=True)


@eventually
def arrives(world):
    return world["B"].has_heard


class SentOnce(Protocol):
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"A": Sender(), "B": Receiver()}

    def promises(self):
        return [arrives]


@frozen
class Primary(Node):
    is_primary: bool = durable(True)


@frozen
class Standby(Node):
    is_primary: bool = durable(False)

    @suspect
    def take_over(self):
        if not self.is_primary:
            return self.become(is_primary=True)


@never
def two_primaries(world):
    return sum(node.is_primary for node in world.live()) > 1


class Failover(Protocol):
    """Needs a perfect failure detector."""

    def nodes(self):
        return {"A": Primary(), "B": Standby()}

    def promises(self):
        return [two_primaries]
