"""What an ordinary run of CI selects, in a small repository with this project's scripts."""

import os
import re
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
TESTS = """
import pytest

def test_cheap(): ...

@pytest.mark.parametrize("case", range(20))
def test_costly(case): ...

@pytest.mark.campaign
@pytest.mark.parametrize("case", range(400))
def test_long(case): ...
"""
MODELS = """
import pytest

@pytest.mark.parametrize("case", [pytest.param(n, marks=pytest.mark.covers(f"models/m{n}.py")) for n in range(20)])
def test_costly(case): ...

@pytest.mark.covers("*")
def test_flagship(): ...
"""
FILES = {
    "tests/cli/test_core.py": TESTS,
    "tests/proofs/test_part.py": TESTS,
    "tests/plain_check/test_models.py": MODELS,
    "explorer/search.py": "",
    "pytest.ini": "[pytest]\nmarkers =\n  campaign\n  covers\n",
    ".gitignore": "__pycache__\n.pytest_cache\n/out\n",
    ".ci/costs.csv": """test,campaign,cpu_milliseconds
tests/cli/test_core.py::test_costly,0,1000
tests/plain_check/test_models.py::test_costly,0,1000
tests/plain_check/test_models.py::test_flagship,0,1000
tests/proofs/test_part.py::test_costly,0,1000
""",
}
OPTIONAL_STEPS = {"lowest_versions", "without_links", "wheel", "sanitizers"}


class Repository:
    def __init__(self, path):
        self.path = path
        self.run("git", "init", "-q")
        (path / "out").mkdir()
        self.commit(
            FILES
            | {f".ci/{name}": (ROOT / ".ci" / name).read_text("utf-8") for name in ("plan.py", "share.py")}
        )
        self.python(".ci/plan.py", "passed")
        self.commit({})

    def run(self, *command):
        environment = os.environ | {"PYTHONPATH": ".ci", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        return subprocess.check_output(command, cwd=self.path, env=environment, text=True)

    def python(self, *arguments):
        return self.run(sys.executable, *arguments)

    def write(self, files):
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text, encoding="utf-8")

    def commit(self, files):
        self.write(files)
        self.run("git", "add", "-A")
        self.run(
            "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-qm", "Change"
        )

    def omitted_steps(self):
        return set(self.python(".ci/plan.py", "write", "out/plan.json").split())

    def selected(self, folder):
        self.omitted_steps()
        options = ["-p", "share", "--plan=out/plan.json", "--tally=out/tally.csv", "--collect-only", "-q"]
        return set(re.findall(r"^tests/\S+::(\S+)", self.python("-m", "pytest", *options, folder), re.M))


def counts(selected):
    return [
        sum(test.startswith(name) for test in selected) for name in ("test_cheap", "test_costly", "test_long")
    ]


@pytest.fixture
def repository(tmp_path):
    if shutil.which("git") is None:
        pytest.skip("needs Git")
    return Repository(tmp_path)


def test_a_change_of_the_core_runs_the_cheap_tests_and_a_share_of_the_others(repository):
    repository.commit({"explorer/search.py": "# changed"})
    assert counts(repository.selected("tests/proofs")) == [1, 2, 2]
    assert repository.python(".ci/share.py", "summary", "out/tally.csv").splitlines() == [
        "This run selected 5 of 421 test cases:",
        "       1 of      1 (100.0%)  cheap",
        "       2 of     20 ( 10.0%)  other costly",
        "       2 of    400 (  0.5%)  campaign",
    ]
    assert len(repository.omitted_steps()) >= len(OPTIONAL_STEPS) - 1


@pytest.mark.parametrize("file", ["proofs/prover.py", "tests/proofs/helper.py", "tests/proofs/test_part.py"])
def test_a_change_of_a_part_or_of_its_tests_runs_them_whole(repository, file):
    repository.write({file: TESTS + "# changed"})
    assert counts(repository.selected("tests/proofs")) == [1, 20, 2]
    assert counts(repository.selected("tests/cli")) == [1, 2, 2]


def test_a_change_of_the_test_kit_runs_the_oracles(repository):
    repository.commit({"tests/oracle/test_naive.py": TESTS})
    costs = FILES[".ci/costs.csv"] + "tests/oracle/test_naive.py::test_costly,0,1000\n"
    repository.commit({".ci/costs.csv": costs})
    repository.python(".ci/plan.py", "passed")
    assert counts(repository.selected("tests/oracle")) == [1, 2, 2]
    repository.write({"tests/testkit/naive.py": "# changed"})
    assert counts(repository.selected("tests/oracle")) == [1, 20, 2]


@pytest.mark.parametrize("file", ["language/time/timers.py", "explorer/engines/timed/search.py"])
def test_a_change_of_the_rules_of_time_runs_the_oracles_and_the_known_borders(file):
    plan = runpy.run_path(str(ROOT / ".ci" / "plan.py"))["Plan"]([file], 0)
    assert plan.changed_tests() == ("tests/explorer/engines/timed/", "tests/oracle/")


def test_a_changed_model_and_the_flagships_are_checked(repository):
    rotating = repository.selected("tests/plain_check")
    assert "test_flagship" in rotating
    number = next(n for n in range(20) if f"test_costly[{n}]" not in rotating)
    repository.write({f"models/m{number}.py": ""})
    assert repository.selected("tests/plain_check") == rotating | {f"test_costly[{number}]"}


def test_recording_a_pass_selects_no_further_case(repository):
    repository.commit({"proofs/prover.py": ""})
    before = repository.selected("tests")
    repository.python(".ci/plan.py", "passed")
    repository.commit({})
    assert repository.selected("tests") <= before
    assert counts(repository.selected("tests/proofs")) == [1, 2, 2]


def test_a_pass_with_uncommitted_changes_is_not_recorded(repository):
    verified = (repository.path / ".ci/verified.txt").read_text()
    repository.write({"explorer/search.py": "# changed"})
    repository.python(".ci/plan.py", "passed")
    assert (repository.path / ".ci/verified.txt").read_text() == verified


def test_everything_counts_as_changed_if_the_verified_commit_is_unknown(repository):
    repository.commit({".ci/verified.txt": "0" * 40, "setup.py": "", "explorer/kernel.c": ""})
    assert counts(repository.selected("tests/cli")) == [1, 20, 2]
    assert repository.omitted_steps() == set()


def test_the_shares_partition_the_cases_into_equal_costs(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / ".ci")
    from share import one_share

    costs = {f"test[{number}]": 100 + 7 * number for number in range(300)}
    shares = [one_share(costs, 10, seed) for seed in range(10)]
    assert sorted(test for share in shares for test in share) == sorted(costs)
    for share in shares:
        assert abs(sum(costs[test] for test in share) - sum(costs.values()) / 10) <= max(costs.values())


def test_measured_costs_replace_the_recorded_ones(repository):
    repository.write(
        {
            "out/times.csv": """test,campaign,cpu_milliseconds
tests/cli/test_core.py::test_costly[0],0,10
tests/cli/test_core.py::test_cheap,0,2040
tests/cli/test_core.py::test_long[0],1,100
tests/cli/test_core.py::test_long[1],1,300
tests/cli/test_deleted.py::test_it,0,9000
"""
        }
    )
    repository.python(".ci/share.py", "costs", "out")
    rows = (repository.path / ".ci/costs.csv").read_text().splitlines()
    assert [row for row in rows if row.startswith("tests/cli")] == [
        "tests/cli/test_core.py::test_cheap,0,2000",
        "tests/cli/test_core.py::test_long,1,200",
    ]
    assert "tests/proofs/test_part.py::test_costly,0,1000" in rows
