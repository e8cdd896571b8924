"""A draft with numbered retries gets the second answer too, although its runs stall instead of looping."""

import math

import pytest
from attrs import frozen
from testkit.planning import omit_stages

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    assume,
    check,
    climb,
    compare,
    durable,
    eventually,
    on,
    timeout,
)
from everyway.answer.dead_nodes import advise_on_repairs
from everyway.answer.repair_advice import describe_missing_restarts, describe_results_with_repairs
from everyway.reports.frontier_table import cell, footnotes
from everyway.reports.frontier_verdict import describe_outcome

pytestmark = pytest.mark.slow


class Charge(Message):
    attempt: int


class Charged(Message): ...


@frozen
class Shop(Node):
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def charge(self):
        if not self.is_done:
            return self.become(attempt=self.attempt + 1).send("bank", Charge(self.attempt + 1))

    @on(Charged)
    def finish(self):
        return self.become(is_done=True)


@frozen
class Bank(Node):
    can_crash = False
    answers_again: bool
    is_paid: bool = durable(False)

    @on(Charge)
    def pay(self):
        if self.answers_again or not self.is_paid:
            return self.become(is_paid=True).send("shop", Charged())


class Right(Protocol):
    answers_again = True

    def nodes(self):
        return {"shop": Shop(), "bank": Bank(self.answers_again)}

    def promises(self):
        return [eventually(lambda world: world["shop"].is_done, name="ends")]


class Wrong(Right):
    answers_again = False


def search(model, **options):
    return climb(model, within=math.inf, max_work=4, workers=1, quick=True, stop_at_bug=True, **options)


def test_a_single_check_says_that_the_partition_of_a_stall_never_heals():
    report = check(Right(), partitions=1, bound="shop.attempt=3")
    assert report.unconfirmed_trace(report["ends"]).lasting == "the network never heals"
    [answer] = describe_results_with_repairs(report)
    assert answer.startswith('"ends" holds if partitions heal. To assume that, use --fairness heals=weak.')


def test_a_single_check_says_that_its_budget_keeps_the_node_of_a_stall_down():
    class FragileBank(Bank):
        can_crash = True

    class Fragile(Right):
        fairness = Fairness(restarts="weak")

        def nodes(self):
            return {"shop": Shop(), "bank": FragileBank(answers_again=True)}

    report = check(Fragile(), crashes="1:bank", bound="shop.attempt=3")
    assert report["ends"].has_stalled
    [hint] = describe_missing_restarts(report)
    assert hint.endswith("use --restarts 1")


def test_the_run_of_a_stall_takes_the_restart_that_is_fair():
    report = check(Wrong(), crashes=1, restarts=1, fairness=Fairness(restarts="weak"), bound="shop.attempt=3")
    trace = report.unconfirmed_trace(report["ends"])
    assert not all(state.is_up("shop") for state in trace.states)
    assert trace.states[-1].is_up("shop")


@pytest.mark.campaign
def test_plain_check_says_that_a_heal_ends_the_stall_and_still_decides_restarts():
    found = search(Right, fairness=Fairness(restarts="weak"))
    assert (
        describe_outcome(found) == 'Probable bug: "ends" stalls after 1 partition, unless the network heals.'
    )
    [(footnote, _)] = footnotes(found["ends"], ["partitions"])
    assert footnote.startswith(("if partitions heal: ok to", "if partitions heal: survives"))
    assert cell(found["ends"], "restarts").number > 0
    [_, advice] = advise_on_repairs(found)
    assert 'fairness = Fairness(restarts="weak", heals="weak")' in advice


def test_a_node_that_stays_down_hides_no_stall(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    found = {model: search(model) for model in (Right, Wrong)}
    assert "stalls" not in describe_outcome(found[Right])
    assert describe_outcome(found[Wrong]).startswith(
        'Bug found: "ends" stalls after 1 lost message, and 1 crash breaks it'
    )
    assert cell(found[Wrong]["ends"], "losses").text == "stalls at 1"
    monkeypatch.setattr("everyway.api.compare.climb", lambda model, *_, **__: found[type(model)])
    comparison = compare(Right(), Wrong(), within="10m")
    assert [(one.promise, one.breaker, one.is_stall) for one in comparison.differences] == [("ends", 1, True)]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("given", [{"losses": 3}, {"losses": 1, "duplicates": 1}])
def test_a_stall_is_named_and_classified_by_its_own_faults_if_the_search_starts_with_more(given):
    class Assuming(Wrong):
        assumes = (assume(duplicates=0),)
        fairness = Fairness(restarts="weak", heals="weak")

    found = search(Assuming, **given)
    assert describe_outcome(found) == 'Probable bug: "ends" stalls after 1 lost message.'
    assert cell(found["ends"], "losses").text == "stalls at 1"
    single = found["ends"].unconfirmed.check
    assert (single.system.faults.losses.count, single.system.faults.duplicates.count) == (1, 0)
