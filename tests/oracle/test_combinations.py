"""All engines agree on random combinations of features, and the long run reports what it has compared."""

import long_run
import pytest
from combinations import Combination, Indebted, combinations, compare
from hypothesis import assume
from testkit.random_cases import tried

from everyway.explorer.engines.tables.expansion import Expander


@tried(3, 20, parts=4, max_skipped=0.8, combination=combinations())
def test_all_engines_agree_and_the_audit_finds_no_difference(combination):
    assume(compare(combination))  # a case that is too large is replaced; the test fails if all are


@pytest.mark.slow
def test_the_long_run_repeats_a_seed_and_reports_differences(monkeypatch, capsys):
    monkeypatch.setattr(
        long_run, "drawn", lambda seed: Combination(Indebted(()), (), "cached", 2, ("bounded",))
    )
    assert long_run.main(["--seed", "8"]) == 0
    assert capsys.readouterr().out == "3 systems compared, 0 too large, 0 differences; seeds 8 to 8\n"
    monkeypatch.setattr(Expander, "are_ends", lambda self, rows, steps: rows[:, 0] < 0)
    assert long_run.main(["--seed", "8"]) == 1
    assert "repeat with: python tests/oracle/long_run.py --seed 8\n" in capsys.readouterr().out
