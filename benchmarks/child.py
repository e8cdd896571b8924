"""Runs each measurement in a child process: ``run.py --child '["search", {...}]'``."""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import attrs
from measured import BenchmarkFailed, OutOfTime, Run

HERE = Path(__file__).resolve().parent


def search(*, model: str, size: Sequence[int], has_property: bool = True, symmetry: bool = False) -> Run:
    """Measure everyway's search of a model, after a warm-up on its smallest instance.

    Args:
        model: "gray-lamport" or "paxos".
        size: the number of managers, or the numbers of acceptors and proposers.
        has_property: whether to check consistency (for Paxos, agreement) during the search.
        symmetry: whether to use symmetry reduction.
    """
    _explore(model, [1] * len(size), has_property, symmetry)
    before = _resident_bytes()
    explored = _explore(model, size, has_property, symmetry)
    outcomes = [verdict.outcome.value for verdict in explored.verdicts()]
    if not explored.is_complete or outcomes != ["holds"] * has_property:
        raise BenchmarkFailed(f"the search of {model} {size} is not complete, or found {outcomes}.")
    statistics, peak = explored.statistics, _peak_bytes()
    return Run(
        states=statistics.states,
        transitions=statistics.transitions,
        seconds=statistics.seconds,
        bytes_per_state=statistics.memory / statistics.states,
        peak=peak,
        grown=(peak - before) / statistics.states,
    )


def _explore(model: str, size: Sequence[int], has_property: bool, symmetry: bool) -> Any:
    from everyway import Limits, System
    from everyway.explorer import Check, explore

    if model == "gray-lamport":
        from everyway.models.gray_lamport import TwoPhase, consistency

        system, prop = System(TwoPhase(*size)), consistency
    else:
        from paxos import Paxos, agreement

        system, prop = System(Paxos(*size)), agreement
    properties = [prop] if has_property else []
    return explore(Check(system, properties, limits=Limits(max_states=None), symmetry=symmetry))


def _peak_bytes() -> int:
    """Return the peak memory use of this process, in bytes.

    A process inherits its parent's peak, so the parent must stay small.
    """
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak if sys.platform == "darwin" else peak * 1024


def _resident_bytes() -> int:
    """Return the current memory use of this process in bytes, or 0 if the platform does not report it."""
    description = Path("/proc/self/statm")
    return int(description.read_text().split()[1]) * resource.getpagesize() if description.exists() else 0


CHILDREN: dict[str, Callable[..., Run]] = {"search": search}


def in_child(task: str, *, time_limit: float | None = None, **arguments: Any) -> Run:
    """Run one of ``CHILDREN`` in a fresh process.

    Raises:
        BenchmarkFailed: if the process fails.
        OutOfTime: if it runs for longer than ``time_limit`` seconds.
    """
    begin = time.perf_counter()
    try:
        done = subprocess.run(
            [sys.executable, str(HERE / "run.py"), "--child", json.dumps([task, arguments])],
            capture_output=True,
            text=True,
            check=False,
            timeout=time_limit,
        )
    except subprocess.TimeoutExpired:
        raise OutOfTime(f"{task} of {arguments} was ended after {time_limit:g} s.") from None
    wall = time.perf_counter() - begin
    if done.returncode:
        raise BenchmarkFailed(f"{task} of {arguments} ended with {done.returncode}:\n{done.stderr}")
    return attrs.evolve(Run(**json.loads(done.stdout.splitlines()[-1])), wall=wall)
