"""The messages that never arrive, but belong to the story of a run."""

from __future__ import annotations

from attrs import frozen

from everyway.support.naming import enumerated

from .trace import Fate, Kind, Trace, TraceMessage


@frozen
class Stopped:
    """Equal messages from one step that are still in flight at the end of the run."""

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
