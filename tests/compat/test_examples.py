"""The examples of each release pass their own tests. They are taken from the repository's history."""

import io
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def extract_examples(commit, folder):
    if shutil.which("git") is None:
        pytest.skip("the examples of a release are read from the history, which takes git")
    done = subprocess.run(
        ["git", "archive", "--format=zip", commit, "examples"], cwd=ROOT, capture_output=True
    )
    if done.returncode:
        pytest.skip(f"this checkout lacks commit {commit}, as a shallow clone does")
    zipfile.ZipFile(io.BytesIO(done.stdout)).extractall(folder)


@pytest.mark.slow
@pytest.mark.parametrize("commit", ["0c5600c", "ed677c3"])
def test_the_examples_of_a_release_pass(commit, tmp_path):
    extract_examples(commit, tmp_path)
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = slow\n", encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "examples"], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
