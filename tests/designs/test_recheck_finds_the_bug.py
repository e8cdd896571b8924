"""The command that a report prints for testing a fix finds the bug in the unchanged design."""

import json
import math
import shlex
from pathlib import Path

import pytest
from attrs import evolve, frozen
from designs.design import DESIGNS
from typer.testing import CliRunner

from everyway import Node, Protocol, always, climb, durable, restart
from everyway.api.recheck import finding_again
from everyway.cli.program import app

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parent
DEEP = """
from attrs import frozen
from everyway import Message, Node, Protocol, choice, durable, every_step, on

class Order(Message):
    number: int

@frozen
class Client(Node):
    issued: int = durable(0)

    @choice
    def order(self):
        return self.become(issued=self.issued + 1).send("shop", Order(self.issued + 1))

@frozen
class Shop(Node):
    latest: int = durable(0)

    @on(Order)
    def note(self, order):
        if order.number > self.latest:
            return self.become(latest=order.number % 32)

class Wrap(Protocol):
    def nodes(self):
        return {"client": Client(), "shop": Shop()}

    def promises(self):
        return [every_step(lambda before, _, after: after["shop"].latest >= before["shop"].latest, name="rises")]
"""


def run(*words):
    return CliRunner().invoke(app, list(words), catch_exceptions=False)


def failing_recheck(*words):
    first = run("check", *words, "--on=1", "--brief")
    recheck = shlex.split(json.loads(first.stdout)["recheck"])[1:]
    assert (first.exit_code, run(*recheck).exit_code) == (1, 1), recheck
    return recheck


@pytest.mark.campaign_sample(30)
@pytest.mark.campaign
@pytest.mark.parametrize(
    ("name", "version"), [(name, one) for name in DESIGNS for one in DESIGNS[name].breaks]
)
def test_the_command_fails_on_every_wrong_design(name, version):
    file = FOLDER / "pairs" / f"{name}.py"
    deadlock = ["--invariant=no-deadlock"] if "def is_final" in DESIGNS[name].model_source else []
    failing_recheck(f"{file}:{version}", f"--invariant={file}:promises", *deadlock, "--max-work=1")


@pytest.mark.campaign
def test_a_bug_that_only_a_sample_reaches_gets_a_command_that_finds_it(tmp_path):
    (tmp_path / "deep.py").write_text(DEEP)
    failing_recheck(f"{tmp_path}/deep.py", "--max-work=25")


def test_the_automatic_search_is_repeated_without_its_output_if_no_single_check_finds_the_bug(
    monkeypatch, tmp_path
):
    monkeypatch.setattr("everyway.api.recheck.finding_again", lambda *_: None)
    words = ["2pc", "--crashes=1", "-p", "non-blocking", "--max-work=0.1"]
    assert failing_recheck(*words, f"--diagram={tmp_path}/run.svg") == ["check", *words, "--on=1"]


def test_the_json_of_a_stall_without_faults_describes_a_search_within_its_bound():
    result = run("check", f"{FOLDER}/drafts/newest_first.py:Wrong", "--max-work=1", "--on=1", "--json")
    report = json.loads(result.stdout)
    assert (result.exit_code, report["stopped_by"], report["is_complete"]) == (3, None, True)


@frozen
class Fragile(Node):
    restarts: int = durable(0)

    @restart
    def count(self):
        return self.become(restarts=self.restarts + 1)


class Restarts(Protocol):
    def nodes(self):
        return {"node": Fragile()}

    def promises(self):
        return [always(lambda world: world["node"].restarts < 3, name="few")]


@pytest.mark.parametrize(("undecided", "is_tried"), [({}, True), ({"partitions": "too many states"}, False)])
def test_a_sampled_run_with_many_faults_is_tried_only_in_a_model_that_is_small(undecided, is_tried):
    frontier = climb(Restarts(), max_work=5, workers=1)
    [found] = frontier.mistakes
    sampled = evolve(found, verdict=evolve(found.verdict, is_shortest=False))
    check = finding_again(evolve(frontier, undecided_reasons=undecided), sampled, math.inf)
    assert (check is not None) == is_tried
