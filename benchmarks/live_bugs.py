"""The time to each public bug with everyway.live and with frontrun: python benchmarks/live_bugs.py [BUG ...]

Each measurement is a fresh pytest process with a fresh server, and includes the start of both. The CPU time is that
of all processes, the server's included. Installation is not measured. It needs the dev extra, PostgreSQL and Redis.
"""

import argparse
import ctypes
import math
import os
import platform
import pwd
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import Any, NamedTuple

from everyway import UsageError
from everyway.live.redis.server import find_program
from everyway.postgres.programs import find_programs

LIMIT_SECONDS = 20
SERVER_START_SECONDS = 60
PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}  # system call numbers
FRONTRUN = "frontrun==0.7.0 sqlglot==30.41.0"
SCENARIOS = Path(__file__).resolve().parent / "live_scenarios"
ORM_BUGS = SCENARIOS / "with_everyway.py"
PUBLIC_BUGS = SCENARIOS.parent.parent / "tests" / "live" / "public_bugs.py"
Variables = dict[str, str]
Server = Callable[[], AbstractContextManager[Variables]]


@contextmanager
def running(command: list[str], is_ready: Callable[[], bool], **options: Any) -> Iterator[None]:
    """Start a server, wait until it is ready, and stop it at the end."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options) as server:
        try:
            deadline = time.monotonic() + SERVER_START_SECONDS
            while not is_ready():
                if server.poll() is not None or time.monotonic() > deadline:
                    raise UsageError(f"This server did not start: {' '.join(command)}")
                time.sleep(0.01)
            yield
        finally:
            server.send_signal(signal.SIGINT)


@contextmanager
def postgres() -> Iterator[Variables]:
    """Run PostgreSQL on a unix socket, without fsync like everyway's, and yield the variables that name it."""
    programs = find_programs()
    with tempfile.TemporaryDirectory() as folder:
        options: dict[str, Any] = {"cwd": folder, "env": {"LC_ALL": "C"}}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            nobody = pwd.getpwnam("nobody")
            os.chown(folder, nobody.pw_uid, nobody.pw_gid)
            options |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        initdb = "-D data -U postgres --auth=trust --encoding=UTF8 --no-locale --no-sync --wal-segsize=1"
        subprocess.run(
            [programs / "initdb", *initdb.split()], check=True, stdout=subprocess.DEVNULL, **options
        )
        settings = "-D data -p 5432 --listen_addresses= --fsync=off --jit=off --shared_buffers=32MB"
        status = Path(folder, "data", "postmaster.pid")
        command = [str(programs / "postgres"), "-k", folder, *settings.split()]
        with running(command, lambda: status.exists() and "\nready" in status.read_text(), **options):
            yield {
                "PGHOST": folder,
                "PGPORT": "5432",
                "PGUSER": "postgres",
                "DATABASE_URL": f"postgresql://postgres@/postgres?host={folder}",
            }


@contextmanager
def redis() -> Iterator[Variables]:
    """Run Redis on a free loopback port, since aiocache takes no socket, and yield the variable that names it."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "log")
        command = [str(find_program()), "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
        command += ["--logfile", str(log)]
        with running(command, lambda: log.exists() and "Ready to accept" in log.read_text(), cwd=folder):
            yield {"REDIS_URL": f"redis://127.0.0.1:{port}"}


class Bug(NamedTuple):
    """A bug, and what is needed to look for it."""

    releases: str
    server: Server
    scenario: Path
    """The file with everyway's scenario."""
    symptom: str
    """What everyway prints if it finds this bug."""


BUGS = {
    "pgqueuer": Bug("pgqueuer==1.3.1", postgres, PUBLIC_BUGS, "assert 2 <= 1"),
    "rq": Bug("rq==1.10.1 redis==4.6.0", redis, PUBLIC_BUGS, "assert 'child' in"),
    "arq": Bug("arq==0.24.0 redis==4.6.0", redis, PUBLIC_BUGS, "assert 'not_found' != 'not_found'"),
    "aiocache": Bug("aiocache==0.12.3", redis, PUBLIC_BUGS, "KeyError: 'lock-lock'"),
    "django": Bug("django==5.2.20", postgres, ORM_BUGS, "assert 2 == 1"),
    "sqlalchemy": Bug("sqlalchemy==2.1.10", postgres, ORM_BUGS, "assert 1 == 2"),
}


def install(releases: str, folder: Path) -> Path:
    """Install releases without their dependencies, which the dev extra has, and return the folder to import from."""
    target = folder / "site-packages"  # under another name, frontrun would trace it as the user's code
    command = [
        sys.executable,
        "-m",
        "pip",
        "install",
        "--no-deps",
        "--target",
        str(target),
        *releases.split(),
    ]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise UsageError(f"pip could not install {releases}:\n{done.stderr}")
    return target


def run_test(command: list[str], variables: Variables) -> tuple[int | None, str]:
    """Run pytest in an empty folder, and return its exit code (None at the time limit) and output."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+", errors="replace") as log:
        process = subprocess.Popen(
            [*command, "-s", "--tb=short", "-p", "no:cacheprovider"],
            cwd=folder,
            env=inherited | variables | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
        try:
            code = process.wait(LIMIT_SECONDS)
        except subprocess.TimeoutExpired:
            code = None
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        log.seek(0)
        return code, log.read()


@contextmanager
def cpu_clock() -> Iterator[Callable[[], float]]:
    """Yield a clock for the CPU seconds of this process and its new descendants; NaN if perf events are unavailable.

    ``getrusage`` would favour everyway: it omits processes that nobody waits for, such as the actors.
    """
    software, task_clock, size, close_on_exec = 1, 1, 64, 8
    flags = (
        1 << 1 | 1 << 5 | 1 << 6
    )  # inherit, exclude_kernel, exclude_hv; the clock still counts system time
    event = struct.pack("IIQ24xQ16x", software, size, task_clock, flags)
    number = PERF_EVENT_OPEN.get(platform.machine())
    counter = ctypes.CDLL(None).syscall(number, event, 0, -1, -1, close_on_exec) if number else -1
    if counter < 0:
        print("CPU time is not measured: it needs kernel.perf_event_paranoid <= 2.", file=sys.stderr)
        yield lambda: math.nan
        return
    try:
        yield lambda: struct.unpack("Q", os.read(counter, 8))[0] / 1e9
    finally:
        os.close(counter)


def measure(command: list[str], path: list[Path], server: Server, symptom: str, verbose: bool) -> str:
    """Run one scenario in one tool, and return its cells of the table. The output of an error goes to stderr."""
    began = time.monotonic()
    with cpu_clock() as cpu_seconds:
        with server() as variables:
            code, output = run_test(command, variables | {"PYTHONPATH": os.pathsep.join(map(str, path))})
        wall, cpu = time.monotonic() - began, cpu_seconds()
    if code is None:
        verdict = "not found: time limit"
    elif code == 1 and symptom in output:
        verdict = "found"
    elif code == 0 and (passed := re.search(r"Holds.*\(([\d,]+ schedules?)\)", output)):
        verdict = f"not found: passes after {passed[1]}"
    else:
        verdict = "error"
    if verbose or verdict == "error":
        print(output, file=sys.stderr)
    return f"{verdict} | {wall:.1f} | {cpu:.1f}"


def compare(names: list[str], folder: Path, verbose: bool) -> None:
    """Print a Markdown table with one row for each bug."""
    frontrun = install(FRONTRUN, folder / "frontrun")
    pytest = [sys.executable, "-m", "pytest"]
    print(f"| bug | everyway | wall s | CPU s | {FRONTRUN.split()[0].replace('==', ' ')} | wall s | CPU s |")
    print("|---|---|--:|--:|---|--:|--:|")
    for name in names:
        bug = BUGS[name]
        library = install(bug.releases, folder / name)
        command = [*pytest, "-p", "everyway.live_plugin", f"{bug.scenario}::test_{name}"]
        ours = measure(command, [library], lambda: nullcontext({}), bug.symptom, verbose)
        command = [
            sys.executable,
            str(frontrun / "bin" / "frontrun"),
            *pytest,
            "-p",
            "frontrun.pytest_plugin",
        ]
        command.append(f"{SCENARIOS / 'with_frontrun.py'}::test_{name}")
        theirs = measure(command, [library, frontrun], bug.server, "The invariant is violated after", verbose)
        print(f"| {bug.releases.split()[0].replace('==', ' ')} | {ours} | {theirs} |", flush=True)


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", metavar="BUG", help=f"{', '.join(BUGS)} (default: all)")
    parser.add_argument("--verbose", action="store_true", help="print the output of both tools to stderr")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.bugs if name not in BUGS]:
        parser.error(f"unknown bug '{unknown[0]}'; choose from {', '.join(BUGS)}")
    try:
        find_programs(), find_program()
        with tempfile.TemporaryDirectory() as folder:
            compare(arguments.bugs or list(BUGS), Path(folder), arguments.verbose)
    except UsageError as error:
        parser.exit(2, f"{error}\n")


if __name__ == "__main__":
    main()
