"""The command that tests a fix, and the verdict, are about the run that the automatic search has drawn."""

import math

import pytest
from attrs import evolve, frozen

from everyway import (
    Message,
    Process,
    Protocol,
    always,
    choice,
    climb,
    durable,
    on,
    restart,
    timeout,
    volatile,
)
from everyway.answer.answer import FrontierAnswer
from everyway.answer.drawn_runs import breaks_to_draw
from everyway.answer.shown_breaks import break_to_show
from everyway.api import recheck
from everyway.api.recheck import recheck_commands
from everyway.explorer.automatic.frontier.frontier import Combination
from everyway.reports.frontier_verdict import describe_ending


class Charge(Message): ...


class Charged(Message): ...


@frozen
class Client(Process):
    status: str = durable("new")
    attempt: int = durable(1)
    is_backing_off: bool = volatile(False)

    @choice
    def pay(self):
        if self.status == "new":
            return self.become(status="pending").call("provider", Charge())

    @on(Charged)
    def finish(self):
        return self.become(status="paid")

    @timeout(after="30s", awaiting="calls")
    def back_off(self):
        return self.become(status="failed") if self.attempt == 5 else self.become(is_backing_off=True)

    @timeout(after="1..8s")
    def retry(self):
        if self.is_backing_off:
            return self.become(is_backing_off=False, attempt=self.attempt + 1).call("provider", Charge())

    @restart
    def resume(self):
        if self.status == "pending":
            return self.back_off()


@frozen
class Provider(Process):
    can_crash = False
    has_key: bool = durable(False)
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        return self.become(has_key=True, charges=self.charges + (not self.has_key)).answer(Charged())

    @timeout(after="24h", awaiting="id")
    def forget_key(self):
        if self.has_key:
            return self.become(has_key=False)


@always
def charged_once(world):
    return world["provider"].charges <= 1


class Payment(Protocol):
    """A crash with a restart outlasts the key, and so does a partition, which counts as fewer faults."""

    def nodes(self):
        return {"client": Client(), "provider": Provider()}

    def promises(self):
        return [charged_once]


BY_PARTITION = "everyway check pay.py --partitions 1 -p charged-once"
BY_RESTART = "everyway check pay.py --crashes 1 --restarts 1 -p charged-once"


@pytest.fixture(scope="module")
def found():
    return climb(Payment(), within=math.inf, max_work=2, workers=1, quick=True)


def test_whichever_bug_was_drawn_leads_the_report(found):
    endings = [
        (
            recheck_commands(found, ["pay.py"], "", math.inf, drawn),
            describe_ending(FrontierAnswer(found, drawn)),
        )
        for drawn in found.mistakes
    ]
    assert endings == [
        (
            (BY_PARTITION, BY_RESTART),
            'Bug found: 1 partition breaks "charged once".',
        ),
        (
            (BY_RESTART, BY_PARTITION),
            'Bug found: 1 crash with restart breaks "charged once".',
        ),
    ]


def test_the_same_search_stands_for_the_bugs_that_get_no_single_check(found, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(recheck, "MAX_RECHECKS", 1)
        assert recheck_commands(found, ["pay.py"], "again", math.inf) == (BY_PARTITION, "again")
    monkeypatch.setattr(
        recheck, "finding_again", lambda _, bug, __: bug.check if bug is found.mistakes[0] else None
    )
    assert recheck_commands(found, ["pay.py"], "again", math.inf)[1:] == ("again",)


def test_promises_that_break_under_the_same_faults_share_a_command():
    promises = [charged_once, always(lambda world: world["provider"].charges != 2, name="not twice")]
    found = climb(Payment(), promises, within=math.inf, max_work=2, workers=1, quick=True)
    commands = recheck_commands(found, ["pay.py"], "again", math.inf)
    assert commands == (f"{BY_PARTITION} -p not-twice", f"{BY_RESTART} -p not-twice")


def test_a_drawn_bug_leads_the_report_even_if_fewer_of_its_faults_suffice(found):
    smallest = found.mistakes[0]
    drawn = evolve(smallest, combination=Combination({"partitions": 1, "losses": 1}))
    assert break_to_show(found, drawn) is drawn


def test_verbose_draws_the_run_of_each_bug(found):
    drawn = [bug.combination.describe() for bug in breaks_to_draw(found, is_verbose=True)]
    assert drawn == ["1 partition", "1 crash with restart"]
    assert breaks_to_draw(found, is_verbose=False) == [found.mistakes[0]]
