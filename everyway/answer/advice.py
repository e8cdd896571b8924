"""What to try after a verdict: how to get further than a search that has ended early, and what a repair changes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from attrs import frozen

from everyway.answer.case import case_of
from everyway.counterexamples.explaining.headline import describe_variant
from everyway.explorer import Check, Outcome, Verdict
from everyway.explorer.conclusion.bound_trial import assumes_endless_traffic
from everyway.explorer.control.memory import limiting_setting
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.growth.probe import bound_option, describe_growth
from everyway.explorer.resolvers.implicit import implicit_promises
from everyway.explorer.verdict import UndecidedBy
from everyway.language import System
from everyway.language.faults import FAULTS
from everyway.language.semantics.bound import MESSAGES
from everyway.language.time.timing import states_pauses, tries_pauses
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import enumerated

from .dead_nodes import advise_on_ignored_repairs, advise_on_repairs
from .record import CheckRecord
from .repair_advice import advise_on_failure, describe_recovery
lazy from .size_advice import advise_on_size

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Break, Frontier

MIN_SPILLED_BYTES = 1 << 20
"""If the states take less memory than this, something else has used it up, and ``--spill`` cannot help."""
_SIZE_LIMITS = (StopReason.MAX_STATES, StopReason.MAX_SECONDS, StopReason.MAX_MEMORY)


def advise_on_check(report: CheckRecord, *, in_python: bool) -> list[str]:
    """Return the advice after a single check. This may run small further checks."""
    if report.outcome is Outcome.HOLDS:
        return describe_missed_bug(report.check)
    lines = [
        *_LimitAdvice(in_python).advise_on_search(report),
        *_advise_on_waits(report),
        *_advise_on_pauses(report.check, report.verdicts),
        *advise_on_failure(report, in_python=in_python),
    ]
    if report.outcome is Outcome.UNKNOWN and report.stopped_by in _SIZE_LIMITS and not report.is_complete:
        lines += advise_quick(report.system, in_python=in_python)
    return lines


def _advise_on_waits(report: CheckRecord) -> Iterator[str]:
    """Yield how to do without a bound, if the waits that leave it were too many to follow.

    A cap on attempts or terms would leave a right design stuck, so the advice is only for a counter of requests.
    """
    counters = [name for name, _ in report.check.bound.limits if name != MESSAGES]
    if counters and any(verdict.undecided_by is UndecidedBy.TOO_MANY_WAITS for verdict in report.verdicts):
        yield (
            f"too many runs leave the bound. If {' or '.join(counters)} counts requests, let the handler "
            "that raises it stop at a small number, and omit the bound"
        )


def needs_unstated_pause(check: Check, verdict: Verdict) -> bool:
    """Return whether a counterexample has a pause that is tried only by default, so that a fix may exclude it."""
    system, steps = check.system, (visit.action for visit in (verdict.path or ())[1:])
    if not isinstance(system, System) or verdict.outcome is not Outcome.VIOLATED:
        return False
    return any(map(FAULTS["pauses"].occurs_in, steps)) and tries_pauses(system) and not states_pauses(system)


def _advise_on_pauses(check: Check, verdicts: Iterable[Verdict]) -> Iterator[str]:
    """Yield how to limit or exclude pauses, if a counterexample has one that the protocol does not state."""
    if any(needs_unstated_pause(check, verdict) for verdict in verdicts):
        yield (
            "by default, pauses of any length are tried. To check only one of limited length, add "
            'lasting={"pauses": LENGTH} to the Timing of the protocol, and assume(pauses=1) to its assumes. '
            "To check no pause, add assume(pauses=0) instead"
        )


def advise_on_frontier(frontier: Frontier, leading: Break | None, model: Sequence[str]) -> list[str]:
    """Return the advice after an automatic search with a leading run. This may run small further checks."""
    lines = advise_on_ignored_repairs(frontier.check.system, [bug.verdict for bug in frontier.mistakes])
    if not frontier.check.is_of_library_model:
        lines += advise_on_repairs(frontier)
    lines += recovery_lines(frontier)
    if leading is not None and leading.is_mistake:
        lines += _advise_on_pauses(leading.check, [leading.verdict])
    if leading is not None and _assumes_endless_counter(leading):
        lines.append("if the counter has an end, check with only --max-states 100M")
    smaller = advise_on_size(frontier, model)
    lines += smaller
    if frontier.open_cells and not frontier.mistakes:
        lead = "otherwise, search longer: " if smaller else ""
        lines.append(f"{lead}--within 10m, or one check for each open cell: {_describe_open_cells(frontier)}")
    if frontier.outcome is Outcome.HOLDS:
        lines += describe_missed_bug(frontier.check)
    return lines


def _describe_open_cells(frontier: Frontier) -> str:
    kinds: dict[str, list[str]] = {}
    for kind, names in frontier.open_cells.items():
        kinds.setdefault(enumerated([f'"{name}"' for name in names]), []).append(FAULTS[kind].plural)
    return "; ".join(f"{names} under {enumerated(faults)}" for names, faults in kinds.items())


def describe_missed_bug(check: Check) -> list[str]:
    """Return the advice for a check that has passed, if the model is a wrong variant of the library."""
    _, is_wrong = describe_variant(model_of(check.system))
    text = "this variant is wrong, but its bug lies outside what was checked: try all promises, more faults or sizes"
    return [text] if is_wrong and check.is_of_library_model else []


def recovery_lines(frontier: Frontier) -> list[str]:
    """Return what a restart changes, if a promise that ignores restarts has one crash as a known limit."""
    if frontier.mistakes or frontier.ended_by in ("interrupt", "max_seconds"):
        return []
    crashes = [
        found
        for found in frontier.all_breaks
        if found.combination.size == 1 and "crashes" in found.combination.faults
    ]
    return [line for found in crashes for line in describe_recovery(case_of(found).record)]


@frozen
class _LimitAdvice:
    """Words the advice on limits."""

    in_python: bool
    """Whether it names keywords in place of options."""

    def advise_on_search(self, report: CheckRecord) -> Iterator[str]:
        """Yield how to get further than a search that has ended early."""
        is_cut = report.statistics.is_cut_after_violation
        if report.is_trial:
            yield self._describe_trial(report)
            return
        if report.is_complete or report.check.search == "walks":
            return
        if self.in_python and report.outcome is Outcome.VIOLATED:
            return  # an assertion needs only one violation
        growth = report.growth
        # Growth without parts is a guess from the searched states, and the library's models are finite.
        if growth and (growth.parts or not report.check.is_of_library_model):
            yield describe_growth(growth, report.system, in_python=self.in_python)
            if not is_cut and _has_constraint_that_does_not_prune(report.system):
                yield (
                    "state_constraint does not prune the search; within_boundary does, and nothing beyond it "
                    "is checked"
                )
            if report.stopped_by == StopReason.MAX_WORK:
                yield f"if the counter has an end, {self._advise_on_limit(report)} to search on"
            if growth.parts:
                return  # no limit is high enough
        if is_cut:
            implicit = implicit_promises(report.system, [verdict.property for verdict in report.verdicts])
            if implicit or any(verdict.outcome is Outcome.UNKNOWN for verdict in report.verdicts):
                yield "to search on, give --max-states, such as 100M"
        elif report.stopped_by == StopReason.MAX_DISK:
            yield f"free some disk space, or choose another disk with {self._spell('--spill')}, to see more"
        elif report.stopped_by == StopReason.MAX_MEMORY:
            yield from self._advise_on_memory(report)
        elif report.stopped_by in _SIZE_LIMITS:
            yield f"raise {self._spell('--' + report.stopped_by.replace('_', '-'))} to see more"
        elif (
            report.statistics.cut
            and report.stopped_by != StopReason.DECIDED
            and not _waits_for_timeout(report)
        ):
            yield f"raise {'the depth' if self.in_python else '--max-depth'} to see more"

    def _advise_on_memory(self, report: CheckRecord) -> Iterator[str]:
        check, statistics = report.check, report.statistics
        text = f"raise {self._spell(limiting_setting(check.limits.max_memory))} to see more"
        may_spill = check.search == "bfs" and not check.spill and not statistics.engine
        if may_spill and not check.time_mode.is_timed and statistics.memory > MIN_SPILLED_BYTES:
            text += f", or keep the states on disk: {'spill=DIR' if self.in_python else '--spill DIR'}"
        yield text
        if statistics.is_saved and statistics.bottleneck and statistics.bottleneck.is_link:
            yield "with many messages on one link, --checkpoint takes more memory, and is about six times as slow"

    def _describe_trial(self, report: CheckRecord) -> str:
        """Return why a check has chosen a bound, and the argument without which it would not end on a fixed design."""
        assert report.growth is not None
        text = f"{report.growth.name} keeps growing, so a bound was tried"
        violations = [verdict for verdict in report.verdicts if verdict.outcome is Outcome.VIOLATED]
        if not violations:
            text += ". A sample run then stalled for thousands of increases, which is probably a bug"
        if all(assumes_endless_traffic(verdict.path) for verdict in violations if verdict.path):
            text += f". If the counter has an end, {self._advise_on_limit(report)} to search on"
        return f"{text}. To check a fix, add {bound_option(report.check.bound, in_python=self.in_python)}"

    def _advise_on_limit(self, report: CheckRecord) -> str:
        """Return how to search beyond a failure that assumes an endless counter."""
        limits = report.check.limits
        if not limits.allows_more_states:
            example = 'max_states="100M"' if self.in_python else "--max-states 100M"
            return f"give a limit such as {example}"
        if limits.max_seconds is None:
            return f"raise {self._spell('--max-states')}"
        return f"raise {self._spell('--max-states')} or the time limit"

    def _spell(self, setting: str) -> str:
        """Return an option as a keyword, if the advice is for Python."""
        is_keyword = self.in_python and setting.startswith("--")
        return setting.removeprefix("--").replace("-", "_") if is_keyword else setting


def _waits_for_timeout(report: CheckRecord) -> bool:
    """Return whether only a timeout that may be missing leaves a report undecided. It would be missing at any depth."""
    return {verdict.undecided_by for verdict in report.verdicts} == {UndecidedBy.HELD_TIMEOUT}


def _assumes_endless_counter(found: Break) -> bool:
    """Return whether a failure without faults may only be a long finite job that the bound has cut short."""
    if found.combination.size:
        return False
    if found.verdict.has_stalled:
        return bool(found.check.bound)
    return assumes_endless_traffic(found.verdict.path or ())


def advise_quick(system: TransitionSystem, *, in_python: bool) -> Iterator[str]:
    """Yield the advice for a protocol that a limit has left undecided."""
    if isinstance(system, System):
        how = "run everyway check with --quick" if in_python else "replace faults and limits with --quick"
        yield f"to try small checks first, {how}"


def _has_constraint_that_does_not_prune(system: TransitionSystem) -> bool:
    if not isinstance(system, System) or not system.protocol.declares_state_constraint():
        return False
    return not hasattr(system.protocol, "within_boundary")
