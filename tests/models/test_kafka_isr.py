"""Kafka's in-sync replicas keep acknowledged records, and the variants lose them."""

import pytest
from testkit.random_cases import CAMPAIGN

from everyway.language import System, at_most
from everyway.models import kafka_isr
from everyway.models.kafka_isr import KafkaIsr
from everyway.testing import assert_holds, assert_violated

LOST = kafka_isr.no_acknowledged_record_is_lost
TWICE = {"crashes": at_most(2, "broker"), "restarts": 1}


def test_without_faults_everything_is_acknowledged():
    assert_holds(KafkaIsr(brokers=3), crashes=0)


@pytest.mark.slow
@pytest.mark.parametrize(("records", "crashes"), [(1, 2), pytest.param(2, 1, marks=CAMPAIGN)])
def test_nothing_that_was_acknowledged_is_lost_and_logs_agree(records, crashes):
    assert_holds(
        KafkaIsr(records=records),
        [LOST, kafka_isr.logs_agree],
        crashes=at_most(crashes, "broker"),
        restarts=1,
    )


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "length", "faults"),
    [
        ("high-watermark-truncation", 12, TWICE),
        ("unclean-election", 9, TWICE),
        ("leader-acknowledges", 4, {"crashes": at_most(1, "broker")}),
        ("pending-not-counted", 13, TWICE),
        pytest.param("old-epoch-after-restart", 15, TWICE | {"restarts": 2}, marks=CAMPAIGN),
    ],
)
def test_a_variant_loses_an_acknowledged_record(variant, length, faults):
    assert_violated(KafkaIsr.variants()[variant](records=1), LOST, length=length, **faults)


@pytest.mark.parametrize("variant", ["high-watermark-truncation", "unclean-election", "pending-not-counted"])
def test_one_crash_without_a_restart_does_not_expose_these_variants(variant):
    assert_holds(KafkaIsr.variants()[variant](), LOST, crashes=at_most(1, "broker"))


@pytest.mark.parametrize("faults", [{"duplicates": 2}, {"duplicates": 1, "suspicions": 1}], ids=str)
def test_repeated_messages_do_no_harm(faults):
    assert_holds(KafkaIsr(), [LOST, kafka_isr.logs_agree], **faults)


@pytest.mark.parametrize("faults", [{"losses": 1, "crashes": 1}, {"partitions": 1, "heals": 0}], ids=str)
def test_the_default_promises_need_no_reliable_network(faults):
    assert_holds(KafkaIsr(records=1), **faults)


@pytest.mark.parametrize(("epoch", "leader"), [(2, None), (3, "B1"), (4, "B1")])
def test_a_restarted_broker_ignores_an_epoch_older_than_that_on_its_disk(epoch, leader):
    restarted = System(KafkaIsr()).start["B2"].become(epoch=3, leader=None).state
    step = restarted.obey(kafka_isr.LeaderAndIsr(epoch, "B1", frozenset({"B1"})))
    assert (step.state if step else restarted).leader == leader


def test_records_are_appended_only_at_their_offset():
    follower = System(KafkaIsr()).start["B2"].become(log=(1,), is_fetching=True).state
    assert follower.take(kafka_isr.Records(1, (1,), watermark=0, offset=0)) is None
    assert follower.take(kafka_isr.Records(1, (1,), watermark=0, offset=1)).state.log == (1, 1)
