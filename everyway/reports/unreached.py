"""The line of a report that names the steps of a model which never ran. It states scope, and is no notice."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from attrs import evolve

from everyway.api.report import Report
from everyway.explorer import Check, Limits, Outcome, Statistics
from everyway.explorer.control.check_limits import CheckLimits
from everyway.explorer.control.deadline import ending_early_at
from everyway.language import EverywayError, Shared, System
from everyway.language.transition_system import TransitionSystem

if TYPE_CHECKING:
    from everyway.automatic.frontier.frontier import Frontier
    from everyway.counterexamples.trace import SourceLine

MAX_LINES = 8
MAX_STATES, MAX_SECONDS = 20_000, 3.0
"""The limits of the checks that measure the coverage for an automatic search: states in each, seconds in all."""


def unreached_lines(report: Report) -> tuple[SourceLine, ...]:
    """Return the lines that build a step but never ran in a complete check without a violation."""
    is_relevant = report.is_complete and report.outcome is not Outcome.VIOLATED
    return _measure(report.check, report.statistics) if is_relevant and _is_users(report.check) else ()


def describe_unreached(report: Report) -> list[str]:
    """Return the ``unreached_lines`` as one line of text, or nothing."""
    return _describe(unreached_lines(report))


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
    common: set[SourceLine] | None = None
    with suppress(EverywayError):  # in a state that the automatic search did not need
        for system in _with_single_faults(frontier):
            check = evolve(frontier.check, system=system, properties=(), stop_when_decided=False)
            seconds = max(0.0, deadline - time.monotonic())
            search = decide_further(check, Limits(max_states=MAX_STATES, max_seconds=seconds)).search
            lines = set(_measure(check, search.statistics) if search.is_complete else ())
            common = lines if common is None else common & lines
            if not common:
                return []
        scope = " with one fault at a time" if isinstance(frontier.check.system, System) else ""
        extent = "within the bound" if frontier.bound else "at this size"
        return _describe(tuple(sorted(common or ())), f", {extent}{scope}")
    return []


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


def _measure(check: Check, statistics: Statistics) -> tuple[SourceLine, ...]:
    from everyway.counterexamples.conditions.coverage import lines_never_run

    # The reduced search uses a system of its own, and the ranks of MPI share the calls.
    has_made_all_calls = statistics.engine in ("", "diagrams") and statistics.processes <= 1
    with ending_early_at(CheckLimits.of(check.limits, time.monotonic() - statistics.seconds)):
        return lines_never_run(check.system) if has_made_all_calls else ()


def _describe(lines: tuple[SourceLine, ...], scope: str = "") -> list[str]:
    if not lines:
        return []
    from everyway.counterexamples.trace import cite

    rest = f" and {len(lines) - MAX_LINES} more" if len(lines) > MAX_LINES else ""
    return [f"the {'step' if len(lines) == 1 else 'steps'} at {cite(lines[:MAX_LINES])}{rest}{scope}"]
