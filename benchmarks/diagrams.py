"""Measures the diagram engine against its targets: ``python benchmarks/diagrams.py``.

Each check runs in a fresh process. Its time is the CPU time of ``everyway.check``, which includes the verdicts and the
purity check but not the imports. SPIN's time is the CPU time of its compiled verifier.
"""

from __future__ import annotations

import argparse
import importlib
import json
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from contestants import hash_bits
from known import GRAY_LAMPORT
from rich.console import Console
from rich.table import Table
from rivals import RivalMissing, run_spin

HERE = Path(__file__).resolve().parent
GIB = 1 << 30
MULTI_PAXOS_SAFETY = ("one command for each slot", "logs agree")


class Result(NamedTuple):
    """One check."""

    states: int
    seconds: float
    peak: int
    """The peak memory of the process, in bytes."""
    is_decided: bool

    def __str__(self) -> str:
        return f"{self.states:,} states, {self.seconds:.1f} s, {self.peak / GIB:.2f} GiB"


class Row(NamedTuple):
    """One line of the table of targets."""

    check: str
    measured: str
    target: str
    is_reached: bool | None


def run_check(request: dict[str, Any]) -> Result:
    """Run a check in this process."""
    from everyway import Limits, Outcome, check
    from everyway.models import catalogue

    for engine in ("tables", "diagrams"):  # ``check`` would import them on demand
        importlib.import_module(f"everyway.explorer.{engine}.search")
    model = catalogue.model(request.pop("model"))(**request.pop("parameters", {}))
    limits = Limits(max_states=None, max_seconds=request.pop("max_seconds", None))
    begun = time.process_time()
    report = check(model, request.pop("properties", None), limits=limits, symmetry=False, **request)
    seconds = time.process_time() - begun
    if (report.statistics.engine or "auto") != request["engine"]:
        raise SystemExit(report.statistics.engine_note)
    is_decided = report.is_complete and all(one.outcome is not Outcome.UNKNOWN for one in report.verdicts)
    return Result(report.statistics.states, seconds, report.statistics.peak, is_decided)


def measure(model: str, engine: str = "diagrams", **request: Any) -> Result:
    """Run a check in a fresh process."""
    command = [sys.executable, __file__, "--child", json.dumps({"model": model, "engine": engine, **request})]
    return Result(*json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout))


def require_same_states(result: Result, states: int) -> None:
    """Exit unless a check has counted the expected states."""
    if result.states != states:
        raise SystemExit(f"the diagrams counted {result.states:,} states, but there are {states:,}.")


@cache
def gray_lamport(managers: int, engine: str = "diagrams", max_seconds: float | None = None) -> Result:
    """Check the consistency of Gray and Lamport's two-phase commit."""
    parameters = {"managers": managers}
    return measure(
        "gray-lamport", engine, parameters=parameters, properties="consistency", max_seconds=max_seconds
    )


def two_phase_commit(is_quick: bool) -> Iterator[Row]:
    """Compare two-phase commit under faults with the table engine's time for Gray and Lamport's model."""
    managers, participants = (5, 2) if is_quick else (9, 6)
    unit = gray_lamport(managers, "auto")
    yield Row(f"unit: table engine, Gray & Lamport {managers}", str(unit), "", None)
    common: dict[str, Any] = {"parameters": {"participants": participants}, "crashes": 2, "losses": 2}
    early = measure("2pc", timeouts="early", properties="agreement", **common)
    yield Row(
        f"2pc {participants}, early timeouts, agreement",
        f"{early}; {early.seconds / unit.seconds:.1f} units",
        "≤ 3 units, < 2 GB",
        early.is_decided and early.seconds <= 3 * unit.seconds and early.peak < 2e9,
    )
    late = measure("2pc", **common)
    yield Row(
        f"2pc {participants}, late timeouts, all promises",
        f"{late}; {late.seconds / unit.seconds:.1f} units",
        "≤ 30 units",
        late.is_decided and late.seconds <= 30 * unit.seconds,
    )


def multi_paxos(is_quick: bool) -> Iterator[Row]:
    """Compare both engines on the safety of Multi-Paxos."""
    request: dict[str, Any] = {
        "parameters": {"slots": 1} if is_quick else {},
        "properties": MULTI_PAXOS_SAFETY,
    }
    tables, diagrams = measure("multi-paxos", "auto", **request), measure("multi-paxos", **request)
    require_same_states(diagrams, tables.states)
    ratio = tables.seconds / diagrams.seconds
    yield Row("multi-paxos, safety", f"{diagrams}; {ratio:.1f} times the tables' speed", "≥ 7", ratio >= 7)


def termination(is_quick: bool) -> Iterator[Row]:
    """Decide the safety of termination detection."""
    processes = 3 if is_quick else 6
    properties = ["detected only if ended", "it can be detected"]
    result = measure("termination", parameters={"processes": processes}, properties=properties)
    yield Row(f"termination {processes}, without liveness", str(result), "decided", result.is_decided)


def against_spin(is_quick: bool) -> Iterator[Row]:
    """Compare the diagrams with SPIN on Gray and Lamport's model."""
    managers = 7 if is_quick else 9
    title, result, (states, _) = f"Gray & Lamport {managers}", gray_lamport(managers), GRAY_LAMPORT[managers]
    require_same_states(result, states)
    with tempfile.TemporaryDirectory() as folder:

        def spin(size: int) -> float:
            before = _children_seconds()
            run_spin(HERE / "gray_lamport.pml", {"N": size}, hash_bits=hash_bits(states), folder=Path(folder))
            return _children_seconds() - before

        try:
            compiling = spin(1)  # its search takes no time
            ratio = (spin(managers) - compiling) / result.seconds
        except RivalMissing as reason:
            yield Row(title, f"{result}; {reason}", "≥ 20", None)
            return
    yield Row(title, f"{result}; {ratio:.1f} times SPIN's speed", "≥ 20", ratio >= 20)


def _children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def largest_in_a_minute(is_quick: bool) -> Iterator[Row]:
    """Find the largest instance of Gray and Lamport's model that is decided in a minute of CPU time."""
    seconds, managers = (0.3, 3) if is_quick else (60, 11)
    while (result := gray_lamport(managers)).seconds * 2.5 <= seconds:  # each manager triples the time
        if gray_lamport(managers + 1).seconds > seconds:
            break
        managers += 1
    yield Row(f"largest Gray & Lamport in {seconds} s", f"{managers} managers: {result}", "", None)


PARTS: dict[str, Callable[[bool], Iterator[Row]]] = {
    "2pc": two_phase_commit,
    "multi-paxos": multi_paxos,
    "termination": termination,
    "spin": against_spin,
    "largest": largest_in_a_minute,
}


def main() -> None:
    """Print the table of targets."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--quick", action="store_true", help="small instances, which are not held to the targets"
    )
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS), help="run only these parts")
    parser.add_argument("--child", type=json.loads, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.child:
        print(json.dumps(run_check(arguments.child)))
        return
    table = Table("check", "measured", "target", "", box=None)
    for name in arguments.only:
        for *cells, is_reached in PARTS[name](arguments.quick):
            is_judged = is_reached is not None and not arguments.quick
            table.add_row(*map(str, cells), ("reached" if is_reached else "not reached") if is_judged else "")
    Console(width=140).print(table)


if __name__ == "__main__":
    main()
