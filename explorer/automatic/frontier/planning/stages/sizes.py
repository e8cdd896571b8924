"""The stages that search the instances next to the default, where most bugs that it hides are shallow."""

import itertools
import math
from collections.abc import Iterable, Sequence
from functools import partial

from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import is_held, open_promises
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import PlanState, explicit
from everyway.explorer.automatic.frontier.space.axes import Axis
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    ConfigurationSpace,
    is_below,
    joined,
)
from everyway.explorer.automatic.frontier.space.novelty_bounds import bounds_at
from everyway.explorer.automatic.frontier.space.novelty_schedule import Attempt
from everyway.explorer.automatic.novelty.strategy import Strategy
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.shrinking.violations import SAFETY

from . import rounds
from .deep_bugs import DEEP_ATTEMPTS, DEEP_WORK
from .samples import samples_by_rank

SMALL_WORK, LARGE_WORK = 0.4, 1.2
"""The work limit of one search of a neighbour, if the default fits into a sample and if it does not."""
MIN_PAIRS_WORK, MAX_PAIRS_WORK = 4.0, 12.0
"""The pairs of parameters share the work that the deep search does not need, within these bounds."""
NEIGHBOUR_SEEDS = 1 << 31
"""The offset that keeps the seeds of their novelty searches apart from those of a ``Schedule``."""
NEIGHBOUR_RAISES = 2
"""A neighbour has at most this many raised levels."""
STRATEGY = Strategy(skips_removals=True, restarts_at_once=True)
"""Every node may act, because the bug may need the one that was added."""


def sample_lifted(state: PlanState) -> Batches:
    """Sample the model without each of its narrowings, and without all of them."""
    for config in _lifted(state.space):
        yield [Request.sample(config, state.scale)]


def raise_each(state: PlanState) -> Batches:
    """Sample each parameter one higher, decide it at higher and higher values, and then sample far higher ones."""
    if not state.is_quick:
        yield from _sample_one_higher(state)
        yield from state.for_slices(1.5, _raise_while_growing(state))
    yield from rounds.sample_larger_instances(state)


def _sample_one_higher(state: PlanState) -> Batches:
    """Sample every parameter one higher, and then with single faults for as long as three slices last."""
    space, end = state.space, state.budget.used + 3 * state.slice
    configs = [
        larger for config in (space.default, *state.singles) for larger in space.larger_parameters(config)
    ]
    for batch in samples_by_rank(state, configs):
        has_work = state.budget.used < end
        yield [request for request in batch if has_work or space.raises(request.config) == 1]


def _raise_while_growing(state: PlanState) -> Batches:
    axes, by = [axis for axis in state.space.axes if axis.is_parameter], 1
    while axes := [axis for axis in axes if axis.usual + by <= axis.highest]:
        for axis in axes:
            config = state.raised(axis, by)
            yield state.reduced([config], state.reduced_work())
            yield [*state.reduced(state.with_all_faults(config), state.slice), Request(config, state.slice)]
        for axis in axes:
            singles = [joined(state.raised(axis, by), single) for single in state.singles]
            yield state.reduced(singles, state.slice / 2)
        axes = [axis for axis in axes if _has_grown(state, axis, by)]
        by += 1


def _has_grown(state: PlanState, axis: Axis, by: int) -> bool:
    """Return whether some promise holds with a raised parameter, unless the raise is known to add no states."""
    evidence, config, lower = state.evidence, state.raised(axis, by), state.raised(axis, by - 1)
    names = [name for name, prop in evidence.properties.items() if not is_implicit(prop)]
    is_same = config in evidence.complete and evidence.sizes[config] == evidence.sizes.get(lower)
    return not is_same and any(is_held(evidence, name, config) for name in names)


def retry_each(state: PlanState) -> Batches:
    """Give each parameter a complete check at its next value, for the bugs that no sample meets."""
    larger = list(state.space.larger_parameters(state.space.default))
    yield state.reduced(filter(partial(open_promises, state.evidence), larger), state.reduced_work())
    yield explicit(larger, state.cell_work)


def search_pairs(state: PlanState) -> Batches:
    """Search the lifted narrowings, each pair of parameters one higher, and all of them at once."""
    state.has_tried_faults = True
    evidence, space = state.evidence, state.space
    singles = list(space.larger_parameters(space.default))
    if not singles:
        return
    lifted = _lifted(space)
    configs = list(dict.fromkeys([*lifted, *_pairs(evidence, singles), joined(*singles, *lifted)]))
    spare_work = DEFAULT_WORK - DEEP_ATTEMPTS * DEEP_WORK - state.budget.used / state.scale
    total_work = min(max(spare_work, MIN_PAIRS_WORK), MAX_PAIRS_WORK)
    work = state.scale * min(LARGE_WORK if state.is_large else SMALL_WORK, total_work / len(configs))
    for start in range(0, len(configs), 2):
        batch = configs[start : start + 2]
        # Under time bounds there is no novelty search.
        if not state.is_large or evidence.time_mode.is_timed:
            yield state.samples(config for config in batch if space.raises(config) <= NEIGHBOUR_RAISES)
        yield [Request(config, work) for config in batch if _may_complete(evidence, config, singles)]
        yield [request for config in batch for request in _novelty(state, config, work)]


def complete_samples(state: PlanState, *, only_table: bool = False) -> Batches:
    """Decide the neighbours whose samples left out states, the smallest first. Samples miss traps and loops."""
    evidence, space = state.evidence, state.space
    near = [
        config
        for config in evidence.cut
        if is_below(space.default, config) and space.raises(config) <= NEIGHBOUR_RAISES
    ]
    if only_table:
        near = list(filter(space.is_in_table, near))
    for config in sorted(near, key=lambda config: (evidence.sizes[config], config)):
        if any(space.is_within_assumptions(name, config) for name in open_promises(evidence, config)):
            yield [Request(config, state.scale * SMALL_WORK)]


def _lifted(space: ConfigurationSpace) -> list[Configuration]:
    axes = [axis for axis in space.axes if axis.kind == "narrows" and axis.usual < axis.highest]
    each = [space.alone(axis, int(axis.highest)) for axis in axes]
    return [*each, joined(*each)] if each else []


def _pairs(evidence: Evidence, singles: Sequence[Configuration]) -> list[Configuration]:
    """Return the instances with two raises, of one parameter or of two; those with the fewest states first."""
    space, estimates = evidence.space, {}
    for pair in itertools.combinations_with_replacement(singles, 2):
        config = space.combined(*pair)
        if all(level <= axis.highest for axis, level in zip(space.axes, config, strict=True)):
            estimates[config] = math.prod(evidence.sizes.get(single, math.inf) for single in pair)
    return sorted(estimates, key=estimates.__getitem__)


def _may_complete(evidence: Evidence, config: Configuration, singles: Iterable[Configuration]) -> bool:
    """Return whether each raise of an instance was searched completely on its own."""
    return all(single in evidence.complete for single in singles if is_below(single, config))


def _novelty(state: PlanState, config: Configuration, work: float) -> list[Request]:
    evidence = state.evidence
    names = sorted(
        name for name in open_promises(evidence, config) if evidence.properties[name].kind in SAFETY
    )
    if evidence.time_mode.is_timed or not names:
        return []
    seed = NEIGHBOUR_SEEDS + (state.seed << 16) + state.scale
    choices = bounds_at(evidence.check.system, evidence.axes, config, names)
    attempts = [Attempt(bounds, STRATEGY, seed, work / len(choices)) for bounds in choices]
    return [Request(attempt.bounds.levels, attempt.work, attempt=attempt) for attempt in attempts]
