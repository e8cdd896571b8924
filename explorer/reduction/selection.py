"""Divides a check between the reduced search and the table engine, promise by promise."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.limits import DEFAULT_MAX_STATES
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.searching import Recalled
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.property import Property, PropertyKind
from everyway.support.naming import counted, enumerated

from .conditions import obstacle_for_property, obstacle_for_system
from .search import ReducedSearch

MIN_WORK, WORK_PER_ALLOWED_STATE = 2_000_000, 5
"""The reduced search gives up after this much work, plus this much for each state of the limit on states."""
MAX_ATTEMPT_WORK = 60_000_000
"""Its work after the other engines have stopped at the default limit on states."""
SMALL_SEARCH_STATES = 200_000
"""The size of a search that is tried because it is cheap, and gives shortest counterexamples."""

_FINAL_REASONS = (StopReason.MAX_SECONDS, StopReason.INTERRUPT)
"""After these, no other engine is started."""

Enumerate = Callable[[Check, float], Any]
"""Runs a check on the table engine, given the seconds of its time limit that are used up."""


class DividedSearch:
    """A finished check with the verdicts of the reduced search and of another engine.

    Its other attributes are those of ``main``.

    Args:
        properties: the properties of the check, in order.
        reduced: the reduced search.
        other: the other engine's search.
        main: the one of them whose statistics and limits are reported.
    """

    def __init__(self, properties: Sequence[Property], reduced: ReducedSearch, other: Any, main: Any) -> None:
        self._reduced, self._other, self._main = reduced, other, main
        self.time_limit = other.time_limit
        known: dict[Property, list[Verdict]] = {prop: [] for prop in properties}
        for verdict in (*other.verdicts(), *reduced.verdicts()):
            known[verdict.property].append(verdict)
        unknown = {prop: Verdict(prop, Outcome.UNKNOWN, why=main.limit_description) for prop in properties}
        self._verdicts = tuple(max(known[prop], key=_merit, default=unknown[prop]) for prop in properties)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._main, name)

    @property
    def with_graph(self) -> Any:
        """The search that has a state graph, for explanations."""
        return self._other

    @property
    def has_complete_part(self) -> bool:
        """Whether one of the searches is complete, so that the audit can compare its states."""
        return self._reduced.is_complete or bool(self._other.is_complete)

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return the verdict on each property."""
        return self._verdicts

    def recall(self, worlds: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Return whether each complete search has covered each of some worlds."""
        is_covered = [True] * len(worlds)
        truths: dict[Property, Sequence[bool | None]] = {}
        for search in (self._reduced, self._other):
            if search.is_complete:
                own, own_truths = search.recall(worlds, atoms)
                is_covered = [so_far and is_own for so_far, is_own in zip(is_covered, own, strict=True)]
                truths |= own_truths
        return is_covered, truths


def _merit(verdict: Verdict) -> tuple[bool, bool, bool]:
    """Return a sort key for the verdicts on one property. A run can be replayed, so it would win a contradiction."""
    return verdict.outcome is not Outcome.UNKNOWN, verdict.path is not None, verdict.is_shortest


def search_with_reductions(
    check: Check, on_progress: ProgressCallback | None, enumerate_states: Enumerate
) -> Any:
    """Run a check with ``reduce``. The table engine gets what is left open, and ``engine_note`` says why."""
    begun = time.monotonic()
    obstacle = obstacle_for_system(check.system, check.limits)
    if not obstacle and check.strict and check.system.has_late_timeouts:
        obstacle = "a strict check must know what never happens with late timeouts"
    suitable = [prop for prop in check.properties if not obstacle_for_property(prop)]
    if obstacle or (check.properties and not suitable):
        tables = enumerate_states(check, 0.0)
        reason = obstacle or "the promises depend on what can or must still happen"
        tables.statistics.engine_note = f"the reduced search was not used: {reason}"
        return tables

    max_states = math.inf if check.limits.max_states is None else check.limits.max_states
    max_work = MIN_WORK + WORK_PER_ALLOWED_STATE * max_states
    if check.system.has_late_timeouts:
        # Early timeouts can make a small model very large, so it gets its chance before the work is spent.
        reduced = _reduce(check, suitable, on_progress, MIN_WORK, 0.0)
        if reduced.is_out_of_work:
            tables = enumerate_states(_small(check), time.monotonic() - begun)
            if tables.stopped_by != StopReason.MAX_STATES:
                tables.statistics.engine_note = (
                    "the reduced search was not used: late timeouts allow far fewer runs"
                )
                return tables
            reduced = _reduce(check, suitable, on_progress, max_work, time.monotonic() - begun)
    else:
        reduced = _reduce(check, suitable, on_progress, max_work, 0.0)
    search = _complete(check, reduced, lambda rest: enumerate_states(rest, time.monotonic() - begun))
    search.statistics.seconds = time.monotonic() - begun
    return search


def _reduce(
    check: Check,
    properties: Sequence[Property],
    on_progress: ProgressCallback | None,
    max_work: float,
    spent: float,
) -> ReducedSearch:
    search = ReducedSearch(
        check.system,
        properties,
        limits=check.limits,
        on_progress=on_progress,
        stop_when_decided=check.stop_when_decided,
        symmetry=check.symmetry,
        max_work=max_work,
    )
    search.time_limit.spent = spent
    return search.run()


def _small(check: Check) -> Check:
    max_states = min(
        SMALL_SEARCH_STATES, math.inf if check.limits.max_states is None else check.limits.max_states
    )
    return evolve(check, limits=evolve(check.limits, max_states=int(max_states)))


def _complete(check: Check, reduced: ReducedSearch, enumerate_states: Callable[[Check], Any]) -> Any:
    """Give the table engine what the reduced search has left open, and its runs, to find shorter ones."""
    decided = {
        verdict.property: verdict for verdict in reduced.verdicts() if verdict.outcome is not Outcome.UNKNOWN
    }
    has_given_up = reduced.stopped_by in (StopReason.MAX_WORK, StopReason.NOT_REDUCIBLE) or (
        reduced.stopped_by == StopReason.MAX_STATES and reduced.is_over_approximation
    )
    undecided = [prop for prop in check.properties if prop not in decided]
    # If the table engine has to run at all, it gets everything that is undecided.
    needs_tables = has_given_up or any(
        prop in reduced.obstacles or prop not in reduced.properties for prop in undecided
    )
    left_open = undecided if needs_tables else []
    has_counterexample = any(prop.kind is not PropertyKind.POSSIBLE for prop in reduced.found)
    rest = evolve(
        check, properties=[prop for prop in check.properties if prop in left_open or prop in reduced.found]
    )

    if reduced.stopped_by in _FINAL_REASONS or not (needs_tables or has_counterexample):
        reduced.add_undecided(check.properties)
        return reduced
    if needs_tables:
        # For a few witnesses, the table engine need not visit the states that the reduced search has covered.
        stops = check.stop_when_decided or reduced.is_complete
        tables = enumerate_states(evolve(rest, stop_when_decided=stops))
        is_all_known = reduced.is_complete and tables.stopped_by == StopReason.DECIDED
        main = reduced if is_all_known else tables
        main.statistics.engine_note = _describe_division(reduced, list(decided), left_open)
    else:
        tables = enumerate_states(_small(evolve(rest, reduce=False)))
        main = tables if tables.is_complete and not (undecided or reduced.is_complete) else reduced
        if main is tables:
            main.statistics.engine_note = "after the reduced search, the table engine found the shortest runs"
    _share_occurrences(reduced, tables, main)
    return DividedSearch(check.properties, reduced, tables, main)


def _share_occurrences(reduced: ReducedSearch, other: Any, main: Any) -> None:
    """Let the reported statistics know of everything that either search has seen happen."""
    source = (other if main is reduced else reduced).statistics
    main.statistics.premises |= source.premises
    main.statistics.is_reduced = main.statistics.is_reduced or reduced.is_complete
    if not reduced.is_over_approximation or not other.is_complete:
        main.statistics.action_counts |= source.action_counts
        main.statistics.sent |= source.sent


def _names(properties: Sequence[Property]) -> str:
    return enumerated([f"'{prop.name}'" for prop in properties])


def _describe_division(
    reduced: ReducedSearch, decided: Sequence[Property], left_open: Sequence[Property]
) -> str:
    by_reason: dict[str, list[Property]] = {}
    for prop in left_open:
        reason = obstacle_for_property(prop) or reduced.obstacles.get(prop) or reduced.limit_description
        by_reason.setdefault(reason, []).append(prop)
    parts = [f"the table engine checked {_names(some)}: {reason}" for reason, some in by_reason.items()]
    if decided:
        parts.insert(
            0,
            f"the reduced search decided {_names(decided)} in {counted(reduced.statistics.states, 'state')}",
        )
    return "; ".join(parts) or f"the reduced search was not used: {reduced.limit_description}"


def attempt_reduced(check: Check, search: Any, on_progress: ProgressCallback | None) -> Any:
    """Give the reduced search the promises that are undecided only because of the default limit on states."""
    if search.stopped_by != StopReason.MAX_STATES or check.limits.max_states != DEFAULT_MAX_STATES:
        return search
    undecided = [verdict.property for verdict in search.verdicts() if verdict.outcome is Outcome.UNKNOWN]
    suitable = [prop for prop in undecided if not obstacle_for_property(prop)]
    if not suitable or obstacle_for_system(check.system, check.limits) or search.time_limit.left <= 0:
        return search
    seconds = search.statistics.seconds
    reduced = _reduce(evolve(check, stop_when_decided=True), suitable, on_progress, MAX_ATTEMPT_WORK, seconds)
    decided = [verdict.property for verdict in reduced.verdicts() if verdict.outcome is not Outcome.UNKNOWN]

    stop = f"the table engine {search.limit_description}"
    if len(decided) == len(undecided):
        main, note = reduced, f"{stop}; the reduced search (--reduce) took over"
    elif decided:
        main, note = search, f"the reduced search (--reduce) decided {_names(decided)}"
    else:
        why = next(iter(reduced.obstacles.values()), "") or reduced.limit_description
        main, note = search, f"the reduced search (--reduce) decided no more: {why}"
    if reduced.stopped_by == StopReason.INTERRUPT:
        search.stopped_by = search.time_limit.reason = reduced.stopped_by
    earlier_note = search.statistics.engine_note if main is search else ""
    main.statistics.engine_note = "; ".join(filter(None, [earlier_note, note]))
    main.statistics.seconds = seconds + reduced.statistics.seconds
    _share_occurrences(reduced, search, main)
    return DividedSearch(check.properties, reduced, search, main)
