"""The plan of the automatic search: a fixed list of stages. ``docs/internals/planner.md`` has an overview.

A stage is a generator of batches. The requests of a batch may run in parallel, and the generator continues when all
their results are in the evidence. Stages ask freely, because ``requests.History`` skips what is known or too large.
No choice here affects what a result means, and none depends on a clock.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from attrs import evolve

from everyway.automatic.frontier.checks.work import DEFAULT_WORK, WorkBudget, work_of
from everyway.automatic.frontier.knowledge.bounding import UNBOUNDED
from everyway.automatic.frontier.knowledge.evidence import Evidence
from everyway.automatic.frontier.space.axes import ANY, MAX_INCREASE, Axis
from everyway.automatic.frontier.space.configurations import (
    Configuration,
    is_below,
    is_unlimited,
    joined,
    moved,
)
from everyway.automatic.frontier.space.inference import REPAIRABLE, free_faults
from everyway.automatic.frontier.space.novelty_bounds import Bounds, choose_bounds
from everyway.automatic.frontier.space.novelty_schedule import FIRST_WORK, Schedule
from everyway.explorer.copies import needs_copies
from everyway.explorer.implicit import is_implicit
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.shrinking.violations import SAFETY
from everyway.invariants.machinery.property import PropertyKind

from .high_limits import search_without_bound
from .larger_bounds import LargerBounds
from .neighbours import Neighbours
from .requests import Batches, History, Request
from .sample_limits import SampleLimits

VERDICT_WORK, CELL_WORK = 20.0, 4.0
"""The work limits of a check without faults, and of the first try at a cell of the table."""
OPEN_CELLS_WORK = 30.0
"""The cells that the first try leaves open share this much before the deep search, and the rest after it."""
AMPLE_WORK = 30.0
"""With a smaller budget, no work goes into testing the bound before the table is decided, or in a quick search."""
MIN_SLICE_WORK, MAX_SLICE_WORK = 0.5, 2.0
"""All other checks get one *slice*: the work that the first stage has taken, within these bounds."""
EXPECTED_GROWTH = 4
"""The factor by which more faults are expected to increase the work of a check."""
PROBES, PROBE_WORK = 2, 0.7
DEEP_ATTEMPTS, DEEP_WORK = 11, FIRST_WORK
"""The number of novelty searches before and after the complete checks, and the most work of each."""
MIN_PAIRS_WORK, MAX_PAIRS_WORK = 4.0, 12.0
"""The pairs of parameters share the work that the deep search does not need, within these bounds."""
NEIGHBOUR_SEEDS = 1 << 31
"""The offset that keeps the seeds of their novelty searches apart from those of a ``Schedule``."""
LARGE_MODEL_WORK = 7.0
"""A model whose table has taken this much gets the whole deep search. A cheaper one gets fewer, shorter attempts."""
WIDE_SAMPLE_SCALE = 8
"""A cell that stays undecided gets a sample that is this many times as wide."""
BATCH_SIZE = 4
"""The size of a batch in the stages that adapt to their own results."""
PASS_SCALES = (1, 4, 16, 64, 256, 1024, 4096)
"""The factor on all limits and beam widths in each pass. The default budget has only the first pass."""


class Stage(NamedTuple):
    """One row of the plan."""

    name: str
    batches: Callable[[], Batches]
    slices: float = math.inf
    """It starts no further batch after this much work."""
    looks_for: str = ""
    """For a stage that is not about the table: what it may still find."""
    tests_bound: bool = False
    """Whether a quick search runs such a stage too, if it has chosen a bound."""


LARGER, MIXED, RETRIES = "bugs in larger sizes", "bugs of mixed faults", "bugs of retries"
BEYOND = "bugs beyond the bound"


class Plan:
    """Chooses the checks of one search.

    Args:
        evidence: the results so far.
        history: the checks so far.
        budget: the work budget.
        goals: the configurations to decide; None for the usual plan.
        seed: the seed of the novelty search.
    """

    def __init__(
        self,
        evidence: Evidence,
        history: History,
        budget: WorkBudget,
        goals: Sequence[Configuration] | None,
        seed: int,
    ) -> None:
        self._evidence, self._history, self._budget = evidence, history, budget
        self._space = space = evidence.space
        self._goals = None if goals is None else [space.extended(goal) for goal in goals]
        self._faults = [axis for axis in space.axes if axis.is_fault]
        self._parameters = [axis for axis in space.axes if axis.is_parameter]
        self._singles = [self._raised(axis) for axis in self._faults]
        self._cells = [*self._singles, *(space.assumed() if goals is None else ())]
        """The faults that the verdict is about."""
        self._max_raises = math.inf if goals else MAX_INCREASE
        self._seed, self._schedule_seed = seed, seed << 8
        self._scale, self._slice = 1, MIN_SLICE_WORK
        self._table_work = self._side_work = 0.0
        self._is_large = False
        """Whether the model has too many states for a sample even without faults."""
        self._has_sampled_all = self._has_searched_deep = self._is_about_table = False
        self.sample_limits = SampleLimits(evidence, history, budget)
        self._bounds = LargerBounds(evidence, history, budget)
        self.stage = ""
        """The name of the current stage."""
        self.looks_for = ""
        """What the current stage may find, if every cell of the table is decided; otherwise empty."""
        self.is_table_final = False
        """Whether every cell is decided, and no later stage or pass is meant to raise one."""
        self.has_only_first_stage = False
        """Set this to end the search after the samples of single faults."""
        self.is_quick = False
        """Set this to leave out the stages that are not about the table."""
        self.has_sampled_single_faults = False
        self.has_tried_faults = False
        """Whether the stages with the default parameters are over, so that a goal which is not reached is a bug."""
        self.novelty = Schedule({})
        """The schedule of the current novelty search."""

    @property
    def _neighbours(self) -> Neighbours:
        return Neighbours(self._evidence, self._scale, NEIGHBOUR_SEEDS + (self._seed << 16) + self._scale)

    def _stages(self) -> list[Stage]:
        neighbours, bounds = self._neighbours, self._bounds
        if self.has_only_first_stage:
            return [Stage("single faults", self._sample_singles_in_turn)]
        if self._goals is not None:
            return [
                Stage("single faults", self._sample_single_faults),
                Stage("long runs", self._continue_samples),
                Stage("the given faults", self._decide_goals),
                Stage("two copies", self._sample_two_copies),
                Stage("combinations", self._sample_combinations, slices=2),
            ]
        return [
            Stage("single faults", self._sample_single_faults),
            Stage("no narrowing", neighbours.sample_lifted),
            Stage("all faults at once", self._reduce_growing_links),
            Stage("cheap cells", self._try_cells),
            Stage("a larger bound", self._raise_bound_early),
            Stage("probes", self._probe),
            Stage("all faults at once", self._reduce_all_faults),
            Stage("pairs of faults", self._sample_pairs, slices=3),
            Stage("two copies", self._sample_two_copies),
            Stage("long runs", self._continue_samples),
            Stage("the table", self._fill_table),
            Stage("long runs", partial(self._sample_beyond_bound, only_open=True)),
            Stage("undecided cells", self._retry_table_early),
            Stage("a smaller bound", partial(bounds.lower, self._cells, self._scale * CELL_WORK)),
            Stage("smaller sizes", self._try_smaller_sizes, slices=2),
            Stage("beyond the design", self._exceed_assumptions),
            Stage("any number of faults", self._remove_fault_limits),
            Stage("more faults", self._raise_budgets, slices=1.5),
            Stage("two of a kind", partial(neighbours.complete_samples, only_table=True), slices=1),
            Stage("a larger bound", partial(bounds.raise_far, self._scale * CELL_WORK / 2), looks_for=BEYOND),
            Stage("long runs", self._sample_beyond_bound, looks_for=BEYOND, tests_bound=True),
            Stage("one size larger", self._sample_larger_sizes, looks_for=LARGER),
            Stage("larger sizes", self._raise_parameters, slices=1.5, looks_for=LARGER),
            Stage("more copies", neighbours.sample_more_copies, slices=1, looks_for=RETRIES),
            Stage("combinations", self._sample_combinations, slices=1, looks_for=MIXED),
            Stage("pairs of sizes", self._search_pairs_of_sizes, looks_for=LARGER),
            Stage("undecided neighbours", neighbours.complete_samples, slices=2, looks_for=MIXED),
            Stage("deep bugs", self._search_deep, looks_for="deep bugs"),
            Stage("a larger bound", lambda: bounds.raise_all(2 * self._slice), slices=3, looks_for=BEYOND),
            Stage("a larger bound", self._raise_bound_of_cells, slices=2, looks_for=BEYOND),
            Stage("no bound", partial(bounds.lift, self._scale * CELL_WORK), looks_for=BEYOND),
            Stage("no bound", self._reduce_without_bound, looks_for=BEYOND),
            Stage("remaining cells", self._retry_table),
            Stage("undecided sizes", self._retry_larger_sizes, looks_for=LARGER),
        ]

    def batches(self) -> Batches:
        """Yield the batches of all stages. A budget above the default repeats them with higher limits."""
        budget_scale = self._budget.total / DEFAULT_WORK
        for scale in PASS_SCALES:
            self._slice *= scale / self._scale
            self._scale = scale
            for stage in filter(self._is_wanted, self._stages()):
                self.stage, self._is_about_table = stage.name, not stage.looks_for
                self.looks_for = "" if self.is_quick or self._has_open_cells else stage.looks_for
                self.is_table_final |= bool(self.looks_for) and budget_scale <= 1
                end = self._budget.used + stage.slices * self._slice
                for batch in stage.batches():
                    if self._budget.used >= end:
                        break
                    yield batch
            if self.is_quick and not self._has_open_cells:
                return
            is_asked_for_more = scale < budget_scale < math.inf
            if budget_scale <= 1 or not (is_asked_for_more or self._has_open_combinations()):
                return

    @property
    def owes_single_faults(self) -> bool:
        """Whether an endless sample has taken work that was meant for the samples of the other single faults."""
        is_pending = not (self.has_sampled_single_faults or self.has_only_first_stage)
        return is_pending and self.sample_limits.has_endless_sample

    def _is_wanted(self, stage: Stage) -> bool:
        """A quick search goes beyond its table only to test a bound, or to withdraw a missed goal or a doubt."""
        if not (self.is_quick and stage.looks_for):
            return True
        evidence = self._evidence
        if stage.tests_bound:
            return bool(evidence.bounding.parts) and self._budget.total >= AMPLE_WORK
        goals = [name for name, prop in evidence.properties.items() if prop.kind is PropertyKind.POSSIBLE]
        lacks_goal = not all(evidence.held[name] for name in goals)
        doubts = [doubt for name in evidence.properties for doubt in evidence.open_doubts(name).values()]
        has_doubt = any(map(needs_copies, doubts))
        return stage.looks_for in (MIXED, RETRIES) and (lacks_goal or has_doubt)

    @property
    def _has_open_cells(self) -> bool:
        return any(map(self._evidence.open_promises, [self._space.default, *self._cells]))

    def _has_open_combinations(self) -> bool:
        """Return whether a wider sample could decide more."""
        return not (self._has_sampled_all or self.is_quick) or any(
            self._history.promises_for(Request.sample(config, self._scale + 1))
            for config in self._evidence.cut
            if self._is_sampled(config)
        )

    # The stages.

    def _sample_single_faults(self) -> Batches:
        space = self._space
        yield self._samples([space.default])
        if not self.has_sampled_single_faults:
            yield from self._if_ample(
                search_without_bound(self._evidence, self._history, self._cells, CELL_WORK)
            )
            if self._evidence.bounding.is_endless(space.default):  # its size is that within the bound
                yield self._explicit([space.default], MIN_SLICE_WORK)
                yield from self._bounds.cover_samples()
            self._is_large = space.default in self._evidence.cut
        if (
            self._evidence.is_timed
        ):  # zones have no beam that reaches deep states, so a small instance stands in
            yield self._explicit([space.smallest], self._scale * CELL_WORK)
        yield self._samples(self._cells)
        if not self.has_sampled_single_faults:
            self.has_sampled_single_faults = True
            self._slice = min(max(self._budget.used, MIN_SLICE_WORK), MAX_SLICE_WORK)

    def _if_ample(self, batches: Batches) -> Batches:
        """Yield some batches unless the budget is small. Their work says nothing about the size of the table."""
        if self._budget.total >= AMPLE_WORK:
            used_before = self._budget.used
            yield from batches
            self._side_work += self._budget.used - used_before

    def _sample_singles_in_turn(self) -> Batches:
        """Sample one fault at a time, so that at most one sample exceeds a small budget. Crashes come first."""
        for config in sorted(self._singles, key=lambda config: not self._space.level("crashes", config)):
            yield self._samples([config])

    def _try_cells(self) -> Batches:
        """Decide the cells that take less than a search for deep bugs, or one with any number of faults."""
        used_before = self._budget.used
        for cells in self._cells_by_size():
            requests = self._explicit(cells, self._scale * MIN_SLICE_WORK)
            if self._evidence.bounding.parts:  # a stall in one cell spares the others
                yield from ([request] for request in requests)
            else:
                yield requests
        if self._evidence.bounding.parts and self._scale == 1:  # the samples had no bound, and so took longer
            self._slice = min(max(self._budget.used - used_before, MIN_SLICE_WORK), MAX_SLICE_WORK)

    def _sample_two_copies(self) -> Batches:
        if self._evidence.may_withhold(self._space.default):
            used_before = self._budget.used
            configs = [self._space.default, *self._cells, *(self._goals or ())]
            yield self._samples(map(self._space.with_more_copies, configs))
            self._side_work += self._budget.used - used_before

    def _continue_samples(self) -> Batches:
        table, is_endless = [self._space.default, *self._cells], self._evidence.bounding.is_endless
        return self.sample_limits.continue_samples(itertools.filterfalse(is_endless, table))

    def _sample_beyond_bound(self, *, only_open: bool = False) -> Batches:
        """Give the cells that have a bound their full samples; before the table is final, only the undecided ones."""
        configs = list(filter(self._evidence.bounding.is_endless, [self._space.default, *self._cells]))
        if only_open:
            configs = list(filter(self._needs_samples, configs))
        yield [evolve(Request.sample(config, self._scale), is_deep=True) for config in configs]
        if only_open or not self.is_quick:
            yield from self.sample_limits.continue_samples(configs)

    def _raise_bound_early(self) -> Batches:
        yield from self._bounds.raise_cheaply()
        yield from self._if_ample(self._bounds.raise_without_faults())

    def _raise_bound_of_cells(self) -> Batches:
        """Raise it also under any number of a fault, because a low bound leaves room for only a few."""
        unlimited = [self._space.alone(axis, ANY) for axis in self._faults]
        survived = [
            config
            for config in unlimited
            if any(self._evidence.is_held(name, config) for name in self._evidence.properties)
            # For an explicit search, any number of duplicates has infinitely many states.
            if not (self._history.reduced_within_bound and self._space.level("duplicates", config) == ANY)
        ]
        return self._bounds.raise_cells([self._space.default, *self._cells, *survived], self._slice)

    def _probe(self) -> Batches:
        if self._is_large and self._scale == 1:
            yield from self._novelty_attempts(PROBES, PROBE_WORK)

    def _reduce_all_faults(self) -> Batches:
        default = self._space.default
        if not self._is_large:  # a sample has decided the default, and this check often decides all the rest
            yield self._reduced(self._with_all_faults(default), self._slice)
        used_before = self._budget.used
        yield self._reduced([default], self._reduced_work(VERDICT_WORK))
        expected = EXPECTED_GROWTH * (self._budget.used - used_before) / self._scale
        limit = expected if CELL_WORK < expected <= VERDICT_WORK else CELL_WORK
        yield self._reduced(self._with_all_faults(default), self._reduced_work(limit))

    def _reduce_growing_links(self) -> Batches:
        """If only messages pile up, the reduced search may need no bound, and so comes first."""
        if self._evidence.bounding.parts and not self._evidence.bounding.has_counter:
            yield self._reduced(self._with_all_faults(self._space.default), self._slice)

    def _reduce_within_bound(self) -> Batches:
        """Decide the safety of the open cells that have a counter: all at once, or else each by itself."""
        evidence, bounding = self._evidence, self._evidence.bounding
        for cell in (self._space.default, *self._cells):
            for configs in (self._with_all_faults(self._space.default), [cell]):
                is_open = any(
                    evidence.properties[name].kind in SAFETY for name in evidence.open_promises(cell)
                )
                if is_open and bounding.has_counter and bounding.is_endless(cell):
                    requests = self._reduced(configs, self._scale * CELL_WORK)
                    yield [evolve(request, rises=bounding.rises) for request in requests]

    def _reduce_without_bound(self) -> Batches:
        """Try the reduced search without a bound, in case a counter only has a high limit."""
        default = self._space.default
        if self._evidence.bounding.has_counter:
            requests = self._reduced([default, *self._with_all_faults(default)], self._scale * CELL_WORK / 2)
            yield from ([evolve(request, is_deep=True)] for request in requests)

    def _sample_pairs(self) -> Batches:
        pairs = itertools.combinations_with_replacement(self._singles, 2)
        yield from self._samples_by_rank(itertools.starmap(self._space.combined, pairs))

    def _fill_table(self) -> Batches:
        limit = self._reduced_work(CELL_WORK)
        yield from self._reduce_within_bound()
        for cells in self._cells_by_size():
            yield self._reduced(filter(self._lacks_only_safety, cells), limit)
            yield self._explicit(cells, self._scale * CELL_WORK)
            yield self._reduced(filter(self._evidence.open_promises, cells), limit)
            if self._space.default in cells:
                yield self._retries([self._space.default])
        yield self._reduced([self._space.alone(axis, ANY) for axis in self._faults], limit)
        yield from self._reduce_within_bound()  # these checks may have been the first to find a counter
        self._table_work = (self._budget.used - self._side_work) / self._scale

    def _retry_table_early(self) -> Batches:
        """Retry the open cells as far as ``OPEN_CELLS_WORK`` lasts, so that the search for bugs keeps its work."""
        end = self._budget.used + self._scale * OPEN_CELLS_WORK
        for batch in self._retry_table():
            for request in batch:
                if self._budget.used + request.work <= end:
                    yield [request]

    def _try_smaller_sizes(self) -> Batches:
        """Decide each open single fault with one parameter lowered: from 1 upwards, until that is too large."""
        space = self._space
        cells = list(filter(self._evidence.open_promises, self._singles))
        for axis in self._parameters:
            if axis.kind not in ("wider", "size"):
                continue
            for level in range(axis.least, axis.usual):
                if axis.value(level):  # with none of something, little happens
                    configs = [moved(cell, space.axes.index(axis), level - axis.usual) for cell in cells]
                    yield [Request(config, self._slice, ignores_violations=True) for config in configs]

    def _exceed_assumptions(self) -> Batches:
        """Decide one fault more than an assumption allows, because its author expects a known limit there."""
        space, evidence = self._space, self._evidence
        for axis, cell in itertools.product(self._faults, self._cells):
            level = space.level(axis.name, cell)
            above = space.alone(axis, level + 1)
            if cell == space.alone(axis, level) and any(
                evidence.is_held(name, cell)
                and space.is_within_assumptions(name, cell)
                and not space.is_within_assumptions(name, above)
                for name in evidence.open_promises(above)
            ):
                yield self._explicit([above], self._scale * CELL_WORK / 2)

    def _remove_fault_limits(self) -> Batches:
        """Try any number of each fault, then of all that a promise survives."""
        space, evidence = self._space, self._evidence
        axes = [axis for axis in self._faults if self._may_raise(axis, self._raised(axis))]
        # For an explicit search, any number of duplicates has infinitely many states.
        yield self._explicit(
            [space.alone(axis, ANY) for axis in axes if axis.name != "duplicates"], self._slice
        )
        together = [
            space.with_any([axis.name for axis in axes if space.alone(axis, ANY) in held])
            for held in evidence.held.values()
        ]
        yield self._explicit(together, self._slice)

    def _raise_budgets(self) -> Batches:
        """Sample three faults of each kind. Then decide 2, 3, 6, 12 and so on, while that is cheap."""
        yield self._samples(self._raised(axis, MAX_INCREASE) for axis in self._faults)
        axes, count = self._faults, 1
        while axes := [axis for axis in axes if self._may_raise(axis, self._raised(axis, count))]:
            count = count + 1 if count < MAX_INCREASE else 2 * count
            yield self._explicit([self._raised(axis, count) for axis in axes], self._slice / 2)

    def _sample_larger_sizes(self) -> Batches:
        """Sample every parameter one higher, and then with single faults for as long as three slices last."""
        space, end = self._space, self._budget.used + 3 * self._slice
        configs = [
            larger for config in (space.default, *self._singles) for larger in space.larger_parameters(config)
        ]
        for batch in self._samples_by_rank(configs):
            has_work = self._budget.used < end
            yield [request for request in batch if has_work or space.raises(request.config) == 1]

    def _raise_parameters(self) -> Batches:
        """Decide each parameter at higher and higher values, while that succeeds and adds states."""
        axes, by = self._parameters, 1
        while axes := [axis for axis in axes if axis.usual + by <= axis.highest]:
            for axis in axes:
                config = self._raised(axis, by)
                limit = self._reduced_work(CELL_WORK)
                yield self._reduced([config], limit)
                yield [
                    *self._reduced(self._with_all_faults(config), self._slice),
                    *self._explicit([config], self._slice),
                ]
            for axis in axes:
                singles = [joined(self._raised(axis, by), single) for single in self._singles]
                yield self._reduced(singles, self._slice / 2)
            axes = [axis for axis in axes if self._has_grown(axis, by)]
            by += 1

    def _sample_combinations(self) -> Batches:
        """Sample outwards from the default and from the smallest instance, the fewest changes first."""
        self._has_sampled_all = False
        seen = {self._space.default, self._space.smallest}
        waiting = sorted((self._rank(config), config) for config in seen)
        while waiting:
            configs = [config for _, config in waiting[:BATCH_SIZE]]
            yield self._samples(configs)
            new = {other for config in configs for other in self._successors(config)} - seen
            seen |= new
            ranked = [(self._rank(config), config) for config in new if self._is_sampled(config)]
            waiting = sorted(waiting[BATCH_SIZE:] + ranked)
        self._has_sampled_all = True

    def _search_pairs_of_sizes(self) -> Batches:
        self.has_tried_faults = True
        spare = DEFAULT_WORK - DEEP_ATTEMPTS * DEEP_WORK - self._budget.used / self._scale
        work = min(max(spare, MIN_PAIRS_WORK), MAX_PAIRS_WORK)
        yield from self._neighbours.search_pairs(work, is_large=self._is_large)

    def _search_deep(self) -> Batches:
        self._has_searched_deep = True
        yield from self._novelty_attempts(*self._deep_search_size)

    @property
    def _deep_search_size(self) -> tuple[int, float]:
        """The number of its attempts, and the work of each."""
        share = 1 if self._is_large else min(1, self._table_work / LARGE_MODEL_WORK)
        return math.ceil(share * self._scale * DEEP_ATTEMPTS), share * DEEP_WORK

    def _retry_table(self) -> Batches:
        """Try every method with higher limits on the cells that are still undecided."""
        for cells in self._cells_by_size():
            yield self._retries(sorted(cells, key=self._expected_work))
            undecided = filter(self._needs_samples, cells)
            yield [Request.sample(config, self._scale * WIDE_SAMPLE_SCALE) for config in undecided]
            yield self._reduced(filter(self._evidence.open_promises, cells), self._reduced_work(VERDICT_WORK))
            yield self._explicit(cells, self._scale * CELL_WORK)
            yield self._retries(cells)
            yield self._symbolic(cells)
            yield self._explicit([self._space.default], self._scale * VERDICT_WORK)

    def _retry_larger_sizes(self) -> Batches:
        """Give each parameter a complete check at its next value, for the bugs that no sample meets."""
        larger = list(self._space.larger_parameters(self._space.default))
        yield self._reduced(filter(self._evidence.open_promises, larger), self._reduced_work(CELL_WORK))
        yield self._explicit(larger, self._scale * CELL_WORK)

    def _decide_goals(self) -> Batches:
        goals = self._goals or ()
        yield self._samples(goals)
        yield self._explicit(goals, self._scale * CELL_WORK)
        yield self._symbolic(goals)

    # Requests.

    def _samples(self, configs: Iterable[Configuration]) -> list[Request]:
        """While a table is raised whose cells are all decided, samples stay within the bound, where they end."""
        is_shallow = self._is_about_table and self.has_sampled_single_faults and not self._has_open_cells
        return [evolve(Request.sample(config, self._scale), is_shallow=is_shallow) for config in configs]

    def _samples_by_rank(self, configs: Iterable[Configuration]) -> Batches:
        ranked = sorted(configs, key=self._rank)
        for start in range(0, len(ranked), BATCH_SIZE):
            yield self._samples(ranked[start : start + BATCH_SIZE])

    def _explicit(self, configs: Iterable[Configuration], work: float) -> list[Request]:
        return [Request(config, work) for config in configs]

    def _retries(self, configs: Iterable[Configuration]) -> list[Request]:
        """Return longer explicit checks of the configurations that seem to be within reach."""
        limit = self._scale * VERDICT_WORK
        return self._explicit([config for config in configs if self._expected_work(config) <= limit], limit)

    def _reduced(self, configs: Iterable[Configuration], work: float) -> list[Request]:
        free = free_faults(self._evidence.check.system)
        return [Request(self._space.with_any(free, config), work, Method.REDUCED) for config in configs]

    def _reduced_work(self, work: float) -> float:
        """Return the limit of a reduced search. Its timeouts fire at any time, which can make a small model huge."""
        return self._scale * work if self._is_large else self._slice

    def _symbolic(self, configs: Iterable[Configuration]) -> list[Request]:
        large = filter(self._evidence.has_many_states, configs)
        return [Request(config, self._scale * CELL_WORK, Method.SYMBOLIC) for config in large]

    def _novelty_attempts(self, count: int, work: float) -> Batches:
        """Yield novelty searches with ``count * work`` in all. One that runs out of states leaves room for another."""
        schedule = self._next_schedule(work) if count else None
        if schedule is None:
            return
        self.novelty = schedule
        self._schedule_seed += 1
        end = self._budget.used + count * work
        while not (self._evidence.has_found_bug or schedule.is_finished):
            size = min(BATCH_SIZE, round((end - self._budget.used) / work))
            if size <= 0:
                return
            yield self._attempts_from(schedule, size)

    def _next_schedule(self, work: float) -> Schedule | None:
        """Return the schedule of the next novelty search; None if there is nothing for it to find."""
        evidence = self._evidence
        names = [name for name, prop in evidence.properties.items() if prop.kind in SAFETY]
        if evidence.is_timed or evidence.has_found_bug or not names:
            return None
        return Schedule(choose_bounds(evidence.check.system, evidence.axes, names), self._schedule_seed, work)

    def _attempts_from(self, schedule: Schedule, count: int) -> list[Request]:
        def is_decided(bounds: Bounds) -> bool:
            return all(
                self._evidence.is_implied(name, bounds.levels, UNBOUNDED) for name in bounds.properties
            )

        attempts = [schedule.next(is_decided=is_decided) for _ in range(count)]
        return [
            Request(attempt.bounds.levels, attempt.work, attempt=attempt) for attempt in attempts if attempt
        ]

    def expected_attempts(self) -> list[Request]:
        """Predict the requests of the stage "deep bugs", if it is still to come. This changes nothing."""
        is_planned = not (self.is_quick or self._has_searched_deep) and self._budget.total >= DEFAULT_WORK
        # The long attempts of a large model would delay its table.
        is_due = bool(self.looks_for) if self._is_large else self._table_work > 0
        count, work = self._deep_search_size
        schedule = self._next_schedule(work) if is_planned and is_due else None
        if schedule is None:
            return []
        for bounds in schedule.bounds:
            has_faults = self._space.subject(bounds.levels)[1] != self._space.faults
            if not (self._is_large or has_faults):  # a complete check will probably decide it first
                schedule.discard(bounds)
        requests = self._attempts_from(schedule, count)
        while len(requests) > BATCH_SIZE and sum(request.work for request in requests) > count * work:
            requests.pop()  # later attempts are longer, so fewer than ``count`` fit
        return requests

    def simplifications(self, config: Configuration, *, is_shrunk: bool) -> list[Request]:
        """Return the checks that show whether a new run needs all its faults, sizes and steps.

        A run that was shrunk may lie in a configuration that is too large for a sample. The table names the fewest
        faults that break a promise, so one fault less also gets a complete check.
        """
        simpler = list(self._space.simplifications(config))
        cells = list(filter(self._space.is_in_table, simpler)) if self._space.is_in_table(config) else []
        sampled = [other for other in (*simpler, config) if self._is_sampled(other) or not is_shrunk]
        requests = [*map(Request.sample, sampled), *self._explicit(cells, MIN_SLICE_WORK)]
        if self._evidence.breaks_beyond_bound(config):  # the fault may only have made the counter rise sooner
            requests += [evolve(Request.sample(other), is_deep=True) for other in cells]
        return requests

    def single_kinds_of(self, config: Configuration, rises: float) -> list[Request]:
        """Return the checks that show whether one kind of fault is enough for a stall, whose run is not shrunk."""
        levels = [(axis, self._space.level(axis.name, config)) for axis in self._faults]
        singles = [self._space.alone(axis, level) for axis, level in levels if level > axis.usual]
        return [Request(single, CELL_WORK, rises=rises) for single in singles if config not in singles]

    # Configurations.

    def _raised(self, axis: Axis, by: int = 1) -> Configuration:
        return self._space.alone(axis, axis.usual + by)

    def _cells_by_size(self) -> Iterator[list[Configuration]]:
        """Yield the default and the cells in groups, so that a check that is too large spares those above it."""
        for _, cells in itertools.groupby(sorted([self._space.default, *self._cells], key=sum), key=sum):
            yield list(cells)

    def _with_all_faults(self, config: Configuration) -> list[Configuration]:
        """Return a configuration with any number of all faults; for each promise, without those that break it alone."""
        space, configs = self._space, []
        for name in self._evidence.properties:
            kinds = [
                axis.name
                for axis in self._faults
                if not self._evidence.is_broken(name, space.alone(axis, ANY))
            ]
            if self._evidence.properties[name].kind in SAFETY:
                configs.append(space.with_any(kinds, config))
        return configs

    def _is_sampled(self, config: Configuration) -> bool:
        space = self._space
        return not (
            is_unlimited(config)
            or space.has_spare_restarts(config)
            or space.raises(config) > self._max_raises
        )

    def _rank(self, config: Configuration) -> float:
        """Return a sort key for samples. Each raised level makes a bug rarer, and outside the assumptions is none."""
        space = self._space
        may_have_bug = any(
            space.is_within_assumptions(name, config) for name in self._evidence.open_promises(config)
        )
        rank = space.raises(config) + space.lowerings(config) / 2
        if not space.has_default_parameters(config):
            rank += 0.5  # the results of the handlers are not cached
        return rank if may_have_bug else rank + 1.5

    def _successors(self, config: Configuration) -> Iterable[Configuration]:
        """Return what to sample after a configuration. A fault that did not occur may need larger parameters."""
        evidence = self._evidence
        if not evidence.raise_had_no_effect(config):
            return self._space.successors(config, is_cut=config in evidence.cut)
        return self._space.larger_parameters(config) if evidence.unused_faults(config) else ()

    # Conclusions from earlier results.

    def _needs_samples(self, config: Configuration) -> bool:
        """Return whether a cell is undecided, or so large that only the reduced search has finished it in the bound."""
        is_large = bool(self._history.reduced_within_bound) and config not in self._evidence.complete
        return bool(self._evidence.open_promises(config, UNBOUNDED if is_large else 0))

    def _lacks_only_safety(self, config: Configuration) -> bool:
        """Return whether a reduced search could spare the explicit one."""
        kinds = {self._evidence.properties[name].kind for name in self._evidence.open_promises(config)}
        return bool(kinds) and kinds.isdisjoint(REPAIRABLE)

    def _may_raise(self, axis: Axis, config: Configuration) -> bool:
        """Return whether a cheap, complete check has used up its budget of a fault."""
        result = self._history.explicit.get(config)
        if result is None or not result.is_complete or result.coverage is None:
            return False
        is_cheap = EXPECTED_GROWTH * work_of(result.effort, result.effort.moves) <= self._slice
        return is_cheap and axis.name in result.coverage.struck and axis.name in result.coverage.exhausted

    def _has_grown(self, axis: Axis, by: int) -> bool:
        """Return whether some promise holds with a raised parameter, unless the raise is known to add no states."""
        evidence, config = self._evidence, self._raised(axis, by)
        names = [name for name, prop in evidence.properties.items() if not is_implicit(prop)]
        is_same = config in evidence.complete and evidence.sizes[config] == evidence.sizes.get(
            self._raised(axis, by - 1)
        )
        return not is_same and any(evidence.is_held(name, config) for name in names)

    def _expected_work(self, config: Configuration) -> float:
        """Estimate the work of an explicit check from the share of its states that an unfinished one has expanded."""
        result = self._history.explicit.get(config)
        if result is None:  # it was skipped, because a smaller check had exceeded the first limit
            smaller = [other for other in self._history.explicit if is_below(other, config)]
            return EXPECTED_GROWTH * max(map(self._expected_work, smaller), default=math.inf)
        if result.is_complete:
            return work_of(result.effort, result.effort.moves)
        expanded = result.states - result.waiting
        return result.max_work * (result.states / expanded) ** 2 if expanded else result.max_work
