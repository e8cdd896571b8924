"""Stratified sampling of the faults that a walk could have taken.

A walk that takes faults at a fixed rate spends its budgets early, and so never sees a fault in a late phase of a
protocol. The audit therefore takes a walk that avoids faults, and branches off it with a fault at all depths.
"""

import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from everyway.explorer.search import Step
from everyway.explorer.verdict import Visit
from everyway.language.action import is_fault

STRETCHES = 6
"""A walk is divided into this many stretches of equal length."""


def fault_branches(
    walk: Sequence[Visit],
    steps_of: Mapping[Any, Sequence[Step]],
    work_so_far: Callable[[], int],
    rng: random.Random,
) -> Iterator[list[Visit]]:
    """Yield each prefix of a walk followed by each fault that is possible there, in random order.

    The caller continues a branch before it asks for the next one. That one leaves from the stretch whose branches have
    taken the least work, so the long runs after early faults do not crowd out the short ones after late faults.
    """
    untried: dict[int, list[tuple[int, Visit]]] = {}
    for position, visit in enumerate(walk):
        for action, after in steps_of.get(visit.state, ()):
            if is_fault(action):
                stretch = position * STRETCHES // len(walk)
                untried.setdefault(stretch, []).append((position, Visit(action, after)))
    # Ties go to the latest stretch, since the breadth-first part of the sample has early faults.
    work = dict.fromkeys(reversed(untried), 0)
    while work:
        stretch = min(work, key=work.__getitem__)
        faults = untried[stretch]
        position, fault = faults.pop(rng.randrange(len(faults)))
        work_before = work_so_far()
        yield [*walk[: position + 1], fault]
        work[stretch] += 1 + work_so_far() - work_before
        if not faults:
            del work[stretch]
