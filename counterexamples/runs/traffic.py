"""The identity of a message: which of the messages in flight a step takes, adds and discards.

A state has no message ids, because they would distinguish otherwise equal states. So messages with the same
``queue_key`` form a queue, and a message is known by its position there. Open calls are ordered by their numbers, and
other messages by age.

``traffic_of`` states the effect of one step on these queues, and needs nothing of the run before it. ``message_log.py``
applies that to number the messages of a trace, and ``page/run.js`` applies it to the runs that a reader builds.
"""

from collections import Counter, defaultdict
from typing import NamedTuple

from attrs import evolve

from everyway.language.action import Action
from everyway.language.message import Call, Envelope
from everyway.language.semantics.deadline_slots import after_expiry
from everyway.language.system import System
from everyway.language.world import World

_TRACER = object()
"""The content of a message that is put on a copy of a link, to see where the link files it."""


class QueuePlace(NamedTuple):
    """The place of a message in flight."""

    key: Envelope
    position: int | None = None
    """Its index in the queue; None for the end."""


class Traffic(NamedTuple):
    """The effect of a step on the queues of messages. The fields apply in this order."""

    expired: tuple[tuple[Envelope, Envelope], ...]
    """The old and the new key of each queue whose messages hold a deadline that passes. Merged queues go by age."""
    taken: QueuePlace | None
    """The message that the step delivers, loses or copies."""
    is_kept: bool
    """Whether that message stays in flight after a delivery, as on a ``set`` network."""
    copies: tuple[QueuePlace, ...]
    sent: tuple[QueuePlace, ...]
    forgotten: tuple[tuple[QueuePlace, Envelope], ...]
    """Each request whose caller hangs up, with the key of the queue to whose end it moves."""
    vanished: tuple[QueuePlace, ...]
    """The answers that nobody awaits any more, and the messages that a connection or a limit on copies discards."""


def queue_key(envelope: Envelope) -> Envelope:
    """Return a message without the number of its call, which changes when other calls open or close."""
    return envelope if envelope.number is None else evolve(envelope, number=None)


def traffic_of(system: System, before: World, action: Action, after: World) -> Traffic:
    """Return the effect of a step on the messages in flight."""
    in_flight = before.in_flight()
    expired = {}
    if action.deadline is not None:
        keys = {key: after_expiry(key, action.deadline) for key in map(queue_key, in_flight)}
        expired = {old: new for old, new in keys.items() if old != new}
    is_new: dict[Envelope, list[bool]] = defaultdict(list)  # the queues, as the step changes them
    for key in map(queue_key, in_flight):
        is_new[expired.get(key, key)].append(False)

    taken = None
    if action.envelope is not None:
        taken = _place_among(in_flight, action.envelope)
        if action.kind.effects.consumes:
            del is_new[taken.key][-1:]
    copies = tuple(QueuePlace(copy if copy.call is None else _as_forgotten(copy)) for copy in action.copies)
    sent, unawaited = _places_of_sends(system, before, action)
    for place in (*copies, *sent):
        queue = is_new[place.key]
        queue.insert(len(queue) if place.position is None else place.position, True)

    left = Counter(map(queue_key, after.in_flight()))

    def remove_surplus(key: Envelope) -> list[QueuePlace]:
        queue, places = is_new[key], []
        while len(queue) > left[key]:
            if unawaited[key]:
                unawaited[key] -= 1
                position = len(queue) - 1
            else:
                position = queue.index(False) if False in queue else 0
            del queue[position]
            places.append(QueuePlace(key, position))
        return places

    requests = [key for key in is_new if key.call is Call.REQUEST]
    forgotten = tuple((place, _as_forgotten(key)) for key in requests for place in remove_surplus(key))
    for _, key in forgotten:
        is_new[key].append(True)
    vanished = tuple(place for key in is_new if not system.is_kept(key) for place in remove_surplus(key))
    is_kept = action.envelope is not None and system.is_kept(action.envelope)
    return Traffic(tuple(expired.items()), taken, is_kept, copies, sent, forgotten, vanished)


def _as_forgotten(request: Envelope) -> Envelope:
    return evolve(request, call=Call.FORGOTTEN, number=None, worker=0)


def _place_among(in_flight: tuple[Envelope, ...], envelope: Envelope) -> QueuePlace:
    """Return the place of a message in flight; of those without a number, the oldest."""
    key = queue_key(envelope)
    if envelope.number is None:
        return QueuePlace(key, 0)
    return QueuePlace(key, [one for one in in_flight if queue_key(one) == key].index(envelope))


def _places_of_sends(
    system: System, before: World, action: Action
) -> tuple[tuple[QueuePlace, ...], Counter[Envelope]]:
    """Return the place of each message that a node sends, and the count of those answers that nobody awaits.

    Only the link knows which call an answer belongs to, so the sends are repeated on a copy of its calls.
    """
    places, unawaited = [], Counter[Envelope]()
    links = {one.ends: system.link(before, *one.ends).calls for one in action.sent_by_node if one.call}
    if (received := action.envelope) is not None and received.call and received.ends in links:
        links[received.ends] = links[received.ends].take(received)
    for envelope in action.sent_by_node:
        place = QueuePlace(queue_key(envelope))
        if envelope.call is not None:
            calls = links[envelope.ends]
            traced = calls.put(evolve(envelope, message=_TRACER)).open
            filed = next((at for at, one in enumerate(traced) if one and one.message is _TRACER), None)
            links[envelope.ends] = calls = calls.put(envelope)
            if filed is None:
                unawaited[place.key] += 1
            elif (key := calls.open[filed]) is not None:
                is_last = key not in calls.open[filed + 1 :]
                place = QueuePlace(key, None if is_last else calls.open[:filed].count(key))
        places.append(place)
    return tuple(places), unawaited
