"""Starts and stops the new interpreters of one search."""

import os
import pickle
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from pathlib import Path

from ..actors.source_lines import project_folder
from ..errors import NoInterpreterError
from ..scenario import Scenario
from ..shim import map_page
from .main import READY, Order
from .transfer import Transfer

IMPORT_SECONDS = 30
START_INTERVAL = 1_001_001_001
"""Nanoseconds between two imports, so that an id that is made from the time differs at every resolution."""
_PROGRAM = f"import sys; sys.path[:] = sys.argv[1:]; from {__package__}.main import main; main()"


class InterpreterPool:
    """Interpreters by number. The number is the hash seed, and seeds the ids that are made on import.

    Args:
        scenario: has the actors.
        folder: for their files; it must be inside ``session_folder``.
        session_folder: the only one in which they can write.
        now: the virtual time by which they have imported the application.
        boot: the virtual time at which the monotonic clock was 0.
    """

    def __init__(self, scenario: Scenario, folder: Path, session_folder: Path, now: int, boot: int) -> None:
        self._scenario, self._folder, self._session_folder = scenario, folder, session_folder
        self._now, self._boot = now, boot
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def address(self, number: int) -> Path:
        """Return the socket of an interpreter's fork server."""
        return self._folder / f"zygote-{number}"

    def start(self, numbers: Iterable[int], give_up: float) -> None:
        """Start some interpreters in parallel, unless they run. Raises ``NoInterpreterError`` if one fails."""
        new = sorted({*numbers} - self._processes.keys())
        for number in new:
            self._launch(number)
        give_up = min(give_up, time.monotonic() + IMPORT_SECONDS)
        for number in new:
            self._await_import(self._processes[number], give_up)

    @cached_property
    def _transfer(self) -> Transfer:
        return Transfer.of(self._scenario)

    def _launch(self, number: int) -> None:
        page_path = self._folder / f"import-{number}.page"
        page = map_page(page_path)  # it has no routes, so an import can connect to nothing
        page.now, page.boot = self._now - number * START_INTERVAL, self._boot
        page.folder = bytes(self._session_folder) + b"/"
        page.files = bytes(self._folder / f"import-{number}") + b"/"
        order = Order(
            self._transfer,
            number,
            page_path,
            self.address(number),
            os.getpid(),
            project_folder(),
            os.environ.get("PYTHONHASHSEED"),
        )
        order_path = page_path.with_suffix(".order")
        order_path.write_bytes(pickle.dumps(order))
        with order_path.open("rb") as order_file:
            self._processes[number] = subprocess.Popen(
                [sys.executable, "-c", _PROGRAM, *map(str, sys.path)],
                env=os.environ | {"PYTHONHASHSEED": str(number)},
                stdin=order_file,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                start_new_session=True,  # Ctrl-C is for the scheduler
            )

    def _await_import(self, process: subprocess.Popen[bytes], give_up: float) -> None:
        assert process.stdout is not None
        poll = select.poll()
        poll.register(process.stdout)
        if not poll.poll(1000 * max(0.0, give_up - time.monotonic())):
            raise NoInterpreterError("the import did not end in time")
        if (answer := process.stdout.readline().decode().strip()) != READY:
            raise NoInterpreterError(answer or "a new interpreter has died")

    def stop(self) -> None:
        """Kill the interpreters, and what their imports have started."""
        while self._processes:
            with self._processes.popitem()[1] as process, suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
