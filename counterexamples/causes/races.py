"""Races as causes: an order of two steps is named only if the violation disappears in the other order.

Lost updates, stale reads and overtaken messages suggest the first pairs to test, and supply their wording. Any other
pair must pass a stricter test, because in a shortest run most swaps merely derail it: all other steps must
still happen.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from everyway.counterexamples.folding import causal_past
from everyway.counterexamples.labels import describe_change, describe_values
from everyway.counterexamples.parts import Location
from everyway.counterexamples.story import name_event
from everyway.counterexamples.trace import RootCause, TraceMessage, TraceStep
from everyway.language.action import Kind

from .experiments import Avoidance, delivery_of, is_handled
from .run import Run, name_of
from .stale_reads import StaleRead, stale_reads

MAX_WRITES = 4
"""The number of last writes of each value that are examined for a lost update."""
MAX_CANDIDATES = 4
"""The number of stale reads, and of overtaken messages, that are tested."""
MAX_PAIRS = 24
"""The number of other pairs of steps that are tested."""
MAX_RIVALS = 3
"""A step is paired with this many of the conflicting steps before it."""


def races(run: Run, *, has_faults: bool) -> list[RootCause]:
    """Return the steps of the race that best explains a violation; none if no order matters."""
    lost_update = list(itertools.islice(_lost_updates(run), 1))
    found = lost_update or _stale_read_or_overtaking(run, has_faults=has_faults)
    if found or not run.experiments.needs_overlap:
        return found
    return _decisive_order(run) or ([] if has_faults else _pending_write(run))


def _swap(run: Run, first: int, second: int) -> Avoidance | None:
    """Like ``_move_before``, but two equal steps have no other order."""
    return None if _are_equal(run, first, second) else _move_before(run, first, second)


def _are_equal(run: Run, first: int, second: int) -> bool:
    return run.step(first).description == run.step(second).description


def _move_before(run: Run, first: int, second: int) -> Avoidance | None:
    """Take step ``second``, with the steps that it needs, before step ``first``."""
    needed = run.flow.sources(second)
    if message := run.received(second):
        needed |= set(causal_past(run.steps, [message.sent_by]))
    early = {
        second,
        *(number for number in needed if number > first and first not in run.flow.sources(number)),
    }
    order = sorted(run.after(first - 1), key=lambda number: number not in early)
    moved = run.step(second)
    # A timer may fire again. If the violation then returns, the experiment has only used up the timeout.
    again = moved.action if moved.kind is Kind.TIMEOUT else None
    return run.experiments.avoidance(first - 1, run.actions(order), required=moved.action, last=again)


def _is_cured_by_reading_later(run: Run, location: Location, reader: int, writer: int, actor: int) -> bool:
    """Return whether the violation disappears if a read follows a write, before ``actor`` uses what was read.

    The reader must still take its step after the write, unless the new value is what stops it, as in check-then-act.
    That exception does not apply if one node takes all three steps: its own history is no stale read.
    """
    if actor > run.experiments.loop:  # the run was stuck before its loop began
        return False
    found = _swap(run, reader, writer)
    if found is None or run.step(reader).action not in found.missed:
        return found is not None
    nodes = {run.step(number).node for number in (reader, writer, actor)}
    return run.flow.disables(writer, reader, location) and (len(nodes) > 1 or None in nodes)


# Lost updates.


def _lost_updates(run: Run) -> Iterator[RootCause]:
    """Yield the steps that overwrote a value of the promise with one that is based on an older read, last first."""
    for location in sorted(location for location in run.read if location in run.flow.values[0]):
        writers = [*run.flow.writers(location), len(run.steps)]
        for lost, following in list(itertools.pairwise(writers))[::-1][:MAX_WRITES]:
            for number in range(following, lost, -1):
                if location[0] in ("", run.step(number).node):
                    yield from _lost_update(run, location, lost, number)


def _lost_update(run: Run, location: Location, lost: int, number: int) -> Iterator[RootCause]:
    flow = run.flow
    old, overwritten, new = (flow.values[at][location] for at in (lost - 1, lost, number))
    if not flow.overwrites(number, location, old if new != old else overwritten):
        return
    if new != overwritten and not flow.overwrites(number, location, overwritten):
        return
    readers = [
        source
        for source in flow.sources(number, location)
        if location[0] in ("", run.step(source).node)
        and (source == lost or flow.depends(source, location, overwritten if source < lost else old))
    ]
    if (
        not readers
        or max(readers) >= lost
        or not _is_cured_by_reading_later(run, location, max(readers), lost, number)
    ):
        return
    name, stale = location[1], flow.values[max(readers) - 1][location]
    message = run.received(number)
    origin = f" for {message.sender}" if message else ""
    erased = "the value" if new == overwritten else describe_values(name, overwritten, old)
    text = (
        f"{run.actor(number)} writes {describe_values(name, new, overwritten)}{origin} over "
        f"{erased} from step {lost}, based on {describe_values(name, stale, overwritten)} as read in step "
        f"{max(readers)} (a lost update)"
    )
    rewrite = describe_change(name, new, new) if new == overwritten else ""
    yield RootCause(number, text, fields=(name,), rewrite=rewrite)


# Stale reads and overtaken messages.


def _stale_read_or_overtaking(run: Run, *, has_faults: bool) -> list[RootCause]:
    """Return a stale read and an overtaken message. Indirect stale reads count only if nothing else is a cause."""
    needs_overlap = run.experiments.needs_overlap
    pair = next(_overtakings(run), None) if needs_overlap else None
    overtaken = [] if pair is None else [_describe_overtaking(run, *pair)]
    rewrites = [cause.step for cause in run.blame if cause.is_compared]
    for race in stale_reads(run.flow, run.recording, run.read, rewrites)[:MAX_CANDIDATES]:
        is_candidate = race.is_direct or (needs_overlap and not (has_faults or overtaken))
        if is_candidate and _is_cured_by_reading_later(
            run, race.location, race.reader, race.writer, race.actor
        ):
            read, act = _describe_stale_read(run, race)
            if pair and pair[0].delivered_by == act.step:
                if run.flow.disables(race.writer, race.reader, race.location):
                    return overtaken  # the read was the sender's guard, so the order says more
                newer = f"the newer {name_of(pair[1])} (step {pair[1].delivered_by})"
                return [read, evolve(act, text=f"after {newer}, {act.text}")]
            return [read, act, *overtaken]
    return overtaken


def _describe_stale_read(run: Run, race: StaleRead) -> tuple[RootCause, RootCause]:
    """Describe the step that read a value, and the step that acted on it after it had changed."""
    node, name = race.location
    old, new = (run.flow.values[at].get(race.location) for at in (race.reader - 1, race.writer))
    owned = f"{node}.{name}" if node else name
    subject = f"{run.actor(race.actor)} acts"
    message = run.received(race.actor)
    # The owner of the value knows the new one. If it kept no copy of the old one, the message has brought that back.
    if message and run.step(race.actor).node == node and not run.changed(race.reader):
        subject = f"{name_of(message)} from {message.sender} is based"
    text = (
        f"{subject} on {describe_values(owned, old, new)} as read in step {race.reader}, "
        f"although step {race.writer} has written {describe_values(name, new, old)} (a stale read)"
    )
    return (
        RootCause(race.reader, f"{run.actor(race.reader)} reads {describe_values(name, old, new)} too early"),
        RootCause(race.actor, text, fields=_fields_read(run, race.actor)),
    )


def _fields_read(run: Run, number: int) -> tuple[str, ...]:
    """Return the names of the fields that a step changed and the promise read."""
    return tuple(location[1] for location in run.changed(number) if location in run.read)


def _overtakings(run: Run) -> Iterator[tuple[TraceMessage, TraceMessage]]:
    """Yield each message with a newer one that overtook it, if the order of sending avoids the violation."""
    last = len(run.steps)
    originals = [
        message
        for message in run.messages
        if message.sent_by and message.copy_of is None and not message.lost_by
    ]
    pairs = [
        (older, newer, newer.delivered_by)
        for older, newer in itertools.combinations(originals, 2)
        if (older.sender, older.to) == (newer.sender, newer.to)
        and older.label != newer.label
        and (newer.delivered_by in run.past or run.experiments.is_stuck)  # any step may have prevented a goal
        and newer.delivered_by is not None
        and newer.delivered_by < (older.delivered_by or last + 1)
    ]
    pairs.sort(key=lambda pair: (run.lateness(pair[0].delivered_by or pair[2]), run.lateness(pair[2])))
    pairs.sort(key=lambda pair: bool(pair[0].delivered_by))
    for older, newer, number in pairs[::-1][:MAX_CANDIDATES]:
        first = delivery_of(run.envelope(older))
        rest = run.actions(later for later in run.after(number - 1) if later != older.delivered_by)
        if not older.delivered_by and run.experiments.preempts(number, first):
            continue  # any news that stops the receiver would avoid the violation
        if run.experiments.avoidance(number - 1, [first, *rest], required=first):
            yield older, newer


def _describe_overtaking(run: Run, older: TraceMessage, newer: TraceMessage) -> RootCause:
    if not (older.delivered_by and newer.delivered_by):
        text = f"{name_of(newer)} overtakes {name_of(older)} on the way to {older.to}"
        return RootCause(newer.delivered_by or 0, text, message=older.number)
    if run.experiments.is_stuck and run.step(newer.delivered_by).is_ignored:
        text = f"{older.to} ignores {name_of(newer)}, which has overtaken {name_of(older)}"
        return RootCause(newer.delivered_by, text, message=older.number)
    text = f"{older.to} receives {name_of(older)} after {name_of(newer)} has overtaken it"
    number = older.delivered_by
    rival = _nearest_rival(run, newer.delivered_by, number, excused=run.actions([number]))
    if rival == newer.delivered_by:
        return RootCause(number, text)
    return RootCause(number, f"{text}; it would be harmless before step {rival}", after=rival)


# A write that the run ends without.


def _pending_write(run: Run) -> list[RootCause]:
    """Return a step that read a value too early, if the run ends before the write that it should have seen.

    Any news that stops a node would avoid the violation. So either the write is a delivery after which all steps still
    happen, as at a stale replica, or two steps have passed the same check, as in check-then-increment.
    """
    if run.experiments.is_stuck or run.experiments.has_code:
        return []
    for reader, write, location, new in itertools.islice(_early_reads(run), MAX_CANDIDATES):
        later = [number for number in run.after(reader) if reader in run.flow.sources(number)]
        earlier = [number for number in run.after(reader) if number not in later]
        plan = [*run.actions(earlier), write, *run.actions([reader, *later])]
        found = run.experiments.avoidance(reader - 1, plan, required=write)
        rival = _same_check(run, reader, location, new)
        if found and (rival or (getattr(write, "envelope", None) and not found.missed)):
            name, old = location[1], run.flow.values[reader][location]
            text = f"{run.actor(reader)} reads {describe_values(name, old, new)}"
            text += f" as step {rival} did," if rival else ""
            text += f" before {name_event(write)} writes {describe_values(name, new, old)}"
            return [RootCause(reader, text, after=rival)]
    return []


def _early_reads(run: Run) -> Iterator[tuple[int, Any, Location, Any]]:
    """Yield each step that only read a location, with a pending write of it and its value; the latest step first."""
    for step in reversed(run.steps):
        for write, values in run.experiments.pending_writes:
            for location, new in values.items():
                is_final = all(writer < step.number for writer in run.flow.writers(location))
                if (
                    location[0] in ("", step.node)
                    and is_final
                    and run.flow.depends(step.number, location, new)
                ):
                    yield step.number, write, location, new


def _same_check(run: Run, reader: int, location: Location, new: Any) -> int:
    """Return an earlier step with the reader's handler or action that relied on the same value; 0 if there is none."""

    def code_of(number: int) -> str:
        action = run.step(number).action
        return str(action.handler if run.step(number).node else getattr(action, "name", ""))

    for number in range(reader - 1, max(run.flow.writers(location), default=0), -1):
        if code_of(number) == code_of(reader) and run.flow.depends(number, location, new):
            return number
    return 0


# Any other order.


def _decisive_order(run: Run) -> list[RootCause]:
    """Return the last pair of conflicting steps in whose other order all steps happen and the promise holds."""
    for first, second in itertools.islice(_conflicts(run), MAX_PAIRS):
        found = _move_before(run, first, second)
        is_blamed = any(cause.step == first for cause in run.blame)
        excused = [] if is_blamed else run.actions([first])  # it may be too late now, like a stale request
        if not found or not all(action in excused for action in found.missed):
            continue
        # An earlier timeout or choice that does something else is another step, and not the same one in another order.
        if not run.received(second) and run.step(second).action in found.changed:
            continue
        rival = _nearest_rival(run, first, second, excused=found.missed)
        if not _are_equal(run, rival, second):
            text = _describe_order(run, rival, second)
            return [RootCause(second, text, fields=_fields_read(run, second), after=rival)]
    return []


def _describe_order(run: Run, first: int, second: int) -> str:
    actions = run.actions([first, second])
    earlier, later = (name_event(action, with_fields=False) for action in actions)
    if earlier == later:
        earlier, later = map(name_event, actions)
    verb = f"reaches {run.actor(second)}" if run.received(second) else "comes"
    return f"{later} {verb} only after {earlier} (step {first})"


def _nearest_rival(run: Run, first: int, second: int, excused: Sequence[Any]) -> int:
    """Return the last step that ``second`` must precede to avoid the violation as it does before ``first``.

    On its way to ``first`` it passes the steps in between, and passing one of those may be all that matters. Only
    the ``excused`` actions may lose their effect.
    """
    for number in range(second - 1, first, -1):
        if _is_ordinary(run, run.step(number)) and _do_conflict(run, number, second):
            nearer = _swap(run, number, second)
            if nearer and all(action in excused for action in nearer.missed):
                return number
    return first


def _is_ordinary(run: Run, step: TraceStep) -> bool:
    """Return whether a step is no fault, no step of the network and no ignored delivery."""
    return not step.is_fault and bool(step.node or not run.recording.lifelines) and is_handled(step.action)


def _conflicts(run: Run) -> Iterator[tuple[int, int]]:
    """Yield the pairs of steps that touch the same node or variable and could be swapped, the latest first."""
    ordinary = [step.number for step in run.steps[: run.experiments.loop] if _is_ordinary(run, step)]
    for second in sorted(ordinary, key=run.lateness, reverse=True):
        message = run.received(second)
        needed = set(causal_past(run.steps, [message.sent_by])) if message else set()
        earlier = (first for first in reversed(ordinary) if first < second and first not in needed)
        rivals = (first for first in earlier if _do_conflict(run, first, second))
        yield from ((first, second) for first in itertools.islice(rivals, MAX_RIVALS))


def _do_conflict(run: Run, first: int, second: int) -> bool:
    node, flow = run.step(first).node, run.flow
    if node is not None and node == run.step(second).node:
        return True
    written, later = ([location for location in run.changed(at) if not location[0]] for at in (first, second))
    return (
        not set(written).isdisjoint(later)
        or any(flow.depends(second, location, flow.values[first - 1].get(location)) for location in written)
        or any(flow.depends(first, location, flow.values[second][location]) for location in later)
    )
