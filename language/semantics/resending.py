"""Which copies of a message a step withholds, so that polls and retries need no counter.

Only a step that leaves its node unchanged withholds anything (``HandlerOutcome.only_resends``).

The request of a call is withheld only if the user has set ``copies``. A retry that overtakes its original is a common
cause of bugs, and requests cannot pile up, because ``with_merged_requests`` limits the abandoned ones.
"""

from attrs import evolve

from everyway.language.action import Action, Kind
from everyway.language.finding import COPY_WITHHELD, QUEUED_COPIES_MERGED, REQUESTS_MERGED, copies_bounded
from everyway.language.message import Call, Envelope
from everyway.language.network import Link
from everyway.language.world import World

from .behaviour import query
from .definition import SystemDefinition, TimeBounds
from .handler_outcome import HandlerOutcome
from .polls import MAX_COPIES


def copy_limit(system: SystemDefinition, action: Action) -> int | None:
    """Return the number of copies in flight at which an unchanged node sends no more; None if it sends them all."""
    if action.envelope is None or system.protocol.merges_copies:
        return system.copy_bound
    poll = system.polls.of(action.envelope)
    return None if poll is None else max(system.copy_bound, poll.copies)


def is_at_limit(system: SystemDefinition, action: Action, envelope: Envelope, in_flight: int) -> bool:
    """Return whether a step withholds a message with this many copies in flight, if no time bounds apply."""
    if not in_flight or envelope.call is Call.ANSWER or system.is_kept(envelope):
        return False
    if envelope.call is Call.REQUEST and system.copies is None:
        return False
    limit = copy_limit(system, action)
    return limit is not None and in_flight >= limit


def withheld_messages(system: SystemDefinition, world: World, action: Action) -> list[Envelope]:
    """Return the messages that a step withholds. The one that it has received is no longer in ``world``."""
    withheld = []
    for sent in action.sent:
        in_flight = system.link(world, *sent.ends).content().count(sent)
        if is_at_limit(system, action, sent, in_flight):
            withheld.append(sent)
    bounds = system.time_bounds
    if withheld and bounds is not None and has_bounded_rate(system, bounds, action):
        # Copies that are sent at a bounded rate and leave within a bounded time cannot pile up.
        return [sent for sent in withheld if not _leaves_in_time(system, bounds, world, sent)]
    return withheld


def abandoned_limit(system: SystemDefinition, request: Envelope) -> int:
    """Return how many equal requests may be in flight after their caller has hung up.

    A caller that can retry forever fills any limit, so it gets a low one. So does production code, whose polls are not
    known.
    """
    is_endless = system.start[request.sender]._runs() or system.polls.of(request) is not None
    return max(system.copy_bound + 1, 0 if is_endless else MAX_COPIES)


def with_merged_requests(system: SystemDefinition, link: Link) -> Link:
    """Return a link without the abandoned requests that exceed their limit, and record that for the report."""
    calls = link.calls
    for request, number in link.calls.further:
        if system.start[request.sender]._is_queue:
            # A consumer takes one delivery at a time, so late ones do not pile up on their way to it.
            is_merged, rule = number > system.copy_bound, QUEUED_COPIES_MERGED
        else:
            is_merged = number > system.copy_bound + 1 and number > abandoned_limit(system, request)
            rule = REQUESTS_MERGED
        if is_merged:
            calls = evolve(calls, further=calls.further - {(request, number)})
            system.applied_rules.add(rule)
    return link if calls is link.calls else evolve(link, calls=calls)


def keeps_withheld_step(system: SystemDefinition, outcome: HandlerOutcome) -> bool:
    """Return whether a choice or a timeout remains a step although all its messages are withheld.

    Under time bounds it resets a timer. And if its fairness class has other steps, fairness would force one of those.
    """
    shares_class = system.fairness.per == "process" and outcome.action.kind is Kind.CHOICE
    return system.has_time_bounds or outcome.has_alternatives or shares_class


def note_withheld(system: SystemDefinition) -> None:
    """Record that a step has withheld a copy, so that the report says so."""
    system.applied_rules.add(COPY_WITHHELD if system.merges_copies else copies_bounded(system.copy_bound))


def forget_withheld(system: SystemDefinition) -> None:
    """Undo ``note_withheld``."""
    system.applied_rules.difference_update({COPY_WITHHELD, copies_bounded(system.copy_bound)})


def has_bounded_rate(system: SystemDefinition, bounds: TimeBounds, action: Action) -> bool:
    """Return whether only timers with a minimal period can repeat a step."""
    if action.envelope is None:
        return bounds.has_minimal_period(action)
    poll = None if system.protocol.merges_copies else system.polls.of(action.envelope)
    return poll is not None and all(map(bounds.has_minimal_period, poll.sources))


def _leaves_in_time(system: SystemDefinition, bounds: TimeBounds, world: World, envelope: Envelope) -> bool:
    """Return whether the copies of a message have a maximal delay, and nothing blocks their delivery or drop."""
    is_ordered = system.network_between(*envelope.ends).is_ordered
    queue = system.link(world, *envelope.ends).content() if is_ordered else (envelope,)
    if not all(map(bounds.has_maximal_delay, queue)) or not world.can_reach(envelope.sender, envelope.to):
        return False
    if not world.is_up(envelope.to):
        return world.faults_left("restarts") > 0 and system.may_strike("restarts", envelope.to)
    return bool(query(world, system.behaviour.on_delivery, world[envelope.to], queue[0]))
