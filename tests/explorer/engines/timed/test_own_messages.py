"""A node's message to itself does not extend its TTL, however ``awaiting`` names the node."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.timed_designs import Ping, model_of

from everyway import Node, Outcome, durable, eventually, never, on, timeout


@frozen
class Poller(Node):
    """It sends itself a message every second, until its timer of 3 s has expired."""

    owner: str = "A"
    holders: frozenset[str] = frozenset("A")
    has_expired: bool = durable(False)

    @property
    def itself(self):
        return self.id

    @timeout(after="1s")
    def poll(self):
        if not self.has_expired:
            return self.send(self.id, Ping())

    @on(Ping)
    def note(self):
        return self.stay()


def poller(awaiting):
    @frozen
    class Holder(Poller):
        @timeout(after="3s", awaiting=awaiting)
        def expire(self):
            if not self.has_expired:
                return self.become(has_expired=True)

    return Holder()


@frozen
class PerPeerHolder(Poller):
    @timeout(after="3s", awaiting="holders")
    def expire(self, holder):
        if not self.has_expired:
            return self.become(has_expired=True)


class Silent(Node): ...


def has_expired(world):
    return world["A"].has_expired


@pytest.mark.parametrize(
    "node",
    [
        pytest.param(poller("id"), id="id"),
        pytest.param(poller("owner"), id="field"),
        pytest.param(poller("holders"), id="set"),
        pytest.param(poller("itself"), id="property"),
        pytest.param(poller(lambda node: node.id), id="function"),
        pytest.param(poller(lambda node: ["A"]), id="list"),
        pytest.param(PerPeerHolder(), id="each peer"),
        pytest.param(PerPeerHolder(holders=frozenset("AB")), id="each of two peers"),
    ],
)
def test_a_ttl_expires_on_time_despite_messages_to_itself(node):
    promises = [never(has_expired, name="stays"), eventually(has_expired, within="4s", name="expires")]
    stays, expires = one_search(model_of(A=node, B=Silent()), promises).verdicts
    assert (stays.outcome, stays.times[-1]) == (Outcome.VIOLATED, 3)
    assert (expires.outcome, expires.worst_case.seconds) == (Outcome.HOLDS, 3)


@pytest.mark.parametrize("awaited", [[], ["A", "B"]], ids=["nobody", "itself and another"])
def test_a_message_to_itself_restarts_a_timer_that_is_no_ttl(awaited):
    model = model_of(A=poller(lambda node: awaited), B=Silent())
    assert one_search(model, never(has_expired)).outcome is Outcome.HOLDS
