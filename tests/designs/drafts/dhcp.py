"""A server leases one address, and its offers expire. Wrong: it confirms a request for an expired offer."""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, durable, on, possible, timeout


class Discover(Message):
    xid: int


class Offer(Message):
    xid: int


class Request(Message):
    xid: int


class Confirm(Message):
    xid: int


class Full(Message):
    xid: int


@frozen
class Host(Node):
    xid: int = durable(0)
    phase: str = durable("idle")

    @choice
    def discover(self):
        if self.phase == "idle":
            return self.become(xid=self.xid + 1, phase="selecting").send("server", Discover(self.xid + 1))

    @on(Offer)
    def request(self, offer):
        if self.phase == "selecting" and offer.xid == self.xid:
            return self.become(phase="requesting").send("server", Request(self.xid))

    @on(Confirm)
    def bind(self, message):
        if self.phase == "requesting" and message.xid == self.xid:
            return self.become(phase="bound")

    @on(Full)
    def give_up(self, message):
        if self.phase in ("selecting", "requesting") and message.xid == self.xid:
            return self.become(phase="refused")

    @timeout(awaiting=lambda self: "server")
    def start_again(self):
        if self.phase in ("selecting", "requesting"):
            return self.become(phase="idle")


@frozen
class Server(Node):
    offered_to: NodeId | None = durable(None)
    owner: NodeId | None = durable(None)

    @on(Discover)
    def offer(self, message, sender):
        if self.owner not in (None, sender):
            return self.send(sender, Full(message.xid))
        if self.offered_to in (None, sender):
            return self.become(offered_to=sender).send(sender, Offer(message.xid))

    def may_confirm(self, host):
        return self.offered_to == host

    @on(Request)
    def confirm(self, message, sender):
        if self.may_confirm(sender):
            return self.become(owner=sender, offered_to=None).send(sender, Confirm(message.xid))

    @timeout(awaiting="offered_to")
    def withdraw(self):
        if self.offered_to is not None:
            return self.become(offered_to=None)


@frozen
class TrustingServer(Server):
    def may_confirm(self, host):
        return True


@always
def one_owner(world):
    return sum(host.phase == "bound" for host in world.nodes(Host)) <= 1


@possible
def somebody_is_bound(world):
    return any(host.phase == "bound" for host in world.nodes(Host))


class Right(Protocol):
    server = Server

    def nodes(self):
        return {"server": self.server(), "a": Host(), "b": Host()}

    def promises(self):
        return [one_owner, somebody_is_bound]


class Wrong(Right):
    server = TrustingServer


# Verdicts.
FAULTS = {"premature": 1}
BOUND = {"Host.xid": 2}
BREAKS = "one owner"
