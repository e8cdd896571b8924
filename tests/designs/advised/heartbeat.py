"""A standby takes over if it misses the heartbeats. Wrong: the primary sends them to the monitor instead."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, timeout


class Beat(Message): ...


class Ack(Message): ...


@frozen
class Primary(Node):
    receiver: str

    @choice
    def beat(self):
        return self.send(self.receiver, Beat())


@frozen
class Monitor(Node):
    @on(Beat, Ack)
    def note(self):
        return self.stay()


@frozen
class Standby(Node):
    leads: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.send("monitor", Ack())

    @timeout(awaiting=lambda self: "primary")
    def take_over(self):
        if not self.leads:
            return self.become(leads=True)


class Right(Protocol):
    receiver = "standby"

    def nodes(self):
        return {"primary": Primary(self.receiver), "standby": Standby(), "monitor": Monitor()}


class Wrong(Right):
    receiver = "monitor"


promises = [always(lambda world: not (world["standby"].leads and world.is_up("primary")), name="one leader")]
