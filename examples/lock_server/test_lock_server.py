"""The lock server's properties as unit tests, as a team would keep them beside its code."""

import pytest
from lock_server import DurableLockService, LockService, there_is_a_queue

from everyway import at_most
from everyway.testing import assert_holds, assert_violated

# Without faults no answer is late, so no timeout fires.
pytestmark = pytest.mark.filterwarnings("ignore:.*no timeout ever fired")


def test_mutual_exclusion_holds_without_faults() -> None:
    report = assert_holds(LockService(clients=3), crashes=0, deadlock=False)
    assert report.is_complete


def test_a_restarted_server_grants_the_lock_twice() -> None:
    assert_violated(LockService(), "mutual exclusion", crashes=at_most(1, "server"), restarts=1, length=8)


def test_a_holder_on_disk_survives_the_restart() -> None:
    # Clients repeat their requests, so the check needs a bound on the copies in flight.
    assert_holds(DurableLockService(), "mutual exclusion", crashes=at_most(1, "server"), restarts=1, copies=2)


def test_a_queue_forms() -> None:
    report = assert_holds(LockService(), there_is_a_queue, crashes=0)
    assert report["there is a queue"].length == 4
