"""A result of the automatic search names all of its scope, and claims nothing for a promise that reads a budget."""

import math

import pytest
from attrs import frozen
from testkit.planning import omit_stages

from everyway import (
    Fairness,
    Message,
    Network,
    Node,
    Outcome,
    Protocol,
    always,
    assume,
    check,
    choice,
    climb,
    durable,
    eventually,
    on,
    parameter,
    recoverable,
    restart,
    timeout,
)
from everyway.answer.case import case_of
from everyway.cli.frontier_summary import printing_frontier
from everyway.cli.options import ReportOptions
from everyway.explorer import Limits
from everyway.explorer.automatic.frontier.checks import tasks
from everyway.explorer.automatic.frontier.checks.cached_checker import UNLIMITED_WIDTH
from everyway.language import Faults
from everyway.reports.frontier_json import as_json, exit_code
from everyway.reports.frontier_page import frontier_page
from everyway.reports.frontier_verdict import describe_outcome


def search(model, *properties, max_work=1, **options):
    return climb(model, properties or None, within=math.inf, max_work=max_work, workers=1, **options)


class Put(Message): ...


@frozen
class Client(Node):
    attempts: int
    tries: int = durable(0)

    @choice
    def start(self):
        if not self.tries:
            return self.become(tries=1).send("server", Put())

    @timeout
    def retry(self):
        if 0 < self.tries < self.attempts:
            return self.become(tries=self.tries + 1).send("server", Put())


class ReliableClient(Client):
    can_fail = False


@frozen
class Server(Node):
    is_stored: bool = durable(False)

    @on(Put)
    def store(self):
        return self.become(is_stored=True)


def is_stored(world):
    return world["server"].is_stored


@frozen
class Upload(Protocol):
    attempts: int = parameter(2, at_least=2, no_more_than=3)
    client = Client

    def nodes(self):
        return {"client": self.client(self.attempts), "server": Server()}

    def promises(self):
        return [always(lambda world: world["client"].tries <= self.attempts, name="bounded")]


class Exempt(Upload):
    client = ReliableClient


def test_every_output_names_the_exempt_node(capsys):
    found = search(Exempt(), max_work=0.3)
    assert (
        describe_outcome(found)
        == "No bug found, assuming that no fault but a partition strikes node client or its messages."
    )
    assert as_json(found)["exempt"] == {"never_fail": ["client"], "never_crash": []}
    assert "no fault but a partition strikes node client" in frontier_page(found)
    with printing_frontier(found, ReportOptions(), ["m.py"]):
        assert "can_fail = False exempts client" in capsys.readouterr().out


def test_a_promise_with_undecided_faults_is_undecided(capsys):
    found = search(Upload(), max_work=1e-9)
    limited = "only without losses, duplicates, crashes, partitions and early timeouts"
    assert (exit_code(found), describe_outcome(found)) == (
        3,
        "Undecided: no bug found, but 6 kinds of faults are undecided.",
    )
    assert as_json(found)["promises"][0]["undecided_faults"] == list(found.kinds)
    assert f"known to hold {limited}" in frontier_page(found)
    with printing_frontier(found, ReportOptions(), ["m.py"]):
        assert "\n? bounded" in capsys.readouterr().out


def test_faults_that_are_assumed_away_need_not_be_decided():
    class Modest(Upload):
        assumes = assume(losses=0, duplicates=0, crashes=0, partitions=0)

    assert search(Modest(), max_work=1e-9).scope.undecided == ("premature",)


@pytest.mark.slow
def test_a_covered_size_says_under_which_faults(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults", "combinations")
    found = search(Upload(), recoverable(lambda world: True, name="anything"), max_work=2)
    assert ("attempts", 3) in [(size.parameter, size.value) for size in found["anything"].sizes]


def losses_have_ended(world):
    return getattr(world, "FAULTS_LEFT".lower())("losses") == 0


class WithPremise(Upload):
    def promises(self):
        return [recoverable(is_stored, when=losses_have_ended, name="p")]


class WithFinal(Upload):
    def is_final(self, world):
        return is_stored(world) or not losses_have_ended(world)


class WithBoundary(Upload):
    def within_boundary(self, world):
        return not world["client"].tries or losses_have_ended(world) or bool(world.in_flight())

    def promises(self):
        return [always(lambda world: is_stored(world) or world["client"].tries < 2, name="p")]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("model", [WithPremise, WithFinal, WithBoundary])
def test_the_cell_of_a_promise_that_reads_a_budget_agrees_with_single_checks(model):
    row = as_json(search(model(), max_work=0.6))["promises"][-1]
    outcomes = [check(model(), losses=count)[row["property"]].outcome for count in range(4)]
    assert row["by_fault"]["losses"] == {"broken_by": outcomes.index(Outcome.VIOLATED)}


@frozen
class Member(Node):
    epoch: int = durable(0)

    @restart
    def rejoin(self):
        return self.become(epoch=min(self.epoch + 1, 5)).send("server", Put())


class Membership(Protocol):
    network = Network.FIFO

    def nodes(self):
        return {"member": Member(), "server": Server()}


def test_a_violation_with_crashes_during_restarts_is_replayed_under_numbers():
    few = always(lambda world: world["member"].epoch < 4, name="few")
    bug = search(Membership(), few, max_work=3, stop_at_bug=True).mistakes[0]
    assert bug.combination.describe() == "4 crashes with restart"
    assert case_of(bug).counterexample().states[-1]["member"].epoch == 4


@pytest.mark.parametrize("earlier", [Faults(crashes="1:client"), Faults(crashes=1, heals=0)])
def test_a_worker_does_not_keep_the_restrictions_of_an_earlier_search(earlier):
    def states_under(faults):
        template = tasks.CheckTemplate(None, ())
        return tasks.run(
            tasks.Task(template, Upload(), faults, frozenset(), UNLIMITED_WIDTH, Limits())
        ).states

    faults = Faults(crashes=1, partitions=1)
    states_under(earlier)
    after_earlier = states_under(faults)
    tasks.clear_cache()
    assert after_earlier == states_under(faults)
    tasks.clear_cache()


def test_the_undecided_faults_of_the_json_are_the_open_cells():
    class Restarting(Upload):
        assumes = assume(losses=0)
        fairness = Fairness(restarts="weak")

        def promises(self):
            return [eventually(lambda world: world["client"].tries > 0, name="tries")]

    found = search(Restarting(), max_work=1e-9)
    [promise] = as_json(found)["promises"]
    assert promise["by_fault"]["crashes"]["is_excluded"]
    assert promise["undecided_faults"] == ["losses", "duplicates", "restarts", "partitions", "premature"]
    assert "4 kinds of faults are undecided" in describe_outcome(found)
