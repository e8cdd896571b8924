"""One search on several processes gives one process's counts, verdicts and paths on small random protocols."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
MPIEXEC = str(Path(sys.executable).with_name("mpiexec"))


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.parametrize(("cases", "part", "parts"), [(1, 0, 1), *((15, part, 5) for part in range(5))])
def test_a_search_on_several_processes_is_the_same_in_every_respect(cases, part, parts):
    pytest.importorskip("mpi4py")
    program = [sys.executable, str(HERE / "searched_together.py"), str(cases), str(part), str(parts)]
    paths = os.pathsep.join([str(HERE), str(HERE.parent)])
    ranks = [word for seed in "123" for word in (":", "-n", "1", "env", f"PYTHONHASHSEED={seed}", *program)]
    done = subprocess.run(
        [MPIEXEC, *ranks[1:]],
        capture_output=True,
        text=True,
        timeout=300,
        env={**os.environ, "PYTHONPATH": paths},
    )
    assert "all the same" in done.stdout, done.stderr
