"""The stages of the plan that search the instances next to the default, where most bugs that it hides are shallow."""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterable, Sequence

from attrs import frozen

from everyway.automatic.frontier.knowledge.evidence import Evidence
from everyway.automatic.frontier.space.configurations import Configuration, is_below, is_unlimited, joined
from everyway.automatic.frontier.space.novelty_bounds import bounds_at
from everyway.automatic.frontier.space.novelty_schedule import Attempt
from everyway.automatic.novelty.strategy import Strategy
from everyway.explorer.shrinking.violations import SAFETY

from .requests import Batches, Request

SMALL_WORK, LARGE_WORK = 0.4, 1.2
"""The work limit of one search of a neighbour, if the default fits into a sample and if it does not."""
STRATEGY = Strategy(skips_removals=True, restarts_at_once=True)
"""Every node may act, because the bug may need the one that was added."""


@frozen
class Neighbours:
    """Chooses the checks of the neighbours in one pass of the plan."""

    evidence: Evidence
    scale: int
    """The factor on all limits in this pass."""
    seed: int

    def sample_lifted(self) -> Batches:
        """Sample the model without each of its narrowings, and without all of them."""
        for config in self._lifted():
            yield [Request.sample(config, self.scale)]

    def sample_more_copies(self) -> Batches:
        """Repeat the checks that may have withheld a copy with more copies, the fewest faults first."""
        evidence, space = self.evidence, self.evidence.space
        repeated: set[Configuration] = set()
        while waiting := [
            config for config in evidence.sizes.keys() - repeated if self._may_add_copies(config)
        ]:
            config = min(
                waiting, key=lambda config: (space.raises(space.with_default_copies(config)), config[::-1])
            )
            repeated.add(config)
            yield [Request.sample(space.with_more_copies(config), self.scale)]

    def search_pairs(self, total_work: float, *, is_large: bool) -> Batches:
        """Search the lifted narrowings, each pair of parameters one higher, and all of them at once."""
        singles = list(self.evidence.space.larger_parameters(self.evidence.space.default))
        if not singles:
            return
        lifted = self._lifted()
        configs = list(dict.fromkeys([*lifted, *self._pairs(singles), joined(*singles, *lifted)]))
        work = self.scale * min(LARGE_WORK if is_large else SMALL_WORK, total_work / len(configs))
        for start in range(0, len(configs), 2):
            batch = configs[start : start + 2]
            # Under time bounds there is no novelty search.
            if not is_large or self.evidence.is_timed:
                yield [Request.sample(config, self.scale) for config in batch if self._is_near(config)]
            yield [Request(config, work) for config in batch if self._may_complete(config, singles)]
            yield [request for config in batch for request in self._novelty(config, work)]

    def complete_samples(self, *, only_table: bool = False) -> Batches:
        """Decide the neighbours whose samples left out states, the smallest first. Samples miss traps and loops."""
        evidence, space = self.evidence, self.evidence.space
        near = [
            config for config in evidence.cut if is_below(space.default, config) and self._is_near(config)
        ]
        if only_table:
            near = list(filter(space.is_in_table, near))
        for config in sorted(near, key=lambda config: (evidence.sizes[config], config)):
            if any(space.is_within_assumptions(name, config) for name in evidence.open_promises(config)):
                yield [Request(config, self.scale * SMALL_WORK)]

    def _lifted(self) -> list[Configuration]:
        space = self.evidence.space
        axes = [axis for axis in space.axes if axis.kind == "narrows" and axis.usual < axis.highest]
        each = [space.alone(axis, int(axis.highest)) for axis in axes]
        return [*each, joined(*each)] if each else []

    def _pairs(self, singles: Sequence[Configuration]) -> list[Configuration]:
        """Return the instances with two raises, of one parameter or of two; those with the fewest states first."""
        space, estimates = self.evidence.space, {}
        for pair in itertools.combinations_with_replacement(singles, 2):
            config = space.combined(*pair)
            if all(level <= axis.highest for axis, level in zip(space.axes, config, strict=True)):
                estimates[config] = math.prod(self.evidence.sizes.get(single, math.inf) for single in pair)
        return sorted(estimates, key=estimates.__getitem__)

    def _is_near(self, config: Configuration) -> bool:
        return self.evidence.space.raises(config) <= 2

    def _may_add_copies(self, config: Configuration) -> bool:
        evidence, space = self.evidence, self.evidence.space
        if not evidence.may_withhold(config) or is_unlimited(config) or space.is_lowered(config):
            return False
        if space.copies(config) is None:
            return True
        return config in evidence.complete and not evidence.raise_had_no_effect(config)

    def _may_complete(self, config: Configuration, singles: Iterable[Configuration]) -> bool:
        """Return whether each raise of an instance was searched completely on its own."""
        return all(single in self.evidence.complete for single in singles if is_below(single, config))

    def _novelty(self, config: Configuration, work: float) -> list[Request]:
        evidence = self.evidence
        names = sorted(
            name for name in evidence.open_promises(config) if evidence.properties[name].kind in SAFETY
        )
        if evidence.is_timed or not names:
            return []
        choices = bounds_at(evidence.check.system, evidence.axes, config, names)
        attempts = [Attempt(bounds, STRATEGY, self.seed, work / len(choices)) for bounds in choices]
        return [Request(attempt.bounds.levels, attempt.work, attempt=attempt) for attempt in attempts]
