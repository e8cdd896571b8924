"""Runs an everyway command in a child process with a time limit, and leaves none of its processes behind."""

import asyncio
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any, NamedTuple

GRACE_SECONDS = 15
"""Time that an interrupted command has to print its partial result before it is killed."""
_POLL_SECONDS = 0.02
_KILL_GROUP_AT_EOF = "import os, signal; os.read(0, 1); os.killpg(os.getpid(), signal.SIGKILL)"


class CommandResult(NamedTuple):
    """What a command printed, and how it ended."""

    stdout: str
    stderr: str
    exit_code: int
    timed_out: bool


def own_command() -> list[str]:
    """Return the command that starts this installation of everyway, whatever the current folder holds."""
    # Without -P, Python imports from the current folder, which may be a clone whose kernels are not compiled.
    is_in_folder = Path(__file__).parents[2] == Path.cwd()
    return [sys.executable, *([] if is_in_folder else ["-P"]), "-m", "everyway"]


async def run_command(arguments: Sequence[str], seconds: float) -> CommandResult:
    """Run ``everyway`` with arguments, and interrupt it after ``seconds``. Cancellation kills it at once."""
    command = [*own_command(), *arguments]
    # Files, not pipes: reading a pipe would wait for every process that inherited it.
    with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
        with _process_group(command, stdout, stderr) as process:
            timed_out = not await _wait(process, seconds)
            if timed_out and _interrupt(process):
                await _wait(process, GRACE_SECONDS)
        return CommandResult(_read(stdout), _read(stderr), process.returncode, timed_out)


async def _wait(process: subprocess.Popen[bytes], seconds: float) -> bool:
    """Wait for a process to exit; return whether it did in time."""
    deadline = time.monotonic() + seconds
    while process.poll() is None and time.monotonic() < deadline:
        await asyncio.sleep(_POLL_SECONDS)
    return process.returncode is not None


def _interrupt(process: subprocess.Popen[bytes]) -> bool:
    """Signal a command to stop and report. Return False if that fails, as on Windows without a console."""
    try:
        if sys.platform == "win32":
            process.send_signal(signal.CTRL_BREAK_EVENT)
        else:
            process.terminate()
    except OSError:
        return False
    return True


def _read(file: IO[bytes]) -> str:
    file.seek(0)
    return file.read().decode("utf-8", "replace")


def _start(
    command: Sequence[str], stdout: IO[bytes], stderr: IO[bytes], **options: Any
) -> subprocess.Popen[bytes]:
    environment = os.environ | {"PYTHONIOENCODING": "utf-8"}
    return subprocess.Popen(
        command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, env=environment, **options
    )


@contextmanager
def _process_group(
    command: Sequence[str], stdout: IO[bytes], stderr: IO[bytes]
) -> Iterator[subprocess.Popen[bytes]]:
    """Start a command in a process group of its own, and kill the group on leaving the block."""
    if sys.platform == "win32":
        with _start(command, stdout, stderr, creationflags=subprocess.CREATE_NEW_PROCESS_GROUP) as process:
            try:
                yield process
            finally:
                _kill_tree(process)
    else:
        # The group's leader kills the group when its stdin closes, which also happens if this process is killed.
        leader = [sys.executable, "-I", "-S", "-c", _KILL_GROUP_AT_EOF]
        with subprocess.Popen(
            leader, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, process_group=0
        ) as guard:
            process = _start(command, stdout, stderr, process_group=guard.pid)
            try:
                yield process
            finally:
                process.kill()
                process.wait()


def _kill_tree(process: subprocess.Popen[bytes]) -> None:
    """Kill a running process and its descendants. Windows cannot kill a process group."""
    import psutil

    descendants = []
    if process.poll() is None:
        with suppress(psutil.Error):
            descendants = psutil.Process(process.pid).children(recursive=True)
    process.kill()
    for descendant in descendants:
        with suppress(psutil.Error):
            descendant.kill()
