"""Budgets and parameters above those that are sampled, and what the report says about them."""

import math

from attrs import frozen
from testkit.planning import bare_climb, omit_stages, set_limits

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    Timeouts,
    always,
    assume,
    choice,
    durable,
    on,
    parameter,
    possible,
    restart,
)
from everyway.reports.frontier_table import cell, columns, footnotes
from everyway.reports.frontier_wording import describe_standing, visited_lines


class Ping(Message): ...


@frozen
class Sender(Node):
    left: int = durable(1)

    @choice
    def start(self):
        return self.become(left=self.left - 1).send("R", Ping()) if self.left else None


@frozen
class Receiver(Node):
    count: int = durable(0)

    @on(Ping)
    def hear(self):
        return self.become(count=min(self.count + 1, 1000))


class Pings(Protocol):
    def nodes(self):
        return {"S": Sender(), "R": Receiver()}


def search(model, promise, max_work=100):
    return bare_climb(model, promise, max_work=max_work, stop_at_bug=True)


def fewer_than(count):
    return always(lambda world: world["R"].count < count, name="few")


def row(found):
    return {kind: cell(found.standings[0], kind).text for kind in columns(found)}


def lines(found):
    return [line for line, _ in describe_standing(found, found.standings[0], is_beside_table=True)]


def test_a_budget_grows_while_checks_are_cheap_and_a_bug_has_the_fewest_faults():
    found = search(Pings(), fewer_than(9))
    assert row(found)["duplicates"] == "fails at 8"
    assert lines(found) == [
        "broken by 8 duplicates, 18 steps: R.count < count failed: R.count = 9, count = 9."
    ]


def test_a_goal_is_searched_for_with_larger_budgets(monkeypatch):
    omit_stages(monkeypatch, "combinations")

    class Duplicating(Pings):
        may_be_unused = ("five",)  # only duplicates reach it

        def promises(self):
            return [possible(lambda world: world["R"].count == 5, name="five")]

    found = search(Duplicating(), "five")
    assert (found.outcome, lines(found)) == (Outcome.HOLDS, ["reached, for example with 4 duplicates"])


def test_an_unreached_goal_names_the_budgets_that_were_searched(monkeypatch):
    omit_stages(monkeypatch, "combinations")
    found = search(Pings(), possible(lambda world: world["R"].count == 900, name="many"))
    most = found.standings[0].unreached["duplicates"]
    assert 6 <= most < 899
    assert lines(found) == [
        f"not reached without faults, nor with {most} duplicates or any number of losses, crashes, crashes with "
        "restart or partitions, one kind at a time"
    ]
    assert found.work < 1.5


def test_a_goal_that_unlimited_faults_reach_is_reported_with_the_fewest(monkeypatch):
    omit_stages(monkeypatch, "combinations")
    found = search(Pings(), possible(lambda world: not world.live(), name="all down"))
    assert lines(found) == ["reached, for example with 2 crashes"]


def test_the_budget_of_an_assumption_is_checked_even_if_no_other_level_is(monkeypatch):
    class Tolerant(Pings):
        assumes = assume(duplicates=7)

    set_limits(monkeypatch, EXPECTED_GROWTH=math.inf)
    assert [str(one.combination) for one in search(Tolerant(), fewer_than(8)).mistakes] == ["7 duplicates"]


def test_the_budgets_of_an_assumption_are_checked_together():
    class Tolerant(Pings):
        assumes = assume(duplicates=3, crashes=2)

    found = search(Tolerant(), always(lambda world: world["R"].count < 4 or any(world.up), name="few"))
    assert [str(one.combination) for one in found.mistakes] == ["3 duplicates + 2 crashes"]


@frozen
class Sized(Protocol):
    pings: int = parameter(1, at_least=1, no_more_than=6)
    assumes = assume(duplicates=0)

    def nodes(self):
        return {"S": Sender(self.pings), "R": Receiver()}


def test_a_parameter_grows_by_one_and_the_table_names_it(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults", "combinations")
    found = search(Sized(), fewer_than(6))
    assert (
        next(footnotes(found.standings[0], columns(found)))[0]
        == "beyond this table: broken without faults (pings = 6)"
    )
    assert found.grown == {"pings": 5}


def test_a_parameter_stops_at_its_maximum(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults", "combinations")
    found = search(Sized(), always(lambda world: world["S"].left < 7, name="few"))
    assert (found.outcome, found.grown) == (Outcome.HOLDS, {"pings": 6})
    assert not [one for one in found.not_covered if one.parameters.get("pings", 0) > 6]


@frozen
class Announcer(Node):
    has_told: bool = durable(False)

    @restart
    def announce(self):
        return None if self.has_told else self.become(has_told=True).send("R", Ping())


class Announcing(Protocol):
    def nodes(self):
        return {"S": Announcer(), "R": Receiver()}


def test_a_fault_that_needs_another_is_decided_alone_and_the_table_names_both():
    found = search(Announcing(), fewer_than(2))
    assert set(row(found).values()) == {"any"}
    assert (
        next(footnotes(found.standings[0], columns(found)))[0]
        == "beyond this table: broken by 1 duplicate + 1 crash with restart"
    )


def test_a_promise_about_messages_is_also_checked_with_a_restart():
    class Early(Pings):
        timeouts = Timeouts.EARLY

    def is_conserved(world):
        return world["S"].left + world["R"].count + len(list(world.in_flight(Ping))) >= 1

    cells = row(search(Early(), always(is_conserved)))
    assert (cells["crashes"], cells["restarts"]) == ("fails at 1", "fails at 1")


def test_the_advice_after_a_small_budget_is_the_default_one():
    found = search(Pings(), fewer_than(2000), max_work=0.01)
    assert "--max-work 100 " in list(visited_lines(found))[-1]
