"""Redlock: a lock over several independent Redis servers, held by the client that has a majority of them.

A client notes the time and asks every server to set the lock's key to the client's unique value if it is
absent. Keys expire, so that a crashed client does not keep the lock forever. The client holds the lock if it
sets the key on a majority within the expiry time, and only for the remainder: the validity time. Otherwise it
deletes its keys and gives up.

Sanfilippo, "Distributed locks with Redis" (redis.io, 2014), section "The Redlock algorithm"; Kleppmann, "How
to do distributed locking" (2016), and Sanfilippo's answer, "Is Redlock safe?" (2016).

Key expiry is a timeout of the server. The default *late* timeouts model Redlock's assumption that clocks run
at about the same rate: a client's validity time starts before any of its keys is set, and so ends before any
expires. Message delays are unbounded. With --timeouts early a client may pause for longer than its key lives,
and ``everyway timing redlock`` compares the two durations. With --variant clock-jump one server's key expires
at an arbitrary moment, once. As in Redis's default configuration, keys are in memory, so a crash and restart
(--crashes 1:server --restarts 1) loses them.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import Property, broken, eventually_always, possible
from everyway.invariants.mutual_exclusion import mutual_exclusion as mutual_exclusion
from everyway.language import (
    Message,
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
    timeout,
    volatile,
)


class Acquire(Message):
    """Sets the key to the client's value if it is absent."""


class Granted(Message):
    """The key was set."""


class Denied(Message):
    """Another client holds the key."""


class Release(Message):
    """Deletes the key if it holds the client's value."""


@frozen
class Server(Node):
    """Keeps one key in memory, whose value identifies the client that set it."""

    key: NodeId | None = volatile(None)

    @on(Acquire)
    def set_if_absent(self, _: Acquire, client: NodeId) -> Steps:
        if self.key is None:
            return self.become(key=client).send(client, Granted()).named("set key")
        return self.send(client, Denied()).named("deny")

    @on(Release)
    def delete(self, _: Release, client: NodeId) -> Steps:
        if self.key is not None and self.may_delete(client):
            return self.become(key=None).named("delete key")

    def may_delete(self, client: NodeId) -> bool:
        """Return whether a client may delete the key, which requires that it set it."""
        return self.key == client

    @timeout(awaiting="key", since="key")
    def let_key_run_out(self) -> Steps:
        if self.key is not None:
            return self.become(key=None).because(f"{self.key}'s key")

    def __str__(self) -> str:
        return f"{self.key}'s" if self.key else "FREE"


class Phase(Enum):
    """The phase of a client."""

    IDLE = "idle"
    ASKING = "asking"
    HOLDING = "holding"
    DONE = "done"
    GAVE_UP = "gave up"
    TOO_LATE = "too late"

    @property
    def is_over(self) -> bool:
        """Whether a client in this phase does nothing more."""
        return self in (Phase.DONE, Phase.GAVE_UP, Phase.TOO_LATE)


@frozen
class Client(Node):
    """Tries to get the lock once, and releases it."""

    servers: frozenset[NodeId]
    quorum: int
    phase: Phase = volatile(Phase.IDLE)
    granted: frozenset[NodeId] = volatile(frozenset())
    denied: frozenset[NodeId] = volatile(frozenset())
    is_late: bool = volatile(False)
    """Whether the validity time has elapsed while it was asking."""

    @choice
    def ask_for_lock(self) -> Steps:
        if self.phase is Phase.IDLE:
            return self.become(phase=Phase.ASKING).send(self.servers, Acquire())

    @choice
    def let_validity_elapse(self) -> Steps:
        """Let the validity time elapse before the replies arrive.

        This is a choice, so it precedes every late timeout of a key, even across a partition.
        """
        if self.phase is Phase.ASKING and not self.is_late:
            return self.become(is_late=True).named("validity time elapses")

    @on(Granted)
    def count_granted(self, _: Granted, server: NodeId) -> Steps:
        if self.phase is not Phase.ASKING:
            return None
        granted = self.granted | {server}
        if len(granted) < self.quorum:
            return self.become(granted=granted)
        if not self.is_in_time():
            return self.leave(Phase.TOO_LATE).named("give up")
        return self.enter(Phase.HOLDING).named("take lock")

    def is_in_time(self) -> bool:
        """Return whether less than the expiry time has elapsed, so that every granted key is still set."""
        return not self.is_late

    @on(Denied)
    def count_denied(self, _: Denied, server: NodeId) -> Steps:
        if self.phase is not Phase.ASKING:
            return None
        denied = self.denied | {server}
        if len(self.servers) - len(denied) < self.quorum:
            return self.leave(Phase.GAVE_UP).named("give up")
        return self.become(denied=denied)

    @timeout(awaiting="silent", since="is_active")
    def stop_waiting(self) -> Steps:
        """The deadline at the end of the validity time, counted from the request: give up, or stop holding."""
        if self.phase is Phase.ASKING:
            return self.leave(Phase.GAVE_UP).named("give up")
        if self.phase is Phase.HOLDING:
            return self.leave(Phase.DONE).named("stop holding")

    @property
    def silent(self) -> frozenset[NodeId]:
        """The servers whose answers it waits for."""
        return self.servers - self.granted - self.denied if self.phase is Phase.ASKING else frozenset()

    @property
    def is_active(self) -> bool:
        """Whether it asks for the lock or holds it."""
        return self.phase in (Phase.ASKING, Phase.HOLDING)

    @choice
    def release(self) -> Steps:
        """Leave the critical section, within the validity time."""
        if self.phase is Phase.HOLDING:
            return self.leave(Phase.DONE)

    @restart
    def stay_out(self) -> Steps:
        """Do not retry. Each attempt uses a new random value, so the model treats a retry as another client."""
        return self.enter(Phase.GAVE_UP)

    def enter(self, phase: Phase) -> Step:
        """Return the step to a phase in which replies are ignored."""
        return self.become(phase=phase, granted=frozenset(), denied=frozenset(), is_late=False)

    def leave(self, phase: Phase) -> Step:
        """Delete its key on all servers, because a grant may still be in flight."""
        return self.enter(phase).send(self.servers, Release())

    @property
    def holds_lock(self) -> bool:
        """Whether the client has the lock."""
        return self.phase is Phase.HOLDING

    @property
    def wants_lock(self) -> bool:
        """Whether the client waits for the servers."""
        return self.phase is Phase.ASKING

    def __str__(self) -> str:
        return self.phase.name.replace("_", " ")


# Properties.


@possible
def everybody_gets_it(world: World) -> bool:
    """All clients can get the lock, one after the other."""
    return all(client.phase is Phase.DONE for client in world.nodes(Client))


@possible
def a_majority_is_enough(world: World) -> bool:
    """A client can hold the lock without its key on every server."""
    holders = [client.id for client in world.nodes(Client) if client.holds_lock]
    return any(server.key != holder for holder in holders for server in world.live(Server))


@possible
def nobody_gets_it(world: World) -> bool:
    """Three or more clients can split the servers so that none has a majority, and all give up."""
    return all(client.phase is Phase.GAVE_UP for client in world.nodes(Client))


@eventually_always
def the_lock_is_free(world: World) -> Any:
    """Eventually every live client has finished or given up, and no live server holds a key."""
    for client in world.live(Client):
        if not client.phase.is_over:
            return broken(f"{client.id} is {client.phase.value} forever", client)
    for server in world.live(Server):
        if server.key is not None:
            return broken(f"{server.id} keeps {server.key}'s key forever", server)
    return True


@frozen
class Redlock(Protocol):
    """Redis's distributed lock: safe if clocks are accurate, no client pauses and no server loses a key."""

    name: ClassVar[str] = "redlock"
    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "ASKING": "wait",
        "HOLDING": "near",
        "DONE": "good",
        "GAVE UP": "stop",
        "TOO LATE": "stop",
    }
    server_class: ClassVar[type[Server]] = Server
    client_class: ClassVar[type[Client]] = Client
    # Clocks are accurate, no client pauses, and a crashed server stays down until its keys have expired.
    assumes = (assume("mutual exclusion", restarts=0, premature=0),)
    may_be_unused = ("stop_waiting", "timeouts")

    servers: int = parameter(3, help="how many servers keep the lock", at_least=1)
    clients: int = parameter(2, help="how many clients try to get the lock, each once", at_least=1)

    @property
    def quorum(self) -> int:
        """Number of servers on which a client must set the key."""
        return self.servers // 2 + 1

    def nodes(self) -> dict[NodeId, Node]:
        servers = self.server_names
        clients = {name: self.client_class(frozenset(servers), self.quorum) for name in self.client_names}
        return clients | {name: self.server_class() for name in servers}

    @property
    def server_names(self) -> list[NodeId]:
        """The servers' names."""
        return [f"S{k}" for k in range(1, self.servers + 1)]

    @property
    def client_names(self) -> list[NodeId]:
        """The clients' names."""
        return [f"C{k}" for k in range(1, self.clients + 1)]

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.client_names, self.server_names]

    def promises(self) -> Iterable[Property]:
        promised = [mutual_exclusion, everybody_gets_it, the_lock_is_free]
        # Under time bounds, only a rival can keep a client's key off a server.
        return [*promised, a_majority_is_enough] if self.servers > 2 and self.clients > 1 else promised

    def extra_promises(self) -> Iterable[Property]:
        return [nobody_gets_it]


# Variants. Each changes one thing in the protocol above.


@frozen
class JumpyServer(Server):
    """A server whose clock may jump ahead."""

    jumps_left: int = durable(1)

    @choice
    def jump_ahead(self) -> Steps:
        """The clock jumps ahead, and the key runs out before its time."""
        if self.jumps_left and self.key is not None:
            jumped = self.become(key=None, jumps_left=self.jumps_left - 1)
            return jumped.because(f"it had {self.key}'s key")


class ClockJump(Redlock):
    """Wrong: the clock of one server jumps ahead once; its key runs out, and another client gets a majority."""

    variant = "clock-jump"

    def nodes(self) -> dict[NodeId, Node]:
        return super().nodes() | {"S1": JumpyServer()}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.client_names, self.server_names[1:]]


@frozen
class PersistentServer(Server):
    """Writes its key to disk before it replies."""

    key: NodeId | None = durable(None)


class Persistent(Redlock):
    """Every server writes its key to disk before it replies (appendfsync always), so crashes are harmless."""

    variant = "persistent"
    assumes = (assume("mutual exclusion", premature=0),)
    server_class = PersistentServer


@frozen
class ShyServer(Server):
    """Ignores requests after a restart, until every key that it may have lost has expired."""

    clients: frozenset[NodeId] = frozenset()
    is_silent: bool = volatile(False)

    @restart
    def keep_silent(self) -> Steps:
        return self.become(is_silent=True)

    @on(Acquire)
    def set_if_absent(self, acquire: Acquire, client: NodeId) -> Steps:
        return None if self.is_silent else super().set_if_absent(acquire, client)

    @timeout(awaiting="clients")  # the silence outlasts the validity of each lock
    def speak_again(self) -> Steps:
        if self.is_silent:
            return self.become(is_silent=False)

    def __str__(self) -> str:
        return "SILENT" if self.is_silent else super().__str__()


class DelayedRestart(Redlock):
    """A restarted server ignores requests for one expiry time, so crashes are harmless if clocks are accurate."""

    variant = "delayed-restart"
    assumes = (assume("mutual exclusion", premature=0),)
    server_class = ShyServer

    def nodes(self) -> dict[NodeId, Node]:
        return super().nodes() | dict.fromkeys(
            self.server_names, ShyServer(clients=frozenset(self.client_names))
        )


@frozen
class HalfQuorum(Redlock):
    """Wrong: half of the servers form a quorum, but two halves need not intersect."""

    variant: ClassVar[str] = "half-quorum"

    servers: int = parameter(2, help="how many servers keep the lock", at_least=2)
    clients: int = parameter(2, help="how many clients try to get the lock, each once", at_least=1)

    @property
    def quorum(self) -> int:
        return (self.servers + 1) // 2


class CarelessServer(Server):
    """Deletes the key regardless of which client set it."""

    def may_delete(self, client: NodeId) -> bool:
        return True


@frozen
class DeleteAny(Redlock):
    """Wrong: a release does not check the key's owner, so a client that gives up frees another client's lock."""

    variant: ClassVar[str] = "delete-any"
    server_class: ClassVar[type[Server]] = CarelessServer

    servers: int = parameter(1, help="how many servers keep the lock", at_least=1)
    clients: int = parameter(3, help="how many clients try to get the lock, each once", at_least=1)


class CarefreeClient(Client):
    """Does not check the elapsed time when it has a majority."""

    def is_in_time(self) -> bool:
        return True


class NoElapsedCheck(Redlock):
    """Wrong: a client takes the lock however long the replies took, and so counts keys that have expired."""

    variant = "no-elapsed-check"
    client_class = CarefreeClient
