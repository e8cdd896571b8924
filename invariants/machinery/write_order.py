"""Detects stale writes in ``models/lease_lock.py`` and in edited copies of it, from the effects of their steps.

The *place* of a write is the index of its grant. A write is *stale* if it is applied after one with a higher place.

The unedited storage has no data, only its highest token ``seen``. A field that an edit adds may be data, a queue or a
log, and the steps do not show which. There are two ways to judge such a storage:

- If it has ``stored_write``, that field says which write is applied. Two checks find omissions: no other field may
  change without it, except those in ``queues`` and ``bookkeeping``, and each new write must be stored, queued or
  refused.
- Otherwise a write counts as applied if it is confirmed, or changes ``seen``. Any added field may be the data,
  except a counter of refusals, and any unanswered write may have been applied.

A message of the storage to a node that is not a client could pass a write on, so it must be listed in ``bookkeeping``.

If the verdict depends on something that the storage has not declared, ``refuse_doubt`` raises an error.
"""

from __future__ import annotations

from typing import Any, ClassVar

from attrs import asdict, evolve, frozen

from everyway.language import Envelope, Event, Kind, Message, ModelError, Node, NodeId, Observer, World

# Remedies.
DECLARE_DATA = """\
Give the storage a field stored_write: object = durable(None), and set it to (client, token) wherever it stores data.
Then list its fields that hold waiting writes in a class attribute, as in queues = ("inbox",), and its other \
fields that are not the data, as in bookkeeping = ("requests",)."""
DECLARE_FIELD = """\
If that field is the data, set stored_write to (client, token) there, even for a deletion. Make both fields \
durable, or both volatile.
Otherwise list it in the class attribute queues, if it holds waiting writes, or else in bookkeeping."""
DECLARE_MESSAGE = """\
If the receiver stores the data, derive it from Storage, and the sender from Node.
Otherwise list that message in the sender's class attribute bookkeeping.
In either case, set a field stored_write of the Storage to (client, token) wherever it stores its data."""
KEEP_ONE_STORAGE = (
    "Derive only the authoritative one from Storage, or replace this promise with one about your replicas."
)
STORE_EACH_WRITE = """\
Set stored_write wherever the data is stored, for one write in each step.
If writes wait in a field, list it in a class attribute, as in queues = ("inbox",)."""

NO_TOKEN = -1
"""The token of a message from which an edit has removed that field."""


def listed(storage: Node | None, attribute: str) -> tuple[str, ...]:
    """Return the names in a storage's ``queues`` or ``bookkeeping``."""
    value = getattr(storage, attribute, ())
    entries = value if isinstance(value, tuple | list | set | frozenset) else [value]
    names = [entry.__name__ if isinstance(entry, type) else entry for entry in entries]
    return tuple(name for name in names if isinstance(name, str))


def is_counted_up(event: Event, field: str) -> bool:
    """Return whether a step adds one to a field. A counter of refusals holds nothing of the writes."""
    old = getattr(event.before, field)
    return type(old) is int and getattr(event.after, field) == old + 1


def recipients(event: Event, kind: type[Message]) -> set[NodeId]:
    """Return the nodes to which a step sends a kind of message."""
    return {envelope.to for envelope in event.action.sent if isinstance(envelope.message, kind)}


@frozen
class WriteOrder(Observer):
    """Records the order of grants and writes. A subclass names the parts of its model, as each copy has its own."""

    client_class: ClassVar[type[Node]]
    storage_class: ClassVar[type[Node]]
    grant_class: ClassVar[type[Message]]
    write_class: ClassVar[type[Message]]
    confirmation_class: ClassVar[type[Message]]
    refusal_class: ClassVar[type[Message]]
    number_field: ClassVar[str]
    """The field of a grant and of a write that holds the token."""
    highest_field: ClassVar[str]
    """The field of the storage that holds the highest token."""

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
    unsettled: frozenset[tuple[NodeId, int]] = frozenset()
    """The client and place of each new write that is not known to have been applied or refused."""
    unrefused: NodeId | None = None
    """The client whose write arrived after an unsettled write of a later holder, and was not refused."""
    outsider: NodeId | None = None
    """The last writer that had no grant."""
    lockless: NodeId | None = None
    """The writer without a grant whose write was applied. It precedes all holders, and may overwrite nobody."""
    other_requests: frozenset[str] = frozenset()
    """The names of the message classes that clients send instead of ``Write``."""
    other_replies: frozenset[str] = frozenset()
    """The names of the message classes with which the storage answers late writes instead of ``Refused``."""
    is_stale_refused: bool = False
    """Whether the stale write was answered with ``Refused``."""
    doubt: str | None = None
    """A description of a step that may or may not be a stale write, and the remedy."""

    def has_acquired(self, client: Any) -> bool:
        """Return whether a client's state says that it has got the lock."""
        raise NotImplementedError

    def has_sent_write(self, client: Any) -> bool:
        """Return whether a client's state says that it has sent its write."""
        raise NotImplementedError

    def has_succeeded(self, client: Any) -> bool:
        """Return whether a client's state says that its write was applied."""
        raise NotImplementedError

    def observe(self, event: Event) -> WriteOrder:
        """Return the observer after a step."""
        order = self
        for envelope in event.action.sent:
            if isinstance(envelope.message, self.grant_class):
                token = getattr(envelope.message, self.number_field, NO_TOKEN)
                is_resent = token != NO_TOKEN and (envelope.to, token) in order.granted
                if not is_resent:
                    order = evolve(order, granted=(*order.granted, (envelope.to, token)))
        if isinstance(event.before, self.client_class):
            return order.follow_client(event)
        if not isinstance(event.before, self.storage_class):
            return order
        if event.kind in (Kind.CRASH, Kind.WIPE):
            return order.follow_crash(event)
        request = order.write_received(event)
        if request and request[1] == NO_TOKEN and len(order.places_of(request[0])) > 1:
            return order.doubting(
                event,
                "took a write without a token from a client that was granted the lock twice",
                "Keep the field token in grants and writes, even if the storage ignores it.",
            )
        is_declared = hasattr(event.before, "stored_write")
        may_hold_write = is_declared or request or order.recorded
        if may_hold_write and (passed_on := order.sent_to_third_party(event)):
            problem = f"sent {type(passed_on.message).__name__} to {passed_on.to}"
            return order.doubting(event, problem, DECLARE_MESSAGE)
        if is_declared:
            return order.follow_stored_write(event).follow_backlog(event)
        if request:
            return order.follow_request(event, *request)
        return order.follow_other_step(event)

    def follow_client(self, event: Event) -> WriteOrder:
        """Observe with which messages a client gets the lock, starts to write and succeeds."""
        reply = type(event.message).__name__
        succeeds = self.has_succeeded(event.after) and not self.has_succeeded(event.before)
        if succeeds and reply in self.other_replies:
            return self.doubting(event, f"took {reply} for a success, although the write arrived too late")
        received = event.action.envelope
        gets_lock = self.has_acquired(event.after) and not self.has_acquired(event.before)
        if gets_lock and received and not self.places_of(received.to):
            return self.doubting(
                event, "got the lock without Granted", "Grant it with that class or a subclass."
            )
        if self.has_sent_write(event.before) or not self.has_sent_write(event.after):
            return self
        messages = [envelope.message for envelope in event.action.sent]
        if any(isinstance(message, self.write_class) for message in messages):
            return self
        names = {type(message).__name__ for message in messages}
        return evolve(self, other_requests=self.other_requests | names)

    def write_received(self, event: Event) -> tuple[NodeId, int] | None:
        """Return the sender and token of the write that a step receives, unless it is known to have no effect."""
        action = event.action
        is_ignored = not action.handler
        crashed_before_effects = not action.wrote and not action.sent
        if action.envelope is None or is_ignored or crashed_before_effects:
            return None
        if isinstance(event.message, self.write_class) or type(event.message).__name__ in self.other_requests:
            return action.envelope.sender, getattr(event.message, self.number_field, NO_TOKEN)
        return None

    def sent_to_third_party(self, event: Event) -> Envelope | None:
        """Return a message with which the storage may pass a write on, to be applied where it is not observed."""
        parties = {event.node, *(client for client, _ in self.granted)}
        if request := self.write_received(event):
            parties.add(request[0])
        for envelope in event.action.sent:
            is_reply = isinstance(envelope.message, (self.confirmation_class, self.refusal_class))
            is_listed = type(envelope.message).__name__ in listed(event.after, "bookkeeping")
            if not (envelope.to in parties or is_reply or is_listed):
                return envelope
        return None

    def follow_crash(self, event: Event) -> WriteOrder:
        """Observe a crash of the storage. It may lose queued writes, and the replies of the step that it interrupts."""
        if hasattr(event.before, "stored_write"):
            return evolve(self, unsettled=frozenset())
        replies = (self.confirmation_class, self.refusal_class)
        return self.settling({one.to for one in event.action.unsent if isinstance(one.message, replies)})

    def follow_stored_write(self, event: Event) -> WriteOrder:
        """Observe the data of a storage that has ``stored_write``. No data may change without that field."""
        old = getattr(event.before, "stored_write", None)
        new = getattr(event.after, "stored_write", None)
        if new != old:
            writers = [client for client, _ in (*self.granted, *self.unsettled)]
            if event.action.envelope:
                writers.append(event.action.envelope.sender)
            if isinstance(new, tuple) and len(new) == 2 and new[0] in writers:
                return self.noting_writer(new[0]).landed(*new)
            return self.doubting(event, f"set stored_write to {new!r}, not to a holder's (client, token)")
        not_data = {*listed(event.after, "queues"), *listed(event.after, "bookkeeping")}
        changed_data = self.changed_added_fields(event) - not_data
        is_same_write = new is not None and new == self.write_received(event)
        if changed_data and not is_same_write:
            return self.doubting(
                event, f"changed {min(changed_data)!r} without a new stored_write", DECLARE_FIELD
            )
        return self

    def follow_backlog(self, event: Event) -> WriteOrder:
        """Observe which writes have yet to appear in ``stored_write``, which an edit may forget to set."""
        # A confirmation reveals a write even if its request was not recognized. That is at least the client's first.
        confirmed = [self.first_place_of(client) for client in recipients(event, self.confirmation_class)]
        writes = [self.granted[place] for place in confirmed if place >= 0]
        if request := self.write_received(event):
            writes.append(request)
        unsettled = set(self.unsettled)
        seen = getattr(event.before, self.highest_field, None)
        for client, token in writes:
            may_be_skipped = isinstance(seen, int) and isinstance(token, int) and NO_TOKEN < token < seen
            if not may_be_skipped:
                unsettled.add((client, self.place_of(client, token)))
        has_stored_any = self.newest >= 0 or self.lockless is not None
        if has_stored_any:
            unsettled = {(client, place) for client, place in unsettled if place > self.newest}
        return evolve(self, unsettled=frozenset(unsettled)).settling(recipients(event, self.refusal_class))

    def follow_request(self, event: Event, client: NodeId, token: int) -> WriteOrder:
        """Observe a step in which a storage without ``stored_write`` receives a write."""
        if recipients(event, Message) - {client}:
            return self.doubting(event, "received one write and sent a message to another node")
        place = self.place_of(client, token)
        latest = max((self.newest, *self.recorded))
        is_confirmed = client in recipients(event, self.confirmation_class)
        is_refused = client in recipients(event, self.refusal_class)

        order = self.noting_writer(client)
        if not (is_confirmed or is_refused):
            order = order.leaving_unanswered(client, place)
        if place < latest:
            return order.follow_late_request(event, client, place)

        changed = self.changed_added_fields(event)
        changes_token = self.changes_token(event)
        is_accepted = is_confirmed or changes_token
        if is_refused and not is_accepted and place == latest:
            return order
        if changes_token and client in recipients(event, Message) and not (is_confirmed or is_refused):
            return order.doubting(event, "answered a write with neither Written nor Refused")
        order = order.recording(place, changed)
        may_be_queued = bool(changed) and not is_confirmed
        return order.landed(client, token) if is_accepted and not may_be_queued else order

    def follow_late_request(self, event: Event, client: NodeId, place: int) -> WriteOrder:
        """Observe a write that arrives after such a storage has applied or queued that of a later holder."""
        changed = self.changed_added_fields(event)
        changes_token = self.changes_token(event)
        is_accepted = changes_token or client in recipients(event, self.confirmation_class)
        is_refused = client in recipients(event, self.refusal_class)

        may_report_failure = not (changed or changes_token) and self.confirms_with_status(event)
        is_applied = is_accepted and not may_report_failure
        if is_applied and place < self.newest and changed >= self.possible_data:
            # Whichever field is the data, it has changed.
            return evolve(self, stale=client, is_stale_refused=is_refused)
        for field in sorted(changed):
            if field in self.possible_data or not is_counted_up(event, field):
                return self.doubting(event, f"changed {field!r} for a write that arrived too late")
        if is_accepted:
            return self.doubting(event, "accepted a write that arrived too late, but may have skipped it")
        if is_refused:
            return self
        replies = {type(envelope.message).__name__ for envelope in event.action.sent}
        return evolve(self, other_replies=self.other_replies | replies)

    def follow_other_step(self, event: Event) -> WriteOrder:
        """Observe any other step of such a storage. It may apply or confirm a write that arrived earlier."""
        changed = self.changed_added_fields(event)
        confirmed = [self.first_place_of(client) for client in recipients(event, self.confirmation_class)]
        if len(confirmed) > 1 or any(place < max(self.newest, 0) for place in confirmed):
            return self.doubting(event, "confirmed queued writes together or out of order")
        # One changed field is the queue. A second one could be data from another write than the confirmed one.
        if confirmed and len(changed) <= 1:
            return evolve(self, newest=confirmed[0]).recording(confirmed[0], changed)
        # The data of an old write can come only from a field or from a message.
        if changed and (self.recorded or event.action.envelope):
            return self.doubting(
                event, f"changed {min(changed)!r} in a step that does not show which write it applies"
            )
        return self

    def changed_added_fields(self, event: Event) -> frozenset[str]:
        """Return the fields that an edit has added to the storage, and that a step of it changes."""
        assert event.before is not None
        before = asdict(event.before, recurse=False)
        changed = frozenset(field for field, value in before.items() if getattr(event.after, field) != value)
        return changed - {self.highest_field}

    def changes_token(self, event: Event) -> bool:
        """Return whether a step changes the storage's highest token."""
        old = getattr(event.before, self.highest_field, None)
        return getattr(event.after, self.highest_field, None) != old

    def confirms_with_status(self, event: Event) -> bool:
        """Return whether a step sends a confirmation with a field other than the token, as in ``Written(ok=False)``."""
        confirmations = [
            one.message for one in event.action.sent if isinstance(one.message, self.confirmation_class)
        ]
        return any(asdict(message, recurse=False).keys() - {self.number_field} for message in confirmations)

    def doubting(self, event: Event, problem: str, remedy: str = DECLARE_DATA) -> WriteOrder:
        """Return the observer after a step that it cannot judge."""
        handler = f"{type(event.before).__name__}.{event.action.handler}"
        return evolve(self, doubt=f"{handler} {problem}.\n{remedy}")

    def landed(self, client: NodeId, token: int) -> WriteOrder:
        """Return the observer after a client's write was applied."""
        place = self.place_of(client, token)
        if place < self.newest:
            return evolve(self, stale=client)
        if place >= 0:
            return evolve(self, newest=place)
        if self.lockless in (None, client):
            return evolve(self, lockless=client)
        return evolve(self, stale=client)

    def noting_writer(self, writer: NodeId) -> WriteOrder:
        """Return the observer after a write from this node."""
        return self if self.places_of(writer) else evolve(self, outsider=writer)

    def leaving_unanswered(self, client: NodeId, place: int) -> WriteOrder:
        """Return the observer after a write was neither confirmed nor refused.

        A storage that confirms the writes that it applies may drop late ones. If it has not confirmed a newer write
        either, then its silence says nothing.
        """
        if any(other > place for _, other in self.unsettled):
            return evolve(self, unrefused=client)
        if place > max((self.newest, *self.recorded)):
            return evolve(self, unsettled=self.unsettled | {(client, place)})
        return self

    def settling(self, clients: set[NodeId]) -> WriteOrder:
        """Return the observer after the storage has answered the writes of some clients."""
        unsettled = frozenset((client, place) for client, place in self.unsettled if client not in clients)
        unrefused = None if self.unrefused in clients else self.unrefused
        return evolve(self, unsettled=unsettled, unrefused=unrefused)

    def recording(self, place: int, changed: frozenset[str]) -> WriteOrder:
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

    def refuse_doubt(self, world: World) -> None:
        """Raise an error with the remedy, unless every write is accounted for."""
        storages = world.nodes(self.storage_class)
        is_declared = any(hasattr(storage, "stored_write") for storage in storages)
        queues = [getattr(storage, name, None) for storage in storages for name in listed(storage, "queues")]
        has_missing_write = is_declared and self.unsettled and not any(queues)

        if not storages:
            doubt = "no node is a Storage.\nDerive the storage's class from Storage."
        elif is_declared and len(storages) > 1:
            doubt = f"there are several storages, which may lag behind each other.\n{KEEP_ONE_STORAGE}"
        elif self.outsider and not isinstance(world[self.outsider], self.client_class):
            doubt = f"the storage took a write from {self.outsider}, which is not a client.\n{DECLARE_DATA}"
        elif self.doubt:
            doubt = self.doubt
        elif self.unrefused:
            doubt = f"two writes arrived out of order, and got neither Written nor Refused.\n{DECLARE_DATA}"
        elif has_missing_write:
            client, _ = min(self.unsettled)
            problem = f"{client}'s write is neither in stored_write, nor queued, nor answered with Refused"
            doubt = f"{problem}.\n{STORE_EACH_WRITE}"
        else:
            return
        raise ModelError(f"cannot tell whether a stale write is applied: {doubt}")
