"""The examples of each release pass their own tests. They are taken from the repository's history."""

import io
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from releases import COMMITS, RELEASES, since
from testkit.random_cases import CAMPAIGN

ROOT = Path(__file__).resolve().parents[2]
CORRECTED = {
    "0.2": [
        # A client function that had not started held back a timer, which hid the shortest counterexample.
        (
            "payments/test_payments.py",
            '{"crashes": 1, "restarts": 1}, 13)',
            '{"crashes": 1, "restarts": 1}, 11)',
        )
    ]
}
"""The wrong results that examples of a release assert, with the right ones; see docs/upgrading.md."""


def extract_examples(commit, folder):
    if shutil.which("git") is None:
        pytest.skip("the examples of a release are read from the history, which takes git")
    done = subprocess.run(
        ["git", "archive", "--format=zip", commit, "examples"], cwd=ROOT, capture_output=True
    )
    if done.returncode:
        pytest.skip(f"this checkout lacks commit {commit}, as a shallow clone does")
    zipfile.ZipFile(io.BytesIO(done.stdout)).extractall(folder)


def is_unchanged(example, later):
    """Return whether a later tree has the same example, so that the tests run it anyway."""
    pairs = [(old, later / "examples" / example.name / old.name) for old in example.iterdir()]
    return all(new.is_file() and new.read_bytes() == old.read_bytes() for old, new in pairs)


@pytest.mark.slow
@pytest.mark.parametrize(
    "release", [*(pytest.param(old, marks=CAMPAIGN) for old in RELEASES[:-2]), *RELEASES[-2:]]
)
def test_the_examples_of_a_release_pass(release, tmp_path):
    extract_examples(COMMITS[release], tmp_path)
    later = ROOT
    if release != RELEASES[-1]:
        later = tmp_path / "next"
        extract_examples(COMMITS[since(release)[1]], later)
    examples = [one for one in sorted((tmp_path / "examples").iterdir()) if not is_unchanged(one, later)]
    if not examples:
        return
    for name, wrong, right in CORRECTED.get(release, ()):
        path = tmp_path / "examples" / name
        text = path.read_text(encoding="utf-8")
        assert text.count(wrong) == 1
        path.write_text(text.replace(wrong, right), encoding="utf-8")
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = slow\n", encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", *examples], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
