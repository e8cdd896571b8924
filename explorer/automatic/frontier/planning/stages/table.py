"""The stages that decide the cells of the table by complete searches."""

import itertools
import math
from collections.abc import Iterable
from functools import partial

from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK, work_of
from everyway.explorer.automatic.frontier.knowledge.bounding import FIRST_RISES, RISES, UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.doubted import unfollowed_promises
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import has_many_states, open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import (
    EXPECTED_GROWTH,
    MIN_SLICE_WORK,
    VERDICT_WORK,
    PlanState,
    explicit,
)
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.portfolio.methods import Method

from . import rounds
from .bounds import cover_retries
from .progress import confirm_after_faults
from .safety import decide_with_two_copies, lacks_safety, reduce_open_cells
from .samples import deep_samples

OPEN_CELLS_WORK = 30.0
"""The cells that the first try leaves open share this much before the deep search, and the rest after it."""
QUICK_LOWERING_WORK = 10.0
"""After this much work within smaller bounds, a quick search tries them only for safety."""
QUICK_RETRY_WORK = 8.0
"""The limit of a second try at a cell, in a search that avoids long checks."""
WIDE_SAMPLE_SCALE = 8
"""A cell that stays undecided gets a sample that is this many times as wide."""


def try_cells(state: PlanState) -> Batches:
    """Decide the cells that take less than a search for deep bugs, or one with any number of faults."""
    bounding, used_before = state.evidence.bounding, state.budget.used
    for cells in state.cells_by_size():
        requests = explicit(cells, state.scale * MIN_SLICE_WORK)
        if bounding.parts:  # a stall in one cell spares the others
            yield from ([request] for request in requests)
        else:
            yield requests
    if bounding.parts and state.scale == 1:  # the samples had no bound, and so took longer
        state.set_slice(state.early_cell_work + state.budget.used - used_before)


def fill(state: PlanState) -> Batches:
    """Give each cell a first try with the reduced search and the explicit one."""
    evidence, space, limit = state.evidence, state.space, state.reduced_work()
    if evidence.bounding.has_counter:  # it may rise only under two faults
        yield from rounds.sample_early(state)
    yield from _finish_samples(state)
    yield from reduce_open_cells(state, evidence.bounding.rises)
    for cells in state.cells_by_size():
        if state.avoids_long_checks and space.default not in cells and _has_costly_default(state):
            break
        yield state.reduced([cell for cell in cells if _lacks_only_safety(evidence, cell)], limit)
        if state.puts_safety_first:
            undecided = [cell for cell in cells if lacks_safety(evidence, cell)]
            yield [Request(cell, state.cell_work, omits_progress=True) for cell in undecided]
        yield explicit(cells, state.cell_work)
        yield state.reduced(filter(partial(open_promises, evidence), cells), limit)
        if space.default in cells:
            yield _retries(state, [space.default])
    yield state.reduced([space.alone(axis, ANY) for axis in state.faults], limit)
    # These checks may have been the first to find a counter.
    yield from reduce_open_cells(state, evidence.bounding.rises)
    state.table_work = (state.budget.used - state.side_work) / state.scale


def _has_costly_default(state: PlanState) -> bool:
    """Return whether the bounded check without faults has taken so long that no first try with one would finish."""
    default = state.space.default
    if not state.evidence.bounding.is_endless(default) or default not in state.history.explicit:
        return False
    return EXPECTED_GROWTH * _expected_work(state, default) > _long_work(state)


def decide_goals(state: PlanState) -> Batches:
    """Decide the configurations that the caller has given, instead of a table."""
    goals = state.goals or ()
    yield from _finish_samples(state)
    yield state.samples(goals)
    yield explicit(goals, state.cell_work)
    yield _symbolic(state, goals)


def retry_early(state: PlanState) -> Batches:
    """Retry the open cells as far as ``OPEN_CELLS_WORK`` lasts, so that the search for bugs keeps its work."""
    if not state.evidence.time_mode.is_timed:
        yield from confirm_after_faults(state)
    if state.has_open_cells or state.evidence.bounding.has_counter:
        yield from rounds.sample_early(state)
    endless = filter(state.evidence.bounding.is_endless, state.table)
    configs = [config for config in endless if needs_samples(state, config)]
    yield deep_samples(state, configs)
    yield from state.sample_limits.continue_samples(configs)
    end = state.budget.used + state.scale * OPEN_CELLS_WORK
    for batch in retry(state):
        for request in batch:
            if state.budget.used + request.work <= end:
                yield [request]


def try_smaller_bounds(state: PlanState) -> Batches:
    """Decide the open cells within a smaller bound, or else refute them there."""
    yield from _lower_bound(state)
    yield from _refute_after_one_rise(state)
    if not (state.is_quick or state.evidence.bounding.has_counter):
        # The searches for deep bugs may leave less work than a quick search gives these cells.
        yield from _try_needed_cells(state, state.scale * VERDICT_WORK)


def _lower_bound(state: PlanState) -> Batches:
    evidence, bounding, default = state.evidence, state.evidence.bounding, state.space.default
    end = state.budget.used + state.scale * QUICK_LOWERING_WORK
    for rises in reversed([level for level in RISES if level < bounding.rises]):
        if bounding.is_endless(default) and default not in evidence.complete:
            bounding.rises = rises  # no later check would finish at a higher level
        yield from reduce_open_cells(state, rises)
        for cell in filter(bounding.is_endless, sorted(state.table, key=sum)):
            has_work = not state.is_quick or state.budget.used < end
            if open_promises(evidence, cell) or unfollowed_promises(evidence, cell):
                yield [Request(cell, state.cell_work, rises=rises, omits_progress=not has_work)]


def _refute_after_one_rise(state: PlanState) -> Batches:
    """Look for a failure of progress at level 1. It takes a complete graph, so no other search of the cell finds it."""
    evidence = state.evidence
    end = state.budget.used + (state.cell_work if state.is_quick else state.scale * VERDICT_WORK)
    for cell in filter(evidence.bounding.is_endless, sorted(state.table, key=sum)):
        names = open_promises(evidence, cell) | unfollowed_promises(evidence, cell)
        if state.budget.used < end and any(evidence.properties[name].kind in REPAIRABLE for name in names):
            yield [Request(cell, state.cell_work, rises=1, ignores_passes=True)]


def _finish_samples(state: PlanState) -> Batches:
    """Continue the samples of finite cells that were merely long. No other search is as fast on a narrow model."""
    finite = itertools.filterfalse(state.evidence.bounding.is_endless, state.table)
    return state.sample_limits.continue_samples(finite)


def retry(state: PlanState) -> Batches:
    """Try every method with higher limits on the cells that are open, or decided only within a smaller bound."""
    for cells in state.cells_by_size():
        yield _retries(state, sorted(cells, key=partial(_expected_work, state)))
        undecided = [cell for cell in cells if needs_samples(state, cell)]
        yield [Request.sample(config, state.scale * WIDE_SAMPLE_SCALE) for config in undecided]
        if state.avoids_long_checks:
            continue
        yield state.reduced(
            filter(partial(open_promises, state.evidence), cells), state.reduced_work(VERDICT_WORK)
        )
        yield explicit(
            filter(partial(open_promises, state.evidence), cells) if state.is_quick else cells,
            state.cell_work,
        )
        yield _retries(state, cells)
        yield _symbolic(state, cells)
        yield explicit([state.space.default], _long_work(state))


def complete(state: PlanState) -> Batches:
    """Try the open cells within smaller bounds. Then decide the cells that hold with retries, and with two copies."""
    yield from try_smaller_bounds(state)
    yield from cover_retries(state)
    if not state.evidence.time_mode.is_timed:
        yield from decide_with_two_copies(state)


def finish(state: PlanState) -> Batches:
    """Retry the open cells. Then give the work that is left to the needed ones, until one is too large for it."""
    yield from retry(state)
    yield from _try_needed_cells(state, state.scale * (VERDICT_WORK if state.is_quick else DEFAULT_WORK))
    yield from cover_retries(state)
    if not state.evidence.time_mode.is_timed:
        yield from decide_with_two_copies(state)


def _try_needed_cells(state: PlanState, limit: float) -> Batches:
    evidence = state.evidence
    for cell in () if state.avoids_long_checks else state.needed_cells:
        # Under time bounds, a lower level may leave a timer no room.
        is_lowest = evidence.bounding.is_endless(cell) and not evidence.time_mode.is_timed
        rises = FIRST_RISES if is_lowest else UNBOUNDED
        yield [Request(cell, min(limit, state.budget.left), rises=rises, retries_waits=True)]
        if cell in state.needed_cells and cell in evidence.cut:
            return


def _retries(state: PlanState, configs: Iterable[Configuration]) -> list[Request]:
    """Return longer explicit checks of the configurations that seem to be within reach."""
    evidence, limit = state.evidence, _long_work(state)
    # For progress, a quick search prefers a smaller bound, since the waits can take twice the limit again.
    if state.is_quick:
        configs = [
            one for one in configs if lacks_safety(evidence, one) or not evidence.bounding.is_endless(one)
        ]
    return explicit([config for config in configs if _expected_work(state, config) <= limit], limit)


def _long_work(state: PlanState) -> float:
    return state.scale * (QUICK_RETRY_WORK if state.avoids_long_checks else VERDICT_WORK)


def _symbolic(state: PlanState, configs: Iterable[Configuration]) -> list[Request]:
    large = filter(partial(has_many_states, state.evidence), configs)
    return [Request(config, state.cell_work, Method.SYMBOLIC) for config in large]


def needs_samples(state: PlanState, config: Configuration) -> bool:
    """Return whether a cell is undecided, or so large that only the reduced search has finished it in the bound."""
    evidence = state.evidence
    is_large = bool(state.history.reduced_within_bound) and config not in evidence.complete
    is_large &= not evidence.time_mode.is_timed  # a sample of zones only begins the search that was too large
    return bool(open_promises(evidence, config, UNBOUNDED if is_large else 0))


def _lacks_only_safety(evidence: Evidence, config: Configuration) -> bool:
    """Return whether a reduced search could spare the explicit one."""
    kinds = {evidence.properties[name].kind for name in open_promises(evidence, config)}
    return bool(kinds) and kinds.isdisjoint(REPAIRABLE)


def _expected_work(state: PlanState, config: Configuration) -> float:
    """Estimate the work of an explicit check from the share of its states that an unfinished one has expanded."""
    result = state.history.explicit.get(config)
    if result is None:  # it was skipped, because a smaller check had exceeded the first limit
        smaller = [
            _expected_work(state, other) for other in state.history.explicit if is_below(other, config)
        ]
        return EXPECTED_GROWTH * max(smaller, default=math.inf)
    spent = work_of(result.effort, result.effort.moves)
    if result.is_complete:
        return spent
    expanded = result.states - result.waiting
    growth = (result.states / expanded) ** 2 if expanded else 1
    return max(spent, result.max_work * growth)
