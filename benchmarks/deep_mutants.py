"""Further deep bugs, each one change to a correct model with its default sizes."""

from attrs import evolve
from viewstamped import DoViewChange, Recovery, RecoveryResponse, Replica, Viewstamped

from everyway.language import NodeId, Steps
from everyway.models.paxos import Accepted, Acceptor, Answers, Paxos, Proposal, Proposer, accepted_in
from everyway.models.raft import Raft
from everyway.models.raft_server import Appended, Server


class StaleAckServer(Server):
    """Counts acknowledgements from earlier terms."""

    def note_success(self, answer: Appended, follower: NodeId) -> Steps:
        """Treat the reply as one of the current term."""
        if answer.match > len(self.log):
            return None
        return super().note_success(evolve(answer, term=max(answer.term, self.term)), follower)


class StaleAck(Raft):
    """A leader counts an acknowledgement of an entry that it has replaced since."""

    server_class = StaleAckServer


class SameValueAcceptor(Acceptor):
    """Saves a write to disk if it accepts the same value again."""

    def take(self, proposal: Proposal) -> Steps:
        """Keep the earlier proposal number if the value is the same."""
        if self.accepted is None or self.accepted.value != proposal.value:
            return super().take(proposal)
        # Without this announcement the step would be no acceptance, and Paxos would stay safe.
        return self.become(promised=proposal.number).send(self.learners, Accepted(proposal))


class SameValue(Paxos):
    """An acceptor does not record the higher number when it accepts the same value again."""

    acceptor_class = SameValueAcceptor


class PluralityProposer(Proposer):
    """Adopts the value that most acceptors report."""

    def value(self, answers: Answers) -> str:
        """Use the proposal numbers only to break ties."""
        reported = accepted_in(answers)
        best = max(reported, key=lambda one: (reported.count(one), one.number, one.value), default=self.own)
        return best.value


class Plurality(Paxos):
    """A proposer adopts the most frequent proposal instead of the highest. That needs five acceptors."""

    proposer_class = PluralityProposer


class LongestLogReplica(Replica):
    """Ignores in which view a log was written."""

    def best_log(self, logs: list[DoViewChange]) -> DoViewChange:
        """Choose the longest log."""
        return max(logs, key=lambda one: (len(one.log), one.last_normal, one.log))


class LongestLog(Viewstamped):
    """A new primary takes the longest log instead of that of the latest view."""

    replica_class = LongestLogReplica


class NoNonceReplica(Replica):
    """Cannot tell to which of its recoveries a response belongs."""

    def answer_recovery(self, recovery: Recovery, sender: NodeId) -> Steps:
        """Answer without the nonce."""
        return super().answer_recovery(Recovery(0), sender)

    def count_response(self, response: RecoveryResponse, sender: NodeId) -> Steps:
        """Take any response for a current one."""
        return super().count_response(evolve(response, nonce=self.nonce), sender)


class NoNonce(Viewstamped):
    """A replica recovers from the responses to an earlier recovery."""

    replica_class = NoNonceReplica


MUTANTS = {
    "Raft, stale ack": StaleAck,
    "Paxos, same value": SameValue,
    "Paxos, plurality": Plurality,
    "VR, longest log": LongestLog,
    "VR, no nonce": NoNonce,
}
