"""What an actor's process sees: identifiers, process ids, children and event loops."""

import asyncio
import ctypes
import multiprocessing
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager

import psutil
import pytest
from live_support import ACCOUNTS, balance, connect_redis, deposit, outcomes, sql
from testkit.c_programs import compile_c

from everyway.live import UnsupportedError, procfs
from everyway.live.actors.event_loops import BackgroundLoop


def test_time_based_uuids_repeat_and_differ_between_actors(live):
    def actor():
        connect_redis().rpush("ids", str(uuid.uuid1()), str(uuid.uuid1()), uuid.getnode())

    def check():
        values = connect_redis(decode_responses=True).lrange("ids", 0, -1)
        identifiers = {uuid.UUID(value) for value in values if "-" in value}
        assert [one.version for one in identifiers] == [1] * 4
        return sorted(values)

    assert len(outcomes(live, {"a": actor, "b": actor}, check, cache=False)) == 1


def test_parent_and_child_agree_on_their_ids_which_repeat(live):
    def report(pipe):
        pipe.send((os.getpid(), os.getppid()))
        signal.pause()

    def actor():
        ours, theirs = multiprocessing.Pipe()
        child = multiprocessing.get_context("fork").Process(target=report, args=(theirs,))
        child.start()
        assert ours.recv() == (child.pid, os.getpid())
        assert psutil.Process(child.pid).is_running()
        os.kill(child.pid, signal.SIGTERM)
        assert os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT).si_pid == child.pid
        assert os.wait() == (child.pid, signal.SIGTERM)
        for options in ({}, {"preexec_fn": os.setsid}):  # by vfork and by fork
            shell = subprocess.Popen(
                "echo $$ $PPID", shell=True, stdout=subprocess.PIPE, text=True, **options
            )
            assert shell.communicate()[0] == f"{shell.pid} {os.getpid()}\n"
        connect_redis().rpush("ids", os.getpid(), child.pid)

    def check():
        return len(ids := set(connect_redis().lrange("ids", 0, -1))), sorted(ids)

    [(count, _)] = outcomes(live, {"a": actor, "b": actor}, check, cache=False)
    assert count == 4


def run_by_system(command):
    os.environ.clear()
    os.system(subprocess.list2cmdline(command))


STARTS = {
    "run": lambda command: subprocess.run(command, env={}, check=False),
    "spawn": lambda command: os.waitpid(os.posix_spawn(command[0], command, {}), 0)[1],
    "env": lambda command: subprocess.run(["env", "-i", *command], check=False),
    "system": run_by_system,
}


@pytest.mark.parametrize("start", STARTS)
def test_a_child_with_its_own_environment_uses_the_proxy(live, start):
    if (client := shutil.which("redis-cli")) is None:
        pytest.skip("redis-cli is not installed")
    url = live.redis_url
    actors = {name: lambda name=name: STARTS[start]([client, "-u", url, "SET", "k", name]) for name in "ab"}
    assert outcomes(live, actors, lambda: connect_redis().get("k")) == [b"a", b"b"]


@pytest.mark.slow
def test_a_static_program_is_refused_before_it_runs(live, tmp_path):
    source = f'#include <sys/stat.h>\nint main() {{ return mkdir("{tmp_path}/ran", 0700); }}'
    program, script = compile_c(tmp_path, source, "-static"), tmp_path / "script"
    script.write_text(f"#!{program}\n")
    script.chmod(0o755)
    for actor in [[program], [script], *(lambda start=start: start([program]) for start in STARTS.values())]:
        with pytest.raises(UnsupportedError, match=r"a tried to start .* It was not started"):
            live.verify({"a": actor}, on=1)
    with socket.create_server(("127.0.0.1", 0)) as other:
        url = f"postgres://127.0.0.1:{other.getsockname()[1]}/shop"
        for arguments, variables in (([f"--url={url}"], None), ([], {"DATABASE_URL": url})):
            with pytest.raises(PermissionError):
                subprocess.run([program, *arguments], env=variables, check=False)
            assert "everyway_live = postgres redis" in live._session.take_refusal()[0]
    assert not (tmp_path / "ran").exists()
    subprocess.run([program, live.redis_url], check=True)  # the test itself may run it on the private servers


def test_the_kernel_refuses_a_connection_that_bypasses_the_hook(live):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        address = (
            socket.AF_INET.to_bytes(2, sys.byteorder) + port.to_bytes(2) + bytes([127, 0, 0, 1, *[0] * 8])
        )

        def actor():
            connect_redis().ping()
            with socket.socket() as client:
                return ctypes.CDLL("libc.so.6").connect(client.fileno(), address, len(address))

        assert outcomes(live, {"a": actor}, lambda run: run.results["a"]) == [-1]


def test_a_sleep_in_the_test_only_advances_the_clock(live):
    start = time.time()
    for _ in range(10_000):
        time.sleep(3600)
    assert round(time.time() - start) == 10_000 * 3600


def test_the_test_can_poll_for_a_thread(live):
    timer = threading.Timer(0.02, lambda: None)
    timer.start()
    for _ in range(200):
        time.sleep(0.1 if timer.is_alive() else 0)
    assert not timer.is_alive()


@pytest.fixture
def client(live):
    """An entered test client whose lifespan has created a pool, and that has served each route once."""
    asyncpg, _ = pytest.importorskip("asyncpg"), pytest.importorskip("starlette")
    from starlette.applications import Starlette
    from starlette.responses import Response
    from starlette.routing import Route
    from starlette.testclient import TestClient

    @asynccontextmanager
    async def lifespan(app):
        async with asyncpg.create_pool(live.database_url, min_size=1, max_size=1) as pool:
            yield {"pool": pool}

    async def pooled(request):
        cents = await request.state.pool.fetchval("SELECT cents FROM account WHERE id = 1")
        await request.state.pool.execute("UPDATE account SET cents = $1 WHERE id = 1", cents + 1)
        return Response()

    routes = [Route("/pooled", pooled), Route("/threaded", lambda request: Response(deposit()))]
    sql(ACCOUNTS)
    with TestClient(Starlette(routes=routes, lifespan=lifespan)) as entered:
        for route in routes:
            entered.get(route.path)
        yield entered


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("path", ["/pooled", "/threaded"])
def test_actors_can_use_an_entered_test_client(live, client, path):
    def visit():
        return client.get(path).status_code

    def visit_in_a_thread():
        with ThreadPoolExecutor() as pool:
            return pool.submit(visit).result()

    assert outcomes(live, {"a": visit, "b": visit_in_a_thread}, lambda: balance()) == [3, 4]
    assert (visit(), balance()) == (200, 3)


@pytest.mark.campaign
@pytest.mark.slow
def test_celerys_default_worker_runs_a_task_once(live):
    celery = pytest.importorskip("celery")
    app = celery.Celery(broker=live.redis_url, set_as_current=False)

    @app.task(name="mail", shared=False)
    def mail():
        live.record("mail")

    actors = {
        "worker": lambda: app.worker_main(["-q", "worker", "--concurrency=1"]),
        "client": lambda: mail.delay().id,
    }
    assert outcomes(live, actors, lambda run: run.records, forever=["worker"], run_for="6s") == [["mail"]]


@pytest.mark.parametrize(
    ("call", "is_asleep"), [(b"running\n", False), (b"61 0xffffffff", True), (b"", True)]
)
def test_a_thread_that_is_preempted_in_the_state_of_sleep_is_not_idle(monkeypatch, call, is_asleep):
    files = {"stat": b"7 (sh) S 1 1", "syscall": call, "schedstat": b"1 2 3"}
    monkeypatch.setattr(procfs, "read", lambda path: files[os.path.basename(path)])
    assert (procfs.activity(7, 7) is not None) == is_asleep


def test_a_portal_forgets_the_id_of_its_former_thread(monkeypatch):
    from_thread = pytest.importorskip("anyio.from_thread")
    with from_thread.start_blocking_portal() as portal, monkeypatch.context() as patches:
        loop = portal.call(asyncio.get_running_loop)
        while len(asyncio.all_tasks(loop)) > 1:  # that call's task also refers to the portal
            time.sleep(0.01)
        patches.setattr(loop, "call_soon_threadsafe", loop.call_soon_threadsafe)
        patches.setattr(portal, "_event_loop_thread_id", portal._event_loop_thread_id)
        BackgroundLoop(loop).resume_on_demand()
        assert portal._event_loop_thread_id == -1
