"""A JavaScript participant passes the tests generated from the model, and fails them if it forgets its vote."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which("node") is None, reason="Node.js is not installed"),
]


@pytest.fixture(scope="module")
def tests(tmp_path_factory: pytest.TempPathFactory) -> Path:
    faults = ["--crashes", "1", "--restarts", "1", "--duplicates", "1"]
    command = [sys.executable, "-m", "everyway", "conform", "2pc", "--role", "participant", *faults]
    path = tmp_path_factory.mktemp("tests") / "participant.json"
    path.write_text(subprocess.run(command, capture_output=True, text=True, check=True).stdout)
    return path


def run(source: str, tests: Path, folder: Path) -> subprocess.CompletedProcess[str]:
    (folder / "participant.mjs").write_text(source)
    shutil.copy(HERE / "conform.mjs", folder)
    command = ["node", "--test-reporter", "tap", "participant.mjs"]
    environment = {**os.environ, "TESTS": str(tests)}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def test_the_participant_conforms(tests: Path, tmp_path: Path) -> None:
    result = run((HERE / "participant.mjs").read_text(), tests, tmp_path)
    assert result.returncode == 0, result.stdout
    assert "# pass 22" in result.stdout


def test_a_participant_that_forgets_its_vote_fails(tests: Path, tmp_path: Path) -> None:
    source = (HERE / "participant.mjs").read_text()
    result = run(source.replace("restart() {", "restart() {\n      disk.phase = 'INITIAL';"), tests, tmp_path)
    assert result.returncode == 1
    assert "not ok" in result.stdout
