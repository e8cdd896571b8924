"""The report's line that names the steps and the conditions of promises that never ran. It is scope, not a notice."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from everyway.api.report import Report
from everyway.explorer import Check, Limits, Outcome, Statistics
from everyway.explorer.control.check_limits import CheckLimits
from everyway.explorer.control.deadline import ending_early_at
from everyway.explorer.safeguards.stalls.numbered_traffic import NUMBERED_TRAFFIC
from everyway.invariants import Property
from everyway.language import EverywayError, Shared, System
from everyway.language.transition_system import TransitionSystem

if TYPE_CHECKING:
    from everyway.automatic.frontier.frontier import Frontier
    from everyway.counterexamples.trace import SourceLine

MAX_LINES = 8
MAX_STATES, MAX_SECONDS = 20_000, 3.0
"""The limits of the checks that measure the coverage for an automatic search: states in each, seconds in all."""


@frozen
class _UnreachedCode:
    """The lines that never ran: those that build a step, and those with a condition of a promise."""

    steps: tuple[SourceLine, ...] = ()
    conditions: tuple[SourceLine, ...] = ()

    def shared_with(self, other: _UnreachedCode) -> _UnreachedCode:
        return _UnreachedCode(
            tuple(line for line in self.steps if line in other.steps),
            tuple(line for line in self.conditions if line in other.conditions),
        )


def unreached_lines(report: Report) -> tuple[SourceLine, ...]:
    """Return the lines of steps and promises that never ran in a complete check without a violation."""
    code = _unreached_code(report)
    return (*code.steps, *code.conditions)


def describe_unreached(report: Report) -> list[str]:
    """Return the ``unreached_lines`` as one line of text, or nothing."""
    return _describe(_unreached_code(report))


def _unreached_code(report: Report) -> _UnreachedCode:
    if not report.is_complete or report.outcome is Outcome.VIOLATED or not _is_users(report.check):
        return _UnreachedCode()
    return _measure(report.check, report.statistics, report.check.properties)


def describe_unreached_in(frontier: Frontier) -> list[str]:
    """Return that line for an automatic search. Other processes may have searched, so this repeats its first checks."""
    if frontier.mistakes or frontier.is_interrupted or frontier.stuck_call or not _is_users(frontier.check):
        return []
    if frontier.is_out_of_memory:
        return []  # repeating the checks would exceed the limit
    if frontier.undecided_reasons or frontier.outcome is Outcome.UNKNOWN:
        return []  # a step may run in the states that were not searched
    from everyway.api.explanation import decide_further

    deadline = time.monotonic() + MAX_SECONDS
    common: _UnreachedCode | None = None
    with suppress(EverywayError):  # in a state that the automatic search did not need
        for system in _with_single_faults(frontier):
            check = evolve(frontier.check, system=system, properties=(), stop_when_decided=False)
            seconds = max(0.0, deadline - time.monotonic())
            search = decide_further(check, Limits(max_states=MAX_STATES, max_seconds=seconds)).search
            if not search.is_complete:
                return []
            promises = frontier.check.properties if common is None or common.conditions else ()
            code = _measure(check, search.statistics, promises)
            common = code if common is None else common.shared_with(code)
            if not (common.steps or common.conditions):
                return []
        scope = " with one fault at a time" if isinstance(frontier.check.system, System) else ""
        extent = "within the bound" if frontier.bound else "at this size"
        return _describe(common or _UnreachedCode(), f", {extent}{scope}")
    return []


def describe_unreached_conditions(result: Report | Frontier, system: TransitionSystem) -> list[str]:
    """Return that line for the promises of an assertion that has passed. ``system`` has all its fault budgets."""
    check = result.check
    # Time bounds remove steps from the system, and timeouts beside numbered traffic add some.
    has_other_steps = check.time_mode.is_timed or any(
        one.code == NUMBERED_TRAFFIC.code for one in result.findings
    )
    if has_other_steps or (isinstance(result, Report) and not result.is_complete) or not _is_users(check):
        return []
    from everyway.counterexamples.conditions.promise_coverage import conditions_never_run

    assert isinstance(system, System | Shared)
    states = result.statistics.states if isinstance(result, Report) else 0
    with ending_early_at(CheckLimits.of(Limits(max_seconds=MAX_SECONDS), time.monotonic())):
        return _describe(_UnreachedCode(conditions=conditions_never_run(system, check.properties, states)))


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


def _measure(check: Check, statistics: Statistics, promises: Sequence[Property]) -> _UnreachedCode:
    from everyway.counterexamples.conditions.coverage import lines_never_run
    from everyway.counterexamples.conditions.promise_coverage import conditions_never_run

    # The reduced search uses a system of its own, and the ranks of MPI share the calls.
    has_made_all_calls = statistics.engine in ("", "diagrams") and statistics.processes <= 1
    if not has_made_all_calls:
        return _UnreachedCode()
    with ending_early_at(CheckLimits.of(check.limits, time.monotonic() - statistics.seconds)):
        steps = lines_never_run(check.system)
        # Time bounds exclude some of the system's steps, and taking those would add to the cached calls.
        untimed = () if check.time_mode.is_timed else promises
        return _UnreachedCode(steps, conditions_never_run(check.system, untimed, statistics.states))


def _describe(code: _UnreachedCode, scope: str = "") -> list[str]:
    parts = []
    if code.steps:
        parts.append(f"the {'step' if len(code.steps) == 1 else 'steps'} at {_cite_first(code.steps)}")
    if code.conditions:
        parts.append(f"part of a promise at {_cite_first(code.conditions)}")
    return [", and ".join(parts) + scope] if parts else []


def _cite_first(lines: tuple[SourceLine, ...]) -> str:
    from everyway.counterexamples.trace import cite

    rest = f" and {len(lines) - MAX_LINES} more" if len(lines) > MAX_LINES else ""
    return cite(lines[:MAX_LINES]) + rest
