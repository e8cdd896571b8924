"""The table of a model with durations. A search over zones keeps nothing for the next, so each try is a long one."""

from collections.abc import Container
from itertools import takewhile

from everyway.explorer.automatic.frontier.checks.tasks import WALK_WIDTH
from everyway.explorer.automatic.frontier.checks.work import work_of
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug, has_unbroken_promise
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import needs_more_copies, open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import PlanState
from everyway.explorer.automatic.frontier.space.configurations import Configuration, joined
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.shrinking.violations import SAFETY
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.faults import OUTAGES

from .fault_budgets import find_border_of_losses
from .safety import lacks_safety, level_of_safety

LONG_WORK = 8.0
"""The work, in units of about a second, for one check of all promises of a cell."""
SHORT_WORK = 1.0
"""The work for a first try that will probably not finish."""
BURST_WORK = 0.5
"""The work for a check with more than two copies of a message. A pass does not need it."""
WALK_WORK = 0.12
"""The estimate of the walks in a cell. As any sample, they take ``TIMED_OVERRUN`` times as much."""
LONG_TIMER_ROUNDS = 20
"""If a timer lasts for more rounds of the shortest, the walks also look for lock-outs, which zones reach late."""


def decide_table(state: PlanState) -> Batches:
    """Decide one fault of each kind, and then how many losses each promise survives."""
    yield from decide_cells(state)
    yield from takewhile(lambda _: not state.has_taken_long, find_border_of_losses(state))


def decide_cells(state: PlanState) -> Batches:
    """Decide one fault of each kind, safety first."""
    cells = sorted(state.table, key=lambda cell: cell[::-1])  # partitions come last, and are the largest
    yield from _look_for_counter(state)
    yield from _walk(state, cells)
    if state.puts_safety_first or _has_recoverable(state):
        for cell in cells:
            yield from _decide_safety(state, cell)
    for cell in cells:
        if _seems_too_large(state, cell):
            yield from _decide_safety(state, cell)
        if not state.has_taken_long:
            yield [Request(cell, _long_work(state), rises=level_of_safety(state.evidence, cell))]
        yield from _decide_safety(state, cell)
    yield from try_bursts(state)


def _look_for_counter(state: PlanState) -> Batches:
    """Notice a counter that the sample was too short for, before a long check follows it."""
    default = state.space.default
    if lacks_safety(state.evidence, default) and not state.evidence.bounding.is_endless(default):
        yield [Request(default, state.scale * SHORT_WORK, omits_progress=True, is_deep=True)]


def _walk(state: PlanState, table: list[Configuration]) -> Batches:
    """Look for deep violations in the cells that the table reaches last, and then in the last one with a loss."""
    space = state.space
    outages = [cell for cell in table if space.level("crashes", cell) or space.level("partitions", cell)]
    has_long_timer = state.evidence.check.time_bounds.most_rounds > LONG_TIMER_ROUNDS
    kinds = {*SAFETY, PropertyKind.TEMPORAL, PropertyKind.RECOVERABLE} if has_long_timer else SAFETY
    cells = [cell for cell in outages if _lacks(state.evidence, cell, kinds)]
    losses = [cell for cell in state.singles if space.level("losses", cell)]
    for config in [*cells, *(joined(cell, *losses) for cell in cells[-1:])]:
        if has_found_bug(state.evidence) and not has_unbroken_promise(state.evidence):
            return  # the little work that is left fills more cells with complete checks
        work = WALK_WORK * (
            2 if space.level("partitions", config) else 1
        )  # it can begin and end in more ways
        yield [Request(config, state.scale * work, width=WALK_WIDTH, omits_progress=not has_long_timer)]


def _lacks(evidence: Evidence, cell: Configuration, kinds: Container[PropertyKind]) -> bool:
    return any(evidence.properties[name].kind in kinds for name in open_promises(evidence, cell))


def try_bursts(state: PlanState) -> Batches:
    """Double the copies of a message in each cell, as long as its safety holds and some copy is withheld."""
    evidence = state.evidence
    for cell in state.asked:
        config, work, rises = cell, LONG_WORK, level_of_safety(evidence, cell)
        while any(needs_more_copies(evidence, name, config) for name in evidence.properties):
            config = state.space.with_more_copies(config)
            if cell not in evidence.complete or _has_costly_default(state):
                yield [Request(config, state.cell_work, Method.REDUCED, rises=rises)]
            yield [Request(config, state.scale * work, omits_progress=True, rises=rises)]
            work = BURST_WORK
            if state.has_taken_long or has_found_bug(evidence):
                break


def _long_work(state: PlanState) -> float:
    """Return the limit of a check of all promises. A quick search does not overrun its work for ``recoverable``."""
    work = state.scale * LONG_WORK
    return min(work, state.quick_work_left) if _has_recoverable(state) else work


def _has_recoverable(state: PlanState) -> bool:
    """Return whether some promise needs the search in Python, which is too slow for most cells."""
    return any(prop.kind is PropertyKind.RECOVERABLE for prop in state.evidence.properties.values())


def _decide_safety(state: PlanState, cell: Configuration) -> Batches:
    """Try the safety promises of a cell by themselves: by zones, without clocks, at last within the smallest bound."""
    evidence = state.evidence
    by_zones = Request(cell, state.cell_work, omits_progress=True)
    # Only zones find a violation, and show which handlers run. A short try has no work to test its bound.
    briefly = Request(cell, state.scale * SHORT_WORK, omits_progress=True, ignores_passes=True)
    reduced = Request(cell, state.cell_work, Method.REDUCED, rises=evidence.bounding.rises)
    for request in (briefly, reduced, by_zones) if _seems_too_large(state, cell) else (by_zones, reduced):
        if lacks_safety(evidence, cell):
            yield [request]
    if lacks_safety(evidence, cell) and state.history.unfinished_bounds.get(cell):
        yield [Request(cell, state.cell_work, omits_progress=True, rises=1)]


def _seems_too_large(state: PlanState, cell: Configuration) -> bool:
    """Return whether a costly model has an outage that ends in a cell. It multiplies the phases of the timers."""
    return _has_costly_default(state) and any(
        state.space.level(kind, cell) for kind in ("restarts", *OUTAGES)
    )


def _has_costly_default(state: PlanState) -> bool:
    default = state.history.explicit.get(state.space.default)
    return default is not None and default.is_complete and work_of(default.effort) >= SHORT_WORK
