"""A source sends numbers without end. Wrong: the sink also accepts a number that a greater one has overtaken."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, every_step, on


class Item(Message):
    number: int


@frozen
class Source(Node):
    count: int = durable(0)

    @choice
    def emit(self):
        return self.become(count=self.count + 1).send("sink", Item(self.count + 1))


@frozen
class Sink(Node):
    compares: bool
    latest: int = durable(0)

    @on(Item)
    def take(self, item):
        if item.number > self.latest or not self.compares:
            return self.become(latest=item.number)


class Right(Protocol):
    compares = True

    def nodes(self):
        return {"source": Source(), "sink": Sink(self.compares)}


class Wrong(Right):
    compares = False


@every_step
def never_goes_back(before, action, after):
    return before["sink"].latest <= after["sink"].latest


promises = [never_goes_back]
