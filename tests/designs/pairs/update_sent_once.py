"""A primary replicates an update. Unless it resends it, a partition can drop the only copy."""

from attrs import frozen

from everyway import Fairness, Message, Node, Protocol, choice, durable, eventually, on, timeout


class Update(Message): ...


class Ack(Message): ...


@frozen
class Primary(Node):
    resends: bool
    phase: str = durable("new")

    @choice
    def write(self):
        if self.phase == "new":
            return self.become(phase="sent").send("R", Update())

    @timeout
    def resend(self):
        if self.resends and self.phase == "sent":
            return self.send("R", Update())

    @on(Ack)
    def finish(self):
        return self.become(phase="done")


@frozen
class Replica(Node):
    has_value: bool = durable(False)

    @on(Update)
    def apply(self):
        return self.become(has_value=True).send("P", Ack())


class Right(Protocol):
    fairness = Fairness(heals="weak")
    resends = True

    def nodes(self):
        return {"P": Primary(self.resends), "R": Replica()}


class Wrong(Right):
    resends = False


# Promises.


@eventually
def replicated(world):
    return world["R"].has_value


promises = [replicated]

# Verdicts.

FAULTS = {"partitions": 1}
NOT_ASSUMED = ["losses"]
BREAKS = {"Wrong": "replicated"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "it decides only safety")
