"""Finds the fields behind a failed condition that does not name them, such as ``x == y`` or ``total <= 2``.

A field is guilty if it passes one of two experiments on the last state:

- Another value in it satisfies the invariant. This finds the follower that lacks a write.
- The failure needs its write: with its initial value, the condition compares other values or holds. This finds both
  sides of a disagreement, and the terms of a sum.

The altered states may be unreachable, so the model need not cope with them.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from everyway.counterexamples.values.comparison import compare
from everyway.counterexamples.values.parts import Location, values_of, with_value
from everyway.invariants.machinery.property import Property

MAX_LOCATIONS = 60
"""A promise that reads more fields is not examined."""
MAX_ALTERNATIVES = 12
"""The number of other values that are tried in one field."""
MAX_VALUES = 4
"""The maximum number of fields in a headline."""


def guilty_locations(
    prop: Property, states: Sequence[Any], read: Collection[Location], written: Sequence[Location]
) -> list[Location]:
    """Return the guilty ones of the locations that an invariant has read; none if they are too many for a headline.

    ``written`` are those that the run has changed, the latest first. The result begins with the fields on which nodes
    disagree, and otherwise has that order.
    """
    if len(read) > MAX_LOCATIONS:
        return []
    history = [values_of(state) for state in states]
    end = history[-1]
    needed = _needed_writes(prop, states[-1], history[0], reversed(written))
    unwritten = sorted(location for location in read if location not in written)
    guilty = [
        location
        for location in (*written, *unwritten)
        if location in end and (location in needed or _is_repairable(prop, states[-1], history, location))
    ]
    if len(guilty) > MAX_VALUES:  # one node stands for all that have its value, so that no side is cut off
        representatives: dict[tuple[str, Any], Location] = {}
        for location in guilty:
            representatives.setdefault((_field_of(location), end[location]), location)
        guilty = [one for one in guilty if one in needed or one in representatives.values()]
    sides = Counter(field for field, _ in {(_field_of(one), end[one]) for one in guilty})
    guilty.sort(key=lambda location: sides[_field_of(location)] == 1)
    return guilty if len(guilty) <= MAX_VALUES else []


def _needed_writes(
    prop: Property, state: Any, initial: Mapping[Location, Any], written: Iterable[Location]
) -> set[Location]:
    """Undo each write that leaves the failure as it is, and return the others. Of two that each suffice, one stays."""
    compared = _compared_values(prop, state)
    needed = set()
    for location in written:
        with suppress(Exception):
            undone = with_value(state, location, initial[location])
            if _is_violated(prop, undone) and _compared_values(prop, undone) == compared:
                state = undone
                continue
        needed.add(location)
    return needed


def _is_repairable(
    prop: Property, state: Any, history: Sequence[Mapping[Location, Any]], location: Location
) -> bool:
    """Return whether the invariant holds if a location gets a value that its field has had at some node."""
    end = history[-1]
    peers = [other for other in end if _field_of(other) == _field_of(location)]
    seen = dict.fromkeys(values[peer] for values in reversed(history) for peer in peers if peer in values)
    alternatives = [value for value in seen if value != end[location]][:MAX_ALTERNATIVES]

    def repairs(*changed: Location) -> bool:
        return any(_holds_with(prop, state, changed, value) for value in alternatives)

    if repairs(location):
        return True
    # If several nodes have the same wrong value, it does not help to change one of them.
    equals = [peer for peer in peers if end[peer] == end[location]]
    return len(equals) < len(peers) and repairs(*equals) and not any(map(repairs, equals))


def _holds_with(prop: Property, state: Any, locations: Iterable[Location], value: Any) -> bool:
    with suppress(Exception):
        for location in locations:
            state = with_value(state, location, value)
        return not _is_violated(prop, state)
    return False


def _is_violated(prop: Property, state: Any) -> bool:
    return prop.is_premise_met(state) and prop.judge(state) is not None


def _compared_values(prop: Property, state: Any) -> set[str]:
    conditions = compare(prop.predicate, [state]).conditions
    return {operand.value for condition in conditions for operand in condition.operands}


def _field_of(location: Location) -> str:
    """Return the name of a field, or that of a shared variable without its key."""
    return location[1].partition("[")[0]
