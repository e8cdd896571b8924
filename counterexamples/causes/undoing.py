"""Writes that undo earlier ones as causes: each is named only if the violation disappears without that write."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

from everyway.counterexamples.labels import describe_values
from everyway.counterexamples.parts import Location
from everyway.counterexamples.trace import RootCause

from .run import Run

MAX_CANDIDATES = 3


def undoing_write(run: Run) -> list[RootCause]:
    """Return a write that took back a value of the promise, or that let a node grant the same thing twice."""
    if run.experiments.has_code:
        return []
    candidates = itertools.chain(_erasures(run), _releases(run))
    for number, location, remark in itertools.islice(candidates, MAX_CANDIDATES):
        step = run.step(number)
        old, new = (run.flow.values[at][location] for at in (number - 1, number))
        if not step.is_fault and run.experiments.avoidance_without_write(number, location, old):
            text = f"{run.actor(number)} writes {describe_values(location[1], new, old)}, {remark}"
            return [RootCause(number, text, fields=(location[1],))]
    return []


def _erasures(run: Run) -> Iterator[tuple[int, Location, str]]:
    """Yield the last writes that removed from a collection of the promise what an earlier step had added."""
    for location in sorted(run.read):
        writers = run.flow.writers(location)
        if len(writers) > 1:
            first, old, new = (run.flow.values[at].get(location) for at in (writers[-2] - 1, *writers[-2:]))
            if _items(old) - _items(first) - _items(new):
                yield writers[-1], location, f"which removes what step {writers[-2]} added"


def _items(value: Any) -> set[Any]:
    return set(value) if type(value) in (tuple, frozenset) else set()


def _releases(run: Run) -> Iterator[tuple[int, Location, str]]:
    """Yield the writes between two runs of a handler that answered two blamed nodes, if they undo the first run."""
    grants = {
        message.sent_by: message
        for cause in run.blame
        if cause.step and (message := run.received(cause.step))
    }
    for first, second in itertools.combinations(sorted(grants.keys() - {0}), 2):
        steps = run.step(first), run.step(second)
        if (
            len({(step.node, step.action.handler) for step in steps}) > 1
            or grants[first].to == grants[second].to
        ):
            continue
        for location in run.changed(first):
            for number in (writer for writer in run.flow.writers(location) if first < writer < second):
                if run.flow.values[number][location] == run.flow.values[first - 1][location]:
                    yield (
                        number,
                        location,
                        f"so that step {second} repeats step {first} for {grants[second].to}",
                    )
