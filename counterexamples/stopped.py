"""The messages that never arrive, but belong to the story of a run."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from everyway.language.action import Action
from everyway.support.naming import enumerated

from .trace import Fate, Kind, Trace, TraceMessage


@frozen
class Stopped:
    """Equal messages from one step that are still in flight at the end of the run, or were never sent."""

    step: int
    """The step below which they are drawn."""
    sent: int
    """The step that sent them; 0 if they were in flight at the start."""
    sender: str
    receivers: tuple[str, ...]
    text: str
    """E.g. "pre-commit to P1 and P2 is cut off"."""
    messages: tuple[int, ...]
    """Their numbers."""
    is_late: bool = False
    """Whether they can still arrive."""


def dangling_messages(trace: Trace) -> tuple[Stopped, ...]:
    """Return ``stopped_messages``, and those that a crash cut off, a timeout overtook, or were sent in vain."""
    late = {group.messages: group for group in _overtaken_messages(trace)}
    stopped = [group for group in stopped_messages(trace) if group.messages not in late]
    found = [*_unsent_messages(trace), *stopped, *late.values()]
    drawn = {number for group in found for number in group.messages}
    return (*found, *(group for group in _futile_messages(trace) if drawn.isdisjoint(group.messages)))


def _futile_messages(trace: Trace) -> Iterator[Stopped]:
    """If a run is stuck, yield the messages to nodes that are down, and the kinds of messages that nobody handles."""
    if not trace.is_stuck:
        return
    handled = {_name(message) for message in trace.messages if message.fate is Fate.DELIVERED}
    has_stopped = trace.loop == len(trace.steps)
    groups: dict[tuple[int, str, str, str], list[TraceMessage]] = {}
    for message in trace.messages:
        if message.fate is not Fate.IN_FLIGHT or not message.sent_by:
            continue
        if not trace.states[-1].is_up(message.to):
            fate = "never arrives"
        elif has_stopped and _name(message) not in handled:
            fate = "is never handled"
        else:
            continue
        label = message.short_label or message.label
        groups.setdefault((message.sent_by, message.sender, label, fate), []).append(message)
    for (step, sender, label, fate), messages in groups.items():
        receivers = tuple(message.to for message in messages)
        numbers = tuple(message.number for message in messages)
        yield Stopped(step, step, sender, receivers, f"{label} to {enumerated(receivers)} {fate}", numbers)


def _name(message: TraceMessage) -> str:
    return message.label.partition(" ")[0]


def _unsent_messages(trace: Trace) -> Iterator[Stopped]:
    for step in trace.steps:
        if step.node is None or not isinstance(step.action, Action):
            continue
        receivers: dict[str, list[str]] = {}
        for envelope, text in zip(step.action.unsent, step.crashed_before_sending, strict=True):
            receivers.setdefault(text.removesuffix(f" to {envelope.to}"), []).append(envelope.to)
        for label, nodes in receivers.items():
            text = f"{label} to {enumerated(nodes)} is never sent"
            yield Stopped(step.number, step.number, step.node, tuple(nodes), text, ())


def _overtaken_messages(trace: Trace) -> Iterator[Stopped]:
    """Yield a message for each early timeout: the one that its cause names, else the last to its node or to any."""
    named = {cause.step: cause.message for cause in trace.root_causes}
    for step in trace.steps:
        if step.kind is not Kind.TIMEOUT or not (step.is_fault or step.number in named):
            continue
        earlier = [
            message
            for message in trace.messages
            if message.sent_by < step.number <= (message.delivered_by or message.lost_by or step.number)
        ]
        awaited = [message for message in earlier if message.number == named.get(step.number)]
        incoming = [message for message in earlier if message.to == step.node]
        for message in awaited or incoming[-1:] or earlier[-1:]:
            if message.fate is not Fate.IN_FLIGHT:  # it has an arrow already
                continue
            text = f"{message.short_label or message.label} to {message.to} is still in flight"
            yield Stopped(
                step.number,
                message.sent_by,
                message.sender,
                (message.to,),
                text,
                (message.number,),
                is_late=True,
            )


def stopped_messages(trace: Trace) -> tuple[Stopped, ...]:
    """Return the messages that a cause names, and on each link that is cut off the first that a node misses."""
    named = {cause.message for cause in trace.root_causes}
    first: dict[tuple[str, str], TraceMessage] = {}
    for message in _missed_messages(trace):
        first.setdefault((message.sender, message.to), message)
    groups: dict[tuple[int, str, str, Fate], list[TraceMessage]] = {}
    for message in trace.messages:
        is_pending = message.fate in (Fate.IN_FLIGHT, Fate.CUT_OFF)
        if message in first.values() or (message.number in named and is_pending):
            label = message.short_label or message.label
            groups.setdefault((_row(trace, message), message.sender, label, message.fate), []).append(message)
    found = []
    for (step, sender, label, fate), messages in groups.items():
        receivers = tuple(message.to for message in messages)
        text = (
            f"{label} to {enumerated(receivers)} {'is cut off' if fate is Fate.CUT_OFF else 'never arrives'}"
        )
        found.append(
            Stopped(
                step,
                messages[0].sent_by,
                sender,
                receivers,
                text,
                tuple(message.number for message in messages),
            )
        )
    return tuple(group for group in found if group.step)


def _missed_messages(trace: Trace) -> list[TraceMessage]:
    """Return the messages that are cut off and missed; all that are cut off if none is, but the cut is a cause."""
    cut_off = [message for message in trace.messages if message.fate is Fate.CUT_OFF]
    missed = [message for message in cut_off if _is_missed(trace, message)]
    is_cause = any(trace.steps[cause.step - 1].kind.effects.changes_links for cause in trace.root_causes)
    return cut_off if is_cause and not missed else missed


def _is_missed(trace: Trace, message: TraceMessage) -> bool:
    """Return whether the receiver of a message acts without it or waits for ever, or its sender times out."""
    later = trace.steps[message.sent_by :]
    acts = any(step.node == message.to for step in later)
    times_out = any(step.node == message.sender and step.kind is Kind.TIMEOUT for step in later)
    return acts or times_out or trace.is_stuck


def _row(trace: Trace, message: TraceMessage) -> int:
    """Return the step that sent a message, or the later one that cut it off."""
    ends = message.sender, message.to
    cuts = [step.number for step in trace.steps if step.sides or (step.is_fault and step.link == ends)]
    return max([message.sent_by, *(cuts[-1:] if message.fate is Fate.CUT_OFF else [])])
