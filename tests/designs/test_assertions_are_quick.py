"""An assertion without a fault budget has the verdict of ``check --quick``, and a search option hides no fault."""

import json

import pytest
from attrs import frozen
from designs.cases import basic_cases
from designs.routes import answers_in_new_process
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway import (
    Message,
    Node,
    Outcome,
    Process,
    Protocol,
    always,
    assume,
    choice,
    durable,
    never,
    on,
    possible,
    suspect,
    volatile,
)
from everyway.cli.program import app
from everyway.testing import CounterexampleFound, assert_holds, assert_survives, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")

SAMPLE = {"fencing", "lost_update"}
"""One protocol and one model with shared variables. The campaign has all designs."""


@pytest.mark.slow
@pytest.mark.parametrize(
    "case",
    [pytest.param(case, marks=() if case.design in SAMPLE else CAMPAIGN) for case in basic_cases()],
    ids=lambda case: f"{case.design}-{case.version}",
)
def test_the_command_and_the_assertions_have_the_same_outcome(case, tmp_path):
    def answer_by(route, *options):
        (tmp_path / route).mkdir()
        [answer] = answers_in_new_process(case._replace(route=route), tmp_path / route, *options)
        return answer

    outcome, report = answer_by("without_budget", "--quick", "--on=1")
    asserted, failure = answer_by("holds_without_budget")
    assert asserted == outcome, f"{report}\n{failure}"
    asserted, failure = answer_by("violated_without_budget")
    assert (asserted == "violated") == (outcome == "violated"), f"{report}\n{failure}"


def command(model, *words):
    result = CliRunner().invoke(app, ["check", f"{__name__}:{model.__name__}", *words])
    return result.exit_code, result.stdout


@pytest.fixture(autouse=True)
def _on_one_core(monkeypatch):
    monkeypatch.setattr("os.process_cpu_count", lambda: 1)


# A bug that needs two faults.


class Event(Message): ...


class Done(Message): ...


@frozen
class Broker(Process):
    has_sent: bool = durable(False)

    @choice
    def publish(self):
        if not self.has_sent:
            return self.become(has_sent=True).call("consumer", Event())

    @on(Done)
    def finish(self):
        return self.stay()


@frozen
class Consumer(Process):
    credits: int = durable(0)
    has_seen: bool = volatile(False)

    @on(Event)
    def credit(self):
        if self.has_seen:
            return self.answer(Done())
        return self.become(credits=self.credits + 1, has_seen=True).answer(Done())


class Inbox(Protocol):
    """A restart forgets which events were seen."""

    links = {("broker", "consumer"): "at-least-once"}  # noqa: RUF012

    def nodes(self):
        return {"broker": Broker(), "consumer": Consumer()}

    def promises(self):
        return [always(lambda world: world["consumer"].credits <= 1, name="credited once")]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_tries_pairs_of_faults(assertion):
    with pytest.raises(CounterexampleFound, match="credited once violated") as raised:
        assertion(Inbox())
    assert "duplicates ≤ 1, crashes ≤ 1, restarts ≤ 1" in str(raised.value)


# A goal that needs a fault.


@frozen
class Server(Node):
    is_primary: bool = durable(False)

    @suspect
    def take_over(self, node):
        if not self.is_primary:
            return self.become(is_primary=True)


class Failover(Protocol):
    def nodes(self):
        return {"A": Server(is_primary=True), "B": Server()}

    def promises(self):
        return [
            never(lambda world: sum(one.is_primary for one in world.live(Server)) > 1, name="two primaries"),
            always(lambda world: world["A"].is_primary, name="A stays primary"),
            possible(lambda world: world["B"].is_primary, name="B takes over"),
        ]


class FailStop(Failover):
    assumes = (assume(suspicions=0, partitions=0, restarts=0),)


@pytest.mark.parametrize("options", [{}, {"max_seconds": 600}, {"max_states": 1000}, {"up_to_depth": 5}])
def test_a_goal_that_needs_a_fault_hides_no_bug(options):
    with pytest.raises(CounterexampleFound, match="two primaries violated"):
        assert_holds(Failover(), **options)


@pytest.mark.parametrize("options", [{}, {"max_states": 1000}])
def test_a_fault_may_reach_a_goal(options):
    assert assert_holds(FailStop(), **options)["B takes over"].needs.fault_count == 1


class NoFailures(Failover):
    assumes = (assume(suspicions=0, partitions=0, crashes=0),)


class SuspicionsBreakOnlySafety(Failover):
    assumes = (assume("two primaries", suspicions=0, partitions=0, restarts=0), assume(crashes=0))


def test_a_fault_that_is_assumed_away_reaches_no_goal():
    with pytest.raises(
        CounterexampleFound, match=r"B takes over.* only with faults that the model assumes away"
    ):
        assert_holds(NoFailures())
    assert command(NoFailures, "--quick")[0] == 3
    assert assert_holds(SuspicionsBreakOnlySafety())["B takes over"].needs.faults == {"suspicions": 1}


def test_a_goal_is_reported_with_the_faults_that_are_not_assumed_away():
    assert assert_holds(FailStop())["B takes over"].needs.faults == {"crashes": 1}


def test_a_goal_that_no_fault_reaches_fails_without_advice_to_name_a_budget():
    goal = possible(lambda world: not world["A"].is_primary, name="A resigns")
    with pytest.raises(
        CounterexampleFound, match="not possible: not reached without faults, nor with"
    ) as raised:
        assert_holds(FailStop(), goal)
    assert "add " not in str(raised.value)


@pytest.mark.parametrize(("model", "code"), [(Failover, 1), (FailStop, 0)])
def test_a_command_with_a_search_option_prints_the_report_of_the_automatic_search(model, code):
    exit_code, text = command(model, "--max-states=1000", "--json")
    assert (exit_code, json.loads(text)["schema"]) == (code, "everyway-frontier/1")


def test_a_limit_that_stops_the_first_check_ends_the_route():
    exit_code, text = command(Inbox, "--max-states=1", "--json")
    assert (exit_code, json.loads(text)["schema"]) == (3, "everyway-check/2")
    with pytest.raises(CounterexampleFound, match="credited once is undecided: stopped at the limit"):
        assert_holds(Inbox(), max_states=1)


def test_a_search_that_runs_out_of_work_fails_both_assertions(monkeypatch):
    monkeypatch.setattr("everyway.api.route.DEFAULT_WORK", 1e-4)
    for assertion in (assert_holds, assert_violated):
        with pytest.raises(AssertionError, match=r"agreement is undecided.*the search did not finish"):
            assertion("2pc", "agreement")


@pytest.mark.parametrize(("options", "within"), [({}, float("inf")), ({"within": "1min"}, 60)])
def test_assert_survives_has_a_time_limit_only_if_it_is_given(options, within, monkeypatch):
    def stop(*_, within, **__):
        raise LookupError(within)

    monkeypatch.setattr("everyway.api.route.climb", stop)
    with pytest.raises(LookupError) as raised:
        assert_survives(Inbox(), **options)
    assert raised.value.args == (within,)


# Deadlocks.


class NeverFinal(FailStop):
    def is_final(self, world):
        return False


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_naming_a_promise_hides_no_deadlock_from_an_assertion(assertion):
    assertion(NeverFinal(), "A stays primary", deadlock=False)
    for promises in (None, "A stays primary"):
        with pytest.raises(CounterexampleFound, match="deadlock"):
            assertion(NeverFinal(), promises)


def test_the_command_checks_a_named_promise_without_deadlocks():
    words = ("--quick", "-p", "A stays primary")
    assert [command(NeverFinal, *words, *more)[0] for more in ((), ("--deadlock",))] == [0, 1]


# assert_violated.


@pytest.mark.parametrize("options", [{}, {"max_states": 1000}])
@pytest.mark.parametrize("promise", [None, "two primaries"])
def test_one_promise_that_a_fault_breaks_is_enough(promise, options):
    assert assert_violated(Failover(), promise, **options)["two primaries"].outcome is Outcome.VIOLATED


@pytest.mark.parametrize(
    ("model", "promises", "options", "complaint"),
    [
        (Failover(), "A stays primary", {}, "A stays primary holds"),
        (Failover(), ["A stays primary", "two primaries"], {}, "A stays primary holds"),
        (Failover(), "two primaries", {"crashes": 0}, "but it holds"),
        (Failover(), "two primaries", {"length": 1}, "but it holds"),
        (FailStop(), None, {}, "two primaries holds .the model assumes away what breaks it: 1 "),
    ],
)
def test_nothing_else_counts_as_the_violation(model, promises, options, complaint):
    with pytest.raises(AssertionError, match=complaint):
        assert_violated(model, promises, **options)
