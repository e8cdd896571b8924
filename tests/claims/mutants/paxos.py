"""Mutants for the claims about Paxos."""

from everyway import REMOVED
from everyway.models import duel
from everyway.models.paxos import (
    Accept,
    AcceptOnce,
    HalfQuorum,
    IgnoreHighest,
    Learner,
    NotesAtLeast,
    Paxos,
    Phase,
    Prepare,
    Proposer,
    SharedNumber,
    Textbook,
)


class Inventive(Proposer):
    """Proposes a value that belongs to no proposer."""

    def value(self, answers):
        return "v0"


class Sparing(Proposer):
    """Asks no more acceptors than it needs."""

    def prepare(self):
        if not self.is_used:
            asked = sorted(self.acceptors)[: self.quorum]
            return self.become(is_used=True, phase=Phase.PREPARING).send(asked, Prepare(self.own))


class Unanimous(Paxos):
    """Every acceptor is needed."""

    @property
    def quorum(self):
        return self.acceptors


class Unilateral(Paxos):
    """One acceptor is enough."""

    @property
    def quorum(self):
        return 1


class Voting(Learner):
    """Sends accept requests."""

    def learn(self, message, acceptor):
        return self.send(acceptor, Accept(message.proposal))


class Credulous(Learner):
    """Learns a value from a single acceptance."""

    @property
    def learned(self):
        return frozenset(proposal.value for proposal, _ in self.votes)


class Deaf(Learner):
    """Ignores acceptances."""

    learn = REMOVED


class Faithful(duel.Acceptor):
    """Promises only to the first proposer."""

    def promise(self, _, proposer):
        if self.promised in (None, proposer):
            return self.become(promised=proposer).send(proposer, duel.Promise())


class Unmoved(duel.Acceptor):
    """Accepts nothing."""

    def accept(self, _, proposer):
        return self.send(proposer, duel.Refused())


MUTANTS = {
    "paxos.agreement": [IgnoreHighest, Textbook],
    "paxos.validity": [Inventive],
    "paxos.stable": [IgnoreHighest],
    "paxos.learner-passive": [Voting],
    "paxos.unique-numbers": [SharedNumber],
    "paxos.prepare-to-all": [Sparing, Unanimous],
    "paxos.accept-after-majority": [HalfQuorum],
    "paxos.notes-strict-chooses-nothing": [NotesAtLeast],
    "paxos.learn-by-proposal": [IgnoreHighest],
    "paxos.learned-is-chosen": [Credulous, Deaf],
    "paxos.acceptor-accepts-once": [AcceptOnce, Unilateral],
    "paxos.termination": [Faithful],
    "paxos.termination-single-proposer": [Unmoved, Textbook],
    "paxos.can-finish": [Textbook],
    "paxos.tolerates-minority": [Textbook],
}
