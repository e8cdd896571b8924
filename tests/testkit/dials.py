"""A model of independent nodes, with too many states for a short search."""

from attrs import frozen

from everyway import (
    Node,
    Protocol,
    always,
    choice,
    durable,
)


@frozen
class Dial(Node):
    can_fail = False
    position: int = durable(0)

    @choice
    def turn(self):
        return self.become(position=min(self.position + 1, 7))


class Dials(Protocol):
    def nodes(self):
        return {f"D{number}": Dial() for number in range(6)}

    def promises(self):
        return [always(lambda world: world["D0"].position < 8, name="in range")]
