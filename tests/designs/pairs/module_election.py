"""A standby takes over in a new term when the primary is down. Nobody leads once both are."""

from attrs import frozen

from everyway import Node, Protocol, durable, suspect, volatile
from everyway.invariants import leader_election


@frozen
class Member(Node):
    bug: str
    watched: str
    is_leader: bool = volatile(False)
    term: int = durable(1)

    @suspect
    def take_over(self, node):
        if node == self.watched and not self.is_leader:
            return self.become(is_leader=True, term=1 if self.bug == "same term" else 2)


class Right(Protocol):
    bug = ""

    def nodes(self):
        watched = "B" if self.bug == "watches itself" else "A"
        standby = Member(self.bug, watched, is_leader=self.bug == "both")
        return {"A": Member(self.bug, "B", is_leader=True), "B": standby}


class KeepsTheTerm(Right):
    bug = "same term"


class BothStartAsLeader(Right):
    bug = "both"


class WatchesItself(Right):
    bug = "watches itself"


class NobodyStands(Right):
    def nodes(self):
        return {"A": Member("", "A"), "B": Member("", "B")}


# Promises.

promises = [*leader_election.promises, leader_election.one_leader]

# Verdicts.

FAULTS = {"crashes": 2}
BREAKS = {
    "KeepsTheTerm": "election safety",
    "BothStartAsLeader": "one leader",
    "WatchesItself": "can elect",
    "NobodyStands": "can elect",
}
UNDECIDED = {"prove": "its audit cannot reach every line of the observer"}
