"""The stages that sample: beam searches, which find most bugs long before a complete search does."""

import itertools
from collections.abc import Iterable
from functools import partial

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import (
    may_withhold,
    open_promises,
    raise_had_no_effect,
    unused_faults,
)
from everyway.explorer.automatic.frontier.planning.requests import Batches, Request
from everyway.explorer.automatic.frontier.planning.state import (
    BATCH_SIZE,
    CELL_WORK,
    MAX_SLICE_WORK,
    MIN_SLICE_WORK,
    PlanState,
    explicit,
)
from everyway.explorer.automatic.frontier.space.axes import MAX_INCREASE
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_unlimited
from everyway.explorer.control import prices
from everyway.language.semantics.time_mode import TimeMode

from .bounds import cover_samples, raise_far
from .high_limits import search_without_bound

MAX_RAISES_TO_GOAL = 16
"""Below the budgets that a caller has given, the samples have up to this many faults."""


def sample_single_faults(state: PlanState) -> Batches:
    """Sample the model without faults, find out whether it needs a bound, and sample each cell."""
    evidence, default = state.evidence, state.space.default
    yield state.samples([default])
    if not state.has_sampled_single_faults:
        if state.has_ample_work:
            yield from state.as_side_work(
                search_without_bound(evidence, state.history, state.cells, CELL_WORK)
            )
        if evidence.bounding.is_endless(default):  # its size is that within the bound
            yield [Request(default, MIN_SLICE_WORK, omits_progress=state.puts_safety_first)]
            if state.history.bound_hides_steps():  # the level may rise only as far as progress can follow
                yield [Request(default, MIN_SLICE_WORK)]
                yield from cover_samples(state)
        state.is_large = default in evidence.cut
    # Zones have no beam that reaches deep states, so a small instance stands in. Its durations would be others.
    if evidence.time_mode.is_timed and evidence.time_mode is not TimeMode.DURATIONS:
        yield explicit([state.space.smallest], state.cell_work)
    if evidence.time_mode is not TimeMode.DURATIONS or not (
        state.is_large or evidence.bounding.is_endless(default)
    ):
        yield state.samples(state.cells)  # over zones, only walks and complete checks get further
    if not state.has_sampled_single_faults:
        state.has_sampled_single_faults = True
        state.set_slice(state.budget.used)


def sample_pairs(state: PlanState) -> Batches:
    """Sample each pair of faults. A quick search postpones those that would take the work of an open cell."""
    slow = {cell for cell in state.needed_cells if state.is_quick and _has_slow_code(state, cell)}
    pairs = list(itertools.combinations_with_replacement(state.singles, 2))
    state.postponed_pairs = [state.space.combined(*pair) for pair in pairs if not slow.isdisjoint(pair)]
    yield from samples_by_rank(
        state, [state.space.combined(*pair) for pair in pairs if slow.isdisjoint(pair)]
    )


def _has_slow_code(state: PlanState, config: Configuration) -> bool:
    """Return whether the local states of production code in a configuration have cost more than the largest slice."""
    known = state.budget.known_code_states(state.space.parameters_of(config), config)
    return prices.CODE_STATE * known > MAX_SLICE_WORK


def sample_two_copies(state: PlanState) -> Batches:
    """Sample each cell with a second copy of a retry in flight."""
    if may_withhold(state.evidence, state.space.default):
        configs = map(state.space.with_more_copies, [*state.table, *(state.goals or ())])
        yield from state.as_side_work([state.samples(configs)])


def sample_more_copies(state: PlanState) -> Batches:
    """Repeat the checks that may have withheld a copy with more copies, the fewest faults first."""
    evidence, space = state.evidence, state.space
    repeated: set[Configuration] = set()
    while waiting := [
        config for config in evidence.sizes.keys() - repeated if _may_add_copies(evidence, config)
    ]:
        config = min(
            waiting, key=lambda config: (space.raises(space.with_default_copies(config)), config[::-1])
        )
        repeated.add(config)
        yield [Request.sample(space.with_more_copies(config), state.scale)]


def _may_add_copies(evidence: Evidence, config: Configuration) -> bool:
    if not may_withhold(evidence, config) or is_unlimited(config) or evidence.space.is_lowered(config):
        return False
    if evidence.space.copies(config) is None:
        return True
    return config in evidence.complete and not raise_had_no_effect(evidence, config)


def follow_long_runs(state: PlanState) -> Batches:
    """Look far beyond the bound, for the bugs of a counter that wraps or a pool that runs dry."""
    if not state.is_quick:
        yield from raise_far(state)
    configs = list(filter(state.evidence.bounding.is_endless, state.table))
    yield deep_samples(state, configs)
    if not state.is_quick:
        yield from state.sample_limits.continue_samples(configs)


def deep_samples(state: PlanState, configs: Iterable[Configuration]) -> list[Request]:
    """Return samples that go on although the states grow without end."""
    return [evolve(Request.sample(config, state.scale), is_deep=True) for config in configs]


def sample_combinations(state: PlanState) -> Batches:
    """Sample outwards from the default and from the smallest instance, the fewest changes first."""
    state.has_sampled_all = False
    seen = {state.space.default, state.space.smallest}
    waiting = sorted((_rank(state.evidence, config), config) for config in seen)
    while waiting:
        configs = [config for _, config in waiting[:BATCH_SIZE]]
        yield state.samples(configs)
        new = {other for config in configs for other in _successors(state.evidence, config)} - seen
        seen |= new
        ranked = [(_rank(state.evidence, config), config) for config in new if is_sampled(state, config)]
        waiting = sorted(waiting[BATCH_SIZE:] + ranked)
    state.has_sampled_all = True


def has_open_combinations(state: PlanState) -> bool:
    """Return whether a wider sample could decide more."""
    return not (state.has_sampled_all or state.is_quick) or any(
        state.history.promises_for(Request.sample(config, state.scale + 1))
        for config in state.evidence.cut
        if is_sampled(state, config)
    )


def samples_by_rank(state: PlanState, configs: Iterable[Configuration]) -> Batches:
    """Sample some configurations, those first that are most likely to have a bug."""
    ranked = sorted(configs, key=partial(_rank, state.evidence))
    for start in range(0, len(ranked), BATCH_SIZE):
        yield state.samples(ranked[start : start + BATCH_SIZE])


def is_sampled(state: PlanState, config: Configuration) -> bool:
    """Return whether a configuration is near enough to the default for a sample."""
    # Between the default and the given budgets there may be billions of configurations, and skipping one is no work.
    has_open_goal = bool(state.goals) and any(
        open_promises(state.evidence, other) for other in (config, *(state.goals or ()))
    )
    is_far = state.space.raises(config) > (MAX_RAISES_TO_GOAL if has_open_goal else MAX_INCREASE)
    return not (is_unlimited(config) or state.space.has_spare_restarts(config) or is_far)


def _rank(evidence: Evidence, config: Configuration) -> float:
    """Return a sort key for samples. Each raised level makes a bug rarer, and outside the assumptions is none."""
    space = evidence.space
    may_have_bug = any(space.is_within_assumptions(name, config) for name in open_promises(evidence, config))
    rank = space.raises(config) + space.lowerings(config) / 2
    if not space.has_default_parameters(config):
        rank += 0.5  # the results of the handlers are not cached
    return rank if may_have_bug else rank + 1.5


def _successors(evidence: Evidence, config: Configuration) -> Iterable[Configuration]:
    """Return what to sample after a configuration. A fault that did not occur may need larger parameters."""
    if not raise_had_no_effect(evidence, config):
        return evidence.space.successors(config, is_cut=config in evidence.cut)
    return evidence.space.larger_parameters(config) if unused_faults(evidence, config) else ()
