"""Root causes: follows the values that violate a promise back to the faults and races of the run.

``blame.py`` finds the last writes of those values, which are often correct steps with wrong input. The causes here are
the faults that they depend on, and three races: a lost update, something granted twice, and a message overtaken.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from attrs import frozen

from everyway.counterexamples.expressions import format_value
from everyway.counterexamples.folding import causal_past
from everyway.counterexamples.labels import describe_change
from everyway.counterexamples.parts import Location
from everyway.counterexamples.recording import Recording
from everyway.counterexamples.trace import Cause, Kind, RootCause, TraceMessage, TraceStep
from everyway.support.naming import enumerated

from .dataflow import Dataflow

MAX_FAULTS = 4
"""Of more faults, only the last ones are named."""
MAX_WRITES = 4
"""The number of last writes of each value that are examined for a lost update."""
MAX_STEPS = 500
"""Longer runs are not examined, because the work grows with the square of the length."""


def root_causes(
    system: Any,
    states: Sequence[Any],
    recording: Recording,
    blame: Sequence[Cause],
    read: Collection[Location],
    *,
    is_stuck: bool,
    is_shortest: bool,
) -> tuple[RootCause, ...]:
    """Return the faults and races that led to a violation, in order, at most one for each step.

    Args:
        system: the system of the run.
        states: the states of the run.
        recording: its steps and messages.
        blame: the last writes of the wrong values.
        read: the locations that the promise read.
        is_stuck: whether the violation is that something never happens.
        is_shortest: whether no shorter run violates the promise, so that this one needs all its faults.
    """
    if not 0 < len(recording.steps) <= MAX_STEPS:
        return ()
    run = _Run(recording.steps, recording.messages, Dataflow(system, states, recording), blame, read)
    found = list(run.faults(are_all_needed=is_stuck or is_shortest))[-MAX_FAULTS:]
    found += run.early_timeouts()[-1:]
    if is_stuck:
        found += run.unanswered()[-1:]
    else:
        found += itertools.islice(run.lost_updates(), 1)
        found += run.second_grant()
        if all(one.is_fault for one in found):
            found += itertools.islice(run.overtaken(), 1)
    first = {one.step: one for one in reversed(found)}
    return tuple(first[number] for number in sorted(first))


@frozen(eq=False)
class _Run:
    steps: Sequence[TraceStep]
    messages: Sequence[TraceMessage]
    flow: Dataflow
    blame: Sequence[Cause]
    read: Collection[Location]

    @property
    def _nodes(self) -> set[str]:
        """The nodes that the violation is about."""
        return {cause.node for cause in self.blame if cause.node} or {node for node, _ in self.read}

    def _past(self) -> list[TraceStep]:
        """Return the blamed steps and the last one, and those that happened before them, in order."""
        last = [len(self.steps), *(cause.step for cause in self.blame)]
        return [self.steps[number - 1] for number in sorted(causal_past(self.steps, last))]

    def _message(self, number: int) -> TraceMessage | None:
        """Return the message that a step delivered."""
        step = self.steps[number - 1]
        return (
            self.messages[step.message] if step.kind is Kind.DELIVERY and step.message is not None else None
        )

    def _message_class(self, message: TraceMessage) -> type:
        assert message.delivered_by is not None
        return type(self.steps[message.delivered_by - 1].action.envelope.message)

    def _changed(self, number: int) -> list[Location]:
        before, after = self.flow.values[number - 1 : number + 1]
        return [location for location in after if before.get(location) != after[location]]

    # Faults.

    def faults(self, *, are_all_needed: bool) -> Iterator[RootCause]:
        """Yield the faults that can have influenced the blamed steps."""
        past = self._past()
        for step in (one for one in self.steps if one.is_fault):
            struck = step.node or (None if step.message is None else self.messages[step.message].to)
            later = (one for one in past if one.number >= step.number)
            if (
                are_all_needed
                or struck in (None, *self._nodes)
                or any(one.node == struck or one.kind in (Kind.TIMEOUT, Kind.SUSPICION) for one in later)
            ):
                yield self._crash(step) if step.crashed else RootCause(step.number, step.description, True)

    def _crash(self, step: TraceStep) -> RootCause:
        """Describe a crash, with the values that it erased and that a later step or the promise would have read."""
        before, erased, reader = self.flow.values[step.number - 1], [], 0
        for location in self._changed(step.number) if step.mark is None else ():
            if self.flow.values[step.number][location] != self.flow.values[0][location]:
                continue  # written by the interrupted step
            until = next((one for one in self.flow.writers(location) if one > step.number), None)
            readers = (
                one.number
                for one in self.steps[step.number : until]
                if one.node == step.node and self.flow.depends(one.number, location, before[location])
            )
            if (first := next(readers, 0)) or (until is None and location in self.read):
                erased.append(location)
                reader = min(filter(None, (reader, first)), default=0)
        if not erased:
            return RootCause(step.number, step.description, True)
        values = enumerated([f"{name} = {format_value(before[node, name])}" for node, name in erased])
        text = f"{step.description}, which erases {values}"
        text += f" before step {reader} reads it" if reader else ""
        return RootCause(step.number, text, True, tuple(name for _, name in erased))

    def early_timeouts(self) -> list[RootCause]:
        """Return the timeouts that fired while a message from a node that they waited for was on its way."""
        found = []
        for step in (one for one in self._past() if one.kind is Kind.TIMEOUT and not one.action.is_late):
            awaited = re.split(r", | and ", step.note.partition("nothing from ")[2])
            for one in (one for one in self.messages if one.to == step.node and one.sender in awaited):
                if one.sent_by < step.number < (one.delivered_by or one.lost_by or len(self.steps) + 1):
                    text = f"{step.description}, while {one.short_label or one.label} from {one.sender} is in flight"
                    found.append(RootCause(step.number, text, True))
        return found

    def unanswered(self) -> list[RootCause]:
        """Return the deliveries to or from a waiting node that had no effect, and that nothing made up for."""
        handled = [one for step in self.steps if not step.is_ignored and (one := self._message(step.number))]
        found = []
        for step in self.steps:
            if step.message is None or not (step.is_ignored or step.kind is Kind.DROP):
                continue
            message, kind = self.messages[step.message], type(step.action.envelope.message)
            is_made_up = any(
                (one.to == message.sender and (one.delivered_by or 0) > message.sent_by)
                or ((one.sender, one.to) == (message.sender, message.to) and self._message_class(one) is kind)
                for one in handled
            )
            if {message.sender, message.to} & self._nodes and not is_made_up:
                found.append(RootCause(step.number, step.description))
        return found

    # Races.

    def lost_updates(self) -> Iterator[RootCause]:
        """Yield the steps that overwrote a value of the promise with one that is based on an older read, last first."""
        for location in sorted(one for one in self.read if one in self.flow.values[0]):
            writers = self.flow.writers(location)
            for lost, following in list(itertools.pairwise([*writers, len(self.steps)]))[::-1][:MAX_WRITES]:
                for number in range(following, lost, -1):
                    if location[0] in ("", self.steps[number - 1].node):
                        yield from self._lost_update(location, lost, number)

    def _lost_update(self, location: Location, lost: int, number: int) -> Iterator[RootCause]:
        old, overwritten, new = (self.flow.values[at][location] for at in (lost - 1, lost, number))
        if not self.flow.overwrites(number, location, old if new != old else overwritten):
            return
        if new != overwritten and not self.flow.overwrites(number, location, overwritten):
            return
        readers = [
            one
            for one in self.flow.sources(number, location)
            if location[0] in ("", self.steps[one - 1].node)
            and (one == lost or self.flow.depends(one, location, overwritten if one < lost else old))
        ]
        if readers and max(readers) < lost:
            name, stale = location[1], self.flow.values[max(readers) - 1][location]
            step = self.steps[number - 1]
            text = (
                f"{step.node or step.description} writes {name} = {format_value(new)} over the value from step {lost}, "
                f"based on {name} = {format_value(stale)} as read in step {max(readers)} (a lost update)"
            )
            rewrite = describe_change(name, new, new) if new == overwritten else ""
            yield RootCause(number, text, fields=(name,), rewrite=rewrite)

    def second_grant(self) -> Iterator[RootCause]:
        """Yield the step in which a node told a second blamed node what it had told the first, and what allowed it."""
        pairs = [
            sorted(pair, key=lambda message: message.sent_by)
            for one, other in itertools.combinations(self.blame, 2)
            if one.node != other.node and (one.field == other.field or one.is_compared or other.is_compared)
            for pair in itertools.product(self._grants(one), self._grants(other))
        ]
        for first, second in sorted(pairs, key=lambda pair: (-pair[1].sent_by, -pair[0].sent_by)):
            if first.sender != second.sender or self._message_class(first) is not self._message_class(second):
                continue
            if self._is_broadcast(first, second.to) or self._is_broadcast(second, first.to):
                continue
            yield from self._release(first.sent_by, second.sent_by)
            yield RootCause(
                second.sent_by,
                f"{second.sender} sends {second.short_label or second.label} to {second.to}, although it sent "
                f"{first.short_label or first.label} to {first.to} in step {first.sent_by}",
            )
            return

    def _grants(self, cause: Cause) -> list[TraceMessage]:
        """Return the last message that a node had handled when it wrote a blamed value, and others of its class."""
        own = (step for step in self.steps[: cause.step] if step.node == cause.node and not step.is_ignored)
        handled = [one for step in own if step.mark is None and (one := self._message(step.number))]
        return [
            one
            for one in handled
            if one.sent_by and self._message_class(one) is self._message_class(handled[-1])
        ]

    def _is_broadcast(self, message: TraceMessage, to: str) -> bool:
        action = self.steps[message.sent_by - 1].action
        kind = self._message_class(message)
        return any(one.to == to and type(one.message) is kind for one in (*action.sent, *action.unsent))

    def _release(self, first: int, second: int) -> Iterator[RootCause]:
        """Yield the step between two grants that undid a write of the first, without which the second would differ."""
        for number in range(second - 1, first, -1):
            before, after = self.flow.values[number - 1 : number + 1]
            for location in self._changed(number):
                is_undone = before[location] != self.flow.values[first - 1][location] == after[location]
                if is_undone and self.flow.depends(second, location, before[location]):
                    change = describe_change(location[1], before[location], after[location])
                    yield RootCause(
                        number, f"{self.steps[number - 1].description} ({change})", fields=(location[1],)
                    )
                    return

    def overtaken(self) -> Iterator[RootCause]:
        """Yield the deliveries that led to the last step and replaced a value from a newer message, last first."""
        number = len(self.steps)
        while number and (message := self._message(number)):
            for other in self.messages:
                earlier = other.delivered_by or number
                if earlier >= number or other.sent_by <= message.sent_by:
                    continue
                if (other.sender, other.to) != (message.sender, message.to):
                    continue
                common = [one for one in self._changed(number) if one in self._changed(earlier)]
                if self._message_class(other) is self._message_class(message) and common:
                    yield RootCause(
                        number,
                        f"{message.to} receives {message.short_label or message.label} (sent in step "
                        f"{message.sent_by}) after {other.short_label or other.label} (sent in step {other.sent_by})",
                    )
            number = message.sent_by
