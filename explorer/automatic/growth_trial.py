"""Tries a bound (``conclusion/bound_trial.py``) beside a search whose state keeps growing, and keeps the result."""

import time
from collections.abc import Callable

from attrs import evolve, frozen

from everyway.explorer.check import Check
from everyway.explorer.conclusion.bound_trial import (
    BoundTrial,
    TrialResult,
    assumes_endless_traffic,
    needs_endless_traffic,
    try_bound,
)
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.growth.largest_number import NamedNumber
from everyway.explorer.growth.parts import Growth
from everyway.explorer.growth.probe import describe_growth
from everyway.explorer.resolvers.implicit import reported
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict
from everyway.invariants.machinery.property import claim_of
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

MIN_NAMED_NUMBER = 1_000
"""A run that is given up before a smaller number was too slow for other reasons, so that number is not named."""
_RESULT_TEXTS = {
    TrialResult.VIOLATION: "The violation above lies within a small bound",
    TrialResult.LASTING_TRAFFIC: "The run above is a violation if the counter has no end",
    TrialResult.TRAFFIC: "The run above is a violation only if the counter has no end",
    TrialResult.LASTING_STALL: "The run above stalls within a small bound",
    TrialResult.STALL: "The run above stalls within a small bound, but may progress later",
    TrialResult.UNDECIDED: "A short check within a bound found no bug, and was undecided",
    TrialResult.NO_FAILURE: "No bug lies within a small bound",
}


@frozen
class GrowthTrial:
    """The result of trying the bound that a growth suggests."""

    growth: Growth
    found: BoundTrial
    began: float
    """When the time limit of the user's check began, by ``time.monotonic()``."""


@frozen
class GrowthNote:
    """What the user is told at once about a search that goes on although a part of its state keeps growing."""

    growth: Growth
    system: TransitionSystem
    trial: GrowthTrial | None = None
    """None if no bound was tried."""
    pending_stall: Verdict | None = None
    """Set in an earlier note, while the trial still follows this stall."""

    def describe(self, *, in_python: bool = False) -> str:
        """Return the text that follows the run, with the option or the keyword that ends the search."""
        if (stall := self.pending_stall) is not None:
            return f"{claim_of(stall.property)}: {stall.why}"
        tried = ""
        if self.trial is not None:
            tried = _RESULT_TEXTS[self.trial.found.result]
            if (possible_end := self.trial.found.possible_end) is not None:
                tried += describe_possible_end(possible_end)
        return describe_growth(self.growth, self.system, in_python=in_python, tried=tried)


def describe_possible_end(number: NamedNumber) -> str:
    """Return the clause on a number that a run was too slow to outlast; empty if that number is small."""
    return (
        f"; the counter may end near {number}, so check a smaller number"
        if number.value >= MIN_NAMED_NUMBER
        else ""
    )


def _with_assumption(error: ModelError, growth: Growth) -> ModelError:
    """Return an error whose run needs a timeout beside endless traffic, with the way to search on."""
    remark = (
        f"This assumes that {growth.name} grows forever. If it has an end, give a high limit to search on: "
        '--max-states 100M, or max_states="100M".'
    )
    extended = type(error).with_remark(error, remark)
    extended.__cause__ = error.__cause__
    return extended


class TrialOfGrowth:
    """Tries the advised bound beside one search, and keeps the failure that it finds.

    Args:
        check: the check without that bound.
        began: when its time limit began, by ``time.monotonic()``.
        accepts_stall: as for ``try_bound``.
    """

    def __init__(self, check: Check, began: float, *, accepts_stall: bool = False) -> None:
        self._check = check
        self._began = began
        self._accepts_stall = accepts_stall
        self._doubts: dict[str, Verdict] = {}
        """By the name of their property, the undecided verdicts whose run is a failure if the counter has no end."""
        self._tried: Growth | None = None
        self._failure: GrowthTrial | ModelError | None = None
        self.has_lasting_stall = False
        self.is_guess = False
        """Whether the failure is real only if the counter has no end."""
        self.possible_end: NamedNumber | None = None
        """As in ``BoundTrial``."""

    @property
    def has_failed(self) -> bool:
        """Whether a violation, a lasting stall or an error of the model was found."""
        return self._failure is not None

    @property
    def failed_claims(self) -> set[str]:
        """The promises that are violated, or have stalled, within the bound of the failure."""
        failure = self._failure
        verdicts = reported(failure.found.conclusion.verdicts) if isinstance(failure, GrowthTrial) else ()
        return {
            claim_of(one.property) for one in verdicts if one.outcome is Outcome.VIOLATED or one.has_stalled
        }

    def failure(self) -> GrowthTrial | None:
        """Return the trial that has failed, if there is one. Raises the model's error if that is the failure."""
        if isinstance(self._failure, ModelError):
            raise self._failure
        return self._failure

    def with_stall(self, verdict: Verdict) -> Verdict:
        """Add the trial's unconfirmed run to a verdict that a limit has left undecided. That limit stays its reason."""
        doubt = self._doubts.get(verdict.property.name)
        if doubt is None or verdict.outcome is not Outcome.UNKNOWN or verdict.unconfirmed is not None:
            return verdict
        why = f"{doubt.why}, but it may progress later" if doubt.has_stalled else doubt.why
        if self.possible_end is not None:
            why += describe_possible_end(self.possible_end)
        return evolve(
            verdict, why=why, unconfirmed=doubt.unconfirmed, waits=doubt.waits, undecided_by=UndecidedBy.LIMIT
        )

    def run(
        self, growth: Growth, on_note: Callable[[GrowthNote], None] | None, goes_on: Callable[[], bool]
    ) -> None:
        """Try the bound of a growth, once. ``on_note`` is told of a stall, and of the result if the search goes on."""
        if self._failure is not None or growth is self._tried:
            return
        self._tried = growth
        trial = self._try(growth, on_note)
        if on_note is not None and goes_on():
            on_note(GrowthNote(growth, self._check.system, trial))

    def _try(self, growth: Growth, on_note: Callable[[GrowthNote], None] | None) -> GrowthTrial | None:
        check = self._check
        if check.bound | growth.bound == check.bound:
            return None

        def announce(stall: Verdict) -> None:
            self._doubts[stall.property.name] = stall  # Ctrl-C may end the trial while it follows the stall
            if on_note is not None:
                on_note(GrowthNote(growth, check.system, pending_stall=stall))

        try:
            trial = try_bound(
                check,
                growth.bound,
                time.monotonic() - self._began,
                announce,
                accepts_stall=self._accepts_stall,
            )
        except ModelError as error:  # the paused search would take it for an error in its own state
            self.is_guess = assumes_endless_traffic(schedule_of_error(error))
            self._failure = _with_assumption(error, growth) if self.is_guess else error
            return None
        self.possible_end = trial.possible_end
        if trial.result in (TrialResult.STALL, TrialResult.TRAFFIC):
            self._doubts = {
                verdict.property.name: verdict
                for verdict in trial.conclusion.verdicts
                if verdict.has_stalled or needs_endless_traffic(verdict)
            }
        result = GrowthTrial(growth, trial, self._began)
        if trial.result.is_failure:
            self._failure = result
            self.is_guess = trial.result is not TrialResult.VIOLATION
            self.has_lasting_stall = trial.result is TrialResult.LASTING_STALL
        return result
