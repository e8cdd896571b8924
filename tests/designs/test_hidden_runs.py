"""The runs that a pass must cover besides those of its first search, and the mistakes that no route may pass."""

import math
import textwrap

import pytest
from attrs import frozen
from designs.design import DESIGNS
from testkit import doubtful_code
from testkit import hidden_bugs as bugs
from testkit import hidden_runs as runs
from typer.testing import CliRunner

from everyway import Deadline, Node, Outcome, Protocol, always, assume, check, climb, durable, timeout
from everyway.api.schedules import spell
from everyway.cli.program import app
from everyway.explorer.automatic.frontier.knowledge import implications
from everyway.explorer.conclusion import empty_promises, further_search
from everyway.language.semantics.bound import size_of
from everyway.testing import CounterexampleFound, assert_holds, assert_kept, assert_survives, load_module

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


def automatic(model):
    return climb(model, within=math.inf, max_work=10, workers=1, quick=True, stop_at_bug=True)


def command(model, *words):
    result = CliRunner().invoke(app, ["check", f"{model.__module__}:{model.__name__}", *words])
    return result.exit_code, " ".join(result.output.split())


# Two copies.


@pytest.mark.parametrize("shops", [1, pytest.param(3, marks=pytest.mark.slow)])
def test_more_nodes_do_not_hide_the_bug_of_a_retry(shops):
    assert check(runs.Reservation(shops), crashes=0).outcome is Outcome.VIOLATED


def test_an_unfinished_search_with_two_copies_gives_no_pass(monkeypatch):
    monkeypatch.setattr("everyway.explorer.conclusion.more_copies.PROBE_STATES", 10)
    monkeypatch.setattr(further_search, "MIN_WORK", 0)
    monkeypatch.setattr(further_search, "WORK_FACTOR", 0)
    [verdict] = check(runs.Reservation(2), crashes=0).verdicts
    assert (verdict.outcome, "--copies" in verdict.why) == (Outcome.UNKNOWN, True)


@pytest.mark.parametrize(("max_work", "outcome"), [(0.5, Outcome.UNKNOWN), (2, Outcome.HOLDS)])
def test_the_automatic_search_passes_only_after_the_search_with_two_copies(max_work, outcome, monkeypatch):
    monkeypatch.setattr(implications, "holds_with_any_copies", lambda *_: False)
    [standing] = climb("2pc", "agreement", within=math.inf, max_work=max_work, workers=1).standings
    assert (standing.outcome, "--copies 1" in standing.why) == (outcome, outcome is Outcome.UNKNOWN)


def test_a_pass_under_any_number_of_duplicates_needs_no_search_with_two_copies():
    [standing] = climb("2pc", "agreement", within=math.inf, max_work=0.5, workers=1).standings
    assert standing.outcome is Outcome.HOLDS


# Slow choices.

TICKETS = DESIGNS["ticket_sale"].variables


def test_a_run_with_a_slow_choice_can_be_stored_and_replayed():
    [verdict] = check(TICKETS["Wrong"](), TICKETS["one_owner"], crashes=0).verdicts
    schedule = [spell(visit.action) for visit in verdict.path[1:]]
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        assert_kept(TICKETS["Wrong"](), TICKETS["one_owner"], schedule, crashes=0)
    assert_kept(TICKETS["Right"](), TICKETS["one_owner"], schedule, crashes=0)


def test_a_timer_waits_for_the_choices_of_the_node_that_it_awaits():
    class PatientShop(TICKETS["Shop"]):
        @timeout(awaiting="holder")
        def expire(self):
            return super().expire()

    class Patient(TICKETS["Wrong"]):
        def nodes(self):
            return super().nodes() | {"shop": PatientShop(checks_holder=False)}

    assert check(Patient(), TICKETS["one_owner"], crashes=0).outcome is Outcome.HOLDS


def test_an_unfinished_search_with_slow_choices_gives_no_pass(monkeypatch):
    monkeypatch.setattr(further_search, "MIN_WORK", 0)
    monkeypatch.setattr(further_search, "WORK_FACTOR", 0)
    [verdict] = check(TICKETS["Right"](), TICKETS["one_owner"], crashes=0).verdicts
    assert (verdict.outcome, "they fire first did not finish" in verdict.why) == (Outcome.UNKNOWN, True)


# One cut.


@pytest.mark.slow
def test_the_automatic_search_tries_one_cut_without_a_column():
    found = automatic(runs.Failover())
    assert ([bug.combination.faults for bug in found.mistakes], "cuts" in found.kinds) == (
        [{"cuts": 1}],
        False,
    )


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "model", [runs.FailoverWithoutCuts, runs.FailoverWithoutPartitions, runs.FailoverWithShortPartitions]
)
def test_that_cut_keeps_to_the_assumptions_and_the_length_of_partitions(model):
    assert automatic(model()).outcome is Outcome.HOLDS


# No budget.


class OneCharge(bugs.DoubleCharge):
    def nodes(self):
        return {"shop": bugs.Shop(), "bank": bugs.SimpleBank()}


class OneChargeOverTcp(OneCharge):
    assumes = (assume(duplicates=0),)


def up_to_depth(model, **options):
    return assert_holds(model, up_to_depth=5, **options)


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives, up_to_depth])
def test_an_assertion_without_a_budget_tries_the_faults_that_are_not_assumed_away(assertion):
    with pytest.raises(CounterexampleFound, match="duplicate"):
        assertion(OneCharge())
    assertion(OneCharge(), crashes=0)
    assertion(OneChargeOverTcp())


def test_the_function_check_tries_only_the_faults_that_are_named():
    assert check(OneCharge()).outcome is Outcome.HOLDS


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("option", ["--max-seconds=600", "--max-states=1M", "--search=dfs"])
def test_a_search_option_does_not_turn_the_faults_off(option):
    code, output = command(OneCharge, option)
    assert (code, "Faults survived" in output) == (1, True)
    code, output = command(OneChargeOverTcp, option)
    assert (code, "Faults survived" in output) == (0, True)
    assert command(OneCharge, option, "--crashes=0")[0] == 0


# Named faults.


@pytest.mark.parametrize(
    ("model", "faults", "advice"),
    [
        (bugs.DoubleCharge(bugs.Webhook(), bugs.CalledBank()), {"duplicates": 1}, "at-least-once"),
        (OneCharge(), {"restarts": 1}, "add --crashes 1"),
        (OneCharge(), {"heals": 1, "crashes": 0}, "add --partitions 1"),
    ],
)
def test_a_named_fault_that_was_not_injected_gives_no_pass(model, faults, advice):
    [verdict] = check(model, **faults).verdicts
    assert (verdict.outcome, advice in verdict.why) == (Outcome.UNKNOWN, True)


# Dead parts.

LOCK = """
from attrs import frozen
from everyway import Message, Node, Protocol, always, choice, durable, on

class Grant(Message): ...

@frozen
class Server(Node):
    limit: int
    grants: int = durable(0)

    @choice
    def grant(self):
        if self.grants == 0:
            return self.become(grants=1).send("client", Grant())

    @choice
    def grant_again(self):
        if self.grants == self.limit - 1:
            return self.become(grants=2).send("client", Grant())

@frozen
class Client(Node):
    locks: int = durable(0)

    @on(Grant)
    def take(self):
        return self.become(locks=1)

@always
def one_lock(world):
    return world["client"].locks <= 1

@frozen
class Lock(Protocol):
    limit = 9

    def nodes(self):
        return {"server": Server(self.limit), "client": Client()}

    def promises(self):
        return [one_lock]
"""
UNLISTED = "@always\ndef few_grants(world):\n    return world['server'].grants <= 1\n"
USED = "class Other(Lock):\n    limit = 2\n"


def lock_with(folder, *parts, may_be_unused=()):
    source = LOCK.replace("limit = 9", f"limit = 9\n    may_be_unused = {may_be_unused!r}")
    (folder / "lock.py").write_text("\n".join([source, *map(textwrap.dedent, parts)]), encoding="utf-8")
    return load_module(folder / "lock.py").Lock()


def kept(model, **options):
    assert_kept(model, "one lock", ["server: grant"], **options)


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives, kept])
def test_a_dead_handler_fails_every_assertion(assertion, tmp_path):
    with pytest.raises(CounterexampleFound, match="add 'grant_again' to may_be_unused"):
        assertion(lock_with(tmp_path), crashes=0)


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives, kept])
@pytest.mark.parametrize(("parts", "listed"), [((), ("grant_again",)), ((USED,), ())], ids=["listed", "used"])
def test_a_handler_is_not_dead_if_it_is_listed_or_another_model_uses_it(assertion, parts, listed, tmp_path):
    model = lock_with(tmp_path, *parts, may_be_unused=listed)
    assertion(model, crashes=0)
    assert check(model, crashes=0).outcome is Outcome.HOLDS


def test_the_terminal_reports_a_dead_handler_once_and_adds_its_guard(tmp_path):
    lock_with(tmp_path)
    for options in (["--crashes=0"], ["--quick", "--on=1", "--max-work=1"]):
        text = " ".join(CliRunner().invoke(app, ["check", f"{tmp_path}/lock.py", *options]).output.split())
        assert (text.count("never did anything"), text.count("notice in grant_again, ")) == (1, 1), text


@pytest.mark.parametrize(("listed", "outcome"), [((), Outcome.UNKNOWN), (("remind",), Outcome.HOLDS)])
def test_a_dead_timer_is_named_by_its_handler(listed, outcome):
    @frozen
    class Forgetful(Node):
        debts: int = durable(0)

        @timeout
        def remind(self):
            if self.debts:
                return self.become(debts=0)

    class Quiet(Protocol):
        may_be_unused = listed

        def nodes(self):
            return {"debtor": Forgetful()}

    report = check(
        Quiet(), always(lambda world: world["debtor"].debts < 2, name="few"), crashes=0, strict=bool(listed)
    )
    assert report.outcome is outcome
    assert listed or report.verdicts[0].why.endswith("add 'remind' to may_be_unused")


def test_a_dead_function_has_one_notice():
    texts = [one.text for one in check(doubtful_code.sale_without_buyer()).notices]
    assert texts
    assert len(texts) == len(set(texts))


def test_an_empty_promise_gets_no_pass_if_the_larger_model_fails():
    @frozen
    class Fragile(runs.EmptyLog):
        def nodes(self):
            return {"log": runs.Log(self.entries)} if not self.entries else {}["log"]

    [verdict] = check(Fragile(), crashes=0).verdicts
    assert (verdict.outcome, "the search with 1 did not finish" in verdict.why) == (Outcome.UNKNOWN, True)


def test_an_empty_promise_gets_no_pass_if_the_search_of_the_larger_model_is_cut_short(monkeypatch):
    monkeypatch.setattr(empty_promises, "random_steps", lambda _: ())
    [verdict] = check(runs.EmptyLog(), crashes=0, max_depth=0).verdicts
    assert (verdict.outcome, "the search with 1 did not finish" in verdict.why) == (Outcome.UNKNOWN, True)


def test_an_omitted_promise_gives_no_pass_unless_the_promises_are_selected(tmp_path):
    model = lock_with(tmp_path, USED, UNLISTED)
    assert check(model, crashes=0).outcome is Outcome.UNKNOWN
    assert check(model, "one lock", crashes=0).outcome is Outcome.HOLDS


def test_an_omitted_promise_gives_no_pass_if_only_a_goal_remains(tmp_path):
    goal = """
        from everyway import possible

        class Hopeful(Other):
            def promises(self):
                return [possible(lambda world: world["client"].locks == 1, name="locks")]
    """
    lock_with(tmp_path, USED, UNLISTED, goal)
    assert check(load_module(tmp_path / "lock.py").Hopeful(), crashes=0).outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(("value", "size"), [({1, 2}, 2), ([[7]], 7), (({"key": [3]},), 3)])
def test_the_mutable_values_of_a_fake_have_a_size(value, size):
    assert size_of(value) == size


def test_a_deadline_is_no_counter():
    running = Deadline("ttl", "cache", slot=5)
    assert (size_of(running), size_of((running, running))) == (0, 2)


def test_an_omitted_promise_may_be_listed(tmp_path):
    model = lock_with(tmp_path, USED, UNLISTED, may_be_unused=("few_grants",))
    assert check(model, crashes=0).outcome is Outcome.HOLDS


def test_a_reached_goal_with_a_misspelt_string_gives_no_pass(tmp_path):
    goal = """
        from everyway import possible

        @frozen
        class Door(Node):
            state: str = durable("closed")

            @choice
            def open(self):
                return self.become(state="open")

        @possible
        def opens(world):
            return world["door"].state != "closd"

        class House(Protocol):
            def nodes(self):
                return {"door": Door()}

            def promises(self):
                return [opens]
    """
    lock_with(tmp_path, goal)
    [verdict] = check(load_module(tmp_path / "lock.py").House(), crashes=0).verdicts
    assert (verdict.outcome, "Did you mean 'closed'?" in verdict.why) == (Outcome.UNKNOWN, True)


def test_a_goal_that_needs_a_duplicate_passes_only_if_it_is_listed():
    assert automatic(runs.Quorum()).outcome is Outcome.UNKNOWN
    assert automatic(runs.QuorumAboutDuplicates()).outcome is Outcome.HOLDS
