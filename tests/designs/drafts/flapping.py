"""Two replicas take over from each other with a higher term. Wrong: they never stop, so no leader lasts."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, eventually_always, on


class Claim(Message):
    term: int


@frozen
class Replica(Node):
    can_fail = False
    other: str
    last_term: int | None
    term: int = durable(0)
    leads: bool = durable(False)

    @choice
    def take_over(self):
        may_claim = self.last_term is None or self.term < self.last_term
        if may_claim and not self.leads and self.term % 2 == (self.id == "b"):
            return self.become(term=self.term + 1, leads=True).send(self.other, Claim(self.term + 1))

    @on(Claim)
    def step_down(self, claim):
        return self.become(term=claim.term, leads=False)


@eventually_always
def the_first_replica_leads(world):
    return world["a"].leads


class Right(Protocol):
    fixed = True

    def nodes(self):
        return {"a": Replica("b", None), "b": Replica("a", 9 if self.fixed else None)}

    def promises(self):
        return [the_first_replica_leads]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"Replica.term": 3}
STALLS = "the first replica leads"
