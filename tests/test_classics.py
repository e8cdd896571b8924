"""The results of ``docs/learn/classics.md``, as assertions."""

import pytest

from everyway import possible, recoverable
from everyway.models import (
    base_store,
    cap_register,
    outbox,
    paxos,
    raft,
    split_brain,
    three_phase_commit,
    two_phase_commit,
)
from everyway.testing import assert_holds, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


def phases(**wanted):
    @possible
    def reached(world):
        return all(world[node].phase.name == phase for node, phase in wanted.items())

    return reached


@recoverable
def a_commit_reaches_somebody(world):
    committed = {node.id for node in world if node.phase.name == "COMMITTED"}
    return committed != {"C"}


def test_leader_and_workers():
    assert_violated("leader-workers", "at least once", crashes="1:leader")
    assert_violated("leader-workers", "exactly once", crashes="1:worker")


def test_split_brain():
    assert_violated(split_brain.Textbook(), "smaller stops", crashes=0)


def test_clusters():
    assert_violated("cluster", "every call is answered", variant="split", crashes="1:server")
    assert_holds("cluster", "every call is answered", variant="hybrid", crashes="1:server")
    assert_violated("cluster", "reads are fresh", variant="textbook", length=6)


def test_cap():
    assert_violated("cap", "available", partitions=1)
    assert_violated(cap_register.AvailablePartitioned(), "linearizable", partitions=1)


def test_base():
    assert_holds(base_store.BaseStore(replicas=2), ["soft state", "eventual"], losses=1)
    assert_violated(base_store.Textbook(replicas=2), "eventual", crashes=0)


def test_two_phase_commit():
    assert_holds("2pc", phases(P1="PREPARED", P2="INITIAL"), crashes=0)
    assert_violated("2pc", "non-blocking", crashes=1, length=2)
    assert_holds("2pc", "agreement", crashes=1)
    assert_violated("2pc", a_commit_reaches_somebody, crashes="1:C", length=5)
    assert_violated(two_phase_commit.Textbook(), "non-blocking", crashes=1, length=2)
    assert_violated(two_phase_commit.Textbook(), "non-blocking", losses="1:commit")
    assert_holds("2pc", "non-blocking", losses="1:commit")
    assert_holds("2pc", "commit validity", crashes=1)


def test_three_phase_commit():
    assert_holds("3pc", ["agreement", "non-blocking"], crashes=1)
    assert_violated("3pc", "agreement", partitions=1)
    assert_violated(three_phase_commit.Textbook(), "agreement", losses="1:abort")
    assert_violated(three_phase_commit.Textbook(), "non-blocking", crashes=1, length=2)
    split = phases(C="ABORTED", P1="COMMITTED", P2="ABORTED")
    assert_holds(three_phase_commit.Textbook(), split, premature=1)


def test_acid():
    assert_violated("acid", "no fractured read", variant="textbook", length=11)
    assert_holds("acid", ["agreement", "no fractured read"], crashes=0)


def test_local_message_table():
    assert_holds(outbox.Textbook(orders=1), "eventual", losses=1)
    assert_violated(outbox.Textbook(orders=1), "exactly once", losses=1)


def test_paxos():
    assert_violated(paxos.Textbook(learners=0), "a value is chosen", crashes=0)
    assert_violated(paxos.IgnoreHighest(learners=0), "agreement", crashes=0)
    assert_holds(paxos.Paxos(learners=0), ["agreement", paxos.a_chosen_value_is_adopted], crashes=0)
    assert_violated("duel", "something is accepted", crashes=0)


def test_raft():
    assert_violated(raft.Textbook(), "election safety", length=6)
    assert_holds(raft.Raft(entries=0), [raft.a_vote_is_split, raft.can_elect], crashes=0)
    assert_violated(raft.Raft(terms=1), raft.all_equal_at_commit, length=6)
    assert_violated(raft.NoUpToDateCheck(), "leader completeness", length=9)
