"""Blame: finds the steps of a run that caused its violation.

Each value of the final state is reset in turn to the values that it had earlier. If this alone satisfies the property,
the step that wrote the value is a but-for cause (Halpern & Pearl, "Causes and explanations", 2005).
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import attrs
from attrs import evolve

from everyway.counterexamples.trace import Cause, TraceStep
from everyway.counterexamples.values.expressions import format_value
from everyway.counterexamples.values.parts import values_of, with_value
from everyway.invariants.machinery.property import Broken, Property, PropertyKind
from everyway.language.node import state_label
from everyway.language.shared import State
from everyway.language.world import World
from everyway.support.errors import EverywayError

from .dataflow import reads_of

STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER)
MAX_VALUE_CHARS = 24
"""A longer value or expression is not listed beside another cause in the same step."""


def causes(
    prop: Property, violation: Broken, states: Sequence[Any], steps: Sequence[TraceStep]
) -> tuple[Cause, ...]:
    """Return the steps that caused a violation at the end of a run, in order.

    If the property depends on an observer, these are the steps that the observer recorded, and the last step. Otherwise
    they are the steps that wrote the decisive fields, including the last change of each node that the predicate names.
    The fallback is the last step.
    """
    end = states[-1]
    named = [node for node in violation.nodes if isinstance(end, World) and node in end.roster.position]
    found: list[Cause] = []
    if prop.kind in STATE_KINDS:
        found = list(_observed_steps(prop, states, steps)) or list(_decisive_writes(prop, states, named))
        if not found and not named and isinstance(end, World):
            named = _nodes_read(prop, end)
    if not any(cause.is_noted for cause in found):
        known = {cause.node for cause in found}
        found += [_last_change(states, steps, node) for node in named if node not in known]
    if not found and steps and prop.kind is not PropertyKind.TEMPORAL:
        found = [Cause(len(steps), steps[-1].node or "")]
    return tuple(sorted(dict.fromkeys(found), key=lambda cause: cause.step))


def merge_causes(
    found: Sequence[Cause], compared: Sequence[Cause], steps: Sequence[TraceStep]
) -> tuple[Cause, ...]:
    """Add the writes of compared values to the causes of a violation, without listing a write twice."""
    kept = [one for one in found if not any(_narrows(cause, one, steps) for cause in compared)]
    for cause in compared:
        if not any(_covers(one, cause) for one in kept if one.step == cause.step):
            kept.append(cause)
    return tuple(sorted(kept, key=lambda cause: cause.step))


def _narrows(compared: Cause, other: Cause, steps: Sequence[TraceStep]) -> bool:
    """Return whether a compared value replaces a cause that is a long value, or the whole state of a database."""
    is_database = other.field == "state" and steps[other.step - 1].mark is not None
    is_wide = len(other.value) > MAX_VALUE_CHARS or is_database
    return is_wide and compared.step == other.step and compared.value != other.value


def _covers(listed: Cause, compared: Cause) -> bool:
    """Return whether a compared value adds too little to another cause in the same step."""
    if listed.is_compared:
        return len(compared.field) > MAX_VALUE_CHARS
    words = re.findall(r"\w+", compared.field)
    return listed.value == compared.value or listed.field in words


def _satisfies(prop: Property, state: Any) -> bool:
    """Return whether a state satisfies a property. The state may be unreachable, so an error counts as False."""
    try:
        return not prop.is_premise_met(state) or prop.judge(state) is None
    except EverywayError:
        return False


def _observed_steps(prop: Property, states: Sequence[Any], steps: Sequence[TraceStep]) -> Iterator[Cause]:
    """Yield the steps that changed an observer, if an earlier state of that observer would satisfy the property."""
    end = states[-1]
    noted: set[int] = set()
    for place in range(len(end.memory) if isinstance(end, World) else 0):
        history = [state.memory[place] for state in states]
        others = (
            evolve(end, memory=(*end.memory[:place], then, *end.memory[place + 1 :]))
            for then in dict.fromkeys(history)
            if then != history[-1]
        )
        if any(_satisfies(prop, other) for other in others):
            noted |= {number for number in range(1, len(history)) if history[number] != history[number - 1]}
    if noted:
        for number in sorted(noted | {len(steps)}):
            yield Cause(number, steps[number - 1].node or "", is_noted=True)


def _decisive_writes(prop: Property, states: Sequence[Any], among: Iterable[str]) -> Iterator[Cause]:
    """Yield the last write of each value that is a but-for cause; for a collection, also those that built it."""
    chosen, end = set(among), states[-1]
    if not isinstance(end, State) and not attrs.has(type(end)):
        return
    history = [values_of(state) for state in states]
    for location, now in history[-1].items():
        if chosen and location[0] not in chosen:
            continue
        values = [one.get(location, now) for one in history]
        earlier = (then for then in dict.fromkeys(values) if then != now)
        if not any(_satisfies(prop, with_value(end, location, then)) for then in earlier):
            continue
        written = [number for number in range(1, len(values)) if values[number] != values[number - 1]]
        for number in (one for one in written if one == written[-1] or _adds_lasting_item(values, one)):
            yield Cause(number, *location, format_value(values[number]))


def _adds_lasting_item(values: Sequence[Any], number: int) -> bool:
    """Return whether a step added an item to a collection for good, and the last value has all that the step left."""
    before, written, now = values[number - 1], values[number], values[-1]
    if not isinstance(now, (tuple, frozenset)) or any(type(one) is not type(now) for one in values[number:]):
        return False
    added = Counter(written) - Counter(before if type(before) is type(now) else ())
    return set(written) <= set(now) and bool(set(added).intersection(*values[number:]))


def _last_change(states: Sequence[World], steps: Sequence[TraceStep], node: str) -> Cause:
    """Return the step that gave a node its final state label; step 0 if the label never changed."""
    words = [state_label(state[node]) for state in states]
    number = len(steps)
    while number and words[number - 1] == words[-1]:
        number -= 1
    return Cause(number, node, "", words[-1])


def _nodes_read(prop: Property, end: World) -> list[str]:
    positions = {read.position for read in reads_of(prop.predicate, [end]) if read.part in ("node", "up")}
    return [end.roster.names[position] for position in sorted(positions)]
