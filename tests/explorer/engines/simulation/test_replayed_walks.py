"""The replay of a walk skips a long look-ahead for late timeouts, unless that adds a step."""

from attrs import frozen

from everyway import Node, Protocol, choice, durable, possible, timeout
from everyway.explorer.engines.simulation import table_walks
from everyway.explorer.engines.simulation.engine import walk
from everyway.language import System


@frozen
class Poller(Node):
    count: int = durable(0)
    flag: bool = durable(False)
    has_expired: bool = durable(False)

    @choice
    def poll(self):
        return self.become(count=min(self.count + 1, 5), flag=not self.flag)

    @timeout
    def expire(self):
        return self.become(has_expired=True)


class Polling(Protocol):
    def nodes(self):
        return {"P": Poller()}


def walks_to(is_goal, engine="auto"):
    goal = possible(lambda world: is_goal(world["P"]), name="goal")
    return walk(System(Polling()), [goal], engine=engine, walks=8, steps=20, fault_rate=0)


def test_a_walk_that_meets_no_livelock_needs_no_lookahead():
    walks = walks_to(lambda poller: poller.count == 3)
    with walks.system.bottom_components.limited_to(0):
        [verdict] = walks.verdicts()
    assert verdict.length == 3


def test_a_timeout_in_a_large_livelock_is_still_replayed(monkeypatch):
    monkeypatch.setattr(table_walks, "REPLAY_LOOKAHEAD_STATES", 0)
    [found] = walks_to(lambda poller: poller.has_expired).verdicts()
    [expected] = walks_to(lambda poller: poller.has_expired, "reference").verdicts()
    assert found.path == expected.path
    assert found.path[-1].action.handler == "expire"
