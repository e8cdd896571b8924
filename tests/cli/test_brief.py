"""``--brief`` prints short JSON for every outcome."""

import json
import shlex

import pytest

from everyway import Fairness


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "words",
    [
        "2pc --crashes 1",
        "2pc --crashes 0",
        pytest.param("duel", marks=pytest.mark.slow),
        "3pc --timeouts early -p agreement --on 1",
        "job-table --variant read-then-write",
        "abd --max-depth 3",
    ],
)
def test_one_violation_takes_less_than_two_kilobytes(everyway, words):
    result = everyway("check", *words.split(), "--brief")
    told = json.loads(result.stdout)
    assert told["schema"] == "everyway-brief/1"
    assert told["exit_code"] == result.exit_code
    assert len(result.stdout) < 2000


def test_a_violation_says_what_broke_and_how(everyway):
    told = json.loads(everyway("check", "2pc", "--crashes", "1", "--brief").stdout)
    (broken,) = told["violated"]
    assert broken["promises"] == ["non-blocking"]
    assert broken["reason"] == "P1 waits forever while C is down."
    assert len(broken["run"]) == 2
    assert "agreement" in told["holds"]
    assert "message inquire was sent, but never received" in told["never_happened"]


@pytest.mark.slow
def test_the_automatic_search_lists_what_each_promise_survives(everyway):
    told = json.loads(everyway("check", "2pc", "--max-work", "0.6", "--on", "1", "--brief").stdout)
    assert "known limit: broken by 1 crash, 2 steps" in told["promises"]["non-blocking"]
    assert any(command.startswith("everyway check 2pc --crashes 1") for command in told["next"])
    assert told["known_limits"][0]["what_broke_it"][0].startswith("step 1: the crash of C")


def test_the_suggested_commands_repeat_the_fairness(everyway):
    words = ["2pc", "-p", "agreement", "--crashes", "0", "--fairness", "strong,restarts=none", "--brief"]
    check, strength = map(shlex.split, json.loads(everyway("check", *words).stdout)["next"])
    for suggested in (check, strength):
        fairness = suggested[suggested.index("--fairness") + 1]
        assert Fairness.parsed(fairness) == Fairness.parsed("strong,restarts=none")


@pytest.mark.campaign
@pytest.mark.slow
def test_brief_is_suggested_only_for_commands_that_have_it(everyway):
    words = ["3pc", "-p", "agreement", "--max-work", "2", "--on", "1", "--brief"]
    suggested = [shlex.split(command)[1:] for command in json.loads(everyway("check", *words).stdout)["next"]]
    assert {command[0] for command in suggested} == {"check", "timing", "strength"}
    assert ["timing", "3pc", "-p", "agreement"] in suggested
    assert all(command[-1] == "--brief" for command in suggested if command[0] != "timing")
