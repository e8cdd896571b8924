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

from attrs import asdict, evolve, frozen

from everyway.invariants import Property, always, broken, eventually_always, every_step, possible
from everyway.invariants.machinery.needs import Excuse, needs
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

    If you make it queue, skip or log writes, add a field ``stored_write`` for the promise "no stale write". Set it to
    ``(client, token)`` wherever the data is stored. If ``Written`` is sent before that, add ``confirms_early = True``.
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

EARLY_CONFIRMATION = "confirmed a write before it appeared in stored_write"


def changed_added_fields(event: Event) -> frozenset[str]:
    """Return the fields that an edit has added to the storage, and that a step of it changes."""
    assert event.before is not None
    before = asdict(event.before, recurse=False)
    changed = frozenset(field for field, value in before.items() if getattr(event.after, field) != value)
    return changed - {"seen"}


def recipients(event: Event, kind: type[Message]) -> set[NodeId]:
    """Return the nodes to which a step sends a kind of message."""
    return {envelope.to for envelope in event.action.sent if isinstance(envelope.message, kind)}


@frozen
class InOrder(Observer):
    """Records the order of grants, and detects a write that is applied out of that order.

    The *place* of a write is the index of its grant. An added field of the storage may be data or mere bookkeeping.
    Where the verdict depends on which it is, the observer records a ``doubt``, unless the storage has ``stored_write``.
    """

    granted: tuple[tuple[NodeId, int], ...] = ()
    """The client and token of each grant."""
    newest: int = -1
    """The index of the latest grant whose write was applied."""
    stale: NodeId | None = None
    """The client whose write was applied after that of a later holder."""

    # The following fields change only in an edited model.
    possible_data: frozenset[str] = frozenset()
    """The added fields that accepted writes have changed."""
    recorded: frozenset[int] = frozenset()
    """The places of those writes. Each has been applied, or is queued."""
    doubt: str | None = None
    """What the storage did, if that may or may not be a stale write."""

    def observe(self, event: Event) -> InOrder:
        order = self
        for envelope in event.action.sent:
            if isinstance(envelope.message, Granted):
                grant = (envelope.to, envelope.message.token)
                if grant not in order.granted:
                    order = evolve(order, granted=(*order.granted, grant))
        if not isinstance(event.before, Storage) or event.kind is Kind.CRASH:
            return order
        if hasattr(event.before, "stored_write"):
            return order.follow_stored_write(event)
        request = event.action.envelope
        if request and isinstance(request.message, Write):
            return order.follow_request(event, request.sender, request.message.token)
        return order.follow_other_step(event)

    def follow_stored_write(self, event: Event) -> InOrder:
        """Observe a storage that says which write it holds."""
        old = getattr(event.before, "stored_write", None)
        new = getattr(event.after, "stored_write", None)
        order = self
        if new not in (old, None):
            writers = [holder for holder, _ in self.granted]
            if event.action.envelope:
                writers.append(event.action.envelope.sender)
            if not (isinstance(new, tuple) and len(new) == 2 and new[0] in writers):
                return evolve(
                    self, doubt="set stored_write to something other than a holder's (client, token)"
                )
            order = self.landed(*new)
        # Without this test, a field that is never set would hide every stale write.
        confirmed = [self.first_place_of(client) for client in recipients(event, Written)]
        is_early = any(place > order.newest for place in confirmed)
        if is_early and not getattr(event.after, "confirms_early", False):
            return evolve(order, doubt=EARLY_CONFIRMATION)
        return order

    def follow_request(self, event: Event, client: NodeId, token: int) -> InOrder:
        """Observe a step in which the storage receives a write."""
        confirmed = recipients(event, Written)
        if confirmed - {client}:
            return evolve(self, doubt="received one write and confirmed another")
        place = self.place_of(client, token)
        changed = changed_added_fields(event)
        changes_token = getattr(event.after, "seen", None) != getattr(event.before, "seen", None)
        is_accepted = bool(confirmed) or changes_token

        if place < max((self.newest, *self.recorded)):
            if is_accepted and place < self.newest and changed >= self.possible_data:
                return self.landed(client, token)  # whichever field is the data, it has changed
            if overwritten := changed & self.possible_data:
                return evolve(self, doubt=f"changed {min(overwritten)!r} for a write that arrived too late")
            if is_accepted:
                return evolve(self, doubt="accepted a write that arrived too late, but may have skipped it")
            return self

        is_refused = client in recipients(event, Refused)
        if is_refused and not is_accepted:
            return self
        if changes_token and client in recipients(event, Message) and not (confirmed or is_refused):
            return evolve(self, doubt="answered a write with neither Written nor Refused")
        order = self.recording(place, changed)
        may_be_queued = bool(changed) and not confirmed
        return order.landed(client, token) if is_accepted and not may_be_queued else order

    def follow_other_step(self, event: Event) -> InOrder:
        """Observe any other step of the storage. It may apply or confirm a write that arrived earlier."""
        changed = changed_added_fields(event)
        confirmed = [self.first_place_of(client) for client in recipients(event, Written)]
        if len(confirmed) == 1 and confirmed[0] >= self.newest:
            return evolve(self, newest=confirmed[0]).recording(confirmed[0], changed)
        if confirmed:
            return evolve(self, doubt="confirmed queued writes together or out of order")
        if changed and self.recorded:
            return evolve(self, doubt=f"changed {min(changed)!r} in a step that names no write")
        return self

    def landed(self, client: NodeId, token: int) -> InOrder:
        """Return the observer after a client's write was applied."""
        place = self.place_of(client, token)
        return evolve(self, stale=client) if place < self.newest else evolve(self, newest=place)

    def recording(self, place: int, changed: frozenset[str]) -> InOrder:
        """Return the observer after an accepted write has changed some added fields."""
        if not changed:
            return self
        return evolve(self, possible_data=self.possible_data | changed, recorded=self.recorded | {place})

    def places_of(self, client: NodeId) -> list[int]:
        """Return the indices of a client's grants."""
        return [index for index, (holder, _) in enumerate(self.granted) if holder == client]

    def first_place_of(self, client: NodeId) -> int:
        """Return the place of a client's first recorded write, or else of its first grant. ``Written`` has no token."""
        places = self.places_of(client)
        return min(self.recorded.intersection(places) or places, default=-1)

    def place_of(self, client: NodeId, token: int) -> int:
        """Return the place of a write. A token that was never granted stands for the client's latest grant."""
        if (client, token) in self.granted:
            return self.granted.index((client, token))
        return max(self.places_of(client), default=-1)


def refuse_doubt(doubt: str | None) -> None:
    """Raise an error with the remedy, if ``InOrder`` has a doubt."""
    if doubt is None:
        return
    remedy = (
        "Add a field stored_write, initially None, and set it to (client, token) wherever the data is stored."
    )
    if doubt == EARLY_CONFIRMATION:
        remedy = "Set it wherever the data is stored. If that is a later step, give the storage confirms_early = True."
    raise ModelError(f"cannot tell whether a stale write is applied: the storage {doubt}.\n{remedy}")


@always
def no_stale_write(world: World) -> Any:
    """An earlier holder's write is never applied after a later holder's. Confirming counts as applying, unless
    the storage has stored_write.
    """
    history = world.observer("order")
    if history.stale is None:
        refuse_doubt(history.doubt)
        return True
    if not history.places_of(history.stale):
        return broken(
            f"{history.stale} overwrote a holder's write without having had the lock", history.stale
        )
    newer, _ = history.granted[history.newest]
    return broken(
        f"{history.stale}'s write was applied after that of {newer}, which held the lock later", history.stale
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
        if now != was and (is_own_step or is_from_holder):
            return LeaseExpiry(is_possible=True)
        return self


def lease_has_expired(service: LockService, world: World) -> bool:
    """Return whether the service still has a holder whose lease has expired."""
    is_possible = "expiry" in world.roster.observers and world.observer("expiry").is_possible
    has_expired = is_possible and getattr(service, "has_expired", None)
    if not isinstance(has_expired, bool):
        raise ModelError(
            "cannot tell whether a lease had expired when a message ended it.\n"
            "Give the lock service a Boolean field or property has_expired, which says so for the current lease."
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
    return all(client.phase is Phase.WROTE for client in world.nodes(Client))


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
