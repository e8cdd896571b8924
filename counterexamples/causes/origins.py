"""Origins: follows a wrong value back through the fields and messages from which it was copied.

Each link of the chain is tested. The step is called again with another value in its input, and must pass that one on.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

import attrs

from everyway.counterexamples.expressions import format_value, shorten_value
from everyway.counterexamples.parts import Location
from everyway.counterexamples.trace import RootCause
from everyway.language.copying import constructor_values, with_fields
from everyway.language.map import Map
from everyway.support.naming import counted, enumerated

from .run import Run, name_of

MAX_NESTING = 3
"""How deep a value is looked for inside records and collections."""


def origin(run: Run, races: Sequence[RootCause]) -> list[RootCause]:
    """Return the step that introduced the last wrong value, or else the one that triggered its write."""
    writes = _final_writes(run)
    last = max((number for number, _ in writes), key=run.lateness, default=0)
    latest = [(number, location) for number, location in writes if number == last]
    # The steps after a decisive pair only pass on its result.
    trigger = [] if any(cause.after for cause in races) else _trigger(run)
    return _arrival(run, races) or _copied_value(run, latest) or trigger or _copied_value(run, writes)


def _arrival(run: Run, races: Sequence[RootCause]) -> list[RootCause]:
    """Return the step that received the result of a race's first step, for the node that used it in the second."""
    if len(races) < 2:
        return []
    first, second = races[0].step, races[1].step
    for number in sorted(run.flow.sources(second)):
        message = run.received(number)
        if message and message.sent_by == first and message.to == run.step(second).node:
            text = f"{run.step(number).description}; this brings what step {first} read to step {second}"
            return [RootCause(number, text)]
    return []


def _final_writes(run: Run) -> list[tuple[int, Location]]:
    """Return the last write of each value that the promise read, and the writes that an observer recorded."""
    writes = {(number, location) for location in run.read for number in run.flow.writers(location)[-1:]}
    noted = (cause.step for cause in run.blame if cause.is_noted)
    return sorted(writes | {(number, location) for number in noted for location in run.changed(number)})


def _trigger(run: Run) -> list[RootCause]:
    """Return the step that sent the message on which the last blamed step acted."""
    blamed = [cause.step for cause in run.blame if cause.step and run.received(cause.step)]
    message = run.received(max(blamed, key=run.lateness)) if blamed else None
    if message is None or not message.sent_by:
        return []
    text = (
        f"{run.step(message.sent_by).description}; step {message.delivered_by} acts on its {name_of(message)}"
    )
    return [RootCause(message.sent_by, text)]


def _copied_value(run: Run, writes: Iterable[tuple[int, Location]]) -> list[RootCause]:
    """Return the step that introduced the last of the values which other steps then copied into some writes."""
    chains = []
    for number, location in writes:
        old, new = (run.flow.values[at].get(location) for at in (number - 1, number))
        for value in dict.fromkeys(part for part in _parts(new) if not _has(old, part)):
            chain = _chain(run, number, location, value)
            if len(chain) > 1:
                chains.append((chain, location, value))
    if not chains:
        return []
    chain, (node, name), value = max(chains, key=lambda found: (run.lateness(found[0][-1]), len(found[0])))
    first, *copies = reversed(chain)
    steps = (
        f"{counted(len(copies), 'step').partition(' ')[2]} {enumerated([str(number) for number in copies])}"
    )
    text = (
        f"{run.step(first).description}; from here {shorten_value(format_value(value))} is copied to "
        f"{f'{node}.{name}' if node else name} by {steps}"
    )
    fields = [
        field for owner, field in run.changed(first) if _has(run.flow.values[first][owner, field], value)
    ]
    return [RootCause(first, text, fields=tuple(fields))]


def _chain(run: Run, number: int, carrier: Location | None, value: Any) -> list[int]:
    """Return a step that put a value into a location, or else into a message, and the steps that it came from."""
    chain = [number]
    while source := next(_sources(run, chain[-1], carrier, value), None):
        chain.append(source[0])
        carrier = source[1]
    return chain


def _sources(
    run: Run, number: int, carrier: Location | None, value: Any
) -> Iterator[tuple[int, Location | None]]:
    """Yield the earlier steps from which a step copied a value, each with the location; None for a message."""
    flow, step, other = run.flow, run.step(number), _another(value)
    if other is None:
        return

    def is_passed_on(results: list[Any]) -> bool:
        return _has(results, other) and not _has(flow.results(number, carrier), other)

    message = run.received(number)
    if message and message.sent_by and _has(content := step.action.envelope.message, value):
        results = flow.results_with_message(number, carrier, lambda: _replaced(content, value, other))
        if is_passed_on(results):
            yield message.sent_by, None
    for location, held in flow.values[number - 1].items():
        if location[0] not in ("", step.node) or not _has(held, value):
            continue
        lacking = (
            at for at in range(number - 1, 0, -1) if not _has(flow.values[at - 1].get(location), value)
        )
        if writer := next(lacking, 0):
            try:
                altered = _replaced(held, value, other)
            except Exception:  # a validator or a converter refuses the other value
                continue
            if is_passed_on(flow.results(number, carrier, location, altered)):
                yield writer, location


def _another(value: Any) -> Any:
    """Return a value of the same type that is unlikely to occur in the run; None for types with few values."""
    if type(value) is int:
        return value + 1000
    return f"{value}'" if type(value) is str else None


def _children(value: Any) -> list[Any]:
    if isinstance(value, Mapping):
        return list(value.values())
    if isinstance(value, (tuple, list, frozenset)):
        return sorted(value, key=str) if isinstance(value, frozenset) else list(value)
    if attrs.has(type(value)):
        return [getattr(value, field.name) for field in attrs.fields(type(value))]
    return []


def _parts(value: Any, depth: int = MAX_NESTING) -> Iterator[Any]:
    """Yield the numbers and strings in a value."""
    if type(value) in (int, str):
        yield value
    for child in _children(value) if depth else ():
        yield from _parts(child, depth - 1)


def _has(container: Any, value: Any) -> bool:
    return value in _parts(container, 2 * MAX_NESTING)


def _replaced(container: Any, value: Any, other: Any) -> Any:
    """Return a copy with another value in the place of one."""
    if type(container) is type(value):
        return other if container == value else container
    if not _has(container, value):
        return container
    if isinstance(container, Mapping):
        items = {key: _replaced(item, value, other) for key, item in container.items()}
        if not isinstance(container, Map):
            return items
        for key, item in items.items():  # this keeps the map's default
            container = container.put(key, item)
        return container
    if attrs.has(type(container)):
        fields = constructor_values(container)
        return with_fields(container, {name: _replaced(item, value, other) for name, item in fields.items()})
    make: Callable[..., Any] = getattr(container, "_make", type(container))
    return make(_replaced(item, value, other) for item in container)
