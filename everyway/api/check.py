"""Checking a system: search it, decide its promises, and tell what was covered."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Unpack

from everyway.deprecated import progress_callback
from everyway.explorer import (
    Check,
    CheckOptions,
    Finding,
    Outcome,
    ProgressCallback,
    Statistics,
    Verdict,
    explore,
    vacuity,
)
from everyway.explorer.check import Properties, SystemOptions, as_system
from everyway.explorer.implicit import is_implicit, reported
from everyway.explorer.memory import peak
from everyway.explorer.purity import UNCONFIRMED, Purity
from everyway.explorer.searching import RESUMABLE_REASONS
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.time_limit import TimeLimit
from everyway.language.errors import forbid_exit
from everyway.language.quantity import Count, parse_count

from .report import Report
from .signals import interruptible

if TYPE_CHECKING:
    from everyway.explorer.large.ranks import Ranks
    from everyway.explorer.mdp.probability import Probability


@forbid_exit()
def check(
    subject: Any,
    properties: Properties = None,
    *,
    on_progress: ProgressCallback | None = None,
    checkpoints: Path | str | None = None,
    resumes: bool = False,
    request: Mapping[str, Any] | None = None,
    watcher: ProgressCallback | None = None,
    threads: int | None = None,
    **options: Unpack[CheckOptions],
) -> Report:
    """Check a protocol under faults, a system, or any object with ``initial()`` and ``steps(state)``.

    >>> from everyway.models.two_phase_commit import TwoPhaseCommit
    >>> check(TwoPhaseCommit(participants=2), "agreement", crashes=1)["agreement"]
    <agreement holds>

    Args:
        subject: what to check; of a protocol's class, the one with the default parameters.
        properties: what to decide, as properties or by name; by default what the protocol promises.
        on_progress: called several times a second.
        checkpoints: a folder in which the search is kept, every few minutes and when it is stopped.
        resumes: go on from the checkpoint in that folder.
        request: stored with the checkpoint: how the check was asked for.
        watcher: deprecated: use ``on_progress``.
        threads: deprecated: has no effect.
        options: faults, bounds, and how to search; ``everyway.explorer.CheckOptions`` explains each.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if the arguments make no sense together.
    """
    on_progress = progress_callback(on_progress, watcher, threads)
    asked = Check.of(subject, properties, **options)
    with interruptible() as stop_on_signal:
        return run(
            asked,
            on_progress=stop_on_signal(on_progress),
            checkpoints=checkpoints,
            resumes=resumes,
            request=request,
        )


def run(
    check: Check,
    *,
    on_progress: ProgressCallback | None = None,
    checkpoints: Path | str | None = None,
    resumes: bool = False,
    request: Mapping[str, Any] | None = None,
    ranks: Ranks | None = None,
) -> Report:
    """Run a check; ``request`` and ``ranks`` are as for ``explorer.explore``, and the rest is as for ``check``."""
    began = time.monotonic()
    searched = check.with_implicit_promises()
    purity = Purity(check.system, searched.properties)
    exploration = explore(
        searched,
        on_progress=on_progress,
        checkpoints=checkpoints,
        resumes=resumes,
        request=request,
        ranks=ranks,
    )
    verdicts = exploration.verdicts()
    ran_out = exploration.stopped_by in RESUMABLE_REASONS
    growth = exploration.time_limit.try_call(exploration.growth) if ran_out else None
    statistics = exploration.statistics
    found = findings(
        check,
        statistics,
        purity,
        exploration.time_limit,
        statistics.states,
        is_complete=exploration.is_complete,
    )
    return Report(
        check,
        reported(verdicts),
        statistics,
        exploration.is_complete,
        exploration.limit_description,
        exploration.stopped_by or (StopReason.MAX_DEPTH if statistics.cut else ""),
        (*found, *_undecided(verdicts)),
        growth,
        exploration,
        began=began,
    )


def _undecided(verdicts: Sequence[Verdict]) -> Iterator[Finding]:
    """Yield an assumption for each implicit promise that is undecided although all that was asked for holds."""
    asked = [one for one in verdicts if not is_implicit(one.property)]
    if asked and all(one.outcome is Outcome.HOLDS for one in asked):
        for one in verdicts:
            if one.outcome is Outcome.UNKNOWN:
                text = f"'{one.property.name}' was checked only in the states that were visited"
                yield Finding("implicit-promise-undecided", text, is_assumption=True)


def findings(
    check: Check,
    statistics: Statistics,
    purity: Purity,
    time_limit: TimeLimit,
    states: int,
    *,
    is_complete: bool = True,
) -> tuple[Finding, ...]:
    """Return the findings of a search that found ``states`` states, and confirm that the model is pure."""
    found = vacuity(check.system, statistics, check.properties, is_complete=is_complete) + purity.findings()
    if not time_limit.completes(partial(purity.confirm, check.limits, states)):
        found += (UNCONFIRMED,)
    statistics.peak = peak()
    return found


@forbid_exit()
def probability(
    subject: Any,
    goal: Any,
    *,
    reward: Callable[[Any, Any, Any], float] | None = None,
    max_states: Count | None = None,
    **options: Unpack[SystemOptions],
) -> Probability:
    """Return how likely a goal is to be reached, and how long that takes: the least and the most.

    Steps that handlers return with weights (``Step.weighted``) are left to chance; everything else is up to an
    adversary: who acts, which message arrives, what fails. See ``docs/probability.md``.

    Args:
        subject: as for ``check``, like the faults and the network.
        goal: a predicate of a state.
        reward: what a step counts, of the state before, the action and the state after; by default 1.
        max_states: the most states to explore, by default 200,000.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if there are too many states, or the arguments make no sense together.
    """
    from everyway.explorer.mdp.probability import probability as of_system

    return of_system(
        as_system(subject, **options), goal, reward=reward, max_states=parse_count(max_states, "max_states")
    )
