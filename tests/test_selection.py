"""Which tests run with plain ``pytest``, in CI and in the campaign, and how CI measures them."""

import csv
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[1]
QUICK_AND_SLOW = """
import pytest

def test_quick(): ...

@pytest.mark.slow
def test_slow(): ...
"""
SAMPLED = """
import pytest

@pytest.mark.sampled(2)
@pytest.mark.parametrize("case", ["quick", *(pytest.param(n, marks=pytest.mark.slow) for n in range(9))])
def test_it(case): ...

@pytest.mark.sampled(1)
@pytest.mark.parametrize("case", range(4))
def test_without_slow_cases(case): ...
"""
UNEVEN = """
import pytest

pytestmark = pytest.mark.campaign

@pytest.mark.campaign_sample(12)
@pytest.mark.parametrize("case", range(50))
def test_generated(case): ...

@pytest.mark.parametrize("case", range(7))
def test_listed(case): ...

def test_one(): ...
"""
SEARCHES = """
import pytest
from testkit import work_limit

from everyway import check, climb

work_limit.MAX_WORK = 0.1

def test_small_check():
    check("2pc", participants=1, crashes=0)

def test_large_check():
    check("gray-lamport", managers=7, crashes=0, symmetry=False)

def test_automatic_search():
    climb("2pc", max_work=0.2, workers=1)

def test_with_a_time_limit():
    climb("2pc", max_work=0.2, within=10, workers=1)

@pytest.mark.campaign
def test_in_the_campaign():
    climb("2pc", max_work=0.2, workers=1)
"""
WITH_CHILDREN = """
import cpu_times, subprocess, sys

cpu_times.RESCAN_SECONDS = 0
BUSY = "import sys, time\\nwhile time.process_time() < 0.3: pass\\nprint(flush=True)\\nsys.stdin.read()"
children = []

def start_child():
    children.append(subprocess.Popen([sys.executable, "-c", BUSY], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    return children[-1]

def test_ended_child():
    start_child().communicate()

def test_running_child():
    start_child().stdout.readline()
"""


@pytest.fixture
def run(tmp_path):
    """Return a function that runs pytest on the given files, with this project's configuration."""
    for folder in ("tests/testkit", "examples"):
        (tmp_path / folder).mkdir(parents=True)
    kit = ("tests/testkit/random_cases.py", "tests/testkit/work_limit.py")
    for name in ("pyproject.toml", "tests/conftest.py", *kit):
        shutil.copy(ROOT / name, tmp_path / name)
    environment = os.environ | {"PYTHONPATH": str(ROOT / ".ci"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run_pytest(files, *arguments, exit_code=0):
        for name, code in files.items():
            (tmp_path / "tests" / name).write_text(code, encoding="utf-8")
        command = [sys.executable, "-m", "pytest", "-q", "-rp", *arguments]
        done = subprocess.run(command, cwd=tmp_path, env=environment, text=True, stdout=subprocess.PIPE)
        assert done.returncode == exit_code, done.stdout
        return done.stdout

    return run_pytest


def passed(output):
    return re.findall(r"^PASSED tests/(\S+)", output, re.M)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("", ["test_classics.py::test_quick"]),
        ("-p xdist.plugin -n 1", ["test_classics.py::test_quick"]),
        ("tests/test_other.py", ["test_other.py::test_quick", "test_other.py::test_slow"]),
        ("-m slow", ["test_classics.py::test_slow", "test_other.py::test_slow"]),
        ("-p xdist.plugin -n 1 -m slow", ["test_classics.py::test_slow", "test_other.py::test_slow"]),
    ],
)
def test_only_the_quick_core_tests_run_unless_a_path_or_a_mark_is_given(run, arguments, expected):
    files = {"test_classics.py": QUICK_AND_SLOW, "test_other.py": QUICK_AND_SLOW}
    assert passed(run(files, *arguments.split())) == expected


def test_every_path_of_the_core_tests_exists(pytestconfig):
    assert [path for path in pytestconfig.getini("testpaths") if not (ROOT / path).exists()] == []


def test_the_sample_and_the_campaign_partition_the_cases(run):
    sample = passed(run({"test_classics.py": SAMPLED}, "-m", "not campaign"))
    campaign = passed(run({"test_classics.py": SAMPLED}, "-m", "campaign"))
    assert "test_classics.py::test_it[quick]" in sample
    assert (len(sample), len(campaign), len({*sample, *campaign})) == (4, 10, 14)


@pytest.mark.campaign
def test_the_shards_divide_the_campaign_evenly(run):
    shards = [
        passed(run({"test_classics.py": UNEVEN}, "-m", "campaign", "-p", "campaign", f"--shard={shard}"))
        for shard in range(1, 11)
    ]
    assert [len(shard) for shard in shards] == [2] * 10
    functions = Counter(test.partition("::")[2].partition("[")[0] for test in set().union(*shards))
    assert functions == {"test_generated": 12, "test_listed": 7, "test_one": 1}


def test_only_a_test_of_the_campaign_may_exceed_the_limit_on_work(run):
    output = run({"test_other.py": SEARCHES}, "tests/test_other.py", exit_code=1)
    names = ["test_small_check", "test_with_a_time_limit", "test_in_the_campaign"]
    assert passed(output) == [f"test_other.py::{name}" for name in names]
    assert output.count("units of work, and the limit is 0.1.") == 2


def test_the_cpu_time_of_a_test_in_a_worker_includes_its_child_processes(run, tmp_path):
    options = "-p xdist.plugin -n 1 -p cpu_times --cpu-times=build/times.csv"
    run({"test_classics.py": WITH_CHILDREN}, *options.split())
    rows = csv.DictReader((tmp_path / "build/times.csv").read_text(encoding="utf-8").splitlines())
    charged = {row["test"] for row in rows if int(row["cpu_milliseconds"]) >= 200}  # each child uses 300
    assert charged == {f"tests/test_classics.py::test_{kind}_child" for kind in ("ended", "running")}
    output = subprocess.check_output(
        [sys.executable, ROOT / ".ci/cpu_times.py", tmp_path / "build", "times"], text=True
    )
    assert set(re.findall(r"^ +[\d.]+ s  (.*)", output, re.M)) == {"times", *charged}


def test_no_two_files_of_tests_have_the_same_name():
    """CI tests each folder in its own process, but ``pytest -m`` collects them all in one."""
    names = Counter(path.name for path in (ROOT / "tests").rglob("test_*.py"))
    assert [name for name, count in names.items() if count > 1] == []
