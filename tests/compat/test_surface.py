"""A program written against a release keeps working."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from surface import breaks

HERE = Path(__file__).parent


def released(commit):
    return json.loads((HERE / f"surface-{commit}.json").read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    done = subprocess.run(
        [sys.executable, HERE / "surface.py"],
        cwd=tmp_path_factory.mktemp("surface"),
        stdout=subprocess.PIPE,
        check=True,
    )
    return json.loads(done.stdout)


def test_everything_that_ed677c3_offered_still_works(current):
    assert list(breaks(released("ed677c3"), current)) == []


def test_removals_changes_and_new_required_parameters_are_breaks_and_other_additions_are_not():
    old = {"api f": {}, "api f(a)": {"position": 0, "default": "1"}, "flag --x": {}}
    new = {
        "api f": {},
        "api f(a)": {"position": 1, "default": "2"},
        "api f(b)": {"position": 0, "default": "required"},
        "api f(c)": {"default": "None"},
        "api g(a)": {"position": 0, "default": "required"},
    }
    assert list(breaks(old, new)) == [
        "changed api f(a): position 0 -> 1",
        "changed api f(a): default 1 -> 2",
        "gone flag --x",
        "required api f(b)",
    ]
