"""``everyway check`` on several processes that MPI starts, and that search together."""

from __future__ import annotations

import atexit
import os
import shutil
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from everyway.language import UsageError
from everyway.reports.exit_codes import ALL_CODES, USAGE_ERROR

if TYPE_CHECKING:
    from everyway.explorer.large.ranks import Ranks

"""Those of a check that ended by itself."""
MPI_PREFIX = "mpi:"
"""What ``--on`` begins with if so many processes are to be started for one search."""
SIZE_VARIABLES = ("PMI_SIZE", "OMPI_COMM_WORLD_SIZE")
"""Where MPICH and its kin, Slurm, and Open MPI tell their processes how many they are. PMIx does not."""


def is_started_by_mpi() -> bool:
    """Return whether MPI has started this process, and perhaps others with it."""
    return _are_several() or "PMIX_RANK" in os.environ


def _are_several() -> bool:
    return any(os.environ.get(name, "1") != "1" for name in SIZE_VARIABLES)


def relaunch_under_mpi(on: str) -> None:
    """If ``--on mpi:N`` asks for processes, start them with the same command, and exit as they do.

    Raises ``UsageError`` if that cannot be.
    """
    if not on.startswith(MPI_PREFIX) or is_started_by_mpi():
        return
    count = on.removeprefix(MPI_PREFIX)
    if not count.isdecimal() or not int(count):
        raise UsageError(f"--on {on} needs a number of processes, as in --on mpi:4.")
    if int(count) == 1:
        return
    beside = Path(sys.executable).with_name("mpiexec")
    program = str(beside) if beside.exists() else shutil.which("mpiexec")
    if program is None or find_spec("mpi4py") is None:
        raise UsageError("MPI is not installed: pip install mpi4py mpich.")
    command = [program, "-n", count, sys.executable, "-m", "everyway", *sys.argv[1:]]
    # In a session of its own, MPI hears of Ctrl-C only from here, and once: a second one would make it kill them all.
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as started:
        _if_killed('kill "$0"', str(started.pid))
        for number in (signal.SIGINT, signal.SIGTERM):
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, lambda *_: started.terminate())
    raise typer.Exit(started.returncode if started.returncode in ALL_CODES else USAGE_ERROR)


def ranks_of_search(again: str) -> Ranks | None:
    """Return the processes that search together, if MPI has started several.

    Args:
        again: the command that resumes the search; empty without a checkpoint.
    """
    from everyway.explorer.large.ranks import Ranks

    ranks = Ranks()
    if ranks.count == 1 and _are_several():
        raise UsageError(
            "the processes cannot find each other: mpi4py uses another MPI than the one that started them. Start them "
            "with the mpiexec beside everyway, or 'pip uninstall mpich' to use the system's."
        )
    if ranks.count == 1:
        return None
    if ranks.is_first:
        _leave_last_words(again, may_be_lost=ranks.here < ranks.count or "SLURM_STEP_ID" in os.environ)
        return ranks
    # What all would say is said once, and the first decides what to do about Ctrl-C.
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    return ranks


def _leave_last_words(again: str, *, may_be_lost: bool) -> None:
    """Say what to do if this process is killed, as MPI kills all when one dies.

    Args:
        again: the command that resumes the search; empty without a checkpoint.
        may_be_lost: say it now, too. Launchers on clusters stop passing output on before they kill.
    """
    advice = "With --checkpoint DIR it could go on."
    if again:
        advice = f"Go on with any number of processes:\n{again}"
    if may_be_lost:
        typer.echo(f"If one process dies, the search ends. {advice}", err=True)
    words = f"error: a process died, perhaps for want of memory, and the search with it.\n{advice}"
    _if_killed('printf "%s\\n" "$0" >&2', words)


def _if_killed(script: str, argument: str) -> None:
    """Have a shell run a script if this process ends without saying goodbye."""
    if shell := shutil.which("sh"):
        command = [shell, "-c", f"read -r goodbye || {script}", argument]
        witness = subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True)
        atexit.register(witness.communicate, b"\n")
