"""Runs a server in a private folder, and removes both when this process ends, however it ends."""

from __future__ import annotations

import os
import select
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeVar

from everyway.language import UsageError

from . import procfs
from .shim import LIBRARY_PATH, Page, preload_environment

START_SECONDS = 120
Client = TypeVar("Client")

# Standard input ends when its last writer does, even by SIGKILL. A backend that the scheduler has suspended cannot
# exit, so the processes that work in this folder are resumed.
_SUPERVISOR = """
signal=$1; shift
"$@" </dev/null >log 2>&1 &
server=$!
echo $server
read -r _
kill -$signal $server
for process in /proc/[0-9]*; do [ $process/cwd -ef data ] && kill -CONT ${process#/proc/}; done
wait $server
folder=$PWD
cd /
rm -rf "$folder"
"""


class ServerProcess:
    """A server that runs on the virtual clock.

    Args:
        command: the program and its arguments.
        folder: its working directory, which is removed with it.
        page: the file of the shared page with the clock.
        stop_signal: the name of the signal that stops it at once.
        identity: arguments of ``subprocess.Popen`` that select another user.
    """

    def __init__(
        self,
        command: Sequence[str],
        folder: Path,
        page: Path,
        stop_signal: str,
        identity: dict[str, Any] | None = None,
    ) -> None:
        self._program, self._folder = command[0], folder
        # A copy, because the server's user may not be allowed to read the installed one.
        library = Path(shutil.copy(LIBRARY_PATH, folder))
        library.chmod(0o755)
        variables = [f"{name}={value}" for name, value in preload_environment(library, page).items()]
        self._supervisor = subprocess.Popen(
            ["sh", "-c", _SUPERVISOR, "sh", stop_signal, "env", *variables, *command],
            cwd=folder,
            env=server_environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C is not meant for it
            **(identity or {}),
        )
        assert self._supervisor.stdout is not None
        self._pid = int(self._supervisor.stdout.readline())

    def wait_for(self, connect: Callable[[], Client], page: Page, attached: int) -> Client:
        """Return the first connection that succeeds; ``attached`` is the page's count from before the start.

        Raises ``UsageError`` with the server's log if it does not start, or ignores the virtual clock.
        """
        give_up = time.monotonic() + START_SECONDS
        while procfs.state(self._pid) not in (b"", b"Z") and time.monotonic() < give_up:
            with suppress(OSError, UsageError):
                client = connect()
                if page.attached > attached:
                    return client
                break
            select.select([], [], [], 0.005)
        log = (self._folder / "log").read_text(errors="replace").strip()
        self.stop()
        raise UsageError(
            f"{self._program} does not start on the virtual clock. It must be linked dynamically, and /tmp must "
            f"allow execution. Its log says:\n{log[-2000:]}"
        )

    def stop(self) -> None:
        """Stop the server and remove its folder."""
        if self._supervisor.returncode is None:
            self._supervisor.communicate(b"\n")


def server_environment() -> dict[str, str]:
    """Return the environment for a server's programs, without the user's settings for PostgreSQL."""
    kept = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH") if name in os.environ}
    return kept | {"TZ": "UTC", "LC_ALL": "C"}
