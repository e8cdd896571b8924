"""The automatic search under durations finds the bug behind a long timer, and ends soon after a bug."""

import math

import pytest
from attrs import frozen
from testkit.long_timer_designs import Evicting, Pruning

from everyway import Message, Node, Outcome, Protocol, always, climb, durable, on, timeout
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.engine_checks import check_by_method
from everyway.explorer.decide import AuditExtent
from everyway.explorer.engine import Allowance
from everyway.explorer.portfolio.methods import Method
from everyway.language import Faults

QUICK = {"within": math.inf, "quick": True, "stop_at_bug": True, "workers": 1}


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "promise"),
    [(Evicting(), "all are listed"), (Evicting(), "all can be listed"), (Pruning(), "the cluster is whole")],
)
def test_a_lock_out_is_found_and_little_work_follows(model, promise):
    work_at_the_bug = []

    def watch(progress):
        if progress.has_found_bug and not work_at_the_bug:
            work_at_the_bug.append(progress.work)

    found = climb(model, [promise], max_work=20, on_progress=watch, **QUICK)
    assert found.outcome is Outcome.VIOLATED
    assert work_at_the_bug[0] < 2.5
    assert found.work - work_at_the_bug[0] < max(1.5, work_at_the_bug[0])


class Beat(Message): ...


@frozen
class Beating(Node):
    has_heard: bool = durable(False)

    @timeout(after="1s")
    def beat(self):
        return self.send("B" if self.id == "A" else "A", Beat())

    @on(Beat)
    def hear(self):
        return self.become(has_heard=True)


class Pair(Protocol):
    def nodes(self):
        return {"A": Beating(), "B": Beating()}

    def promises(self):
        return [always(lambda world: world["A"].has_heard in (False, True), name="is a flag")]


def test_a_copy_that_one_check_withholds_does_not_count_for_the_next():
    checker = CachedChecker(Check.of(Pair()))

    def withholds(**faults):
        check = checker.check_under(Faults(**faults))
        return check_by_method(check, Method.EXPLICIT, Allowance(1), AuditExtent.SMALL).has_withheld_copy

    assert [withholds(partitions=1), withholds(losses=1)] == [True, False]
