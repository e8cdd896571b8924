"""A model that misbehaves: one clear error, code 2, and a traceback only for --debug."""

import json
from pathlib import Path

import pytest

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "reference/json.md").read_text(encoding="utf-8")

MODEL = '''
from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, on, volatile


class Ping(Message): ...


@frozen
class Player(Node):
    """Plays."""

    other: NodeId
    served: bool = volatile(False)
    scores: tuple = volatile(())

    @choice
    def serve(self):
        if self.id == "A" and not self.served:
            return self.become(served=True).send(self.other, Ping())

    @on(Ping)
    def hit(self):
        {body}


@always
def fine(world):
    """Everything is fine."""
    return {judged}


@frozen
class PingPong(Protocol):
    """Two players."""

    def nodes(self):
        return {nodes}

    def promises(self):
        return [fine]
'''
NODES = "{'A': Player('B'), 'B': Player('A')}"

WRONG = {
    "raises": {"body": "return 1 / 0", "text": ["Player", "hit", "ZeroDivisionError"]},
    "assigns": {"body": "self.served = True", "text": ["Player", "hit", "assigns to a field"]},
    "returns nonsense": {"body": "return 7", "text": ["Player", "hit", "returned int"]},
    "unhashable": {"body": "return self.become(scores=[1])", "text": ["Player", "scores"]},
    "unknown field": {"body": "return self.become(scroes=())", "text": ["scroes", "scores"]},
    "unknown node": {"body": "return self.send('C', Ping())", "text": ["Player", "hit", "C"]},
    "promise raises": {"judged": "world['Z']", "text": ["fine", "Z"]},
    "promise returns nonsense": {"judged": "[]", "text": ["fine"]},
    "no nodes": {"nodes": "{}", "text": ["PingPong"]},
    "nodes of the wrong kind": {"nodes": "{'A': 7}", "text": ["PingPong", "A"]},
    "a handler ends the program": {"body": "exit(0)", "text": ["ping_pong.py, line 25, in Player.hit"]},
    "a promise ends the program": {"judged": "exit(0)", "text": ["ping_pong.py, line 31, in fine"]},
    "nodes end the program": {"nodes": "exit(0)", "text": ["ping_pong.py, line 39, in PingPong.nodes"]},
}

CODES = {
    "raises": ("raised", 25),
    "assigns": ("assignment", 25),
    "returns nonsense": ("no-step", 23),
    "unhashable": ("mutable-value", 23),
    "unknown field": ("unknown-field", 25),
    "unknown node": ("unknown-node", 23),
    "promise raises": ("unknown-node", 31),
    "promise returns nonsense": ("model", 28),
    "no nodes": ("model", 38),
    "nodes of the wrong kind": ("model", 38),
}
"""The expected error code and line of some of them."""


def written(tmp_path, wrong):
    source = MODEL
    for name, usual in (("body", "return self.stay()"), ("judged", "True"), ("nodes", NODES)):
        source = source.replace("{" + name + "}", wrong.get(name, usual))
    path = tmp_path / "ping_pong.py"
    path.write_text(source)
    return path


def test_the_unmodified_model_is_valid(everyway, tmp_path):
    assert everyway("check", written(tmp_path, {}), "--max-work", 1, "--on", 1).exit_code == 0


@pytest.mark.parametrize("name", WRONG)
def test_a_faulty_model_gives_one_clear_error(everyway, tmp_path, name):
    error = everyway.complaint("check", written(tmp_path, WRONG[name]))
    assert error.startswith("error: ")
    for part in WRONG[name]["text"]:
        assert part in error


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", CODES)
def test_model_errors_are_reported_as_json(everyway, tmp_path, name):
    code, line = CODES[name]
    result = everyway("check", written(tmp_path, WRONG[name]), "--brief")
    told = json.loads(result.stdout)
    assert result.exit_code == told["exit_code"] == 2
    assert (told["code"], told["file"], told["line"]) == (code, "ping_pong.py", line)
    assert told["message"]
    assert f'`"{told["code"]}"`' in PAGE


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("name", ["raises", "promise raises"])
def test_debug_shows_the_traceback(start, tmp_path, name):
    process = start("check", written(tmp_path, WRONG[name]), "--debug")
    stdout, stderr = process.communicate(timeout=50)
    assert process.returncode == 2
    assert stdout == ""
    assert "Traceback" in stderr
    assert "ping_pong.py" in stderr


def test_an_exception_in_the_constructor_is_reported(everyway, tmp_path):
    path = tmp_path / "plain.py"
    path.write_text(
        "class Plain:\n"
        "    def __init__(self, size):\n        pass\n"
        "    def initial(self):\n        return [0]\n"
        "    def steps(self, state):\n        return []\n"
    )
    assert "Plain" in everyway.complaint("check", path)


@pytest.mark.parametrize(
    ("initial", "steps", "text"),
    [
        ("None", "[]", "Plain.initial() returned None, but must return a list"),
        ("[0]", "None", "Plain.steps(0) returned None, but must return a list"),
    ],
)
def test_a_plain_system_that_returns_none_is_a_model_error(everyway, tmp_path, initial, steps, text):
    path = tmp_path / "plain.py"
    path.write_text(
        f"class Plain:\n"
        f"    def initial(self):\n        return {initial}\n"
        f"    def steps(self, state):\n        return {steps}\n"
    )
    assert text in everyway.complaint("check", path)
    assert text in everyway.complaint("simulate", path)


def test_an_exception_in_a_plain_system_is_reported(everyway, tmp_path):
    path = tmp_path / "plain.py"
    path.write_text(
        "class Plain:\n"
        "    def initial(self):\n        return [0]\n"
        "    def steps(self, state):\n        raise ValueError('odd')\n"
    )
    error = everyway.complaint("check", path)
    assert "Plain" in error
    assert "odd" in error


def test_unhashable_states_are_a_model_error(everyway, tmp_path):
    path = tmp_path / "plain.py"
    path.write_text(
        "class Plain:\n"
        "    def initial(self):\n        return [[0]]\n"
        "    def steps(self, state):\n        return []\n"
    )
    assert "can be changed in place" in everyway.complaint("check", path)


def test_a_model_that_prints_does_not_spoil_the_json(everyway, tmp_path):
    path = written(tmp_path, {"body": "print('hit'); return self.stay()"})
    result = everyway("check", path, "--crashes", "0", "--json")
    assert result.exit_code == 0
    assert result.stdout.startswith("{")
    assert "hit" in result.stderr


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--debug"]])
@pytest.mark.parametrize("error", ["EOFError", "BaseException", "GeneratorExit"])
def test_no_exception_of_a_model_has_the_exit_code_of_a_violation(start, tmp_path, error, options):
    process = start("check", written(tmp_path, {"body": f"raise {error}"}), "--crashes", 0, *options)
    _, stderr = process.communicate(timeout=50)
    assert process.returncode == 2
    assert error in stderr
    assert "ping_pong.py" in stderr
    assert ("Traceback" in stderr) is bool(options)
