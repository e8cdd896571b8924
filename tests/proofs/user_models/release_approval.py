"""A release is deployed when a quorum of reviewers approves it, and dropped when that has become impossible."""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, durable, on, parameter, volatile


class Review(Message): ...


class Verdict(Message):
    approved: bool


@frozen
class Reviewer(Node):
    approved: bool | None = durable(None)

    @on(Review)
    def review(self, _, sender):
        options = (True, False) if self.approved is None else (self.approved,)
        return [self.become(approved=option).send(sender, Verdict(option)) for option in options]


@frozen
class Pipeline(Node):
    reviewers: tuple[NodeId, ...]
    stage: str = durable("built")
    verdicts: frozenset[tuple[NodeId, bool]] = volatile(frozenset())

    @property
    def quorum(self):
        return len(self.reviewers) // 2 + 1

    @choice
    def request_reviews(self):
        if self.stage == "built":
            return self.become(stage="in review").send(self.reviewers, Review())

    @on(Verdict)
    def tally(self, verdict, reviewer):
        if self.stage != "in review":
            return None
        verdicts = self.verdicts | {(reviewer, verdict.approved)}
        yes = sum(1 for _, approved in verdicts if approved)
        no = len(verdicts) - yes
        if yes >= self.quorum:
            return self.become(stage="deployed", verdicts=verdicts)
        if no > len(self.reviewers) - self.quorum:
            return self.become(stage="dropped", verdicts=verdicts)
        return self.become(verdicts=verdicts)


@always
def outcome_follows_the_majority(world):
    """A deployed release has the approval of a quorum, and a dropped one does not."""
    pipeline = world["pipeline"]
    approvals = [reviewer.approved for reviewer in world.nodes(Reviewer)].count(True)
    match pipeline.stage:
        case "deployed":
            return approvals >= pipeline.quorum
        case "dropped":
            return approvals < pipeline.quorum
        case _:
            return True


@frozen
class ReleaseApproval(Protocol):
    reviewers: int = parameter(3, help="how many reviewers vote", at_least=1)

    def nodes(self):
        names = tuple(f"reviewer{i + 1}" for i in range(self.reviewers))
        return {"pipeline": Pipeline(names)} | dict.fromkeys(names, Reviewer())

    def promises(self):
        return [outcome_follows_the_majority]
