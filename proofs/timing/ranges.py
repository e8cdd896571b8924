"""Ordinary timed checks that cover a whole range of an unknown time. They also try wider bounds and more copies."""

from collections.abc import Callable
from fractions import Fraction

from attrs import define, evolve, field

from everyway.explorer import Limits, Outcome, Verdict
from everyway.explorer.check import Check
from everyway.explorer.conclusion.more_copies import Searches
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Allowance
from everyway.explorer.portfolio import PORTFOLIO
from everyway.invariants.machinery.property import Property
from everyway.language.finding import Finding, reason_for_missing_runs
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.system import System
from everyway.language.time.skew import SKEW_NOT_CHECKED
from everyway.language.time.timing import Bounds, Rule, Timing, with_timing
from everyway.support.duration import Interval

from .line import ENDLESS, Piece
from .parameters import Parameters

MAX_WORK = 5
FIRST_WORK = 0.3
"""A search that needs more work than this counts as long."""
_SIZE_LIMITS = (StopReason.MAX_WORK, StopReason.MAX_STATES)
OPEN_END = Fraction(1, 1000)
"""Time bounds are closed. So a range stops this fraction of the unit before an end that it does not include."""


@define
class RangeChecks:
    """The checks of one promise. A timer with a range may take any time in it, so a pass covers each constant one."""

    system: System
    prop: Property
    parameters: Parameters
    limits: Limits
    findings: set[Finding] = field(factory=set)
    """The assumptions of the passes."""
    zones: int = 0
    copies: int = 1
    """The largest bound on the copies of a message that a check has needed for a violation."""
    on_long_search: Callable[[], None] | None = None
    """Called once, when a search has not finished with ``FIRST_WORK``."""

    @property
    def with_repairs(self) -> System:
        """The system, in which each fault whose length is unknown ends in any case."""
        return with_timing(self.system, self.parameters.timing([Fraction(1)] * len(self.parameters.names)))

    def verdict_under(self, timing: Timing) -> Verdict:
        """Return the verdict of a single check. A pass that lacks some runs is undecided."""
        check = Check(
            self.with_repairs, (self.prop,), timing=timing, limits=self.limits, stop_when_decided=True
        )
        searches, verdict = self._search(check, MAX_WORK if self.on_long_search is None else FIRST_WORK)
        if self.on_long_search is not None and verdict.outcome is Outcome.UNKNOWN:
            if searches.decision.search.stopped_by in _SIZE_LIMITS:
                self.on_long_search()
                self.on_long_search = None
            searches, verdict = self._search(check, MAX_WORK)
        decision = searches.decision
        if verdict.outcome is Outcome.VIOLATED:
            self.copies = max(self.copies, searches.check.system.copy_bound)
        if verdict.outcome is not Outcome.HOLDS:
            return verdict
        # The range of an unknown deadline stands for its constant values, which have no skew.
        rules = {
            one
            for one in decision.applied_rules
            if not (self.parameters.waits and one.code == SKEW_NOT_CHECKED)
        }
        if why := reason_for_missing_runs(rules):
            return Verdict(self.prop, Outcome.UNKNOWN, why=why)
        self.findings |= rules
        return verdict

    def _search(self, check: Check, max_work: float) -> tuple[Searches, Verdict]:
        searches = Searches(check, PORTFOLIO, Allowance(max_work), may_repeat=True)
        searches.try_more_copies(None)
        self.zones += searches.decision.search.statistics.states
        return searches, searches.doubts.get(self.prop.name, searches.decision.verdicts[0])

    def doubt_under(self, timing: Timing) -> str:
        """Return why a check does not pass; empty if it does."""
        verdict = self.verdict_under(timing)
        return "" if verdict.outcome is Outcome.HOLDS else verdict.why or "a single check finds a violation"

    def timing_of(self, piece: Piece) -> Timing:
        """Return the timing in which the only unknown may be anywhere in an interval."""
        (low, high), parameters = piece, self.parameters
        assert parameters.unit is not None
        least = parameters.unit * (Fraction(low.value) + (OPEN_END if low.is_above else 0))
        most = None
        if high != ENDLESS:
            most = parameters.unit * (Fraction(high.value) - (0 if high.is_above else OPEN_END))
        given = parameters.given
        if parameters.lengths:
            return evolve(
                given, lasting=(*given.lasting, Rule("length", parameters.lengths[0], Interval(high=most)))
            )
        return evolve(
            given, timeouts=(Rule("timeout", parameters.waits[0], Interval(least, most)), *given.timeouts)
        )

    def declared_value(self) -> Fraction | None:
        """Return the time that a model with durations states for the only unknown, in units; None if there is none."""
        system, parameters = self.system, self.parameters
        if not parameters.is_line or system.time_mode is not TimeMode.DURATIONS:
            return None
        assert parameters.unit is not None
        rules = [(system.declared_timing or Timing()).length_of(fault) for fault in parameters.lengths]
        solved, given = Bounds(system, parameters.timing([Fraction(1)] * 2)), Bounds(system, parameters.given)
        for node, handlers in given.handlers.items():
            own = [name for name in handlers if solved.timer_rule(node, name) != given.timer_rule(node, name)]
            rules += [given.timer_rule(node, name) for name in own]
        declared = max((rule.takes.low or rule.takes.high or 0 for rule in rules if rule), default=0)
        return declared / parameters.unit or None
