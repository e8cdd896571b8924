"""A standby takes over when it suspects the primary. Without the vote of a witness, a partition makes two primaries."""

from attrs import frozen

from everyway import Message, Node, Protocol, durable, never, on, suspect


class Claim(Message): ...


class Granted(Message): ...


@frozen
class Primary(Node):
    """It commits only together with the witness."""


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


class Right(Protocol):
    needs_quorum = True

    def nodes(self):
        return {"A": Primary(), "B": Standby(self.needs_quorum), "W": Witness()}


class Wrong(Right):
    needs_quorum = False


# Promises.


@never
def two_primaries(world):
    return world.is_up("A") and world["W"].votes_for == "A" and world["B"].phase == "primary"


promises = [two_primaries]

# Verdicts.

FAULTS = {"partitions": 1}
NOT_ASSUMED = ["losses", "suspicions"]
BREAKS = {"Wrong": "two primaries"}
