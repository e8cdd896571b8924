import pytest
from message_table import (
    DeletesFirst,
    DualWrite,
    MessageTable,
    NoInbox,
    placed_means_shipped,
    shipped_at_most_once,
)

from everyway.testing import assert_holds, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore:.*the equal (requests|messages)")


@pytest.mark.parametrize("faults", [{"crashes": 1, "restarts": 1}, {"losses": 1}])
def test_each_order_is_shipped_once(faults):
    assert_holds(MessageTable(), **faults)


@pytest.mark.slow
@pytest.mark.campaign
def test_the_design_survives_each_kind_of_fault():
    assert_holds(MessageTable())


@pytest.mark.parametrize("design", [DualWrite, DeletesFirst])
def test_a_crash_loses_a_message_that_is_not_in_the_table(design):
    assert_violated(design(), placed_means_shipped, crashes=1, restarts=1)


def test_a_consumer_without_an_inbox_ships_twice_even_without_a_fault():
    assert_violated(NoInbox(), shipped_at_most_once, crashes=0)
