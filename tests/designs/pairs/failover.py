"""Two standbys watch a primary. Unless the second also waits for the first, both can take over."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, on, timeout, volatile


class Beat(Message): ...


class Leading(Message): ...


@frozen
class Primary(Node):
    @choice
    def beat(self):
        return self.send(["A", "B"], Beat())


@frozen
class Standby(Node):
    other: str
    seniors: tuple[str, ...]
    role: str = volatile("standby")

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(awaiting="seniors")
    def take_over(self):
        if self.role == "standby":
            return self.become(role="leader").send(self.other, Leading())

    @on(Leading)
    def follow(self):
        if self.role == "standby":
            return self.become(role="follower")


class Right(Protocol):
    seniors_of_second = ("P", "A")

    def nodes(self):
        return {"P": Primary(), "A": Standby("B", ("P",)), "B": Standby("A", self.seniors_of_second)}


class Wrong(Right):
    seniors_of_second = ("P",)


# Promises.


@always
def one_leader(world):
    return sum(node.role == "leader" for node in world.nodes(Standby)) <= 1


promises = [one_leader]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {"Wrong": "one leader"}
UNDECIDED = {"prove": "it cannot rely on late timeouts"}
