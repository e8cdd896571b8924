"""Looks for one duration whose change makes a violated promise hold. A remedy is named only after a check has passed.

Each counterexample tells how far a duration must move to rule it out (``timer_races.py``). The search checks that
value, moves on by a factor while the promise still fails, and bisects once it holds. A promise need not be monotonic in
a duration, so nothing is inferred about other values. A timeout is checked as a range that begins at the value.
That covers each value in it, and rejects one that only avoids a coincidence. The range that is named ends before the
first value that has a side effect.
"""

import gc
import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from functools import cache
from typing import NamedTuple, cast

from attrs import evolve

from everyway.counterexamples.causes.timer_races import Race, reversed_race, simplest_race
from everyway.counterexamples.explaining.timed_run import with_last_timeout, with_race
from everyway.counterexamples.runs.spans import Span, find_spans, with_send_times
from everyway.counterexamples.trace import Remedy, Trace
from everyway.explorer import Check, Outcome, Verdict
from everyway.explorer.control import prices
from everyway.explorer.control.interrupts import is_interrupted
from everyway.explorer.control.memory import in_use
from everyway.explorer.decide import Decision
from everyway.explorer.engine import Allowance, Explored
from everyway.explorer.growth.probe import probe_growth
from everyway.explorer.resolvers.promises import promised
from everyway.explorer.verdict import UndecidedBy
from everyway.invariants.machinery.property import Property, claim_of, every_step
from everyway.language.action import Action, Kind
from everyway.language.boundary import parts_of
from everyway.language.faults import Faults
from everyway.language.time.clocks import Clocks
from everyway.language.time.rules import DurationChange, DurationKey, Timing, changed
from everyway.language.world import World
from everyway.support.duration import Interval, format_time
from everyway.support.naming import enumerated

from .follow_up import conclude_further, decide_unaudited, skipping_unfit_checks

REMEDY_WORK, CHECK_WORK = 4.5, 3.0
"""The work of the search for one report, and the limit of each check, in units of about a second."""
QUICK_REMEDY_WORK = 3.0
"""After a quick search: the work of all checks together. Running out of it ends the search, and changes no remedy."""
SIDE_EFFECT_WORK, MIN_SIDE_EFFECT_WORK = 3.0, 0.2
"""The work that all checks for side effects share, and the limit of each after that."""
REMEDY_MEMORY = 768 << 20
"""The bytes by which the process may grow during all those checks."""
MIN_CHECK_WORK, STEP_WORK = 0.03, 0.0005
"""What a check costs besides its search, and what each step of its counterexample adds."""
MAX_STEPS = 1_000
"""A longer run gets no remedy."""
SMALL_STEPS, FACTOR, MAX_FACTOR = 3, 4, 16
"""After so many values that only rule out the last run, a value is changed by the factor, up to the maximum in all."""
LONGER_REACH, SHORTER_REACH = Fraction(2), Fraction(4, 5)
"""The range of a timeout ends at such a multiple. A period that is cut further soon meets the timeouts within it."""
MIN_PAUSE_SECONDS = Fraction(1, 1000)
"""No shorter limit on pauses is tried."""
_PAUSES: DurationKey = ("length", "pauses")
_ROUND_TIMES = (
    *(Fraction(digits, 10**decimals) for decimals in range(7, 0, -1) for digits in range(10, 100)),
    *(Fraction(count * unit) for unit, least in ((1, 10), (60, 3)) for count in range(least, 180)),
    *(Fraction(hours * 3600) for hours in range(3, 2000)),
)
"""The values that are tried, in seconds and in ascending order."""


class _Candidate(NamedTuple):
    """One duration, with ever greater changes in one direction. Its ``kind`` is as in ``Remedy``."""

    kind: str
    name: str
    now: Interval
    changes: Sequence[DurationChange]

    def describe(self, change: DurationChange) -> str:
        """Return what holds after a change, without a full stop."""
        value, takes = format_time(change.seconds), change.applied(self.now)
        interval = f"exactly {takes}" if takes.low == takes.high else str(takes).replace("..", " to ")
        match self.kind:
            case "length" if takes.low:
                return f"Holds if {self.name} last {interval}"
            case "length":
                return f"Holds if {self.name} last at most {value}"
            case "deadline":
                return f"Holds with a deadline of {value} (now {format_time(self.now.low)})"
            case "backoff":
                limit = "raised to at least" if change.is_longer else "capped at"
                longest = format_time(self.now.high or self.now.low)
                return f"Holds with {self.name} {limit} {value} (now up to {longest})"
        word = "of" if takes.high in (None, takes.low) else "from"
        return f"Holds with {self.name} {word} {interval} (now {self.now})"


class _SideEffects(NamedTuple):
    """What a change does besides making its promise hold."""

    broken_promises: tuple[str, ...] = ()
    has_new_timeout: bool = False
    """Whether a timeout fires in a run without faults, which it never did before."""


class _UndecidedError(Exception):
    """A check has ended without a verdict."""


class _OutOfWorkError(Exception):
    """All checks together have used up their work, so the last one may have been cut short."""


def with_remedies(trace: Trace, check: Check, verdict: Verdict, *, is_quick: bool = False) -> Trace:
    """Return the trace of a timed violation with the remedies that checks have confirmed, or else its last timeout.

    With ``is_quick``, the checks have ``QUICK_REMEDY_WORK`` in all.
    """
    shown = evolve(
        verdict, path=(verdict.path or ())[: len(trace.states)]
    )  # the run into a trap may be shortened
    check = evolve(check, properties=(verdict.property,), stop_when_decided=True)
    # A violation can be found without a bound on a counter, but a pass cannot.
    if not check.bound and (growth := probe_growth(check.system)) and not growth.is_message_count:
        check = check.with_added_bound(parts_of(check.system).widen(growth.bound, trace.states))
    search, remedies = (
        _RemedySearch(check, shown, QUICK_REMEDY_WORK if is_quick else math.inf),
        list[Remedy](),
    )
    for candidate in search.candidates(trace) if 0 < len(trace.steps) <= MAX_STEPS else ():
        try:
            found, remedy = search.least_change(candidate), None
            with skipping_unfit_checks():
                remedy = found and search.confirmed(candidate, found[0])
        except _OutOfWorkError:
            trace = evolve(trace, has_untried_remedies=True)
            break
        if found and remedy:
            is_cure = remedy.kind in ("timeout", "backoff") and not remedy.breaks
            remedies.insert(0 if is_cure else len(remedies), remedy)
            if is_cure:
                trace = with_race(trace, search.spans, *found, search.drift)
                break
    trace = evolve(trace, remedies=tuple(remedies[:2]))
    return trace if trace.bars else with_last_timeout(trace, search.spans)


class _RemedySearch:
    """The checks of one promise under changed durations. They share the results of the handlers, and their work."""

    def __init__(self, check: Check, verdict: Verdict, total_work: float) -> None:
        self._check = check
        self._total_work_left = total_work
        self._bounds, self.drift = check.time_bounds, check.time_bounds.timing.drift
        self._work_left, self._side_effect_work_left = REMEDY_WORK, SIDE_EFFECT_WORK
        self._memory_before = in_use()
        self.spans = _spans_of(check, verdict)
        self._failures = cache(self._find_failures)

    def candidates(self, trace: Trace) -> list[_Candidate]:
        """Return those that can rule out the run. The order is a guess, which decides only which remedy is found."""

        def rank(candidate: _Candidate) -> tuple[bool, bool, bool, int, bool, Fraction]:
            """Prefer a deadline, a cap on a backoff, and then a longer timeout that expires rarely."""
            kind, first = candidate.kind, candidate.changes[0]
            expiries = max(1, sum(bool(span.least) for span in self.spans if span.key in first.keys))
            is_cap, is_shortened = (kind == one and not first.is_longer for one in ("backoff", "timeout"))
            return kind != "deadline", not is_cap, is_shortened, expiries, not first.is_longer, -first.seconds

        pauses = list(self._pause_limits(trace))
        others = (one for one in self._all_candidates(trace) if not pauses or (one.kind, one.name) != _PAUSES)
        ordered = [*pauses, *sorted(others, key=rank)]
        return [one for one in ordered if self._next_change(one, -1, self.spans) is not None]

    def _pause_limits(self, trace: Trace) -> Iterator[_Candidate]:
        """Yield the length of pauses, if the run has one and nothing limits it. Such a pause outlasts any timeout."""
        pauses = [span for span in self.spans if span.key == _PAUSES and span.most is None]
        longest = max((trace.times[span.last] - trace.times[span.first] for span in pauses), default=0)
        times = [time for time in reversed(_ROUND_TIMES) if MIN_PAUSE_SECONDS <= time < longest]
        if changes := [DurationChange(frozenset([_PAUSES]), time, False, Fraction(1)) for time in times]:
            yield _Candidate(*_PAUSES, Interval(Fraction(0), Fraction(longest)), changes)

    def _all_candidates(self, trace: Trace) -> Iterator[_Candidate]:
        """Yield the durations of a run. Equal timers of several nodes are one duration, and so are equal backoffs."""
        groups: defaultdict[tuple[str, str, Interval], set[DurationKey]] = defaultdict(set)
        for node, handlers in self._bounds.handlers.items():
            for name in handlers:
                if rule := self._bounds.timer_rule(node, name):
                    kind, word = (
                        ("backoff", "") if name in self._bounds.varying_handlers else ("timeout", name)
                    )
                    groups[kind, word, rule.takes].add((node, name))
        is_deadline = any(span.key == ("deadline", trace.property) for span in self.spans)
        for span in self.spans:
            # A crash that ends before a deadline only spares the design its failover.
            is_outage = span.rule.kind == "length" and not (is_deadline and span.node)
            # Any length would end a fault that lasts forever, so no border exists.
            is_outage &= not (trace.is_stuck and span.last > len(trace.steps))
            if is_outage or span.key == ("deadline", trace.property):
                groups[*span.key, span.rule.takes].add(span.key)
        for (kind, word, _), keys in groups.items():
            if not (own := [span for span in self.spans if span.key in keys]):
                continue
            has_namesakes = kind == "timeout" and sum(other == word for _, other, _ in groups) > 1
            name = enumerated(sorted({f"{node}.{name}" if has_namesakes else name for node, name in keys}))
            low = min(span.rule.takes.low for span in own)
            high = max(
                span.rule.takes.high or trace.times[span.last] - trace.times[span.first] for span in own
            )
            longer = [time for time in _ROUND_TIMES if low < time <= low * MAX_FACTOR and kind != "length"]
            shorter = [
                time for time in _ROUND_TIMES if high / MAX_FACTOR <= time < high and kind != "deadline"
            ]
            for times, is_longer in ((shorter[::-1], False), (longer, True)):
                reach = Fraction(1) if kind != "timeout" else LONGER_REACH if is_longer else SHORTER_REACH
                if changes := [DurationChange(frozenset(keys), time, is_longer, reach) for time in times]:
                    yield _Candidate(
                        kind, name, own[0].rule.takes if kind == "timeout" else Interval(low, high), changes
                    )

    def least_change(self, candidate: _Candidate) -> tuple[DurationChange, Race | None] | None:
        """Return the least change that was found to help, and the race of the run that fails just below it."""
        changes, spans = candidate.changes, self.spans
        fails, holds, small_steps = -1, len(changes), SMALL_STEPS
        with suppress(_UndecidedError):
            while (least := self._next_change(candidate, fails, spans)) is not None and least < holds:
                further = (least + holds) // 2 if holds < len(changes) else _scaled(changes, least)
                position = least if small_steps > 0 else further
                small_steps -= 1
                if (run := self._counterexample(changes[position], spans)) is None:
                    holds = position
                else:
                    fails, spans = position, run
        if holds == len(changes):
            return None
        return changes[holds], simplest_race(spans, changes[holds], self.drift) if least == holds else None

    def _next_change(self, candidate: _Candidate, start: int, spans: Sequence[Span]) -> int | None:
        """Return the position of the first change after ``start`` that rules out a run; None if there is none."""

        def rules_out(change: DurationChange) -> bool:
            return reversed_race(spans, evolve(change, reach=Fraction(1)), self.drift) is not None

        if start + 1 == len(candidate.changes) or not rules_out(candidate.changes[-1]):
            return None
        return bisect_left(candidate.changes, True, start + 1, key=rules_out)

    def _counterexample(self, change: DurationChange, earlier: list[Span]) -> list[Span] | None:
        """Return the spans of a counterexample after a change, or None if the promise seems to hold.

        A violation beyond the bound has no run, so the ``earlier`` spans stand for it.
        """
        if self._work_left <= 0 or is_interrupted():
            raise _UndecidedError
        decision = None
        with skipping_unfit_checks():  # the model need not work with other durations
            check = evolve(self._check, timing=changed(self._bounds.timing, change))
            decision = decide_unaudited(*self._limited(check, self._work_left))
        if decision is None:
            raise _UndecidedError
        [verdict] = decision.verdicts
        steps = len(verdict.path or ())
        self._work_left -= self._spend(decision, MIN_CHECK_WORK + STEP_WORK * steps)
        if verdict.undecided_by is UndecidedBy.RUN_BEYOND_BOUND:
            return earlier
        if verdict.outcome is Outcome.UNKNOWN or verdict.is_partial:
            raise _UndecidedError
        return _spans_of(check, verdict) if verdict.outcome is Outcome.VIOLATED else None

    def _limited(self, check: Check, work: float) -> tuple[Check, Allowance]:
        """Return a check within the memory of this search, and its allowance."""
        if in_use() > self._memory_before + REMEDY_MEMORY // 8:
            gc.collect()  # the zones of the earlier checks are held by reference cycles
        memory = min(self._check.limits.max_memory or math.inf, self._memory_before + REMEDY_MEMORY)
        limited = evolve(check, limits=evolve(check.limits, max_memory=int(memory)))
        return limited, Allowance(min(work, CHECK_WORK, self._total_work_left), is_one_of_many=True)

    def _spend(self, decision: Decision[Explored], fixed_work: float = 0.0) -> float:
        """Return the work of a check, and count it against the total. Raises ``_OutOfWorkError`` if that is used up."""
        work = fixed_work + prices.ZONE_TRANSITION * decision.operations
        self._total_work_left -= work + prices.AUDIT_STEP * decision.audit.steps
        if self._total_work_left < MIN_CHECK_WORK:
            raise _OutOfWorkError
        return work

    def confirmed(self, candidate: _Candidate, change: DurationChange) -> Remedy | None:
        """Return a remedy, if a check with all safeguards passes. It names the other promises that it breaks.

        A change that makes a timeout fire without faults, where it never did, is no remedy.
        """
        check = evolve(self._check, timing=changed(self._bounds.timing, change))
        if check.system.copy_bound > 1:  # the change may only raise the number of copies that the bug needs
            check = evolve(check, system=check.system.replace(copies=None))
        decision, conclusion = conclude_further(*self._limited(check, CHECK_WORK))
        self._work_left -= self._spend(decision)
        if conclusion.verdicts[0].outcome is not Outcome.HOLDS:
            return None
        change = self._shortened(change)
        breaks, has_new_timeout = self._side_effects(change)
        if has_new_timeout or is_interrupted():
            return None
        text = candidate.describe(change)
        if check.bound and decision.search.statistics.pruned:
            text += f" while {check.bound}"
        if breaks:
            text += f", but that breaks {enumerated(list(map(repr, breaks)))}"
        return Remedy(f"{text}.", candidate.kind, change, breaks, change.applied(candidate.now))

    def _shortened(self, change: DurationChange) -> DurationChange:
        """Return a change with the longest range that has no side effect besides those of its first value."""
        low, high = sorted((Fraction(1), change.reach))
        reaches = (time / change.seconds for time in _ROUND_TIMES)
        shorter = sorted(
            (one for one in reaches if low < one < high),
            reverse=not change.is_longer,
        )
        changes = [evolve(change, reach=reach) for reach in (Fraction(1), *shorter, change.reach)]
        if self._side_effects(change) == _SideEffects():
            return change
        least = self._side_effects(changes[0])
        if least == self._side_effects(change):
            return change
        return changes[bisect_left(changes, True, 1, key=lambda one: self._side_effects(one) != least) - 1]

    def _side_effects(self, change: DurationChange) -> _SideEffects:
        """Return what fails after a change, and is not known to fail before it."""
        before, after = self._bounds.timing, changed(self._bounds.timing, change)

        def new_failures(*, of_timeouts: bool) -> tuple[str, ...]:
            failures = self._failures(after, of_timeouts)
            return tuple(name for name in failures if name not in self._failures(before, of_timeouts))

        return _SideEffects(new_failures(of_timeouts=False), bool(new_failures(of_timeouts=True)))

    def _find_failures(self, timing: Timing, of_timeouts: bool) -> list[str]:
        """Return the other promises that fail under some time bounds, or else the timeouts that fire without faults."""
        system, [own] = self._check.system, self._check.properties
        promises = [prop for prop in promised(system) if prop.name != own.name]
        if of_timeouts:
            system = system.replace(faults=Faults(), time_bounds=None)
            promises = [
                _never_fires(node, name) for node, names in self._bounds.handlers.items() for name in names
            ]
        if not promises:
            return []
        check = Check.of(system, promises, timing=timing, deadlock=False, stop_when_decided=True)
        decision = decide_unaudited(
            *self._limited(check, max(self._side_effect_work_left, MIN_SIDE_EFFECT_WORK))
        )
        self._side_effect_work_left -= self._spend(decision)
        return [
            claim_of(one.property)
            for one in decision.verdicts
            if one.outcome is Outcome.VIOLATED or one.undecided_by is UndecidedBy.RUN_BEYOND_BOUND
        ]


def _never_fires(node: str, handler: str) -> Property:
    def is_other_step(_: World, action: Action, __: World) -> bool:
        return (action.kind, action.node, action.handler) != (Kind.TIMEOUT, node, handler)

    return every_step(is_other_step, name=f"{handler} of {node} never fires")


def _scaled(changes: Sequence[DurationChange], position: int) -> int:
    """Return the position of a change by a further ``FACTOR``, or else the last."""
    start = changes[position].seconds
    found = bisect_left(
        changes, Fraction(FACTOR), position, key=lambda one: max(one.seconds / start, start / one.seconds)
    )
    return min(found, len(changes) - 1)


def _spans_of(check: Check, verdict: Verdict) -> list[Span]:
    clocks = Clocks(check.system, check.time_bounds.timing)
    run = [(visit.action, cast(World, visit.state)) for visit in verdict.path or ()]
    return list(with_send_times(find_spans(clocks, run), run, verdict.times or ()))
