"""Notes on the messages of a timed run that exceed their maximal delay, because they have to wait.

A message gets none if the picture shows why: a pause holds it up, or it is still behind a partition at the end.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from fractions import Fraction

from attrs import evolve

from everyway.counterexamples.conditions.calls import Prober
from everyway.counterexamples.trace import TraceMessage, TraceStep
from everyway.language.message import Envelope
from everyway.language.semantics.deadline_slots import after_expiry
from everyway.language.time.clocks import Clocks
from everyway.language.time.timed_system import Run

from .recording import Recording


def with_waits(clocks: Clocks, run: Run, times: Sequence[Fraction], recording: Recording) -> Recording:
    """Return a recording in which each step says which of its messages wait, and at whom."""
    waits: defaultdict[int, list[str]] = defaultdict(list)
    for message in recording.messages:
        start = message.sent_by if message.copy_of is None else message.copied_by
        if not start:
            continue
        sender = recording.steps[start - 1]
        if message.copy_of is None:
            envelope = sender.action.sent[sender.sent.index(message.number)]
        else:
            envelope = sender.action.copies[0]
        end = message.delivered_by or message.lost_by or len(recording.steps)
        most = clocks.bounds.delay_rule(envelope).takes.high
        if most is None or times[end] - times[start] <= most:
            continue
        reasons = _reasons(clocks, run[start : end + 1], times[start:], envelope, bool(message.delivered_by))
        if reason := next(reasons, ""):
            waits[start].append(_describe_wait(message, reason))
    steps = (_with_remark(step, waits[step.number]) for step in recording.steps)
    return recording._replace(steps=tuple(steps))


def _reasons(
    clocks: Clocks, flight: Run, times: Sequence[Fraction], envelope: Envelope, is_delivered: bool
) -> Iterator[str]:
    """Yield why a running receiver does not take a message, each time that the clock advances."""
    for position, (action, world) in enumerate(flight[:-1]):
        if position and action.deadline is not None:
            envelope = after_expiry(envelope, action.deadline)
        if times[position] == times[position + 1] or envelope not in world.in_flight():
            continue
        is_running = world.is_up(envelope.to) and not world[envelope.to].open_pause
        if not world.can_reach(envelope.sender, envelope.to):
            if is_delivered:
                yield f"is held up by the {'partition' if world.sides else 'cut'}"
        elif is_running and envelope not in clocks.situation(world).arriving:
            if any(call.is_deferred for call in Prober(clocks.system).delivery(world, envelope)):
                yield f"waits at {envelope.to}, which defers it"
            else:
                # The receiver is busy, or an older message of the queue waits.
                yield f"waits at {envelope.to} for its turn"


def _describe_wait(message: TraceMessage, reason: str) -> str:
    until = f" until step {message.delivered_by}" if message.delivered_by else ""
    subject = message.label.partition(" ")[0] if message.copy_of is None else "the copy"
    return f"{subject} {reason}{until}"


def _with_remark(step: TraceStep, waits: Sequence[str]) -> TraceStep:
    if not waits:
        return step
    remark = f" ({'; '.join(waits)})"
    return evolve(step, story=step.story + remark, short_story=step.short_story + remark, remark=remark)
