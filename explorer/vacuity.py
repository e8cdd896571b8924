"""Vacuity: reports what never happened in a search, as properties may then hold vacuously."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from everyway.invariants.property import Property, PropertyKind
from everyway.language.action import Kind
from everyway.language.faults import Timeouts
from everyway.language.finding import Finding as Finding
from everyway.language.handler import Occasion, handlers_for, message_types
from everyway.language.naming import hyphenated
from everyway.language.network import Network
from everyway.language.node import Server, role_of
from everyway.language.system import System

from .statistics import CountedAction, Statistics

_SPENT_BY: dict[str, Callable[[CountedAction], bool]] = {
    "losses": lambda action: action.kind is Kind.LOSS,
    "duplicates": lambda action: action.kind is Kind.DUPLICATION,
    "crashes": lambda action: action.kind is Kind.CRASH or action.crashed,
    "restarts": lambda action: action.kind is Kind.RESTART,
    "partitions": lambda action: action.kind is Kind.PARTITION,
    "heals": lambda action: action.kind is Kind.HEAL,
    "suspicions": lambda action: action.kind is Kind.SUSPICION and action.is_false,
    "premature": lambda action: action.kind is Kind.TIMEOUT and action.is_false,
}


def vacuity(system: Any, statistics: Statistics, properties: Sequence[Property]) -> tuple[Finding, ...]:
    """Return the messages, handlers, faults, timeouts and premises that never occurred.

    Those excluded by the bounds are not reported, such as restart handlers without restarts.
    """
    found = list(_premises(statistics, properties))
    if isinstance(system, System):
        found += [
            *_messages(system, statistics),
            *_handlers(system, statistics),
            *_faults(system, statistics),
            *dict.fromkeys(one for node in system.start.values() for one in node._findings(system.start)),
        ]
    return tuple(found)


def _premises(statistics: Statistics, properties: Sequence[Property]) -> Iterator[Finding]:
    for prop in properties:
        # Premises of ``recoverable`` are evaluated only after a complete search.
        was_evaluated = prop.kind is not PropertyKind.RECOVERABLE or prop.name in statistics.premises
        if prop.when is not None and was_evaluated and not statistics.premises[prop.name]:
            yield Finding(
                "premise-never-true", f"the premise of '{prop.name}' was never true, so it says nothing"
            )


def _messages(system: System, statistics: Statistics) -> Iterator[Finding]:
    handled = message_types(system.node_classes)
    taken = {
        action.message
        for action in statistics.action_counts
        if action.kind is Kind.DELIVERY and action.handler
    }
    arrived = {action.message for action in statistics.action_counts if action.kind is Kind.DELIVERY}
    for message in handled:
        if not any(issubclass(sent, message) for sent in statistics.sent):
            yield Finding("message-never-sent", f"message {hyphenated(message.__name__)} was never sent")
    for message in sorted(statistics.sent, key=lambda kind: kind.__name__):
        if message in taken:
            continue
        name = hyphenated(message.__name__)
        if not any(issubclass(message, known) for known in handled):
            yield Finding(
                "message-without-handler", f"message {name} was sent, but no node has a handler for it"
            )
        elif message in arrived:
            yield Finding("message-always-ignored", f"message {name} was delivered, but every time ignored")
        else:
            yield Finding("message-never-received", f"message {name} was sent, but never received")


def _handlers(system: System, statistics: Statistics) -> Iterator[Finding]:
    faults = system.faults
    ran = {
        (system.roles.get(action.node or "", ""), action.handler)
        for action in statistics.action_counts
        if action.handler
    }
    sent = tuple(statistics.sent)
    timeouts_fired = statistics.taken(Kind.TIMEOUT)
    ruled_out = set()
    if not faults.restarts or not faults.crashes:
        ruled_out.add(Occasion.RESTART)
    if not faults.crashes and not faults.suspicions:
        ruled_out.add(Occasion.SUSPICION)
    if system.timeouts is Timeouts.NEVER or not timeouts_fired:
        ruled_out.add(Occasion.TIMEOUT)
    has_timeouts = False
    # What runs code has handlers of ours, of which a model may need only some.
    for kind in [kind for kind in system.node_classes if not issubclass(kind, Server)]:
        role = role_of(kind)
        for occasion in Occasion:
            for handler in handlers_for(kind, occasion):
                has_timeouts = has_timeouts or occasion is Occasion.TIMEOUT
                if occasion in ruled_out or (role, handler.name) in ran:
                    continue
                expected = handler.trigger.messages
                if expected and not any(issubclass(message, expected) for message in sent):
                    continue  # reported as message-never-sent
                yield Finding("handler-never-ran", f"{role}: handler {handler.name} never did anything")
    if has_timeouts and not timeouts_fired and system.timeouts is not Timeouts.NEVER:
        late = (
            ": late ones fire only when nothing else can happen" if system.timeouts is Timeouts.LATE else ""
        )
        yield Finding("timeouts-never-fired", f"no timeout ever fired{late}")


def _faults(system: System, statistics: Statistics) -> Iterator[Finding]:
    for kind, budget in system.faults:
        if budget and not any(_SPENT_BY[kind](action) for action in statistics.action_counts):
            because = ""
            if system.networks == {Network.SET} and kind in ("losses", "duplicates"):
                because = ": on a set network any message may be lost or repeated anyway"
            elif kind == "restarts" and not system.faults.crashes:
                because = ": nothing crashes"
            yield Finding(
                "fault-never-spent", f"{kind} ≤ {budget} was allowed, but none ever happened{because}"
            )
