"""The stages of the plan that change the bound on the growing parts, and try to do without it."""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from everyway.automatic.frontier.checks.work import WorkBudget
from everyway.automatic.frontier.knowledge.bounding import RISES, UNBOUNDED
from everyway.automatic.frontier.knowledge.evidence import Evidence
from everyway.automatic.frontier.space.configurations import Configuration
from everyway.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.portfolio.methods import Method

from .requests import Batches, History, Request

EARLY_RISES, CHEAP_WORK = (3, 4), 0.3
"""Before the table is filled, the level rises to these, as long as the last one has taken at most this much work."""
WORK_WITHOUT_FAULTS = 3.0
"""The checks without faults at higher levels share this much work, before the table is filled."""
FAR_RISES = (64, 256)
"""The levels at which only the model without faults is checked."""


@frozen
class LargerBounds:
    """Repeats the checks whose passes rest on the bound."""

    evidence: Evidence
    history: History
    budget: WorkBudget

    def cover_samples(self) -> Batches:
        """Raise the level until it allows what the samples have seen, such as a commit after every fifth record."""
        for rises in RISES:
            if not self.history.bound_hides_steps():
                return
            yield from self._raise_to(rises, CHEAP_WORK)
            if self.evidence.bounding.rises < rises:
                return

    def raise_cheaply(self) -> Batches:
        """Raise the level before the budgets of faults, of which a low bound leaves room for only a few."""
        yield from self.cover_samples()
        for rises in EARLY_RISES:
            used_before = self.budget.used
            yield from self._raise_to(rises, CHEAP_WORK)
            if self.evidence.bounding.rises < rises or self.budget.used - used_before > CHEAP_WORK:
                return

    def raise_without_faults(self) -> Batches:
        """Look for bugs that need no fault, but more rounds than the level of the report allows."""
        bounding, default = self.evidence.bounding, self.evidence.space.default
        end = self.budget.used + WORK_WITHOUT_FAULTS
        for rises in RISES:
            if (
                rises > bounding.rises
                and bounding.is_endless(default)
                and self.budget.used + CHEAP_WORK < end
            ):
                yield [Request(default, end - self.budget.used, rises=rises)]

    def lower(self, cells: Iterable[Configuration], work: float) -> Batches:
        """Fall back on the lowest level if not even the check without faults has finished."""
        evidence, default = self.evidence, self.evidence.space.default
        if evidence.bounding.is_endless(default) and default not in evidence.complete:
            evidence.bounding.rises = RISES[0]
            yield [Request(default, work)]
            yield [Request(config, work / 2) for config in cells]

    def raise_all(self, work: float) -> Batches:
        """Raise the level of the report, as long as each of its checks takes no more than ``work``."""
        for rises in RISES:
            yield from self._raise_to(rises, work)
            if self.evidence.bounding.rises < rises:
                return

    def _raise_to(self, rises: int, work: float) -> Batches:
        bounding = self.evidence.bounding
        if rises <= bounding.rises or not self.evidence.bounded_passes():
            return
        # The largest check comes first. If it passes it covers many others, and if it fails the level stays.
        for config in sorted(self.evidence.bounded_passes(), key=self._size, reverse=True):
            is_reduced = config in self.history.reduced_within_bound
            yield [Request(config, work, Method.REDUCED if is_reduced else Method.EXPLICIT, rises=rises)]
            if self.evidence.bounded_passes().get(config, UNBOUNDED) < rises:
                return
        if self.evidence.stated_level >= rises:
            bounding.rises = rises

    def raise_cells(self, cells: Iterable[Configuration], work: float) -> Batches:
        """Look for bugs at ever higher levels in some configurations, even if the report's level cannot follow."""
        endless = list(filter(self.evidence.bounding.is_endless, cells))
        for rises in RISES:
            if rises > self.evidence.bounding.rises:
                yield [Request(config, work, rises=rises) for config in endless]

    def raise_far(self, work: float) -> Batches:
        """Look for a late stall without faults, as when a pool runs dry. No sample can show one, as it has no loop."""
        evidence, default = self.evidence, self.evidence.space.default
        progress = [name for name, prop in evidence.properties.items() if prop.kind in REPAIRABLE]
        for rises in FAR_RISES:
            if evidence.bounding.is_endless(default) and evidence.open_promises(default, rises).intersection(
                progress
            ):
                yield [Request(default, work, rises=rises)]

    def lift(self, work: float) -> Batches:
        """Search without the bound, the smallest configuration first, in case a counter only has a high limit."""
        bounding = self.evidence.bounding
        for config in sorted(
            {*bounding.endless, *self.evidence.bounded_passes()}, key=lambda one: (sum(one), one)
        ):
            yield [Request(config, work, is_deep=True)]
            if config in self.evidence.bounded_passes() or self.evidence.open_promises(config, UNBOUNDED):
                return

    def _size(self, config: Configuration) -> tuple[int, Configuration]:
        return self.evidence.sizes.get(config, 0), config
