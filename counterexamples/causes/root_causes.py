"""Root causes: follows the values that violate a promise back to the faults and races of the run.

``blame.py`` finds the last writes of those values, which are often correct steps with wrong input. The causes here are
the faults and timeouts that they depend on, and races: a stale read (or its special case, a lost update), something
granted twice, and a message overtaken. Stale reads and overtaking count only if the other order avoids the violation.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.counterexamples.expressions import format_value
from everyway.counterexamples.folding import causal_past
from everyway.counterexamples.labels import describe_change, describe_values, is_built_in
from everyway.counterexamples.parts import Location
from everyway.counterexamples.recording import Recording
from everyway.counterexamples.trace import Cause, Kind, RootCause, TraceMessage, TraceStep
from everyway.invariants.property import Property
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import enumerated

from .dataflow import Dataflow
from .reordering import Reordering, delivery_of
from .stale_reads import StaleRead, stale_reads, with_fresh_read

MAX_FAULTS = 4
"""Of more faults, only the last ones are named."""
MAX_WRITES = 4
"""The number of last writes of each value that are examined for a lost update."""
MAX_REORDERINGS = 4
"""The number of candidates for each kind of race that are tested by running the steps in another order."""
MAX_STEPS = 500
"""Longer runs are not examined, because the work grows with the square of the length."""


def root_causes(
    system: TransitionSystem,
    prop: Property,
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
        prop: the violated promise.
        states: the states of the run.
        recording: its steps and messages.
        blame: the last writes of the wrong values.
        read: the locations that the promise read.
        is_stuck: whether the violation is that something never happens.
        is_shortest: whether no shorter run violates the promise, so that this one needs all its faults.
    """
    if not 0 < len(recording.steps) <= MAX_STEPS:
        return ()
    run = _Run(
        recording,
        Dataflow(system, states, recording),
        Reordering(system, prop, states, is_stuck),
        blame,
        read,
    )
    found = list(run.faults(are_all_needed=is_stuck or is_shortest))[-MAX_FAULTS:]
    found += run.early_timeouts()[-1:]
    if is_stuck:
        found = found or run.reordered(has_faults=False)
        found += run.unanswered()[-1:]
    else:
        races = [*itertools.islice(run.lost_updates(), 1), *run.second_grant()]
        races = races or run.reordered(has_faults=bool(found))
        found += races
        # The library's protocols run on timeouts, so there only one that follows a fault is remarkable.
        is_library = is_built_in(type(model_of(system)))
        if any(one.is_fault for one in found) or not (races or is_library):
            found += run.decisive_timeout(after=min((one.step for one in found), default=1))
    first = {one.step: one for one in reversed(found)}
    return tuple(first[number] for number in sorted(first))


@frozen(eq=False)
class _Run:
    recording: Recording
    flow: Dataflow
    reordering: Reordering
    blame: Sequence[Cause]
    read: Collection[Location]

    @property
    def steps(self) -> Sequence[TraceStep]:
        return self.recording.steps

    @property
    def messages(self) -> Sequence[TraceMessage]:
        return self.recording.messages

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
        if step.mark is not None:
            return RootCause(step.number, step.description, True)
        before, after = self.flow.before_crash(step.number), self.flow.values[step.number]
        erased, reader = [], 0
        for location in (one for one in after if one in before and before[one] != after[one]):
            if after[location] != self.flow.values[0].get(location):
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
        text = f"{step.description}{', which' if step.kind is Kind.CRASH else '; the crash'} erases {values}"
        text += f" before step {reader} reads it" if reader else ""
        return RootCause(step.number, text, True, tuple(name for _, name in erased))

    def early_timeouts(self) -> list[RootCause]:
        """Return the timeouts that fired while a message from a node that they waited for was on its way."""
        found = []
        for step in (one for one in self._past() if one.kind is Kind.TIMEOUT and not one.action.is_late):
            awaited = re.split(r", | and ", step.note.partition("nothing from ")[2])
            for one in (one for one in self.messages if one.to == step.node and one.sender in awaited):
                if one.sent_by < step.number < (one.delivered_by or one.lost_by or len(self.steps) + 1):
                    text = f"{step.description}, while {_name(one)} from {one.sender} is in flight"
                    found.append(RootCause(step.number, text, True))
        return found

    def decisive_timeout(self, after: int) -> list[RootCause]:
        """Return the last timeout or suspicion after a step from which the wrong values are derived."""
        results = {len(self.steps), *(cause.step for cause in self.blame if cause.step)}
        for number in sorted(results.union(*map(self.flow.sources, results)), reverse=True):
            step = self.steps[number - 1]
            if number > after and step.kind in (Kind.TIMEOUT, Kind.SUSPICION):
                sent = dict.fromkeys(
                    f"{_name(self.messages[one])} to {self.messages[one].to}" for one in step.sent
                )
                text = step.description + (
                    f", and sends {enumerated(list(sent))}" if 0 < len(sent) <= 2 else ""
                )
                return [RootCause(number, text, True)] if number < len(self.steps) else []
        return []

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
            message = self._message(number)
            origin = f" for {message.sender}" if message else ""
            erased = "the value" if new == overwritten else describe_values(name, overwritten, old)
            text = (
                f"{step.node or step.description} writes {describe_values(name, new, overwritten)}{origin} over "
                f"{erased} from step {lost}, based on {describe_values(name, stale, overwritten)} as read in step "
                f"{max(readers)} (a lost update)"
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
                f"{second.sender} sends {_name(second)} to {second.to}, although it sent "
                f"{_name(first)} to {first.to} in step {first.sent_by}",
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

    def reordered(self, *, has_faults: bool) -> list[RootCause]:
        """Return a stale read and an overtaken message. Indirect stale reads count only if nothing else is a cause."""
        pair = next(self._overtakings(), None)
        overtaken = [] if pair is None else [_describe_overtaking(*pair)]
        rewrites = [cause.step for cause in self.blame if cause.is_compared]
        candidates = stale_reads(self.flow, self.recording, self.read, rewrites)[:MAX_REORDERINGS]
        for race in (one for one in candidates if one.is_direct or not (has_faults or overtaken)):
            order = with_fresh_read(self.flow, race, range(race.reader, len(self.steps) + 1))
            if self.reordering.avoids_violation(race.reader - 1, self._actions(order)):
                read, act = self._stale_read(race)
                if pair and pair[0].delivered_by == act.step:
                    newer = f"the newer {_name(pair[1])} (step {pair[1].delivered_by})"
                    return [read, evolve(act, text=f"{act.text}; it comes after {newer}")]
                return [read, act, *overtaken]
        return overtaken

    def _actions(self, numbers: Sequence[int]) -> list[Any]:
        return [self.steps[number - 1].action for number in numbers]

    def _stale_read(self, race: StaleRead) -> tuple[RootCause, RootCause]:
        """Describe the step that read a value, and the step that acted on it after it had changed."""
        (node, name), reader, actor = race.location, self.steps[race.reader - 1], self.steps[race.actor - 1]
        old, new = (self.flow.values[at].get(race.location) for at in (race.reader - 1, race.writer))
        owned = f"{node}.{name}" if node else name
        text = (
            f"{actor.description}, acting on {describe_values(owned, old, new)} as read in step {race.reader}, "
            f"although step {race.writer} has written {describe_values(name, new, old)} (a stale read)"
        )
        fields = tuple(one[1] for one in self._changed(race.actor) if one in self.read)
        return (
            RootCause(race.reader, f"{reader.description} (reads {describe_values(name, old, new)})"),
            RootCause(race.actor, text, fields=fields),
        )

    def _overtakings(self) -> Iterator[tuple[TraceMessage, TraceMessage]]:
        """Yield each message with a newer one that overtook it, if the order of sending avoids the violation."""
        last, past = len(self.steps), {step.number for step in self._past()}
        originals = [one for one in self.messages if one.sent_by and one.copy_of is None and not one.lost_by]
        pairs = [
            (older, newer, newer.delivered_by)
            for older, newer in itertools.combinations(originals, 2)
            if (older.sender, older.to) == (newer.sender, newer.to)
            and newer.delivered_by in past
            and newer.delivered_by is not None
            and newer.delivered_by < (older.delivered_by or last + 1)
        ]
        pairs.sort(key=lambda pair: (-(pair[0].delivered_by or 0), -pair[2]))
        for older, newer, number in pairs[:MAX_REORDERINGS]:
            sender = self.steps[older.sent_by - 1]
            first = delivery_of(sender.action, sender.sent.index(older.number))
            rest = self._actions([one for one in range(number, last + 1) if one != older.delivered_by])
            if not older.delivered_by and self.reordering.preempts(
                number, first, self.steps[number - 1].action
            ):
                continue  # any news that stops the receiver would avoid the violation
            if self.reordering.avoids_violation(number - 1, [first, *rest]):
                yield older, newer


def _describe_overtaking(older: TraceMessage, newer: TraceMessage) -> RootCause:
    old, new = (f"{_name(one)} (sent in step {one.sent_by})" for one in (older, newer))
    if older.delivered_by:
        return RootCause(older.delivered_by, f"{older.to} receives {old} after {new}")
    return RootCause(
        newer.delivered_by or 0, f"{older.to} receives {new} before {old}, which is still in flight"
    )


def _name(message: TraceMessage) -> str:
    return message.short_label or message.label
