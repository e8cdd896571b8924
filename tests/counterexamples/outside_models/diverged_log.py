"""Brokers that follow a new leader without truncating their logs. The promise reaches a log through another node."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, volatile


class LeaderAndEpoch(Message):
    leader_epoch: int
    leader: str


@frozen
class Controller(Node):
    brokers: frozenset
    leader_epoch: int = durable(0)

    @choice
    def elect_leader(self):
        if self.leader_epoch < 2:
            for broker in self.brokers:
                step = self.become(leader_epoch=self.leader_epoch + 1)
                yield step.send(self.brokers, LeaderAndEpoch(self.leader_epoch + 1, broker))


@frozen
class Broker(Node):
    replica_state: str = volatile("offline")
    leader_epoch: int = durable(0)
    current_leader: str | None = volatile(None)
    partition_log: tuple = durable(())
    log_end_offset: int = durable(0)

    @on(LeaderAndEpoch)
    def take_role(self, message):
        if message.leader_epoch > self.leader_epoch:
            state = "leader" if message.leader == self.id else "follower"
            return self.become(
                replica_state=state, leader_epoch=message.leader_epoch, current_leader=message.leader
            )

    @choice
    def append_record(self):
        if self.replica_state == "leader" and not self.partition_log:
            return self.become(partition_log=(self.leader_epoch,), log_end_offset=1)


@always
def logs_do_not_diverge(world):
    """A follower and its leader agree on the records that both have."""
    for broker in world.nodes(Broker):
        if broker.replica_state != "follower" or not world[broker.current_leader].partition_log:
            continue
        if world[broker.current_leader].partition_log[: len(broker.partition_log)] != broker.partition_log:
            return False
    return True


class Partition(Protocol):
    def nodes(self):
        return {"controller": Controller(frozenset({"b1", "b2"})), "b1": Broker(), "b2": Broker()}

    def promises(self):
        return [logs_do_not_diverge]
