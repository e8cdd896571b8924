"""A manager fails over from a primary that may stay down. If it waits for that primary to stop, nobody serves again."""

from attrs import frozen

from everyway import Message, Node, Protocol, durable, eventually_always, on, recoverable, suspect, timeout


class Stop(Message): ...


class Stopped(Message): ...


class Promote(Message): ...


class Promoted(Message): ...


@frozen
class Server(Node):
    serves: bool = durable(False)

    @on(Stop)
    def stop(self, _, sender):
        return self.become(serves=False).send(sender, Stopped())

    @on(Promote)
    def promote(self, _, sender):
        return self.become(serves=True).send(sender, Promoted())


@frozen
class Manager(Node):
    waits_for_primary: bool
    phase: str = durable("watching")

    @suspect
    def fail_over(self, node):
        if node == "A" and self.phase == "watching":
            step = self.become(phase="stopping" if self.waits_for_primary else "promoting")
            return step.send("A", Stop())

    @timeout
    def ask(self):
        if self.phase == "stopping":
            return self.send("A", Stop())
        if self.phase == "promoting":
            return self.send("B", Promote())

    @on(Stopped, Promoted)
    def advance(self, reply):
        if self.phase != "done":
            return self.become(phase="done" if isinstance(reply, Promoted) else "promoting")


class Right(Protocol):
    waits_for_primary = False
    may_stay_down = ("A",)

    def nodes(self):
        return {"A": Server(serves=True), "B": Server(), "M": Manager(self.waits_for_primary)}


class Wrong(Right):
    waits_for_primary = True


# Promises.


def is_served(world):
    return any(server.serves for server in world.live(Server))


promises = [
    eventually_always(is_served, name="a server serves"),
    recoverable(is_served, name="a server can serve"),
]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "a server serves"}
