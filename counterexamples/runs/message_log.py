"""Numbers the messages of a run, and records the fate of each. ``traffic.py`` says which message a step means."""

from collections import defaultdict

from attrs import evolve

from everyway.counterexamples.trace import Fate, TraceMessage
from everyway.counterexamples.wording.abbreviations import Abbreviations
from everyway.counterexamples.wording.labels import dates_of, message_label
from everyway.language.action import Action
from everyway.language.message import Call, Envelope
from everyway.language.system import System
from everyway.language.world import World

from .traffic import QueuePlace, Traffic, queue_key


class MessageLog:
    """The messages of a run so far. ``messagesIn`` of ``page/run.js`` is its counterpart."""

    def __init__(self, system: System, start: World, shorten: Abbreviations) -> None:
        self._has_deadlines = bool(system.nodes_with_deadlines)
        self.shorten = shorten
        self.messages: list[TraceMessage] = []
        self._queues: dict[Envelope, list[int]] = defaultdict(list)
        for envelope in start.in_flight():
            self._enqueue(QueuePlace(queue_key(envelope)), self._add(envelope, 0))

    def record(self, step: int, action: Action, traffic: Traffic) -> tuple[int | None, tuple[int, ...]]:
        """Record a step; return the numbers of its message, or of the copy if that stays, and of those it sends."""
        for old, new in traffic.expired:
            self._queues[new] = sorted(self._queues[new] + self._queues.pop(old))
        message = self._take(step, action, traffic)
        sent = tuple(self._add(envelope, step) for envelope in action.sent_by_node)
        for place, number in zip(traffic.sent, sent, strict=True):
            self._enqueue(place, number)
        for place, key in traffic.forgotten:
            self._queues[key].append(self._dequeue(place))
        for place in traffic.vanished:
            self._lose(place, step, Fate.TOO_LATE if place.key.call is Call.ANSWER else Fate.LOST)
        return message, sent

    def final_messages(self, end: World) -> tuple[TraceMessage, ...]:
        """Return all messages; those still in flight behind a partition or a cut link are cut off."""
        return tuple(
            evolve(message, fate=Fate.CUT_OFF)
            if message.fate is Fate.IN_FLIGHT and not end.can_reach(message.sender, message.to)
            else message
            for message in self.messages
        )

    def _take(self, step: int, action: Action, traffic: Traffic) -> int | None:
        place, effects = traffic.taken, action.kind.effects
        if place is None or action.envelope is None:
            return None
        if effects.delivers:
            return self._deliver(step, action.envelope, place, is_kept=traffic.is_kept)
        if effects.consumes:
            original = self._lose(place, step, Fate.LOST)
        else:
            original = self._queues[place.key][place.position or 0]
        copies = [self._add(copy, step, copy_of=original, copied_by=step) for copy in action.copies]
        for copy_place, number in zip(traffic.copies, copies, strict=True):
            self._enqueue(copy_place, number)
        return copies[0] if copies and not effects.consumes else original

    def _deliver(self, step: int, envelope: Envelope, place: QueuePlace, *, is_kept: bool) -> int:
        first = self.messages[self._queues[place.key][place.position or 0]]
        if first.delivered_by is not None:
            # A set network delivers a message any number of times; record each further delivery as a copy.
            number = self._add(
                envelope, step, copy_of=first.number if first.copy_of is None else first.copy_of
            )
        else:
            number = self._dequeue(place)
            if is_kept:
                self._queues[place.key].append(number)
        self.messages[number] = evolve(self.messages[number], fate=Fate.DELIVERED, delivered_by=step)
        return number

    def _lose(self, place: QueuePlace, step: int, fate: Fate) -> int:
        number = self._dequeue(place)
        self.messages[number] = evolve(self.messages[number], fate=fate, lost_by=step)
        return number

    def _add(
        self, envelope: Envelope, step: int, copy_of: int | None = None, copied_by: int | None = None
    ) -> int:
        label, short = str(envelope.message), self.shorten(message_label(envelope.message))
        is_dated = self._has_deadlines and dates_of(envelope.message)
        message = TraceMessage(
            len(self.messages),
            envelope.sender,
            envelope.to,
            message_label(envelope.message) if is_dated else label,  # ``str`` has no times
            step if copy_of is None else self.messages[copy_of].sent_by,
            Fate.IN_FLIGHT,
            copy_of=copy_of,
            copied_by=copied_by,
            short_label="" if short == label else short,
        )
        self.messages.append(message)
        return message.number

    def _enqueue(self, place: QueuePlace, number: int) -> None:
        queue = self._queues[place.key]
        queue.insert(len(queue) if place.position is None else place.position, number)

    def _dequeue(self, place: QueuePlace) -> int:
        return self._queues[place.key].pop(place.position or 0)
