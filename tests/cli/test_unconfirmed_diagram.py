"""A diagram shows the unconfirmed run of an undecided promise, and says that it is one."""

from pathlib import Path

import pytest

from everyway import check

FILE = Path(__file__).parents[1] / "explorer" / "conclusion" / "test_seen_broken.py"
MODEL, PROMISE = f"{FILE}:BoundedJobs", f"{FILE}:comes_to_rest"


@pytest.mark.parametrize("options", [["--losses=1"], ["--on=1", "--max-work=0.5"]])
def test_the_command_draws_it(everyway, tmp_path, options):
    result = everyway("check", MODEL, "-p", PROMISE, *options, "--diagram", tmp_path / "run.svg")
    assert result.exit_code == 3
    assert "an unconfirmed run for 'comes to rest'" in result.output
    assert "Unconfirmed run: " in (tmp_path / "run.svg").read_text("utf-8")


def test_a_report_draws_it(tmp_path):
    picture = check(MODEL, PROMISE, losses=1).draw(tmp_path / "run.svg")
    assert "Unconfirmed run: " in picture.read_text("utf-8")
