"""The counts of states that stand apart from a command. ``test_manual_commands.py`` checks those beside one."""

import runpy
from pathlib import Path

import pytest

from everyway import check
from everyway.models.two_phase_commit import TwoPhaseCommit

ROOT = Path(__file__).resolve().parents[2]


def text_of(page):
    return " ".join((ROOT / page).read_text(encoding="utf-8").split())


@pytest.mark.parametrize(
    ("page", "sentence", "model", "options"),
    [
        ("learn/results.md", '"All {:,} states"', "2pc", {"crashes": 1}),
        ("how-to/models.md", "visits {:,} states instead of", "gray-lamport", {"managers": 3}),
    ],
)
def test_a_count_is_that_of_its_check(page, sentence, model, options):
    assert sentence.format(check(model, **options).statistics.states) in text_of(f"docs/{page}")


def test_the_readme_has_the_count_that_the_benchmark_asserts():
    states, _ = runpy.run_path(str(ROOT / "benchmarks/known.py"))["GRAY_LAMPORT"][9]
    assert f"{states:,} states" in text_of("README.md")


@pytest.mark.slow
@pytest.mark.campaign
def test_the_count_of_the_decision_diagrams():
    options = {"crashes": 2, "losses": 2, "timeouts": "early", "engine": "diagrams"}
    states = check(TwoPhaseCommit(participants=6), "agreement", **options).statistics.states
    assert f"covers {states / 1e9:.0f} billion states" in text_of("docs/how-to/big-searches.md")
