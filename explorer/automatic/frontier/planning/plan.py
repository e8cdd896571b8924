"""The plan of the automatic search: a fixed list of stages. ``docs/internals/planner.md`` has an overview.

No choice here affects what a result means, and none depends on a clock.
"""

import math
from collections.abc import Callable, Container, Iterator, Sequence
from typing import NamedTuple

from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.knowledge.doubted import open_doubts, stalls_without_faults
from everyway.explorer.automatic.frontier.knowledge.implications import valid_witnesses
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.safeguards.copies import needs_copies
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.semantics.time_mode import TimeMode

from .requests import Batches
from .stages import (
    bounds,
    deep_bugs,
    durations,
    fault_budgets,
    progress,
    rounds,
    safety,
    samples,
    sizes,
    table,
)
from .state import PlanState

PASS_SCALES = (1, 4, 16, 64, 256, 1024, 4096)
"""The factor on all limits and beam widths in each pass. The default budget has only the first pass."""


class Stage(NamedTuple):
    """One row of the plan."""

    name: str
    batches: Callable[[PlanState], Batches]
    slices: float = math.inf
    """It starts no further batch after this much work."""
    looks_for: str = ""
    """For a stage that is not about the table: what it may still find."""
    is_quick_if: Callable[[PlanState], bool] = lambda _: False
    """When a quick search runs such a stage too."""
    is_last_if: Callable[[PlanState], bool] = lambda _: False
    """When a quick search ends after this stage."""
    time_modes: Container[TimeMode] = frozenset(TimeMode)
    """The searches in which it runs."""
    raises_budgets: bool = False
    """Whether it waits for the cells that a pass needs. A quick search then leaves it out."""


def _has_bound(state: PlanState) -> bool:
    return bool(state.evidence.bounding.parts) and state.has_ample_work


def _may_withdraw(state: PlanState) -> bool:
    """Return whether a further run could still reach a goal, or remove a doubt."""
    evidence = state.evidence
    goals = [name for name, prop in evidence.properties.items() if prop.kind is PropertyKind.POSSIBLE]
    doubts = [doubt for name in evidence.properties for doubt in open_doubts(evidence, name).values()]
    return not all(valid_witnesses(evidence, name) for name in goals) or any(map(needs_copies, doubts))


def _has_only_stalls(state: PlanState) -> bool:
    """Return whether each of the user's promises stalls without faults, or is a goal that was reached.

    Any other promise keeps the search going, because each later stage may be the first to violate it.
    """
    evidence = state.evidence
    stalled = stalls_without_faults(evidence)
    others = [
        prop for name, prop in evidence.properties.items() if not (name in stalled or is_implicit(prop))
    ]
    return bool(stalled) and all(
        prop.kind is PropertyKind.POSSIBLE and evidence.held[prop.name] for prop in others
    )


LARGER, MIXED, RETRIES = "bugs in larger sizes", "bugs of mixed faults", "bugs of retries"
BEYOND = "bugs beyond the bound"
UNTIMED, WITH_DURATIONS = {TimeMode.NONE}, {TimeMode.DURATIONS}

STAGES: Sequence[Stage] = (
    Stage("single faults", samples.sample_single_faults),
    Stage("cells with durations", durations.decide_table, time_modes=WITH_DURATIONS),
    Stage("no narrowing", sizes.sample_lifted),
    Stage("safety", safety.decide_within_bound),
    Stage("cheap cells", table.try_cells),
    Stage("a larger bound", bounds.raise_early),
    Stage("probes", deep_bugs.probe, time_modes=UNTIMED),
    Stage("all faults at once", safety.reduce_all_faults),
    Stage("any number of faults", fault_budgets.remove_limits_early),
    Stage("pairs of faults", samples.sample_pairs, slices=3),
    Stage("two copies", samples.sample_two_copies, is_last_if=_has_only_stalls),
    Stage("the table", table.fill),
    Stage("undecided cells", table.retry_early),
    Stage("smaller bounds", table.complete),
    Stage("more faults", fault_budgets.raise_budgets, raises_budgets=True),
    Stage("long runs", samples.follow_long_runs, looks_for=BEYOND, is_quick_if=_has_bound),
    Stage("larger sizes", sizes.raise_each, looks_for=LARGER, is_quick_if=rounds.has_larger_instances),
    Stage("more copies", samples.sample_more_copies, slices=1, looks_for=RETRIES, is_quick_if=_may_withdraw),
    Stage("combinations", samples.sample_combinations, slices=1, looks_for=MIXED, is_quick_if=_may_withdraw),
    Stage("pairs of sizes", sizes.search_pairs, looks_for=LARGER),
    Stage(
        "undecided neighbours", sizes.complete_samples, slices=2, looks_for=MIXED, is_quick_if=_may_withdraw
    ),
    Stage("deep bugs", deep_bugs.search, looks_for="deep bugs", time_modes=UNTIMED),
    Stage("the largest bound", bounds.raise_late, looks_for=BEYOND),
    Stage("remaining cells", table.finish),
    Stage("undecided sizes", sizes.retry_each, looks_for=LARGER),
)
STAGES_FOR_GOALS = (
    Stage("single faults", samples.sample_single_faults),
    Stage("the given faults", table.decide_goals),
    Stage("cheap cells", table.try_cells, slices=2, time_modes=UNTIMED),
    Stage("after the last fault", progress.confirm_after_faults, time_modes=UNTIMED),
    Stage("bursts", durations.try_bursts, time_modes=WITH_DURATIONS),
    Stage("two copies", samples.sample_two_copies),
    Stage("cells with two copies", safety.decide_with_two_copies, time_modes=UNTIMED),
    Stage("combinations", samples.sample_combinations, slices=2),
)
STAGES_FOR_SAFETY = (
    Stage("single faults", samples.sample_single_faults),
    Stage("cells with durations", durations.decide_cells, time_modes=WITH_DURATIONS),
    Stage("safety", safety.decide_within_bound),
    Stage("cheap cells", table.try_cells),
    Stage("a larger bound", bounds.raise_early),
    Stage("all faults at once", safety.reduce_all_faults),
    Stage("two copies", samples.sample_two_copies),
    Stage("the table", table.fill),
    Stage("undecided cells", table.retry_early),
    Stage("smaller bounds", table.complete),
    Stage("remaining cells", table.finish),
)
STAGES_BESIDE_A_CHECK = (
    Stage("single faults", samples.sample_single_faults),
    Stage("cheap cells", table.try_cells),
    Stage("the table", table.fill),
)


class Plan:
    """Orders the stages of one search, and shares out its work."""

    def __init__(self, state: PlanState) -> None:
        self.state = state
        self.stages = STAGES if state.goals is None else STAGES_FOR_GOALS
        self.stage = ""
        """The name of the current stage."""
        self.looks_for = ""
        """What the current stage may find, if every cell of the table is decided; otherwise empty."""
        self.is_table_final = False
        """Whether every cell is decided, and no later stage or pass is meant to raise one."""

    def batches(self) -> Batches:
        """Yield the batches of all stages. Goals, or a budget above the default, repeat them with higher limits."""
        state = self.state
        budget_scale = state.budget.total / DEFAULT_WORK
        for scale in PASS_SCALES:
            state.begin_pass(scale)
            for stage in self._stages_of_pass():
                self.stage, state.is_about_table = stage.name, not stage.looks_for
                self.looks_for = "" if state.has_open_cells else stage.looks_for
                self.is_table_final |= bool(self.looks_for) and budget_scale <= 1
                yield from state.for_slices(stage.slices, stage.batches(state))
                if (state.is_quick and stage.is_last_if(state)) or (
                    state.has_taken_long and not _may_withdraw(state)
                ):
                    return
            if self.stages is STAGES_FOR_SAFETY or (state.is_quick and not state.has_open_cells):
                return
            is_asked_for_more = scale < budget_scale < math.inf
            has_one_pass = budget_scale <= 1 and state.goals is None
            if has_one_pass or not (is_asked_for_more or samples.has_open_combinations(state)):
                return

    def _stages_of_pass(self) -> Iterator[Stage]:
        postponed = []
        for stage in filter(self._is_wanted, self.stages):
            if stage.raises_budgets and self.state.needed_cells:
                postponed.append(stage)
            else:
                yield stage
        if not (self.state.is_quick and self.state.needed_cells):
            yield from postponed

    @property
    def owes_single_faults(self) -> bool:
        """Whether an endless sample has taken work that was meant for the samples of the other single faults."""
        return not self.state.has_sampled_single_faults and self.state.sample_limits.has_endless_sample

    def _is_wanted(self, stage: Stage) -> bool:
        if self.state.evidence.time_mode not in stage.time_modes:
            return False
        return not (self.state.is_quick and stage.looks_for) or stage.is_quick_if(self.state)
