"""``everyway mcp`` with a real client over stdio."""

import asyncio
import json
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress

import psutil
import pytest

from everyway.cli.child_process import CommandResult
from everyway.cli.commands import mcp as server

pytest.importorskip("mcp")

ENDLESS = """
from everyway import Shared, action, always

@always
def fine(now):
    return True

class Endless(Shared):
    def variables(self):
        return {"n": 0}

    @action()
    def count(self, now):
        now.n += 1

    def promises(self):
        return [fine]
"""


HANGS_WITH_A_CHILD = """
import os, pathlib, subprocess, sys, time

child = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])
pathlib.Path({path!r}).write_text(f"{{os.getpid()}} {{child.pid}} ready")
time.sleep(600)
"""


def with_session(use):
    """Start the server, call an async function with a client session, and return its result."""
    from mcp import ClientSession, StdioServerParameters
    from mcp.client.stdio import stdio_client

    async def run():
        command = StdioServerParameters(command=sys.executable, args=["-m", "everyway", "mcp"])
        async with stdio_client(command) as streams, ClientSession(*streams) as session:
            await session.initialize()
            return await use(session)

    return asyncio.run(asyncio.wait_for(run(), 300))


async def started_processes(path):
    """Wait until ``HANGS_WITH_A_CHILD`` runs, and return its two processes."""
    while not (path.exists() and path.read_text().endswith("ready")):
        await asyncio.sleep(0.05)
    return [psutil.Process(int(pid)) for pid in path.read_text().split()[:2]]


async def survivors(processes):
    """Wait for processes to end; kill and return those that do not."""

    def is_alive(process):
        with suppress(psutil.NoSuchProcess):
            return process.is_running() and process.status() != psutil.STATUS_ZOMBIE

    for _ in range(1200):
        if not (alive := list(filter(is_alive, processes))):
            break
        await asyncio.sleep(0.05)
    for process in alive:
        process.kill()
    return alive


@pytest.mark.slow
def test_an_assistant_learns_the_language_and_checks_models(tmp_path):
    log = tmp_path / "P1.jsonl"
    log.write_text('{"event": "receive", "message": "commit", "from": "C"}')
    faults = ["--crashes", "1", "--restarts", "1"]
    calls = [
        ("learn", {}),
        ("check", {"model": "2pc", "options": ["--crashes", "1"]}),
        ("conform", {"model": "2pc", "role": "participant", "options": faults}),
        ("explain", {"model": "2pc", "logs": [str(log)]}),
    ]

    async def use(session):
        tools = {tool.name for tool in (await session.list_tools()).tools}
        return tools, [await session.call_tool(*call) for call in calls]

    tools, results = with_session(use)
    assert [result.structured_content for result in results] == [None] * 4
    page, checked, tests, logs = (result.content[0].text for result in results)
    assert tools == {"learn", "check", "strength", "conform", "explain"}
    assert [result.is_error for result in results] == [False] * 4
    assert "@on(Commit)" in page
    assert json.loads(checked)["violated"][0]["promises"] == ["non-blocking"]
    assert json.loads(tests)["schema"] == "everyway-tests/1"
    assert "truncated" not in json.loads(tests)
    assert json.loads(logs)["outcome"] == "unexplained"


@pytest.mark.slow
def test_errors_are_json_objects_with_is_error_set():
    calls = [
        ("usage", "learn", {"name": "no-such-page"}),
        ("usage", "no-such-tool", {}),
        ("usage", "check", {}),
        ("usage", "conform", {"model": "2pc"}),
        ("usage", "check", {"model": "2pc", "options": 3}),
        ("import", "check", {"model": "import everyway\n1 +\n"}),
        ("usage", "check", {"model": "2pc", "options": ["--crashes"]}),
        ("usage", "check", {"model": "2pc", "seconds": 0}),
        ("usage", "check", {"model": "2p\0c"}),
        ("import", "conform", {"model": "import everyway\n1 +\n", "role": "node"}),
        ("no-answer", "check", {"model": "import os\nos._exit(0)\n"}),
        ("timeout", "check", {"model": "import time\ntime.sleep(600)\n", "seconds": "1s"}),
    ]

    async def use(session):
        return [await session.call_tool(name, arguments) for _, name, arguments in calls]

    answers = [(result.is_error, json.loads(result.content[0].text)["code"]) for result in with_session(use)]
    assert answers == [(True, code) for code, _, _ in calls]


@pytest.mark.slow
def test_a_search_that_runs_out_of_time_reports_what_it_knows():
    for seconds in (2, 10, 60):  # a loaded machine may need longer to start the search
        answer = json.loads(asyncio.run(server.check(ENDLESS, ["--max-states", "1000000000"], seconds)))
        if answer.get("code") != "timeout":
            break
    assert answer["outcome"] == "unknown"


@pytest.mark.slow
def test_a_cancelled_call_leaves_no_process(tmp_path):
    model = HANGS_WITH_A_CHILD.format(path=str(tmp_path / "pids"))

    async def use(session):
        call = asyncio.create_task(session.call_tool("check", {"model": model, "seconds": 300}))
        processes = await started_processes(tmp_path / "pids")
        call.cancel()
        return await survivors(processes), (await session.call_tool("learn", {})).is_error

    assert with_session(use) == ([], False)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX process groups")
def test_a_killed_server_leaves_no_process(tmp_path):
    model = tmp_path / "hangs.py"
    model.write_text(HANGS_WITH_A_CHILD.format(path=str(tmp_path / "pids")))
    script = f"import asyncio; from everyway.cli.commands.mcp import check; asyncio.run(check({str(model)!r}, [], 300))"
    with subprocess.Popen([sys.executable, "-c", script]) as parent:
        try:
            processes = asyncio.run(asyncio.wait_for(started_processes(tmp_path / "pids"), 300))
        finally:
            parent.kill()
    assert asyncio.run(survivors(processes)) == []


def answer_to(monkeypatch, stdout):
    """Return the text of the tool check when its command prints something."""

    async def run_command(arguments, seconds):
        return CommandResult(stdout, "", 0, timed_out=False)

    monkeypatch.setattr(server, "run_command", run_command)
    return asyncio.run(server.check("2pc"))


def test_a_long_answer_stays_json_and_is_saved_whole(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    whole = {"outcome": "violated", "run": ["a step"] * 5000, "holds": ["agreement"], "tests": "x" * 30_000}
    answer = json.loads(answer_to(monkeypatch, json.dumps(whole, indent=2)))
    [saved] = tmp_path.iterdir()
    assert answer == {
        "outcome": "violated",
        "holds": ["agreement"],
        "truncated": {"omitted": ["run", "tests"], "complete_answer": str(saved)},
    }
    assert json.loads(saved.read_bytes()) == whole


def test_output_before_the_answer_is_ignored_and_the_answer_can_be_encoded(monkeypatch):
    printed = '{"from": "a subprocess"}\nhello\n' + json.dumps({"holds": [{"name": "\ud800 ≤"}]}, indent=2)
    assert answer_to(monkeypatch, printed) == '{"holds":[{"name":"\\ud800 ≤"}]}'


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="no SIGINT for a child on Windows")
def test_ctrl_c_ends_the_server_while_it_waits_for_input():
    command = [sys.executable, "-m", "everyway", "mcp"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        print(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ping"}), file=server.stdin, flush=True)
        assert json.loads(server.stdout.readline())["id"] == 1
        server.send_signal(signal.SIGINT)
        assert server.wait(timeout=60) == 130
