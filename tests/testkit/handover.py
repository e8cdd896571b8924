"""A scheduler tells A to stop and B to start at one time. That is safe only if their clocks agree."""

from attrs import frozen

from everyway import Deadline, Message, Node, Protocol, choice, deadline, durable, never, on


class Switch(Message):
    at: Deadline


@frozen
class Scheduler(Node):
    duration: str
    is_shared: bool
    switch = deadline(lambda node: node.duration)
    is_done: bool = durable(False)

    @choice
    def tell(self):
        if not self.is_done:
            stop, start = [self.switch()] * 2 if self.is_shared else map(self.switch, "AB")
            return self.become(is_done=True).send("A", Switch(stop)).send("B", Switch(start))


@frozen
class Owner(Node):
    at: Deadline | None = durable(None)

    @on(Switch)
    def note(self, switch):
        return self.become(at=switch.at)


@never
def overlap(world):
    stop, start = world["A"].at, world["B"].at
    return bool(stop and start and start.has_passed and not stop.has_passed)


@frozen
class Handover(Protocol):
    duration: str = "9..11s"
    is_shared: bool = True

    def nodes(self):
        return {"S": Scheduler(self.duration, self.is_shared), "A": Owner(), "B": Owner()}

    def promises(self):
        return [overlap]
