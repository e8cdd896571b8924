"""How many worker processes there are, and that they do not outlive their parent."""

import os
import subprocess
import sys
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from multiprocessing import get_context

import psutil
import pytest
from testkit.transfer import Transfer

from everyway import UsageError
from everyway.explorer.control.interrupts import is_cancelled
from everyway.explorer.executors import pool as workers
from everyway.explorer.executors.local import cores, processes
from everyway.testing import load_module

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="workers are forked")
V1 = "4:memory:/other\n3:cpu,cpuacct:/jobs/one\n"


@pytest.mark.parametrize(
    ("membership", "files", "expected"),
    [
        ("0::/\n", {"cpu.max": "max 100000"}, 16),
        ("0::/\n", {"cpu.max": "200000 100000"}, 2),
        ("0::/\n", {"cpu.max": "50000 100000"}, 1),
        ("0::/\n", {"cpu.max": "9900000 100000"}, 16),
        ("0::/a/b\n", {"a/cpu.max": "250000 100000", "a/b/cpu.max": "800000 100000"}, 3),
        ("0::/hidden/by/container\n", {"cpu.max": "400000 100000"}, 4),
        (
            V1,
            {"cpu,cpuacct/jobs/cpu.cfs_quota_us": "150000", "cpu,cpuacct/jobs/cpu.cfs_period_us": "50000"},
            3,
        ),
        (V1, {"cpu/cpu.cfs_quota_us": "100000", "cpu/cpu.cfs_period_us": "100000"}, 1),
        (V1, {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, 16),
        ("nonsense\n0::/\n", {"cpu.max": ""}, 16),
    ],
)
def test_cpu_quotas_limit_the_number_of_workers(tmp_path, monkeypatch, membership, files, expected):
    monkeypatch.setattr(os, "process_cpu_count", lambda: 16)
    contents = {f"sys/fs/cgroup/{name}": f"{text}\n" for name, text in files.items()}
    for name, text in {"proc/self/cgroup": membership, **contents}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert cores(tmp_path) == expected


def test_workers_share_the_memory(monkeypatch):
    mib = 1 << 20
    monkeypatch.setattr(workers, "in_use", lambda: 100 * mib)
    monkeypatch.setattr(workers, "available_memory", lambda: 1000 * mib)
    assert workers.plan_workers(4, None) == (4, 300 * mib)
    assert workers.plan_workers(4, 700 * mib) == (2, 300 * mib)
    assert workers.plan_workers(4, 200 * mib) == (1, 200 * mib)


@needs_fork
def test_a_blocked_worker_does_not_hold_up_the_end():
    with processes(2, (Transfer(),)) as pool:
        blocked = pool.submit(time.sleep, 10_000)
        while not blocked.running():
            time.sleep(0.01)
    assert blocked.exception() is not None


def wait_until_cancelled():
    while not is_cancelled():
        time.sleep(0.01)
    return "cancelled"


@needs_fork
def test_cancellation_reaches_running_tasks_but_not_later_ones():
    with processes(2, (Transfer(),)) as pool:
        running = pool.submit(wait_until_cancelled)
        pool.cancel_submitted()
        assert running.result(120) == "cancelled"
        assert [pool.submit(is_cancelled).result(120) for _ in range(4)] == [False] * 4


PARENT = """
import time
from everyway.explorer.executors.local import processes

with processes(2, (None,)) as pool:
    pool.submit(time.sleep, 10_000)
    print("started", flush=True)
    time.sleep(10_000)
"""


@needs_fork
def test_workers_end_when_their_parent_is_killed():
    with subprocess.Popen([sys.executable, "-c", PARENT], stdout=subprocess.PIPE) as parent:
        children = []
        try:
            assert parent.stdout.readline() == b"started\n"
            children = psutil.Process(parent.pid).children()
            assert len(children) == 2
            parent.kill()
            # The workers have inherited the pipe, so it closes only when all of them have ended.
            assert parent.communicate(timeout=120)[0] == b""
            children = []
        finally:
            for process in (parent, *children):
                process.kill()


@needs_fork
@pytest.mark.parametrize("name", ["mmap.mmap", "multiprocessing.synchronize.Lock", "os.fork"])
def test_tasks_run_in_this_process_if_workers_cannot_start(name, monkeypatch):
    def refuse(*_, **__):
        raise PermissionError

    monkeypatch.setattr(name, refuse)
    with processes(2, (Transfer(),)) as pool:
        assert pool is None


def has_workers():
    with processes(2, (Transfer(),)) as pool:
        return pool is not None


@needs_fork
def test_a_worker_of_a_pool_uses_one_process():
    with get_context("fork").Pool(1) as pool:
        assert (has_workers(), pool.apply(has_workers)) == (True, False)


@pytest.mark.slow
def test_a_spawned_worker_can_import_a_model_that_was_named_by_its_path(tmp_path):
    (tmp_path / "spawned_model.py").write_text("def answer():\n    return 42")
    module = load_module(tmp_path / "spawned_model.py")
    with ProcessPoolExecutor(1, get_context("spawn")) as own, workers.executor_at(own, ()) as executor:
        assert executor.submit(module.answer).result() == 42
    assert str(tmp_path) not in sys.path


def test_beside_another_thread_only_requested_workers_are_forked(monkeypatch):
    monkeypatch.setattr("everyway.explorer.executors.local.cores", lambda: 4)
    with ThreadPoolExecutor(1) as other:
        other.submit(int).result()
        assert [workers.plan_workers(number, None)[0] for number in (None, 2)] == [1, 2]
        with workers.executor_at(None, (Transfer(),)) as executor:
            assert executor is None
    monkeypatch.setattr(sys, "_current_frames", lambda: {0: sys._getframe()})
    assert workers.plan_workers(None, None)[0] == 4


@needs_fork
@pytest.mark.filterwarnings("error")
def test_requested_workers_start_beside_another_thread_if_warnings_are_errors():
    with ThreadPoolExecutor(1) as other:
        other.submit(int).result()
        with processes(2, (Transfer(),)) as pool:
            assert pool.submit(os.getppid).result() == os.getpid()


@needs_fork
def test_a_worker_that_reads_the_terminal_advises_one_process():
    with processes(2, (Transfer(),)) as pool, pytest.raises(UsageError, match="--on 1"):
        pool.submit(input).result()
