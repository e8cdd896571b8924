"""``CheckRecord``: what a single check has found. The public ``Report`` adds the methods that draw and explain it."""

from __future__ import annotations

import math
import time
from functools import cached_property
from typing import Any

from attrs import evolve, field, frozen

from everyway.explorer import Check, Explored, Finding, Growth, Outcome, Statistics, Verdict
from everyway.explorer.check import NO_FAULT_TRIED, find_property
from everyway.explorer.conclusion.assumptions import all_assumptions, assumed_repairs
from everyway.explorer.conclusion.rules import fails_strict
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.mistakes.vacuity import assumptions, notices
from everyway.invariants.machinery.property import PropertyKind
from everyway.support.printable import printable
lazy from everyway.explorer.engines.distance import ViolationDistances

MAX_STAGE_SECONDS = 60.0
"""The longest time for a stage of an explanation, if the check has a time limit."""
INTERRUPTED_STAGE_SECONDS = 2.0
"""After Ctrl-C the user expects a quick exit."""
MIN_STAGE_SHARE, MIN_STAGE_SECONDS = 0.015, 0.15
"""The minimum time for each stage of an explanation, even past the time limit: this share of it plus these seconds."""
DRAWING_SHARE = 0.1
"""Drawing is aborted when a time limit is exceeded by this share of it."""


def is_safety(verdict: Verdict) -> bool:
    """Return whether a verdict is about an invariant or a step property. Reports show such a violation first."""
    return verdict.property.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)


@frozen
class CheckRecord:
    """The result of a check: a verdict for each property, and how much of the state space was searched."""

    check: Check
    """The system, properties and options that were checked."""
    verdicts: tuple[Verdict, ...]
    statistics: Statistics
    is_complete: bool
    """Whether every state under the bounds was visited."""
    stopped: str = ""
    """Why the search stopped early, as text. It may be complete, if only the work after the search was cut short."""
    stopped_by: str = ""
    """Why the search stopped early: "max_states", "max_seconds", "max_memory", "max_disk", "max_depth", "large_round",
    "interrupt", "decided", "audit", "max_work", "not_reducible" or "walks". Empty if nothing stopped it."""
    findings: tuple[Finding, ...] = ()
    """Caveats to the verdicts; see ``notices`` and ``assumptions``."""
    growth: Growth | None = None
    """If the search was stopped early: the part of the state that kept growing."""
    search: Explored | None = field(default=None, eq=False, repr=False)
    """The finished search, with the state graph that explanations use."""
    began: float = field(factory=time.monotonic, eq=False, repr=False, kw_only=True)
    """When the check began, by ``time.monotonic()``."""
    is_trial: bool = field(default=False, kw_only=True)
    """Whether the check has chosen its own bound, because of ``growth``, and has found a failure within it."""
    _created: float = field(factory=time.monotonic, init=False, eq=False, repr=False)
    cases: dict[int, Any] = field(factory=dict, init=False, eq=False, repr=False)
    """The cache of ``case_in``, by the identity of the verdict."""

    def __bool__(self) -> bool:
        return self.outcome is Outcome.HOLDS

    @property
    def outcome(self) -> Outcome:
        """The worst of the verdicts; unknown if nothing is promised; violated if it is strict and has notices."""
        if self.fails_on_notices:
            return Outcome.VIOLATED
        return Outcome.worst([verdict.outcome for verdict in self.verdicts] or [Outcome.UNKNOWN])

    @property
    def notices(self) -> tuple[Finding, ...]:
        """Faults, messages, handlers and premises that never occurred. A promise may hold vacuously because of them."""
        return notices(self.findings)

    @property
    def assumptions(self) -> tuple[Finding, ...]:
        """Everything that the verdicts assume: the rules of the settings, and then what the search has found."""
        return all_assumptions(self.check, (*assumed_repairs(self.check, self.verdicts), *self.findings))

    @property
    def fails_on_notices(self) -> bool:
        """Whether the check is strict and has notices. Those that the rest of a search might refute do not count."""
        is_finished = self.is_complete or self.stopped_by == StopReason.WALKS
        is_interrupted = self.stopped_by == StopReason.INTERRUPT
        return self.check.strict and fails_strict(
            self.findings, is_complete=is_finished, is_interrupted=is_interrupted
        )

    @property
    def system(self) -> Any:
        """The system that was checked."""
        return self.check.system

    def __getitem__(self, name: str) -> Verdict:
        """Return the verdict on the property with this name. Raises ``UsageError`` if there is none."""
        properties = [verdict.property for verdict in self.verdicts]
        return self.verdicts[properties.index(find_property(name, properties))]

    @cached_property
    def _with_repairs(self) -> dict[str, Verdict | None]:
        """The verdicts that ``results_with_repairs`` has found, by the name of the promise."""
        return {}

    def shown(self) -> Verdict | None:
        """Return the verdict that ``draw`` shows, unless it shows an unconfirmed run; None if there is none.

        That is the shortest counterexample, safety first; else a goal that is never reached; else a witness.
        """
        drawn = [verdict for verdict in self.verdicts if verdict.has_run]
        return min(
            drawn,
            key=lambda verdict: (
                verdict.outcome is not Outcome.VIOLATED,
                not is_safety(verdict),
                verdict.path is None,
                verdict.length or 0,
            ),
            default=None,
        )

    @cached_property
    def dangers(self) -> ViolationDistances:
        """The distance to violation of each searched state, for each property."""
        from .follow_up import decide_further, further_limits, skipping_unfit_checks

        search = self.search
        if self.stopped_by == StopReason.DECIDED and not self.check.time_mode.is_timed:
            # Distances also need the states after the first violation.
            limits = further_limits(self.check, 2 * self.statistics.states, self.patience)
            limits = evolve(limits, max_depth=self.check.limits.max_depth)
            whole = evolve(self.check.with_implicit_promises(), stop_when_decided=False)
            search = None
            with skipping_unfit_checks():
                decision = decide_further(whole, limits)
                search = None if decision.audit.difference else decision.search
        return ViolationDistances(search, self.patience)

    @property
    def patience(self) -> float:
        """The wall-clock limit of each stage of an explanation; infinite without a time limit or an interrupt.

        There are up to three stages: continuing the search past a violation, computing distances, and running further
        checks. Under a time limit they share the remaining time, but each gets a small minimum.
        """
        spent, limit = self.statistics.seconds, self.check.limits.max_seconds
        is_interrupted = self.stopped_by == StopReason.INTERRUPT
        usual = INTERRUPTED_STAGE_SECONDS if is_interrupted else MAX_STAGE_SECONDS
        if limit is None:
            return usual if is_interrupted else math.inf
        left = limit - max(spent, self._created - self.began)  # deciding properties takes time too
        if self.search is not None:
            left -= self.search.time_limit.reserved
        return min(usual, max(left / 3, MIN_STAGE_SHARE * limit + MIN_STAGE_SECONDS))

    @property
    def drawing_deadline(self) -> float:
        """The ``time.monotonic()`` value at which a command stops drawing the report."""
        limit = self.check.limits.max_seconds
        return math.inf if limit is None else self.began + (1 + DRAWING_SHARE) * limit

    def __repr__(self) -> str:
        parts = [f"{self.system}: {', '.join(repr(verdict) for verdict in self.verdicts)}"]
        parts += [f"assumes: {finding.text}" for finding in assumptions(self.findings)]
        if self.check.omits_faults and self.outcome is not Outcome.VIOLATED:
            parts.append(NO_FAULT_TRIED.text)
        if self.fails_on_notices:
            parts += [f"fails as strict: {finding.text}" for finding in self.notices]
        return printable(f"<{'; '.join(parts)}>")
