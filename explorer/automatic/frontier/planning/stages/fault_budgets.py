"""The stages that raise the cells of the table from one fault to many."""

import itertools

from everyway.explorer.automatic.frontier.checks.work import work_of
from everyway.explorer.automatic.frontier.knowledge.bounding import FIRST_RISES
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import is_held, open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import EXPECTED_GROWTH, PlanState, explicit
from everyway.explorer.automatic.frontier.space.axes import ANY, MAX_INCREASE, Axis
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.invariants.machinery.property import PropertyKind

from .samples import samples_by_rank
from .sizes import complete_samples

MAX_BORDER = 200
"""The largest finite number of losses that is tried."""


def find_border_of_losses(state: PlanState) -> Batches:
    """Find how many losses each promise survives. That is how many retries fit in a wait."""
    space, evidence = state.space, state.evidence
    for axis in state.faults:
        if axis.name != "losses":
            continue
        yield explicit([state.raised(axis)], state.cell_work)
        if state.raised(axis) not in evidence.complete:
            return
        rises = rises_for_longest_timer(evidence)  # a lower bound would hide the border
        yield [Request(space.alone(axis, ANY), state.cell_work, rises=rises)]
        tried: set[int] = set()
        while counts := {_next_count(state, axis, name, rises) for name in evidence.properties} - tried - {0}:
            tried.add(min(counts))
            yield [Request(space.alone(axis, min(counts)), state.cell_work, rises=rises)]


def rises_for_longest_timer(evidence: Evidence) -> int:
    """Return the level of the bound that leaves a counter room for the longest timer, given time bounds."""
    return FIRST_RISES + min(evidence.check.time_bounds.most_rounds, MAX_BORDER)


def _next_count(state: PlanState, axis: Axis, name: str, rises: int) -> int:
    """Return the number of faults that narrows down a promise's border; 0 if there is nothing to narrow."""
    space, evidence = state.space, state.evidence
    counts = range(axis.usual + 1, MAX_BORDER + 1)
    open_counts = [one for one in counts if name in open_promises(evidence, space.alone(axis, one), rises)]
    if not open_counts or evidence.properties[name].kind is PropertyKind.POSSIBLE:
        return 0
    # If a run has one fault more, try that number first: the shortest run rarely has needless faults.
    return open_counts[-1] if open_counts[-1] < MAX_BORDER else min(2 * open_counts[0], MAX_BORDER)


def remove_limits_early(state: PlanState) -> Batches:
    """Try any number of faults if the table of a finite model is decided. A pass spares the samples of their pairs.

    A small budget goes to the pairs first, which are more likely to have a bug.
    """
    is_decided = not (state.has_open_cells or state.evidence.bounding.parts)
    if is_decided and state.has_ample_work and not has_found_bug(state.evidence):
        yield from _remove_limits(state)


def _remove_limits(state: PlanState) -> Batches:
    """Try any number of each fault, then of all that a promise survives."""
    space = state.space
    yield from _exceed_assumptions(state)
    axes = [axis for axis in state.faults if _may_raise(state, axis, 1, is_last=True)]
    # For an explicit search, any number of duplicates has infinitely many states.
    yield explicit([space.alone(axis, ANY) for axis in axes if axis.name != "duplicates"], state.slice)
    together = [
        space.with_any([axis.name for axis in axes if space.alone(axis, ANY) in held])
        for held in state.evidence.held.values()
    ]
    if state.is_quick and state.budget.price_factor > 1:
        together = [config for config in together if _has_cheap_parts(state, config)]
    yield explicit(together, state.slice)


def _has_cheap_parts(state: PlanState, config: Configuration) -> bool:
    """Return whether each explicit check with fewer faults has taken only a fraction of a slice."""
    return all(
        EXPECTED_GROWTH * work_of(result.effort, result.effort.moves) <= state.slice
        for other, result in state.history.explicit.items()
        if is_below(other, config)
    )


def _exceed_assumptions(state: PlanState) -> Batches:
    """Decide one fault more than an assumption allows, because its author expects a known limit there."""
    space, evidence = state.space, state.evidence
    for axis, cell in itertools.product(state.faults, state.cells):
        level = space.level(axis.name, cell)
        above = space.alone(axis, level + 1)
        if cell == space.alone(axis, level) and any(
            is_held(evidence, name, cell)
            and space.is_within_assumptions(name, cell)
            and not space.is_within_assumptions(name, above)
            for name in open_promises(evidence, above)
        ):
            yield explicit([above], state.cell_work / 2)


def raise_budgets(state: PlanState) -> Batches:
    """Try any number of each fault. Then decide 2, 3, 6, 12 and so on while that is cheap, and otherwise try two."""
    yield from state.for_slices(1, samples_by_rank(state, state.postponed_pairs))
    yield from _remove_limits(state)
    yield from state.for_slices(1.5, _raise_while_cheap(state))
    yield from state.for_slices(1, complete_samples(state, only_table=True))


def _raise_while_cheap(state: PlanState) -> Batches:
    yield state.samples(state.raised(axis, MAX_INCREASE) for axis in state.faults)
    axes, count = state.faults, 1
    while axes := [axis for axis in axes if _may_raise(state, axis, count)]:
        count = count + 1 if count < MAX_INCREASE else 2 * count
        yield explicit([state.raised(axis, count) for axis in axes], state.slice / 2)


def _may_raise(state: PlanState, axis: Axis, count: int, *, is_last: bool = False) -> bool:
    """Return whether a cheap, complete check has used up its budget of a fault.

    With the heal first, few waits take about the same work under any budget. That work does not count if the next
    check ``is_last``, because it is then spent only once more.
    """
    result = state.history.explicit.get(state.raised(axis, count))
    if result is None or not result.is_complete or result.coverage is None:
        return False
    work = work_of(result.effort, result.effort.moves)
    has_few_waits = any(one.early_heal and not one.early_heal.is_narrowed for one in result.verdicts)
    if is_last and has_few_waits:
        work -= result.effort.extra_work
    is_cheap = EXPECTED_GROWTH * work <= state.slice
    return is_cheap and axis.name in result.coverage.struck and axis.name in result.coverage.exhausted
