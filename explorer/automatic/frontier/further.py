"""Meets the obligations of an automatic search (``conclusion/obligations.py``), on its workers and from one budget.

Each obligation repeats the search in a changed system, for some promises and cells. The bugs that it finds are
reported like those of the first search, and a cell that it leaves open withholds the pass.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress

from attrs import evolve

from everyway.explorer.conclusion.obligations import Obligation, work_left
from everyway.explorer.conclusion.slow_choices import (
    choices_to_overtake,
    has_only_early_timers,
    search_until_real,
)
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Path
from everyway.language import Budget, EverywayError, Faults, System
from everyway.language.faults import OUTAGE_EFFECTS, OUTAGES
from everyway.language.semantics.lasting_faults import LastingFaults
from everyway.language.semantics.outage_effects import unlimited_effects
from everyway.language.transition_system import fault_assumptions

from .checks.tasks import CheckTemplate
from .climb import Climb, FurtherSearch
from .frontier import Ending
from .knowledge.bugs import excused_outages, has_found_bug
from .knowledge.doubted import open_doubts
from .knowledge.evidence import Evidence
from .knowledge.implications import holds_with_any_copies, is_held, is_held_by_reduction, may_withhold
from .planning.plan import STAGES_FOR_SAFETY
from .space.axes import Axis
from .space.configurations import Configuration
from .space.inference import REPAIRED_FAULTS, free_faults

MIN_SHARE = 5.0
"""A further search may take half the budget of the first one. For a pass of safety, that is at least this much."""
MIN_REPAIR_WORK, MAX_REPAIR_WORK = 3.0, 20.0
"""The search with fair repairs changes no verdict, so it gets only the first one's work so far, within these limits."""


class FurtherClimbs:
    """Adds the further searches to an automatic search that has not started. Ctrl-C raises ``KeyboardInterrupt``.

    Args:
        first: that search. The further searches are appended to its ``further``.
        faults: the fault budgets with which it was created.
    """

    def __init__(self, first: Climb, faults: Faults | None) -> None:
        self._first, self._faults = first, faults
        self._evidence, self._space = first.evidence, first.evidence.space
        self._share = max(MIN_SHARE, first.budget.total / 2)
        self._spent = 0.0
        first.owes_safety = self._space.faults is not None
        first.before_batch = self._search_for_safety
        if not self._evidence.has_given_axes:  # under named faults, any failure is the answer
            first.between_batches = self._search_after_failures

    # Running a search.

    def _new_search(
        self,
        template: CheckTemplate,
        names: Collection[str],
        faults: Faults | None,
        axes: Sequence[Axis] | None = None,
        *,
        is_quick: bool = False,
        max_work: float | None = None,
        time_share: float = 1.0,
    ) -> Climb:
        """Return a search for some promises. Unless it is quick, it has only the stages that a pass of safety needs."""
        first = self._first
        second = Climb(
            self._evidence.model,
            evolve(template, excluded=template.excluded | (self._evidence.properties.keys() - names)),
            faults,
            axes=axes,
            within=time_share * first.limits.seconds_left,
            work=min(self._share if max_work is None else max_work, work_left(self._share, self._spent)),
            stop_at_bug=is_quick,
            is_quick=is_quick,
            max_memory=first.max_memory,
            executor=first.executor,
            on_progress=first.report_progress,
        )
        if not is_quick:
            second.plan.stages = STAGES_FOR_SAFETY
        return second

    def _run(self, second: Climb) -> None:
        second.run()
        self._spent += second.budget.spent
        if second.ended_by is Ending.INTERRUPT:
            raise KeyboardInterrupt

    # The obligations of a failure.

    def _search_after_failures(self) -> None:
        evidence, first = self._evidence, self._first
        excused = [
            name
            for name in evidence.properties
            if first.search_for(Obligation.ASSUMED_OUTAGES, name) is None and excused_outages(evidence, name)
        ]
        for effects, names in by_outage_effects(evidence, excused).items():
            self._with_assumed_outages(effects, names)
        unrepaired = [
            name
            for name in evidence.violations
            if first.search_for(Obligation.FAIR_REPAIRS, name) is None and _fails_while_faulty(evidence, name)
        ]
        if unrepaired:
            self._with_fair_repairs(unrepaired)

    def _with_assumed_outages(self, effects: frozenset[str], names: Collection[str]) -> None:
        template, work = evolve(self._evidence.template, outage_effects=effects), self._first.budget.total / 2
        second = self._new_search(template, names, self._faults, is_quick=True, max_work=work, time_share=0.5)
        second.evidence.bounding = self._evidence.bounding.for_another_search()
        second.plan.state.keep_cells_with(OUTAGES)
        self._first.further.append(FurtherSearch(Obligation.ASSUMED_OUTAGES, second, names))
        self._run(second)

    def _with_fair_repairs(self, names: Collection[str]) -> None:
        evidence, budget = self._evidence, self._first.budget
        template = evolve(evidence.template, has_fair_repairs=True)
        work = min(max(budget.used, MIN_REPAIR_WORK), MAX_REPAIR_WORK)
        second = self._new_search(template, names, self._faults, is_quick=True, max_work=work)
        second.budget.share_moves(budget)
        second.evidence.bounding = evidence.bounding.for_another_search()
        # The waits of the other cells could take the whole budget. The first search follows them, unless a bug ends it.
        if evidence.bounding.parts and not has_found_bug(evidence):
            second.plan.state.keep_cells_with(REPAIRED_FAULTS)
        self._first.further.append(FurtherSearch(Obligation.FAIR_REPAIRS, second, names))
        self._run(second)

    # The obligations of a pass of safety.

    def _is_safety_due(self) -> bool:
        """Return whether the first search has filled its table, or used half of its time, without a bug."""
        first = self._first
        if not first.owes_safety or self._evidence.difference or first.limits.stuck_call:
            return False
        has_filled_table = bool(first.plan.looks_for) or first.ended_by is not None
        is_late = first.limits.seconds > first.limits.within / 2
        return (has_filled_table or is_late) and not has_found_bug(self._evidence)

    def _search_for_safety(self) -> None:
        if not self._is_safety_due():
            return
        evidence, first = self._evidence, self._first
        found: list[FurtherSearch] = []
        for effects, group in by_outage_effects(evidence, passes_of_safety(evidence)).items():
            template = evolve(evidence.template, outage_effects=effects)
            if search := self._with_slow_choices(template, group):
                found.append(search)
            if not any(one.bugs() for one in found) and (search := self._with_cut(template, group)):
                found.append(search)
        first.further += found
        first.owes_safety = False
        if any(one.bugs() for one in found):
            first.end_after_bug()

    def _with_slow_choices(self, template: CheckTemplate, names: Collection[str]) -> FurtherSearch | None:
        """Run the search in which timeouts overtake choices, unless passes with early timeouts include it."""
        evidence, state = self._evidence, self._first.plan.state
        cells = {
            cell: needed for cell in state.asked if (needed := self._lacking_early_timeouts(names, cell))
        }
        names = {name for needed in cells.values() for name in needed}
        choices = frozenset[str]()
        for cell in cells:
            with suppress(EverywayError):  # the first search reports that the model rules out this fault
                choices |= choices_to_overtake(evidence.check_at(cell).system)
        axes = [axis for axis in evidence.axes if axis.kind != "copies"] if evidence.has_given_axes else None

        def search_with(slow: frozenset[str]) -> FurtherSearch:
            second = self._new_search(evolve(template, slow_choices=slow), names, self._space.faults, axes)
            second.evidence.bounding = evidence.bounding.for_another_search()
            second.plan.state.keep_cells(cells)
            self._run(second)
            return FurtherSearch(Obligation.SLOW_CHOICES, second, names, cells)

        return search_until_real(evidence.check.system, choices, search_with, _runs_of)

    def _lacking_early_timeouts(self, names: Collection[str], cell: Configuration) -> list[str]:
        evidence, early = self._evidence, self._space.with_any(["premature"], cell)
        is_included = early != cell and has_only_early_timers(evidence.check.system)
        return [
            name
            for name in names
            if self._is_unbroken(name, cell) and not (is_included and is_held(evidence, name, early))
            if evidence.has_given_axes or self._space.is_within_assumptions(name, cell)
        ]

    def _is_unbroken(self, name: str, cell: Configuration) -> bool:
        """Return whether a promise holds in a cell, or only effects of an outage that it assumes away break it."""
        second = self._first.search_for(Obligation.ASSUMED_OUTAGES, name)
        if second is not None and has_found_bug(second.evidence):
            return False
        is_excused = any(self._space.level(kind, cell) for kind in excused_outages(self._evidence, name))
        return is_excused or is_held(self._evidence, name, cell)

    def _with_cut(self, template: CheckTemplate, names: Collection[str]) -> FurtherSearch | None:
        """Run the search with one cut in place of a partition, unless the first search has an axis for cuts."""
        evidence, faults = self._evidence, self._space.faults
        axes = {axis.name: axis for axis in evidence.axes if axis.is_fault}
        if faults is None or evidence.has_given_axes or "cuts" in axes or "partitions" not in axes:
            return None
        cell = self._space.alone(axes["partitions"], 1)
        names = [
            one
            for one in names
            if self._is_unbroken(one, cell) and self._space.is_within_assumptions(one, cell)
            if not self._covers_cuts(one, cell)
        ]
        if not names or "partitions" not in evidence.coverage.struck:
            return None
        timing = evidence.check.timing
        if (
            timing is not None
            and timing.length_of("cuts") is None
            and (length := timing.length_of("partitions"))
        ):
            lasting = (*timing.lasting, evolve(length, name="cuts"))
            template = template.with_options(timing=evolve(timing, lasting=lasting))
        axis = Axis("cuts", range(2), highest=1, budget=axes["partitions"].budget)
        second = self._new_search(template, names, evolve(faults, partitions=Budget(0)), [axis])
        second.evidence.bounding.is_enabled = evidence.bounding.is_enabled
        cells = {second.evidence.space.alone(axis, 1): names}
        second.plan.state.keep_cells(cells)
        self._run(second)
        return FurtherSearch(Obligation.ONE_CUT, second, names, cells)

    def _covers_cuts(self, name: str, partitioned: Configuration) -> bool:
        """Return whether a pass of the reduced search under a partition is one under a cut too.

        It is if a cut only delays and loses messages, as that search allows any delay and any early timeout.
        """
        evidence, system = self._evidence, self._evidence.check.system
        if "cuts" not in free_faults(system) or system.roster.observers:
            return False
        if may_withhold(evidence, partitioned):
            return holds_with_any_copies(evidence, name, partitioned)
        return is_held_by_reduction(evidence, name, partitioned)


def passes_of_safety(evidence: Evidence) -> list[str]:
    """Return the safety promises that hold without further faults."""
    return [
        name
        for name, prop in evidence.properties.items()
        if prop.kind in SAFETY and is_held(evidence, name, evidence.space.default)
    ]


def by_outage_effects(evidence: Evidence, names: Iterable[str]) -> dict[frozenset[str], set[str]]:
    """Group some promises by the effects of an outage on which they assume no limit."""
    by_effects: dict[frozenset[str], set[str]] = defaultdict(set)
    system = evidence.check.system
    allowed = system.outage_effects if isinstance(system, System) else OUTAGE_EFFECTS
    for name in names:
        by_effects[allowed & unlimited_effects(fault_assumptions(system), name)].add(name)
    return by_effects


def _fails_while_faulty(evidence: Evidence, name: str) -> bool:
    failures = (*evidence.violations[name].values(), *open_doubts(evidence, name).values())
    return any(LastingFaults.of(evidence.check.system, failure.loop_states) for failure in failures)


def _runs_of(search: FurtherSearch) -> list[Path | None]:
    return [one.path for found in search.climb.evidence.violations.values() for one in found.values()]
