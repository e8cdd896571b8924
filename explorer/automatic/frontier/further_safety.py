"""The further searches that a pass of safety needs: with slow choices, and under one cut link.

Each decides only the cells that its promises must survive. Its bugs are reported like those of the first search, and a
cell that it leaves open withholds the pass. They run in this process, where an error of the model comes with its run.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress

from attrs import evolve

from everyway.explorer.conclusion.slow_choices import (
    awaited_in_error,
    awaited_in_run,
    choices_to_overtake,
    describe_unfinished,
    has_only_early_timers,
)
from everyway.explorer.shrinking.violations import SAFETY
from everyway.language import Budget, EverywayError, Faults, ModelError, System

from .assumed_outages import by_outage_effects
from .checks.tasks import CheckTemplate
from .climb import Climb, FurtherSearch
from .frontier import Ending
from .knowledge.bugs import excused_outages, has_found_bug
from .knowledge.implications import holds_with_any_copies, is_held, is_held_by_reduction, may_withhold
from .space.axes import Axis
from .space.configurations import Configuration
from .space.inference import free_faults

MIN_WORK = 5.0
"""Each search gets half the budget of the first one, but at least this much."""
CUT_UNFINISHED = (
    "the search with one cut link did not finish; run it with --cuts 1, or declare assume(cuts=0)"
)


def _is_due(first: Climb) -> bool:
    """Return whether to run the further searches: once the first has filled its table, or used half of its time."""
    if first.further is not None or first.evidence.difference or first.limits.stuck_call:
        return False
    has_filled_table = bool(first.plan.looks_for) or first.ended_by is not None
    is_late = first.limits.seconds > first.limits.within / 2
    return (has_filled_table or is_late) and not has_found_bug(first.evidence)


def search_further_if_due(first: Climb, max_memory: int | None, on_progress: Callable[[Climb], None]) -> None:
    """Fill ``first.further`` at the right time. Raises ``KeyboardInterrupt`` after Ctrl-C."""
    if not _is_due(first):
        return
    evidence = first.evidence
    searches = _Searches(first, max_memory, on_progress)
    names = [
        name
        for name, prop in evidence.properties.items()
        if prop.kind in SAFETY and is_held(evidence, name, evidence.space.default)
    ]
    further: list[FurtherSearch] = []
    for effects, group in (
        by_outage_effects(evidence, names).items() if evidence.space.faults is not None else ()
    ):
        template = evolve(evidence.template, outage_effects=effects)
        further += searches.with_slow_choices(template, group)
        if not any(one.bugs() for one in further):
            further += searches.with_cut(template, group)
    first.further = further
    if any(one.bugs() for one in further):
        first.end_after_bug()


class _Searches:
    def __init__(self, first: Climb, max_memory: int | None, on_progress: Callable[[Climb], None]) -> None:
        self._first, self._evidence, self._space = first, first.evidence, first.evidence.space
        self._max_memory, self._on_progress = max_memory, on_progress

    def with_slow_choices(self, template: CheckTemplate, names: Collection[str]) -> Iterator[FurtherSearch]:
        """Yield the search in which timeouts overtake choices, unless passes with early timeouts include it."""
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
        while choices:
            second = self._new_search(evolve(template, slow_choices=choices), names, self._space.faults, axes)
            second.evidence.bounding = evidence.bounding.for_another_search()
            second.plan.state.keep_cells(cells)
            if not (awaited := self._run_with_slow_choices(second, choices)):
                yield FurtherSearch(second, cells, describe_unfinished(choices))
                return
            choices -= awaited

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
        second = self._first.within_assumptions.get(name)
        if second is not None and has_found_bug(second.evidence):
            return False
        is_excused = any(self._space.level(kind, cell) for kind in excused_outages(self._evidence, name))
        return is_excused or is_held(self._evidence, name, cell)

    def _run_with_slow_choices(self, second: Climb, choices: frozenset[str]) -> frozenset[str]:
        """Run a search, and return the choices that one of its runs has overtaken although they are awaited."""
        system = self._evidence.check.system
        assert isinstance(system, System)
        try:
            _run(second)
        except ModelError as error:
            return awaited_in_error(system, error, choices)
        runs = (one.path or () for found in second.evidence.violations.values() for one in found.values())
        return choices & {name for run in runs for name in awaited_in_run(system, run)}

    def with_cut(self, template: CheckTemplate, names: Collection[str]) -> Iterator[FurtherSearch]:
        """Yield the search with one cut in place of a partition, unless the first search has an axis for cuts."""
        evidence, faults = self._evidence, self._space.faults
        axes = {axis.name: axis for axis in evidence.axes if axis.is_fault}
        if faults is None or evidence.has_given_axes or "cuts" in axes or "partitions" not in axes:
            return
        cell = self._space.alone(axes["partitions"], 1)
        names = [
            one
            for one in names
            if self._is_unbroken(one, cell) and self._space.is_within_assumptions(one, cell)
            if not self._covers_cuts(one, cell)
        ]
        if not names or "partitions" not in evidence.coverage.struck:
            return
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
        _run(second)
        yield FurtherSearch(second, {second.evidence.space.alone(axis, 1): names}, CUT_UNFINISHED)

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

    def _new_search(
        self,
        template: CheckTemplate,
        names: Collection[str],
        faults: Faults | None,
        axes: Sequence[Axis] | None,
    ) -> Climb:
        first = self._first
        others = [name for name in self._evidence.properties if name not in names]
        return Climb(
            self._evidence.model,
            evolve(template, excluded=template.excluded.union(others)),
            faults,
            axes=axes,
            within=first.limits.seconds_left,
            work=max(MIN_WORK, first.budget.total / 2),
            only_cells=True,
            max_memory=self._max_memory,
            on_progress=lambda _: self._on_progress(first),
        )


def _run(second: Climb) -> None:
    second.run()
    if second.ended_by is Ending.INTERRUPT:
        raise KeyboardInterrupt
