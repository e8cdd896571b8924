"""A view service replaces a primary that does not answer. Wrong: the view number is not on disk."""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, durable, on, timeout, volatile


class Appoint(Message):
    view: int


class Ping(Message): ...


class Pong(Message): ...


@frozen
class Monitor(Node):
    view: int = durable(1)
    primary: NodeId = durable("a")

    @choice
    def ping(self):
        return self.send(self.primary, Ping())

    @on(Pong)
    def note(self, message, sender):
        if sender == self.primary:
            return self.stay()

    @timeout(awaiting="primary")
    def fail_over(self):
        other = "b" if self.primary == "a" else "a"
        return self.become(view=self.view + 1, primary=other).send(other, Appoint(self.view + 1))


@frozen
class ForgetfulMonitor(Monitor):
    view: int = volatile(1)


@frozen
class Server(Node):
    leads_in: int = durable(0)

    @on(Ping)
    def answer(self, message, sender):
        return self.send(sender, Pong())

    @on(Appoint)
    def lead(self, message):
        if message.view > self.leads_in:
            return self.become(leads_in=message.view)


@always
def one_primary_per_view(world):
    return world["a"].leads_in != world["b"].leads_in


class Right(Protocol):
    monitor = Monitor

    def nodes(self):
        return {"monitor": self.monitor(), "a": Server(leads_in=1), "b": Server()}

    def promises(self):
        return [one_primary_per_view]


class Wrong(Right):
    monitor = ForgetfulMonitor


# Verdicts.
FAULTS = {"premature": 2, "crashes": 1, "restarts": 1}
BOUND = {"monitor.view": 3}
BREAKS = "one primary per view"
