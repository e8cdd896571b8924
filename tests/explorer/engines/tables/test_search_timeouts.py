"""Both engines agree on timeouts, several initial states, observers and restricted budgets."""

import pytest
from attrs import frozen
from testkit.agreement import assert_agree
from testkit.markets import PROMISES, Bill, Desk, Shop, Starting, market

from everyway import (
    Faults,
    Kind,
    Node,
    NodeId,
    Observer,
    Protocol,
    System,
    possible,
    timeout,
    volatile,
)


@frozen
class Waiting(Shop):
    """Stops waiting for a node that is silent for too long."""

    awaited: tuple[NodeId, ...] = ()
    gave_up: bool = volatile(False)

    @timeout(awaiting="awaited")
    def give_up(self):
        if not self.gave_up and not self.orders:
            return self.become(gave_up=True).send("A", Bill())

    @timeout
    def grumble(self):
        if self.gave_up and self.mood != 5:
            return self.become(mood=5)


@frozen
class WaitingMarket(Protocol):
    """Shops that wait for each other, and for the desk."""

    desk: Node = Desk()
    awaited: tuple[tuple[NodeId, ...], ...] = ((), ())

    def nodes(self):
        for_b, for_c = self.awaited
        return {"A": self.desk, "B": Waiting(awaited=for_b), "C": Waiting(awaited=for_c)}


def waiting(awaited, timeouts="late", **faults):
    return lambda: System(WaitingMarket(Desk(), awaited), Faults(**faults), timeouts=timeouts)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("awaited", [((), ()), (("A",), ("B",)), (("C",), ("B",)), (("B",), ("A", "B"))])
def test_late_timeouts_that_await_other_nodes(awaited):
    reference = assert_agree(waiting(awaited, losses=1, partitions=1, heals=0), PROMISES)
    assert reference.statistics.taken(Kind.TIMEOUT) > 0


@frozen
class Sleeper(Node):
    """Wakes up on a timeout, unless the timeout changes nothing."""

    awaited: tuple[NodeId, ...] = ()
    turns_over: bool = False
    is_awake: bool = volatile(False)

    @timeout(awaiting="awaited")
    def wake_up(self):
        if not self.is_awake:
            return self.stay() if self.turns_over else self.become(is_awake=True)


@frozen
class Dormitory(Protocol):
    def nodes(self):
        return {"A": Sleeper(turns_over=True), "B": Sleeper(("A",)), "C": Sleeper()}


def test_a_late_timeout_does_not_wait_for_one_that_changes_nothing():
    before_c = possible(lambda world: world["B"].is_awake and not world["C"].is_awake, name="B first")
    assert assert_agree(lambda: System(Dormitory()), [before_c]).verdicts()[0].length == 1


def test_timeouts_interrupted_by_a_crash():
    reference = assert_agree(waiting((("A",), ("B",)), crashes=2), PROMISES)
    assert any(deed.crashed and deed.kind is Kind.TIMEOUT for deed in reference.statistics.action_counts)


@pytest.mark.slow
def test_early_timeouts_fire_at_any_moment():
    assert assert_agree(waiting(((), ()), "early", losses=1), PROMISES).statistics.taken(Kind.TIMEOUT) > 0


def test_timeouts_may_be_switched_off():
    assert not assert_agree(waiting(((), ()), "never", losses=1), PROMISES).statistics.taken(Kind.TIMEOUT)


def test_several_initial_states():
    reference = assert_agree(market(kind=Starting), PROMISES)
    assert reference.statistics.starts == 3


def test_a_crash_returns_to_one_of_several_initial_states():
    begins = possible(lambda world: world.start == 3 and not world.is_up("B"), name="falls at the last")
    reference = assert_agree(market(kind=Starting, crashes=1, restarts=1), [*PROMISES, begins])
    assert reference.statistics.starts == 4
    assert {world["B"].mood for world in reference.states if not world.is_up("B")} == {0, 1, 2}


@frozen
class Diary(Observer):
    lines: tuple[str, ...] = ()

    def observe(self, event):
        return Diary((*self.lines, f"{event.kind.value} {event.node} {event.message} {event.action.crashed}"))
