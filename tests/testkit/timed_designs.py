"""Designs with durations that change, faults with a length and deadlines. Their borders can be worked out by hand.

The command line loads one as ``timed_designs.py:Failover``.
"""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Process,
    Protocol,
    Timing,
    always,
    always_eventually,
    choice,
    durable,
    eventually,
    leads_to,
    never,
    on,
    parameter,
    restart,
    timeout,
    volatile,
)


class Ping(Message): ...


class Pong(Message): ...


# A heartbeat.


@frozen
class Sender(Node):
    @timeout(after="2s")
    def beat(self):
        return self.send("B", Ping())


@frozen
class Receiver(Node):
    has_heard: bool = volatile(False)

    @on(Ping)
    def hear(self):
        return self.become(has_heard=True)


def has_heard(world):
    return world["B"].has_heard


@frozen
class Beats(Protocol):
    """A pings B every 2 s. No fairness of restarts or heals is declared."""

    limit: str = parameter("60s")

    def nodes(self):
        return {"A": Sender(), "B": Receiver()}

    def promises(self):
        return [always_eventually(has_heard, within=self.limit, name="soon")]


# A count of seconds.


@frozen
class Ticker(Node):
    can_fail = False
    last: int = 9
    ticks: int = durable(0)

    @timeout(after="1s", awaiting="id")
    def tick(self):
        if self.ticks < self.last:
            return self.become(ticks=self.ticks + 1)


@frozen
class Ticks(Protocol):
    """A counts to 9 in 9 s. Without clocks it gets there too, so a search that ignores the deadline would pass."""

    limit: str = parameter("9s")

    def nodes(self):
        return {"A": Ticker()}

    def promises(self):
        return [eventually(lambda world: world["A"].ticks == 9, within=self.limit, name="done")]


# The manual's lease with a failover.


@frozen
class Lease(Message):
    is_granted: bool


@frozen
class Server(Process):
    is_primary: bool = volatile(False)
    failures: int = volatile(0)

    @timeout(after="4s")
    def renew(self):
        return self.call("store", Ping())

    @on(Lease)
    def learn(self, lease):
        return self.become(is_primary=lease.is_granted, failures=0)

    @timeout(after="1s", awaiting="calls")
    def count_failure(self):
        if self.is_primary and self.failures < 2:
            return self.become(failures=self.failures + 1)
        return self.become(is_primary=False, failures=0)


@frozen
class Store(Process):
    can_crash = False
    holder: str | None = durable(None)

    @on(Ping)
    def grant(self, _, sender):
        if self.holder not in (None, sender):
            return self.answer(Lease(False))
        return self.become(holder=sender).answer(Lease(True))

    @timeout(after="10s", awaiting="holder")
    def expire(self):
        if self.holder:
            return self.become(holder=None)


def primaries(world):
    return sum(server.is_primary for server in world.live(Server))


@frozen
class Failover(Protocol):
    """Two servers ask for a lease of 10 s every 4 s. A primary steps down after three failures."""

    limit: str = parameter("17s")
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"A": Server(), "store": Store(), "B": Server()}

    def promises(self):
        return [
            never(lambda world: primaries(world) > 1, name="two primaries"),
            always_eventually(lambda world: primaries(world) > 0, within=self.limit, name="in time"),
        ]


# A controller that must outlast an outage.


@frozen
class Controller(Process):
    is_renewing: bool = volatile(False)
    has_exited: bool = volatile(False)

    @timeout(after="26s")
    def renew(self):
        if not self.has_exited:
            return self.become(is_renewing=True).call("api", Ping())

    @on(Pong)
    def learn(self):
        return self.become(is_renewing=False)

    @timeout(after="107s")
    def exit(self):
        if self.is_renewing:
            return self.become(is_renewing=False, has_exited=True).hang_up()


class Api(Process):
    @on(Ping)
    def renew(self):
        return self.answer(Pong())


class Renewal(Protocol):
    """A controller renews every 26 s, and exits after 107 s without success. Its fifth attempt comes at 104 s."""

    def nodes(self):
        return {"controller": Controller(), "api": Api()}

    def promises(self):
        return [never(lambda world: world["controller"].has_exited, name="exits")]


class RenewalWithShortOutages(Renewal):
    timing = Timing(lasting={"crashes": "60s", "partitions": "60s"})


# A payment with exponential backoff.


class Charge(Message): ...


class Charged(Message): ...


@frozen
class Client(Process):
    status: str = durable("new")
    attempt: int = durable(0)
    is_backing_off: bool = volatile(False)

    def request(self, step):
        return step.call("provider", Charge())

    @choice
    def pay(self):
        if self.status == "new":
            return self.request(self.become(status="pending", attempt=1))

    @on(Charged)
    def finish(self):
        return self.become(status="paid")

    @timeout(after="30s", awaiting="calls")
    def request_fails(self):
        if self.attempt == 5:
            return self.become(status="needs review")
        return self.become(is_backing_off=True)

    @timeout(after=lambda node: f"{2 ** (node.attempt - 1)}s")
    def retry(self):
        if self.is_backing_off:
            return self.request(self.become(is_backing_off=False, attempt=self.attempt + 1))

    @restart
    def resume(self):
        if self.status == "pending":
            return self.request_fails()


@frozen
class Provider(Process):
    can_crash = False
    has_key: bool = durable(False)
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        if self.has_key:
            return self.answer(Charged())
        return self.become(has_key=True, charges=self.charges + 1).answer(Charged())

    @timeout(after="24h", awaiting="id")
    def forget_key(self):
        if self.has_key:
            return self.become(has_key=False)


@frozen
class Payment(Protocol):
    """Five attempts of 30 s, with pauses of 1, 2, 4 and 8 s. The provider keeps the idempotency key for 24 h."""

    limit: str = parameter("170s")

    def nodes(self):
        return {"client": Client(), "provider": Provider()}

    def promises(self):
        return [
            always(lambda world: world["provider"].charges <= 1, name="charged once"),
            leads_to(
                lambda world: world["client"].status == "pending",
                lambda world: world["client"].status in ("paid", "needs review"),
                within=self.limit,
                name="in time",
            ),
        ]


# A leader that backs off while its follower is down.


@frozen
class Leader(Process):
    can_crash = False
    max_backoff_ms: int
    failures: int = volatile(0)

    @property
    def backoff_ms(self):
        return min(10 * 2**self.failures, self.max_backoff_ms) if self.failures else 0

    @timeout(after=lambda node: f"{100 + node.backoff_ms}..{200 + node.backoff_ms}ms")
    def beat(self):
        if not self.calls:
            return self.call("follower", Ping())

    @on(Pong)
    def succeed(self):
        return self.become(failures=0)

    @timeout(after="10ms", awaiting="calls")
    def fail(self):
        return self.become(failures=min(self.failures + 1, 10))


@frozen
class Follower(Process):
    leader: str
    is_candidate: bool = volatile(False)

    @on(Ping)
    def hear(self):
        return self.stay().answer(Pong())

    @timeout(after="1..2s", awaiting="leader")
    def campaign(self):
        if not self.is_candidate:
            return self.become(is_candidate=True)


@frozen
class BackingOff(Protocol):
    """A restarted follower campaigns after 1 s. The leader's next heartbeat takes up to 210 ms and its backoff."""

    max_backoff_ms: int = parameter(500)

    def nodes(self):
        return {"leader": Leader(self.max_backoff_ms), "follower": Follower("leader")}

    def promises(self):
        return [never(lambda world: world["follower"].is_candidate, name="needless election")]


@frozen
class Nodes(Protocol):
    named: tuple

    def nodes(self):
        return dict(self.named)


def model_of(**nodes):
    """Return a protocol with these nodes and no promises."""
    return Nodes(tuple(nodes.items()))
