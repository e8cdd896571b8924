"""Clusters and split services: every server offers all functions, or each offers one.

A service has several functions. In a cluster every server offers all of them. In a split service each server
offers one, and may be replicated. A client calls each function in turn at any server that offers it, and
fails over if a failure detector suspects that server or the call times out.

Tanenbaum & van Steen, "Distributed systems" (2007), section 1.4 and chapter 8; Gray & Siewiorek,
"High-availability computer systems" (1991), for the availability of serial and redundant components; Brewer,
"Lessons from giant-scale services" (2001), for graceful degradation, in ``LoadShedding``.
"""

import itertools
from collections.abc import Iterable
from fractions import Fraction
from typing import Any, ClassVar

from attrs import Factory, evolve, field, frozen

from everyway.invariants import (
    Broken,
    Excuse,
    Observed,
    Property,
    always,
    broken,
    eventually_always,
    needs,
    possible,
)
from everyway.invariants.consistency import EverSeen
from everyway.language import (
    REMOVED,
    Event,
    Message,
    Network,
    Node,
    NodeId,
    Protocol,
    Step,
    Steps,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    restart,
    suspect,
    timeout,
    volatile,
)


@frozen
class Request(Message):
    """A call of one function."""

    function: int

    def __str__(self) -> str:
        return f"call function {self.function}"


@frozen
class Answer(Message):
    """The reply to a call."""

    function: int

    def __str__(self) -> str:
        return f"function {self.function} done"


@frozen
class Server(Node):
    """A stateless server that offers some of the functions."""

    functions: frozenset[int]

    @on(Request)
    def serve(self, message: Request, client: NodeId) -> Steps:
        if message.function in self.functions:
            return self.send(client, Answer(message.function))

    def __str__(self) -> str:
        return f"OFFERS FUNCTION {' '.join(map(str, sorted(self.functions)))}"


@frozen
class Client(Node):
    """Calls each function in turn, and avoids a suspected server until that server replies."""

    offers: tuple[tuple[NodeId, frozenset[int]], ...]
    """The functions that each server offers."""
    left: frozenset[int] = volatile(frozenset())
    asked: NodeId | None = volatile(None)
    suspected: frozenset[NodeId] = volatile(frozenset())

    @choice
    def call(self) -> Steps:
        if self.left and self.asked is None:
            function = min(self.left)
            for server, functions in self.offers:
                if function in functions and server not in self.suspected:
                    yield self.become(asked=server).send(server, Request(function)).named(f"call {server}")

    @on(Answer)
    def note_answer(self, message: Answer, server: NodeId) -> Steps:
        """Stop suspecting the sender, and record the reply unless another server has already answered."""
        trusting = evolve(self, suspected=self.suspected - {server})
        if message.function not in self.left:
            return trusting.stay()
        return trusting.become(left=self.left - {message.function}, asked=None)

    @suspect
    def look_elsewhere(self, server: NodeId) -> Steps:
        if server not in self.suspected:
            asked = None if self.asked == server else self.asked
            return self.become(suspected=self.suspected | {server}, asked=asked)

    @timeout(awaiting="asked")
    def stop_waiting(self) -> Steps:
        """Fail over, since the server may be down or a message lost. If all servers are suspected, retry them all."""
        if self.asked:
            return self.look_elsewhere(self.asked)
        if self.left:
            function = min(self.left)
            servers = {server for server, functions in self.offers if function in functions}
            if servers <= self.suspected:
                return self.send(servers, Request(function)).named("call all again")

    def __str__(self) -> str:
        return f"NEEDS {' '.join(map(str, sorted(self.left)))}" if self.left else "DONE"


# Properties.


def offered(servers: Iterable[Server]) -> frozenset[int]:
    """Return the functions that servers offer."""
    return frozenset(function for server in servers for function in server.functions)


def lost(world: World) -> frozenset[int]:
    """Return the functions that no live server offers."""
    return offered(world.nodes(Server)) - offered(world.live(Server))


@always
def any_node_serves(world: World) -> Any:
    """All functions are available if and only if at least one server is up."""
    gone = lost(world)
    if bool(world.live(Server)) == (not gone):
        return True
    return f"function {', '.join(map(str, sorted(gone)))} is lost, but a server is up"


@always
def every_part_needed(world: World) -> Any:
    """Exactly the functions of crashed servers are unavailable."""
    down = [server for server in world.nodes(Server) if not world.is_up(server)]
    return lost(world) == offered(down) or broken("a server is down, but another offers its function", down)


@always
def replication_masks_crashes(world: World) -> Any:
    """Every function is offered by a server that is up."""
    gone = lost(world)
    return not gone or f"no live server offers function {', '.join(map(str, sorted(gone)))}"


def dropped_calls(event: Event) -> frozenset[int]:
    """Return the functions that a client stops needing in a step without having their answer."""
    before, after = event.before, event.after
    if not isinstance(before, Client) or not isinstance(after, Client):
        return frozenset()
    ended = before.left - after.left
    if isinstance(event.message, Answer):
        return ended - {event.message.function}
    return ended if event.message is None else frozenset()


DROPPED = Observed("dropped calls", EverSeen(dropped_calls))


@eventually_always
@needs(DROPPED)
def every_call_is_answered(world: World) -> bool | Broken:
    """The client gets an answer to every call."""
    if dropped := DROPPED.of(world).values:
        return broken(f"the call of function {min(dropped)} is dropped without an answer")
    return not any(client.left for client in world.live(Client)) or broken("a call is never answered")


@possible
def all_answered(world: World) -> bool:
    """All calls can be answered."""
    return not any(client.left for client in world.nodes(Client))


@frozen
class Cluster(Protocol):
    """A cluster in which every server offers every function, so one live server is enough."""

    name: ClassVar[str] = "cluster"
    tones: ClassVar[dict[str, str]] = {"DONE": "good"}
    assumes = (assume("every call is answered", partitions=0, crashes=2),)  # one of three servers stays up
    may_be_unused = ("timeouts",)
    _parameter_words: ClassVar[dict[str, str]] = {"functions": "remote functions", "copies": "replicas"}

    functions: int = parameter(2, help="how many functions the service has", at_least=1)
    copies: int = parameter(3, help="number of servers", at_least=1)

    def placement(self) -> list[frozenset[int]]:
        """Return which functions each server offers."""
        return [frozenset(range(1, self.functions + 1))] * self.copies

    def nodes(self) -> dict[NodeId, Node]:
        offers = {f"S{k}": functions for k, functions in enumerate(self.placement(), 1)}
        needs = frozenset(range(1, self.functions + 1))
        servers: dict[NodeId, Node] = {name: Server(functions) for name, functions in offers.items()}
        return {"U": Client(tuple(offers.items()), needs), **servers}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        names = [f"S{k}" for k in range(1, len(self.placement()) + 1)]
        return [names] if len(set(self.placement())) == 1 and len(names) > 1 else []

    def promises(self) -> Iterable[Property]:
        return [any_node_serves, all_answered, every_call_is_answered]


# Variants that place the functions differently.


@frozen
class Split(Cluster):
    """Each server offers one function, so any crash makes a function unavailable."""

    variant: ClassVar[str] = "split"
    assumes = (assume("every call is answered", partitions=0, crashes=0),)

    functions: int = parameter(2, help="how many functions the service has", at_least=1)
    copies: int = parameter(1, help="how many servers offer each function", at_least=1)

    def placement(self) -> list[frozenset[int]]:
        return [
            frozenset([function]) for function in range(1, self.functions + 1) for _ in range(self.copies)
        ]

    def promises(self) -> Iterable[Property]:
        return [every_part_needed, all_answered, every_call_is_answered]


@frozen
class Hybrid(Split):
    """Each function has its own replicated servers, and tolerates one crash fewer than it has copies."""

    variant: ClassVar[str] = "hybrid"
    assumes = (assume("replication masks crashes", "every call is answered", partitions=0, crashes=1),)

    functions: int = parameter(2, help="how many functions the service has", at_least=1)
    copies: int = parameter(2, help="how many servers offer each function", at_least=1)

    def promises(self) -> Iterable[Property]:
        return [replication_masks_crashes, all_answered, every_call_is_answered]


# Stateful servers.


@frozen
class Update(Message):
    """Replicates the new value."""


class Updated(Message):
    """Acknowledges an update."""


@frozen
class Read(Message):
    """Request to read the value."""


@frozen
class Value(Message):
    """The reply to a read."""

    is_new: bool

    def __str__(self) -> str:
        return "new value" if self.is_new else "old value"


class Set(Message):
    """Request to change the value."""


class Changed(Message):
    """Acknowledges a change to the client."""


@frozen
class DataServer(Node):
    """Stores a value, and replicates a change to all other servers before acknowledging it."""

    others: frozenset[NodeId]
    client: NodeId
    is_new: bool = durable(False)
    unaware: frozenset[NodeId] = durable(frozenset())

    @on(Set)
    def change(self) -> Steps:
        if not self.others:
            return self.become(is_new=True).send(self.client, Changed())
        return self.become(is_new=True, unaware=self.others).send(self.others, Update())

    @on(Update)
    def follow(self, _: Update, server: NodeId) -> Steps:
        return self.become(is_new=True).send(server, Updated())

    @on(Updated)
    def count(self, _: Updated, server: NodeId) -> Steps:
        unaware = self.unaware - {server}
        changed = self.become(unaware=unaware)
        return changed if unaware else changed.send(self.client, Changed())

    @on(Read)
    def read(self) -> Steps:
        return self.send(self.client, Value(self.is_new))

    def __str__(self) -> str:
        return "NEW" if self.is_new else "OLD"


@frozen
class DataClient(Node):
    """Changes the value at one server, then reads it at any server."""

    servers: tuple[NodeId, ...]
    stage: str = volatile("BEGINS")

    @choice
    def change(self) -> Steps:
        if self.stage == "BEGINS":
            return self.become(stage="CHANGES").send(self.servers[0], Set())

    @on(Changed)
    def note_changed(self) -> Steps:
        return self.become(stage="CHANGED")

    @choice
    def read(self) -> Steps:
        if self.stage == "CHANGED":
            for server in self.servers:
                yield self.become(stage="READS").send(server, Read()).named(f"read at {server}")

    @on(Value)
    def note_value(self, message: Value) -> Steps:
        return self.become(stage="HAS NEW" if message.is_new else "HAS OLD")

    def __str__(self) -> str:
        return self.stage


@always
def reads_are_fresh(world: World) -> Any:
    """A read that starts after the change was acknowledged returns the new value."""
    stale = [client for client in world.nodes(DataClient) if client.stage == "HAS OLD"]
    return not stale or broken("a read after the change got the old value", stale)


@possible
def a_new_value_is_read(world: World) -> bool:
    """The new value can be read."""
    return any(client.stage == "HAS NEW" for client in world.nodes(DataClient))


class Stateful(Cluster):
    """The servers store a value, and replicate a change synchronously before acknowledging it."""

    variant = "stateful"
    tones: ClassVar[dict[str, str]] = {"NEW": "good", "HAS NEW": "good", "HAS OLD": "stop"}
    server_class: ClassVar[type[DataServer]] = DataServer
    _ignored_parameters = ("functions",)

    def nodes(self) -> dict[NodeId, Node]:
        names = tuple(f"S{k}" for k in range(1, self.copies + 1))
        servers: dict[NodeId, Node] = {
            name: self.server_class(frozenset(names) - {name}, "U") for name in names
        }
        return {"U": DataClient(names), **servers}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return ()

    def promises(self) -> Iterable[Property]:
        return [reads_are_fresh, a_new_value_is_read]


class HastyServer(DataServer):
    """Acknowledges a change at once, and replicates it asynchronously."""

    count = REMOVED

    @on(Set)
    def change(self) -> Steps:
        return self.become(is_new=True).send(self.client, Changed()).send(self.others, Update())

    @on(Update)
    def follow(self, _: Update, server: NodeId) -> Steps:
        return self.become(is_new=True)


class StatefulLazy(Stateful):
    """Wrong: changes are replicated asynchronously, so a read at another server returns the old value."""

    variant = "stateful-lazy"
    server_class = HastyServer


class Textbook(StatefulLazy):
    """As commonly taught: all servers run the same service, with no rule for keeping their data consistent."""

    variant = "as-noted"


# Availability as a probability.


def availability(protocol: Cluster, up: Fraction) -> Fraction:
    """Return the probability that all functions are available if each server is up with probability ``up``.

    Servers fail independently. The result is exact: it sums over all subsets of the servers.
    """
    placement = protocol.placement()
    everything = frozenset(range(1, protocol.functions + 1))
    total = Fraction(0)
    for alive in itertools.product((True, False), repeat=len(placement)):
        there = frozenset[int]().union(*(part for part, is_up in zip(placement, alive, strict=True) if is_up))
        if there == everything:
            total += up ** alive.count(True) * (1 - up) ** alive.count(False)
    return total


# Load shedding.


@frozen
class Serve(Message):
    """Assigns a job to a worker, replacing its current one."""

    job: str

    def __str__(self) -> str:
        return f"serve {self.job}"


class Free(Message):
    """A worker announces that it has restarted and has no job."""


@frozen
class Worker(Node):
    """Serves one job at a time."""

    gateway: NodeId
    job: str = volatile("")

    @on(Serve)
    def serve(self, message: Serve) -> Steps:
        return self.become(job=message.job)

    @restart
    def come_back(self) -> Steps:
        return self.send(self.gateway, Free())

    def __str__(self) -> str:
        return self.job.upper() or "FREE"


@frozen
class Gateway(Node):
    """Places jobs on workers, core jobs first. A core job preempts any other job."""

    workers: frozenset[NodeId]
    waiting: frozenset[str] = volatile(frozenset())
    placed: frozenset[tuple[str, NodeId]] = volatile(frozenset())
    refused: frozenset[str] = volatile(frozenset())
    down: frozenset[NodeId] = volatile(frozenset())
    submitted: frozenset[str] = field(
        default=Factory(lambda self: self.waiting, takes_self=True), kw_only=True
    )
    """The jobs that were waiting at the start. Only the promises read it."""

    @property
    def free(self) -> list[NodeId]:
        """The workers that serve nothing and are not known to be down."""
        return sorted(self.workers - self.down - {worker for _, worker in self.placed})

    @choice
    def place(self) -> Steps:
        for job in self.eligible():
            for worker in self.free:
                yield self.put(job, worker).named(f"place {job} on {worker}")

    def eligible(self) -> list[str]:
        """Return the candidates for the next placement."""
        return sorted(self.waiting, key=rank)[:1]

    def put(self, job: str, worker: NodeId) -> Step:
        """Place a job on a worker."""
        placed = self.become(waiting=self.waiting - {job}, placed=self.placed | {(job, worker)})
        return placed.send(worker, Serve(job))

    @choice
    def shed(self) -> Steps:
        """If no worker is free, refuse the least important job, even if it is running."""
        if not self.waiting or self.free:
            return None
        first, last = min(self.waiting, key=rank), max(self.waiting, key=rank)
        served = max(self.placed, key=lambda one: rank(one[0]), default=None)
        if is_core(first) and served and not is_core(served[0]):
            job, worker = served
            shedding = evolve(self, placed=self.placed - {served}, refused=self.refused | {job})
            return shedding.put(first, worker).named(f"give {worker} to {first}")
        return self.become(waiting=self.waiting - {last}, refused=self.refused | {last}).named(
            f"refuse {last}"
        )

    @suspect
    def lose(self, worker: NodeId) -> Steps:
        """Requeue the job of a suspected worker."""
        if worker not in self.down:
            return self.without(worker).become(down=self.down | {worker})

    @on(Free)
    def gain(self, _: Free, worker: NodeId) -> Steps:
        """Requeue all refused jobs, because a worker has become free."""
        now = self.without(worker)
        return now.become(down=self.down - {worker}, waiting=now.waiting | self.refused, refused=frozenset())

    def without(self, worker: NodeId) -> Gateway:
        """Return the gateway with this worker's job requeued."""
        back = {job for job, who in self.placed if who == worker}
        kept = frozenset(one for one in self.placed if one[1] != worker)
        return evolve(self, placed=kept, waiting=self.waiting | back)

    def __str__(self) -> str:
        return f"REFUSED {', '.join(sorted(self.refused))}" if self.refused else "SERVES"


def is_core(job: str) -> bool:
    """Return whether a job is a core job."""
    return job.startswith("core")


def rank(job: str) -> tuple[bool, str]:
    """Return a sort key that puts important jobs first."""
    return not is_core(job), job


@needs(Excuse("if the gateway or all workers stay down", ("crashes",)))
def core_is_served(world: World) -> bool | str:
    """Every core job is being served, unless the gateway is down or each live worker serves another one."""
    workers = world.live(Worker)
    (gateway,) = world.nodes(Gateway)
    if not world.is_up(gateway):
        return True
    jobs = {*gateway.submitted, *gateway.waiting, *gateway.refused, *(job for job, _ in gateway.placed)}
    core = {job for job in jobs if job.startswith("core")}  # is_core is one of the rules under test
    served = core & {worker.job for worker in workers}
    return served == core or len(served) == len(workers) or f"{min(core - served)} is not served"


core_available: Property = eventually_always(core_is_served, name="core available")
"""While the gateway and enough workers are up, all core jobs are eventually served without interruption."""


@possible
def degrades(world: World) -> bool:
    """A non-core job can be refused."""
    return any(not is_core(job) for gateway in world.nodes(Gateway) for job in gateway.refused)


@frozen
class LoadShedding(Protocol):
    """Load shedding: when there are too few workers for all jobs, the non-core jobs are refused.

    It assumes reliable FIFO links to the workers; otherwise a worker may return to a job that was shed. The
    gateway is not replicated, so no job is placed while it is down.
    """

    name: ClassVar[str] = "load-shedding"
    network: ClassVar[Network] = Network.FIFO
    tones: ClassVar[dict[str, str]] = {"FREE": "idle", "SERVES": "good"}
    gateway_class: ClassVar[type[Gateway]] = Gateway
    assumes = (assume(losses=0, partitions=0, suspicions=0),)
    may_be_unused = (Free,)

    workers: int = parameter(2, help="number of workers, each for one job", at_least=1)
    core: int = parameter(1, help="number of core jobs", at_least=1)
    extra: int = parameter(2, help="number of non-core jobs", at_least=0)

    def nodes(self) -> dict[NodeId, Node]:
        jobs = [f"core job {k}" for k in range(1, self.core + 1)]
        jobs += [f"extra job {k}" for k in range(1, self.extra + 1)]
        workers: dict[NodeId, Node] = {name: Worker("G") for name in self.names}
        return {"G": self.gateway_class(frozenset(self.names), frozenset(jobs)), **workers}

    @property
    def names(self) -> list[NodeId]:
        """The workers' names."""
        return [f"W{k}" for k in range(1, self.workers + 1)]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.names]

    def promises(self) -> Iterable[Property]:
        return [core_available, degrades]


class ImpartialGateway(Gateway):
    """Treats all jobs as equally important."""

    def eligible(self) -> list[str]:
        return sorted(self.waiting)

    @choice
    def shed(self) -> Steps:
        if not self.free:
            for job in sorted(self.waiting):
                refusal = self.become(waiting=self.waiting - {job}, refused=self.refused | {job})
                yield refusal.named(f"refuse {job}")


class Impartial(LoadShedding):
    """Wrong: when workers are scarce any job may be refused, even a core job."""

    variant = "impartial"
    gateway_class = ImpartialGateway


AsNoted = Textbook  # the name in tests and checkpoints that were stored before 0.19
