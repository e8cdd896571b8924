"""What the stages of the plan know, and the requests that most of them make."""

import itertools
import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK, WorkBudget
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.doubted import with_too_many_waits
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import is_broken, open_promises
from everyway.explorer.automatic.frontier.space.axes import ANY, Axis
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE, free_faults
from everyway.explorer.automatic.frontier.space.novelty_schedule import Schedule
from everyway.explorer.control.deadline import try_until
from everyway.explorer.growth.probe import MAX_CPU_SECONDS, GrowthProbe
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.portfolio.routes import reducing_engine
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.shrinking.violations import SAFETY
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.semantics.bound import MESSAGES
from everyway.language.semantics.time_mode import TimeMode

from .requests import Batches, History, Request
from .sample_limits import SampleLimits

VERDICT_WORK, CELL_WORK = 20.0, 4.0
"""The work limits of a check without faults, and of the first try at a cell of the table."""
MIN_SLICE_WORK, MAX_SLICE_WORK = 0.5, 2.0
"""All other checks get one *slice*: the work that the first stage has taken, within these bounds."""
AMPLE_WORK = 30.0
"""With a smaller budget, no work goes into testing the bound before the table is decided, or in a quick search."""
QUICK_WORK_WITH_DURATIONS = 18.0
"""After this much work, a quick search with durations only finishes the safety of its cells."""
EXPECTED_GROWTH = 4
"""The factor by which more faults are expected to increase the work of a check."""
BATCH_SIZE = 4
"""The size of a batch in the stages that adapt to their own results."""


class PlanState:
    """The results and the work so far, and what earlier stages have measured.

    Each field has one writer: this class, or the module that its comment names.

    Args:
        evidence: the results so far.
        history: the checks so far.
        budget: the work budget.
        goals: the configurations to decide; None for the usual plan.
        seed: the seed of the novelty search.
        is_quick: whether to leave out the stages that are not about the table.
    """

    def __init__(
        self,
        evidence: Evidence,
        history: History,
        budget: WorkBudget,
        goals: Sequence[Configuration] | None,
        seed: int,
        *,
        is_quick: bool = False,
    ) -> None:
        self.evidence, self.history, self.budget, self.seed = evidence, history, budget, seed
        self.space = space = evidence.space
        self.goals = None if goals is None else [space.extended(goal) for goal in goals]
        self.faults = [axis for axis in space.axes if axis.is_fault]
        self.singles = [self.raised(axis) for axis in self.faults]
        self.cells = [*self.singles, *(space.assumed() if goals is None else ())]
        """The faults that the verdict is about."""
        self.table = [space.default, *self.cells]
        self.sample_limits = SampleLimits(evidence, history, budget)
        self.is_quick = is_quick
        self.scale = 1
        """The factor on all limits and beam widths in this pass."""
        self.slice = MIN_SLICE_WORK
        self.side_work = 0.0
        """The work that says nothing about the size of the model."""
        self._has_probed = False

        # Written by plan.py.
        self.is_about_table = False
        """Whether the current stage fills the table, rather than looking for further bugs."""

        # Written by stages/samples.py.
        self.is_large = False
        """Whether the model has too many states for a sample even without faults."""
        self.has_sampled_single_faults = False
        self.has_sampled_all = False
        self.postponed_pairs: list[Configuration] = []
        """The pairs of faults that are sampled only once the cells that a pass needs are decided."""

        # Written by stages/rounds.py.
        self.has_sampled_rounds = False

        # Written by stages/safety.py.
        self.early_cell_work = 0.0
        """The work of the cheap cells that were tried before their own stage."""

        # Written by stages/table.py.
        self.table_work = 0.0
        """The work up to the first try at each cell, without ``side_work``."""

        # Written by stages/sizes.py.
        self.has_tried_faults = False
        """Whether the stages with the default parameters are over, so that a goal which is not reached is a bug."""

        # Written by stages/deep_bugs.py.
        self.novelty = Schedule({})
        """The schedule of the current novelty search."""
        self.schedule_seed = seed << 8
        """The seed of the next."""

    # Work.

    @property
    def has_ample_work(self) -> bool:
        """Whether the budget is not much below the default."""
        return self.budget.total >= AMPLE_WORK

    @property
    def avoids_long_checks(self) -> bool:
        """Whether a large cell gets a smaller bound instead of more work."""
        return self.is_quick and self.evidence.bounding.has_counter

    @property
    def has_taken_long(self) -> bool:
        """Whether a quick search with durations and the default budget should start nothing further."""
        return self.quick_work_left <= 0

    @property
    def quick_work_left(self) -> float:
        """The work until the search ``has_taken_long``; infinite if it never does."""
        is_limited = self.is_quick and self.budget.total == DEFAULT_WORK
        has_durations = self.evidence.time_mode is TimeMode.DURATIONS
        return QUICK_WORK_WITH_DURATIONS - self.budget.used if is_limited and has_durations else math.inf

    @property
    def cell_work(self) -> float:
        """The limit of the first try at a cell in this pass."""
        return self.scale * CELL_WORK

    def reduced_work(self, work: float | None = None) -> float:
        """Return the limit of a reduced search. Its timeouts fire at any time, which can make a small model huge."""
        return self.scale * (work or CELL_WORK) if self.is_large else self.slice

    def set_slice(self, work: float) -> None:
        """Set the slice from the work that some cheap checks have taken. A quick search of code gets less."""
        factor = self.budget.price_factor if self.is_quick else 1.0
        self.slice = max(min(work, MAX_SLICE_WORK) / factor, MIN_SLICE_WORK)

    def begin_pass(self, scale: int) -> None:
        """Scale all limits for the next pass of the plan."""
        self.slice *= scale / self.scale
        self.scale = scale

    def add_side_work(self, work: float) -> None:
        """Count some of the work so far as ``side_work``."""
        self.side_work += work

    def for_slices(self, slices: float, batches: Batches) -> Batches:
        """Yield batches until they have taken some slices of work, or the largest slices at the prices of code."""
        budget = self.budget
        end, priced_end = budget.used + slices * self.slice, math.inf
        if budget.price_factor > 1:
            priced_end = budget.spent + slices * self.scale * MAX_SLICE_WORK
        yield from itertools.takewhile(lambda _: budget.used < end and budget.spent < priced_end, batches)

    def as_side_work(self, batches: Iterable[list[Request]]) -> Batches:
        """Yield batches whose work says nothing about the size of the model."""
        used_before, side_before = self.budget.used, self.side_work
        yield from batches
        self.side_work = side_before + self.budget.used - used_before

    @property
    def puts_safety_first(self) -> bool:
        """Whether safety gets checks of its own. Under a bound, progress can take many times the work of a search."""
        kinds = {prop.kind for prop in self.evidence.properties.values() if not is_implicit(prop)}
        has_both = not (kinds.isdisjoint(SAFETY) or kinds.isdisjoint(REPAIRABLE))
        return has_both and bool(self.evidence.bounding.parts) and self.has_ample_work

    # Configurations.

    @property
    def has_open_cells(self) -> bool:
        """Whether some promise is undecided without faults, or in a cell."""
        return any(map(partial(open_promises, self.evidence), self.table))

    @property
    def needed_cells(self) -> list[Configuration]:
        """The cells that stand between the model and a pass only because of their size, the fewest faults first."""
        evidence = self.evidence

        def is_needed(cell: Configuration) -> bool:
            names = open_promises(evidence, cell) if cell in evidence.cut else set()
            return any(
                evidence.properties[name].kind is not PropertyKind.POSSIBLE
                and self.space.is_within_assumptions(name, cell)
                for name in names | with_too_many_waits(evidence, cell)
            )

        return [] if has_found_bug(evidence) else sorted(filter(is_needed, self.table), key=sum)

    def keep_cells_with(self, kinds: Collection[str]) -> None:
        """Drop the cells that have none of these kinds of faults."""
        self.keep_cells(cell for cell in self.cells if any(self.space.level(kind, cell) for kind in kinds))

    def keep_cells(self, cells: Iterable[Configuration]) -> None:
        """Replace the cells of the table."""
        self.cells = [cell for cell in cells if cell != self.space.default]
        self.table = [self.space.default, *self.cells]

    @property
    def asked(self) -> list[Configuration]:
        """The configurations that the search must decide."""
        return self.table if self.goals is None else self.goals

    def raised(self, axis: Axis, by: int = 1) -> Configuration:
        """Return the default configuration with a higher level on one axis."""
        return self.space.alone(axis, axis.usual + by)

    def cells_by_size(self) -> Iterator[list[Configuration]]:
        """Yield the default and the cells in groups, so that a check that is too large spares those above it."""
        for _, cells in itertools.groupby(sorted(self.table, key=sum), key=sum):
            yield list(cells)

    def with_all_faults(self, config: Configuration) -> list[Configuration]:
        """Return a configuration with any number of all faults; for each promise, without those that break it alone."""
        evidence, space, configs = self.evidence, self.space, []
        for name, prop in evidence.properties.items():
            if prop.kind in SAFETY:
                kinds = [
                    axis.name for axis in self.faults if not is_broken(evidence, name, space.alone(axis, ANY))
                ]
                configs.append(space.with_any(kinds, config))
        return configs

    # Requests.

    def samples(self, configs: Iterable[Configuration]) -> list[Request]:
        """Return samples. While a table is raised whose cells are all decided, they stay within the bound."""
        is_shallow = self.is_about_table and self.has_sampled_single_faults and not self.has_open_cells
        return [evolve(Request.sample(config, self.scale), is_shallow=is_shallow) for config in configs]

    def reduced(self, configs: Iterable[Configuration], work: float) -> list[Request]:
        """Return reduced searches, with any number of the faults that cost such a search nothing."""
        check = self.evidence.check
        if check.time_mode is TimeMode.DURATIONS and reducing_engine(check).obstacle(check):
            return []  # the search without clocks is only for the cells that zones cannot finish
        free = free_faults(check.system)
        self._find_further_counters(self.space.with_any(free))
        return [Request(self.space.with_any(free, config), work, Method.REDUCED) for config in configs]

    def _find_further_counters(self, config: Configuration) -> None:
        """Once a counter is known, find those that rise under the faults of a reduced search, which has no probe."""
        bounding = self.evidence.bounding
        if self._has_probed or not (bounding.has_counter and bounding.is_enabled and self.has_open_cells):
            return
        self._has_probed = True
        probe = GrowthProbe(self.evidence.check_at(config).system)
        growth = try_until(math.inf, probe.find, cpu_seconds=MAX_CPU_SECONDS)
        self.budget.overhead += probe.work
        if counters := [part for part in (growth.parts if growth else ()) if part.name != MESSAGES]:
            bounding.add_growth(config, bounding.bound(bounding.rises), counters)


def explicit(configs: Iterable[Configuration], work: float) -> list[Request]:
    """Return complete explicit searches."""
    return [Request(config, work) for config in configs]
