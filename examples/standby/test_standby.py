from standby import Failover, WithQuorum, two_primaries

from everyway.testing import assert_holds, assert_violated


def test_a_crash_alone_makes_no_second_primary():
    assert_holds(Failover(), two_primaries, crashes=1)


def test_a_partition_makes_two_primaries_without_a_quorum():
    assert_violated(Failover(), two_primaries, partitions=1, length=2)
    assert_holds(WithQuorum(), partitions=1)
