"""Fault budgets that are given to the automatic search."""

import math

import pytest
from attrs import frozen
from testkit.planning import omit_stages

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    assume,
    choice,
    climb,
    durable,
    eventually,
    on,
    possible,
)
from everyway.answer.case import case_of
from everyway.answer.frontier_commands import deciding_commands
from everyway.reports.frontier_table import cell
from everyway.reports.frontier_wording import describe_standing, skipped_searches


class Ping(Message): ...


@frozen
class Sender(Node):
    has_sent: bool = durable(False)

    @choice
    def start(self):
        return None if self.has_sent else self.become(has_sent=True).send("R", Ping())


@frozen
class Receiver(Node):
    count: int = durable(0)

    @on(Ping)
    def hear(self):
        return self.become(count=min(self.count + 1, 2))


once = always(lambda world: world["R"].count < 2, name="once")
was_sent = always(lambda world: world["S"].has_sent or not world["R"].count, name="was sent")
arrives = eventually(lambda world: world["R"].count > 0 or len(world.live()) < len(world), name="arrives")


def search(promise, assumed, **budgets):
    class Pings(Protocol):
        assumes = (assume(**assumed),)

        def nodes(self):
            return {"S": Sender(), "R": Receiver()}

    return climb(Pings(), promise, within=math.inf, max_work=0.7, workers=1, stop_at_bug=True, **budgets)


def breaks(found):
    assert all(case_of(one).counterexample() for one in found.all_breaks)
    return [(one.combination.describe(), one.is_mistake) for one in found.all_breaks]


@pytest.mark.slow
def test_cuts_and_wipes_add_columns_to_the_usual_search():
    found = search(was_sent, {"cuts": 0}, cuts=1, wipes=1)
    assert breaks(found) == [("1 wipe", True)]
    found = search(was_sent, {"wipes": 0}, cuts=1, wipes=1)
    assert (found.outcome, breaks(found)) == (Outcome.HOLDS, [("1 wipe", False)])
    assert cell(found["was sent"], "losses").text == "any"
    assert [*deciding_commands(found, ["pings"]), *skipped_searches(found)] == []


def test_a_given_budget_above_the_sampled_levels_is_checked():
    few = always(lambda world: world.faults_left("wipes") != 7, name="few")
    assert breaks(search(few, {"losses": 0}, wipes=7)) == [("7 wipes", True)]


@pytest.mark.parametrize(
    ("promise", "assumed", "cause"),
    [(once, {"losses": 0}, "1 duplicate"), (arrives, {"duplicates": 0}, "1 loss")],
)
def test_a_violation_is_named_and_classified_by_the_faults_that_it_needs(promise, assumed, cause):
    found = search(promise, assumed, losses=1, duplicates=2, crashes=1, restarts=1)
    assert (found.outcome, breaks(found)) == (Outcome.VIOLATED, [(cause, True)])


def test_an_unspent_budget_stays_if_the_promise_needs_it(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "combinations")
    promise = always(lambda world: world["R"].count < 1 or not world.faults_left("losses"), name="p")
    assert breaks(search(promise, {"losses": 0}, losses=1, crashes=1)) == [("1 loss", True)]


def test_an_unreached_goal_is_a_bug_also_outside_the_assumptions():
    goal = possible(lambda world: world["R"].count == 3, name="three")
    assert search(goal, {"losses": 0}, losses=1).outcome is Outcome.VIOLATED


def test_a_start_outside_the_assumptions_is_reported_with_a_command_within_them():
    found = search(once, {"duplicates": 0}, losses=1, duplicates=1, cuts=1, wipes=1)
    assert (found.outcome, breaks(found)) == (Outcome.VIOLATED, [("1 duplicate", True)])
    assert list(skipped_searches(found)) == [
        "the assumed faults (duplicates ≤ 0): the search started above them, and may have missed a bug",
    ]
    assert list(deciding_commands(found, ["pings"])) == [
        "everyway check pings --losses 1 --cuts 1 --wipes 1 --climb"
    ]
    assert search(once, {"duplicates": 0}, losses=1, cuts=1).outcome is Outcome.HOLDS


def test_the_lines_below_the_table_repeat_no_cell_that_holds(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    found = search(arrives, {"losses": 0, "partitions": 0})
    lines = [line for line, _ in describe_standing(found, found["arrives"], is_beside_table=True)]
    assert lines == [
        "undecided: a crash itself satisfies 'arrives', so nothing after the restart is checked. "
        "Use eventually_always for its goal",
        "known limit: broken by 1 loss, 2 steps: it never becomes true (R.count = 0): "
        "the system can stay idle forever after step 2.",
        "known limit: also broken by 1 partition (2 steps)",
    ]


def test_a_bug_in_one_promise_leaves_the_advice_for_one_that_fails_outside_the_assumptions():
    found = search([once, arrives], {"duplicates": 0}, losses=1, duplicates=1)
    assert [one.outcome for one in found.standings[:2]] == [Outcome.VIOLATED, Outcome.VIOLATED]
    assert list(deciding_commands(found, ["pings"])) == ["everyway check pings --losses 1 --climb"]
