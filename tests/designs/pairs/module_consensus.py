"""Consensus through a referee, who answers each bid with the first one."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, volatile
from everyway.invariants import consensus


class Bid(Message):
    value: int


class Chosen(Message):
    value: int


@frozen
class Referee(Node):
    can_crash = False
    bug: str
    chosen: int = durable(0)

    @on(Bid)
    def choose(self, message, sender):
        if self.chosen and self.bug == "silent":
            return None
        chosen = message.value if not self.chosen or self.bug == "latest" else self.chosen
        answer = self.chosen if self.bug == "stale" else chosen
        return self.become(chosen=chosen).send(sender, Chosen(answer))


@frozen
class Bidder(Node):
    bug: str
    proposed_value: int
    has_bid: bool = volatile(False)
    decided_value: int | None = volatile(None)

    @choice
    def bid(self):
        if not self.has_bid:
            guess = self.proposed_value if self.bug == "hasty" else None
            return self.become(has_bid=True, decided_value=guess).send("referee", Bid(self.proposed_value))

    @on(Chosen)
    def decide(self, message):
        return self.become(decided_value=message.value)


class Right(Protocol):
    bug = ""

    def nodes(self):
        return {"referee": Referee(self.bug), "A": Bidder(self.bug, 1), "B": Bidder(self.bug, 2)}


class LatestBidWins(Right):
    bug = "latest"


class AnswersBeforeStoring(Right):
    bug = "stale"


class DecidesBeforeAsking(Right):
    bug = "hasty"


class IgnoresTheLoser(Right):
    bug = "silent"


# Promises.

promises = [*consensus.promises]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {
    "LatestBidWins": "agreement",
    "AnswersBeforeStoring": "validity",
    "DecidesBeforeAsking": "integrity",
    "IgnoresTheLoser": "termination",
}
UNDECIDED = {"prove": "it does not read how the promises format values"}
