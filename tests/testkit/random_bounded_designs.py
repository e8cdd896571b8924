"""Random designs with durations and numbered messages. None reads the absolute value of its bounded counter."""

import random
from typing import NamedTuple

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    Timing,
    always,
    always_eventually,
    check,
    durable,
    never,
    on,
    restart,
    timeout,
)


class Ping(Message):
    number: int
    ttl: int = 0


class Pong(Message):
    number: int = 0


class Release(Message): ...


@frozen
class Janitor(Node):
    """A long timer that no promise depends on."""

    can_crash = False
    period: str
    has_swept: bool = durable(False)

    @timeout(after=lambda node: node.period, awaiting="id")
    def sweep(self):
        if not self.has_swept:
            return self.become(has_swept=True)


# Heartbeats. The monitor's patience is constant, told in a message, followed by a grace period, or counted in ticks.


@frozen
class Beater(Node):
    ttl: int
    n: int = durable(0)

    @timeout(after="1s")
    def beat(self):
        return self.become(n=self.n + 1).send("peer", Ping(self.n + 1, self.ttl))


@frozen
class Constant(Node):
    can_crash = False
    patience: int
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.stay()

    @timeout(after=lambda node: f"{node.patience}s", awaiting=lambda node: "main")
    def give_up(self):
        if not self.is_bad:
            return self.become(is_bad=True)


@frozen
class Told(Node):
    can_crash = False
    patience: int
    ttl: int = durable(0)
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self, ping):
        return self.become(ttl=ping.ttl)

    @timeout(after=lambda node: f"{node.ttl}s", awaiting=lambda node: "main")
    def give_up(self):
        if self.ttl and not self.is_bad:
            return self.become(is_bad=True)


@frozen
class Graceful(Node):
    can_crash = False
    patience: int
    suspects: bool = durable(False)
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(suspects=False)

    @timeout(after="2s", awaiting=lambda node: "main")
    def doubt(self):
        if not self.suspects:
            return self.become(suspects=True)

    @timeout(after=lambda node: f"{node.patience - 2}s", awaiting="id")
    def give_up(self):
        if self.suspects and not self.is_bad:
            return self.become(is_bad=True)


@frozen
class Counting(Node):
    can_crash = False
    patience: int
    misses: int = durable(0)
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(misses=0)

    @timeout(after="1s", awaiting="id")
    def tick(self):
        if not self.is_bad:
            return self.become(misses=self.misses + 1, is_bad=self.misses + 1 > self.patience)


@never
def goes_wrong(world):
    return world["peer"].is_bad


# A replica that may forget at a restart, or some time after it.


@frozen
class Primary(Node):
    can_crash = False
    n: int = durable(0)
    is_acked: bool = durable(False)

    @timeout(after="1s")
    def ship(self):
        return self.become(n=self.n + 1).send("peer", Ping(self.n + 1))

    @on(Pong)
    def note(self):
        return self.become(is_acked=True)


@frozen
class Replica(Node):
    forgets: str
    recovery: int
    has_data: bool = durable(False)
    is_recovering: bool = durable(False)

    @on(Ping)
    def store(self, ping):
        return self.become(has_data=True).send("main", Pong(ping.number))

    @restart
    def boot(self):
        return self.become(is_recovering=True, has_data=self.has_data and self.forgets != "at once")

    @timeout(after=lambda node: f"{node.recovery}s", awaiting="id")
    def recover(self):
        if self.is_recovering:
            return self.become(is_recovering=False, has_data=self.has_data and self.forgets != "later")


@always
def keeps_data(world):
    return not world.is_up("peer") or world["peer"].has_data or not world["main"].is_acked


# A lock with a lease, and numbered attempts.


@frozen
class Worker(Node):
    can_crash = False
    job: str
    n: int = durable(0)
    phase: str = durable("asking")

    @timeout(after="1s")
    def ask(self):
        if self.phase == "asking":
            return self.become(n=self.n + 1).send("peer", Ping(self.n + 1))

    @on(Pong)
    def start(self):
        if self.phase == "asking":
            return self.become(phase="working")

    @timeout(after=lambda node: node.job, awaiting="id")
    def finish(self):
        if self.phase == "working":
            return self.become(phase="done").send("peer", Release())


@frozen
class Lock(Node):
    lease: int
    keeps_holder: bool
    holder: str | None = durable(None)

    @on(Ping)
    def grant(self, _, sender):
        if self.holder is None:
            return self.become(holder=sender).send(sender, Pong())

    @on(Release)
    def release(self, _, sender):
        if self.holder == sender:
            return self.become(holder=None)

    @restart
    def boot(self):
        return self.become(holder=self.holder if self.keeps_holder else None)

    @timeout(after=lambda node: f"{node.lease}s", awaiting="id")
    def expire(self):
        if self.holder:
            return self.become(holder=None)


@never
def two_at_work(world):
    return sum(worker.phase == "working" for worker in world.live(Worker)) > 1


# Numbered retries with a capped backoff, and a deadline or a limit on the waiting.


@frozen
class Dialer(Node):
    can_crash = False
    cap: int
    n: int = durable(0)
    wait: int = durable(1)
    is_connected: bool = durable(False)

    @timeout(after=lambda node: f"{node.wait}s", awaiting="id")
    def dial(self):
        if not self.is_connected:
            return self.become(n=self.n + 1, wait=min(2 * self.wait, self.cap)).send("peer", Ping(self.n + 1))

    @on(Pong)
    def welcome(self):
        return self.become(is_connected=True)


@frozen
class Server(Node):
    @on(Ping)
    def greet(self, _, sender):
        return self.send(sender, Pong())


def connected(world):
    return world["main"].is_connected


class BoundedCase(NamedTuple):
    nodes: dict
    promise: object
    options: dict
    counter: str
    limit: int
    has_own_boundary: bool
    """Whether the model states the limit, as ``within_boundary``."""

    def check_within(self, limit, *, is_own=False):
        """Return the report of a check whose counter stays within a limit."""
        nodes = self.nodes

        class Design(Protocol):
            network = "fifo"

            def nodes(self):
                return nodes

        class Bounded(Design):
            def within_boundary(self, world):
                return all(world[name].n <= limit for name in nodes if name in ("main", "other"))

        if is_own:
            return check(Bounded(), self.promise, **self.options)
        return check(Design(), self.promise, bound={self.counter: limit}, **self.options)


def random_bounded_case(seed):
    """Return a heartbeat, a replica, a lock or a client that dials, with some faults and a limit of 2 to 6."""
    pick = random.Random(seed).choice
    family = ("beat", "replica", "lock", "dial", "beat")[seed % 5]
    longest = pick([1, 2, 3, 5, 8])
    length = pick([f"{longest}s", f"{longest}..{longest}s", f"{longest}..{longest + 2}s"])
    losses, crash, partition = {"losses": pick([1, 2, 3, 4, 5])}, {"crashes": 1}, {"partitions": 1}
    faults = pick([losses, losses, crash, partition, {"crashes": 2}, {"losses": pick([1, 2])} | crash])
    counter = "main.n"
    if family == "beat":
        patience = pick([3, 4, 5, 6, 8])
        monitor = pick([Constant, Constant, Told, Told, Graceful, Counting])
        nodes, promise = {"main": Beater(patience), "peer": monitor(patience)}, goes_wrong
    elif family == "replica":
        replica = Replica(pick(["never", "never", "at once", "later"]), pick([1, 2, 4, 7]))
        nodes, promise = {"main": Primary(), "peer": replica}, keeps_data
        faults = pick([crash, crash, {"losses": 1} | crash])
    elif family == "lock":
        job = pick(["2s", "1..3s", "5s", "1..7s", "9s"])
        nodes = {
            "main": Worker(job),
            "peer": Lock(pick([3, 4, 6, 8, 11]), pick([True, False])),
            "other": Worker(job),
        }
        promise, counter, faults = two_at_work, "Worker.n", pick([{}, {}, {"losses": 1}, crash])
    else:
        nodes = {"main": Dialer(pick([1, 2, 4, 8])), "peer": Server()}
        promise = always_eventually(connected, within=f"{pick([5, 8, 12, 20])}s")
    if janitor := pick([None, None, None, "15s", "1h"]):
        nodes["janitor"] = Janitor(janitor)
    lasting = {kind: length for kind in ("crashes", "partitions") if kind in faults}
    options = {"crashes": 0} | faults | ({"timing": Timing(lasting=lasting)} if lasting else {})
    limit, is_own = pick([2, 3, 4, 5, 6]), pick([False, False, False, True])
    return BoundedCase(nodes, promise, options, counter, limit, is_own)
