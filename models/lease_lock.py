"""A lock with leases, clients that may pause, and a storage that checks fencing tokens.

A lock service grants the lock for a limited time, so that a crashed client does not keep it forever. But a
client that pauses, or whose message is delayed, may write after its lease has expired and another client
holds the lock. Each grant therefore carries an increasing fencing token, and the storage refuses a write
whose token is lower than one that it has seen.

Gray & Cheriton, "Leases: an efficient fault-tolerant mechanism for distributed file cache consistency"
(1989); Kleppmann, "How to do distributed locking" (2016), section "Making the lock safe with fencing".

The model is untimed: lease expiry is a timeout of the service. An *early* timeout, the default here, may fire
at any moment, which models unbounded pauses, delays and clock drift. A *late* timeout fires only when nothing
else can happen, which models accurate clocks, no pauses and long enough leases.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import Any, ClassVar

from attrs import frozen

from everyway.invariants import Property, always, broken, eventually_always, every_step, possible
from everyway.invariants.machinery.needs import Excuse, needs
from everyway.invariants.machinery.write_order import WriteOrder
from everyway.invariants.mutual_exclusion import mutual_exclusion as mutual_exclusion
from everyway.language import (
    LATER,
    REMOVED,
    Action,
    Envelope,
    Event,
    Kind,
    Message,
    ModelError,
    Node,
    NodeId,
    Observer,
    Protocol,
    Steps,
    Timeouts,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    timeout,
    volatile,
)
from everyway.language.assumption import Assumption


class Acquire(Message):
    """Requests the lock."""


@frozen
class Granted(Message):
    """Grants the lock with a fencing token, until the lease expires."""

    token: int


@frozen
class Release(Message):
    """Releases the lock that was granted with this token."""

    token: int


@frozen
class Write(Message):
    """A write with its fencing token."""

    token: int


class Written(Message):
    """The write was applied."""


class Refused(Message):
    """The write was refused because its token is stale."""


@frozen
class LockService(Node):
    """Grants the lock to one client at a time. Other requests wait."""

    holder: NodeId | None = durable(None)
    token: int = durable(0)
    """The token of the last grant."""

    @on(Acquire)
    def grant(self, _: Acquire, client: NodeId) -> Steps:
        if self.holder is not None:
            return LATER
        granted = self.become(holder=client, token=self.token + 1)
        return granted.send(client, Granted(self.token + 1))

    @timeout(awaiting="holder")
    def let_lease_run_out(self) -> Steps:
        """Let the lease expire, without notifying its holder."""
        if self.holder is not None:
            return self.become(holder=None).because(f"the lease of {self.holder}")

    @on(Release)
    def take_back(self, release: Release, client: NodeId) -> Steps:
        """Release the lock, unless it has been granted again since."""
        if self.holder == client and release.token == self.token:
            return self.become(holder=None)

    def __str__(self) -> str:
        return f"{self.holder} HAS IT" if self.holder else "FREE"


class Phase(Enum):
    """The phase of a client."""

    IDLE = "idle"
    WAITING = "waiting"
    HOLDING = "holding"
    CHECKING = "checking"
    WRITING = "writing"
    WROTE = "wrote"
    REFUSED = "refused"

    @property
    def is_over(self) -> bool:
        """Whether a client in this phase does nothing more."""
        return self in (Phase.WROTE, Phase.REFUSED)


@frozen
class Client(Node):
    """Acquires the lock, writes once, and releases it. It may pause indefinitely between any two steps."""

    service: NodeId
    storage: NodeId
    phase: Phase = volatile(Phase.IDLE)
    token: int = volatile(0)

    @choice
    def ask_for_lock(self) -> Steps:
        if self.phase is Phase.IDLE:
            return self.become(phase=Phase.WAITING).send(self.service, Acquire())

    @on(Granted)
    def take_lock(self, granted: Granted) -> Steps:
        if self.phase is Phase.WAITING:
            return self.become(phase=Phase.HOLDING, token=granted.token)

    @choice
    def write(self) -> Steps:
        """Write to the storage, in the belief that the lock is still held."""
        if self.phase is Phase.HOLDING:
            return self.become(phase=Phase.WRITING).send(self.storage, Write(self.token))

    @on(Written)
    def release(self) -> Steps:
        if self.phase is Phase.WRITING:
            return self.become(phase=Phase.WROTE).send(self.service, Release(self.token))

    @on(Refused)
    def give_up(self) -> Steps:
        if self.phase is Phase.WRITING:
            return self.become(phase=Phase.REFUSED)

    @property
    def holds_lock(self) -> bool:
        """Whether the client believes that it holds the lock. If clients may pause, two can believe so."""
        return self.phase in (Phase.HOLDING, Phase.CHECKING, Phase.WRITING)

    @property
    def wants_lock(self) -> bool:
        """Whether the client waits for the lock."""
        return self.phase is Phase.WAITING


@frozen
class Storage(Node):
    """Applies writes, and remembers the highest token that it has seen.

    If you make it queue, skip or log writes, the promise "no stale write" needs to know what its data is:

    - Add ``stored_write: object = durable(None)``. Set it to ``(client, token)`` wherever the data is stored.
    - List the fields that hold waiting writes, and are empty otherwise, as in ``queues = ("inbox",)``.
    - List any other fields that are not the data, as in ``bookkeeping = ("requests",)``. Add the names of the
      messages that it sends to nodes other than its clients, if those nodes do not store the data.

    The promise trusts these lists. It is meant for a single storage.
    """

    seen: int = durable(0)

    @on(Write)
    def write(self, write: Write, client: NodeId) -> Steps:
        if self.accepts(write):
            return self.become(seen=max(self.seen, write.token)).send(client, Written())
        return self.send(client, Refused()).named("refuse")

    def accepts(self, write: Write) -> bool:
        """Return whether a write is accepted."""
        return write.token >= self.seen

    def __str__(self) -> str:
        return f"has seen {self.seen}" if self.seen else "untouched"


# Properties.


@frozen
class InOrder(WriteOrder):
    """Records the order of grants, and detects a write that is applied out of that order."""

    client_class = Client
    storage_class = Storage
    grant_class = Granted
    write_class = Write
    confirmation_class = Written
    refusal_class = Refused
    number_field = "token"
    highest_field = "seen"

    def has_acquired(self, client: Any) -> bool:
        return bool(client.holds_lock) or self.has_sent_write(client)

    def has_sent_write(self, client: Any) -> bool:
        return client.phase in (Phase.WRITING, Phase.WROTE)

    def has_succeeded(self, client: Any) -> bool:
        return client.phase is Phase.WROTE


@always
def no_stale_write(world: World) -> Any:
    """An earlier holder's write is never applied after a later holder's. Confirming counts as applying, unless
    the storage has stored_write.
    """
    history = world.observer("order")
    if history.stale is None:
        history.refuse_doubt(world)
        return True
    if not history.places_of(history.stale):
        return broken(f"{history.stale} overwrote another's write without having had the lock", history.stale)
    newer, _ = history.granted[history.newest]
    effect = "was refused, but changed the storage" if history.is_stale_refused else "was applied"
    return broken(
        f"{history.stale}'s write {effect} after that of {newer}, which held the lock later", history.stale
    )


@frozen
class LeaseExpiry(Observer):
    """Records whether the current lease can have expired, for an edited service that keeps an expired holder."""

    is_possible: bool = False
    """Whether a timeout, choice, suspicion or message of the holder has changed the service during this lease."""

    def observe(self, event: Event) -> LeaseExpiry:
        was, now = event.before, event.after
        if not (isinstance(was, LockService) and isinstance(now, LockService)):
            return self
        if now.holder != was.holder or now.token != was.token:
            return LeaseExpiry()
        request = event.action.envelope
        is_from_holder = request and request.sender == was.holder
        is_own_step = event.kind in (Kind.TIMEOUT, Kind.CHOICE, Kind.SUSPICION)
        # A has_expired that is true from the grant onward says nothing about this lease.
        was_valid = getattr(was, "has_expired", False) is not True
        if now != was and was_valid and (is_own_step or is_from_holder):
            return LeaseExpiry(is_possible=True)
        return self


def lease_has_expired(service: LockService, world: World) -> bool:
    """Return whether the service still has a holder whose lease has expired."""
    is_possible = "expiry" in world.roster.observers and world.observer("expiry").is_possible
    has_expired = is_possible and getattr(service, "has_expired", None)
    if not isinstance(has_expired, bool):
        raise ModelError(
            "cannot tell whether a lease had expired when a message ended it.\n"
            "Give the lock service a Boolean field or @property has_expired, which says so for the current lease."
        )
    return has_expired


def names_current_lease(message: Message, service: LockService) -> bool:
    """Return whether a message has the current token, or is a ``Release`` from which an edit has removed the token."""
    default = service.token if isinstance(message, Release) else None
    return getattr(message, "token", default) == service.token


def is_release_by_holder(envelope: Envelope, service: LockService, world: World) -> bool:
    """Return whether a message is from the holder, and either names its lease or arrives while that is unused."""
    if envelope.sender != service.holder:
        return False
    holder = world[envelope.sender]
    is_in_use = isinstance(holder, Client) and holder.holds_lock and holder.token == service.token
    is_named = names_current_lease(envelope.message, service)
    interrupts_holder = is_in_use and not is_named
    return not interrupts_holder


@every_step
def only_the_holder_releases(before: World, action: Action, after: World) -> Any:
    """No message ends an unexpired lease, except its holder's release of that lease.

    The service itself may end a lease at any time, as a timeout does. That step frees the lock, or makes the service's
    ``has_expired`` true. So a wrong release is not detected if the service acts on it only in a later step.
    """
    (was,), (now,), envelope = before.nodes(LockService), after.nodes(LockService), action.envelope
    grantees = [one.to for one in action.sent if isinstance(one.message, Granted)]
    if grantees and not action.crashed and now.token != was.token and now.holder not in grantees:
        state = "free" if now.holder is None else f"held by {now.holder}"
        return broken(f"{now.id} granted the lock to {grantees[0]}, and still regards it as {state}", now)
    marks_expired = getattr(now, "has_expired", False) and not getattr(was, "has_expired", False)
    ends_lease = was.holder is not None and (now.holder != was.holder or marks_expired)
    if envelope is None or action.crashed or not ends_lease:
        return True
    may_end_lease = is_release_by_holder(envelope, was, before) or lease_has_expired(was, before)
    if may_end_lease:
        return True
    if envelope.sender == was.holder:
        return broken(f"a message of {was.holder} ended a lease that it had not released", envelope.sender)
    verb = "took" if now.holder == envelope.sender else "released"
    return broken(f"{envelope.sender} {verb} the lock of {was.holder}", [envelope.sender, str(was.holder)])


@possible
def everybody_writes(world: World) -> bool:
    """The writes of all clients can be applied."""
    is_stored = all(getattr(storage, "stored_write", True) for storage in world.nodes(Storage))
    have_written = all(client.phase is Phase.WROTE for client in world.nodes(Client))
    return is_stored and have_written


def live_clients_have_ended(world: World) -> Any:
    """Return True if every live client has a reply to its write, and otherwise the violation."""
    for client in world.live(Client):
        if not client.phase.is_over:
            return broken(f"{client.id} is {client.phase.value} forever", client)
    return True


@eventually_always
def everybody_ends(world: World) -> Any:
    """Every live client eventually gets the lock and a reply to its write, even if others crash."""
    return live_clients_have_ended(world)


@eventually_always
@needs(Excuse("if the service or the storage stays down", ("crashes",)))
def no_client_blocks_others(world: World) -> Any:
    """While the service and the storage are up, every live client ends, because a crashed holder's lease expires."""
    servers_are_up = bool(world.live(LockService)) and bool(world.live(Storage))
    return not servers_are_up or live_clients_have_ended(world)


@frozen
class LeaseLock(Protocol):
    """A lock with leases and fencing tokens: a client that pauses too long cannot overwrite later writes."""

    name: ClassVar[str] = "lease-lock"
    timeouts: ClassVar[Timeouts] = Timeouts.EARLY
    tones: ClassVar[dict[str, str]] = {
        "IDLE": "idle",
        "WAITING": "wait",
        "HOLDING": "near",
        "CHECKING": "near",
        "WRITING": "near",
        "WROTE": "good",
        "REFUSED": "stop",
    }
    service_class: ClassVar[type[LockService]] = LockService
    client_class: ClassVar[type[Client]] = Client
    storage_class: ClassVar[type[Storage]] = Storage
    assumes: ClassVar[tuple[Assumption, ...]] = (
        assume("everybody ends", losses=0, crashes=0, partitions=0),
        assume("no client blocks others", losses=0, restarts=0, partitions=0),
    )

    clients: int = parameter(3, help="how many clients take the lock, each once", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        clients = {name: self.client_class(service="L", storage="S") for name in self.client_names}
        return {"L": self.service_class(), **clients, "S": self.storage_class()}

    @property
    def client_names(self) -> list[NodeId]:
        """The clients' names."""
        return [f"C{k}" for k in range(1, self.clients + 1)]

    def observers(self) -> dict[str, Observer]:
        return {"order": InOrder(), "expiry": LeaseExpiry()}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.client_names]

    def promises(self) -> Iterable[Property]:
        return [
            no_stale_write,
            only_the_holder_releases,
            everybody_writes,
            everybody_ends,
            no_client_blocks_others,
        ]


# Variants. Each changes one thing in the protocol above.


class TrustingStorage(Storage):
    """Accepts every write."""

    def accepts(self, write: Write) -> bool:
        return True


class Unrefused(Client):
    """A client of a storage that refuses nothing."""

    give_up = REMOVED


class NoFencing(LeaseLock):
    """Wrong: the storage ignores the tokens, so a paused client can overwrite a later holder's write."""

    variant = "no-fencing"
    client_class = Unrefused
    storage_class = TrustingStorage


class Synchronous(NoFencing):
    """No fencing, but clocks are accurate and no client pauses, so a lease expires only if its holder crashed."""

    variant = "synchronous"
    timeouts = Timeouts.LATE
    # Every message arrives once and in time. Client crashes are harmless, but the crash budget includes the
    # storage.
    assumes = (assume(losses=0, duplicates=0, crashes=0, partitions=0, premature=0),)

    def promises(self) -> Iterable[Property]:
        return [*super().promises(), mutual_exclusion]


@frozen
class Check(Message):
    """Asks whether the lease with this token is still valid."""

    token: int


class Valid(Message):
    """The lease is valid."""


class Expired(Message):
    """The lease has expired."""


class AnsweringService(LockService):
    """Tells a client whether it still has the lock."""

    @on(Check)
    def tell(self, check: Check, client: NodeId) -> Steps:
        is_valid = self.holder == client and check.token == self.token
        return self.send(client, Valid() if is_valid else Expired())


class CheckingClient(Unrefused):
    """Asks whether it still has the lock before it writes."""

    @choice
    def write(self) -> Steps:
        if self.phase is Phase.HOLDING:
            return self.become(phase=Phase.CHECKING).send(self.service, Check(self.token)).named("check")

    @on(Valid)
    def write_now(self) -> Steps:
        """Write, since the lease was valid when the service replied."""
        if self.phase is Phase.CHECKING:
            return self.become(phase=Phase.WRITING).send(self.storage, Write(self.token))

    @on(Expired)
    def leave(self) -> Steps:
        """Write nothing."""
        if self.phase is Phase.CHECKING:
            return self.become(phase=Phase.REFUSED)


class CheckFirst(NoFencing):
    """Wrong: a client checks its lease just before writing instead of fencing, but it may pause after the check."""

    variant = "check-first"
    service_class = AnsweringService
    client_class = CheckingClient


@frozen
class ForgetfulService(LockService):
    """Keeps the holder and the token in memory only."""

    holder: NodeId | None = volatile(None)
    token: int = volatile(0)


class ForgetOnCrash(LeaseLock):
    """Wrong: the service keeps the last token in memory, and later reissues it (--crashes 1:L --restarts 1)."""

    variant = "forget-on-crash"
    service_class = ForgetfulService


class PatientService(LockService):
    """Waits until the lock is released."""

    let_lease_run_out = REMOVED


class NoLease(NoFencing):
    """Wrong: the lock never expires. That is safe, but a crashed holder blocks the others (--crashes 1:client)."""

    variant = "no-lease"
    service_class = PatientService
    assumes = (*LeaseLock.assumes, assume(duplicates=0))  # without fencing, a repeated write is stale
