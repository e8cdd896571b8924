"""Zab, the broadcast protocol of ZooKeeper: discovery, synchronisation and broadcast on FIFO channels.

After Junqueira, Reed & Serafini, "Zab: high-performance broadcast for primary-backup systems" (DSN 2011). Any server
may become a prospective leader, which stands for the election.
"""

from typing import Any

from attrs import frozen

from everyway import (
    Map,
    Message,
    Network,
    Node,
    NodeId,
    Protocol,
    Steps,
    World,
    always,
    choice,
    durable,
    on,
    parameter,
    restart,
    volatile,
)

History = tuple[tuple[int, int], ...]
"""The zxid of each transaction: an epoch and a counter."""


class NewEpoch(Message):
    """A prospective leader proposes an epoch."""

    epoch: int


class AckEpoch(Message):
    """A follower promises to join no earlier epoch, and reports its history."""

    epoch: int
    current_epoch: int
    history: History


class NewLeader(Message):
    """The initial history of an epoch."""

    epoch: int
    history: History


class Propose(Message):
    """A new transaction."""

    zxid: tuple[int, int]


class Ack(Message):
    """A follower has logged this many transactions."""

    epoch: int
    length: int


@frozen
class Server(Node):
    """A follower or a leader."""

    peers: frozenset[NodeId]
    epochs: int
    transactions: int
    accepted_epoch: int = durable(0)
    current_epoch: int = durable(0)
    history: History = durable(())
    delivered: History = durable(())
    phase: str = volatile("looking")
    reports: Map = volatile(Map())

    def is_quorum(self, others: int) -> bool:
        """Return whether this server and some others are a majority."""
        return 2 * (others + 1) > len(self.peers) + 1

    @choice
    def lead(self) -> Steps:
        """Phase 1: propose a new epoch."""
        if (epoch := self.accepted_epoch + 1) <= self.epochs:
            step = self.become(accepted_epoch=epoch, phase="discovering", reports=Map())
            return step.send(self.peers, NewEpoch(epoch))

    @on(NewEpoch)
    def join(self, message: NewEpoch, leader: NodeId) -> Steps:
        """Phase 1: promise."""
        if message.epoch > self.accepted_epoch:
            step = self.become(accepted_epoch=message.epoch, phase="joined", reports=Map())
            return step.send(leader, AckEpoch(message.epoch, self.current_epoch, self.history))

    @on(AckEpoch)
    def synchronise(self, message: AckEpoch, follower: NodeId) -> Steps:
        """Phase 2: propose the latest history of a quorum."""
        if self.phase == "discovering" and message.epoch == self.accepted_epoch:
            reports = self.reports.put(follower, (message.current_epoch, message.history))
            if not self.is_quorum(len(reports)):
                return self.become(reports=reports)
            _, history = max([(self.current_epoch, self.history), *reports.values()])
            step = self.become(phase="leading", current_epoch=message.epoch, history=history, reports=Map())
            return step.send(self.peers, NewLeader(message.epoch, history))

    @on(NewLeader)
    def adopt(self, message: NewLeader, leader: NodeId) -> Steps:
        """Phase 2: store the epoch and its history atomically."""
        if self.phase == "joined" and message.epoch == self.accepted_epoch:
            step = self.become(phase="following", current_epoch=message.epoch, history=message.history)
            return step.send(leader, Ack(message.epoch, len(message.history)))

    @choice
    def propose(self) -> Steps:
        """Phase 3: broadcast a transaction."""
        if self.phase == "leading" and len(self.history) < self.transactions:
            zxid = self.current_epoch, len(self.history) + 1
            return self.become(history=(*self.history, zxid)).send(self.peers, Propose(zxid))

    @on(Propose)
    def log(self, message: Propose, leader: NodeId) -> Steps:
        """Phase 3: log the next transaction."""
        if self.phase == "following" and message.zxid == (self.current_epoch, len(self.history) + 1):
            step = self.become(history=(*self.history, message.zxid))
            return step.send(leader, Ack(*message.zxid))

    @on(Ack)
    def commit(self, message: Ack, follower: NodeId) -> Steps:
        """Phase 3: deliver what a quorum has logged."""
        if self.phase == "leading" and message.epoch == self.current_epoch:
            reports = self.reports.put(follower, message.length)
            is_logged = self.is_quorum(sum(length >= message.length for length in reports.values()))
            is_new = is_logged and message.length > len(self.delivered)
            return self.become(
                reports=reports, delivered=self.history[: message.length] if is_new else self.delivered
            )


@always
def total_order(world: World) -> Any:
    """Of the transactions that two servers have delivered, one sequence is a prefix of the other."""
    longest = max((server.delivered for server in world), key=len)
    return all(server.delivered == longest[: len(server.delivered)] for server in world)


@frozen
class Zab(Protocol):
    """Zab as published."""

    network = Network.FIFO
    server_class = Server
    epochs: int = parameter(3, at_least=1)
    transactions: int = parameter(1, at_least=1)
    servers: int = parameter(3, at_least=3)

    def nodes(self) -> dict[NodeId, Node]:
        """Return the servers."""
        names = [f"S{number + 1}" for number in range(self.servers)]
        return {
            name: self.server_class(frozenset(names) - {name}, self.epochs, self.transactions)
            for name in names
        }

    def interchangeable(self) -> list[list[NodeId]]:
        """Return the one group of servers."""
        return [list(self.nodes())]

    def promises(self) -> list[Any]:
        """Return the safety promise."""
        return [total_order]


@frozen
class EagerServer(Server):
    """Stores a new epoch at once, but writes the history that came with it later."""

    logged: History | None = durable(None)
    """The history on disk, while it differs from the one in memory."""

    @on(NewLeader)
    def adopt(self, message: NewLeader, leader: NodeId) -> Steps:
        """Phase 2: acknowledge a history that is not on disk yet."""
        if self.phase == "joined" and message.epoch == self.accepted_epoch:
            logged = self.history if self.logged is None else self.logged
            return self.become(
                phase="following",
                current_epoch=message.epoch,
                history=message.history,
                logged=None if logged == message.history else logged,
            ).send(leader, Ack(message.epoch, len(message.history)))

    @choice
    def flush(self) -> Steps:
        """Write the history to disk."""
        if self.logged is not None:
            return self.become(logged=None)

    @restart
    def recover(self) -> Steps:
        """Read the history from disk."""
        if self.logged is not None:
            return self.become(history=self.logged, logged=None)


class EarlyAcknowledgement(Zab):
    """A follower acknowledges NEWLEADER before it has logged the history (ZOOKEEPER-4646)."""

    server_class = EagerServer
