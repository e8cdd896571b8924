"""The automatic search of a protocol whose only promises are ``possible`` goals."""

import pytest
from attrs import frozen

from everyway import Faults, Message, Node, Outcome, Protocol, assume, choice, climb, durable, on, possible
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.recording import add_result
from everyway.explorer.automatic.frontier.results.merging import frontier_of
from everyway.language import ModelError
from everyway.testing import assert_survives


class Charge(Message): ...


@frozen
class Client(Node):
    sent: bool = durable(False)

    @choice
    def pay(self):
        if not self.sent:
            return self.become(sent=True).send("bank", Charge())


@frozen
class Bank(Node):
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        if self.charges == 2:
            raise AssertionError("charged three times")
        return self.become(charges=self.charges + 1)


@possible
def paid(world):
    return world["bank"].charges > 0


@possible
def bank_is_down(world):
    return not world.is_up("bank")


@frozen
class Payment(Protocol):
    def nodes(self):
        return {"client": Client(), "bank": Bank()}


class AtMostTwice(Payment):
    assumes = (assume(duplicates=1),)


@pytest.mark.parametrize("goals", [[paid], None])
def test_an_assert_in_a_handler_meets_faults(goals):
    with pytest.raises(ModelError, match="charged three times"):
        climb(Payment(), goals, max_work=3, workers=1)


@pytest.mark.parametrize("protocol", [Payment, AtMostTwice])
def test_it_meets_the_faults_of_an_assertion(protocol):
    assert_survives(protocol(), paid, duplicates=1)
    with pytest.raises(ModelError, match="charged three times"):
        assert_survives(protocol(), paid, duplicates=2)


def test_an_assert_may_rely_on_the_assumptions():
    found = climb(AtMostTwice(), [paid], max_work=3, workers=1)
    assert found.outcome is Outcome.HOLDS
    assert [standing.property for standing in found.standings] == [paid]


def test_a_goal_is_reported_with_the_faults_of_its_run():
    search = Climb(Payment(), CheckTemplate((paid, bank_is_down), ()))
    config = tuple(int(axis.name in ("duplicates", "crashes")) for axis in search.evidence.axes)
    add_result(
        search.evidence, config, CachedChecker(search.evidence.check).run(Faults(duplicates=1, crashes=1))
    )
    found = frontier_of(search)
    assert found["paid"].needs is None
    assert found["bank is down"].needs.faults == {"crashes": 1}
