"""``everyway compare``: two protocols side by side."""

import importlib
import json

import pytest


@pytest.mark.campaign
@pytest.mark.slow
def test_a_third_phase_helps_against_crashes(everyway):
    result = everyway("compare", "2pc", "3pc", "-p", "non-blocking", "--max-work", 0.5, "--on", 1)
    assert result.exit_code == 1
    assert "2pc: broken by 1 crash, 2 steps: P1 waits forever while C is down" in result.stdout
    assert "3pc: holds there, in all" in result.stdout
    assert "a message is not resent" in " ".join(result.stdout.partition("\nassumes")[2].split())


@pytest.mark.slow
def test_a_variant_can_be_named_without_its_model(everyway):
    result = everyway("compare", "alternating-bit", "no-bit", "--max-work", 0.15, "--on", 1, "--json")
    told = json.loads(result.stdout)
    assert told["schema"] == "everyway-comparison/1"
    assert told["models"] == ["alternating-bit", "alternating-bit (no-bit)"]
    assert {one["broken_in"] for one in told["differences"]} == {"alternating-bit (no-bit)"}
    assert {one["breaker"] for one in told["differences"]} == {1}


def test_a_promise_that_was_not_checked_is_not_called_alike(everyway):
    result = everyway("compare", "2pc", "3pc", "-p", "agreement", "--on", 1, "--within", "0s")
    assert result.exit_code == 3
    assert " ? agreement\n     not compared" in result.stdout
    assert "no difference found" not in result.stdout
    result = everyway("compare", "2pc", "3pc", "-p", "agreement", "--on", 1, "--within", "0s", "--json")
    values = json.loads(result.stdout)
    assert (values["alike"], values["undecided"]) == ([], ["agreement"])


def test_protocols_with_the_same_title_are_told_apart(everyway):
    result = everyway("compare", "2pc", "2pc", "--on", 1, "--within", "0s")
    assert result.stdout.startswith("2pc (first) compared with 2pc (second)\n")


def test_protocols_without_a_shared_promise_are_refused(everyway):
    result = everyway("compare", "raft", "paxos")
    assert result.exit_code == 2
    assert "no promise of the same name" in result.stderr


def test_an_unknown_second_argument_is_a_usage_error(everyway):
    result = everyway("compare", "2pc", "no-such")
    assert result.exit_code == 2
    assert "no-such" in result.stderr


def test_work_limits_a_comparison_unless_a_time_is_given(everyway, monkeypatch):
    monkeypatch.setattr(importlib.import_module("everyway.api.compare"), "DEFAULT_SEARCH_WORK", 0.05)
    words = ("compare", "2pc", "2pc", "-p", "agreement", "--on", 1)
    assert everyway(*words).stdout.endswith("allow more work with --max-work\n")
    assert everyway(*words, "--max-work", 0.05).stdout.endswith("allow more work with --max-work\n")
    assert everyway(*words, "--within", "0s").stdout.endswith("allow more time with --within\n")


@pytest.mark.parametrize("work", ["0", "-1", "nan"])
def test_a_work_budget_must_be_positive(everyway, work):
    assert "--max-work" in everyway.complaint("compare", "2pc", "3pc", "--max-work", work)
