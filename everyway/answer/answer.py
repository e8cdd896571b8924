"""``Answer``: everything that a report says, for the terminal, the JSON, the pages and the assertions alike.

Each part is computed when an output first asks for it, because some need further searches.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, overload

from attrs import evolve

from everyway.explorer import Finding, Outcome, Verdict
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.mistakes.vacuity import IDLE_HANDLER, IGNORED_MESSAGE, established, reword_for_options
from everyway.explorer.safeguards.copies import needs_copies
from everyway.invariants.machinery.property import Property, PropertyKind
lazy from everyway.counterexamples.replaying.closest_run import closest_run

from .advice import advise_on_check, advise_on_frontier
from .case import Case, case_in, case_of, has_case, has_unconfirmed_run
from .caveats import claim_of_verdict, claims_of_frontier, select
from .drawn_runs import is_instructive
from .missed_goals import advise_on_missed_goal
from .notices import describe_notices
from .record import CheckRecord
from .repairs import RepairedResult, results_with_repairs
from .shown_breaks import breaks_to_show, bugs_to_show
from .unreached import UnreachedCode, unreached_in_check, unreached_in_frontier

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace
    from everyway.explorer.automatic.frontier.frontier import Break, Frontier

MIN_STATES_FOR_NOTICES = 1_000
"""In a search that a limit stops earlier, it is no news that something has not happened yet."""


class Answer[Result: (CheckRecord, "Frontier")](ABC):
    """What follows from a result: its runs, caveats and notices, and the advice."""

    def __init__(self, result: Result) -> None:
        self.result: Result = result

    @property
    @abstractmethod
    def cases(self) -> Sequence[Case]:
        """The runs, the most telling first."""

    @property
    def leading(self) -> Case | None:
        """The run that every output shows; None if there is none."""
        return next(iter(self.cases), None)

    @abstractmethod
    def caveats(self, *, is_verbose: bool = False) -> list[Finding]:
        """Return the assumptions that could change a verdict; if verbose, all of them."""

    def assumptions(self, *, is_verbose: bool = False) -> list[str]:
        """Return the whole texts of the caveats."""
        return [caveat.text for caveat in self.caveats(is_verbose=is_verbose)]

    @abstractmethod
    def notice_texts(self, *, is_verbose: bool = False) -> list[str]:
        """Return the whole texts of the notices that are worth a reader's attention; if verbose, of all."""

    @abstractmethod
    def notice_lines(self, drawn: Sequence[Trace], *, is_verbose: bool = False) -> list[str]:
        """Return the notices for the terminal, without what the verdicts or the ``drawn`` runs say already."""

    @abstractmethod
    def advice(self, *, in_python: bool = False) -> list[str]:
        """Return what to try next. ``in_python`` names keywords in place of options."""

    @property
    @abstractmethod
    def unreached(self) -> UnreachedCode:
        """The steps and the conditions of promises that never ran."""


class CheckAnswer(Answer[CheckRecord]):
    """The answer of a single check or a simulation."""

    @cached_property
    def cases(self) -> Sequence[Case]:
        """A violation comes first, then a run that has stalled or is unconfirmed, and then the witness of a goal."""
        verdicts, shown = self.result.verdicts, self.result.shown()
        first = [] if shown is None else [shown]
        if shown is None or shown.outcome is not Outcome.VIOLATED:
            first[:0] = sorted(filter(has_unconfirmed_run, verdicts), key=lambda one: not one.has_stalled)
        ordered = {id(verdict): verdict for verdict in (*first, *filter(has_case, verdicts))}
        return [case_in(self.result, verdict) for verdict in ordered.values()]

    def caveats(self, *, is_verbose: bool = False) -> list[Finding]:
        """Return those of the settings, and then those that the search has found."""
        claims = None if is_verbose else map(claim_of_verdict, self.result.verdicts)
        return select(self.result.assumptions, claims)

    def notices(self) -> Sequence[Finding]:
        """Return the notices that no further state can refute."""
        return established(self.result.notices, is_complete=self.result.is_complete)

    def provisional_notices(self) -> list[Finding]:
        """Return what has not happened so far, if the search was long enough for that to be news."""
        record = self.result
        is_news = record.stopped_by == StopReason.WALKS or record.statistics.states >= MIN_STATES_FOR_NOTICES
        return [one for one in record.notices if is_news and one not in self.notices()]

    def notice_texts(self, *, is_verbose: bool = False) -> list[str]:
        """Return the established notices, and then the provisional ones."""
        found = self.result.notices if is_verbose else (*self.notices(), *self.provisional_notices())
        return [notice.text for notice in found]

    def notice_lines(self, drawn: Sequence[Trace], *, is_verbose: bool = False) -> list[str]:
        """Return the established notices, worded for the command line."""
        found = [reword_for_options(one) for one in self.notices()]
        return describe_notices(self.result.check, found, drawn, self.reasons(is_verbose=is_verbose))

    def reasons(self, *, is_verbose: bool = False) -> set[str]:
        """Return the texts that stand beside the verdicts. Unless verbose, an early heal is only a caveat."""
        return {one.why for one in self.result.verdicts if is_verbose or not one.early_heal}

    def advice(self, *, in_python: bool = False) -> list[str]:
        """Return how to get further than the search did, and what a repair changes."""
        return advise_on_check(self.result, in_python=in_python)

    @cached_property
    def unreached(self) -> UnreachedCode:
        """Measured only in a complete check without a violation."""
        return unreached_in_check(self.result)

    @cached_property
    def missed_goals(self) -> dict[Property, str]:
        """For each goal that only further faults reach: the options that add them."""
        advice = {one.property: advise_on_missed_goal(self.result.check, one) for one in self.result.verdicts}
        return {goal: text for goal, text in advice.items() if text}

    def closest_runs(self) -> Iterator[tuple[Verdict, Trace]]:
        """Yield the closest run to each goal that is missed within the model's boundary or the bound on copies."""
        record = self.result
        for verdict in record.verdicts:
            is_open_goal = (
                verdict.property.kind is PropertyKind.POSSIBLE and verdict.outcome is Outcome.UNKNOWN
            )
            if is_open_goal and (record.statistics.pruned or needs_copies(verdict)):
                yield verdict, closest_run(record.system, verdict.property, record.check.timing)

    def with_repairs(self) -> list[RepairedResult]:
        """Return the outcome with fair restarts and heals of each promise whose run lacks one."""
        return results_with_repairs(self.result)

    def for_pictures(self) -> CheckAnswer:
        """Return this answer; for a pass with a deadline, one whose only witness is the run that takes longest."""
        record = self.result
        for verdict in record.verdicts if record.outcome is Outcome.HOLDS else ():
            worst = verdict.worst_case
            if worst and worst.is_exact and worst.find_run and (run := worst.find_run()) is not None:
                others = [one for one in record.verdicts if not one.has_run]
                return CheckAnswer(evolve(record, verdicts=(run, *others)))
        return self

    def pictured_run(self, *, with_way_out: bool = False) -> Trace | None:
        """Return the leading run with its remedies. Finding the last way out of a violation takes further checks."""
        case = self.leading
        trace = None if case is None else case.remedied()
        if (
            case is not None
            and trace is not None
            and with_way_out
            and case.verdict.outcome is Outcome.VIOLATED
        ):
            return evolve(trace, way_out=case.explanation.last_way_out)
        return trace


class FrontierAnswer(Answer["Frontier"]):
    """The answer of an automatic search.

    Args:
        result: the result of the search.
        drawn: the break whose run was shown during the search. If it is a bug, it leads the answer.
    """

    def __init__(self, result: Frontier, drawn: Break | None = None) -> None:
        super().__init__(result)
        self._drawn = drawn

    @cached_property
    def breaks(self) -> Sequence[Break]:
        """The bugs, or else the unconfirmed runs, or else the known limits."""
        return breaks_to_show(self.result, self._drawn)

    @cached_property
    def bugs(self) -> Sequence[Break]:
        """The confirmed bugs among the ``breaks``."""
        return bugs_to_show(self.result, self._drawn)

    @cached_property
    def cases(self) -> Sequence[Case]:
        """The runs of the ``breaks``."""
        return [case_of(found) for found in self.breaks]

    def caveats(self, *, is_verbose: bool = False) -> list[Finding]:
        """Return those of the settings, and then those of all checks together."""
        claims = None if is_verbose else claims_of_frontier(self.result)
        return select(self.result.assumed_findings(), claims)

    def notice_texts(self, *, is_verbose: bool = False) -> list[str]:
        """Return the notices of all checks together, and then any problem with the journal."""
        return [*(one.text for one in self._notices(is_verbose=is_verbose)), *self._journal_notices()]

    def notice_lines(self, drawn: Sequence[Trace], *, is_verbose: bool = False) -> list[str]:
        """Return the same notices as ``notice_texts``, except those that say why a promise is undecided."""
        found, reasons = self._notices(is_verbose=is_verbose), {one.why for one in self.result.standings}
        return [*describe_notices(self.result.check, found, drawn, reasons), *self._journal_notices()]

    def _notices(self, *, is_verbose: bool) -> list[Finding]:
        frontier = self.result
        found = [one for one in frontier.findings if not one.is_assumption]
        if is_verbose or frontier.is_strict:
            return found
        if any(one.code == IDLE_HANDLER for one in found):
            if any(map(is_instructive, self.breaks)):  # beside a run, the handler's name says more
                found = [one for one in found if one.code != IGNORED_MESSAGE]
            if frontier.check.time_mode.is_timed and frontier.scope.undecided:
                found = [one for one in found if one.code != IDLE_HANDLER]  # it may run under those faults
        return found

    def _journal_notices(self) -> list[str]:
        return [self.result.journal_problem] if self.result.journal_problem else []

    def advice(self, *, in_python: bool = False, model: Sequence[str] = ()) -> list[str]:
        """Return what a repair changes, and how to decide more. It always names options.

        Given the arguments that name the ``model``, it includes commands.
        """
        return advise_on_frontier(self.result, next(iter(self.breaks), None), model)

    @property
    def is_worth_resuming(self) -> bool:
        """Whether a search without a bug has left something undecided, and had further checks to run."""
        is_cut_short = self.result.ended_by in ("max_work", "max_seconds", "interrupt")
        return is_cut_short and self.result.outcome is Outcome.UNKNOWN

    @cached_property
    def unreached(self) -> UnreachedCode:
        """Measured by repeating the checks with single faults."""
        return unreached_in_frontier(self.result)


@overload
def answer_of(result: CheckRecord) -> CheckAnswer: ...
@overload
def answer_of(result: Frontier) -> FrontierAnswer: ...
def answer_of(result: CheckRecord | Frontier) -> CheckAnswer | FrontierAnswer:
    """Return the answer of a result. Its runs are cached with the result, so all its answers share them."""
    return CheckAnswer(result) if isinstance(result, CheckRecord) else FrontierAnswer(result)
