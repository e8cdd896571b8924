"""``Case``: one run of a result. It is replayed, remedied and explained at most once, whichever output asks."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from functools import cached_property, partial
from typing import TYPE_CHECKING

from attrs import evolve

from everyway.explorer import Check, Limits, Outcome, Statistics, Verdict
from everyway.explorer.control.check_limits import CheckLimits, limiting_cpu
from everyway.explorer.control.deadline import ending_early_at, try_until
from everyway.explorer.control.stop_reason import StopReason
from everyway.language import System

from .record import CheckRecord
lazy from .follow_up import MAX_STAGE_CPU_SECONDS, further_limits

if TYPE_CHECKING:
    from everyway.counterexamples.explaining.explanation import Explanation
    from everyway.counterexamples.trace import Trace
    from everyway.explorer.automatic.frontier.frontier import Break

MustAbort = Callable[[], bool] | None
EXPLANATION_STAGES = 3
"""Continuing the search past a violation, computing distances, and running further checks."""


class Case:
    """A counterexample, a witness, the closest run to a missed goal, or a run that is no proof.

    Args:
        record: the check that has found it.
        verdict: the verdict that it belongs to, for which ``has_case`` is true.
        found: the break, if it comes from an automatic search.
    """

    def __init__(self, record: CheckRecord, verdict: Verdict, found: Break | None = None) -> None:
        self.record = record
        self.verdict = verdict
        self.found = found
        self._trace: Trace | None = None
        self._is_aborted = False

    @property
    def trace(self) -> Trace:
        """The run, replayed under the Python semantics. It has the remedies once ``remedied`` has looked for them."""
        if self._trace is None:
            self._trace = self._replay()
        return self._trace

    def run(self, must_abort: MustAbort = None) -> Trace | None:
        """Return ``trace``; None if its first replay was aborted, or lacked memory."""
        if self._trace is None and not self._is_aborted:
            self._is_aborted = try_until(math.inf, lambda: self.trace, must_abort) is None
        return self._trace

    def counterexample(self, must_abort: MustAbort = None) -> Trace | None:
        """Like ``run``, but None for a goal that is never reached."""
        return None if self.verdict.path is None else self.run(must_abort)

    def confirm(self, must_abort: MustAbort) -> bool:
        """Replay a counterexample without the work that a picture needs; return False if that was aborted."""
        from .traces import confirm_run

        def replay() -> bool:
            with ending_early_at(CheckLimits(self.record.check.limits.max_memory)):
                confirm_run(self.record.check, self.verdict)
            return True

        if self.verdict.path is None:
            return True
        needs_trace = self.verdict.stall is not None or self.record.check.time_mode.is_timed
        if needs_trace or self._trace is not None or self._is_aborted:
            return self.run(must_abort) is not None
        self._is_aborted = not try_until(math.inf, replay, must_abort)
        return not self._is_aborted

    def remedied(self, must_abort: MustAbort = None, *, is_quick: bool = False) -> Trace | None:
        """Like ``run``. After a timed bug, further checks of a few seconds look for a duration that helps.

        With ``is_quick`` they get less work. Later calls return the result of the first.
        """
        trace, check, verdict = self.run(must_abort), self.record.check, self.verdict
        is_bug = verdict.outcome is Outcome.VIOLATED and verdict.path is not None and not self.is_known_limit
        if trace is not None and is_bug and check.timing is not None and trace.remedies is None:
            from .remedies import with_remedies

            search = partial(with_remedies, trace, check, verdict, is_quick=is_quick)
            deadline = time.monotonic() + self.record.patience
            remedied = try_until(deadline, search, must_abort, cpu_seconds=MAX_STAGE_CPU_SECONDS)
            self._trace = remedied or evolve(trace, remedies=())
        return self._trace

    @property
    def is_known_limit(self) -> bool:
        """Whether it needs faults that the model assumes away."""
        return self.found is not None and not self.found.is_mistake

    @cached_property
    def variant_note(self) -> Explanation:
        """The part of the explanation that needs no search: what a variant changes."""
        from everyway.counterexamples.explaining.explanation import explain_variant

        return explain_variant(self.record.system)

    @cached_property
    def explanation(self) -> Explanation:
        """Which faults a violation needs, and which other steps would have avoided it. This runs further checks."""
        from .explanation import explain

        record = self.record
        if self.verdict.path is None:  # no run reaches the goal, so no step or fault is to blame
            return self.variant_note
        seconds = record.patience
        if record.check.limits.max_seconds is not None or record.stopped_by == StopReason.INTERRUPT:
            runs = {one.path for one in record.verdicts if one.outcome is Outcome.VIOLATED}
            seconds /= max(len(runs), 1)  # the counterexamples share what is left
        limits = further_limits(record.check, record.statistics.states, seconds)
        trace = self.trace
        with (
            CheckLimits(limits.max_memory).applied(),
            limiting_cpu(EXPLANATION_STAGES * MAX_STAGE_CPU_SECONDS),
        ):
            return explain(record.check, self.verdict, trace, record.dangers, limits)

    def _replay(self) -> Trace:
        from .traces import trace_for

        check, verdict = self._replayed_verdict()
        deadline = math.inf if check.limits.max_seconds is None else time.monotonic() + self.record.patience
        with ending_early_at(CheckLimits(check.limits.max_memory, deadline)):
            # The table of an automatic search has the remark.
            trace = trace_for(check, verdict, remark=verdict.why if self.found is None else "")
        is_unconfirmed = self.verdict.outcome is Outcome.UNKNOWN
        return evolve(trace, is_unconfirmed=is_unconfirmed, is_warning=self.is_known_limit)

    def _replayed_verdict(self) -> tuple[Check, Verdict]:
        check, seen = self.record.check, self.verdict.unconfirmed
        if seen is None or self.verdict.has_run:
            return check, self.verdict
        # The trial of a bound may have found its stall with more copies than this check allows.
        has_more_copies = isinstance(check.system, System) and seen.copies > check.system.copy_bound
        if seen.verdict.stall is None or has_more_copies:
            check = evolve(check, system=check.system.replace(copies=seen.copies))
        return check, seen.verdict


def has_case(verdict: Verdict) -> bool:
    """Return whether a verdict has a run of any kind."""
    return verdict.has_run or has_unconfirmed_run(verdict)


def has_unconfirmed_run(verdict: Verdict) -> bool:
    """Return whether a run that has stalled, or may need a withheld copy, speaks against an undecided promise."""
    seen = verdict.unconfirmed
    return seen is not None and seen.verdict.path is not None and seen.verdict.outcome is Outcome.VIOLATED


def case_in(record: CheckRecord, verdict: Verdict) -> Case:
    """Return the case of a verdict of a single check."""
    if id(verdict) not in record.cases:  # the case keeps the verdict alive
        record.cases[id(verdict)] = Case(record, verdict)
    case: Case = record.cases[id(verdict)]
    return case


def case_of(found: Break) -> Case:
    """Return the case of a break. Its record is the single check that reproduces it, and has searched nothing yet."""
    if not found.case:
        limits = Limits(max_memory=found.check.limits.max_memory)
        check = evolve(
            found.check,
            properties=[found.verdict.property],
            limits=limits,
            search="bfs",
            engine="auto",
            reduce=False,
        )
        record = CheckRecord(check, (found.verdict,), Statistics(), False, stopped_by=StopReason.DECIDED)
        record.cases[id(found.verdict)] = Case(record, found.verdict, found)
        found.case.append(record.cases[id(found.verdict)])
    case: Case = found.case[0]
    return case
