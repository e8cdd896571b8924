"""The automatic search and a single check report on ``may_stay_down``."""

from pathlib import Path

import pytest

from everyway import climb
from everyway.reports.frontier_json import as_json

PAIR = Path(__file__).parent.parent / "designs" / "pairs" / "dead_primary.py"
MODELS = """
from everyway import assume


class Checked(Right):
    assumes = assume(crashes=1, losses=0, duplicates=0, partitions=0, suspicions=0, premature=0)

    def promises(self):
        return promises[:1]


class Waits(Checked):
    waits_for_primary = True
"""


@pytest.fixture
def model(tmp_path):
    path = tmp_path / "failover.py"
    path.write_text(PAIR.read_text(encoding="utf-8") + MODELS, encoding="utf-8")
    return path


QUICK = ("--quick", "--max-work", 1, "--on", 1)


def test_the_column_crash_has_the_run_in_which_the_node_stays_down(everyway, model):
    result = everyway("check", f"{model}:Waits", *QUICK)
    lines = [" ".join(line.split()) for line in result.stdout.splitlines()]
    assert result.exit_code == 1
    assert "crash A may stay down; every other node is assumed to restart" in lines
    assert lines[-1].startswith('Bug found: 1 crash breaks "a server serves"')
    cells = by_fault(f"{model}:Waits")
    assert (cells["crashes"], cells["restarts"]) == ({"broken_by": 1}, {"survives": 0})


@pytest.mark.campaign
@pytest.mark.slow
def test_the_column_crash_is_decided_instead_of_excluded(model):
    cells = by_fault(f"{model}:Checked")
    assert cells["crashes"] == cells["restarts"]
    assert cells["crashes"]["survives"]


def test_no_restart_is_advised_for_a_node_that_may_stay_down(everyway, model):
    assert "--restarts" not in everyway("check", f"{model}:Waits", "--crashes", "1:A").stdout
    assert "--restarts 2" in everyway("check", f"{model}:Checked", "--crashes", "2:A,B").stdout


def by_fault(design):
    [standing] = as_json(climb(design, quick=True, stop_at_bug=True, max_work=1, workers=1))["promises"]
    return standing["by_fault"]
