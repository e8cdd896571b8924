"""``compare`` names the step in which two variants diverge, also if the run begins in a later initial state."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, compare, durable, on


class Vote(Message):
    is_yes: bool


@frozen
class Voter(Node):
    is_willing: bool
    has_voted: bool = durable(False)

    @choice
    def vote(self):
        if not self.has_voted:
            return self.become(has_voted=True).send("C", Vote(is_yes=self.is_willing))


@frozen
class Coordinator(Node):
    decision: str = durable("none")

    @on(Vote)
    def decide(self, vote):
        return self.become(decision="commit" if vote.is_yes else "abort")


@frozen
class HastyCoordinator(Coordinator):
    @on(Vote)
    def decide(self, vote):
        return self.become(decision="commit")


@always
def validity(world):
    return world["V"].is_willing or world["C"].decision != "commit"


class Commit(Protocol):
    def coordinator(self):
        return Coordinator()

    def nodes(self):
        return [{"V": Voter(is_willing), "C": self.coordinator()} for is_willing in (True, False)]

    def promises(self):
        return [validity]


class Hasty(Commit):
    """Wrong: commits whatever the vote."""

    variant = "hasty"

    def coordinator(self):
        return HastyCoordinator()


def test_variants_diverge_in_the_handler_that_differs():
    [difference] = compare(Commit, Hasty, within="60s", workers=1).differences
    assert (difference.broken.length, difference.parting.step) == (2, 2)
