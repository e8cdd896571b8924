"""``everyway compare``: two protocols side by side."""

from __future__ import annotations

import json

import pytest


@pytest.mark.campaign
@pytest.mark.slow
def test_a_third_phase_helps_against_crashes(everyway):
    result = everyway("compare", "2pc", "3pc", "-p", "non-blocking", "--within", "20s")
    assert result.exit_code == 1
    assert "2pc: broken by 1 crash, 2 steps: P1 waits for ever while C is down" in result.stdout
    assert "3pc: holds there, in all" in result.stdout
    assert "a message is not resent" in " ".join(result.stdout.partition("\nassumes")[2].split())


@pytest.mark.slow
def test_a_variant_can_be_named_without_its_model(everyway):
    result = everyway("compare", "alternating-bit", "no-bit", "--within", "20s", "--json")
    told = json.loads(result.stdout)
    assert told["schema"] == "everyway-comparison/1"
    assert told["models"] == ["alternating-bit", "alternating-bit (no-bit)"]
    assert {one["broken_in"] for one in told["differences"]} == {"alternating-bit (no-bit)"}
    assert {one["breaker"] for one in told["differences"]} == {1}


def test_a_promise_that_was_not_checked_is_not_called_alike(everyway):
    result = everyway("compare", "2pc", "3pc", "-p", "agreement", "--on", 1, "--within", "0s")
    assert result.exit_code == 0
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
