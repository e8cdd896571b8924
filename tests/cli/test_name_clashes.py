"""A name that is both an option and a parameter of the model: the option is set, and a warning says so."""

import json
import warnings

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, check, climb, parameter, simulate
from everyway.answer.arguments import CHECK_OPTIONS
from everyway.cli.model_command import options_of
from everyway.cli.program import COMMANDS, load
from everyway.testing import assert_holds, assert_survives


class Broker(Node): ...


@frozen
class Topic(Protocol):
    partitions: int = parameter(1)
    copies: int = parameter(1)
    memory: str = parameter("local")
    role: str = parameter("leader")
    timeout: int = parameter(1)
    max_seconds: int = parameter(1)
    steps: int = parameter(1)
    quick: bool = parameter(False)
    _wipes: int = parameter(1)

    def nodes(self):
        return {"A": Broker(), "B": Broker()}

    def promises(self):
        return [always(lambda world: self.memory != "remote", name="local")]


TOPIC = f"{__file__}:Topic"


def option_wins(name, parameter=None):
    return f"--{name} sets the option; for the model's parameter, write --param {parameter or name}=VALUE"


@pytest.mark.parametrize(
    ("words", "name", "value", "option", "expected"),
    [
        ("--partitions 2", "partitions", 1, 2, [option_wins("partitions")]),
        ("--partitions=2", "partitions", 1, 2, [option_wins("partitions")]),
        ("--param partitions=3", "partitions", 3, 0, []),
        ("--param partitions=3 --partitions 2", "partitions", 3, 2, []),
        ("--wipes 2", "_wipes", 1, 2, [option_wins("wipes", "_wipes")]),
        ("--copies 2", "copies", 1, 2, [option_wins("copies")]),
        ("--copies 2 --param copies=3", "copies", 3, 2, []),
    ],
)
def test_a_warning_says_which_was_set(everyway, words, name, value, option, expected):
    done = everyway("check", TOPIC, "--crashes", "0", *words.split(), "--json")
    report = json.loads(done.stdout)
    bounds = report["bounds"]
    bound = bounds["copies"] if name == "copies" else bounds["faults"][name.lstrip("_")]["count"]
    assert (report["model"]["parameters"][name], bound) == (value, option)
    assert report.get("warnings", []) == expected
    assert done.stderr.splitlines() == [f"warning: {text}" for text in expected]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (
            "check --partitions 1 --quick --climb --max-work 0.1 --on 1",
            [option_wins("partitions"), option_wins("quick")],
        ),
        ("simulate --walks 1 --steps 2", [option_wins("steps")]),
        ("strength --on 1 --copies 2", [option_wins("copies")]),
        ("conform --role A", [option_wins("role")]),
        ("symbolic --max-seconds 30", [option_wins("max-seconds", "max_seconds")]),
        ("timing -p local --copies 2", [option_wins("copies")]),
        ("prove --timeout 30", [option_wins("timeout")]),
        ("prove --timeout 30 --param timeout=2", []),
    ],
)
def test_every_command_warns(everyway, words, expected):
    name, *options = words.split()
    lines = everyway(name, TOPIC, *options).stderr.splitlines()
    assert [line for line in lines if line.startswith("warning")] == [f"warning: {text}" for text in expected]


def test_compare_warns_too_although_it_sets_no_parameters(everyway):
    errors = everyway("compare", TOPIC, TOPIC, "--partitions", "1", "--on", "1", "--max-work", 0.1).stderr
    assert " ".join(errors.split()) == (
        "warning: --partitions sets the option; for the model's parameter, compare a subclass with another default"
    )


def test_a_suggested_command_sets_the_parameter(everyway):
    result = everyway("check", TOPIC, "--param", "memory=shared", "--quick", "--on", 1, "--brief")
    assert "Topic --param memory=shared" in result.stdout


def test_suggested_commands_know_all_options():
    flags = [flag for one in load(COMMANDS["check"]).params for flag in (*one.opts, *one.secondary_opts)]
    assert {flag[2:].replace("-", "_") for flag in flags if flag.startswith("--")} == CHECK_OPTIONS


@pytest.mark.parametrize(
    ("function", "name", "others"),
    [
        (check, "partitions", {}),
        (check, "copies", {}),
        (assert_holds, "partitions", {}),
        (assert_survives, "partitions", {}),
        (simulate, "steps", {"walks": 1}),
        (climb, "copies", {"workers": 1, "max_work": 0.1}),
    ],
)
def test_a_keyword_warns_once_unless_the_model_is_constructed(function, name, others):
    with warnings.catch_warnings(record=True, action="always") as caught:
        function(Topic, **{name: 1}, **others)
        function(Topic(), **{name: 1}, **others)
    assert [(str(one.message), one.filename) for one in caught if one.category is UserWarning] == [
        (f"{name}= sets the option; for the model's parameter, pass Topic({name}=...).", __file__)
    ]


def test_promise_is_another_name_for_property(everyway):
    for name in COMMANDS:
        options = options_of(load(COMMANDS[name]))
        assert ("--promise" in options) == ("--property" in options)
    words = ["--crashes", 1, "--json", "--promise", "agreement"]
    report = json.loads(everyway("check", "2pc", *words).stdout)
    assert [verdict["property"] for verdict in report["verdicts"]] == ["agreement"]
