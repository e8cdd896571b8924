"""Notes on the messages of a timed run that exceed their maximal delay, because they wait at their receivers.

A message that a partition or a pause holds up gets none, since the picture shows these.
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
        if not message.sent_by or message.copy_of is not None:
            continue
        sender = recording.steps[message.sent_by - 1]
        envelope = sender.action.sent[sender.sent.index(message.number)]
        end = message.delivered_by or message.lost_by or len(recording.steps)
        most = clocks.bounds.delay_rule(envelope).takes.high
        if most is None or times[end] - times[message.sent_by] <= most:
            continue
        if reason := next(
            _reasons(clocks, run[message.sent_by : end + 1], times[message.sent_by :], envelope), ""
        ):
            waits[message.sent_by].append(_describe_wait(message, reason))
    steps = (_with_remark(step, waits[step.number]) for step in recording.steps)
    return recording._replace(steps=tuple(steps))


def _reasons(clocks: Clocks, flight: Run, times: Sequence[Fraction], envelope: Envelope) -> Iterator[str]:
    """Yield why a running and reachable receiver does not take a message, each time that the clock advances."""
    for position, (action, world) in enumerate(flight[:-1]):
        if position and action.deadline is not None:
            envelope = after_expiry(envelope, action.deadline)
        if times[position] == times[position + 1] or envelope not in world.in_flight():
            continue
        is_running = world.is_up(envelope.to) and not world[envelope.to].open_pause
        is_reachable = is_running and world.can_reach(envelope.sender, envelope.to)
        if is_reachable and envelope not in clocks.situation(world).arriving:
            if any(call.is_deferred for call in Prober(clocks.system).delivery(world, envelope)):
                yield ", which defers it"
            else:
                yield " for its turn"  # the receiver is busy, or an older message of the queue waits


def _describe_wait(message: TraceMessage, reason: str) -> str:
    until = f" until step {message.delivered_by}" if message.delivered_by else ""
    return f"{message.label.partition(' ')[0]} waits at {message.to}{reason}{until}"


def _with_remark(step: TraceStep, waits: Sequence[str]) -> TraceStep:
    if not waits:
        return step
    remark = f" ({'; '.join(waits)})"
    return evolve(step, story=step.story + remark, short_story=step.short_story + remark, remark=remark)
