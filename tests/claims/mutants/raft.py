"""Mutants for the claims about Raft."""

import attrs

from everyway import REMOVED
from everyway.models.raft import ClingingServer, InsistingServer
from everyway.models.raft_membership import MemberServer
from everyway.models.raft_reads import ReadingServer
from everyway.models.raft_server import Server
from everyway.models.split_vote import Round


class Content(Server):
    """Never stands for election."""

    stand_for_election = REMOVED


class Loyal(Server):
    """Becomes a candidate only in the first term."""

    def stand_for_election(self):
        return None if self.term else super().stand_for_election()


class SelfSufficient(Server):
    """Treats its own vote as a majority."""

    def is_majority(self, servers):
        return True


class Choosy(Server):
    """Leaves one of the others out."""

    @property
    def others(self):
        return super().others - {max(self.peers)}


class Deaf(Server):
    """Does not notice a heartbeat that changes nothing."""

    def append(self, append, leader):
        step = super().append(append, leader)
        return step if step != self.stay() else None


class Idle(Server):
    """Takes no commands."""

    take_command = REMOVED


class Careless(Server):
    """Replicates a command without appending it to its own log."""

    def take(self, entry):
        return attrs.evolve(super().take(entry), state=self)


class Patient(Server):
    """Commits what all have stored."""

    def is_stored(self, servers):
        return servers == self.members


class Silent(ReadingServer):
    """Answers no reads."""

    read = REMOVED


class Settled(MemberServer):
    """Changes no members."""

    remove_member = REMOVED


class Decisive(Round):
    """Always has a single candidate."""

    def draw(self):
        if not self.votes:
            return self.become(votes=(1,))


MUTANTS = {
    "raft.scope": [Idle],
    "raft.role-transitions": [SelfSufficient],
    "raft.heartbeat-keeps-leader": [Loyal, Deaf],
    "raft.timeout-starts-election": [Content],
    "raft.request-all": [Choosy],
    "raft.election-safety": [Content],
    "raft.one-leader-at-a-time": [Loyal],
    "raft.split-vote-retry": [Content],
    "raft.split-vote-lasso": [Decisive],
    "raft.split-repeat-probability": [Decisive],
    "raft.leader-append-only": [Idle, Careless, ClingingServer],
    "raft.log-matching": [InsistingServer, ClingingServer],
    "raft.all-equal-at-commit": [Patient, Idle],
    "raft.eventual-equality": [InsistingServer],
    "raft.stale-read": [Silent],
    "raft.membership": [Settled],
}
