"""Runs a server on the virtual clock."""

import os
import shutil
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from everyway.language import UsageError
from everyway.support.supervisor import Supervisor

from .shim import LIBRARY_PATH, Page, preload_environment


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
        self._program = command[0]
        # A copy, because the server's user may not be allowed to read the installed one.
        library = Path(shutil.copy(LIBRARY_PATH, folder))
        library.chmod(0o755)
        variables = [f"{name}={value}" for name, value in preload_environment(library, page).items()]
        command = ["env", *variables, *command]
        self._supervisor = Supervisor(command, folder, stop_signal, server_environment(), identity)

    def wait_for[Client](self, connect: Callable[[], Client], page: Page, attached: int) -> Client:
        """Return the first connection that succeeds; ``attached`` is the page's count from before the start.

        Raises ``UsageError`` with the server's log if it does not start, or ignores the virtual clock.
        """
        for _ in self._supervisor.while_starting():
            with suppress(OSError, UsageError):
                client = connect()
                if page.attached > attached:
                    return client
                break
        log = self._supervisor.read_log()
        self.stop()
        raise UsageError(
            f"{self._program} does not start on the virtual clock. It must be linked dynamically, and /tmp must "
            f"allow execution. Its log says:\n{log}"
        )

    def stop(self) -> None:
        """Stop the server and remove its folder."""
        self._supervisor.stop()


def server_environment() -> dict[str, str]:
    """Return the environment for a server's programs, without the user's settings for PostgreSQL."""
    kept = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH") if name in os.environ}
    return kept | {"TZ": "UTC", "LC_ALL": "C"}
