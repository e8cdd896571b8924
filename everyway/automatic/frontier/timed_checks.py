"""Checks of the automatic search under time bounds. They search zones, and share nothing with each other."""

from __future__ import annotations

import math

from attrs import evolve

from everyway.explorer.audit import Audit, audit
from everyway.explorer.check import Check
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.purity import Purity
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.timed.covering import CoveringSearch
from everyway.explorer.timed.search import TimedSearch
from everyway.explorer.verdict import Outcome

from .cached_checker import MIN_AUDIT_WORK, CheckResult, violations_in
from .coverage import measure_coverage
from .inference import parts_read
from .work import Effort, work_of


class _LimitedSearch(TimedSearch):
    """A search over zones with a work limit."""

    max_work = math.inf
    waiting = 0
    """How many zones were found but not expanded when it stopped."""

    @property
    def effort(self) -> Effort:
        """The counts of the search so far."""
        return Effort(timed_transitions=self.statistics.transitions)

    def _must_stop(self, frontier: int) -> bool:
        if not self.stopped_by and work_of(self.effort) > self.max_work:
            self.stopped_by, self.waiting = StopReason.MAX_STATES, frontier
        return super()._must_stop(frontier)


class _LimitedCoveringSearch(_LimitedSearch, CoveringSearch):
    """The same with covering."""


def check_with_zones(
    check: Check,
    skipped: frozenset[str],
    max_work: float,
    limits: Limits,
    on_progress: ProgressCallback | None = None,
    *,
    tests_purity: bool = True,
    covers: bool = False,
) -> CheckResult:
    """Decide the promises that are not skipped under the time bounds of a check, within a work limit.

    With ``covers``, it is a check of the reduced search, and may leave some promises to the other checks.

    Raises ``ModelError`` if the model raises an exception or is impure.
    """
    assert check.timing is not None
    properties = [prop for prop in check.properties if prop.name not in skipped]
    purity = Purity(check.system, properties) if tests_purity else None
    search = (_LimitedCoveringSearch if covers else _LimitedSearch)(
        check.system,
        check.timing,
        properties,
        limits=evolve(limits, max_states=None) if covers else limits,
        on_progress=on_progress,
        stop_when_decided=True,
        simulates=True,
    )
    search.max_work = max_work
    verdicts, audited = search.run().verdicts(), Audit(())
    if purity is not None:
        min_work = None if search.is_complete and purity.has_user_code else MIN_AUDIT_WORK
        audited = audit(check.system, search, verdicts, purity, timing=check.timing, min_work=min_work)
    stopped_by = search.stopped_by or ("" if audited.is_finished else StopReason.MAX_SECONDS)
    held = [verdict.property.name for verdict in verdicts if verdict.outcome is Outcome.HOLDS]
    irreducible = [
        prop.name
        for prop in properties
        if isinstance(search, CoveringSearch) and not search.is_preserved(prop)
    ]
    return CheckResult(
        search.statistics.states,
        not stopped_by,
        stopped_by.startswith("max_"),
        stopped_by,
        violations_in(verdicts),
        frozenset(held if audited.is_finished else ()),
        measure_coverage(check.system, properties, search.statistics, search.actions, audited.findings),
        stuck_call=search.time_limit.stuck_call,
        effort=search.effort,
        max_work=max_work if stopped_by == StopReason.MAX_STATES else 0,
        waiting=search.waiting,
        parts_read=parts_read(check.system, properties, search.reads_of),
        is_from_reduced_search=covers,
        irreducible=frozenset(irreducible),
    ).revised(audited)
