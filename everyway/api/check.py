"""Checking a system: search it, decide its promises, and tell what was covered."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Unpack

from attrs import evolve, field, frozen

from everyway.deprecated import OldReportAttributes, progress_callback
from everyway.explorer import (
    Check,
    CheckOptions,
    Explored,
    Finding,
    Growth,
    Outcome,
    ProgressCallback,
    Statistics,
    Verdict,
    explore,
    vacuity,
)
from everyway.explorer.check import Properties, SystemOptions, as_system, find_property
from everyway.explorer.implicit import is_implicit, reported
from everyway.explorer.memory import peak
from everyway.explorer.purity import UNCONFIRMED, Purity
from everyway.explorer.searching import RAN_OUT
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.time_limit import TimeLimit
from everyway.explorer.vacuity import assumptions, notices
from everyway.language import UsageError
from everyway.language.errors import exits_refused
from everyway.language.printable import printable
from everyway.language.quantity import Count, parse_count

from .signals import interruptible

if TYPE_CHECKING:
    from everyway.counterexamples.explanation import Explanation
    from everyway.counterexamples.theme import ThemeName
    from everyway.counterexamples.trace import Trace
    from everyway.explorer.distance import Dangers
    from everyway.explorer.large.ranks import Ranks
    from everyway.explorer.mdp.probability import Probability

MIN_STAGE_SHARE, MIN_STAGE_SECONDS = 0.015, 0.15
"""After a time limit is used up, each stage of an explanation still gets this share of it plus these seconds."""
DRAWING_SHARE = 0.1
"""Drawing is aborted when a time limit is exceeded by this share of it."""


@frozen
class Report(OldReportAttributes):
    """The result of a check: a verdict for each property, and how much of the space they cover."""

    check: Check
    """What was asked."""
    verdicts: tuple[Verdict, ...]
    statistics: Statistics
    is_complete: bool
    """Whether every state under the bounds was visited."""
    stopped: str = ""
    """What stopped the search before it was done, in words."""
    stopped_by: str = ""
    """The same as a word for scripts: "max_states", "max_seconds", "max_memory", "max_disk", "max_depth",
    "large_round",
    "interrupt", "decided", or nothing."""
    findings: tuple[Finding, ...] = ()
    """What the verdicts do not cover; see ``notices`` and ``assumptions``."""
    growth: Growth | None = None
    """If a limit on states or time stopped the search: the part of the state that kept growing."""
    search: Explored | None = field(default=None, eq=False, repr=False)
    """The search itself, which knows what else could have happened; see ``everyway.api.explanation``."""
    began: float = field(factory=time.monotonic, eq=False, repr=False, kw_only=True)
    """When the check began, by ``time.monotonic()``."""
    _created: float = field(factory=time.monotonic, init=False, eq=False, repr=False)
    _explained: dict[str, Explanation] = field(factory=dict, init=False, eq=False, repr=False)

    @property
    def outcome(self) -> Outcome:
        """The worst of the verdicts: violated, else unknown, else holds. A strict check with notices is violated."""
        if self.fails_on_notices:
            return Outcome.VIOLATED
        if not self.verdicts and not self.is_complete:
            return Outcome.UNKNOWN
        return Outcome.worst(verdict.outcome for verdict in self.verdicts)

    @property
    def notices(self) -> tuple[Finding, ...]:
        """What never happened, so that a promise may hold vacuously."""
        return notices(self.findings)

    @property
    def assumptions(self) -> tuple[Finding, ...]:
        """What the verdicts take for granted."""
        return assumptions(self.findings)

    @property
    def fails_on_notices(self) -> bool:
        """Whether the check is strict and has notices. Those of a search that was stopped early do not count."""
        is_finished = self.is_complete or self.stopped_by == StopReason.WALKS
        return self.check.strict and is_finished and bool(self.notices)

    @property
    def system(self) -> Any:
        """The system that was checked."""
        return self.check.system

    def __getitem__(self, name: str) -> Verdict:
        """Return the verdict on the property of this name."""
        properties = [verdict.property for verdict in self.verdicts]
        return self.verdicts[properties.index(find_property(name, properties))]

    def trace(self, verdict: Verdict) -> Trace:
        """Return the run that shows a verdict, after running it again under the plain-Python semantics.

        Raises ``UsageError`` if the verdict has none.
        """
        from everyway.counterexamples.replay import replayed

        if verdict.path is None:
            raise UsageError(f"there is no schedule to show for '{verdict.property.name}'.")
        return replayed(
            self.system,
            verdict.property,
            [(visit.action, visit.state) for visit in verdict.path],
            is_violation=verdict.outcome is Outcome.VIOLATED,
            is_shortest=verdict.is_shortest,
            remark=verdict.why,
            loop=verdict.loop,
            timing=self.check.timing,
            times=verdict.times,
        )

    def shown(self) -> Verdict | None:
        """Return the verdict whose run is drawn: of the violations the shortest, or else the first witness."""
        drawn = [verdict for verdict in self.verdicts if verdict.path is not None]
        return min(
            drawn,
            key=lambda verdict: (verdict.outcome is not Outcome.VIOLATED, verdict.length or 0),
            default=None,
        )

    def draw(self, path: str | Path, *, theme: ThemeName = "light") -> Path:
        """Save the picture of the shortest counterexample; without one, of the first witness.

        Args:
            path: where; ``.svg``, ``.png``, ``.pdf`` or ``.gv`` chooses the format, and ``.html`` the whole page.
            theme: ``"light"``, ``"dark"``, or for SVG ``"auto"`` to follow the reader's browser.

        Raises ``UsageError`` if there is nothing to draw, or no such format.
        """
        path = Path(path)
        if path.suffix.lower() in (".html", ".htm"):
            from everyway.reports.run_page import run_page

            path.write_text(run_page(self), encoding="utf-8")
            return path
        from everyway.counterexamples.render import save

        verdict = self.shown()
        if verdict is None:
            raise UsageError("there is nothing to draw: no counterexample was found.")
        return save(self.trace(verdict), path, theme)

    def _repr_html_(self) -> str:
        """Return the run page in a frame, for notebooks."""
        from everyway.reports.run_page import framed

        return framed(self)

    @cached_property
    def dangers(self) -> Dangers:
        """How near the states that were searched are to breaking each promise."""
        from everyway.explorer.distance import Dangers

        search = self.search
        if (
            self.stopped_by == StopReason.DECIDED and self.check.timing is None
        ):  # what comes after the violation matters here
            limits = evolve(self.check.limits, max_seconds=self.patience)
            search = explore(
                evolve(self.check.with_implicit_promises(), limits=limits, stop_when_decided=False)
            )
        return Dangers(search, self.patience)

    @property
    def patience(self) -> float:
        """How many seconds each stage of explaining the report may take: as long as its check, but from 2 to 20.

        There are up to three: searching on after a violation, the dangers, and further checks. Under a limit on time
        they share what the check has left of it, but each has a little time.
        """
        spent, limit = self.statistics.seconds, self.check.limits.max_seconds
        # Whoever pressed Ctrl-C waits for the program to end.
        usual = 2.0 if self.stopped_by == StopReason.INTERRUPT else min(max(spent, 2.0), 20.0)
        if limit is None:
            return usual
        left = limit - max(spent, self._created - self.began)  # deciding properties takes time too
        if self.search is not None:
            left -= self.search.time_limit.reserved
        return min(usual, max(left / 3, MIN_STAGE_SHARE * limit + MIN_STAGE_SECONDS))

    @property
    def drawing_deadline(self) -> float:
        """When a command gives up drawing the report, by ``time.monotonic()``."""
        limit = self.check.limits.max_seconds
        return math.inf if limit is None else self.began + (1 + DRAWING_SHARE) * limit

    def explanation(self, verdict: Verdict, trace: Trace | None = None) -> Explanation:
        """Return why a run broke its promise: the faults that it took, and which other steps would have saved it.

        It takes further checks, for which there is time as ``patience`` says.

        Args:
            verdict: one with a run.
            trace: that run, if it was replayed already.
        """
        from .explanation import explain

        name = verdict.property.name
        if name not in self._explained:
            runs = {one.path for one in self.verdicts if one.outcome is Outcome.VIOLATED}
            seconds = 0.4 * self.patience / max(len(runs), 1)
            trace = trace or self.trace(verdict)
            self._explained[name] = explain(self.check, verdict, trace, self.dangers, seconds)
        return self._explained[name]

    def __repr__(self) -> str:
        parts = [f"{self.system}: {', '.join(repr(verdict) for verdict in self.verdicts)}"]
        parts += [f"assumes: {finding.text}" for finding in self.assumptions]
        if self.fails_on_notices:
            parts += [f"fails as strict: {finding.text}" for finding in self.notices]
        return printable(f"<{'; '.join(parts)}>")


@exits_refused()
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
    with interruptible() as heeding:
        return run(
            asked, on_progress=heeding(on_progress), checkpoints=checkpoints, resumes=resumes, request=request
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
    ran_out = exploration.stopped_by in RAN_OUT
    growth = exploration.time_limit.tried(exploration.growth) if ran_out else None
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
    if not time_limit.allows(partial(purity.confirm, check.limits, states)):
        found += (UNCONFIRMED,)
    statistics.peak = peak()
    return found


@exits_refused()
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
