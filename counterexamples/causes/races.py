"""Races as causes: an order of two steps is named only if the violation disappears in the other order.

Only lost updates, overtaken messages and stale writes of production code are tested. In a shortest run, swapping any
other two steps often avoids the violation merely by derailing the run.
"""

import itertools
from collections.abc import Iterator, Sequence
from typing import Any

from everyway.counterexamples.runs.folding import causal_past
from everyway.counterexamples.trace import RootCause, TraceMessage, TraceStep
from everyway.counterexamples.values.parts import Location
from everyway.counterexamples.wording.call_texts import format_call
from everyway.counterexamples.wording.labels import describe_change, describe_values
from everyway.language.action import Kind, is_fault

from .conflicting_writes import conflicting_writes
from .experiments import Avoidance, delivery_of, is_handled
from .run import Run, name_of

MAX_WRITES = 4
"""The number of last writes of each value that are examined for a lost update."""
MAX_CANDIDATES = 4
"""The number of overtaken messages that are tested, and that of stale writes."""


def find_race(run: Run) -> RootCause | None:
    """Return a lost update, an overtaken message or else a stale write that a violation needs, if any."""
    if lost_update := next(_lost_updates(run), None):
        return lost_update
    if not run.experiments.needs_overlap:
        return None
    if pair := next(_overtakings(run), None):
        return _describe_overtaking(run, *pair)
    return next(_stale_writes(run), None)


def _swap(run: Run, first: int, second: int) -> Avoidance | None:
    """Take step ``second``, with the steps that it needs, before step ``first``."""
    if run.step(first).description == run.step(second).description:
        return None  # two equal steps have no other order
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
    That exception does not apply if one node takes all three steps: its own history is no race.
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


# Stale writes at a service or a database.


def _stale_writes(run: Run) -> Iterator[RootCause]:
    """Yield the calls that are harmless before an earlier, conflicting call."""
    for first, second, has_same_answers in itertools.islice(conflicting_writes(run), MAX_CANDIDATES):
        found = _swap(run, first, second)
        if found is None or not {*run.actions([first, second])}.isdisjoint((*found.missed, *found.altered)):
            continue
        # If the callers notice the order, they may merely change roles, so that the later steps no longer fit.
        if any(map(is_fault, found.missed)) or (found.missed and not has_same_answers):
            continue
        earlier, later = (
            f"{format_call(action.envelope, run.experiments.states[0])} from {action.envelope.sender}"
            for action in run.actions([first, second])
        )
        text = f"{run.actor(second)} runs {later} after {earlier}; it would be harmless before step {first}"
        yield RootCause(second, text, after=first)


# Overtaken messages.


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
