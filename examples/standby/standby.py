"""A standby takes over when it suspects the primary. Without the vote of a witness, a partition makes two primaries.

everyway check examples/standby/standby.py --partitions 1
everyway check examples/standby/standby.py --partitions 1 --variant quorum
"""

from attrs import frozen

from everyway import Message, Node, Protocol, durable, never, on, possible, suspect


class Claim(Message): ...


class Granted(Message): ...


@frozen
class Primary(Node):
    """Commits a write together with the witness, so it can commit only while it has the witness's vote."""


@frozen
class Witness(Node):
    votes_for: str = durable("A")

    @on(Claim)
    def vote(self, claim, sender):
        return self.become(votes_for=sender).send(sender, Granted())


@frozen
class Standby(Node):
    needs_quorum: bool
    phase: str = durable("standby")

    @suspect
    def take_over(self, node):
        if node == "A" and self.phase == "standby":
            return self.become(phase="candidate" if self.needs_quorum else "primary").send("W", Claim())

    @on(Granted)
    def lead(self):
        return self.become(phase="primary")


@never
def two_primaries(world):
    """Only one node commits writes at a time."""
    a_commits = world.is_up("A") and world["W"].votes_for == "A"
    return a_commits and world["B"].phase == "primary" and "A and B both commit writes"


@possible
def a_failover(world):
    """The standby can take over."""
    return world["B"].phase == "primary"


class Failover(Protocol):
    """The standby B takes over as soon as it suspects the primary A."""

    needs_quorum = False

    def nodes(self):
        return {"A": Primary(), "W": Witness(), "B": Standby(self.needs_quorum)}

    def promises(self):
        return [two_primaries, a_failover]


class WithQuorum(Failover):
    """The standby waits for the vote of the witness."""

    variant = "quorum"
    needs_quorum = True
