"""Stale reads: a value was read, carried in messages or fields, and overwritten before a step acted on it.

This covers check-then-act, write skew, a stale cache fill and an outdated token alike.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from attrs import frozen

from everyway.counterexamples.parts import Location
from everyway.counterexamples.recording import Recording

from .dataflow import Dataflow


@frozen
class StaleRead:
    """Step ``reader`` read a location, step ``writer`` changed it, and step ``actor`` then relied on the old value."""

    location: Location
    reader: int
    writer: int
    actor: int
    is_direct: bool
    """Whether the promise reads the location too, and the reader left it unchanged."""


def stale_reads(
    flow: Dataflow, recording: Recording, read: Collection[Location], blamed: Collection[int]
) -> list[StaleRead]:
    """Return the stale reads behind the last step, ``blamed`` steps and the last writes of ``read``, best first."""
    results: list[tuple[int, Location | None]] = [
        (number, location) for location in sorted(read) for number in flow.writers(location)[-1:]
    ]
    others = {len(recording.steps), *blamed} - {0, *(number for number, _ in results)}
    results += [(number, None) for number in sorted(others)]
    found = [
        StaleRead(location, reader, writer, actor, location in read and reader not in flow.writers(location))
        for actor, result in results
        for reader, carrier in flow.carriers(actor, result)
        for location, writer in _overwritten(flow, recording, reader, carrier, actor)
    ]
    found = [one for one in found if one.is_direct or not _is_history(flow, one)]
    return sorted(
        dict.fromkeys(found), key=lambda one: (not one.is_direct, -one.reader, one.actor, one.writer)
    )


def _is_history(flow: Dataflow, race: StaleRead) -> bool:
    """Return whether the old value only enabled the reader, and the actor depends on its change, as with an epoch."""
    return flow.disables(race.writer, race.reader, race.location) and race.writer in flow.sources(race.actor)


def _overwritten(
    flow: Dataflow, recording: Recording, reader: int, carrier: Location | None, actor: int
) -> Iterator[tuple[Location, int]]:
    """Yield each location on which a step's ``carrier`` depends, with the first independent step that changed it."""
    actual = flow.results(reader, carrier)
    for location, value in flow.values[reader].items():
        if location == carrier or location[0] not in ("", recording.steps[reader - 1].node):
            continue
        if flow.values[actor - 1].get(location) == value:  # unchanged, or restored as in the ABA problem
            continue
        is_own_write = value != flow.values[reader - 1].get(location)
        for writer in (one for one in flow.writers(location) if reader < one < actor):
            other = flow.results(reader, carrier, location, flow.values[writer].get(location))
            if other == actual or (
                is_own_write and not other
            ):  # the latter is a guard against repeating the step
                continue
            if not recording.steps[writer - 1].is_fault and reader not in _triggers(flow, recording, writer):
                yield location, writer
            break


def _triggers(flow: Dataflow, recording: Recording, number: int) -> set[int]:
    """Return the steps that led to a step: to the sending of its message, or else to the values that it depends on."""
    message = recording.steps[number - 1].message
    origin = number if message is None else recording.messages[message].sent_by
    return {origin, *flow.sources(origin)} if origin else set()
