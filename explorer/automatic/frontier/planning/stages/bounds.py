"""The stages that raise the bound on the growing parts, and repeat the checks whose passes rest on it."""

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.bounding import RISES, UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.implications import (
    bounded_passes,
    is_held,
    open_promises,
    retries_beyond,
    stated_bound,
    stated_level,
)
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import EXPECTED_GROWTH, VERDICT_WORK, PlanState
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.portfolio.methods import Method

from .safety import lacks_safety

EARLY_RISES, CHEAP_WORK = (3, 4), 0.3
"""Before the table is filled, the level rises to these, as long as the last one has taken at most this much work."""
WORK_WITHOUT_FAULTS = 3.0
"""The checks without faults at higher levels share this much work, before the table is filled."""
DELAYS_WORK = 12.0
"""The limit of a reduced search under losses and early timeouts. It is enough for four terms of a small Raft."""
FAR_RISES = (64, 256)
"""The levels at which only the model without faults is checked."""


def cover_samples(state: PlanState) -> Batches:
    """Raise the level until it allows what the samples have seen, such as a commit after every fifth record."""
    for rises in RISES:
        if not state.history.bound_hides_steps():
            return
        yield from _raise_to(state, rises, CHEAP_WORK)
        if state.evidence.bounding.rises < rises:
            return


def cover_retries(state: PlanState) -> Batches:
    """Raise the level until a retry fits into the bound. A pass within a lower one is withheld."""
    evidence = state.evidence
    for rises in EARLY_RISES:
        if stated_level(evidence) < rises and retries_beyond(evidence, stated_bound(evidence)):
            yield from _raise_to(state, rises, state.scale * VERDICT_WORK)
            if stated_level(evidence) < rises:
                return


def raise_early(state: PlanState) -> Batches:
    """Raise the level before the budgets of faults, of which a low bound leaves room for only a few."""
    yield from raise_cheaply(state)
    if state.has_ample_work and state.space.default in state.evidence.complete:
        yield from state.as_side_work(_raise_without_faults(state))


def raise_cheaply(state: PlanState) -> Batches:
    """Raise the level of the report while that takes little work."""
    yield from cover_samples(state)
    for rises in EARLY_RISES:
        used_before = state.budget.used
        yield from _raise_to(state, rises, CHEAP_WORK)
        if state.evidence.bounding.rises < rises or state.budget.used - used_before > CHEAP_WORK:
            return


def _raise_without_faults(state: PlanState) -> Batches:
    """Look for bugs that need no fault, but more rounds than the level of the report allows."""
    bounding, budget, default = state.evidence.bounding, state.budget, state.space.default
    end, last_work = budget.used + WORK_WITHOUT_FAULTS, 0.0
    for rises in RISES:
        if rises > bounding.rises and bounding.is_endless(default):
            used_before = budget.used
            if used_before + max(CHEAP_WORK, EXPECTED_GROWTH * last_work) > end:
                return
            yield [Request(default, end - used_before, rises=rises)]
            last_work = budget.used - used_before


def raise_far(state: PlanState) -> Batches:
    """Look for a late stall without faults, as when a pool runs dry. No sample can show one, as it has no loop."""
    evidence, default = state.evidence, state.space.default
    progress = {name for name, prop in evidence.properties.items() if prop.kind in REPAIRABLE}
    for rises in FAR_RISES:
        if evidence.bounding.is_endless(default) and progress & open_promises(evidence, default, rises):
            yield [Request(default, state.cell_work / 2, rises=rises)]


def raise_late(state: PlanState) -> Batches:
    """Raise the level of the report, then under delays and in each cell alone, and at last try without a bound."""
    yield from state.for_slices(3, _raise_all(state))
    yield from _raise_under_delays(state)
    yield from state.for_slices(2, _raise_cells(state))
    yield from _lift(state)
    yield from _reduce_without_bound(state)


def _raise_all(state: PlanState) -> Batches:
    for rises in RISES:
        yield from _raise_to(state, rises, 2 * state.slice)
        if state.evidence.bounding.rises < rises:
            return


def _raise_to(state: PlanState, rises: int, work: float) -> Batches:
    evidence, bounding = state.evidence, state.evidence.bounding
    if rises <= bounding.rises or not bounded_passes(evidence):
        return
    # The largest check comes first. If it passes it covers many others, and if it fails the level stays.
    for config in sorted(
        bounded_passes(evidence), key=lambda one: (evidence.sizes.get(one, 0), one), reverse=True
    ):
        is_reduced = config in state.history.reduced_within_bound
        yield [Request(config, work, Method.REDUCED if is_reduced else Method.EXPLICIT, rises=rises)]
        if bounded_passes(evidence).get(config, UNBOUNDED) < rises:
            return
    if stated_level(evidence) >= rises:
        bounding.rises = rises


def _raise_cells(state: PlanState) -> Batches:
    """Raise the level also under any number of a fault, because a low bound leaves room for only a few."""
    evidence, space = state.evidence, state.space
    survived = [
        config
        for config in (space.alone(axis, ANY) for axis in state.faults)
        if any(is_held(evidence, name, config) for name in evidence.properties)
        # For an explicit search, any number of duplicates has infinitely many states.
        if not (state.history.reduced_within_bound and space.level("duplicates", config) == ANY)
    ]
    endless = list(filter(evidence.bounding.is_endless, [*state.table, *survived]))
    for rises in RISES:
        if rises > evidence.bounding.rises:
            yield [Request(config, state.slice, rises=rises) for config in endless]


def _raise_under_delays(state: PlanState) -> Batches:
    """Decide safety at higher levels under losses and early timeouts, which cost the reduced search nothing."""
    bounding = state.evidence.bounding
    for request in state.reduced([state.space.default], state.scale * DELAYS_WORK):
        if bounding.has_counter and bounding.is_endless(request.config):
            yield from ([evolve(request, rises=rises)] for rises in EARLY_RISES if rises > bounding.rises)


def _reduce_without_bound(state: PlanState) -> Batches:
    """Look for a far bug that needs a fault. In a narrow model, no other search gets as deep with all faults."""
    evidence, default = state.evidence, state.space.default
    if evidence.bounding.has_counter and not lacks_safety(evidence, default, RISES[-1]):
        requests = state.reduced([default, *state.with_all_faults(default)], state.cell_work / 2)
        yield from ([evolve(request, is_deep=True)] for request in requests)


def _lift(state: PlanState) -> Batches:
    """Search without the bound, the smallest configuration first, in case a counter only has a high limit.

    Such a search includes that at the highest level. So it is tried only if that level takes a fraction of its work,
    and if no continued sample has spent as much without coming to an end.
    """
    evidence, highest = state.evidence, RISES[-1]
    continued = {one.config for one in state.history.started if one.is_continued and not one.is_deep}
    configs = {*evidence.bounding.endless, *bounded_passes(evidence)}
    for config in sorted(configs, key=lambda config: (sum(config), config)):
        if not open_promises(evidence, config, UNBOUNDED):
            continue
        yield [Request(config, state.cell_work / EXPECTED_GROWTH, rises=highest)]
        if open_promises(evidence, config, highest) or config in continued:
            return
        yield [Request(config, state.cell_work, is_deep=True)]
        if config in bounded_passes(evidence) or open_promises(evidence, config, UNBOUNDED):
            return
