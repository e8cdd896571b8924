"""Runs a server in a private folder, and removes both when this process ends, however it ends."""

import os
import select
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

START_SECONDS, POLL_SECONDS = 120, 0.005
RELEASE_SECONDS = 10
MAX_LOG_CHARACTERS = 2000

# Standard input ends when its last writer does, even by SIGKILL. Only the server keeps standard output, as descriptor
# 3, so that ends with the server. A suspended backend cannot exit, so the processes that work in data/ are resumed.
_SCRIPT = """
signal=$1; shift
"$@" </dev/null 3>&1 >log 2>&1 &
server=$!
exec >/dev/null
read -r _
kill -$signal $server
for process in /proc/[0-9]*; do [ $process/cwd -ef data ] && kill -CONT ${process#/proc/}; done
wait $server
folder=$PWD
cd /
rm -rf "$folder"
"""


class Supervisor:
    """A shell that runs a server until ``stop`` is called, or this process and all its forks have ended.

    Args:
        command: the program and its arguments.
        folder: its working directory, which is removed with it.
        stop_signal: the name of the signal that stops it at once.
        environment: its variables; by default those of this process.
        identity: arguments of ``subprocess.Popen`` that select another user.
    """

    def __init__(
        self,
        command: Sequence[str],
        folder: Path,
        stop_signal: str,
        environment: Mapping[str, str] | None = None,
        identity: Mapping[str, Any] | None = None,
    ) -> None:
        self._folder = folder
        self._shell = subprocess.Popen(
            ["sh", "-c", _SCRIPT, "sh", stop_signal, *command],
            cwd=folder,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C is not meant for it
            **(identity or {}),
        )

    def while_starting(self) -> Iterator[None]:
        """Yield at short intervals, until the server has died or ``START_SECONDS`` have passed."""
        assert self._shell.stdout is not None
        output = self._shell.stdout.fileno()
        os.set_blocking(output, False)
        give_up = time.monotonic() + START_SECONDS
        while time.monotonic() < give_up:
            try:
                if not os.read(output, 1):
                    return
            except BlockingIOError:
                yield
                select.select([], [], [], POLL_SECONDS)  # time.sleep() would advance a live test's clock

    def read_log(self) -> str:
        """Return the end of the server's output."""
        return (self._folder / "log").read_text(errors="replace").strip()[-MAX_LOG_CHARACTERS:]

    def stop(self) -> None:
        """Stop the server and remove its folder."""
        if self._shell.returncode is None:
            self._shell.communicate(b"\n")

    def release(self) -> None:
        """Give up this process's use of the server. The process that started it waits for its forks to do so too."""
        assert self._shell.stdin is not None
        assert self._shell.stdout is not None
        self._shell.stdin.close()
        self._shell.stdout.close()
        # A fork may in turn wait for this process to exit. The shell then cleans up after both.
        with suppress(subprocess.TimeoutExpired):
            self._shell.wait(RELEASE_SECONDS)
