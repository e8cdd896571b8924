"""Counts the work of a test's searches, so that the tests outside the campaign stay short on every machine.

The unit is that of ``--max-work``: about a second of CPU time, computed from counts. The searches of a command in
a subprocess, of the provers and of ``everyway.live`` are not counted.
"""

from contextlib import contextmanager

import pytest

MAX_WORK = 12
"""The limit of one test that does not belong to the campaign."""
SHORT_SECONDS = 15
"""A test with a time limit this short counts no work. It ends soon anyway, and its work depends on the machine."""


class WorkMeter:
    """Adds up the work of single searches, and that of automatic searches with their workers."""

    def __init__(self):
        self.statistics = []
        self.charged = 0.0
        self.in_other_processes = 0.0
        self.time_limits = []

    @property
    def work(self):
        if any(seconds is not None and seconds <= SHORT_SECONDS for seconds in self.time_limits):
            return 0.0
        # An automatic search is also charged for the searches that it runs in this process.
        return max(self.charged, sum(one.work for one in self.statistics)) + self.in_other_processes


_running = []


def add_work_of_another_process(work):
    for meter in _running:
        meter.in_other_processes += work


@contextmanager
def counting_work():
    """Yield a meter for the searches in the block. No wrapped method calls a model, or changes its result."""
    from everyway.explorer.automatic.frontier.checks.work import WorkBudget
    from everyway.explorer.automatic.frontier.ending import ClimbLimits
    from everyway.explorer.engines.bounded_search import BoundedSearch

    meter = WorkMeter()
    initialize, charge = BoundedSearch.__init__, WorkBudget.charge
    initialize_limits = ClimbLimits.__init__

    def initialize_and_record(search, *arguments, **keywords):
        initialize(search, *arguments, **keywords)
        meter.statistics.append(search.statistics)
        meter.time_limits.append(search.limits.max_seconds)

    def record_time_limit(limits, within, *arguments, **keywords):
        initialize_limits(limits, within, *arguments, **keywords)
        meter.time_limits.append(within)

    def charge_and_record(budget, *arguments, **keywords):
        work = charge(budget, *arguments, **keywords)
        meter.charged += work
        return work

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BoundedSearch, "__init__", initialize_and_record)
        patch.setattr(WorkBudget, "charge", charge_and_record)
        patch.setattr(ClimbLimits, "__init__", record_time_limit)
        _running.append(meter)
        try:
            yield meter
        finally:
            _running.pop()


@contextmanager
def limiting_work(item):
    """Record the work of a test, and fail the test if that is too much."""
    with counting_work() as meter:
        yield
    item.user_properties.append(("work", round(meter.work, 2)))
    if meter.work > MAX_WORK and not any(map(item.get_closest_marker, ("campaign", "overpriced"))):
        pytest.fail(
            f"the searches of this test took {meter.work:.1f} units of work, and the limit is {MAX_WORK}. "
            "Use a smaller model or a smaller max_work, or give the test the mark 'campaign'.",
            pytrace=False,
        )
