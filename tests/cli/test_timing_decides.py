"""``timing`` calls a region safe, and exits with 0, only where a single check would pass."""

import json

import pytest
from testkit.overflowing_designs import Backlog
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.explorer.conclusion import more_copies
from everyway.explorer.conclusion.obligations import Obligation
from everyway.language import System
from everyway.proofs.timing import region
from everyway.proofs.timing.chosen_bound import with_chosen_bound

MODELS = """
from testkit.overflowing_designs import Backlog, Burst
from everyway import never

class Bounded(Backlog):
    def within_boundary(self, world):
        return world["producer"].sent <= 4

class Endless(Backlog): ...

class Queue(Burst): ...

class Slipped(Burst):
    def promises(self):
        return [never(lambda world: world["worker"].backlog == "full", name="overflows")]
"""
ANY_PARTITION = ["--partitions=1", "--losses=0", "--lasting=partitions=unknown"]


@pytest.fixture
def solve(tmp_path):
    (tmp_path / "queues.py").write_text(MODELS)

    def run(name, *options):
        result = CliRunner().invoke(
            app, ["timing", f"{tmp_path}/queues.py:{name}", "-p", "overflows", *options, "--json"]
        )
        return result.exit_code, json.loads(result.stdout)

    return run


@pytest.mark.parametrize(
    ("capacity", "border"), [(2, "4 s"), pytest.param(4, "10 s", marks=pytest.mark.slow)]
)
def test_the_border_of_a_burst_needs_more_copies(solve, capacity, border):
    code, answer = solve("Queue", f"--capacity={capacity}", *ANY_PARTITION)
    assert (code, answer["holds"], answer["violated"]) == (
        0,
        [f"partitions < {border}"],
        [f"partitions ≥ {border}"],
    )


def test_an_unfinished_search_with_two_copies_leaves_a_region_undecided(solve, monkeypatch):
    monkeypatch.setattr(more_copies, "TIMED_WORK", 0.001)
    monkeypatch.setattr(more_copies, "TIMED_WORK_FACTOR", 0)
    code, answer = solve("Queue", *ANY_PARTITION)
    assert (code, answer["stopped"]) == (3, Obligation.TWO_COPIES.reason())


@pytest.mark.slow
def test_timings_that_fail_beyond_the_boundary_are_undecided(solve):
    code, answer = solve("Bounded", "--timeout-of=produce=unknown")
    assert (code, answer["holds"]) == (3, ["produce > 3 s"])
    assert answer["stopped"].startswith("a run beyond within_boundary seems to break it")


@pytest.mark.slow
@pytest.mark.parametrize(("options", "limit"), [((), 2), (("--bound=producer.sent=3",), 3)])
def test_a_counter_gets_the_given_bound_or_a_chosen_one(solve, monkeypatch, options, limit):
    monkeypatch.setattr(region, "LONG_SEARCH_ZONES", 200)
    code, answer = solve("Endless", "--capacity=1", "--timeout-of=finish=unknown", *options)
    assert (code, answer["holds"], answer["violated"]) == (0, ["finish < 2 s"], ["finish ≥ 2 s"])
    assert answer["bound"] == {"producer.sent": limit}
    assert f"what holds was checked only while producer.sent ≤ {limit}" in answer["assumptions"]


@pytest.mark.parametrize(("needed", "limits"), [(2, [2]), (7, [2, 4, 8]), (100, [2, 4, 8, 16])])
def test_a_chosen_bound_is_doubled_while_it_withholds_a_pass(needed, limits):
    tried = []

    def solve(system, spent_seconds, on_long_search):
        on_long_search()
        [(_, limit)] = system.bound.limits
        tried.append(limit)
        return region.Region(system, None, (), (), 1, 1, is_doubted=limit < needed)

    found = with_chosen_bound(System(Backlog()), solve)
    assert (tried, found.is_doubted) == (limits, needed > limits[-1])


@pytest.mark.campaign
@pytest.mark.slow
def test_a_bound_is_chosen_for_the_length_of_a_fault(solve):
    code, answer = solve("Endless", "--period=4s", "--capacity=2", *ANY_PARTITION)
    assert (code, answer["holds"], list(answer["bound"])) == (0, ["partitions < 5 s"], ["producer.sent"])


def test_a_promise_that_cannot_fail_is_undecided(solve):
    code, answer = solve("Slipped", "--timeout-of=report=unknown")
    assert (code, answer["holds"], answer["stopped"]) == (3, [], "see the notice")
    assert "compares an int with a string" in answer["notices"][0]
