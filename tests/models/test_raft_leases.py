"""Reads under a lease are fresh if the followers' promises outlast it."""

import pytest

from everyway import System, check
from everyway.models.raft_leases import PromiseIsOver, RaftLeases, Renew
from everyway.models.raft_reads import RaftReads, reads_are_fresh
from everyway.testing import assert_holds, assert_violated


@pytest.mark.slow
def test_the_textbook_keeps_its_promises():
    report = assert_holds(RaftLeases(), crashes=0)
    assert (report.statistics.states, report.notices) == (54_718, ())
    assert report["a read is answered"].length == 7


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "length"), [("no-margin", 16), ("from-the-answer", 19), ("no-promise", 13)]
)
def test_a_variant_returns_a_stale_read(variant, length):
    assert_violated(RaftLeases.variants()[variant](), reads_are_fresh, length=length)


def test_the_end_of_an_earlier_lease_frees_no_promise_for_a_later_one():
    start = System(RaftLeases(terms=3)).start
    leader = start["S2"].become(term=2).state.lead().state
    (time,) = leader.ask_for_lease().sends[0].to
    assert time in start
    follower = start["S3"].become(term=2).state.promise(Renew(2), "S2").state
    assert follower.be_free(PromiseIsOver(), "T") is None
    assert not follower.be_free(PromiseIsOver(), time).state.is_loyal


def test_the_leader_of_the_last_term_takes_no_lease():
    report = check(RaftLeases(terms=1))
    assert report["reads are fresh"].outcome.value == "holds"
    assert report["a read is answered"].outcome.value == "violated"


@pytest.mark.slow
def test_read_index_reads_keep_their_promises():
    assert assert_holds(RaftReads(), crashes=0).notices == ()
