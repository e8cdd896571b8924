"""Schedules and accepted races that a release saved still work, and reports keep its keys; see ``tests/compat``."""

import json
import shutil

import live_support  # noqa: F401  # skips the module without the servers
import pytest
from compat.releases import INPUTS, distinct_files, extract, read_json, since
from testkit.race_runs import run_pytest

from everyway.testing import CounterexampleFound

scenarios = pytest.importorskip("compat.stored.application.scenarios")
SCHEDULES = [(release, name) for release, name in distinct_files("live") if name.endswith(".schedule")]


def keys_in(value, path=""):
    """Return the path of each key of a JSON value."""
    if isinstance(value, list):
        return {key for item in value for key in keys_in(item, path)}
    if not isinstance(value, dict):
        return set()
    return {
        key for name, item in value.items() for key in (f"{path}.{name}", *keys_in(item, f"{path}.{name}"))
    }


@pytest.mark.parametrize(("release", "name"), SCHEDULES)
def test_a_saved_schedule_is_replayed_step_by_step(live, release, name, tmp_path):
    path = extract(release, "live", tmp_path) / name
    with pytest.raises(CounterexampleFound, match=r"Found in schedule 1\."):
        live.replay(path, *getattr(scenarios, path.stem)())
    assert live.reports[-1].schedule == path.read_text().splitlines()[1:]


def test_a_report_has_the_keys_of_each_release(live, tmp_path):
    live.explore(*scenarios.lost_update(), on=1).save(tmp_path / "report.json")
    current = json.loads((tmp_path / "report.json").read_text())
    for release in since("0.3"):
        assert keys_in(read_json(release, "live/lost_update.json")) - keys_in(current) == set()


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "release", [release for release, name in distinct_files("live") if name == "accepted-races.toml"]
)
def test_a_finding_that_was_accepted_with_a_release_stays_accepted(release, tmp_path):
    pytest.importorskip("flask")
    folder = shutil.copytree(INPUTS / "application", tmp_path / "application")
    shutil.copy(extract(release, "live", tmp_path / "live") / "accepted-races.toml", folder)
    run = run_pytest(folder, "race_cases.py", "--races")
    assert run.code == 0, run.output
    assert [finding["accepted"] for finding in run.report["findings"]] == ["Likes are approximate."]
    for later in since(release):
        assert keys_in(read_json(later, "live/races.json")) - keys_in(run.report) == set()
