"""Finds the retries that a bound excludes, as a limit of 2 on ballots does if two proposers begin with 1 and 2.

A *retry* is a message that a node sends on its own initiative, after it has sent another one of that type to the same
receiver. The result comes from random runs. It is a guess, so it may raise a bound or withhold a pass, but grants none.
"""

import math
from collections.abc import Callable, Hashable, Iterable, Iterator

from everyway.explorer.control.deadline import try_until
from everyway.language.boundary import boundary_of
from everyway.language.message import Envelope
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import EverywayError

from .weighted_runs import WeightedRuns

MAX_WORK, MAX_RUN_STEPS = 0.1, 100


def excluded_retries(system: System) -> list[str]:
    """Return the types of messages whose retries leave the boundary, and were never received within it."""
    runs, is_within = WeightedRuns(system), boundary_of(system)
    seen: set[tuple[str, bool]] = set()

    def sample() -> None:
        while is_within is not None and runs.work < MAX_WORK:
            seen.update(_follow_retries(runs, next(iter(system.initial())), is_within))

    try:
        try_until(math.inf, sample)
    except EverywayError:  # the model need not work under these faults
        return []
    return sorted(name for name, _ in seen if (name, True) not in seen)


def _follow_retries(
    runs: WeightedRuns, state: World, is_within: Callable[[World], bool]
) -> Iterator[tuple[str, bool]]:
    """Take one run. Yield the type of each retry: with True if it is received, False if it leaves the boundary."""
    first: dict[Hashable, Envelope] = {}

    def retries_among(envelopes: Iterable[Envelope]) -> list[str]:
        return [type(one.message).__name__ for one in envelopes if first.get(_channel(one), one) != one]

    choose = runs.new_chooser()
    for _ in range(MAX_RUN_STEPS):
        allowed = []
        for action, after in runs.steps(state):
            received = [action.envelope] if action.envelope and action.handler else []
            if is_within(after):
                allowed.append((action, after))
                yield from ((name, True) for name in retries_among(received))
            else:
                yield from ((name, False) for name in retries_among(received or action.sent))
        if not allowed:
            return
        action, state = choose(allowed)
        for envelope in action.sent if action.envelope is None else ():
            first.setdefault(_channel(envelope), envelope)


def _channel(envelope: Envelope) -> Hashable:
    return envelope.ends, type(envelope.message).__name__
