"""``--invariant`` takes files and modules, also with ``--as-test`` and ``resume``."""

import json
import runpy
import sys
from pathlib import Path

import pytest

from everyway.testing import CounterexampleFound

RULES = """
from everyway import always
from everyway.invariants.atomic_commit import Decision

open("it ran", "a").close()

@always
def nobody_aborts(world):
    return all(node.decision is not Decision.ABORT for node in world)

@always(name="has nodes")
def is_populated(world):
    return len(world) > 1
"""


@pytest.fixture(autouse=True)
def rules(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    Path("rules.py").write_text(RULES)
    yield
    sys.modules.pop("rules", None)


@pytest.mark.parametrize(
    ("words", "names"),
    [
        (["rules.py"], ["nobody aborts", "has nodes"]),
        (["rules.py:is_populated", "agreement"], ["has nodes", "agreement"]),
        (["rules.py:has-nodes", "rules.py"], ["has nodes", "nobody aborts"]),
        (["everyway.invariants.atomic_commit:recovery"], ["recovery"]),
    ],
)
def test_only_what_is_named_is_checked(everyway, words, names):
    result = everyway("check", "2pc", "--crashes", 0, "--json", *(f"--invariant={word}" for word in words))
    assert [verdict["property"] for verdict in json.loads(result.stdout)["verdicts"]] == names


@pytest.mark.parametrize(
    ("word", "message"),
    [
        ("rule.py", "Did you mean 'rules.py'?"),
        ("rules.py:nobody_abort", "Did you mean 'nobody aborts'?"),
        ("everyway.invariants.concensus", "Did you mean 'everyway.invariants.consensus'?"),
        ("everyway.invariants.consistency", "has no promise to check"),
        ("everyway.invariants.consensus", "Add a field or property `decided_value`"),
        ("leader-election", "write everyway.invariants.leader_election"),
    ],
)
def test_a_wrong_word_gets_advice(everyway, word, message):
    assert message in " ".join(everyway.complaint("check", "2pc", "--crashes", 0, "-p", word).split())


def test_the_rules_import_the_classes_of_the_checked_model(everyway, counting):
    Path("small.py").write_text(
        "from counting import Counter\nfrom everyway import always\n"
        "small = always(lambda world: all(node.count < 2 for node in world.nodes(Counter)), name='small')\n"
    )
    for _ in range(2):  # the second time, the model's module has another name
        assert everyway("check", counting, "--max-states", 20, "-p", "small.py").exit_code == 1


def test_a_written_test_loads_the_file(everyway, monkeypatch):
    Path("tests").mkdir()
    everyway("check", "2pc", "--crashes", 0, "-p", "rules.py", "--as-test", "tests/test_found.py")
    monkeypatch.chdir("tests")
    with pytest.raises(CounterexampleFound, match="nobody aborts violated by this schedule"):
        runpy.run_path("test_found.py")["test_nobody_aborts"]()


@pytest.mark.usefixtures("without_growth_hint")
def test_resume_runs_the_file_only_if_it_is_named(everyway, monkeypatch):
    words = (
        "check",
        "2pc",
        "--crashes",
        0,
        "--max-states",
        10,
        "-p",
        "rules.py:has-nodes",
        "--checkpoint",
        "far/kept",
    )
    assert "everyway resume far/kept -p rules.py" in everyway(*words).output
    monkeypatch.chdir("far")
    assert "rules.py, which is code that would be run" in " ".join(
        everyway.complaint("resume", "kept").split()
    )
    assert not Path("it ran").exists()
    assert everyway("resume", "kept", "-p", "../rules.py", "--max-states", 100).exit_code == 0


@pytest.mark.usefixtures("without_growth_hint")
def test_resume_trusts_a_shipped_module(everyway):
    everyway(
        "check",
        "2pc",
        "--crashes",
        0,
        "--max-states",
        10,
        "-p",
        "everyway.invariants.atomic_commit",
        "--checkpoint",
        "kept",
    )
    assert everyway("resume", "kept", "--max-states", 100).exit_code == 0


def test_the_list_names_every_module(everyway):
    folder = Path(__file__).parents[2] / "invariants"
    modules = [
        path.stem for path in folder.glob("*.py") if "\npromises: " in path.read_text(encoding="utf-8")
    ]
    assert len(modules) == 6
    assert set(modules) <= set(everyway("list").stdout.split())
