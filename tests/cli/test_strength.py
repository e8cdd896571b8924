"""``everyway strength``."""

import json

import pytest
from testkit import transfer


@pytest.mark.slow
def test_undetected_mutants_are_listed_with_their_runs(everyway):
    result = everyway("strength", transfer.__file__, "--variant", "careful", "--within", "300s", "--on", 1)
    assert result.exit_code == 0
    assert "its promises detect 3 of 9 injected bugs" in result.stdout
    assert "Account.transfer takes 'self.euros > 0' for true" in result.stdout
    assert "ann: transfer, which should not happen there" in result.stdout
    assert max(map(len, result.stdout.splitlines())) <= 80


def test_the_assumptions_stand_above_the_score(everyway, monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.mutation.strength.mutants_of", lambda model: [])
    text = everyway("strength", "2pc", "-p", "agreement", "--on", "1").stdout
    assert "in flight" in " ".join(text.partition("\nassumes")[2].split())
    assert text.endswith("nothing was decided: no change that alters the behaviour was tested\n")


def test_mutants_that_were_not_tested_are_counted(everyway):
    report = json.loads(everyway("strength", transfer.__file__, "--within", "0s", "--json").stdout)
    assert (report["schema"], report["mutants"], report["left"]) == ("everyway-strength/1", [], 9)


def test_without_a_time_limit_a_number_of_mutants_is_tried(everyway, monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.mutation.strength.DEFAULT_MUTANTS", 2)
    result = everyway("strength", transfer.__file__, "--variant", "careful", "--on", "1", "--json")
    report = json.loads(result.stdout)
    assert (result.exit_code, len(report["mutants"]), report["left"]) == (0, 2, 7)
