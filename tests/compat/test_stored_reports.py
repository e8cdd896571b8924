"""JSON reports keep the keys that a release wrote, and its saved lemmas still prove their promises."""

import json
import shutil

import pytest
from generate import LEMMAS, REPORTS, entry_for
from releases import INPUTS, RELEASES, distinct_files, extract, read_json
from surface import json_breaks
from typer.testing import CliRunner

from everyway.cli.program import app

LATEST_REPORTS = entry_for(RELEASES[-1], REPORTS)


@pytest.fixture(autouse=True)
def beside_the_models(tmp_path, monkeypatch):
    shutil.copytree(INPUTS / "models", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("name", LATEST_REPORTS)
def test_a_report_has_the_schema_the_keys_and_the_exit_code_of_each_release(name):
    current = json.loads(CliRunner().invoke(app, LATEST_REPORTS[name].split()).stdout)
    for release in (release for release in RELEASES if name in entry_for(release, REPORTS)):
        released = read_json(release, f"reports/{name}.json")
        assert json_breaks(released, current) == []
        assert current.get("exit_code") == released.get("exit_code")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "name"), [(release, name.removesuffix(".json")) for release, name in distinct_files("lemmas")]
)
def test_saved_lemmas_suffice_without_a_search(release, name):
    lemmas = str(extract(release, "lemmas", "lemmas") / f"{name}.json")
    done = CliRunner().invoke(app, ["prove", *entry_for(release, LEMMAS)[name].split(), "--lemmas", lemmas])
    assert done.exit_code == 0, done.output
    assert "did not suffice" not in " ".join(done.output.split())


def test_a_missing_key_another_type_and_another_schema_are_breaks_of_a_report():
    old = {"schema": "s/1", "steps": [{"time": 1, "node": "a"}]}
    new = {"schema": "s/2", "steps": [{"time": "1", "note": ""}]}
    assert json_breaks(old, new) == [
        "changed .schema: value s/1 -> s/2",
        "changed .steps[].time: type number -> str",
        "gone .steps[].node",
    ]
