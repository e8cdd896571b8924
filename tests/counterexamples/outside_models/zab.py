"""Zab's discovery and synchronisation, in which the new leader ignores the histories of its followers."""

from attrs import frozen

from everyway import Map, Message, Node, Protocol, always, choice, durable, on, volatile


class NewEpoch(Message):
    epoch: int


class AckEpoch(Message):
    epoch: int
    current_epoch: int
    history: tuple


class NewLeader(Message):
    epoch: int
    history: tuple


class Proposal(Message):
    epoch: int
    zxid: int


class AckProposal(Message):
    zxid: int


@frozen
class Server(Node):
    peers: tuple
    leads_epoch: int
    server_role: str = volatile("looking")
    accepted_epoch: int = durable(0)
    current_epoch: int = durable(0)
    transaction_history: tuple = durable(())
    committed_transactions: tuple = durable(())
    follower_epochs: Map = volatile(Map())

    @choice
    def start_discovery(self):
        if self.leads_epoch > self.accepted_epoch:
            step = self.become(server_role="discovering", accepted_epoch=self.leads_epoch)
            return step.send(self.peers, NewEpoch(self.leads_epoch))

    @on(NewEpoch)
    def accept_epoch(self, message, leader):
        if message.epoch > self.accepted_epoch:
            step = self.become(server_role="following", accepted_epoch=message.epoch)
            return step.send(leader, AckEpoch(message.epoch, self.current_epoch, self.transaction_history))

    @on(AckEpoch)
    def establish_epoch(self, message, follower):
        if self.server_role == "discovering":
            return self.become(
                server_role="leading",
                current_epoch=message.epoch,
                follower_epochs=self.follower_epochs.put(follower, message.current_epoch),
            ).send(follower, NewLeader(message.epoch, self.transaction_history))

    @on(NewLeader)
    def adopt_history(self, message):
        if message.epoch == self.accepted_epoch:
            return self.become(current_epoch=message.epoch, transaction_history=message.history)

    @choice
    def propose(self):
        if self.server_role == "leading" and self.current_epoch == 1 and not self.transaction_history:
            return self.become(transaction_history=(1,)).send(self.peers, Proposal(1, 1))

    @on(Proposal)
    def log_proposal(self, message, leader):
        if message.epoch == self.current_epoch == self.accepted_epoch:
            step = self.become(transaction_history=(*self.transaction_history, message.zxid))
            return step.send(leader, AckProposal(message.zxid))

    @on(AckProposal)
    def commit(self, message):
        if self.server_role == "leading":
            return self.become(committed_transactions=(message.zxid,))


@always
def committed_transactions_survive(world):
    """A committed transaction stays in the history of a majority."""
    for server in world:
        for zxid in server.committed_transactions:
            if sum(zxid in other.transaction_history for other in world) < 2:
                return False
    return True


class Zab(Protocol):
    def nodes(self):
        return {"S1": Server(("S2",), 1), "S2": Server((), 0), "S3": Server(("S2",), 2)}

    def promises(self):
        return [committed_transactions_survive]
