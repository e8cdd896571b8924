"""``reduce=True`` removes dead messages where that is exact, and says why not elsewhere."""

import pytest

from everyway import Outcome, UsageError, check, possible
from everyway.models.paxos import Paxos
from everyway.models.raft import Raft, VoteTwice
from everyway.models.two_phase_commit import TwoPhaseCommit


def test_raft_holds_with_fewer_states():
    report = check(Raft(), reduce=True)
    assert (report.outcome, report.statistics.states, report.statistics.is_reduced) == (
        Outcome.HOLDS,
        6_111,
        True,
    )


def test_a_counterexample_is_a_shortest_real_run_and_can_be_drawn(tmp_path):
    reduced, plain = (check(VoteTwice(), "election safety", reduce=reduce) for reduce in (True, False))
    assert len(reduced.trace(reduced["election safety"]).steps) == plain["election safety"].length
    assert "<html" in reduced.draw(tmp_path / "run.html").read_text(encoding="utf-8")


def test_a_promise_that_reads_all_messages_switches_it_off():
    busy = possible(lambda world: len(world.in_flight()) > 6, name="busy")
    reduced, plain = (
        check(Paxos(acceptors=2, learners=0), busy, reduce=reduce, symmetry=False) for reduce in (True, False)
    )
    assert reduced.statistics.states == plain.statistics.states
    assert reduced.statistics.reduction_obstacle == "a property reads the messages in flight"


def test_an_ordered_network_is_not_reduced():
    statistics = check(TwoPhaseCommit(), network="fifo", reduce=True).statistics
    assert statistics.reduction_obstacle == "on an ordered network an ignored message delays those behind it"


def test_reduction_is_refused_with_checkpoints(tmp_path):
    with pytest.raises(UsageError, match="reduce can neither use checkpoints"):
        check(Raft(), reduce=True, checkpoints=tmp_path)
