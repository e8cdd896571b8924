"""Decision diagrams in the automatic search: a second way to search a large configuration completely.

Saturation is orders of magnitude faster than enumeration on some protocols, and slower on others. So it is tried with a
small, fixed amount of work before an expensive check is continued, and abandoned for a model on which it keeps failing.
"""

from __future__ import annotations

from contextlib import suppress

from attrs import define, field

from everyway.explorer.audit import Audit, audit
from everyway.explorer.check import Check
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.purity import Purity
from everyway.explorer.time_limit import ProgressCallback
from everyway.explorer.verdict import Outcome

from .cached_checker import MIN_AUDIT_WORK, CheckResult, violations_in
from .configurations import Configuration
from .coverage import measure_coverage
from .inference import parts_read
from .work import Effort

MIN_STATES = 100_000
"""Diagrams are tried only after a check that visited at least this many states without finishing."""
STATES_PER_WORK = 200_000
"""The typical speed of an explicit search. A try counts as a success only if it was faster."""
DIAGRAM_WORK, DEFAULT_CONFIGURATION_WORK = 2.0, 5.0
"""The work limit of one try. The default configuration gets more, because the verdict depends on it."""
MAX_BUDGET_SHARE = 0.25
"""A try may take at most this share of the remaining budget."""
DIAGRAM_WIDTH = 0
"""Stands for the beam width in the journal's key of a check with diagrams."""
SPARE_FAILURES = 2
"""Diagrams are abandoned when their failures exceed their successes by this number."""


@define
class DiagramPolicy:
    """Decides which configurations are tried with diagrams. Each is tried at most once."""

    default: Configuration
    _tried: set[Configuration] = field(factory=set, init=False)
    _credit: int = field(default=SPARE_FAILURES, init=False)
    """A try costs 1 when it starts, and a success earns 2."""

    def work_for(self, config: Configuration, states: int, work_left: float) -> float:
        """Return the work limit of a try before the next explicit check of a configuration; 0 for no try."""
        is_default = config == self.default
        work = DEFAULT_CONFIGURATION_WORK if is_default else DIAGRAM_WORK
        if config in self._tried or states < MIN_STATES or work > MAX_BUDGET_SHARE * work_left:
            return 0
        return work if self._credit > 0 or is_default else 0

    def start(self, config: Configuration) -> None:
        """Record that a try has started."""
        self._tried.add(config)
        self._credit -= 1

    def record(self, result: CheckResult) -> None:
        """Record the result of a try."""
        if result.is_complete and result.states >= STATES_PER_WORK * result.effort.diagram_work:
            self._credit += 2


def check_with_diagrams(
    check: Check,
    skipped: frozenset[str],
    max_work: float,
    limits: Limits,
    on_progress: ProgressCallback | None = None,
    *,
    tests_purity: bool = True,
) -> CheckResult:
    """Decide the promises that are not skipped by saturation.

    If the engine does not support the check or exceeds ``max_work``, the result is incomplete and has only the
    violations found so far. Raises ``ModelError`` if the model raises an exception or is impure.
    """
    from everyway.explorer.diagrams.adapter import UnsupportedError
    from everyway.explorer.diagrams.search import WORK_PER_SECOND, DiagramSearch

    properties = [prop for prop in check.properties if prop.name not in skipped]
    purity = Purity(check.system, properties) if tests_purity else None
    search = DiagramSearch(
        check.system, properties, limits=limits, on_progress=on_progress, max_work=max_work * WORK_PER_SECOND
    )
    verdicts = None
    with suppress(UnsupportedError):
        verdicts = search.run().verdicts()
    effort = Effort(diagram_work=search.work / WORK_PER_SECOND)
    broken, audited = violations_in(verdicts or ()), Audit(())
    read = parts_read(check.system, properties, search.reads_of)
    if purity is not None:
        min_work = None if verdicts and search.is_complete and purity.has_user_code else MIN_AUDIT_WORK
        audited = audit(check.system, search, verdicts or (), purity, min_work=min_work)
    if verdicts is None or not search.is_complete or not audited.is_finished:
        # Running out of memory is the diagrams' failure only; a beam search may still fit.
        stopped_by = search.time_limit.reason or StopReason.MAX_STATES
        stuck_call = search.time_limit.stuck_call
        return CheckResult(
            0,
            False,
            True,
            stopped_by,
            broken,
            frozenset(),
            stuck_call=stuck_call,
            effort=effort,
            parts_read=read,
        )
    held = frozenset(one.property.name for one in verdicts if one.outcome is Outcome.HOLDS)
    assert search.space is not None
    # Saturation learns an event only in a state that enables it.
    actions = {event.action for _, events in search.space.groups() for event in events}
    coverage = measure_coverage(check.system, properties, search.statistics, actions, audited.findings)
    return CheckResult(
        search.statistics.states, True, False, "", broken, held, coverage, effort=effort, parts_read=read
    ).revised(audited)
