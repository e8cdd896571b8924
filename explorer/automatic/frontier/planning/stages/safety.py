"""The stages that decide the safety promises ahead of progress under faults, mostly by the reduced search."""

from collections.abc import Iterable

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import needs_more_copies, open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import (
    CELL_WORK,
    EXPECTED_GROWTH,
    MIN_SLICE_WORK,
    VERDICT_WORK,
    PlanState,
)
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.shrinking.violations import SAFETY

from . import rounds


def decide_within_bound(state: PlanState) -> Batches:
    """Decide the safety of a model that needs a bound, before its waits under faults are followed beyond that."""
    bounding = state.evidence.bounding
    if bounding.parts and _lacks_progress(state.evidence, state.space.default):
        # Every pass needs this check, and a stall in it is shown before the longer searches.
        yield from _as_cheap_cell(state, state.space.default, CELL_WORK)
    if bounding.has_counter and rounds.applies_to(state.evidence):
        if state.budget.total >= rounds.MIN_BUDGET:
            yield from _decide_while_cheap(state)
        yield from rounds.sample_early(state)
    if bounding.parts and not bounding.has_counter:  # only messages pile up, so this may need no bound
        yield state.reduced(state.with_all_faults(state.space.default), state.slice)
    if state.puts_safety_first:
        yield from state.as_side_work(_try_without_progress(state))


def _decide_while_cheap(state: PlanState) -> Batches:
    """Decide the safety of one cell after the other, until one is too large. The rounds may take ten times as long."""
    evidence = state.evidence
    for cell in state.table:
        if not lacks_safety(evidence, cell):
            continue
        if state.puts_safety_first:
            yield from state.as_side_work(
                [[Request(cell, state.scale * MIN_SLICE_WORK, omits_progress=True)]]
            )
        else:
            yield from _as_cheap_cell(state, cell)
        if lacks_safety(evidence, cell):
            return


def _as_cheap_cell(state: PlanState, cell: Configuration, work: float = MIN_SLICE_WORK) -> Batches:
    """Run a check of the stage "cheap cells" now. That stage sets the slice from the work of all its checks."""
    used_before = state.budget.used
    yield [Request(cell, state.scale * work)]
    state.early_cell_work += state.budget.used - used_before


def _try_without_progress(state: PlanState) -> Batches:
    """Try the cells in turn. The first that is not cheap is a reason to try all faults at once."""
    for cell in sorted(state.table, key=sum):
        if lacks_safety(state.evidence, cell):
            yield [Request(cell, state.scale * MIN_SLICE_WORK, omits_progress=True)]
        if lacks_safety(state.evidence, cell):
            yield _within_bound(
                state, state.with_all_faults(state.space.default), state.evidence.bounding.rises
            )


def reduce_all_faults(state: PlanState) -> Batches:
    """Try any number of all faults in one reduced search."""
    default = state.space.default
    if not state.is_large:  # a sample has decided the default, and this check often decides all the rest
        yield state.reduced(state.with_all_faults(default), state.slice)
    used_before = state.budget.used
    yield state.reduced([default], state.reduced_work(VERDICT_WORK))
    expected = EXPECTED_GROWTH * (state.budget.used - used_before) / state.scale
    limit = expected if CELL_WORK < expected <= VERDICT_WORK else CELL_WORK
    yield state.reduced(state.with_all_faults(default), state.reduced_work(limit))


def reduce_open_cells(state: PlanState, rises: float) -> Batches:
    """Decide the safety of the open cells that have a counter: all at once, or else each by itself."""
    for cell in state.table:
        for configs in (state.with_all_faults(state.space.default), [cell]):
            if lacks_safety(state.evidence, cell) and state.evidence.bounding.is_endless(cell):
                yield _within_bound(state, configs, rises)


def decide_with_two_copies(state: PlanState) -> Batches:
    """Decide safety with a retry beside its original, in each cell whose pass has withheld a copy."""
    evidence, space = state.evidence, state.space

    def is_needed(cell: Configuration) -> bool:
        return not has_found_bug(evidence) and any(
            needs_more_copies(evidence, name, cell)
            for name in evidence.properties
            if evidence.has_given_axes or space.is_within_assumptions(name, cell)
        )

    for work in (MIN_SLICE_WORK, CELL_WORK, VERDICT_WORK):
        if (
            work > MIN_SLICE_WORK
            and state.is_quick
            and any(lacks_safety(evidence, one) for one in state.asked)
        ):
            return  # no pass is within reach
        for cell in sorted(state.asked, key=sum):
            larger, rises = space.with_more_copies(cell), level_of_safety(evidence, cell)
            together = [] if state.goals else state.with_all_faults(space.with_more_copies(space.default))
            for request in (
                Request(larger, state.scale * work, omits_progress=True),
                *state.reduced([*together, larger], state.scale * work),
            ):
                if is_needed(cell):
                    yield [evolve(request, rises=rises)]


def level_of_safety(evidence: Evidence, cell: Configuration) -> float:
    """Return the level of the bound at which the safety of a cell was decided; ``UNBOUNDED`` selects the usual one."""
    return min(evidence.bounding.level(name, cell) for name in evidence.properties)


def _within_bound(state: PlanState, configs: Iterable[Configuration], rises: float) -> list[Request]:
    if not state.evidence.bounding.has_counter:
        return []
    return [evolve(request, rises=rises) for request in state.reduced(configs, state.cell_work)]


def _lacks_progress(evidence: Evidence, config: Configuration) -> bool:
    return any(evidence.properties[name].kind in REPAIRABLE for name in open_promises(evidence, config))


def lacks_safety(evidence: Evidence, config: Configuration, rises: float = 0) -> bool:
    """Return whether some safety promise is undecided in a configuration, up to some level of the bound."""
    return any(evidence.properties[name].kind in SAFETY for name in open_promises(evidence, config, rises))
