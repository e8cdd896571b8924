"""Beam searches of the configurations around the default: those most likely to find a bug for their cost come first.

A configuration is first searched by a narrow beam, then by wider ones, until none leaves out a state.
"""

from __future__ import annotations

import heapq
import itertools
import math
from collections.abc import Container
from typing import NamedTuple

from everyway.explorer.control.stop_reason import StopReason

from .cached_checker import CheckResult
from .configurations import Configuration
from .evidence import Evidence

FIRST_WIDTH, WIDTH_FACTOR, MAX_WIDTH = 250, 6, 2_000_000
"""The first beam width of a configuration, the factor to the next one, and the width at which it stops growing."""
TYPICAL_DEPTH = 40
"""The depth that is assumed when the cost of a beam search is estimated."""
WARM_CHECK_STATES, COLD_CHECK_STATES = 2_500, 10_000
"""The fixed cost of a check, in states, with and without cached responses of the model for its parameters."""
COST_EXPONENT = 0.75
"""The weight of cost in a priority. It is below 1, because a larger check is also more likely to find a bug."""
RAISE_PENALTY = math.log(4)
"""Priority penalty for each raised level. In the library's variants, each makes a bug 3 to 4 times rarer."""
OUTSIDE_ASSUMPTIONS_RAISES = 1.5
"""A configuration outside the protocol's assumptions has no bugs, so it counts as this many more raised levels."""
URGENT = 0.0
"""The priority of the checks that minimise a violation. Lower values come first."""

FIRST_CHECK_WORK = 0.1
"""The estimated work of the first check of a configuration."""
WIDER_CHECK_WORK_FACTOR = 4
"""The estimated work of a wider beam, relative to the previous one. The model's responses are mostly cached by then."""


class Beam(NamedTuple):
    """A beam search in the queue."""

    priority: float
    order: int
    config: Configuration
    width: int
    work: float
    """An estimate."""


class Samples:
    """The queue of beam searches. It leaves out configurations more than ``max_raises`` levels above the default."""

    def __init__(self, evidence: Evidence, max_raises: float) -> None:
        self._evidence, self._space, self._max_raises = evidence, evidence.space, max_raises
        self._heap: list[Beam] = []
        self._order = itertools.count()
        self._seen: set[Configuration] = set()
        self.repeated: set[Configuration] = set()
        """The configurations that were checked again for the implicit promises alone."""
        self._warm_parameters: set[Configuration] = set()
        """The parameters for which responses of the model have been cached."""

    def __bool__(self) -> bool:
        return bool(self._heap)

    @property
    def is_urgent(self) -> bool:
        """Whether the next search minimises a violation."""
        return bool(self._heap) and self._heap[0].priority == URGENT

    def pop(self, pending: Container[Configuration]) -> Beam | None:
        """Remove and return the next search. A wide one waits while its configuration is a pending target."""
        waiting = []
        while self._heap and self._heap[0].width > FIRST_WIDTH and self._heap[0].config in pending:
            waiting.append(heapq.heappop(self._heap))
        beam = heapq.heappop(self._heap) if self._heap else None
        for one in waiting:
            heapq.heappush(self._heap, one)
        return beam

    def push(self, config: Configuration, width: int, work: float, *, is_urgent: bool = False) -> None:
        """Add a search."""
        priority = URGENT if is_urgent else self._priority(config, width)
        heapq.heappush(self._heap, Beam(priority, next(self._order), config, width, work))

    def add(self, config: Configuration) -> None:
        """Add the first search of a configuration, unless that was done before."""
        if config not in self._seen and self._is_wanted(config):
            self._seen.add(config)
            self.push(config, FIRST_WIDTH, FIRST_CHECK_WORK)

    def _is_wanted(self, config: Configuration) -> bool:
        return not self._space.has_spare_restarts(config) and self._space.raises(config) <= self._max_raises

    def minimise(self, config: Configuration, *, is_shrunk: bool = True) -> None:
        """Add the searches that show whether a new run needs all faults, sizes and steps that it has.

        A run that was shrunk may lie in a configuration too large for a beam search.
        """
        for simpler in dict.fromkeys((*self._space.simplifications(config), config)):
            if self._is_wanted(simpler) or not is_shrunk:
                self._seen.add(simpler)
                self.push(simpler, FIRST_WIDTH, FIRST_CHECK_WORK, is_urgent=True)

    def add_neighbours(self, config: Configuration, *, is_cut: bool = False) -> None:
        """Add the configurations that follow one. A fault that did not occur is tried again with larger parameters."""
        evidence = self._evidence
        if not evidence.raise_had_no_effect(config):
            for successor in self._space.successors(config, is_cut=is_cut):
                self.add(successor)
        elif evidence.unused_faults(config):
            self.add_larger_parameters(config)

    def add_larger_parameters(self, config: Configuration) -> None:
        """Add the configurations with the same faults and one parameter raised."""
        for larger in self._space.larger_parameters(config):
            self.add(larger)

    def record(self, config: Configuration, width: int, result: CheckResult, work: float) -> None:
        """Add the searches that follow a result: a wider beam, and the neighbouring configurations."""
        self._warm_parameters.add(self._space.parameters_of(config))
        if result.is_cut:
            if width < MAX_WIDTH and result.stopped_by not in (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY):
                self.push(config, width * WIDTH_FACTOR, work * WIDER_CHECK_WORK_FACTOR)
        elif config not in self.repeated and self._evidence.lacks_implicit(result):
            self.repeated.add(config)
            self.push(config, width, work)
        if width == FIRST_WIDTH:
            self.add_neighbours(config, is_cut=result.is_cut)

    def _priority(self, config: Configuration, width: int) -> float:
        """Return the logarithm of a check's cost divided by its chance of finding a bug, up to a constant."""
        evidence, space = self._evidence, self._space
        raises = space.raises(config) + 0.5 * space.lowerings(config)
        if config == space.default or evidence.would_confirm_bug(config):
            raises -= 1  # the verdict depends on it
        undecided = [
            name
            for name, violations in evidence.violations.items()
            if config not in violations and not evidence.is_implied(name, config)
        ]
        if not any(space.is_within_assumptions(name, config) for name in undecided):
            raises += OUTSIDE_ASSUMPTIONS_RAISES
        estimate = evidence.estimate_states(config)
        states = min(4.0 * COLD_CHECK_STATES if estimate is None else estimate, width * TYPICAL_DEPTH)
        is_warm = space.parameters_of(config) in self._warm_parameters
        fixed = WARM_CHECK_STATES if is_warm else COLD_CHECK_STATES
        return COST_EXPONENT * math.log(fixed + states) + RAISE_PENALTY * raises
