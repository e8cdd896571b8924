"""Kafka's replication with in-sync replicas (ISR) and leader epochs.

The leader appends records and followers fetch them. Records that all in-sync replicas have lie below the high
watermark and are acknowledged to producers. A controller detects crashes, shrinks the ISR and elects a new
leader from it. Each change starts a new epoch, and each record carries the epoch in which it was appended. A
new follower asks the leader where the follower's last epoch ends, and truncates its log there. Logs therefore
agree, and nothing below the high watermark is truncated.

Apache Kafka, KIP-101 (leader epochs instead of truncation to the high watermark), KIP-279 (asking again until
epochs agree) and KIP-497 (the leader counts a pending member as in sync). The model uses one epoch for both
leader and ISR.
"""

from collections.abc import Iterable
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import (
    Excuse,
    Property,
    ScopeNote,
    always,
    broken,
    needs,
    possible,
    recoverable,
    replicated_log,
)
from everyway.language import (
    LATER,
    Event,
    Map,
    Message,
    Node,
    NodeId,
    Observer,
    Protocol,
    Step,
    Steps,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    restart,
    suspect,
    volatile,
)

Log = tuple[int, ...]
"""The epoch of each record. An epoch has one leader, so offset and epoch identify a record."""


@frozen
class LeaderAndIsr(Message):
    """The controller announces the leader and the ISR of an epoch."""

    epoch: int
    leader: NodeId | None
    isr: frozenset[NodeId]

    def __str__(self) -> str:
        return f"epoch {self.epoch}: {self.leader or 'nobody'} leads, in sync {', '.join(sorted(self.isr))}"


class Register(Message):
    """A broker announces that it has restarted."""


@frozen
class Expand(Message):
    """The leader asks the controller to add a replica that has caught up to the ISR."""

    epoch: int
    replica: NodeId


@frozen
class AskEnd(Message):
    """A follower asks where an epoch ends in the leader's log."""

    epoch: int
    last: int


@frozen
class End(Message):
    """The leader's reply: its last epoch up to the requested one, and the end offset of that epoch."""

    epoch: int
    last: int
    offset: int


@frozen
class Fetch(Message):
    """A follower requests the records from an offset, and reports its high watermark."""

    epoch: int
    offset: int
    watermark: int

    def __str__(self) -> str:
        return f"fetch from {self.offset}"


@frozen
class Records(Message):
    """The leader's reply: records, the high watermark, and the offset of the first record."""

    epoch: int
    records: Log
    watermark: int
    offset: int | None = None
    """None stands for wherever the follower's log ends."""

    def __str__(self) -> str:
        return f"{len(self.records) or 'no'} records, {self.watermark} safe"


@frozen
class Controller(Node):
    """Chooses the leader among the in-sync replicas that are up."""

    brokers: frozenset[NodeId]
    leader: NodeId | None = durable()
    isr: frozenset[NodeId] = durable()
    epoch: int = durable(1)
    down: frozenset[NodeId] = durable(frozenset())

    @suspect
    def notice(self, broker: NodeId) -> Steps:
        """Remove a crashed broker from the ISR, unless it is the last member."""
        if broker in self.brokers - self.down:
            return self.chosen(self.isr, self.down | {broker})

    @on(Register)
    def take_back(self, _: Register, broker: NodeId) -> Steps:
        """Announce the current leader after a broker has restarted."""
        return self.chosen(self.isr, self.down - {broker})

    @on(Expand)
    def expand(self, expand: Expand) -> Steps:
        if expand.epoch == self.epoch and expand.replica not in self.isr | self.down:
            return self.chosen(self.isr | {expand.replica}, self.down)

    def chosen(self, isr: frozenset[NodeId], down: frozenset[NodeId]) -> Step:
        """Return the step that starts a new epoch, picks its leader and notifies all brokers."""
        isr = isr - down or isr
        leader = self.leader if self.leader in isr - down else self.choose(isr, down)
        changed = self.become(epoch=self.epoch + 1, leader=leader, isr=isr, down=down)
        return changed.send(self.brokers, LeaderAndIsr(self.epoch + 1, leader, isr))

    def choose(self, isr: frozenset[NodeId], down: frozenset[NodeId]) -> NodeId | None:
        """Return a live member of the ISR as the new leader, or None if there is none."""
        return min(isr - down, default=None)

    def __str__(self) -> str:
        return f"EPOCH {self.epoch}, {self.leader or 'nobody'} leads"


@frozen
class Broker(Node):
    """Keeps the log on disk; leads or follows as the controller says."""

    controller: NodeId
    records: int
    """Maximum length of the log."""
    epoch: int = durable()
    leader: NodeId | None = volatile()
    isr: frozenset[NodeId] = volatile()
    log: Log = durable(())
    watermark: int = durable(0)
    """The high watermark: every record before it is in the logs of all in-sync replicas."""
    ends: Map[NodeId, int] = volatile(Map())
    """As leader: the log end offset of each follower."""
    is_truncating: bool = volatile(False)
    """As follower: whether its log may still contain records that the leader lacks."""
    is_fetching: bool = volatile(False)

    @on(LeaderAndIsr)
    def obey(self, message: LeaderAndIsr) -> Steps:
        if self.is_stale(message.epoch):
            return None
        changed = evolve(
            self, epoch=message.epoch, leader=message.leader, isr=message.isr, ends=Map(), is_fetching=False
        )
        if message.leader == self.id:
            return changed.become(is_truncating=False).named("lead")
        return changed.truncated().named("follow")

    def is_stale(self, epoch: int) -> bool:
        """Return whether to ignore an announcement. After a restart, that of the epoch on disk restores the role."""
        return epoch < self.epoch or (epoch == self.epoch and self.leader is not None)

    def truncated(self) -> Step:
        """Return the step that makes it a follower, which first finds where the logs diverge."""
        return self.become(is_truncating=True)

    @property
    def leads(self) -> bool:
        """Whether this broker believes that it is the leader."""
        return self.leader == self.id

    @choice
    def append(self) -> Steps:
        """Append a producer's record."""
        if self.leads and len(self.log) < self.records:
            longer = evolve(self, log=(*self.log, self.epoch))
            return longer.become(watermark=longer.reached(longer.isr, longer.ends))

    def reached(self, isr: frozenset[NodeId], ends: Map[NodeId, int]) -> int:
        """Return the high watermark: the offset that all in-sync replicas have reached."""
        return max(
            self.watermark, min([len(self.log), *(ends.get(replica, 0) for replica in isr - {self.id})])
        )

    @choice
    def ask(self) -> Steps:
        """As follower: ask where its last epoch ends, and afterwards fetch records."""
        if self.leader is None or self.leads or self.is_fetching:
            return None
        asking = self.become(is_fetching=True)
        if self.is_truncating and self.log:
            return asking.send(self.leader, AskEnd(self.epoch, self.log[-1])).named("ask for end of epoch")
        fetching = self.become(is_fetching=True, is_truncating=False)
        return fetching.send(self.leader, Fetch(self.epoch, len(self.log), self.watermark)).named("fetch")

    @on(AskEnd)
    def tell_end(self, asked: AskEnd, follower: NodeId) -> Steps:
        if asked.epoch > self.epoch:
            return LATER
        if self.leads and asked.epoch == self.epoch:
            known = [offset for offset, epoch in enumerate(self.log) if epoch <= asked.last]
            last = self.log[known[-1]] if known else 0
            return self.send(follower, End(self.epoch, last, len(known)))

    @on(End)
    def truncate(self, end: End) -> Steps:
        """Truncate the records that the leader lacks, and ask again while the last epochs differ."""
        if end.epoch == self.epoch and self.is_truncating:
            kept = [epoch for epoch in self.log[: end.offset] if epoch <= end.last]
            differs = bool(kept) and kept[-1] != end.last
            return self.become(log=tuple(kept), is_truncating=differs, is_fetching=False)

    @on(Fetch)
    def give(self, fetch: Fetch, follower: NodeId) -> Steps:
        """Record a follower's offset, and reply once there is something new for it."""
        if fetch.epoch > self.epoch:
            return LATER
        if not self.leads or fetch.epoch < self.epoch:
            return None
        ends = self.ends.put(follower, fetch.offset)
        returns = follower not in self.isr and fetch.offset >= self.watermark
        isr = self.isr | {follower} if returns and self.counts_pending else self.isr
        watermark = self.reached(isr, ends)
        records = self.log[fetch.offset :]
        noted = self.become(ends=ends, isr=isr, watermark=watermark)
        has_news = bool(records) or watermark > fetch.watermark
        if not has_news and not returns and noted.state == self:
            return LATER
        noted = noted.send(follower, Records(self.epoch, records, watermark, fetch.offset))
        return noted.send(self.controller, Expand(self.epoch, follower)) if returns else noted

    counts_pending: ClassVar[bool] = True
    """Whether the leader counts a replica as in sync as soon as it asks the controller to add it."""

    @on(Records)
    def take(self, records: Records) -> Steps:
        """Append records that continue the log; a repeated answer to an earlier fetch does not."""
        continues = records.offset in (None, len(self.log))
        if records.epoch == self.epoch and not self.leads and self.is_fetching and continues:
            log = (*self.log, *records.records)
            return self.become(log=log, watermark=min(len(log), records.watermark), is_fetching=False)

    @restart
    def register(self) -> Steps:
        return self.become(leader=None).send(
            self.controller, Register()
        )  # forget the role from before the crash

    @property
    def committed_log(self) -> tuple[int | None, ...]:
        """The records below the high watermark, with None for each that a truncation has removed."""
        return self.log[: self.watermark] + (None,) * (self.watermark - len(self.log))

    def __str__(self) -> str:
        role = "LEADS" if self.leads else "FOLLOWS" if self.leader else "WAITS"
        return f"{role} {self.epoch}: {' '.join(map(str, self.log)) or '-'} | {self.watermark}"


# Properties.


@frozen
class Acknowledged(Observer):
    """Records the offset and epoch of every record that a leader has acknowledged to a producer."""

    records: frozenset[tuple[int, int]] = frozenset()

    def observe(self, event: Event) -> Acknowledged:
        node = event.after
        if not isinstance(node, Broker) or not node.leads:
            return self
        return Acknowledged(self.records | set(enumerate(node.log[: self.count(node)])))

    def count(self, leader: Broker) -> int:
        """Return how many records the leader has acknowledged."""
        return leader.watermark


def newest_leader(world: World) -> Broker | None:
    """Return the live broker that knows it leads the controller's current epoch, or None."""
    (controller,) = world.nodes(Controller)
    for broker in world.live(Broker):
        if broker.leads and broker.epoch == controller.epoch:
            return broker
    return None


@always
def no_acknowledged_record_is_lost(world: World) -> Any:
    """Every acknowledged record is in the current leader's log."""
    leader = newest_leader(world)
    if leader is None:
        return True
    lost = sorted(world.observer("acknowledged").records - set(enumerate(leader.log)))
    return not lost or broken(f"{leader.id} leads without record {lost[0][0]} of epoch {lost[0][1]}", leader)


logs_agree = evolve(
    replicated_log.logs_agree, promise="Two replicas have the same records below both high watermarks."
)


@possible
def everything_is_acknowledged(world: World) -> bool:
    """All records can be acknowledged and replicated to every broker."""
    brokers = world.nodes(Broker)
    return all(broker.watermark == broker.records for broker in brokers)


@needs(ScopeNote(beside_tick="before the first request"))
def nothing_is_requested(world: World) -> bool:
    """The controller and a broker are up and connected, and no live node has acted or restarted yet.

    Later, progress may depend on a lost request, which this model does not repeat.
    """
    if world.is_partitioned or world.cut_links:
        return False
    (controller,) = world.nodes(Controller)
    brokers = world.live(Broker)
    if not world.is_up(controller) or controller.epoch > 1 or not brokers:
        return False
    return all(broker.leader and not broker.log and not broker.is_fetching for broker in brokers)


@recoverable(when=nothing_is_requested)
def survivors_can_acknowledge(world: World) -> bool | str:
    """If brokers crash before the first request, the others can still acknowledge a record."""
    return bool(world.observer("acknowledged").records) or "no record can be acknowledged any more"


@recoverable
@needs(Excuse("while the controller or all brokers are down", ("crashes",)))
def brokers_can_catch_up(world: World) -> Any:
    """While the controller is up, a crashed leader can be replaced, and every live broker can get the leader's log."""
    if not (bool(world.live(Controller)) and bool(world.live(Broker))):
        return True
    leader = newest_leader(world)
    if leader is None:
        return "no broker can lead any more"
    behind = [broker for broker in world.live(Broker) if broker.log != leader.log]
    return not behind or broken(f"{behind[0].id} never gets the log of {leader.id}", behind)


@frozen
class KafkaIsr(Protocol):
    """Kafka's in-sync replicas with leader epochs: no acknowledged record is lost while one of them survives."""

    name: ClassVar[str] = "kafka-isr"
    tones: ClassVar[dict[str, str]] = {"LEADS": "good", "FOLLOWS": "near", "WAITS": "wait", "EPOCH": "idle"}
    broker_class: ClassVar[type[Broker]] = Broker
    controller_class: ClassVar[type[Controller]] = Controller
    observer_class: ClassVar[type[Acknowledged]] = Acknowledged
    # No request is repeated, and an in-sync replica must survive.
    assumes = (assume("brokers can catch up", losses=0, crashes=1, partitions=0, suspicions=0),)
    may_be_unused = (Register, Expand, LeaderAndIsr, AskEnd, End)

    brokers: int = parameter(2, help="number of brokers", at_least=1)
    records: int = parameter(2, help="how many records a log has at most", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        names = [f"B{k}" for k in range(1, self.brokers + 1)]
        isr = frozenset(names)
        brokers = {
            name: self.broker_class("K", self.records, epoch=1, leader=names[0], isr=isr) for name in names
        }
        return {"K": self.controller_class(isr, leader=names[0], isr=isr), **brokers}

    def observers(self) -> dict[str, Observer]:
        return {"acknowledged": self.observer_class()}

    def promises(self) -> Iterable[Property]:
        return [
            no_acknowledged_record_is_lost,
            logs_agree,
            everything_is_acknowledged,
            survivors_can_acknowledge,
        ]

    def extra_promises(self) -> Iterable[Property]:
        return [brokers_can_catch_up]


# Variants. Each changes one thing in the protocol above.


class ToWatermark(Broker):
    """Truncates its log to its high watermark when it becomes a follower."""

    def truncated(self) -> Step:
        return self.become(log=self.log[: self.watermark], is_truncating=False)


class HighWatermarkTruncation(KafkaIsr):
    """Wrong, as before KIP-101: followers truncate to their high watermark, which lags (2 crashes, 1 restart)."""

    variant = "high-watermark-truncation"
    broker_class = ToWatermark


class Unclean(Controller):
    """Elects any live broker, in sync or not."""

    def choose(self, isr: frozenset[NodeId], down: frozenset[NodeId]) -> NodeId | None:
        return min(isr - down, default=min(self.brokers - down, default=None))


class UncleanElection(KafkaIsr):
    """Wrong: if no in-sync replica is up, a broker that lacks records may lead (2 crashes, 1 restart)."""

    variant = "unclean-election"
    controller_class = Unclean


class AtOnce(Acknowledged):
    """Counts every record that the leader has appended as acknowledged."""

    def count(self, leader: Broker) -> int:
        return len(leader.log)


class LeaderAcknowledges(KafkaIsr):
    """Wrong (acks=1): the leader acknowledges records before they are replicated, and may lose them (1 crash)."""

    variant = "leader-acknowledges"
    observer_class = AtOnce


class Early(Broker):
    """Counts a replica as in sync only once the controller says so."""

    counts_pending = False


class PendingNotCounted(KafkaIsr):
    """Wrong, as before KIP-497: a replica joins the ISR without newly acknowledged records (2 crashes, 1 restart)."""

    variant = "pending-not-counted"
    broker_class = Early


class Credulous(Broker):
    """Obeys any announcement while it knows no leader."""

    def is_stale(self, epoch: int) -> bool:
        return epoch <= self.epoch and self.leader is not None


class OldEpochAfterRestart(KafkaIsr):
    """Wrong: a restarted broker obeys an announcement older than the epoch on its disk (2 crashes, 2 restarts)."""

    variant = "old-epoch-after-restart"
    broker_class = Credulous
