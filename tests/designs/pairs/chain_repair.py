"""A repair must also erase what its source lacks, or the old head keeps a partial write."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    on,
    restart,
)


class Write(Message): ...


class Rejoin(Message): ...


class Repair(Message):
    is_written: bool


@frozen
class Head(Node):
    erases: bool
    position: str = durable("head")
    is_written: bool = durable(False)

    @choice
    def write(self):
        if self.position == "head" and not self.is_written:
            return self.become(is_written=True).send("B", Write())

    @restart
    def rejoin(self):
        return self.become(position="repairing").send("B", Rejoin())

    @on(Repair)
    def repair(self, source):
        if source.is_written or self.erases:
            return self.become(position="tail", is_written=source.is_written)
        return self.become(position="tail")


@frozen
class Tail(Node):
    position: str = durable("tail")
    is_written: bool = durable(False)

    @on(Write)
    def store(self):
        if self.position == "tail":
            return self.become(is_written=True)

    @on(Rejoin)
    def start_repair(self):
        return self.become(position="head").send("A", Repair(self.is_written))


class Right(Protocol):
    erases = True

    def nodes(self):
        return {"A": Head(self.erases), "B": Tail()}


class Wrong(Right):
    erases = False


# Promises.


@always(when=lambda world: world["A"].position == "tail")
def tail_has_nothing_more(world):
    return world["B"].is_written or not world["A"].is_written


promises = [tail_has_nothing_more]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "tail has nothing more"}
