"""The stages that look for bugs too deep for a complete search or a sample: by novelty, and by rounds."""

import math

from everyway.explorer.automatic.frontier.knowledge.bounding import UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import is_implied
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import BATCH_SIZE, PlanState
from everyway.explorer.automatic.frontier.space.novelty_bounds import Bounds, choose_bounds
from everyway.explorer.automatic.frontier.space.novelty_schedule import FIRST_WORK, Schedule
from everyway.explorer.shrinking.violations import SAFETY

from . import rounds

PROBES, PROBE_WORK = 2, 0.7
DEEP_ATTEMPTS, DEEP_WORK = 11, FIRST_WORK
"""The number of novelty searches before and after the complete checks, and the most work of each."""
LARGE_MODEL_WORK = 7.0
"""A model whose table has taken this much gets the whole deep search. A cheaper one gets fewer, shorter attempts."""


def probe(state: PlanState) -> Batches:
    """Give a large model two short attempts before its table, unless it has been searched by rounds."""
    if state.is_large and state.scale == 1 and not state.has_sampled_rounds:
        yield from _attempts(state, PROBES, PROBE_WORK)


def search(state: PlanState) -> Batches:
    """Run the main attempts."""
    share = 1 if state.is_large else min(1, state.table_work / LARGE_MODEL_WORK)
    yield from _attempts(state, math.ceil(share * state.scale * DEEP_ATTEMPTS), share * DEEP_WORK)
    yield from rounds.sample_late(state)


def _attempts(state: PlanState, count: int, work: float) -> Batches:
    """Yield novelty searches with ``count * work`` in all. One that runs out of states leaves room for another."""
    schedule = _next_schedule(state, work) if count else None
    if schedule is None:
        return
    state.novelty = schedule
    state.schedule_seed += 1
    end = state.budget.used + count * work
    while not (has_found_bug(state.evidence) or schedule.is_finished):
        size = min(BATCH_SIZE, round((end - state.budget.used) / work))
        if size <= 0:
            return
        yield _requests_from(state.evidence, schedule, size)


def _next_schedule(state: PlanState, work: float) -> Schedule | None:
    """Return the schedule of the next novelty search; None if there is nothing for it to find."""
    evidence = state.evidence
    names = [name for name, prop in evidence.properties.items() if prop.kind in SAFETY]
    if has_found_bug(evidence) or not names:
        return None
    return Schedule(choose_bounds(evidence.check.system, evidence.axes, names), state.schedule_seed, work)


def _requests_from(evidence: Evidence, schedule: Schedule, count: int) -> list[Request]:
    def is_decided(bounds: Bounds) -> bool:
        return all(is_implied(evidence, name, bounds.levels, UNBOUNDED) for name in bounds.properties)

    attempts = [schedule.next(is_decided=is_decided) for _ in range(count)]
    return [Request(attempt.bounds.levels, attempt.work, attempt=attempt) for attempt in attempts if attempt]
