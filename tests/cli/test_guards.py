"""Every command that gives a verdict on a model's promises has the guards of ``check``, and names promises as it does.

A new command fails the first test until it is listed here. If no search by ``decide`` gives its verdict, it needs
``explorer.conclusion.admission.admit``.
"""

import runpy

import pytest
from typer.testing import CliRunner

from everyway import ModelError, probability
from everyway.cli.program import COMMANDS, app
from everyway.testing import CounterexampleFound, NoticeWarning, assert_proved

GUARDED = [
    "check MODEL --crashes 0",
    "check MODEL --crashes 0 --brief",
    "check MODEL --on 1 --max-work 0.1",
    "check MODEL --on 1 --max-work 0.1 --brief",
    "simulate MODEL --walks 20",
    "compare MODEL MODEL",
    "prove MODEL",
    "symbolic MODEL",
    "timing MODEL -p split",
]
EXEMPT = {
    "shows or continues a check": {"explore", "resume"},
    "judges mutants, after a check of the model": {"strength"},
    "has promises of its own": {"prove-cap", "bridge", "claims", "exercises"},
    "judges a recording or an implementation": {"explain", "history", "conform"},
    "gives no verdict": {"list", "show", "learn", "mcp", "doctor"},
}

MODEL = """
import random
import time
from enum import Enum

from attrs import frozen
from everyway import *

class Phase(Enum):
    IDLE = 1
    LEADER = 2

class Claim(Message): ...

@frozen
class Server(Node):
    can_fail = False
    other: NodeId
    phase: Phase = durable(Phase.IDLE)
    heard: bool = durable(False)

    @timeout
    def take_over(self):
        if self.phase is Phase.IDLE and {guard}:
            return self.become(phase=Phase.LEADER).send(self.other, Claim())

    @on(Claim)
    def hear(self):
        return self.become(heard=True)

def split(world):
    a, b = world["A"], world["B"]
    return {condition}

class Pair(Protocol):
    timeouts = "early"

    def nodes(self):
        return dict(A=Server("B"), B=Server("A"))

    def promises(self):
        return [never(split, when={premise})]

    {method}
"""
CORRECT = {
    "guard": "not self.heard",
    "condition": "a.heard and b.phase is Phase.IDLE",
    "premise": None,
    "method": "",
}
MISTAKES = {
    "none": ({}, "never split"),
    "slip": (
        {"condition": "a.phase == b.phase and a.phase == 'leader'"},
        "in the promise 'never split': `a.phase ==",
    ),
    "premise": ({"premise": "split"}, "the premise of 'never split' was never true"),
    "impure promise": ({"condition": "time.time() < 0"}, "calls time.time()"),
    "impure handler": ({"guard": "random.random() < 2"}, "calls random.random()"),
    "boundary": (
        {
            "condition": "a.phase is Phase.LEADER and b.phase is Phase.LEADER",
            "method": "def within_boundary(self, world): return all(node.phase is Phase.IDLE for node in world)",
        },
        "nothing beyond the boundary was checked",
    ),
}
"""The changes to the model, and what the output must then contain."""


def write_model(folder, mistake):
    path = folder / "pair.py"
    path.write_text(MODEL.format(**CORRECT | MISTAKES[mistake][0]))
    return str(path)


def test_every_command_is_guarded_or_exempt():
    assert {line.split()[0] for line in GUARDED}.union(*EXEMPT.values()) == COMMANDS.keys()


@pytest.mark.sampled(6)
@pytest.mark.parametrize("mistake", MISTAKES)
@pytest.mark.parametrize("line", GUARDED)
def test_the_command_reports_the_mistake(tmp_path, line, mistake):
    model, expected = write_model(tmp_path, mistake), MISTAKES[mistake][1]
    if mistake == "boundary":  # these commands must not pass, so they need no caveat
        expected = {"prove": "not proved", "symbolic": "violated", "simulate": "undecided"}.get(
            line.split()[0], expected
        )
    result = CliRunner().invoke(app, [word.replace("MODEL", model) for word in line.split()])
    assert expected in " ".join(result.output.split()), result.output


@pytest.mark.parametrize(("mistake", "code"), [("none", 0), ("slip", 1)])
def test_a_notice_fails_a_strict_proof(tmp_path, mistake, code):
    assert CliRunner().invoke(app, ["prove", write_model(tmp_path, mistake), "--strict"]).exit_code == code


def test_an_asserted_proof_fails_if_its_premise_is_dead(tmp_path):
    model = runpy.run_path(write_model(tmp_path, "premise"))
    with pytest.raises(CounterexampleFound, match=MISTAKES["premise"][1]):
        assert_proved(model["Pair"])


def test_an_asserted_proof_warns_about_a_premise_that_needs_another_parameter(tmp_path):
    changes = {"premise": "lambda world: self.is_strict", "method": "is_strict: bool = parameter(False)"}
    path = tmp_path / "pair.py"
    path.write_text(MODEL.format(**CORRECT | changes).replace("class Pair", "@frozen\nclass Pair"))
    with pytest.warns(NoticeWarning, match=MISTAKES["premise"][1]):
        assert_proved(runpy.run_path(str(path))["Pair"])


def test_a_probability_names_a_slip_in_its_goal(tmp_path):
    model = runpy.run_path(write_model(tmp_path, "slip"))
    result = probability(model["Pair"], model["split"])
    (notice,) = result.notices
    assert "`a.phase == 'leader'`" in notice
    assert str(result).endswith(f"; notice: {notice}")


def test_a_probability_refuses_an_impure_goal(tmp_path):
    model = runpy.run_path(write_model(tmp_path, "impure promise"))
    with pytest.raises(ModelError, match=r"calls time\.time"):
        probability(model["Pair"], model["split"])
