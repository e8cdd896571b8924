"""The prover replaces a promise with its sufficient condition only where that implies the promise."""

from functools import wraps

import pytest

from everyway import always, never
from everyway.invariants.machinery.sufficient_condition import strengthened
from everyway.models import outbox
from everyway.testing import assert_proved


def test_only_the_invariant_itself_is_strengthened():
    predicate = outbox.no_loss.predicate

    @wraps(predicate)
    def stricter(world):
        return predicate(world) is True and not world.in_flight()

    assert strengthened(outbox.no_loss).predicate is outbox.all_orders_are_stored
    for other in (always(stricter), never(predicate)):
        assert strengthened(other) is other


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.parametrize("kind", [outbox.Outbox, outbox.NotedSeparately])
def test_the_outbox_is_proved_also_with_an_added_durable_field(kind):
    assert_proved(kind(), "no loss", "row iff message")
