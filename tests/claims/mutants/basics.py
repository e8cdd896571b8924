"""Mutants for the claims about leaders and workers, elections and clusters."""

from everyway import REMOVED
from everyway.claims import basics
from everyway.models.cluster import Cluster, DataClient, Split, StatefulLazy
from everyway.models.leader_workers import Assign, BackedLeader, Backup, Leader, TimedLeader, Worker, Write
from everyway.models.split_brain import AnonymousElection, Member, NoRule, Stand, Suicide, Voter


class Lopsided(Split):
    """The last server is missing."""

    def placement(self):
        return super().placement()[:-1]


class Backed(Split):
    """Every part has a copy."""

    def placement(self):
        return super().placement() * 2


class Favouring(Leader):
    """Gives everything to the first worker."""

    def assign(self):
        return [*super().assign()][:1]


class Busy(Leader):
    """Carries tasks out itself."""

    def give(self, task, worker):
        return super().give(task, worker).send("S", Write(task, self.epoch))


class Negligent(Leader):
    """Ignores worker crashes."""

    give_up_on = REMOVED


class Delegating(Worker):
    """Sends its tasks back to the leaders."""

    def carry_out(self, message):
        return self.send(self.leaders, Assign(message.task, message.epoch))


class Idle(Worker):
    """Does nothing."""

    carry_out = REMOVED


class Trusting(TimedLeader):
    """Never suspects a worker."""

    expire = REMOVED


class Ambitious(BackedLeader):
    """Leads as soon as it hears from the leader."""

    def note(self, note, leader):
        return self.taken_over(frozenset())


class Oblivious(Member):
    """Does not notice that the network has changed."""

    def notice(self, message):
        return self.stay()


class Special(Member):
    """Only the first node ignores changes of the network."""

    def notice(self, message):
        return self.stay() if self.id == "N1" else super().notice(message)


class Named(AnonymousElection):
    """One node starts in a different state."""

    def initial(self):
        yield (1, *[0] * (self.nodes - 1))


class Stubborn(Voter):
    """Does not withdraw."""

    def counted(self, yes, no):
        steps = super().counted(yes, no)
        return self.become(yes=yes, no=no) if steps.state.state is Stand.IDLE else steps


class Modest(Voter):
    """Only the first node becomes a candidate."""

    def stand(self):
        return super().stand() if self.id == "N1" else None


class Unheard(basics.Member):
    """Does not note who has stored its write."""

    def count(self, _, member):
        return self.stay()


class Uninterested(DataClient):
    """Does not read."""

    read = REMOVED


MUTANTS = {
    "dist.throughput-scales": [Favouring, StatefulLazy],
    "dist.replication-masks-crashes": [Lopsided, Backed],
    "dist.every-part-needed": [Cluster],
    "lw.roles": [Busy],
    "lw.only-leader-assigns": [Delegating],
    "lw.reassign": [Negligent],
    "lw.reassign-deadline": [Trusting],
    "lw.at-least-once": [Idle],
    "lw.exactly-once": [Idle],
    "lw.leader-spof": [Delegating, Backup],
    "lw.leader-bottleneck": [Favouring],
    "lw.backup-single-active": [Ambitious],
    "decen.symmetric": [Special],
    "decen.anonymous-election": [Named],
    "decen.election-possible": [Stubborn, Suicide],
    "decen.election-terminates": [Modest],
    "split.no-leader": [NoRule],
    "split.lag": [Oblivious],
    "split.one-committer": [Unheard],
    "cluster.any-node-serves": [Split],
    "cluster.stale": [Uninterested],
}
