"""Under ``ulimit -v``, work ends with a partial result or a clear error, and never with a crash or a wrong verdict."""

import errno
import json
import subprocess
import sys
import threading
import time

import numpy as np
import pytest
from attrs import frozen
from typer.testing import CliRunner

from everyway import (
    Limits,
    ModelError,
    Node,
    Outcome,
    Protocol,
    UsageError,
    always,
    check,
    choice,
    climb,
    simulate,
)
from everyway.answer.answer import answer_of
from everyway.cli.program import app
from everyway.explorer.control import memory
from everyway.explorer.control.deadline import run_until, try_until
from everyway.explorer.executors.pool import plan_workers
from everyway.reports.frontier_wording import obstacle_lines
from everyway.support import address_space
from everyway.support.address_space import MIB, is_lack_of_memory, require_library, start_thread

resource = pytest.importorskip("resource")
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces this limit")

CAP = 4096 * MIB


class FakeLimit:
    """A limit of which the test says how much is left. No allocation really fails."""

    left = 2048 * MIB


@pytest.fixture
def limit(monkeypatch):
    fake, real = FakeLimit(), resource.getrlimit
    sizes = {resource.RLIMIT_AS: (CAP, CAP), resource.RLIMIT_STACK: (8 * MIB, 8 * MIB)}
    monkeypatch.setattr(resource, "getrlimit", lambda kind: sizes.get(kind) or real(kind))
    monkeypatch.setattr(address_space, "_bytes_in_use", lambda column: CAP - fake.left)
    monkeypatch.setattr(memory, "MEASURE_SECONDS", 0)
    return fake


@frozen
class Greedy(Node):
    count: int = 0

    @choice
    def grow(self):
        if self.count == 3:
            bytes(1 << 60)
        return self.become(count=self.count + 1)


@always
def not_negative(world):
    return all(node.count >= 0 for node in world)


class Greed(Protocol):
    def nodes(self):
        return {"a": Greedy()}

    def promises(self):
        return [not_negative]


def test_the_budget_leaves_a_reserve_of_address_space(limit, monkeypatch):
    monkeypatch.setattr(memory, "in_use", lambda: 0)
    monkeypatch.setattr(memory, "available_memory", lambda: 64 * CAP)
    limit.left = 1000 * MIB
    assert memory.MemoryBudget().left == 800 * MIB - memory.RESERVE_BYTES
    assert memory.MemoryBudget(among=8).left == 800 * MIB - memory.RESERVE_BYTES
    assert memory.MemoryBudget(CAP).left == 1000 * MIB - memory.ADDRESS_RESERVE_BYTES


@pytest.mark.parametrize(
    ("wanted", "setting"), [(None, "ulimit -v"), (2 * CAP, "ulimit -v"), (MIB, "--memory")]
)
def test_the_advice_names_the_lower_limit(limit, wanted, setting):
    limit.left = 100 * MIB
    assert memory.limiting_setting(wanted) == setting


def test_an_absurd_allocation_without_a_limit_is_a_mistake_of_the_model():
    with pytest.raises(ModelError, match=r"raised MemoryError.*test_address_space\.py"):
        check(Greed())


@pytest.mark.usefixtures("limit")
@pytest.mark.parametrize("options", [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}])
def test_a_failed_allocation_under_a_limit_stops_the_search(options):
    report = check(Greed(), **options)
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "max_memory")


@pytest.mark.usefixtures("limit")
def test_the_report_names_the_handler_whose_allocation_failed():
    report = check(Greed())
    assert report.stopped.endswith("in Greedy.grow")
    assert "--spill" not in " ".join(answer_of(report).advice())


@pytest.mark.usefixtures("limit")
def test_a_simulation_names_the_lack_of_memory():
    stopped = simulate(Greed(), walks=1).stopped
    assert stopped.startswith("stopped at the memory limit")
    assert stopped.endswith("in Greedy.grow")


def test_a_checkpoint_that_cannot_be_mapped_is_not_damaged(limit, monkeypatch, tmp_path):
    check("2pc", crashes=1, limits=Limits(max_states=50), checkpoints=tmp_path)

    def load(*_, **__):
        raise OSError(errno.ENOMEM, "Cannot allocate memory")

    monkeypatch.setattr(np, "load", load)
    monkeypatch.setattr(memory, "available_memory", lambda: 64 * CAP)
    with pytest.raises(UsageError, match=r"^not enough memory for the .* Raise ulimit -v\.$"):
        check("2pc", crashes=1, checkpoints=tmp_path, resumes=True)


@pytest.mark.usefixtures("limit")
def test_a_failed_allocation_in_a_promise_is_no_violation():
    greedy = always(lambda world: bool(bytes(1 << 60)), name="greedy")
    report = check(Greed(), greedy)
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "max_memory")


@pytest.mark.usefixtures("limit")
def test_the_automatic_search_survives_a_failed_allocation(monkeypatch):
    monkeypatch.setattr(memory, "available_memory", lambda: 64 * CAP)
    found = climb(Greed(), workers=1)
    assert list(obstacle_lines(found)) == ["the memory limit ended some checks: ulimit -v sets another limit"]


def test_work_without_stopping_points_ends_before_the_limit(limit):
    def fill():
        limit.left = MIB
        while True:
            time.sleep(0.001)

    with pytest.raises(MemoryError):
        run_until(float("inf"), fill)


def test_a_thread_that_does_not_fit_is_not_started(limit):
    limit.left, thread = 9 * MIB, threading.Thread(target=int)
    with pytest.raises(MemoryError, match="starting a thread needs about 10 MiB, and 9 MiB are left"):
        start_thread(thread)
    assert thread.ident is None
    assert try_until(float("inf"), lambda: pytest.fail("it ran without a watchdog")) is None
    assert plan_workers(4, None)[0] == 1


def test_a_library_that_does_not_fit_is_not_loaded(limit, monkeypatch):
    monkeypatch.delitem(sys.modules, "z3", raising=False)
    limit.left = 30 * MIB
    with pytest.raises(MemoryError, match="loading z3 needs about 40 MiB, and 30 MiB are left"):
        require_library("z3")


AMBIGUOUS = [
    ImportError("x.so: failed to map segment from shared object"),
    RuntimeError("can't start new thread"),
]


@pytest.mark.parametrize("error", AMBIGUOUS)
def test_some_errors_mean_a_lack_of_memory_only_under_a_limit(error, request):
    assert not is_lack_of_memory(error)
    request.getfixturevalue("limit")
    assert is_lack_of_memory(error)


@pytest.mark.usefixtures("limit")
def test_other_errors_stay_what_they_are():
    assert is_lack_of_memory(OSError(errno.ENOMEM, "no"))
    assert not any(map(is_lack_of_memory, [OSError(errno.ENOSPC, "no"), ValueError("out of memory")]))


BOOK = """
from attrs import frozen
from everyway import Node, Protocol, always, choice

@frozen
class Writer(Node):
    number: int = 0
    page: str = ""

    @choice
    def write(self):
        for number in (2 * self.number + 1, 2 * self.number + 2):
            yield self.become(number=number, page=f"{number:x<50000}")

class Book(Protocol):
    def nodes(self):
        return {"a": Writer()}

    def promises(self):
        return [always(lambda world: world["a"].number >= 0, name="not negative")]
"""


@pytest.fixture
def run_capped(tmp_path):
    (tmp_path / "book.py").write_text(BOOK)

    def run(mebibytes, *arguments):
        command = [
            "sh",
            "-c",
            f'ulimit -v {mebibytes << 10}; exec "$@"',
            "sh",
            sys.executable,
            "-m",
            "everyway",
        ]
        done = subprocess.run(
            [*command, *arguments], cwd=tmp_path, capture_output=True, text=True, timeout=300
        )
        assert "Traceback" not in done.stderr
        return done

    return run


@pytest.mark.slow
def test_a_check_stops_at_the_limit_and_resumes_under_a_higher_one(run_capped):
    first = run_capped(200, "check", "book.py", "--crashes", "0", "--checkpoint", "kept")
    assert first.returncode == 3
    assert "stopped at the memory limit" in first.stdout
    assert "to go on, raise ulimit -v and run:" in first.stdout
    second = json.loads(run_capped(260, "resume", "kept", "book.py", "--json").stdout)
    assert second["stopped_by"] == "max_memory"


@pytest.mark.slow
def test_plain_check_with_workers_is_undecided(run_capped):
    done = run_capped(240, "check", "book.py", "--climb", "--on", "2")
    assert done.returncode == 3
    assert "the memory limit ended some checks" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize("command", [("symbolic", "book.py"), ("prove", "--model", "2pc")])
def test_a_solver_that_cannot_start_leaves_the_promise_undecided(run_capped, command):
    done = run_capped(200, *command)
    assert done.returncode == 3
    assert "memory ran out under ulimit -v of 200 MiB" in " ".join(done.stdout.split())


def test_a_limit_too_low_for_numpy_is_an_error(run_capped):
    done = run_capped(110, "check", "book.py", "--crashes", "0")
    assert done.returncode == 2
    assert done.stderr.startswith("error: memory ran out under ulimit -v of 110 MiB (loading numpy needs")


def test_a_lack_of_memory_outside_a_search_is_no_internal_error(monkeypatch):
    def fail(*_, **__):
        raise MemoryError

    monkeypatch.setattr("everyway.explorer.portfolio.runner.route_for", fail)
    error = json.loads(CliRunner().invoke(app, ["check", "2pc", "--crashes", "0", "--json"]).stdout)
    assert (error["exit_code"], error["code"], error["message"]) == (2, "out-of-memory", "memory ran out.")


@pytest.mark.parametrize("infinity", [-1, 2**64 - 1])
def test_an_unlimited_stack_gives_threads_the_usual_size(monkeypatch, infinity):
    monkeypatch.setattr(resource, "RLIM_INFINITY", infinity)
    monkeypatch.setattr(resource, "getrlimit", lambda kind: (infinity, infinity))
    assert address_space.thread_bytes() == address_space.STACK_BYTES + address_space.THREAD_MARGIN_BYTES
