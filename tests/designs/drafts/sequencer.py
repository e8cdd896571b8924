"""Members elect one of them to issue numbers forever. Wrong: two members can claim the role together."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, timeout

NAMES = frozenset("ABC")


class Claim(Message): ...


class Batch(Message):
    numbers: tuple


@frozen
class Member(Node):
    leader: str | None = durable(None)
    numbers: tuple = durable(())

    @timeout
    def claim(self):  # the bug: two members can claim together
        if self.leader is None:
            return self.become(leader=self.id).send(NAMES - {self.id}, Claim())

    @on(Claim)
    def follow(self, claim, sender):
        if self.leader is None:
            return self.become(leader=sender)

    @choice
    def issue(self):
        if self.leader == self.id:
            numbers = (*self.numbers, len(self.numbers))
            return self.become(numbers=numbers).send(NAMES - {self.id}, Batch(numbers))

    @on(Batch)
    def store(self, batch, sender):
        if sender == self.leader and len(batch.numbers) > len(self.numbers):
            return self.become(numbers=batch.numbers)


@frozen
class RepairedMember(Member):
    @timeout
    def claim(self):
        if self.leader is None and self.id == "A":
            return self.become(leader=self.id).send(NAMES - {self.id}, Claim())


@always
def one_member_issues_numbers(world):
    return sum(node.leader == node.id and bool(node.numbers) for node in world) <= 1


class Wrong(Protocol):
    member = Member

    def nodes(self):
        return {name: self.member() for name in sorted(NAMES)}

    def promises(self):
        return [one_member_issues_numbers]


class Right(Wrong):
    member = RepairedMember


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"len(A.numbers)": 2, "len(B.numbers)": 2, "len(C.numbers)": 2}
BREAKS = "one member issues numbers"
