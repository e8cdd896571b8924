"""A message queue with at-least-once delivery. It calls its consumers, so that no node has to poll it.

A state has no order that depends on the names of the consumers. So renaming them gives an equal state, as symmetry
reduction requires.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Literal, NamedTuple, Self

from attrs import evolve, field, frozen

from everyway.inspection.places import argument_error
from everyway.language import (
    Message,
    ModelError,
    Node,
    NodeId,
    Process,
    choice,
    did_you_mean,
    durable,
    on,
    timeout,
)
from everyway.language.code_timers import ANY_TIME, PeerTimer, TimerUpdate
from everyway.language.copying import with_fields
from everyway.language.finding import QUEUED_COPIES_MERGED, Finding
from everyway.language.message import Call, Envelope
from everyway.language.node import Server
from everyway.language.semantics.call_changes import CallEnd
from everyway.language.semantics.polls import MAX_COPIES
from everyway.language.step import Send, Step
from everyway.support.naming import order_key, shown

from .messages import Failure, Request, Result, decode_value


@frozen
class Queued(Message):
    """The answer of a ``queue`` to a ``Process`` that has called it: the message is stored."""


class StoredMessage(NamedTuple):
    """A message in a queue."""

    message: Any
    deliveries: int = 0
    """How often it has been delivered; always 0 without ``max_deliveries``, so that redeliveries repeat a state."""
    avoids: NodeId = ""
    """A consumer that does not get the next delivery."""
    is_repeat: bool = False
    """Whether it is a needless delivery. The original stays in the queue, so the outcome of this one is ignored."""


Backlog = frozenset[tuple[int, StoredMessage]]
"""Messages, each with its position in an ordered queue, or else with the number of equal ones before it."""


class _MergeRecord:
    """Records whether a search has omitted a copy of a message. All instances compare equal."""

    _is_compared_exactly = True
    __slots__ = ("has_merged",)

    def __init__(self) -> None:
        self.has_merged = False

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _MergeRecord)

    def __hash__(self) -> int:
        return 0

    def __reduce__(self) -> Any:
        return _MergeRecord, ()

    def __repr__(self) -> str:
        return "<merges>"


@frozen(cache_hash=True)
class MessageQueue(Server):
    """A node that stores each message, and calls its consumers with it until one answers."""

    role = "queue"
    can_crash = False
    _is_queue = True
    _consumers: frozenset[NodeId] = field(repr=False)
    _max_deliveries: int | None = field(repr=False)
    _visibility: float = field(repr=False)
    _is_ordered: bool = field(repr=False)
    _repeats_left: int = durable(0)
    _redrives_left: int = durable(0)
    _waiting: Backlog = durable(frozenset())
    _held: frozenset[tuple[NodeId, StoredMessage]] = durable(frozenset())
    """The deliveries in progress, by consumer."""
    _dead_letters: Backlog = durable(frozenset())
    _copy_bound: int = field(default=1, repr=False)
    _merges: _MergeRecord = field(factory=_MergeRecord, repr=False)

    @property
    def pending(self) -> tuple[Any, ...]:
        """The messages that are neither acknowledged nor dead."""
        return tuple(_content_of(one.message) for one in self._unpack(self._pack(self._unfinished)))

    @property
    def dead(self) -> tuple[Any, ...]:
        """The dead letters."""
        return tuple(_content_of(one.message) for one in self._unpack(self._dead_letters))

    @property
    def _unfinished(self) -> list[StoredMessage]:
        return [*(stored for _, stored in self._held if not stored.is_repeat), *self._unpack(self._waiting)]

    @on(object)
    def handle(self, envelope: Envelope) -> Step:
        """Store a message, or take a consumer's answer."""
        if envelope.call is not Call.ANSWER:
            return self._store(envelope)
        if isinstance(envelope.message, Failure):
            return self._take_back(envelope.sender, has_timed_out=False)
        return self._step_to(self._without_delivery(envelope.sender), "mark it as acknowledged")

    def _store(self, envelope: Envelope) -> Step:
        sends = []
        if envelope.call is not None:
            answer = Result() if isinstance(envelope.message, Request) else Queued()
            sends.append(Send((envelope.sender,), answer, is_ordered=True, call=Call.ANSWER, number=0))
        if self._omits_copy(envelope.message, self._unfinished, is_abandoned=envelope.call is Call.FORGOTTEN):
            return self._step_to(self, "omit it, as the limit on copies is reached", sends)
        waiting = self._pack([*self._unpack(self._waiting), StoredMessage(envelope.message)])
        return self._step_to(evolve(self, waiting=waiting), "store it", sends)

    def _omits_copy(self, message: Any, others: Iterable[StoredMessage], *, is_abandoned: bool) -> bool:
        """Return whether a message has reached its limit of copies among others, and record that for the report.

        The limits are those of ``abandoned_limit``. A request that its sender has given up gets the lower one, because
        retries fill any limit. Any other message may have been sent several times on purpose.
        """
        limit = max(self._copy_bound + 1, 0 if is_abandoned else MAX_COPIES)
        if sum(one.message == message for one in others) < limit:
            return False
        self._merges.has_merged = True
        return True

    @choice
    def deliver_queued_message(self) -> Iterator[Step]:
        """Call an idle consumer with a message, after any delay."""
        waiting = self._unpack(self._waiting)
        candidates = dict.fromkeys(waiting)
        if self._is_ordered:
            candidates = dict.fromkeys([] if self._held else waiting[:1])
        for stored in candidates:
            rest = waiting.copy()
            rest.remove(stored)
            for consumer in sorted(self._consumers - self.calls - {stored.avoids}):
                counted = StoredMessage(stored.message, stored.deliveries + 1 if self._max_deliveries else 0)
                yield evolve(self, waiting=self._pack(rest))._deliver(counted, consumer)
                if self._repeats_left:
                    # The original may overlap this delivery, or follow its acknowledgement.
                    repeat = StoredMessage(stored.message, is_repeat=True)
                    yield evolve(self, repeats_left=self._repeats_left - 1)._deliver(repeat, consumer)

    def _deliver(self, stored: StoredMessage, consumer: NodeId) -> Step:
        after = evolve(self, held=self._held | {(consumer, stored)})
        label = f"deliver {'a copy of ' if stored.is_repeat else ''}{stored.message} to {consumer}"
        if stored.deliveries > 1:
            label += f" (delivery {stored.deliveries})"
        send = Send((consumer,), stored.message, is_ordered=True, call=Call.REQUEST, number=0)
        return evolve(self._step_to(after, label, [send], trigger=ANY_TIME), is_fair_per_message=True)

    @timeout(awaiting=lambda node: node.calls)
    def end_visibility_timeout(self) -> Iterator[Step]:
        """Take a message back. Its consumer does not notice, and may still be working on it."""
        for consumer in sorted(self.calls):
            step = self._take_back(consumer, has_timed_out=True)
            yield evolve(step, changes=(CallEnd(self.id, consumer, by_caller=True, number=0),))

    def _take_back(self, consumer: NodeId, *, has_timed_out: bool) -> Step:
        """Return the step in which a delivery fails."""
        stored, after = dict(self._held)[consumer], self._without_delivery(consumer)
        subject = f"{stored.message} from {consumer}" if has_timed_out else "it"
        trigger = consumer if has_timed_out else None
        if stored.is_repeat:
            return self._step_to(after, f"forget the copy for {consumer}", trigger=trigger)
        if stored.deliveries == self._max_deliveries:
            after = after._with_dead_letter(stored.message)
            return self._step_to(after, f"move {subject} to the dead letters", trigger=trigger)
        # A consumer that is down asks for no messages, so it must not use up all deliveries. The queue cannot tell it
        # from a slow one, which therefore still gets the earlier ones.
        if has_timed_out and len(self._consumers) > 1 and stored.deliveries + 1 == self._max_deliveries:
            stored = stored._replace(avoids=consumer)
        after = evolve(after, waiting=self._pack([stored, *self._unpack(self._waiting)]))
        return self._step_to(after, f"requeue {subject}", trigger=trigger)

    def _with_dead_letter(self, message: Any) -> Self:
        dead = self._unpack(self._dead_letters)
        if self._omits_copy(message, dead, is_abandoned=False):
            return self
        return evolve(self, dead_letters=self._pack([*dead, StoredMessage(message)]))

    @choice
    def redrive_dead_letters(self) -> Iterator[Step]:
        """Move the dead letters back, as an operator would, after any delay."""
        if self._redrives_left and self._dead_letters:
            waiting = self._pack([*self._unpack(self._waiting), *self._unpack(self._dead_letters)])
            after = evolve(
                self, waiting=waiting, dead_letters=frozenset(), redrives_left=self._redrives_left - 1
            )
            yield self._step_to(after, "move the dead letters back", trigger=ANY_TIME)

    def _without_delivery(self, consumer: NodeId) -> Self:
        return evolve(self, held=frozenset(one for one in self._held if one[0] != consumer))

    def _step_to(
        self, after: Self, label: str, sends: Iterable[Send] = (), trigger: NodeId | int | None = None
    ) -> Step:
        """Return the step to another state, in which each delivery has an open call and a timer."""
        busy = sorted(consumer for consumer, _ in after._held)
        running = tuple(PeerTimer(name, None if name in self.calls else self._visibility) for name in busy)
        state = evolve(after, calls=frozenset(busy))
        return Step(state, tuple(sends), label, timers=TimerUpdate(running, trigger))

    def _pack(self, messages: Iterable[StoredMessage]) -> Backlog:
        if self._is_ordered:
            return frozenset(enumerate(messages))
        return frozenset((number, one) for one, count in Counter(messages).items() for number in range(count))

    def _unpack(self, backlog: Backlog) -> list[StoredMessage]:
        """Return the messages in the order of the queue, or sorted if it has none."""
        if self._is_ordered:
            return [stored for _, stored in sorted(backlog, key=lambda one: one[0])]
        return sorted((stored for _, stored in backlog), key=order_key)

    def _in_system(self, nodes: Mapping[NodeId, Node], copy_bound: int) -> Self:
        for name in sorted(self._consumers):
            place = f"the queue '{self.id}' has the consumer '{name}'"
            if name not in nodes:
                raise ModelError(
                    f"{place}, but there is no such node.{did_you_mean(name, nodes)} The nodes are {', '.join(nodes)}.",
                    code="unknown-node",
                )
            if name == self.id:
                raise ModelError(
                    f"{place}, which is the queue itself. Name the nodes that handle its messages."
                )
            if not isinstance(nodes[name], Process):
                raise ModelError(
                    f"{place}, which cannot acknowledge a message: its class must be derived from Process, not Node."
                )
        return evolve(self, copy_bound=copy_bound)

    def _interchangeable(self, nodes: Mapping[NodeId, Node]) -> Iterable[Collection[NodeId]]:
        equal: defaultdict[Node, list[NodeId]] = defaultdict(list)
        for name in sorted(self._consumers):
            equal[with_fields(nodes[name], {"id": ""})].append(name)
        return equal.values()

    def _findings(self, nodes: Mapping[NodeId, Node]) -> Iterable[Finding]:
        return [QUEUED_COPIES_MERGED] if self._merges.has_merged else []

    def _part_names(self) -> list[str]:
        return ["pending", "dead"]

    def __str__(self) -> str:
        parts = {"pending": self._pack(self._unfinished), "dead": self._dead_letters}
        texts = [
            f"{name} {', '.join(shown(one.message) for one in self._unpack(backlog))}"
            for name, backlog in parts.items()
            if backlog
        ]
        return "; ".join(texts) or "empty"


def _content_of(message: Any) -> Any:
    """Return a message as promises see it: for a call of a function its argument, or a tuple if it has not just one."""
    if not isinstance(message, Request):
        return message
    values = tuple(map(decode_value, (*message.args, *(value for _, value in message.named))))
    return values[0] if len(values) == 1 else values


def queue(
    *consumers: NodeId,
    max_deliveries: int | Literal["any"] = "any",
    visibility: float = 5,
    ordered: bool = False,
    repeats: int = 1,
    redrives: int = 0,
) -> MessageQueue:
    """Return a node that stores each call, answers it at once, and later makes the same call to one of its consumers.

    >>> broker = queue("c1", "c2", max_deliveries=3)

    Returning acknowledges the message. After an exception, a crash or the visibility timeout, it is delivered again.
    Promises read the tuples ``pending`` and ``dead``, which hold each call's argument, or a tuple of several. A node
    sends its own messages, or calls with them and gets ``Queued``; a ``Process`` acknowledges with any answer.

    The queue never crashes. Each message gets its turn at each consumer, but the last delivery avoids one that has
    just timed out. Four equal messages are stored, or two from abandoned calls; ``copies=`` raises these limits.
    Equal consumers are interchangeable.

    The sources are Amazon SQS (``ReceiveMessage`` for the timeout and dead letters, ``DeleteMessage`` for repeats and
    late acknowledgements, "FIFO queue delivery logic") and RabbitMQ ("Consumer Acknowledgements and Publisher
    Confirms" for rejection and prefetch).

    Args:
        consumers: the names of the nodes that compete for the messages. Each gets one at a time.
        max_deliveries: the number of failed deliveries that makes a message a dead letter, or ``"any"``.
        visibility: the seconds for which it waits for an answer.
        ordered: whether it delivers only the oldest message, so that a failing one blocks the rest.
        repeats: how often in a run it delivers a message twice without any fault.
        redrives: how often the dead letters are moved back.

    Raises ``UsageError`` for an invalid argument.
    """
    _check_consumers(consumers)
    limit = None if max_deliveries == "any" else max_deliveries
    if limit is not None and not (type(limit) is int and limit > 0):
        raise argument_error(f'queue(max_deliveries={limit!r}): give a positive integer or "any".')
    if isinstance(visibility, bool) or not (
        isinstance(visibility, int | float) and 0 < visibility < math.inf
    ):
        raise argument_error(
            f"queue(visibility={visibility!r}): give a positive number of seconds, such as 5."
        )
    if not isinstance(ordered, bool):
        raise argument_error(f"queue(ordered={ordered!r}): give True or False.")
    for name, count in (("repeats", repeats), ("redrives", redrives)):
        if type(count) is not int or count < 0:
            raise argument_error(f"queue({name}={count!r}): give 0 or a positive integer.")
    if redrives and limit is None:
        raise argument_error(
            f"queue(redrives={redrives}) has no dead letters to move back. Also give max_deliveries."
        )
    return MessageQueue(frozenset(consumers), limit, float(visibility), ordered, repeats, redrives)


def _check_consumers(consumers: tuple[object, ...]) -> None:
    if not consumers:
        raise argument_error("a queue needs the names of its consumers, such as queue('c1', 'c2').")
    for name in consumers:
        if not isinstance(name, str) or not name:
            given = "a node" if isinstance(name, Node) else repr(name)
            raise argument_error(
                f"a queue takes the name of each consumer, such as queue('c1', 'c2'), not {given}."
            )
        if consumers.count(name) > 1:
            raise argument_error(
                f"a queue has the consumer '{name}' twice. For two deliveries at once, add a second consumer."
            )
