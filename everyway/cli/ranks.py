"""Runs ``everyway check`` as an MPI program."""

import atexit
import os
import shutil
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import typer

from everyway.language import UsageError
from everyway.reports.exit_codes import ALL_CODES, USAGE_ERROR, VIOLATED
from everyway.support.shell import install_command
lazy from everyway.explorer.engines.large.ranks import Ranks

lazy from .child_process import own_command

MPI_PREFIX = "mpi:"
"""The prefix of ``--on mpi:N``, which starts N ranks for one search."""
SIZE_VARIABLES = ("PMI_SIZE", "OMPI_COMM_WORLD_SIZE")
"""Environment variables in which MPICH, Slurm and Open MPI pass the number of ranks. PMIx has none."""
RANK_VARIABLES = ("PMI_RANK", "OMPI_COMM_WORLD_RANK", "PMIX_RANK")
_RELAUNCHED_VARIABLE = "EVERYWAY_RELAUNCHED"
_VIOLATED_IN_RANK = 65
"""The exit code for a violation in a rank that everyway has started, because ``mpiexec`` may itself fail with 1."""


def exit_code_of_process(code: int) -> int:
    """Return the code with which this process exits, given that of its command."""
    return _VIOLATED_IN_RANK if code == VIOLATED and _RELAUNCHED_VARIABLE in os.environ else code


def is_started_by_mpi() -> bool:
    """Return whether an MPI launcher started this process."""
    return _has_several_ranks() or "PMIX_RANK" in os.environ


def is_other_rank() -> bool:
    """Return whether an MPI launcher started this process as a rank other than 0, which alone writes the report."""
    return is_started_by_mpi() and any(os.environ.get(name, "0") != "0" for name in RANK_VARIABLES)


def _has_several_ranks() -> bool:
    return any(os.environ.get(name, "1") != "1" for name in SIZE_VARIABLES)


def relaunch_under_mpi(on: str) -> None:
    """For ``--on mpi:N``, run the same command under ``mpiexec`` and exit with its code. Otherwise do nothing.

    Raises ``UsageError`` if N is invalid or MPI is not installed.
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
        raise UsageError(f"MPI is not installed: {install_command('mpi4py', 'mpich')}.")
    command = [program, "-n", count, *own_command(), *sys.argv[1:]]
    # In its own session mpiexec gets Ctrl-C only from here, and so only once. A second would kill all ranks.
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        start_new_session=True,
        env=os.environ | {_RELAUNCHED_VARIABLE: "1"},
    ) as started:
        _terminate_if_killed(started.pid)
        for number in (signal.SIGINT, signal.SIGTERM):
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, lambda *_: started.terminate())
    codes = {code: code for code in ALL_CODES if code != VIOLATED} | {_VIOLATED_IN_RANK: VIOLATED}
    raise typer.Exit(codes.get(started.returncode, USAGE_ERROR))


def ranks_of_search() -> Ranks | None:
    """Return the ranks of the MPI search, or None if there is only one."""
    ranks = Ranks()
    if ranks.count == 1 and _has_several_ranks():
        raise UsageError(
            "the processes cannot find each other: mpi4py uses a different MPI from the one that started them. Use the "
            "mpiexec in everyway's environment, or run 'pip uninstall mpich' to use the system's MPI."
        )
    if ranks.count == 1:
        return None
    if ranks.is_first:
        return ranks
    # Only rank 0 prints and handles Ctrl-C.
    for stream in (1, 2):
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    return ranks


def _terminate_if_killed(process: int) -> None:
    """Start a shell that terminates a process if this one dies without running its exit handlers."""
    if shell := shutil.which("sh"):
        command = [shell, "-c", 'read -r goodbye || kill "$0"', str(process)]
        monitor = subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True)
        atexit.register(monitor.communicate, b"\n")
