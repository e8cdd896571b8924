"""``everyway check`` under MPI: its output, and what happens when a rank fails."""

import json
import subprocess
import sys

import pytest

pytest.importorskip("mpi4py")
pytestmark = pytest.mark.slow

MODEL = """
import os, signal
from attrs import frozen
from everyway import Node, Protocol, always, choice, volatile
from everyway.explorer.engines.tables.checkpoints.checkpoint import Checkpoints

Checkpoints.is_due = True
# Variables that a model reads by name must be unchanged when its search is resumed.
MISHAP = os.environ.copy().get("MISHAP") if os.environ.copy().get("PMI_RANK") == "1" else None
if MISHAP == "cannot start":
    raise OSError("not on this machine")


@frozen
class Counter(Node):
    count: int = volatile(0)

    @choice
    def count_on(self):
        if self.count == 6 and MISHAP == "dies":
            os.kill(os.getpid(), signal.SIGKILL)
        if self.count == 6 and MISHAP == "raises":
            raise ValueError("six")
        if self.count < 9:
            return self.become(count=self.count + 1)


class Counters(Protocol):
    def nodes(self):
        return {name: Counter() for name in "ABC"}

    def promises(self):
        return [always(lambda world: world["A"].count < 10, name="small")]
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "counters.py").write_text(MODEL)

    def run(words):
        command = [sys.executable, "-m", "everyway", *words.split()]
        return subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, timeout=120, check=False)

    return run


@pytest.mark.campaign
def test_only_rank_zero_prints(run):
    alone, together = (run(f"check 2pc --crashes 1 --copies 1{on}") for on in ("", " --on mpi:2"))
    assert together.returncode == alone.returncode == 1
    assert together.stdout.splitlines()[:-1] == alone.stdout.splitlines()[:-1]  # the last line has the time
    refused = run("check 2pc --on mpi:2")
    assert (refused.returncode, refused.stderr.count("needs explicit bounds")) == (2, 1)


@pytest.mark.campaign
def test_a_search_resumes_on_any_number_of_ranks_after_one_died(run, monkeypatch):
    monkeypatch.setenv("MISHAP", "dies")
    died = run("check counters.py --crashes 0 --on mpi:2 --checkpoint kept")
    assert died.returncode == 2
    monkeypatch.delenv("MISHAP")
    for words, states in (
        ("mpi:1 --max-states 1", 84),
        ("mpi:3 --max-states 500", 500),
        ("mpi:2 --max-states 5000", 1000),
    ):
        report = json.loads(run(f"resume kept counters.py --json --on {words}").stdout)
        assert report["statistics"]["states"] == states
    assert (report["outcome"], report["statistics"]["transitions"]) == ("holds", 2700)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("mishap", "said"), [("raises", "ValueError: six"), ("cannot start", "has ended too soon")]
)
def test_rank_zero_reports_the_failure_of_another_rank(run, monkeypatch, mishap, said):
    monkeypatch.setenv("MISHAP", mishap)
    failed = run("check counters.py --crashes 0 --on mpi:2")
    assert (failed.returncode, failed.stderr.count(said)) == (2, 1)


def test_the_ranks_do_not_import_everyway_from_the_current_folder(tmp_path):
    (tmp_path / "everyway").mkdir()
    (tmp_path / "everyway" / "__init__.py").write_text("raise ImportError('the kernel is not compiled')")
    command = [
        sys.executable,
        "-P",
        "-m",
        "everyway",
        *["check", "2pc", "--crashes", "0", "--on", "mpi:2", "--json"],
    ]
    done = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, timeout=120, check=False)
    assert (done.returncode, json.loads(done.stdout)["outcome"]) == (0, "holds")


def test_an_error_before_the_ranks_meet_is_one_json_document(run, monkeypatch):
    monkeypatch.setenv("PMI_SIZE", "2")  # as if mpi4py used another MPI than the launcher
    outputs = []
    for rank in "01":
        monkeypatch.setenv("PMI_RANK", rank)
        outputs.append(run("check 2pc --crashes 0 --diagram picture.xyz --json").stdout)
    assert "xyz" in json.dumps(json.loads("".join(outputs)))
