"""Remote executors, tested with real Dask and MPI workers on this machine that cannot import the model."""

import importlib
import json
import pickle
import socket
import subprocess
import sys
import time
import types
from collections.abc import Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from attrs import frozen
from testkit import transfer

import everyway
from everyway import UsageError, climb, strength
from everyway.claims import claims_of
from everyway.claims.deciding import judge
from everyway.explorer.executors.cluster import run_with_sources, sources_of
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_json import as_json

pytestmark = pytest.mark.slow


@frozen
class Cluster:
    address: str
    scheduler: subprocess.Popen[bytes]
    workers: list[subprocess.Popen[bytes]]


@contextmanager
def running_cluster(folder: Path, worker_count: int) -> Iterator[Cluster]:
    pytest.importorskip("distributed")
    dask, where = str(Path(sys.executable).with_name("dask")), folder / "scheduler.json"
    options = ["--scheduler-file", str(where), "--host", "127.0.0.1", "--no-dashboard"]
    options += ["--dashboard-address", "127.0.0.1:0"]

    def started(kind: str, *others: str) -> subprocess.Popen[bytes]:
        return subprocess.Popen([dask, kind, *options, *others], cwd=folder, stderr=subprocess.DEVNULL)

    scheduler = started("scheduler", "--port", "0")
    workers = [started("worker", "--nthreads", "4", "--no-nanny") for _ in range(worker_count)]
    try:
        while not (where.exists() and where.read_text()):
            assert scheduler.poll() is None
            time.sleep(0.1)
        yield Cluster(json.loads(where.read_text())["address"].replace("tcp", "dask"), scheduler, workers)
    finally:
        for process in (*workers, scheduler):
            process.kill()
            process.wait()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Has two workers, of which a test may kill the first."""
    with running_cluster(tmp_path_factory.mktemp("cluster"), 2) as started:
        yield started


@pytest.fixture
def idle_address() -> Iterator[str]:
    """A local host and port at which nothing answers."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


def test_the_result_is_the_same_on_a_dask_cluster(cluster: Cluster) -> None:
    here = as_json(climb(transfer.Transfer(), within="300s", workers=1))
    there = as_json(climb(transfer.Transfer(), within="300s", workers=cluster.address))
    assert there | {"seconds": 0} == here | {"seconds": 0}


@pytest.mark.campaign
def test_claims_are_decided_on_a_dask_cluster(cluster: Cluster) -> None:
    here, there = (
        [
            decision.found
            for one in judge(claims_of("2pc.blocking"), workers=place)
            for decision in one.decisions
        ]
        for place in (1, cluster.address)
    )
    assert there == here


def test_a_worker_that_dies_loses_nothing(cluster: Cluster) -> None:
    def kill_one(run: Any) -> None:
        if run.attempts:
            cluster.workers[0].kill()

    found = strength(transfer.Careful(), within="300s", workers=cluster.address, on_progress=kill_one)
    assert (len(found.noticed), len(found.unnoticed)) == (3, 6)


@pytest.mark.campaign
def test_a_lost_scheduler_is_a_usage_error(tmp_path: Path) -> None:
    def kill_scheduler(run: Any) -> None:
        if run.attempts:
            cluster.scheduler.kill()

    with (
        running_cluster(tmp_path, 2) as cluster,
        pytest.raises(UsageError, match=r"the connection to the Dask scheduler at \S+ was lost"),
    ):
        strength(TwoPhaseCommit(), within="300s", workers=cluster.address, on_progress=kill_scheduler)


def test_no_search_waits_for_a_result_that_was_lost_with_the_scheduler(cluster: Cluster, monkeypatch) -> None:
    """Dask never completes a future if the scheduler dies while the client fetches its result."""

    def submit(executor, *_):
        executor._client.close()
        return Future()

    monkeypatch.setattr("distributed.cfexecutor.ClientExecutor.submit", submit)
    with pytest.raises(UsageError, match=r"the connection to the Dask scheduler at \S+ was lost"):
        strength(TwoPhaseCommit(), within="60s", workers=cluster.address)


def test_a_scheduler_without_workers_is_refused(tmp_path: Path) -> None:
    with running_cluster(tmp_path, 0) as cluster, pytest.raises(UsageError, match="has no worker"):
        climb(transfer.Transfer(), workers=cluster.address)


def test_the_result_is_the_same_under_mpi() -> None:
    pytest.importorskip("mpi4py")
    start = [
        str(Path(sys.executable).with_name("mpiexec")),
        "-n",
        "3",
        sys.executable,
        "-m",
        "mpi4py.futures",
    ]
    command = [
        "-m",
        "everyway",
        "strength",
        transfer.__file__,
        "--variant",
        "careful",
        "--on",
        "mpi",
        "--json",
    ]
    done = subprocess.run([*start, *command], capture_output=True, text=True, check=True, timeout=300)
    report = json.loads(done.stdout)
    assert (report["noticed"], report["unnoticed"], report["left"]) == (3, 6, 0)


def test_the_source_of_a_user_model_is_sent() -> None:
    assert "testkit/transfer.py" in sources_of(transfer.Transfer)
    assert not sources_of(TwoPhaseCommit)


def test_a_worker_imports_a_model_again_after_it_was_edited(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "travelled.py").write_text("def answer(): return 0")
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    call = pickle.dumps((importlib.import_module("travelled").answer, (), {}))
    answers = [
        run_with_sources({"travelled.py": b"def answer(): return %d" % number}, call)
        for number in (1, 1, 2, 1)
    ]
    monkeypatch.delitem(sys.modules, "travelled")
    assert answers == [1, 1, 2, 1]


def test_a_model_that_others_cannot_import_is_refused(idle_address: str) -> None:
    class Local(transfer.Transfer):
        pass

    with pytest.raises(UsageError, match="define it in a module of its own"):
        climb(Local(), workers=f"dask://{idle_address}")


def test_an_invalid_cluster_address_is_a_usage_error(idle_address: str) -> None:
    with pytest.raises(UsageError, match="use dask://host:port or mpi"):
        climb(TwoPhaseCommit(), workers=f"dusk://{idle_address}")
    with pytest.raises(UsageError, match="was not started by MPI"):
        climb(TwoPhaseCommit(), workers="mpi")


class Deadly(Executor):
    """A cluster on which every task kills its worker."""

    def submit(self, fn: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        distributed = pytest.importorskip("distributed")
        future: Future[Any] = Future()
        future.set_exception(distributed.KilledWorker("a check", None, 3))
        return future


def test_a_check_that_kills_every_worker_is_a_usage_error() -> None:
    with pytest.raises(UsageError, match="killed every worker that ran it"):
        climb(transfer.Transfer(), max_work=1, workers=Deadly())


@pytest.mark.parametrize("above", [everyway.__file__, json.__file__])
def test_everyway_and_the_standard_library_are_never_sent(monkeypatch, tmp_path_factory, above):
    # Other tests leave modules with the names of the standard library, and their folder may be below ``above``.
    for name, loaded in list(sys.modules.items()):
        if (
            tmp_path_factory.getbasetemp()
            in Path(getattr(loaded, "__dict__", {}).get("__file__") or "").parents
        ):
            monkeypatch.delitem(sys.modules, name)
    module = types.ModuleType("a_model")
    module.__file__ = str(Path(above).parents[2] / "a_model.pyx")
    monkeypatch.setitem(sys.modules, "a_model", module)
    sent = sources_of(type("Model", (), {"__module__": "a_model"}))
    packages = {name.partition("/")[0].removesuffix(".py") for name in sent}
    assert packages.isdisjoint({"everyway", *sys.stdlib_module_names})


def test_a_module_whose_file_was_deleted_is_not_sent(monkeypatch, tmp_path):
    (tmp_path / "kept.py").write_text("SIZE = 2\n")
    for name in ("kept", "deleted"):
        module = types.ModuleType(name)
        module.__file__ = str(tmp_path / f"{name}.py")
        monkeypatch.setitem(sys.modules, name, module)
    assert sources_of(type("Model", (), {"__module__": "kept"})) == {"kept.py": b"SIZE = 2\n"}


def test_a_worker_reads_a_module_in_its_declared_encoding(monkeypatch, tmp_path):
    (tmp_path / "accented.py").write_bytes("# coding: latin-1\ndef name(): return 'entrée'".encode("latin-1"))
    monkeypatch.syspath_prepend(tmp_path)
    call = pickle.dumps((importlib.import_module("accented").name, (), {}))
    answer = run_with_sources(sources_of(type("Model", (), {"__module__": "accented"})), call)
    del sys.modules["accented"]
    assert answer == "entrée"
