"""Two-phase commit with a reliable coordinator, which aborts if a site crashes before it votes."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, timeout, volatile
from everyway.invariants import atomic_commit
from everyway.invariants.atomic_commit import Decision, Vote

SITES = ("A", "B")


class Voted(Message):
    vote: Vote


class Decided(Message):
    decision: Decision


@frozen
class Coordinator(Node):
    can_crash = False
    bug: str
    ready: frozenset = durable(frozenset())
    decision: Decision | None = durable(None)

    @on(Voted)
    def count(self, message, sender):
        if self.decision is not None:
            return None
        if message.vote is Vote.NO and self.bug != "deaf":
            return self.decide(Decision.ABORT)
        if self.ready | {sender} != frozenset(SITES):
            return self.become(ready=self.ready | {sender})
        return self.decide(Decision.ABORT if self.bug == "timid" else Decision.COMMIT)

    @timeout
    def give_up(self):
        if self.decision is None and self.bug != "patient":
            return self.decide(Decision.ABORT)
        if self.decision is Decision.COMMIT and self.bug == "fickle":
            return self.become(decision=Decision.ABORT)

    def decide(self, decision):
        return self.become(decision=decision).send(SITES, Decided(decision))


@frozen
class Site(Node):
    bug: str
    vote: Vote | None = durable(None)
    decision: Decision | None = durable(None)

    @choice
    def cast(self):
        if self.vote is None and self.decision is None:
            return [self.become(vote=vote).send("C", Voted(vote)) for vote in (Vote.YES, Vote.NO)]

    @on(Decided)
    def learn(self, message):
        is_obstinate = self.bug == "obstinate" and self.vote is Vote.YES
        return self.become(decision=Decision.COMMIT if is_obstinate else message.decision)


@frozen
class ForgetfulSite(Site):
    vote: Vote | None = volatile(None)
    decision: Decision | None = volatile(None)


class Right(Protocol):
    bug, site = "", Site

    def nodes(self):
        return {"C": Coordinator(self.bug), "A": self.site(self.bug), "B": self.site(self.bug)}


class FollowsOwnVote(Right):
    bug = "obstinate"


class CountsNoAsYes(Right):
    bug = "deaf"


class AbortsAfterCommit(Right):
    bug = "fickle"


class WaitsForDeadSite(Right):
    bug, site = "patient", ForgetfulSite


class NeverCommits(Right):
    bug = "timid"


# Promises.

promises = [*atomic_commit.promises]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {
    "FollowsOwnVote": "agreement",
    "CountsNoAsYes": "commit validity",
    "AbortsAfterCommit": "decision stability",
    "WaitsForDeadSite": "non-blocking",
    "NeverCommits": "commit is possible",
}
UNDECIDED = {"as_test": "a goal that is never reached has no counterexample"}
