"""A participant asks for the decision until it has one. Wrong: it no longer asks after a restart."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, timeout, volatile
from everyway.invariants import atomic_commit
from everyway.invariants.atomic_commit import Decision, Vote


class Ballot(Message): ...


class Result(Message): ...


@frozen
class Coordinator(Node):
    decision: Decision | None = durable(None)

    @on(Ballot)
    def decide(self, ballot, sender):
        return self.become(decision=Decision.COMMIT).send(sender, Result())


@frozen
class Participant(Node):
    vote: Vote | None = durable(None)
    decision: Decision | None = durable(None)
    is_asking: bool = durable(False)

    @choice
    def cast(self):
        if self.vote is None:
            return self.become(vote=Vote.YES, is_asking=True).send("C", Ballot())

    @timeout
    def ask_again(self):
        if self.is_asking and self.decision is None:
            return self.send("C", Ballot())

    @on(Result)
    def learn(self):
        return self.become(decision=Decision.COMMIT)


@frozen
class ForgetfulParticipant(Participant):
    is_asking: bool = volatile(False)


class Right(Protocol):
    participant = Participant

    def nodes(self):
        return {"C": Coordinator(), "P": self.participant()}


class Wrong(Right):
    participant = ForgetfulParticipant


# The participant never votes no.
promises = [one for one in atomic_commit.promises if one is not atomic_commit.commit_validity]
