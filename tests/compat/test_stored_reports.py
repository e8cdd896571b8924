"""JSON reports keep the keys that a release wrote, and its saved lemmas still prove their promises."""

import json
import shutil
from pathlib import Path

import pytest
from stored.generate import LEMMAS, REPORTS
from surface import json_breaks
from typer.testing import CliRunner

from everyway.cli.program import app

STORED = Path(__file__).parent / "stored"


@pytest.fixture(autouse=True)
def beside_the_models(tmp_path, monkeypatch):
    shutil.copytree(STORED / "models", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("name", REPORTS["9e4deb8"])
def test_a_report_has_the_schema_the_keys_and_the_exit_code_of_each_release(name):
    current = json.loads(CliRunner().invoke(app, REPORTS["9e4deb8"][name].split()).stdout)
    for release in (release for release, reports in REPORTS.items() if name in reports):
        released = json.loads((STORED / release / "reports" / f"{name}.json").read_text(encoding="utf-8"))
        assert json_breaks(released, current) == []
        assert current.get("exit_code") == released.get("exit_code")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "name"), [(release, name) for release in LEMMAS for name in LEMMAS[release]]
)
def test_saved_lemmas_suffice_without_a_search(release, name):
    lemmas = shutil.copy(STORED / release / "lemmas" / f"{name}.json", "lemmas.json")
    done = CliRunner().invoke(app, ["prove", *LEMMAS[release][name].split(), "--lemmas", lemmas])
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
