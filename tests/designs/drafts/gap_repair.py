"""A leader streams entries, and a follower asks for one that it has missed. Wrong: it waits forever instead."""

from attrs import frozen

from everyway import Message, Network, Node, Protocol, choice, durable, on, recoverable


class Entry(Message):
    index: int


class Missing(Message):
    index: int


@frozen
class Leader(Node):
    can_crash = False
    last: int = durable(0)

    @choice
    def append(self):
        return self.become(last=self.last + 1).send("follower", Entry(self.last + 1))

    @on(Missing)
    def repeat(self, gap):
        return self.send("follower", Entry(gap.index))


@frozen
class Follower(Node):
    can_crash = False
    fixed: bool
    last: int = durable(0)

    @on(Entry)
    def store(self, entry):
        if entry.index == self.last + 1:
            return self.become(last=entry.index)
        if self.fixed and entry.index > self.last:
            return self.send("leader", Missing(self.last + 1))


@recoverable
def the_first_entry_can_arrive(world):
    return world["follower"].last >= 1


class Right(Protocol):
    fixed = True
    network = Network.FIFO

    def nodes(self):
        return {"leader": Leader(), "follower": Follower(self.fixed)}

    def promises(self):
        return [the_first_entry_can_arrive]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"leader.last": 3}
STALLS = "the first entry can arrive"
