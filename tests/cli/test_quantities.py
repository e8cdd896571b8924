"""Options take quantities as people type them, and names in any letter case."""

import json

import pytest
import typer

from everyway.cli.program import COMMANDS, app


def test_limits_are_parsed(everyway):
    words = ("--max-states", "1M", "--max-depth", "1,000", "--max-seconds", "1h", "--memory", "1T")
    report = json.loads(everyway("check", "gray-lamport", "--crashes", 0, *words, "--json").stdout)
    assert report["limits"] == {
        "max_depth": 1000,
        "max_states": 1_000_000,
        "max_seconds": 3600,
        "max_memory": 1 << 40,
    }


def test_every_count_and_duration_option_uses_the_quantity_parser():
    program = typer.main.get_command(app)
    plain = {
        option.name
        for name in COMMANDS
        for option in program.get_command(None, name).params
        if option.type_descriptor.annotation in (int, float)
        and not option.type_descriptor.parameter_info.parser
    }
    assert plain == {"port", "fault_rate", "max_work", "effort"}  # neither counts nor durations


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("check 2pc --memory 2048", "--memory 2048 is ambiguous"),
        ("check 2pc --max-states lots", "--max-states needs a whole number"),
        ("simulate 2pc --walks 1.5", "--walks needs a whole number"),
        ("prove paxos --timeout 1y", "--timeout has an unknown unit 'y'"),
        ("timing 2pc -p agreement --max-decisions 0", "--max-decisions must be 1 or more, not 0"),
    ],
)
def test_a_bad_quantity_is_a_usage_error(everyway, words, message):
    assert message in everyway.complaint(*words.split())


def test_names_of_models_and_variants_ignore_case(everyway):
    result = everyway("check", "3PC", "--variant", "As-Noted", "--max-states", 1, "--json")
    assert json.loads(result.stdout)["model"]["variant"] == "as-noted"


def test_the_ending_of_a_model_file_ignores_case(everyway, counting):
    file = counting.rename(counting.with_name("Shouting.PY"))
    assert everyway("check", file, "--max-depth", 1).exit_code == 3


def test_choices_ignore_case(everyway):
    words = ("--network", "FIFO", "--timeouts", "Early", "--search", "DFS", "--engine", "Reference")
    report = json.loads(everyway("check", "2pc", *words, "--max-states", 1, "--json").stdout)
    assert (report["bounds"]["network"], report["bounds"]["timeouts"], report["search"]) == (
        "fifo",
        "early",
        "dfs",
    )


def test_the_name_of_a_class_ignores_case_unless_it_is_ambiguous(everyway, counting):
    counting.write_text(f"{counting.read_text()}\ncounting = Counting()\n")
    assert everyway("check", f"{counting}:counting", "--max-depth", 1).exit_code == 3
    counting.write_text(f"{counting.read_text()}\nclass COUNTING(Counting): pass\n")
    assert everyway("check", f"{counting}:COUNTING", "--max-depth", 1).exit_code == 3
    assert "has no class 'CountinG'" in everyway.complaint("check", f"{counting}:CountinG")
