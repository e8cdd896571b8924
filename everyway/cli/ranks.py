"""``everyway check`` on several processes that MPI starts, and that search together."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from everyway.language import EverywayError, UsageError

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


def run_on_several(on: str, checkpoint: Path | None) -> None:
    """If ``--on mpi:N`` asks for processes, start them with the same command, and exit as they do.

    Args:
        on: what ``--on`` says.
        checkpoint: the folder in which the search is kept, if it is.

    Raises:
        UsageError: if that cannot be.
        EverywayError: if one of them dies.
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
    if program is None:
        raise UsageError("MPI is not installed: pip install 'everyway[mpi]'.")
    command = [program, "-n", count, sys.executable, "-m", "everyway", *sys.argv[1:]]
    code = subprocess.run(command, check=False).returncode
    if code in EXIT_CODES:
        raise typer.Exit(code)
    what = "one of the processes died, perhaps for want of memory, and the search ended with it."
    if checkpoint is None:
        raise EverywayError(f"{what} With --checkpoint DIR it could go on.")
    raise EverywayError(f"{what} Go on with it:\neveryway resume {shlex.quote(str(checkpoint))}")


def ranks_of_search(*, climbs: bool) -> Ranks | None:
    """Return the processes that search together, if MPI has started several.

    Raises ``UsageError`` if the command ``climbs``, as that is no single search.
    """
    from everyway.explorer.large.ranks import Ranks

    ranks = Ranks()
    if ranks.count == 1:
        return None
    if not ranks.is_first:  # what all would say is said once
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, sys.stdout.fileno())
        os.dup2(nowhere, sys.stderr.fileno())
    if climbs:
        raise UsageError("several processes share a single search: give it bounds, such as --crashes 1.")
    return ranks
