"""Small designs with durations, whose counterexamples show a race, a long fault, or a choice that is put off."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Process,
    Protocol,
    always,
    choice,
    durable,
    never,
    on,
    restart,
    timeout,
    volatile,
)


class Request(Message): ...


class Granted(Message): ...


class Refused(Message): ...


@frozen
class Nodes(Protocol):
    named: tuple[tuple[str, Node], ...]

    def nodes(self):
        return dict(self.named)


def model_of(**nodes: Node) -> Nodes:
    return Nodes(tuple(nodes.items()))


@frozen
class Holder(Process):
    """Renews its lease every 4 s, and lets go after three failures."""

    has_lease: bool = volatile(False)
    failures: int = volatile(0)

    @timeout(after="4s")
    def renew(self):
        return self.call("store", Request())

    @on(Granted)
    def learn(self):
        return self.become(has_lease=True, failures=0)

    @timeout(after="1s", awaiting="calls")
    def count_failure(self):
        if self.has_lease and self.failures < 2:
            return self.become(failures=self.failures + 1)
        return self.become(has_lease=False, failures=0)


@frozen
class Store(Process):
    can_crash = False
    holder: str | None = durable(None)

    @on(Request)
    def grant(self, _, sender):
        if self.holder not in (None, sender):
            return self.answer(Refused())
        return self.become(holder=sender).answer(Granted())

    @timeout(after="10s", awaiting="holder")
    def expire(self):
        if self.holder:
            return self.become(holder=None)


LEASE = model_of(A=Holder(), store=Store())


@never
def stale_lease(world):
    return sum(node.has_lease for node in world.live(Holder)) > 0 and world["store"].holder is None


@frozen
class Payer(Process):
    """Repeats its payment after a restart, unless that is 23 h old."""

    status: str = durable("new")

    @choice
    def pay(self):
        if self.status == "new":
            return self.become(status="pending").call("provider", Request())

    @on(Granted)
    def finish(self):
        return self.become(status="paid")

    @restart
    def resume(self):
        if self.status == "pending":
            return self.call("provider", Request())

    @timeout(after="23h", awaiting="id")
    def too_old(self):
        if self.status == "pending":
            return self.become(status="failed").hang_up()


@frozen
class Provider(Process):
    can_crash = False
    has_key: bool = durable(False)
    charges: int = durable(0)

    @on(Request)
    def charge(self):
        if self.has_key:
            return self.answer(Granted())
        return self.become(has_key=True, charges=self.charges + 1).answer(Granted())

    @timeout(after="24h", awaiting="id")
    def forget(self):
        if self.has_key:
            return self.become(has_key=False)


PAYMENT = model_of(client=Payer(), provider=Provider())


@always
def charged_once(world):
    return world["provider"].charges <= 1


@frozen
class Primary(Node):
    @timeout(after="1s")
    def beat(self):
        return self.send("B", Request())


@frozen
class Backup(Node):
    can_crash = False
    leads: bool = durable(False)

    @on(Request)
    def hear(self):
        return self.stay()

    @timeout(after="5s", awaiting=lambda node: "A")
    def take_over(self):
        if not self.leads:
            return self.become(leads=True)


HEARTBEAT = model_of(A=Primary(), B=Backup())


@never
def two_lead(world):
    return world.is_up("A") and world["B"].leads


@frozen
class Worker(Process):
    """Can finish at any time, except while it renews its lease."""

    is_done: bool = durable(False)

    @timeout(after="4s")
    def renew(self):
        if not self.is_done:
            return self.call("store", Request())

    @on(Granted)
    def learn(self):
        return self.stay()

    @choice
    def finish(self):
        if not self.is_done and not self.calls:
            return self.become(is_done=True)


JOB = model_of(W=Worker(), store=Store())


def is_done(world):
    return world["W"].is_done
