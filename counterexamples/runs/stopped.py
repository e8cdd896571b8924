"""The messages that belong to the story of a run because they arrive late, or never."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from everyway.counterexamples.trace import Fate, Kind, Trace, TraceMessage, TraceStep
from everyway.language.action import Action
from everyway.language.world import World
from everyway.support.naming import enumerated


class Stopped(NamedTuple):
    """Equal messages from one step that are still in flight at the end of the run, or were never sent."""

    step: int
    """The step below which they are drawn."""
    sent: int
    """The step that sent them; 0 if they were in flight at the start."""
    sender: str
    receivers: tuple[str, ...]
    label: str
    fate: str
    """E.g. "is cut off"."""
    messages: tuple[int, ...]
    """Their numbers."""
    is_incidental: bool = False
    """Whether they are drawn only to show that they were sent."""

    @property
    def text(self) -> str:
        """E.g. "pre-commit to P1 and P2 is cut off"."""
        return f"{self.label} to {enumerated(self.receivers)} {self.fate}"

    @property
    def is_late(self) -> bool:
        """Whether they can still arrive."""
        return self.fate in (_IN_FLIGHT, _HELD, _HELD_UP)

    @property
    def arrives(self) -> bool:
        """Whether they reach their receivers, which ignore them."""
        return self.fate == _IGNORED


MERGED = "merged"
"""The fate of an abandoned request for which an identical one stays in flight."""
_IN_FLIGHT, _HELD = "is still in flight", "is held"
_HELD_UP = "is held up"
"""The fate of a message that an outage has delayed beyond the end of the run."""
_UNHANDLED = "is never handled"
_IGNORED = "arrives, but is ignored"
_Ending = tuple[TraceMessage, int, str]
"""A message, the step below which it is drawn, and its fate in words."""


def describe_fate(message: TraceMessage, steps: Sequence[TraceStep]) -> str:
    """Return the word for the fate of a message. In a timed run, "lost" and "too late" would mislead for some."""
    step = steps[message.lost_by - 1] if message.lost_by and steps else None
    if step is not None and step.by_outage and step.message == message.number:
        return "dropped"
    if step is None or step.time is None or step.message == message.number:
        return message.fate.value
    if message.fate is Fate.LOST:
        return MERGED
    return "discarded" if step.crashed else message.fate.value


def stopped_messages(trace: Trace) -> tuple[Stopped, ...]:
    """Return the messages that a cause names, and on each link that is cut off the first that a node misses."""
    return _group(_named_or_cut_off(trace))


def dangling_messages(trace: Trace) -> tuple[Stopped, ...]:
    """Return ``stopped_messages``, and those that a fault stopped, another step overtook, or were sent in vain."""
    endings = [
        *_overtaken_messages(trace),
        *_late_at_divergence(trace),
        *_named_or_cut_off(trace),
        *_futile_messages(trace),
    ]
    held = [(one, _cutting_step(trace, one), _HELD) for one in trace.messages if _is_held(trace, one)]
    endings = [ending for ending in endings if not _is_held(trace, ending[0])]
    blocked = list(_blocked_messages(trace, [*endings, *held]))
    endings += [ending for ending in blocked if ending[2] == _HELD_UP]
    held += [ending for ending in blocked if ending[2] != _HELD_UP]
    if not (endings or held) and all(message.fate is Fate.IN_FLIGHT for message in trace.messages):
        # Without any arrow, it would seem that the nodes do not communicate.
        endings = [(message, message.sent_by, _IN_FLIGHT) for message in trace.messages]
    held += _invisible_messages(trace, [*endings, *held])
    others = (group._replace(is_incidental=True) for group in _group(held))
    return (*_unsent_messages(trace), *_group(endings), *others)


def _is_held(trace: Trace, message: TraceMessage) -> bool:
    """Return whether a message of a timed run never arrives, because an outage keeps it waiting."""
    if not (trace.steps and trace.steps[0].time is not None):
        return False
    is_blocked = not trace.states[message.sent_by].can_reach(message.sender, message.to)
    fate = describe_fate(message, trace.steps)
    return fate in (MERGED, Fate.CUT_OFF.value) or (is_blocked and message.fate is Fate.IN_FLIGHT)


def _blocked_messages(trace: Trace, drawn: Sequence[_Ending]) -> Iterator[_Ending]:
    """Yield the messages that an outage has blocked and that never arrive: on each link, the first of each kind.

    Those of the last step are left out, because they had no chance to arrive.
    """
    has_outage = any(step.kind.effects.changes_links for step in trace.steps)
    if not (has_outage and isinstance(trace.states[0], World)):
        return
    seen = {(message.sender, message.to, _name(message)) for message, _, _ in drawn}
    for message in trace.messages:
        kind = message.sender, message.to, _name(message)
        if message.fate not in (Fate.IN_FLIGHT, Fate.CUT_OFF) or kind in seen:
            continue
        for number in range(message.sent_by, len(trace.steps)):
            if not trace.states[number].can_reach(message.sender, message.to):
                seen.add(kind)
                yield message, number, "is cut off" if message.fate is Fate.CUT_OFF else _HELD_UP
                break


def _invisible_messages(trace: Trace, drawn: Iterable[_Ending]) -> Iterator[_Ending]:
    """Yield the messages in flight whose kind has no arrow, so that a counterexample would seem never to send it.

    Those of the last step are left out, because they had no chance to arrive.
    """
    visible = {_name(message) for message, _, _ in drawn}
    visible |= {_name(message) for message in trace.messages if message.fate is not Fate.IN_FLIGHT}
    for message in trace.messages if trace.is_violation and not trace.is_stuck else ():
        if _name(message) not in visible and message.sent_by < len(trace.steps):
            yield message, message.sent_by, _IN_FLIGHT


def unhandled_messages(trace: Trace) -> list[TraceMessage]:
    """Return the messages that live nodes put off forever in a run that is stuck."""
    return [message for message, _, fate in _futile_messages(trace) if fate in (_UNHANDLED, _IGNORED)]


def delayed_messages(trace: Trace) -> Iterator[TraceMessage]:
    """Yield the delivered messages that a cause names, or whose delivery is a cause and follows a newer message."""
    named = {cause.message for cause in trace.root_causes}
    races = {cause.step for cause in trace.root_causes if not cause.is_fault}
    for message in trace.messages:
        if message.delivered_by is None or not message.sent_by:
            continue
        is_overtaken = message.delivered_by in races and any(
            other.to == message.to
            and message.sent_by < other.sent_by < (other.delivered_by or 0) < message.delivered_by
            for other in trace.messages
        )
        if is_overtaken or message.number in named:
            yield message


def _group(endings: Iterable[_Ending]) -> tuple[Stopped, ...]:
    """Merge the messages of a broadcast that end alike. Of several endings of one message, the first counts."""
    groups: dict[tuple[int, str, str, str], list[TraceMessage]] = {}
    seen: set[int] = set()
    for message, step, fate in endings:
        if step and message.number not in seen:
            seen.add(message.number)
            label = message.short_label or message.label
            groups.setdefault((step, message.sender, label, fate), []).append(message)
    found = []
    for (step, sender, label, fate), messages in groups.items():
        receivers = tuple(message.to for message in messages)
        numbers = tuple(message.number for message in messages)
        found.append(Stopped(step, messages[0].sent_by, sender, receivers, label, fate, numbers))
    return tuple(found)


def _futile_messages(trace: Trace) -> Iterator[_Ending]:
    """If a run is stuck, yield the messages to nodes that are down, and those that nobody handles."""
    if not trace.is_stuck:
        return
    is_deadlock = trace.loop is None and trace.continuation is None
    has_stopped = is_deadlock or trace.loop == len(trace.steps)
    # A set network keeps all messages, such as the votes beyond a quorum. There, a kind of message is surplus once it
    # has been handled. Other networks keep only what a node has put off.
    is_set = _keeps_delivered_messages(trace)
    surplus = {_name(message) for message in trace.messages if is_set and message.fate is Fate.DELIVERED}
    for message in trace.messages:
        if message.fate is not Fate.IN_FLIGHT:
            continue
        if not trace.states[-1].is_up(message.to):
            crashes = [step.number for step in trace.steps if step.crashed and step.node == message.to]
            yield message, max([message.sent_by, *crashes]), "never arrives"
        elif has_stopped and _name(message) not in surplus:
            yield message, message.sent_by, _IGNORED if is_set else _UNHANDLED


def _keeps_delivered_messages(trace: Trace) -> bool:
    """Return whether the run has deliveries, and each leaves its message in flight, as on a ``set`` network."""
    delivered = [step for step in trace.steps if step.kind is Kind.DELIVERY]
    kept = [step for step in delivered if step.action.envelope in trace.states[step.number].in_flight()]
    return bool(delivered) and len(kept) == len(delivered)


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
            yield Stopped(step.number, step.number, step.node, tuple(nodes), label, "is never sent", ())


def _overtaken_messages(trace: Trace) -> Iterator[_Ending]:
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
            if message.fate is Fate.IN_FLIGHT:  # otherwise it has an arrow already
                yield message, step.number, _IN_FLIGHT


def _late_at_divergence(trace: Trace) -> Iterator[_Ending]:
    """Yield the last message that is on its way to a node while the node departs from its base protocol."""
    if trace.divergence is None or _keeps_delivered_messages(
        trace
    ):  # on a set network, most messages are surplus
        return
    step = trace.steps[trace.divergence.step - 1]
    incoming = [
        message
        for message in trace.messages
        if message.fate is Fate.IN_FLIGHT and message.to == step.node and message.sent_by < step.number
    ]
    yield from ((message, step.number, _IN_FLIGHT) for message in incoming[-1:])


def _named_or_cut_off(trace: Trace) -> Iterator[_Ending]:
    named = {cause.message for cause in trace.root_causes}
    first: dict[tuple[str, str], TraceMessage] = {}
    for message in _missed_messages(trace):
        first.setdefault((message.sender, message.to), message)
    for message in trace.messages:
        if message.fate is Fate.CUT_OFF and (message in first.values() or message.number in named):
            yield message, _cutting_step(trace, message), "is cut off"
        elif message.fate is Fate.IN_FLIGHT and message.number in named:
            yield message, message.sent_by, _IN_FLIGHT


def _missed_messages(trace: Trace) -> list[TraceMessage]:
    """Return the messages that are cut off and missed; all that are cut off if none is, but the cut is a cause."""
    cut_off = [message for message in trace.messages if message.fate is Fate.CUT_OFF]
    missed = [message for message in cut_off if _is_missed(trace, message)]
    is_cause = any(trace.steps[cause.step - 1].kind.effects.changes_links for cause in trace.root_causes)
    return cut_off if is_cause and not missed else missed


def _is_missed(trace: Trace, message: TraceMessage) -> bool:
    """Return whether the receiver of a message acts without it or waits forever, or its sender times out."""
    later = trace.steps[message.sent_by :]
    acts = any(step.node == message.to for step in later)
    times_out = any(step.node == message.sender and step.kind is Kind.TIMEOUT for step in later)
    return acts or times_out or trace.is_stuck


def _cutting_step(trace: Trace, message: TraceMessage) -> int:
    """Return the step that sent a message, or the later one that cut it off."""
    ends = message.sender, message.to
    cuts = [step.number for step in trace.steps if step.sides or (step.is_fault and step.link == ends)]
    return max([message.sent_by, *cuts[-1:]])
