"""ABD: a single-writer, multi-reader atomic register that tolerates the crash of a minority of its servers.

Every server stores a value with a tag. The writer gives a new value the next tag and waits until a majority
has stored it. A reader queries a majority and picks the value with the highest tag. It writes that value back
to a majority before returning it, so that no later read returns an older one.

Attiya, Bar-Noy & Dolev, "Sharing memory robustly in message-passing systems" (1995), section 3; multiple
writers as in Lynch & Shvartsman, "Robust emulation of shared memory using dynamic quorum-acknowledged
broadcasts" (1997). Tags are unbounded, as in the first protocol of the 1995 paper.
"""

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import Property, broken, every_step, possible, recoverable
from everyway.invariants.consistency import (
    Call,
    Gone,
    Invoked,
    Linearizability,
    Register,
    Returned,
    is_linearizable,
)
from everyway.language import (
    REMOVED,
    Action,
    Event,
    Message,
    Node,
    NodeId,
    Observer,
    Process,
    Protocol,
    Step,
    Steps,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    volatile,
)


@frozen
class Version:
    """A value with its tag: a sequence number, and the writer's name to break ties."""

    number: int
    writer: NodeId
    value: str

    @property
    def tag(self) -> tuple[int, NodeId]:
        """The key by which versions are ordered."""
        return self.number, self.writer

    def __str__(self) -> str:
        return f"{self.value} (tag {self.number})"


FIRST = Version(0, "", "0")
"""The initial contents of the register."""


class Ask(Message):
    """Query for the server's current version."""


@frozen
class Have(Message):
    """The server's current version, in reply to a query."""

    version: Version


@frozen
class Store(Message):
    """Request to store a version, unless the server has a newer one."""

    version: Version


class Stored(Message):
    """Acknowledgement that the server has this version or a newer one."""


@frozen
class Server(Process):
    """Stores the newest version that it has received."""

    version: Version = durable(FIRST)

    @on(Ask)
    def tell(self) -> Steps:
        return self.answer(Have(self.version))

    @on(Store)
    def store(self, store: Store) -> Steps:
        """Store a version if it is newer, and acknowledge it in either case."""
        kept = store.version if self.is_newer(store.version) else self.version
        return self.become(version=kept).answer(Stored())

    def is_newer(self, version: Version) -> bool:
        """Return whether a version replaces the stored one."""
        return version.tag > self.version.tag

    def __str__(self) -> str:
        return str(self.version)


class Phase(Enum):
    """The phase of a client's current operation."""

    IDLE = "idle"
    ASKING = "asking"
    STORING = "storing"


@frozen
class Client(Process):
    """Runs operations sequentially, each in one or two rounds that end when a quorum has replied."""

    servers: frozenset[NodeId]
    quorum: int
    store_quorum: int
    """Size of a write quorum."""
    operations: int
    """Total number of operations to run."""
    begun: int = durable(0)
    """Number of operations started so far."""
    phase: Phase = volatile(Phase.IDLE)
    newest: Version = volatile(FIRST)
    """In the query phase, the newest version received; in the store phase, the version being stored."""
    returned: int = volatile(0)
    """Number of operations that have returned, as opposed to being given up."""

    @property
    def can_begin(self) -> bool:
        """Whether it can begin an operation."""
        return self.phase is Phase.IDLE and self.begun < self.operations

    @property
    def answered(self) -> int:
        """Number of servers that have replied in this round."""
        return len(self.servers - self.calls)

    def store(self, version: Version, **changes: Any) -> Step:
        """Begin the round in which a version is stored."""
        storing = self.become(phase=Phase.STORING, newest=version, **changes)
        return storing.call(self.servers, Store(version))

    @on(Stored)
    def count_stored(self) -> Steps:
        return self.stay() if self.answered < self.store_quorum else self.finish(self.newest)

    def finish(self, version: Version) -> Step:
        """Return from the operation."""
        raise NotImplementedError

    def end(self, **changes: Any) -> Step:
        """Return the step that makes the client idle again. By itself, this gives the operation up."""
        return self.become(phase=Phase.IDLE, newest=FIRST, **changes).hang_up()


@frozen
class Asking(Client):
    """A client that queries the servers before it stores."""

    def ask(self) -> Step:
        """Begin an operation by querying the servers."""
        return self.become(phase=Phase.ASKING, begun=self.begun + 1).call(self.servers, Ask())

    @on(Have)
    def count_answer(self, have: Have) -> Steps:
        newest = max(self.newest, have.version, key=lambda version: version.tag)
        return self.become(newest=newest) if self.answered < self.quorum else self.go_on(newest)

    def go_on(self, newest: Version) -> Step:
        """Continue the operation after a quorum has replied to the query."""
        raise NotImplementedError


@frozen
class Reader(Asking):
    """A client that reads the register."""

    role: ClassVar[str] = "reader"

    has_read: str = volatile("")
    """The result of its last read."""

    @choice
    def read(self) -> Steps:
        """Begin a read by querying the servers."""
        if self.can_begin:
            return self.ask()

    def go_on(self, newest: Version) -> Step:
        """Write back: store the version at a quorum before it is returned."""
        return self.store(newest).named(f"write {newest.value} back")

    def finish(self, version: Version) -> Step:
        return self.end(has_read=version.value, returned=self.returned + 1).named(f"return {version.value}")

    def __str__(self) -> str:
        return f"READ {self.has_read}" if self.phase is Phase.IDLE and self.has_read else self.phase.name


@frozen
class Writer(Client):
    """Writes values sequentially. As the only writer, it knows the highest tag without a query."""

    role: ClassVar[str] = "writer"

    values: tuple[str, ...] = ()

    @choice
    def write(self) -> Steps:
        """Store the next value under the next tag."""
        if self.can_begin:
            return self.begin().named(f"write {self.values[self.begun]}")

    def begin(self) -> Step:
        """Begin to write the next value."""
        version = Version(self.begun + 1, self.id, self.values[self.begun])
        return self.store(version, begun=self.begun + 1)

    def finish(self, version: Version) -> Step:
        return self.end(returned=self.returned + 1).named(f"{version.value} is written")


# Properties.


def returns(before: Client, after: Client, message: object) -> bool:
    """Return whether a step that ends an operation completes it. Otherwise the client gives up."""
    if after.returned > before.returned:
        return True
    # A step that bypasses ``finish`` also returns if it is local, takes an acknowledgement, or has a new result.
    if before.phase is Phase.IDLE or isinstance(message, Stored):
        return True
    if isinstance(before, Reader) and isinstance(after, Reader):
        return after.has_read not in ("", before.has_read)
    return False


def calls(event: Event) -> Iterator[Invoked | Returned | Gone]:
    """Yield the invocations and responses that a step adds to the history."""
    before, after = event.before, event.after
    if not isinstance(before, Client) or not isinstance(after, Client):
        return
    if event.action.resets_node:
        if after.phase is Phase.IDLE:
            yield Gone(after.id)
        return
    if not event.action.wrote:  # a crash has undone the change, but a write may have left
        stores = [one.message for one in event.action.sent if isinstance(one.message, Store)]
        if stores and isinstance(before, Writer) and before.phase is Phase.IDLE:
            yield Invoked(Call(after.id, "write", stores[0].version.value))
        return
    if before.phase is Phase.IDLE:
        if after.phase is Phase.IDLE and after.begun == before.begun:
            return
        if isinstance(after, Writer):
            yield Invoked(Call(after.id, "write", after.values[after.begun - 1]))
        else:
            yield Invoked(Call(after.id, "read"))
    if after.phase is not Phase.IDLE:
        return
    if returns(before, after, event.message):
        yield Returned(after.id, after.has_read if isinstance(after, Reader) else None)
    else:
        yield Gone(after.id)


@every_step
def versions_only_grow(before: World, action: Action, after: World) -> Any:
    """No server goes back to an older version."""
    for was, now in zip(before.nodes(Server), after.nodes(Server), strict=True):
        if now.version.tag < was.version.tag:
            return broken(f"{now.id} had {was.version}, and now {now.version}", now)
    return True


@possible
def a_value_is_read(world: World) -> bool:
    """A reader can return a value that was written."""
    return any(reader.has_read not in ("", FIRST.value) for reader in world.nodes(Reader))


@recoverable
def operations_can_end(world: World) -> Any:
    """Every live client can always still complete all its operations."""
    for client in world.live(Client):
        if client.phase is not Phase.IDLE or client.begun < client.operations:
            return broken(f"{client.id}, which is {client.phase.value}, can never end its operations", client)
    return True


@frozen
class Abd(Protocol):
    """ABD: a single-writer atomic register that tolerates the crash of a minority of its servers."""

    name: ClassVar[str] = "abd"
    tones: ClassVar[dict[str, str]] = {"IDLE": "idle", "ASKING": "wait", "STORING": "near"} | {
        f"READ {value}": "good" for value in (FIRST.value, "a1", "a2", "b1", "b2")
    }
    server_class: ClassVar[type[Server]] = Server
    writer_class: ClassVar[type[Writer]] = Writer
    reader_class: ClassVar[type[Reader]] = Reader
    assumes = (
        assume("operations can end", losses=0, crashes=1),
    )  # links are reliable, and a majority stays up

    servers: int = parameter(3, help="how many servers keep the register", at_least=1)
    readers: int = parameter(1, help="number of readers", at_least=0)
    reads: int = parameter(2, help="how often each reader reads", at_least=1)
    writes: int = parameter(1, help="how often each writer writes", at_least=1)

    @property
    def quorum(self) -> int:
        """Size of a read quorum."""
        return self.servers // 2 + 1

    @property
    def store_quorum(self) -> int:
        """Size of a write quorum."""
        return self.quorum

    @property
    def writer_count(self) -> int:
        """How many writers there are."""
        return 1

    def nodes(self) -> dict[NodeId, Node]:
        servers = frozenset(self.server_names)
        readers = {
            name: self.reader_class(servers, self.quorum, self.store_quorum, self.reads)
            for name in self.reader_names
        }
        return (
            {f"W{k}": self.writer(k, servers) for k in range(1, self.writer_count + 1)}
            | readers
            | {name: self.server_class() for name in self.server_names}
        )

    def writer(self, number: int, servers: frozenset[NodeId]) -> Writer:
        """Return a writer, whose values are a1, a2, ... for the first, b1, b2, ... for the second."""
        values = tuple(f"{chr(ord('a') + number - 1)}{k}" for k in range(1, self.writes + 1))
        return self.writer_class(servers, self.quorum, self.store_quorum, self.writes, values=values)

    @property
    def server_names(self) -> list[NodeId]:
        """The servers' names."""
        return [f"S{k}" for k in range(1, self.servers + 1)]

    @property
    def reader_names(self) -> list[NodeId]:
        """The readers' names."""
        return [f"R{k}" for k in range(1, self.readers + 1)]

    def observers(self) -> dict[str, Observer]:
        return {"history": Linearizability(Register(FIRST.value), calls)}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.server_names, self.reader_names]

    def promises(self) -> Iterable[Property]:
        shared = [is_linearizable(), versions_only_grow, operations_can_end]
        return [*shared, a_value_is_read] if self.readers else shared


# Variants. Each changes one thing in the protocol above.


class HastyReader(Reader):
    """Returns the value that it found without writing it back."""

    count_stored = REMOVED

    def go_on(self, newest: Version) -> Step:
        return self.finish(newest)


class NoWriteBack(Abd):
    """Wrong: a reader does not write its result back, so a later read may return an older value."""

    variant = "no-write-back"
    reader_class = HastyReader


@frozen
class HalfQuorum(Abd):
    """Wrong: half of the servers form a quorum. Two halves need not intersect, so a read misses a completed write."""

    variant: ClassVar[str] = "half-quorum"

    servers: int = parameter(2, help="how many servers keep the register", at_least=2)
    readers: int = parameter(1, help="number of readers", at_least=0)
    reads: int = parameter(1, help="how often each reader reads", at_least=1)
    writes: int = parameter(1, help="how often each writer writes", at_least=1)

    @property
    def quorum(self) -> int:
        return (self.servers + 1) // 2


class ObedientServer(Server):
    """Stores every version that arrives, whatever its tag."""

    def is_newer(self, version: Version) -> bool:
        return True


class NoTagCheck(Abd):
    """Wrong: a server stores the version that arrives last, so a delayed message restores an old value."""

    variant = "no-tag-check"
    server_class = ObedientServer


@frozen
class ForgetfulServer(Server):
    """Keeps its version in memory only."""

    version: Version = volatile(FIRST)


@frozen
class ForgetOnCrash(Abd):
    """Wrong: servers keep the value in memory only, so a crash and restart can lose a write."""

    variant: ClassVar[str] = "forget-on-crash"
    server_class: ClassVar[type[Server]] = ForgetfulServer

    servers: int = parameter(3, help="how many servers keep the register", at_least=1)
    readers: int = parameter(1, help="number of readers", at_least=0)
    reads: int = parameter(1, help="how often each reader reads", at_least=1)
    writes: int = parameter(1, help="how often each writer writes", at_least=1)


@frozen
class WriteAll(Abd):
    """Read one, write all: safe, and a query needs only one reply, but a single server crash blocks all clients."""

    variant: ClassVar[str] = "write-all"
    assumes = (assume("operations can end", losses=0, crashes=0),)

    servers: int = parameter(3, help="how many servers keep the register", at_least=1)
    readers: int = parameter(1, help="number of readers", at_least=0)
    reads: int = parameter(1, help="how often each reader reads", at_least=1)
    writes: int = parameter(1, help="how often each writer writes", at_least=1)

    @property
    def quorum(self) -> int:
        return 1

    @property
    def store_quorum(self) -> int:
        return self.servers


@frozen
class AskingWriter(Asking, Writer):
    """Queries the servers for the highest tag before it picks the next one."""

    def begin(self) -> Step:
        return self.ask()

    def go_on(self, newest: Version) -> Step:
        value = self.values[self.begun - 1]
        return self.store(Version(newest.number + 1, self.id, value)).named(f"store {value}")


@frozen
class MultiWriter(Abd):
    """Multiple writers (Lynch & Shvartsman 1997): each first queries a quorum for the highest tag."""

    variant: ClassVar[str] = "multi-writer"
    writer_class: ClassVar[type[Writer]] = AskingWriter
    assumes = (assume("operations can end", losses=0, crashes=0),)  # both servers are needed

    servers: int = parameter(2, help="how many servers keep the register", at_least=1)
    readers: int = parameter(1, help="number of readers", at_least=0)
    reads: int = parameter(1, help="how often each reader reads", at_least=1)
    writes: int = parameter(1, help="how often each writer writes", at_least=1)
    writers: int = parameter(2, help="number of writers", at_least=1)

    @property
    def writer_count(self) -> int:
        return self.writers


class OwnCount(MultiWriter):
    """Wrong: each of several writers counts only its own writes, so a new value may get an older tag."""

    variant = "own-count"
    writer_class = Writer


class NamelessWriter(AskingWriter):
    """Leaves its name out of the tag."""

    def store(self, version: Version, **changes: Any) -> Step:
        return super().store(Version(version.number, "", version.value), **changes)


class NoTieBreak(MultiWriter):
    """Wrong: tags omit the writer's name, so two values can tie for newest. The bug needs two reads to show."""

    variant = "no-tie-break"
    writer_class = NamelessWriter
