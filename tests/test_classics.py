"""The classic results hold as the manual asserts them."""

import runpy
from pathlib import Path

import pytest

from everyway.docs.listings import stages

PAGE = Path(__file__).resolve().parents[1] / "docs/learn/classics.md"


@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
def test_the_assertions_of_the_classics_pass(tmp_path):
    script = tmp_path / "classics.py"
    script.write_text(stages(PAGE.read_text(encoding="utf-8"))[-1], encoding="utf-8")
    runpy.run_path(str(script))
