"""Pauses a long search for smaller checks: with fewer faults, and within a bound if a counter keeps growing.

They can only add failures. ``frontier/smaller_checks.py`` chooses those with fewer faults, and ``growth_trial.py``
tries the bound.
"""

import math
import time
from collections.abc import Callable, Collection, Mapping
from functools import cached_property

from everyway.explorer.check import Check
from everyway.explorer.conclusion.fewer_faults import REPAIRS
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.growth.probe import GrowthWatch
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.property import Property, PropertyKind, claim_of
from everyway.language import System
from everyway.support.errors import ModelError
lazy from everyway.explorer.automatic.frontier.smaller_checks import SmallerChecks

from .growth_trial import GrowthNote, TrialOfGrowth

WORK_SHARE = 0.2
"""A check with fewer faults starts only if its limit, with the work of the earlier ones, fits into this share of the
main search's work. Most of them end far below their limit."""
WORK_WITHOUT_END = 6.0
"""Their total work, in units of about a second, if the main search seems endless or has reached its limit on states."""
FIRST_WORK = 0.5
"""The automatic search starts once its share is this much, so that a short check does not even import it."""
MAX_FORECAST_FACTOR = 4
"""The queued states of the main search count as its work too, up to this multiple of the work so far."""
REDUCED_WEIGHT = 0.25
"""Only this part of a reduced search's work counts. It often has fewer states than a plain search without faults."""
MAX_WORK_WITH_OPEN_STALL = 30.0
"""The limit of the main search if a stall was neither confirmed nor seen to end."""
MIN_STATES = 1_000
"""A lower limit on states asks for a short check, so fewer faults are not tried after it."""


class SideChecks:
    """Decides when the smaller checks of one search run, and when they end it.

    The methods that run checks raise ``KeyboardInterrupt`` after Ctrl-C.

    Args:
        check: the user's check.
        began: when its time limit began, by ``time.monotonic()``.
        on_growth: is told if a part of the state keeps growing, and the search goes on.
        needs_one_failure: whether one failure answers the caller, as it does in ``assert_holds``.
        tries_bound: whether to try a bound.
        tries_faults: whether to try fewer faults.
        accepts_stall: whether the caller expects a stall, so that a lasting one always ends the search.
    """

    def __init__(
        self,
        check: Check,
        began: float,
        on_growth: Callable[[GrowthNote], None] | None,
        *,
        needs_one_failure: bool,
        tries_bound: bool = True,
        tries_faults: bool = True,
        accepts_stall: bool = False,
    ) -> None:
        self._check = check
        self._began = began
        self._on_growth = on_growth
        self._needs_one_failure = needs_one_failure
        self._tries_bound = tries_bound
        self._accepts_stall = accepts_stall
        self.trial = TrialOfGrowth(check, began, accepts_stall=accepts_stall)
        self._tries_faults = tries_faults and _has_fewer_faults(check)
        self._smaller: SmallerChecks | None = None
        self.watch = GrowthWatch()

    @property
    def violations(self) -> Mapping[str, Verdict]:
        """By claim, the violations that were found under fewer faults."""
        return {} if self._smaller is None else self._smaller.violations

    @property
    def error(self) -> ModelError | None:
        """The error of a handler that was found under fewer faults. Any violation takes precedence."""
        return None if self._smaller is None else self._smaller.error

    def close(self) -> None:
        """Free the tables of the smaller checks."""
        if self._smaller is not None:
            self._smaller.close()

    # Running the checks. ``violated`` has the claims that the main search has found violated.

    def keep_pace(self, work: float, violated: Collection[str] = ()) -> None:
        """Try fewer faults, as far as the share of some work of the main search allows."""
        self._try_fewer_faults(WORK_SHARE * work, violated)

    def watch_growth(self, work: float, *, has_violation: bool) -> None:
        """Probe for growth if that is due after some work. If a part grows, try fewer faults and then a bound."""
        if not self.watch.is_due(work) or (self._needs_one_failure and self._is_answered(self.violations)):
            return
        growth = self.watch.probe(self._check.system)
        if growth is None or has_violation:  # the search then ends soon
            return
        self._try_fewer_faults(WORK_WITHOUT_END)
        if self._tries_bound and not self._is_answered(self.violations):
            self.trial.run(growth, self._on_growth, self._goes_on)
        elif self._on_growth is not None and self._goes_on():
            self._on_growth(GrowthNote(growth, self._check.system))

    def run_after_limit(self, states: int, violated: Collection[str]) -> None:
        """Run the remaining checks after the main search has reached its limit on states."""
        if states >= MIN_STATES:
            self._try_fewer_faults(WORK_WITHOUT_END, violated)
        is_open = not violated and not self._is_answered(self.violations)
        if is_open and self._tries_bound and self.watch.growth is not None:
            self.trial.run(self.watch.growth, None, self._goes_on)

    def _try_fewer_faults(self, total_work: float, violated: Collection[str] = ()) -> None:
        def is_open() -> bool:
            return not (self.trial.has_failed or self._is_answered({*violated, *self.violations}))

        if not (self._tries_faults and total_work >= FIRST_WORK and is_open()):
            return
        if self._smaller is None:
            seconds = self._check.limits.max_seconds
            left = math.inf if seconds is None else max(0.0, self._began + seconds - time.monotonic())
            self._smaller = SmallerChecks(self._check, left)
        if self.watch.growth is not None:
            self._smaller.add_growth(self.watch.growth)
        while is_open() and self._smaller.run_next(total_work):
            pass

    # Ending the search.

    @cached_property
    def wants_whole_space(self) -> bool:
        """Whether a raised limit on states asks to search on, even if every promise is violated."""
        check = self._check
        has_goal = any(prop.kind is PropertyKind.POSSIBLE for prop in check.properties)
        ends_at_violations = self._needs_one_failure or (check.stop_when_decided and not has_goal)
        return check.limits.allows_more_states and not ends_at_violations

    def is_one_violation_enough(self) -> bool:
        """Return whether the search seems endless, and need not wait for the violations of further promises."""
        searches_on = self._check.limits.allows_more_states and not self._needs_one_failure
        return self.watch.growth is not None and not searches_on

    def ends_search(self, violated: Collection[str] = (), *, is_large: bool) -> bool:
        """Return whether the failures so far end the main search.

        A violation does so only where one of the search's own would, so a search that is not ``is_large`` keeps its
        counts and its shortest runs. A guess never ends a search whose limit on states the user has raised,
        unless it is a stall that the caller expects.
        """
        trial = self.trial
        if self._accepts_stall and trial.has_lasting_stall:
            return True
        has_guess = trial.has_failed and trial.is_guess
        if has_guess and not self._check.limits.allows_more_states and (is_large or trial.has_lasting_stall):
            return True
        if not is_large or self.wants_whole_space:
            return False
        if trial.has_failed and not trial.is_guess:
            return self.is_one_violation_enough() or self._is_answered(
                {*self.violations, *trial.failed_claims}
            )
        if not self.violations:
            return self.error is not None and (self._needs_one_failure or self.is_one_violation_enough())
        is_answered = self._is_answered({*violated, *self.violations})
        if self._needs_one_failure:
            return is_answered
        # The main search decides progress only on its complete graph, which is still built if the model is finite.
        return self.is_one_violation_enough() or (
            is_answered and all(one.property.kind in SAFETY for one in self.violations.values())
        )

    def gives_up(self, work: float) -> bool:
        """Return whether the main search ends undecided after some work, because a stall is likely to be endless."""
        is_limited = self.trial.possible_end is not None and not self._check.limits.allows_more_states
        return is_limited and work >= MAX_WORK_WITH_OPEN_STALL

    def _goes_on(self) -> bool:
        return not self.ends_search(is_large=True)

    def _is_answered(self, violated: Collection[str]) -> bool:
        """Return whether the caller needs no further violation."""
        if self._needs_one_failure:
            return bool(violated) or self.error is not None
        return bool(violated) and not _open_promises(self._check, violated)

    def as_run_of(self, check: Check, verdict: Verdict) -> Verdict | None:
        """Replay a violation once more if the reported check has another bound, or more copies."""
        if check.system is self._check.system:
            return verdict
        assert self._smaller is not None
        return self._smaller.as_run_of(check.with_implicit_promises(), verdict)


def expected_work(statistics: Statistics) -> float:
    """Return the work that a running search will have done once it has expanded the states in its queue."""
    if statistics.engine:  # its queue says little about the remaining work
        return REDUCED_WEIGHT * statistics.work
    expanded = max(1, statistics.states - statistics.queued)
    return statistics.work * min(MAX_FORECAST_FACTOR, statistics.states / expanded)


def _has_fewer_faults(check: Check) -> bool:
    """Return whether a check allows a fault that a smaller one can omit. A replay would ignore time bounds."""
    if not isinstance(check.system, System) or check.time_mode.is_timed:
        return False
    return any(budget for kind, budget in check.system.faults if kind not in REPAIRS)


def _open_promises(check: Check, violated: Collection[str]) -> list[Property]:
    """Return the properties that are no goals, and whose claims are not known to be violated."""
    return [
        prop
        for prop in check.properties
        if prop.kind is not PropertyKind.POSSIBLE and claim_of(prop) not in violated
    ]
