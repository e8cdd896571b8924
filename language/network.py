"""Networks: what may happen to a message on its way.

What is on its way from one node to another is a **link**. Its messages are kept in one of these ways:

- ``Bag``: unordered; each copy is delivered once. The default.
- ``Queue``: in the order of sending; only the oldest can be delivered.
- ``Connection``: a queue in which nothing is repeated. A message is lost only if the connection breaks off, and then so
  is everything that was sent after it.
- ``MessageSet``: unordered, and messages stay: each may be delivered any number of times, late or never. This includes
  loss, duplication and reordering, as in many TLA+ specifications.

Beside its messages a link carries ``Calls``, which run over connections of their own on every network. Only an
at-least-once link duplicates them (``RepeatableCalls``); it keeps its messages in a bag. All of these are immutable:
``put`` and ``take`` return a new one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import Enum
from functools import cache, cached_property
from typing import TypeVar, assert_never

from attrs import evolve, frozen

from .message import Call, Envelope, NodeId, in_order
from .naming import order_key

T = TypeVar("T")


class Network(Enum):
    """How a link keeps its messages."""

    BAG = "bag"
    SET = "set"
    FIFO = "fifo"
    CONNECTION = "connection"
    AT_LEAST_ONCE = "at-least-once"
    """A bag on which ``duplicates`` also strikes the requests of calls, as with webhooks and job queues."""

    @property
    def description(self) -> str:
        """The meaning of this network as a clause for reports, e.g. "messages may be reordered"."""
        return {
            Network.BAG: "messages may be reordered",
            Network.SET: "messages may be lost, duplicated or reordered",
            Network.FIFO: "messages arrive in order",
            Network.CONNECTION: "messages arrive in order, as over TCP",
            Network.AT_LEAST_ONCE: "messages and requests are delivered at least once, in any order",
        }[self]

    @property
    def is_ordered(self) -> bool:
        """Whether messages arrive in the order in which they were sent."""
        return self in (Network.FIFO, Network.CONNECTION)

    @property
    def empty_link(self) -> Link:
        """A link on which nothing is on its way."""
        return _empty_link(self)


@cache
def _empty_link(network: Network) -> Link:
    match network:
        case Network.BAG:
            return Link(Bag())
        case Network.SET:
            return Link(MessageSet())
        case Network.FIFO:
            return Link(Queue())
        case Network.CONNECTION:
            return Link(Connection())
        case Network.AT_LEAST_ONCE:
            return Link(Bag(), RepeatableCalls())
    assert_never(network)


@frozen(cache_hash=True)
class Bag:
    """A multiset of messages in flight."""

    counts: frozenset[tuple[Envelope, int]] = frozenset()

    def put(self, envelope: Envelope) -> Bag:
        """Add one copy."""
        return self._with(envelope, +1)

    def take(self, envelope: Envelope) -> Bag:
        """Remove one copy."""
        return self._with(envelope, -1)

    def lost(self, envelope: Envelope) -> tuple[Bag, ...]:
        """Return what may be left after the network loses a copy."""
        return (self.take(envelope),)

    def repeated(self, envelope: Envelope) -> tuple[Bag, ...]:
        """Return what there may be after the network duplicates a message."""
        return (self.put(envelope),)

    def _with(self, envelope: Envelope, more: int) -> Bag:
        counts = dict(self.counts)
        counts[envelope] = counts.get(envelope, 0) + more
        if not counts[envelope]:
            del counts[envelope]
        return Bag(frozenset(counts.items()))

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the messages that can be delivered next; equal copies count as one."""
        return in_order([envelope for envelope, _ in self.counts])

    def content(self) -> tuple[Envelope, ...]:
        """Return all messages in flight, including copies."""
        copies: Mapping[Envelope, int] = dict(self.counts)
        return tuple(envelope for envelope in self.deliverable() for _ in range(copies[envelope]))


@frozen(cache_hash=True)
class MessageSet:
    """All messages ever sent; delivery removes nothing."""

    sent: frozenset[Envelope] = frozenset()

    def put(self, envelope: Envelope) -> MessageSet:
        """Add a message, unless it is there already."""
        return self if envelope in self.sent else MessageSet(self.sent | {envelope})

    def take(self, envelope: Envelope) -> MessageSet:
        """Return the set unchanged."""
        return self

    def lost(self, envelope: Envelope) -> tuple[MessageSet, ...]:
        """Return nothing: a message may stay undelivered for ever anyway."""
        return ()

    def repeated(self, envelope: Envelope) -> tuple[MessageSet, ...]:
        """Return nothing: a message can be delivered repeatedly anyway."""
        return ()

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return all messages; each can be delivered next."""
        return in_order(self.sent)

    def content(self) -> tuple[Envelope, ...]:
        """Return all messages ever sent."""
        return self.deliverable()


@frozen(cache_hash=True)
class Queue:
    """Messages in the order in which they were sent."""

    messages: tuple[Envelope, ...] = ()

    def put(self, envelope: Envelope) -> Queue:
        """Append a message."""
        return evolve(self, messages=(*self.messages, envelope))

    def take(self, envelope: Envelope) -> Queue:
        """Remove the oldest copy of a message."""
        place = self.messages.index(envelope)
        return evolve(self, messages=self.messages[:place] + self.messages[place + 1 :])

    def lost(self, envelope: Envelope) -> tuple[Queue, ...]:
        """Return what may be left after the network loses a copy; in a queue it matters which one."""
        left = [self.messages[:place] + self.messages[place + 1 :] for place in self._places(envelope)]
        return tuple(Queue(rest) for rest in dict.fromkeys(left))

    def repeated(self, envelope: Envelope) -> tuple[Queue, ...]:
        """Return what there may be after the network duplicates a message; the copy follows the original."""
        more = [
            (*self.messages[:place], envelope, *self.messages[place:]) for place in self._places(envelope)
        ]
        return tuple(Queue(longer) for longer in dict.fromkeys(more))

    def _places(self, envelope: Envelope) -> list[int]:
        return [place for place, held in enumerate(self.messages) if held == envelope]

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the message that can be delivered next, the oldest."""
        return self.messages[:1]

    def content(self) -> tuple[Envelope, ...]:
        """Return all messages in flight, oldest first."""
        return self.messages


@frozen(cache_hash=True)
class Connection(Queue):
    """A queue that repeats nothing. It loses messages only when it breaks off; what is sent later takes a new one."""

    def lost(self, envelope: Envelope) -> tuple[Queue, ...]:
        """Return what may be left after the connection breaks off before a message arrives."""
        return tuple(Connection(self.messages[:place]) for place in self._places(envelope))

    def repeated(self, envelope: Envelope) -> tuple[Queue, ...]:
        """Return nothing: over a connection nothing comes twice."""
        return ()


Messages = Bag | MessageSet | Queue


@frozen(cache_hash=True)
class Calls:
    """The calls of one node to another, the *caller* and the *callee*.

    A ``Process`` has at most one open call to each other node, and works on one request at a time; a ``Server`` may
    have several. Calls have no names of their own, which would tell apart what is the same. The caller counts those
    that it has open, from 0, and the callee the requests that it works on. ``Envelope.number`` is the number that
    its sender or receiver gives to the call.

    The caller may hang up: it gives up, crashes or calls again. An answer on its way is gone then. A request is still
    carried out, as the callee does not know; it is *forgotten*. Of equal forgotten requests only one is kept, so that
    callers may try again without end.
    """

    open: tuple[Envelope | None, ...] = ()
    """What is on its way in each open call: the request, its answer, or nothing."""
    forgotten: frozenset[Envelope] = frozenset()
    """Requests on their way whose caller has hung up."""
    at_work: tuple[int | None, ...] = ()
    """For each request that the callee works on, the number of the open call; None if it is forgotten."""

    def put(self, envelope: Envelope) -> Calls:
        """Open a call with a request, or answer one. A request without a number takes the place of all open calls."""
        number = envelope.number or 0
        if envelope.call is Call.REQUEST:
            if envelope.number is None:
                return evolve(self.hung_up(), open=(envelope,))
            at_work = tuple(one if one is None or one < number else one + 1 for one in self.at_work)
            request = evolve(envelope, number=None)
            return evolve(self, open=_inserted(self.open, number, request), at_work=at_work)
        asked, at_work = self.at_work[number], _without(self.at_work, number)
        if asked is None:
            return evolve(self, at_work=at_work)
        return evolve(self, open=_replaced(self.open, asked, evolve(envelope, number=None)), at_work=at_work)

    def take(self, envelope: Envelope) -> Calls:
        """Deliver a request, which is the last that the callee works on then, or an answer, which ends the call."""
        number = envelope.number or 0
        if envelope.call is Call.ANSWER:
            return self._closed(number)
        asked = number if envelope.call is Call.REQUEST else None
        return evolve(self.without(envelope), at_work=(*self.at_work, asked))

    def without(self, envelope: Envelope) -> Calls:
        """Return what is left when a request or an answer does not arrive. Its caller hears nothing."""
        if envelope.call is Call.FORGOTTEN:
            return evolve(self, forgotten=self.forgotten - {envelope})
        return evolve(self, open=_replaced(self.open, envelope.number or 0, None))

    def hung_up(self, number: int | None = None) -> Calls:
        """Return what is left when the caller hangs up, in one call or in all that are open."""
        if number is None:
            rest = self
            for last in reversed(range(len(self.open))):
                rest = rest.hung_up(last)
            return rest
        request, forgotten = self.open[number], self.forgotten
        if request and request.call is Call.REQUEST:
            forgotten |= {evolve(request, call=Call.FORGOTTEN)}
        return evolve(self._closed(number), forgotten=forgotten)

    def _closed(self, number: int) -> Calls:
        """Return what is left without an open call. What the callee still does for it is forgotten."""
        at_work = tuple(
            None if one is None or one == number else one if one < number else one - 1 for one in self.at_work
        )
        return evolve(self, open=_without(self.open, number), at_work=at_work)

    def abandoned(self) -> Calls:
        """Return what is left when the callee gives up all that it works on, without an answer."""
        return evolve(self, at_work=())

    def filed(self, number: int) -> Calls:
        """Return what is left when the callee gives another number to the request that it has received last."""
        return evolve(self, at_work=_inserted(self.at_work[:-1], number, self.at_work[-1]))

    def repeated(self, envelope: Envelope) -> tuple[Calls, ...]:
        """Return nothing: over a connection nothing comes twice."""
        return ()

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the requests and answers that can be delivered next, which are all."""
        return self.content()

    def content(self) -> tuple[Envelope, ...]:
        """Return all requests and answers on their way."""
        if self is NO_CALLS:
            return ()
        waiting = [(number, one) for number, one in enumerate(self.open) if one]
        if len(self.open) > 1:
            waiting = [(number, evolve(one, number=number)) for number, one in waiting]
        return (*in_order(self.forgotten), *[one for _, one in waiting])


@frozen(cache_hash=True)
class RepeatableCalls(Calls):
    """Calls with at-least-once delivery: the network may duplicate a request.

    A copy is a forgotten request: it is carried out before, during or after the original, and its answer goes nowhere.
    """

    copies: Bag = Bag()
    """The copies on their way. Unlike ``forgotten`` they are counted, which the budget keeps finite."""

    def without(self, envelope: Envelope) -> Calls:
        """Return what is left when a request, a copy of one or an answer does not arrive."""
        if envelope.call is Call.FORGOTTEN and envelope not in self.forgotten:
            return evolve(self, copies=self.copies.take(envelope))
        return super().without(envelope)

    def repeated(self, envelope: Envelope) -> tuple[Calls, ...]:
        """Return what there is after the network duplicates a request; answers are not duplicated."""
        if envelope.call is Call.ANSWER:
            return ()
        return (evolve(self, copies=self.copies.put(evolve(envelope, call=Call.FORGOTTEN, number=None))),)

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the requests and answers that can be delivered next; equal copies count as one."""
        return tuple(dict.fromkeys(self.content()))

    def content(self) -> tuple[Envelope, ...]:
        """Return all requests and answers on their way, including copies."""
        return super().content() + self.copies.content()


def _inserted(items: tuple[T, ...], place: int, item: T) -> tuple[T, ...]:
    return (*items[:place], item, *items[place:])


def _replaced(items: tuple[T, ...], place: int, item: T) -> tuple[T, ...]:
    return (*items[:place], item, *items[place + 1 :])


def _without(items: tuple[T, ...], place: int) -> tuple[T, ...]:
    return (*items[:place], *items[place + 1 :])


NO_CALLS = Calls()


@frozen(cache_hash=True)
class Link:
    """What is on its way from one node to another, and the answers to calls on their way back."""

    messages: Messages
    calls: Calls = NO_CALLS

    def put(self, envelope: Envelope) -> Link:
        """Send a message."""
        if envelope.call:
            return evolve(self, calls=self.calls.put(envelope))
        return self._with(self.messages.put(envelope))

    def take(self, envelope: Envelope) -> Link:
        """Deliver a message."""
        if envelope.call:
            return evolve(self, calls=self.calls.take(envelope))
        return self._with(self.messages.take(envelope))

    def _with(self, messages: Messages) -> Link:
        return self if messages is self.messages else Link(messages, self.calls)

    def lost(self, envelope: Envelope) -> tuple[Link, ...]:
        """Return what may be left after the network loses a message."""
        if envelope.call:
            return (evolve(self, calls=self.calls.without(envelope)),)
        return tuple(map(self._with, self.messages.lost(envelope)))

    def repeated(self, envelope: Envelope) -> tuple[Link, ...]:
        """Return what there may be after the network duplicates a message."""
        if envelope.call:
            return tuple(evolve(self, calls=calls) for calls in self.calls.repeated(envelope))
        return tuple(map(self._with, self.messages.repeated(envelope)))

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the messages that can be delivered next."""
        return self.messages.deliverable() + self.calls.deliverable()

    def content(self) -> tuple[Envelope, ...]:
        """Return all messages in flight."""
        return self.messages.content() + self.calls.content()


@frozen(cache_hash=True)
class Mailbox:
    """The links to one node, by sender; those on which nothing is on its way are left out."""

    links: frozenset[tuple[NodeId, Link]] = frozenset()

    def link(self, sender: NodeId, network: Network) -> Link:
        """Return the link from a node; ``network`` is its kind, in case that nothing is on its way."""
        return dict(self.links).get(sender, network.empty_link)

    def with_link(self, sender: NodeId, link: Link, network: Network) -> Mailbox:
        """Return the mailbox with another link from a node."""
        links = {name: held for name, held in self.links if name != sender}
        if link != network.empty_link:
            links[sender] = link
        return Mailbox(frozenset(links.items()))

    def _in_order(self) -> list[Link]:
        return [link for _, link in sorted(self.links, key=lambda one: order_key(one[0]))]

    def deliverable(self) -> tuple[Envelope, ...]:
        """Return the messages that can be delivered next."""
        return tuple(envelope for link in self._in_order() for envelope in link.deliverable())

    def content(self) -> tuple[Envelope, ...]:
        """Return all messages in flight, by sender; in a queue the oldest first."""
        return self._content

    @cached_property
    def _content(self) -> tuple[Envelope, ...]:  # properties ask in many states that share a mailbox
        return tuple(envelope for link in self._in_order() for envelope in link.content())


def in_flight(mailboxes: Iterable[Mailbox], message: type) -> tuple[Envelope, ...]:
    """Return the messages of a class in some mailboxes."""
    return tuple(one for box in mailboxes for one in box.content() if isinstance(one.message, message))
