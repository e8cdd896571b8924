"""Looks for a counter without a bound, in one long run.

A breadth-first search may spend minutes on the first few values of a counter, while a single run passes dozens at once.
The result is only a hint, because a long run does not prove that there is no bound.
"""

from __future__ import annotations

import itertools
import random
import threading
import time
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache
from numbers import Real
from typing import Any

import attrs

from everyway.explorer.control.deadline import try_until
from everyway.explorer.growth import Growth, MessageCount, state_parts
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.language.action import is_repair
from everyway.language.semantics.livelocks import LookaheadLimitError
from everyway.language.system import System
from everyway.language.transition_system import SearchedSystem, TransitionSystem, initial_nodes, model_of
from everyway.language.world import World

RUN_STEPS = 300
EXPANSIONS_PER_RUN = 500
"""A run backtracks from dead ends. After this many states, it is given up for a new one."""
LOOKAHEAD_PER_EXPANSION = 3
"""How many states the look-ahead of late timeouts may expand on average. With a counter, it would not end."""
MIN_RECORDS = 12
"""A part counts as growing if it exceeds its earlier maximum this often, and in each quarter of the run."""
MAX_RUNS, MAX_CPU_SECONDS, MAX_SECONDS = 4, 0.5, 5.0
"""The limits of a probe. The last one only ends a handler that blocks."""
PROBE_AFTER_WORK = (2.0, 8.0, 30.0)
"""When a search that is still running is probed. One unit takes about a second on an idle machine."""
LARGEST_MESSAGE = "the largest message in flight"


class GrowthWatch:
    """Probes a system once its search has done some work, so that a small check pays nothing, even under load."""

    def __init__(self) -> None:
        self._thread = threading.get_ident()
        self._thresholds = list(PROBE_AFTER_WORK)
        self.growth: Growth | None = None

    def is_due(self, work: float) -> bool:
        """Return whether to probe after this much work. Never in another thread, as the model may be running."""
        is_reached = bool(self._thresholds) and work >= self._thresholds[0]
        return is_reached and self.growth is None and threading.get_ident() == self._thread

    def probe(self, system: TransitionSystem) -> Growth | None:
        """Probe a system, with other runs than the last time. The counters of the library's models are bounded."""
        del self._thresholds[:1]
        if owner_of_class(type(model_of(system))) is not Owner.RUNTIME:
            self.growth = probe_growth(system, seed=len(self._thresholds))
        return self.growth


def describe_growth(growth: Growth) -> str:
    """Return what kept growing, with what to do about it."""
    return f"{growth}. If that has no end, no search can finish: bound it with a parameter or within_boundary"


def log_growth(growth: Growth) -> None:
    """Log the result of a probe. A warning could become an error, and would then fail a check that is merely slow."""
    import logging

    logging.getLogger("everyway").warning(describe_growth(growth))


def probe_growth(system: TransitionSystem, seed: int = 0) -> Growth | None:
    """Return a part of the state that kept growing in a long random run, in which no fault is repaired."""
    if any(node._runs() for node in initial_nodes(system).values()):
        return None  # the state of such a node is its history, and other runs would count as its coverage
    chooser, cpu_deadline = random.Random(seed), time.thread_time() + MAX_CPU_SECONDS

    def probe() -> Growth | None:
        own = system.again() if isinstance(system, System) else system
        runs = (_long_run(own, chooser, cpu_deadline) for _ in range(MAX_RUNS))
        return next(filter(None, map(_growing_part, runs)), None)

    try:
        return try_until(time.monotonic() + MAX_SECONDS, probe)
    except Exception:
        return None  # the model fails beyond the states that were searched, and a hint must not end the check


def _long_run(system: TransitionSystem, chooser: random.Random, cpu_deadline: float) -> list[Any]:
    """Return ``RUN_STEPS`` steps through distinct states, by a random depth-first search; empty if it finds none."""
    searched = SearchedSystem(system)
    if isinstance(system, System):
        system.bottom_components.expansions_left = RUN_STEPS
    run: list[Any] = []
    seen: set[Any] = set()
    untried = [list(itertools.islice(searched.initial(), RUN_STEPS))]  # for each position of the run
    while len(run) <= RUN_STEPS:
        if len(seen) >= EXPANSIONS_PER_RUN or time.thread_time() > cpu_deadline:
            return []
        if new := [state for state in untried[-1] if state not in seen]:
            run.append(chooser.choice(new))
            seen.add(run[-1])
            untried.append([] if searched.is_pruned(run[-1]) else _successors(system, run[-1]))
        elif run:
            del run[-1], untried[-1]
        else:
            return []
    return run


def _successors(system: TransitionSystem, state: Any) -> list[Any]:
    successors = []
    if isinstance(system, System):
        system.bottom_components.expansions_left += LOOKAHEAD_PER_EXPANSION
    with suppress(LookaheadLimitError):  # the steps before the timeouts are still real
        for action, after in system.steps(state):
            if not is_repair(action):
                successors.append(after)
    return successors


def _growing_part(run: Sequence[Any]) -> Growth | None:
    """Return the part that exceeded its maximum most often. Messages come last: they pile up behind most counters."""
    magnitude = cache(_magnitude)
    histories: dict[str, list[Any]] = defaultdict(list)
    for state in run:
        for name, value in state_parts(state):
            histories[name].append(value)
        if isinstance(state, World):  # a counter may travel in a message, without being stored in any node
            messages = [envelope.message for envelope in state.in_flight()]
            histories[LARGEST_MESSAGE].append(max(messages, key=magnitude, default=None))
    records = {name: _count_records(list(map(magnitude, values))) for name, values in histories.items()}
    growing = [name for name in records if records[name] >= MIN_RECORDS]
    if not growing:
        return None

    def priority(name: str) -> tuple[bool, bool, int]:
        return not isinstance(histories[name][-1], MessageCount), name != LARGEST_MESSAGE, records[name]

    name = max(growing, key=priority)
    return Growth.of(name, len(set(histories[name])), max(histories[name], key=magnitude))


def _count_records(values: Sequence[Any]) -> int:
    """Return how many values are larger than all before them; 0 unless each quarter of the sequence has one."""
    maxima = list(itertools.accumulate(values, max))
    records = [at for at in range(1, len(maxima)) if maxima[at] > maxima[at - 1]]
    quarters = {4 * at // len(values) for at in records}
    return len(records) if len(quarters) == 4 else 0


def _magnitude(value: Any) -> Any:
    """Return a number that grows with each number and each collection in a value."""
    if isinstance(value, Real):
        return abs(value)
    if isinstance(value, (str, bytes)):
        return len(value)
    if isinstance(value, Collection):
        items = value.items() if isinstance(value, Mapping) else value
        return len(value) + sum(map(_magnitude, items))
    return sum(map(_magnitude, attrs.astuple(value, recurse=False))) if attrs.has(type(value)) else 0
