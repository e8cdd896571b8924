"""``everyway check`` on several processes that MPI starts, and that search together."""

from __future__ import annotations

import atexit
import os
import shlex
import shutil
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from everyway.language import UsageError

from .command import MISUSE

if TYPE_CHECKING:
    from everyway.explorer.large.ranks import Ranks

EXIT_CODES = (0, 1, 2, 3, 130)
"""Those of a check that ended by itself."""
SEVERAL = "mpi:"
"""What ``--on`` begins with if so many processes are to be started for one search."""
STARTED_BY = ("PMI_SIZE", "OMPI_COMM_WORLD_SIZE", "PMIX_RANK")
"""What MPICH and its kin, Open MPI and Slurm tell the processes that they start."""


def is_started_by_mpi() -> bool:
    """Return whether MPI has started this process; it may be the only one."""
    return any(name in os.environ for name in STARTED_BY)


def run_on_several(on: str) -> None:
    """If ``--on mpi:N`` asks for processes, start them with the same command, and exit as they do.

    Raises ``UsageError`` if that cannot be.
    """
    if not on.startswith(SEVERAL) or is_started_by_mpi():
        return
    count = on.removeprefix(SEVERAL)
    if not count.isdecimal() or not int(count):
        raise UsageError(f"--on {on} needs a number of processes, as in --on mpi:4.")
    if int(count) == 1:
        return
    beside = Path(sys.executable).with_name("mpiexec")
    program = str(beside) if beside.exists() else shutil.which("mpiexec")
    if program is None or find_spec("mpi4py") is None:
        raise UsageError("MPI is not installed: pip install 'everyway[mpi]'.")
    command = [program, "-n", count, sys.executable, "-m", "everyway", *sys.argv[1:]]
    # In a session of its own, MPI hears of Ctrl-C only from here, and once: a second one would make it kill them all.
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as started:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, lambda *_: started.terminate())
    raise typer.Exit(started.returncode if started.returncode in EXIT_CODES else MISUSE)


def ranks_of_search(checkpoint: Path | None) -> Ranks | None:
    """Return the processes that search together, if MPI has started several.

    Args:
        checkpoint: the folder in which the search is kept, if it is.
    """
    from everyway.explorer.large.ranks import Ranks

    ranks = Ranks()
    if ranks.count == 1:
        return None
    if ranks.is_first:
        _leave_last_words(checkpoint)
        return ranks
    # What all would say is said once, and the first decides what to do about Ctrl-C.
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    return ranks


def _leave_last_words(checkpoint: Path | None) -> None:
    """Have a shell say what to do if this process is killed, as MPI kills all when one dies."""
    words = "error: one of the processes died, perhaps for want of memory, and the search ended with it. "
    if checkpoint is None:
        words += "With --checkpoint DIR it could go on."
    else:
        words += f"Go on with any number of them:\neveryway resume {shlex.quote(str(checkpoint))}"
    if shell := shutil.which("sh"):
        command = [shell, "-c", 'read -r goodbye || printf "%s\\n" "$0" >&2', words]
        witness = subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True)
        atexit.register(witness.communicate, b"\n")
