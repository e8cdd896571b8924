"""``timing`` calls a region safe, and exits with 0, only where a single check would pass."""

import json

import pytest
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.explorer.conclusion import more_copies

MODELS = """
from testkit.overflowing_designs import Backlog, Burst
from everyway import never

class Bounded(Backlog):
    def within_boundary(self, world):
        return world["producer"].sent <= 4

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
    assert (code, answer["stopped"]) == (3, more_copies.TWO_COPIES_UNFINISHED)


@pytest.mark.slow
def test_timings_that_fail_beyond_the_boundary_are_undecided(solve):
    code, answer = solve("Bounded", "--timeout-of=produce=unknown")
    assert (code, answer["holds"]) == (3, ["produce > 3 s"])
    assert answer["stopped"].startswith("a run beyond within_boundary seems to break it")


def test_a_promise_that_cannot_fail_is_undecided(solve):
    code, answer = solve("Slipped", "--timeout-of=report=unknown")
    assert (code, answer["holds"], answer["stopped"]) == (3, [], "see the notice")
    assert "compares an int with a string" in answer["notices"][0]
