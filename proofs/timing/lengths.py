"""Finds the longest fault that a promise survives, by bisection with ordinary timed checks.

A longer maximum only adds runs, and time bounds are closed. So the promise is violated exactly from some length on.
That border is a multiple of a known step. A run is feasible unless a cycle of its bounds has a negative sum. A simple
cycle has the maximal length once for each of k faults, and otherwise whole ticks, so the border is a multiple of
tick / k. A pass and a violation that are one step apart therefore decide all lengths.
"""

import math
from bisect import bisect_left
from collections.abc import Callable
from fractions import Fraction
from typing import cast

from attrs import define, evolve

from everyway.counterexamples.causes.timer_races import reversed_race
from everyway.counterexamples.runs.spans import find_spans
from everyway.explorer import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.system import System
from everyway.language.time.clocks import Clocks
from everyway.language.time.rules import DurationChange
from everyway.language.time.timing import Bounds, Rule, Timing, with_timing
from everyway.language.world import World
from everyway.support.duration import Interval

from .parameters import Parameters
from .ranges import RangeChecks

HINTS_IN_A_ROW = 3
"""After so many lengths that runs have suggested, one halves the interval. Runs alone may creep by one period."""


def can_bisect(system: System, prop: Property, parameters: Parameters) -> bool:
    """Return whether the only unknown is the length of a fault whose budget has a limit."""
    if not (parameters.is_line and parameters.lengths) or prop.kind is PropertyKind.POSSIBLE:
        return False
    return not getattr(system.faults, parameters.lengths[0]).is_unlimited


@define
class Bisection:
    """The lengths that are decided so far, counted in steps."""

    _ranges: RangeChecks
    kept: float = -1
    """The greatest length with a pass. It is infinite if the promise survives any."""
    broken: float = math.inf
    """The least length with a violation."""
    checks: int = 0
    stopped: str = ""
    """Why a length between the two is undecided."""
    is_doubted: bool = False
    """Whether the reason is that the boundary is too narrow."""

    @property
    def _fault(self) -> str:
        return self._ranges.parameters.lengths[0]

    @property
    def step(self) -> Fraction:
        """The step in seconds."""
        system = self._ranges.system
        most: int = getattr(system.faults, self._fault).count
        return Bounds(system, self._ranges.parameters.given).tick / math.lcm(*range(1, most + 1))

    def timing_at(self, steps: float) -> Timing:
        """Return the time bounds in which the faults last at most so many steps."""
        given = self._ranges.parameters.given
        if steps == math.inf:
            return given
        length = Rule("length", self._fault, Interval(high=int(steps) * self.step))
        return evolve(given, lasting=(*given.lasting, length))

    def run(self, reason_to_stop: Callable[[int], str]) -> None:
        """Check lengths until the border is known. ``reason_to_stop`` is given the number of checks so far."""
        length, hint = math.inf, 0
        while self.kept + 1 < self.broken:
            if why := reason_to_stop(self.checks):
                self.stopped = why
                return
            verdict = self._ranges.verdict_under(self.timing_at(length))
            self.checks += 1
            if verdict.outcome is Outcome.HOLDS:
                self.kept = length
            elif verdict.outcome is Outcome.VIOLATED:
                self.broken, hint = length, self._least_length_of(verdict, length)
                if self._ranges.copies > self._ranges.system.copy_bound:  # no pass so far has had that many
                    self._ranges.system, self.kept = (
                        self._ranges.system.replace(copies=self._ranges.copies),
                        -1,
                    )
            elif length < math.inf:  # shorter faults may have smaller searches
                self.stopped, self.is_doubted = verdict.why, verdict.rests_on_boundary
                return
            length = self._next_length(hint)

    def _next_length(self, hint: int) -> float:
        """Return the length to check next: beside the ``hint``, or else halfway through the undecided ones."""
        for length in (hint - 1, hint) if self.checks % (HINTS_IN_A_ROW + 1) else ():
            if self.kept < length < self.broken:
                return length
        if self.broken == math.inf:
            return max(2 * self.kept + 2, hint)
        return (self.kept + self.broken) // 2

    def _least_length_of(self, verdict: Verdict, length: float) -> int:
        """Return an estimate of the least length that a violating run needs."""
        assert verdict.path is not None
        assert verdict.times is not None
        timing, step = self.timing_at(length), self.step
        clocks = Clocks(with_timing(self._ranges.with_repairs, timing), timing)
        spans = find_spans(clocks, [(visit.action, cast(World, visit.state)) for visit in verdict.path])

        def is_feasible(steps: int) -> bool:
            keys = frozenset({("length", self._fault)})
            change = DurationChange(keys, steps * step, is_longer=False, reach=Fraction(1))
            return reversed_race(spans, change, timing.drift) is None

        return bisect_left(range(math.ceil(verdict.times[-1] / step)), True, key=is_feasible)
