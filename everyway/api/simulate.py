"""Simulating a system: random walks through it, where a check would take too long."""

from __future__ import annotations

from typing import Any, Unpack

from attrs import field, frozen

from everyway.deprecated import progress_callback
from everyway.explorer import Check, CheckOptions, Limits, Outcome, ProgressCallback
from everyway.explorer.check import Properties
from everyway.explorer.implicit import reported
from everyway.explorer.purity import Purity
from everyway.explorer.stop_reason import StopReason
from everyway.language import UsageError
from everyway.language.errors import forbid_exit
from everyway.language.quantity import Count, Duration, parse_count, parse_duration

from .check import findings
from .report import Report
from .signals import interruptible

DEFAULT_WALKS = 10_000
DEFAULT_STEPS = 200
DEFAULT_FAULT_RATE = 0.1


@frozen(repr=False)
class Simulation(Report):
    """What some random walks found: violations and witnesses, but never that a promise holds.

    In ``statistics``, ``states`` and ``spent`` are of distinct states, as far as they are told apart. ``ends`` counts
    the walks after which nothing but faults could happen, ``cut`` those that were given up at their longest.
    ``transitions`` are all steps that could be taken where a walk came by, as often as it did.
    """

    walks: int = field(default=0, kw_only=True)
    """How many walks were done."""
    unfinished: int = field(default=0, kw_only=True)
    """How many more had set out when time was up, or Ctrl-C was pressed."""
    seed: int = field(default=0, kw_only=True)
    """What the walks were drawn from."""
    fault_rate: float = field(default=DEFAULT_FAULT_RATE, kw_only=True)
    """How likely a step was a fault where one could happen."""
    steps_taken: int = field(default=0, kw_only=True)
    """How many steps all walks took together."""
    distinct: int | None = field(default=None, kw_only=True)
    """How many distinct states were visited; None if they were too many to tell."""

    @property
    def outcome(self) -> Outcome:
        """Violated, or unknown: there may always be more than what was seen."""
        if self.fails_on_notices or any(verdict.outcome is Outcome.VIOLATED for verdict in self.verdicts):
            return Outcome.VIOLATED
        return Outcome.UNKNOWN


@forbid_exit()
def simulate(
    subject: Any,
    properties: Properties = None,
    *,
    walks: Count = DEFAULT_WALKS,
    steps: Count = DEFAULT_STEPS,
    seed: Count = 0,
    fault_rate: float = DEFAULT_FAULT_RATE,
    max_seconds: Duration | None = None,
    on_progress: ProgressCallback | None = None,
    watcher: ProgressCallback | None = None,
    threads: int | None = None,
    **options: Unpack[CheckOptions],
) -> Simulation:
    """Walk at random through a protocol under faults, a system, or any object with ``initial()`` and ``steps(state)``.

    Each walk begins at a start and takes, again and again, one of the steps that change something, until nothing but
    faults can happen. Where faults can happen too, it takes one with a probability of ``fault_rate``: its kind is drawn
    (a crash, a loss, ...), and then which of that kind, all of them alike likely. Else it takes one of the other steps,
    all of them alike likely. The shortest walk that violates a promise is reported; a shorter schedule
    may exist.

    Args:
        subject: as for ``check``, like ``properties`` and the options.
        walks: how many walks.
        steps: the most steps of a walk.
        seed: what the walks are drawn from: the same seed gives the same walks, on any machine and engine; with
            more walks, those of before and others.
        fault_rate: how likely a step is a fault where one could happen, from 0 to 1.
        max_seconds: when to stop although walks are left.
        on_progress: called several times a second.
        watcher: deprecated: use ``on_progress``.
        threads: deprecated: has no effect.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if the arguments make no sense together.

    >>> from everyway.models.two_phase_commit import TwoPhaseCommit
    >>> simulate(TwoPhaseCommit(), walks=100)["commit is possible"]
    <commit is possible holds in 7 steps>
    """
    from everyway.explorer.simulation.walks import walk

    on_progress = progress_callback(on_progress, watcher, threads)
    walks, steps = parse_count(walks, "walks"), parse_count(steps, "steps")
    max_seconds = parse_duration(max_seconds, "max_seconds")
    for name in ("search", "limits", "timing", "symmetry", "stop_when_decided"):
        if options.get(name) is not None:
            raise UsageError(
                f"random walks have no use for {name}; bound them by walks, steps and max_seconds."
            )
    options["search"] = "walks"
    options["limits"] = Limits(max_depth=steps, max_states=None, max_seconds=max_seconds)
    check = Check.of(subject, properties, **options)
    properties = check.with_implicit_promises().properties
    purity = Purity(check.system, properties)
    with interruptible() as stop_on_signal:
        walked = walk(
            check.system,
            properties,
            engine=check.engine,
            walks=walks,
            steps=steps,
            seed=parse_count(seed, "seed"),
            fault_rate=fault_rate,
            max_seconds=max_seconds,
            on_progress=stop_on_signal(on_progress),
        )
    return Simulation(
        check,
        reported(walked.verdicts()),
        walked.statistics,
        is_complete=False,
        stopped=walked.limit_description,
        stopped_by=walked.stopped_by or StopReason.WALKS,
        findings=findings(
            check,
            walked.statistics,
            purity,
            walked.time_limit,
            walked.distinct or walked.taken,
            is_complete=False,
        ),
        walks=walked.done,
        unfinished=walked.begun - walked.done,
        seed=walked.seed,
        fault_rate=walked.fault_rate,
        steps_taken=walked.taken,
        distinct=walked.distinct,
    )
