"""Chain replication tolerates fail-stop crashes, which expose the bugs of its variants."""

import pytest

from everyway import Kind, at_most, check, possible
from everyway.models.chain_replication import (
    ChainReplication,
    Phase,
    Reader,
    Writer,
    available,
    linearizable,
    update_propagation,
)
from everyway.testing import assert_holds, assert_violated

VARIANTS = ChainReplication.variants()


def crashes(count):
    return at_most(count, "server")


@pytest.mark.parametrize(("servers", "states"), [(1, 558), (2, 1_702), (3, 3_432)])
def test_the_textbook_keeps_its_promises(servers, states):
    report = assert_holds(ChainReplication(servers=servers, writers=2), crashes=0)
    assert report.statistics.states == states


@pytest.mark.slow
def test_all_servers_but_one_may_crash():
    assert_holds(ChainReplication(servers=2), crashes=crashes(1))
    assert_holds(ChainReplication(reads=1), crashes=crashes(2), copies=1)


def test_a_restarted_client_retries():
    assert_holds(
        ChainReplication(servers=2), [linearizable, available], crashes=at_most(1, "Client"), restarts=1
    )


def test_losing_all_servers_costs_availability_but_not_safety():
    model = ChainReplication(servers=2, reads=1)
    assert_violated(model, available, crashes=crashes(2))
    assert_holds(model, [linearizable, update_propagation], crashes=crashes(2))


@pytest.mark.slow
@pytest.mark.parametrize("servers", [2, 3])
def test_removing_a_live_server_violates_safety(servers):
    model = ChainReplication(servers=servers, reads=1)
    assert_violated(model, linearizable, length=6 + servers, suspicions=1)
    assert_violated(model, update_propagation, length=5, suspicions=1)


@pytest.mark.slow
def test_a_crashed_master_cannot_repair_the_chain():
    model = ChainReplication(servers=2, reads=1)
    assert_holds(model, crashes=at_most(1, "M"))
    both = at_most(2, "M", "server")
    assert_violated(model, available, crashes=both)
    assert_holds(model, linearizable, crashes=both)


@pytest.mark.slow
@pytest.mark.parametrize("servers", [1, 2, 3, 4])
def test_a_write_takes_n_plus_one_messages_and_a_read_two(servers):
    model = ChainReplication(servers=servers)

    def deliveries(client):
        @possible
        def done(world):
            """A client of this kind is answered."""
            return any(node.phase is Phase.DONE for node in world.nodes(client))

        (verdict,) = check(model, [done]).verdicts
        return sum(visit.action.kind is Kind.DELIVERY for visit in verdict.path[1:])

    assert deliveries(Writer) == servers + 1
    assert deliveries(Reader) == 2


def test_reads_at_the_head_see_updates_that_its_crash_loses():
    model = VARIANTS["read-at-head"]
    assert_holds(model(), crashes=0)
    assert_violated(model(servers=2), linearizable, length=12, crashes=crashes(1))
    # One read is not enough: a second one must see an older value.
    assert_holds(model(servers=2, reads=1), crashes=crashes(1))


@pytest.mark.slow
def test_updates_lost_in_the_middle_must_be_resent():
    model = VARIANTS["no-resend"]
    assert_holds(model(), crashes=0)
    assert_violated(model(reads=1), available, length=8, crashes=crashes(1))
    assert_violated(model(writers=2, reads=0), update_propagation, length=9, crashes=crashes(1))
    assert_holds(model(servers=2, reads=1), crashes=crashes(1))


def test_acknowledging_at_the_head_is_wrong_without_any_fault():
    assert_violated(VARIANTS["answer-at-head"](), linearizable, length=6)
    assert_holds(VARIANTS["answer-at-head"](servers=1), crashes=0)
