"""Five published bugs, each in a model with its default sizes and without parameters that narrow the search."""

from attrs import frozen
from viewstamped import Diskless
from zab import EarlyAcknowledgement

from everyway.language import NodeId, Steps, on, parameter
from everyway.models.paxos import Acceptor, Paxos, Prepare, Promise, Proposal
from everyway.models.raft import CountingServer, Raft
from everyway.models.raft_membership import MemberServer, RaftMembership


class Figure8(Raft):
    """A leader commits entries of earlier terms by counting replicas (figure 8 of the Raft paper)."""

    server_class = CountingServer


class HastyMember(MemberServer):
    """Changes the members before it has committed an entry of its own term."""

    @property
    def has_committed_in_term(self) -> bool:
        """Always, as far as the first version of the algorithm is concerned."""
        return True


@frozen
class SingleServerChange(RaftMembership):
    """Single-server membership changes as first published (Ongaro, raft-dev list, 2015)."""

    server_class = HastyMember
    bystanders: int = parameter(0, at_least=0, no_more_than=0, more="narrows")
    turns: bool = parameter(False, more="narrows")


class OneBallotAcceptor(Acceptor):
    """Reports its value as if it had accepted it under the last number that it promised."""

    @on(Prepare)
    def promise(self, prepare: Prepare, proposer: NodeId) -> Steps:
        """Phase 1 (b)."""
        number = prepare.proposal.number
        if number > self.promised:
            reported = self.accepted and Proposal(self.promised, self.accepted.value)
            return self.become(promised=number).send(proposer, Promise(number, reported))


class OneBallot(Paxos):
    """Paxos with one variable for the promised and the accepted ballot."""

    acceptor_class = OneBallotAcceptor


BUGS = {
    "Raft, figure 8": Figure8,
    "Raft, membership": SingleServerChange,
    "Paxos, one ballot": OneBallot,
    "VR, recovery": Diskless,
    "Zab, early ack": EarlyAcknowledgement,
}
