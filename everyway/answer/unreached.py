"""The report's line that names the steps and the conditions of promises that never ran. It is scope, not a notice."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from everyway.answer.follow_up import decide_further, skipping_unfit_checks
from everyway.explorer import Check, Limits, Outcome, Statistics
from everyway.explorer.control.check_limits import CheckLimits
from everyway.explorer.control.deadline import ending_early_at
from everyway.explorer.safeguards.stalls.numbered_traffic import NUMBERED_TRAFFIC
from everyway.invariants import Property
from everyway.language import Shared, System
from everyway.language.transition_system import TransitionSystem
lazy from everyway.counterexamples.trace import cite

from .record import CheckRecord

if TYPE_CHECKING:
    from everyway.counterexamples.trace import SourceLine
    from everyway.explorer.automatic.frontier.frontier import Frontier

MAX_LINES = 8
MAX_STATES, MAX_WORK = 20_000, 3.0
"""The limits of the checks that measure the coverage for an automatic search: states in each, work in all."""
OVERTIME_SECONDS = 3.0
"""If the user's time limit leaves less, they get this long."""


@frozen
class UnreachedCode:
    """The lines that never ran: those that build a step, and those with a condition of a promise."""

    steps: tuple[SourceLine, ...] = ()
    conditions: tuple[SourceLine, ...] = ()
    scope: str = ""
    """Says which checks were measured, if these are not all checks of the report."""

    def describe(self) -> list[str]:
        """Return one line of text; nothing if all code ran."""
        parts = []
        if self.steps:
            parts.append(f"the {'step' if len(self.steps) == 1 else 'steps'} at {_cite_first(self.steps)}")
        if self.conditions:
            parts.append(f"part of a promise at {_cite_first(self.conditions)}")
        return [", and ".join(parts) + self.scope] if parts else []

    def shared_with(self, other: UnreachedCode) -> UnreachedCode:
        """Return the code that ran in neither of two checks."""
        return UnreachedCode(
            tuple(line for line in self.steps if line in other.steps),
            tuple(line for line in self.conditions if line in other.conditions),
        )


def unreached_in_check(report: CheckRecord) -> UnreachedCode:
    """Return the code that never ran in a complete check without a violation."""
    if not report.is_complete or report.outcome is Outcome.VIOLATED or not _is_users(report.check):
        return UnreachedCode()
    return _measure(report.check, report.statistics, report.check.properties)


def unreached_in_frontier(frontier: Frontier) -> UnreachedCode:
    """Return that code for an automatic search. Other processes may have searched, so this repeats its first checks."""
    if frontier.mistakes or frontier.is_interrupted or frontier.stuck_call or not _is_users(frontier.check):
        return UnreachedCode()
    if frontier.is_out_of_memory:
        return UnreachedCode()  # repeating the checks would exceed the limit
    if frontier.undecided_reasons or frontier.outcome is Outcome.UNKNOWN:
        return UnreachedCode()  # a step may run in the states that were not searched
    limits, work = _limits_after(frontier.deadline), 0.0
    common: UnreachedCode | None = None
    with skipping_unfit_checks(), limits.applied():
        for system in _with_single_faults(frontier):
            check = evolve(frontier.check, system=system, properties=(), stop_when_decided=False)
            if work > MAX_WORK:
                return UnreachedCode()
            search = decide_further(check, limits.restrict(Limits(max_states=MAX_STATES))).search
            if not search.is_complete:
                return UnreachedCode()
            work += search.statistics.work
            promises = frontier.check.properties if common is None or common.conditions else ()
            code = _measure(check, search.statistics, promises)
            common = code if common is None else common.shared_with(code)
            if not (common.steps or common.conditions):
                return UnreachedCode()
        scope = " with one fault at a time" if isinstance(frontier.check.system, System) else ""
        extent = "within the bound" if frontier.bound else "at this size"
        return evolve(common or UnreachedCode(), scope=f", {extent}{scope}")
    return UnreachedCode()


def describe_unreached_conditions(result: CheckRecord | Frontier, system: TransitionSystem) -> list[str]:
    """Return that line for the promises of an assertion that has passed. ``system`` has all its fault budgets."""
    check = result.check
    # Time bounds remove steps from the system, and timeouts beside numbered traffic add some.
    has_other_steps = check.time_mode.is_timed or any(
        one.code == NUMBERED_TRAFFIC.code for one in result.findings
    )
    if (
        has_other_steps
        or (isinstance(result, CheckRecord) and not result.is_complete)
        or not _is_users(check)
    ):
        return []
    from everyway.counterexamples.conditions.promise_coverage import conditions_never_run

    assert isinstance(system, System | Shared)
    states = result.statistics.states if isinstance(result, CheckRecord) else 0
    deadline = result.drawing_deadline if isinstance(result, CheckRecord) else result.deadline
    with ending_early_at(_limits_after(deadline)):
        return UnreachedCode(conditions=conditions_never_run(system, check.properties, states)).describe()


def _limits_after(deadline: float) -> CheckLimits:
    """Return the limits of a measurement that starts now, given the deadline of the search."""
    return CheckLimits(deadline=max(deadline, time.monotonic() + OVERTIME_SECONDS))


def _with_single_faults(frontier: Frontier) -> Iterator[TransitionSystem]:
    """Yield the first system of an automatic search, and then that system with one fault of each kind that it tried."""
    yield (system := frontier.check.system)
    tried = {kind for combination in frontier.covered for kind in combination.faults} - {"heals"}
    for kind in sorted(tried):
        kinds = ("crashes", kind) if kind == "restarts" else (kind,)
        budgets = {name: evolve(getattr(system.faults, name), count=1) for name in kinds}
        yield system.replace(faults=evolve(system.faults, **budgets))


def _is_users(check: Check) -> bool:
    return isinstance(check.system, (System, Shared)) and not check.is_of_library_model


def _measure(check: Check, statistics: Statistics, promises: Sequence[Property]) -> UnreachedCode:
    from everyway.counterexamples.conditions.coverage import lines_never_run
    from everyway.counterexamples.conditions.promise_coverage import conditions_never_run

    # The reduced search uses a system of its own, and the ranks of MPI share the calls.
    has_made_all_calls = statistics.engine in ("", "diagrams") and statistics.processes <= 1
    if not has_made_all_calls:
        return UnreachedCode()
    with ending_early_at(CheckLimits.of(check.limits, time.monotonic() - statistics.seconds)):
        steps = lines_never_run(check.system)
        # Time bounds exclude some of the system's steps, and taking those would add to the cached calls.
        untimed = () if check.time_mode.is_timed else promises
        return UnreachedCode(steps, conditions_never_run(check.system, untimed, statistics.states))


def _cite_first(lines: tuple[SourceLine, ...]) -> str:
    rest = f" and {len(lines) - MAX_LINES} more" if len(lines) > MAX_LINES else ""
    return cite(lines[:MAX_LINES]) + rest
