"""Schedules and accepted races that a release saved still work, and reports keep its keys; see ``tests/compat``."""

import json
import shutil
from pathlib import Path

import live_support  # noqa: F401  # skips the module without the servers
import pytest
from compat.surface import json_breaks
from testkit.race_runs import run_pytest

from everyway.testing import CounterexampleFound

scenarios = pytest.importorskip("compat.stored.application.scenarios")
STORED = Path(__file__).parent.parent / "compat" / "stored"


@pytest.mark.parametrize(
    "path", sorted(STORED.glob("*/live/*.schedule")), ids=lambda path: f"{path.parents[1].name}-{path.stem}"
)
def test_a_saved_schedule_is_replayed_step_by_step(live, path):
    with pytest.raises(CounterexampleFound, match=r"Found in schedule 1\."):
        live.replay(path, *getattr(scenarios, path.stem)())
    assert live.reports[-1].schedule == path.read_text().splitlines()[1:]


def test_a_report_has_the_keys_of_each_release(live, tmp_path):
    live.explore(*scenarios.lost_update(), on=1).save(tmp_path / "report.json")
    current = json.loads((tmp_path / "report.json").read_text())
    for release in ("29bda4e", "4098ef5", "e6212a4", "bf8e7b3", "ee5b30e", "bd70248", "9e4deb8"):
        assert (
            json_breaks(json.loads((STORED / release / "live" / "lost_update.json").read_text()), current)
            == []
        )


@pytest.mark.slow
@pytest.mark.parametrize("release", ["4098ef5", "e6212a4", "bf8e7b3", "ee5b30e", "bd70248", "9e4deb8"])
def test_a_finding_that_was_accepted_with_a_release_stays_accepted(release, tmp_path):
    pytest.importorskip("flask")
    folder = shutil.copytree(STORED / "application", tmp_path / "application")
    shutil.copy(STORED / release / "live" / "accepted-races.toml", folder)
    run = run_pytest(folder, "race_cases.py", "--races")
    assert run.code == 0, run.output
    assert [finding["accepted"] for finding in run.report["findings"]] == ["Likes are approximate."]
    assert json_breaks(json.loads((STORED / release / "live" / "races.json").read_text()), run.report) == []
