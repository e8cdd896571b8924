"""Broken designs whose bug needs a run that the first search leaves out, and their fixes."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    Timing,
    always,
    assume,
    choice,
    durable,
    never,
    on,
    parameter,
    possible,
    timeout,
)


class Reserve(Message): ...


class Cancel(Message): ...


class Reserved(Message): ...


class Cancelled(Message): ...


@frozen
class Order(Node):
    shops: frozenset[str]
    step: str = durable("new")
    missing: frozenset[str] = durable(frozenset())

    @choice
    def start(self):
        if self.step == "new":
            return self.become(step="trying", missing=self.shops).send(self.shops, Reserve())

    @timeout
    def resend(self):
        if self.missing:
            return self.send(self.missing, Reserve() if self.step == "trying" else Cancel())

    @choice
    def give_up(self):
        if self.step == "trying" and self.missing:
            return self.become(step="cancelling", missing=self.shops).send(self.shops, Cancel())

    @on(Reserved, Cancelled)
    def note(self, answer, sender):
        if isinstance(answer, Reserved) == (self.step == "trying"):
            return self.become(missing=self.missing - {sender})


@frozen
class Shop(Node):
    row: str | None = durable(None)

    @on(Reserve)
    def reserve(self):
        if self.row == "tombstone":
            return self.become(row=None)  # the bug: the next late copy finds no tombstone
        return self.become(row="reserved").send("order", Reserved())

    @on(Cancel)
    def cancel(self):
        return self.become(row="tombstone").send("order", Cancelled())


@frozen
class Reservation(Protocol):
    """Its bug needs a resent message beside its original."""

    timeouts = "early"
    shops: int = parameter(1)

    def nodes(self):
        names = [f"shop{number}" for number in range(self.shops)]
        return {"order": Order(frozenset(names))} | {name: Shop() for name in names}

    def promises(self):
        def is_stale(world):
            is_cancelled = world["order"].step == "cancelling" and not world["order"].missing
            return is_cancelled and any(shop.row == "reserved" for shop in world.nodes(Shop))

        return [never(is_stale)]


class Beat(Message): ...


@frozen
class Server(Node):
    can_crash = False
    peer: str
    patience: str
    has_lost_peer: bool = durable(False)

    @timeout(after="1s")
    def beat(self):
        if not self.has_lost_peer:
            return self.send(self.peer, Beat())

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(after=lambda node: node.patience, awaiting="peer")
    def change_role(self):
        if not self.has_lost_peer:
            return self.become(has_lost_peer=True)


class Failover(Protocol):
    """The primary steps down before the standby takes over, unless only the link to the standby fails."""

    assumes = (assume(losses=0, duplicates=0, partitions=1),)

    def nodes(self):
        return {"primary": Server("standby", "2s"), "standby": Server("primary", "4s")}

    def promises(self):
        return [
            never(lambda world: world["standby"].has_lost_peer > world["primary"].has_lost_peer, name="two")
        ]


class FailoverWithoutCuts(Failover):
    assumes = (assume(losses=0, duplicates=0, partitions=1, cuts=0),)


class FailoverWithoutPartitions(Failover):
    assumes = (assume(losses=0, duplicates=0, partitions=0),)


class FailoverWithShortPartitions(Failover):
    timing = Timing(lasting={"partitions": "1s"})


class Write(Message): ...


class Ack(Message): ...


@frozen
class Writer(Node):
    has_started: bool = durable(False)
    acks: int = durable(0)

    @choice
    def write(self):
        if not self.has_started:
            return self.become(has_started=True).send("replica", Write())

    @on(Ack)
    def count(self):
        return self.become(acks=min(self.acks + 1, 2))


class Replica(Node):
    @on(Write)
    def store(self):
        return self.send("writer", Ack())


class Quorum(Protocol):
    """It waits for more acknowledgements than there are replicas."""

    def nodes(self):
        return {"writer": Writer(), "replica": Replica()}

    def promises(self):
        return [possible(lambda world: world["writer"].acks > 1, name="succeeds")]


class QuorumOverTcp(Quorum):
    assumes = (assume(duplicates=0),)


class QuorumAboutDuplicates(Quorum):
    may_be_unused = ("succeeds",)


@frozen
class Log(Node):
    entries: int
    length: int = durable(0)

    @choice
    def append(self):
        if self.length < self.entries:
            return self.become(length=self.length + 1)


@frozen
class EmptyLog(Protocol):
    entries: int = parameter(0, at_least=0)

    def nodes(self):
        return {"log": Log(self.entries)}

    def promises(self):
        return [always(lambda world: world["log"].length == 0, name="safe")]


@frozen
class Debtor(Node):
    can_fail = False
    has_paid: bool = durable(False)
    reminders: int = durable(0)

    @choice
    def pay(self):
        return self.become(has_paid=True)

    @timeout
    def remind(self):
        if not self.has_paid:
            return self.become(reminders=self.reminders + 1)


class Reminders(Protocol):
    """Its counter grows only if the choice is slow."""

    may_be_unused = ("timeouts",)

    def nodes(self):
        return {"debtor": Debtor()}

    def promises(self):
        return [always(lambda world: world["debtor"].reminders < 2**31, name="safe")]
